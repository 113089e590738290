#!/usr/bin/env python3
"""Checks what no compiler checks: the formatting of files, and that the documents match the code.

Each check is a function that yields problems. `tools/test_tidy.py` shows that each check can fail.
The script uses only the standard library, and takes about a second.
"""

import graphlib
import re
import subprocess
import sys
from pathlib import Path

import embed
import parts
import releases

ROOT = Path(__file__).resolve().parent.parent

COLUMNS = 100
LINES = 800
LINES_OF = {"README.md": 200, "ARCHITECTURE.md": 200}
GENERATED = {"include/raftcore.h", "include/raftcore_host.h"}
CODE = {".rs", ".c", ".h", ".hpp", ".py", ".go", ".sh"}
PROSE = {".md"}
# Generated or third-party files, whose formatting is not checked.
FOREIGN = {"Cargo.lock", "LICENSE"}
FOREIGN_SUFFIXES = {".sum", ".png", ".ico", ".xz"}

# Each marker of unfinished work is split into two strings, so that the pattern does not match this
# file.
UNFINISHED = re.compile(
    r"\b(?:" + "|".join(["TO" "DO", "FIX" "ME", "XX" "X", "HA" "CK"]) + r")\b"
    r"|\b(?:to" r"do|unimple" r"mented)!")
MACHINE_PATH = re.compile(r"(?<![\w.])/(?:work|root|farm|home)/")

# APIs that are forbidden in a folder, by the rules in ARCHITECTURE.md. Tests are exempt.
ABSENT = [
    ("raft-core/src/", r"\bstd::(?:time|thread|net|fs|io|process|env|sync::Mutex)\b",
     "the core must use no clock, thread, network or disk"),
    ("raft-core/src/", r"\bHashMap\b|\bHashSet\b",
     "the core must use no hash map or hash set, whose iteration order is random"),
    ("raft-core/src/", r"\be?print(?:ln)?!|\bdbg!", "the core must not print anything"),
    ("raft-core/src/", r"\braftcore_ffi\b|\braft_sim\b|\blibc::",
     "the core must not depend on the C library, the simulator or libc"),
    ("raft-core/", r"\bunsafe\s*(?:\{|fn|impl)", "this crate must not have unsafe code"),
    ("raft-sim/", r"\bunsafe\s*(?:\{|fn|impl)", "this crate must not have unsafe code"),
    ("raft-blocks/src/", r"\braftcore::", "raft-blocks must not depend on the core"),
    ("raft-ffi/src/", r"(?<!e)\bprintln!|\beprintln!|\bdbg!",
     "the C library must not print anything"),
    (("raft-host/src/", "raft-log/src/", "raft-cli/src/"), r"\([^()]*,[^()]*\) = \(.*,.*\)[;,)]",
     "write one assignment in a statement"),
]

# The folders whose files and subfolders must not import each other in a circle.
LAYERED = ["raft-host/src", "raft-host/src/engine", "raft-cli/src", "raft-cli/src/commands"]

# The folders that a path in a document may be relative to, besides the root and the document's
# folder.
PATH_BASES = ["raft-core/src", "raft-core/examples", "raft-ffi/src", "raft-sim/src", "include"]
PATH_SUFFIXES = ("rs", "c", "h", "hpp", "py", "go", "md", "toml", "proto", "txt")
# Pages about other projects, whose identifiers are not in our sources.
OTHERS_NAMES = {"docs/src/coming-from-etcd-raft.md", "docs/src/coming-from-other-libraries.md"}
# Words in backticks that are not identifiers.
WORDS = {"situation_outcome"}
# Each tuple has a reference page, a source file, and a pattern for the names in that source file
# that the page must list.
REFERENCES = [
    ("docs/src/host-options.md", "raft-host/src/types/options.rs", r"^    pub (\w+): "),
    ("docs/src/host-monitoring.md", "raft-host/src/types/metrics.rs",
     r'(?:\(f, |gauge\(|counter\()"(\w+)", '),
    ("docs/src/host-monitoring.md", "raft-host/src/types/event.rs", r"^    ([A-Z]\w+) \{"),
]


def read(path):
    return (ROOT / path).read_text(encoding="utf-8")


def repository_files():
    """Every tracked file, and every untracked file that git does not ignore."""
    listing = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        cwd=ROOT, capture_output=True, check=False)
    if listing.returncode == 0:
        names = listing.stdout.decode().split("\0")
    else:  # not a git checkout, such as an unpacked source archive
        skipped = {"target", ".git", "build", "__pycache__"}
        paths = (path.relative_to(ROOT) for path in ROOT.rglob("*"))
        names = [str(path) for path in paths if not skipped & set(path.parts)]
    return sorted(name for name in set(names) if name)


def is_text_of_ours(name):
    path = Path(name)
    if path.name in FOREIGN or path.suffix in FOREIGN_SUFFIXES or name.startswith("fuzz/corpus/"):
        return False
    return b"\0" not in (ROOT / name).read_bytes()


def without_code(text):
    """Returns the lines of a Markdown page. Lines in fenced code blocks are blanked, not removed,
    so that line numbers stay valid."""
    fenced = False
    for line in text.splitlines():
        mark = line.lstrip().startswith("```")
        yield "" if fenced or mark else line
        fenced ^= mark


# ---- file formatting

def check_columns(name, text):
    suffix = Path(name).suffix
    if name in GENERATED or suffix not in CODE | PROSE:
        return
    lines = without_code(text) if suffix in PROSE else text.splitlines()
    for number, line in enumerate(lines, 1):
        width = len(line.expandtabs(4))
        # Table rows and URLs cannot be wrapped.
        is_free = re.match(r"(?://[/!] ?)?\|", line) or suffix in PROSE and "://" in line
        if width > COLUMNS and not is_free:
            yield f"{name}:{number}: {width} columns, {COLUMNS} is the limit"


def check_length(name, text):
    limit = LINES_OF.get(name, LINES if Path(name).suffix in CODE else None)
    count = text.count("\n")
    if limit and count > limit and name not in GENERATED:
        yield f"{name}: {count} lines, {limit} is the limit: split the file"


def check_whitespace(name, text):
    if text and not text.endswith("\n"):
        yield f"{name}: no newline at the end of the file"
    for number, line in enumerate(text.split("\n"), 1):
        if line.endswith("\r"):
            yield f"{name}:{number}: a carriage return"
        elif line.rstrip() != line and not name.endswith(".txt"):
            yield f"{name}:{number}: trailing white space"


def check_unfinished(name, text):
    for number, line in enumerate(text.splitlines(), 1):
        found = UNFINISHED.search(line)
        if found:
            yield f"{name}:{number}: {found[0]}: finish this work or open an issue"


def check_machine_paths(name, text):
    for number, line in enumerate(text.splitlines(), 1):
        found = MACHINE_PATH.search(line)
        if found:
            yield f"{name}:{number}: {found[0]} is an absolute path that is specific to one machine"


def check_release_names(name, text):
    """Checks that a file refers to releases by version, not by commit hash. Only
    docs/src/upgrades.md and tools/releases.py may name the commits."""
    if name in ("docs/src/upgrades.md", "tools/releases.py"):
        return
    for version, commit in releases.RELEASES.items():
        if commit[:7] in name + text:
            yield f"{name}: {commit[:7]}: write the version, {version}"


def check_opening(name, text):
    if name.endswith(".rs") and not text.startswith("//!"):
        yield (f"{name}:1: every Rust file opens with a `//!` comment that states its purpose and "
               "scope")


def check_absent(name, text):
    if not name.endswith(".rs") or re.search(r"/tests?[/.]", name):
        return
    code = text.split("#[cfg(test)]\nmod ")[0]
    for prefix, pattern, why in ABSENT:
        if not name.startswith(prefix):
            continue
        for number, line in enumerate(code.splitlines(), 1):
            found = re.search(pattern, line)
            if found and not line.lstrip().startswith("//"):
                yield f"{name}:{number}: {found[0]}: {why}"


def imports_of(name, text):
    """Yields what a Rust file imports from its own crate, each as a path. Tests are exempt."""
    source, _, inner = name.partition("/src/")
    code = "" if inner.endswith("tests.rs") else text.split("#[cfg(test)]\nmod ")[0]
    parent = Path(name).parents[name.endswith("/mod.rs")]
    for start, rest in re.findall(r"^(?:pub\S* )?use (crate|super)::([^;]*);", code, re.MULTILINE):
        prefix, _, listed = rest.partition("{")
        base = f"{source}/src" if start == "crate" else parent
        for item in listed.split(","):
            yield f"{base}/{prefix}{item.strip()}".replace("::", "/")


def check_layers(folder, texts):
    """Checks that the files and subfolders of `folder` do not import each other in a circle."""
    def part(path):
        found = re.match(rf"{folder}/([a-z_]+)", path)
        return found[1] if found else None

    graph = {}
    for name, text in texts.items():
        if own := part(name):
            graph.setdefault(own, set()).update(set(map(part, imports_of(name, text))) - {own})
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        yield f"{folder}: these import each other in a circle: {', '.join(error.args[1])}"


# ---- prose against code

def is_checked_prose(name):
    """Whether to check the identifiers and the Rust version that the file `name` mentions. True for
    top-level Markdown files, the guide's pages, and raft-core's README."""
    return name.endswith(".md") and (
        "/" not in name or name.startswith("docs/") or name == "raft-core/README.md")


def check_links(name, text):
    if not name.endswith(".md"):
        return
    for number, line in enumerate(without_code(text), 1):
        for target in re.findall(r"\]\(([^)\s]+)\)", line):
            if re.match(r"[a-z]+:", target):
                continue
            target, _, anchor = target.partition("#")
            path = (ROOT / name).parent / target if target else ROOT / name
            if not path.exists():
                yield f"{name}:{number}: a link to {target}, which does not exist"
            elif anchor and path.suffix == ".md" and anchor not in anchors(path.read_text()):
                yield (f"{name}:{number}: a link to #{anchor}, but the target page has no heading "
                       "with that anchor")


def anchors(text):
    headings = re.findall(r"^#+ (.*)$", "\n".join(without_code(text)), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", h.lower()).strip().replace(" ", "-") for h in headings}


def check_sections(name, text):
    """Checks that the guide has each section that a message names."""
    if Path(name).suffix not in CODE or name == "tools/test_tidy.py":
        return
    # Join the lines of a string in Rust, and adjacent strings in Python.
    joined = re.sub(r"""\\\n *|["']\n *f?["']""", "", text).replace('\\"', '"')
    for heading, page in re.findall(r'"([^"\n]+)" in the guide \((docs/src/\S+\.md)\)', joined):
        if not (ROOT / page).is_file() or f"# {heading}\n" not in read(page):
            yield f'{name}: {page} has no section "{heading}"'


def check_names(name, text, known):
    """Checks that the paths, make targets and identifiers in backticks exist."""
    if not is_checked_prose(name):
        return
    for number, line in enumerate(without_code(text), 1):
        for quoted in re.findall(r"(?<!`)`([^`]+)`(?!`)", line):
            problem = problem_with(quoted, name, known)
            if problem:
                yield f"{name}:{number}: `{quoted}`: {problem}"


def problem_with(quoted, name, known):
    others = name in OTHERS_NAMES or name == "CHANGELOG.md"
    if quoted.startswith("make "):
        target = quoted.split()[1]
        return None if target in known.targets else "no such target in the Makefile"
    if is_path(quoted):
        bases = [ROOT, (ROOT / name).parent, *(ROOT / base for base in PATH_BASES)]
        return None if any((base / quoted).exists() for base in bases) else "no such file"
    constant = re.fullmatch(r"(raftcore_|RAFTCORE_)\w*", quoted)
    if constant and not re.search(rf"\b{quoted}" + (r"" if quoted[-1] == "_" else r"\b"),
                                  known.header):
        return "not in include/raftcore.h or raftcore_host.h"
    if re.fullmatch(r"[A-Za-z_]\w*(::\w+)+(\(\))?", quoted):
        words = re.findall(r"\w+", quoted)
        missing = [word for word in words if word not in known.words]
        return f"the name {missing[0]} does not occur in the sources" if missing else None
    if not others and not constant and re.fullmatch(r"[A-Za-z_]\w*(\(\))?", quoted):
        word = quoted.removesuffix("()")
        return None if word in known.words | WORDS else "no such name in the sources"
    return None


def is_path(quoted):
    if re.search(r"[\s<>*{}$:=(),|\"']", quoted) or quoted.startswith(("-", "/", "target/")):
        return False
    if re.match(r"(?:[\w-]+\.)+(?:io|com|org|dev)\b", quoted) or quoted.startswith("."):
        return False
    return "/" in quoted or quoted.rpartition(".")[2] in PATH_SUFFIXES and "." in quoted


class Known:
    """The identifiers and make targets that exist in the repository."""

    def __init__(self, files):
        headers = ("include/raftcore.h", "include/raftcore_host.h")
        self.header = "".join(read(name) for name in headers if name in files)
        makefile = read("Makefile")
        self.targets = set(re.findall(r"^([a-z-]+):", makefile, re.MULTILINE))
        self.words = set()
        for name in files:
            suffix = Path(name).suffix
            if suffix in CODE | {".toml", ".proto"} or "/" not in name and suffix == "":
                self.words |= set(re.findall(r"\w+", read(name)))


def check_book(files):
    """Checks that every page of the guide is listed in SUMMARY.md, and that its code matches the
    tested files."""
    summary = read("docs/src/SUMMARY.md")
    listed = set(re.findall(r"\]\(([^)]+\.md)\)", summary))
    pages = {name.removeprefix("docs/src/") for name in files
             if name.startswith("docs/src/") and name.endswith(".md")} - {"SUMMARY.md"}
    for page in sorted(pages - listed):
        yield f"docs/src/SUMMARY.md: {page} is not listed"
    for page in sorted(pages):
        name = f"docs/src/{page}"
        yield from check_snippets(name, read(name))


def check_snippets(name, text):
    """Checks that each code block is a current copy of a file that the tests compile."""
    languages = r"(?:rust|c|cpp|go|python)\b"
    for block in re.finditer(rf"^```{languages}[^\n]*$", text, re.MULTILINE):
        number = text[:block.start()].count("\n") + 1
        # A code block must normally be copied from a tested source file. The guide's Python pages
        # are exempt, because python/tests/test_docs.py runs their blocks directly.
        is_run = "python" in block[0] and name.startswith("docs/src/python/")
        if not is_run and not text[:block.start()].endswith(" -->\n"):
            yield f"{name}:{number}: no test compiles this code block: see tools/embed.py"
    try:
        if embed.embed(text) != text:
            yield f"{name}: its code differs from the tested file: run tools/embed.py"
    except embed.NoSuchCode as problem:
        yield f"{name}: {problem}"


def check_versions(changelog, manifest, header):
    version = re.search(r'^version = "(.*)"', manifest, re.MULTILINE)[1]
    sections = re.findall(r"^## (\d+\.\d+\.\d+)", changelog, re.MULTILINE)
    if sections[:1] != [version]:
        yield f"CHANGELOG.md: the first section must be `## {version}`, as Cargo.toml says"
    for crate, folder in (("raftcore", "raft-core"), ("raftcore-blocks", "raft-blocks")):
        if f'{crate} = {{ path = "{folder}", version = "{version}" }}' not in manifest:
            yield f"Cargo.toml: the dependency on {crate} must specify version {version}"
    parts = [re.search(rf"RAFTCORE_VERSION_{part} (\d+)", header)
             for part in ("MAJOR", "MINOR", "PATCH")]
    if header and ".".join(part[1] if part else "?" for part in parts) != version:
        yield f"include/raftcore.h: its version is not {version}, the version in Cargo.toml"


def check_go_version(name, text, manifest):
    """Checks that a Go example, which users copy, requires the module version that this repository
    publishes."""
    version = re.search(r'^version = "(.*)"', manifest, re.MULTILINE)[1]
    for found in re.findall(r"raftcore/bindings/go v(\S+)", text):
        if found != version:
            yield f"{name}: requires version {found}, but Cargo.toml says {version}"


def check_rust_version(name, text, manifest):
    """Checks that a document names the same minimum Rust version as the manifest."""
    needed = re.search(r'^rust-version = "(.*)"', manifest, re.MULTILINE)[1]
    for number, line in enumerate(text.splitlines(), 1):
        for found in re.findall(r"\bRust (?:is )?(\d+\.\d+)", line):
            if found != needed:
                yield f"{name}:{number}: Rust {found}, but Cargo.toml says {needed}"


def check_license(text):
    if "Apache License" not in text or "END OF TERMS AND CONDITIONS" not in text:
        yield "LICENSE: not the full text of the Apache License"


def check_architecture(architecture, files):
    """Checks that ARCHITECTURE.md lists every top-level folder."""
    folders = {name.split("/")[0] for name in files if "/" in name}
    for folder in sorted(folder for folder in folders if not folder.startswith(".")):
        if f"{folder}/" not in architecture:
            yield f"ARCHITECTURE.md: {folder}/ is not listed"


def check_service_files(readme, texts):
    """Checks that kv-c, kv-go and kv-python have the same files, and that each file starts with the
    sentence that SERVICES.md gives for it.

    `texts` has the text of each file below examples/core/.
    """
    files = re.findall(r"^\| `(\w+)` \| (.*) \|$", readme, re.MULTILINE)
    if not files:
        yield "examples/core/SERVICES.md: no table of files"
    folders = {"kv-c": "c", "kv-go": "go", "kv-python": "py"}
    for folder, suffix in folders.items():
        for file, sentence in files:
            text = texts.get(f"{folder}/{file}.{suffix}")
            if text is None:
                yield f"examples/core/{folder}: there is no file {file}.{suffix}"
            elif not opens_with(text, sentence):
                yield f"examples/core/{folder}/{file}.{suffix}: does not open with `{sentence}`"
        listed = {f"{folder}/{file}.{suffix}" for file, _ in files} | {"kv-c/bytes.c"}
        for name in sorted(texts):
            if name.startswith(f"{folder}/") and name.endswith(f".{suffix}") \
                    and name not in listed and not name.endswith("_test.go"):
                yield f"examples/core/{name}: examples/core/SERVICES.md does not list this file"


def opens_with(text, sentence):
    """Whether the first comment in `text` contains `sentence`, ignoring line breaks and comment
    markers."""
    comment = re.sub(r'(?m)^(?:/\*| \*|//|""")|\*/', " ", text[:1000])
    return " ".join(sentence.split()) in " ".join(comment.split())


def check_parts(readme, names, files):
    """Checks that tests/README.md explains every test suite, and that every file under tests/
    belongs to a suite."""
    for name in names:
        if f"`{name.removeprefix('tests/')}`" not in readme:
            yield f"tests/README.md: part {name} of tools/parts.py is not explained"
    homes = ("tests/README.md", "tests/support/", *(f"{name}/" for name in names))
    for file in files:
        if file.startswith("tests/") and not file.startswith(homes):
            yield f"{file}: its folder belongs to no test suite in tools/parts.py"


SHAPE = [check_columns, check_length, check_whitespace, check_unfinished, check_machine_paths,
         check_release_names, check_opening, check_absent, check_links, check_sections]


def check_reference(page, text, source, pattern):
    """Checks that a reference page of the guide has a table row for each name that `pattern` finds
    in `source`."""
    names = re.findall(pattern, source, re.MULTILINE)
    if not names:
        yield (f"{page}: the names that this page documents are no longer found in the source: "
               "correct the pattern in REFERENCES")
    rows = "".join(line for line in text.splitlines() if line.startswith("|"))
    for name in names:
        if f"`{name}`" not in rows:
            yield f"{page}: `{name}` has no row"


def check_overview(page, results):
    """Checks that the figures in the guide's page on performance also appear in the benchmark's
    result pages."""
    tables = page.partition("<!-- bench -->")[2].partition("<!-- end of bench -->")[0]
    # A cell has a figure and its unit.
    figures = re.findall(r"\| ([\d.,]+) [a-z/]+(?= \|)", tables.replace("*", ""))
    if not figures:
        yield "performance.md: no figures from the benchmark were found"
    for figure in figures:
        if f"| {figure} " not in results and f"| {figure.replace(',', '')} " not in results:
            yield f"performance.md: {figure} is not in the results of the benchmark"


def check_symlink(name, target):
    if target.startswith("/"):
        yield (f"{name}: the symbolic link's target {target} is absolute, so it is a path of one "
               "machine only")


def problems():
    paths = repository_files()
    for name in paths:
        if (ROOT / name).is_symlink():
            yield from check_symlink(name, str((ROOT / name).readlink()))
    # Skip symbolic links: a link's target is checked under its own path, or is a build output that
    # may be changing.
    files = [name for name in paths if (ROOT / name).is_file() and not (ROOT / name).is_symlink()]
    known = Known(files)
    for name in files:
        if not is_text_of_ours(name):
            continue
        text = read(name)
        for check in SHAPE:
            yield from check(name, text)
        yield from check_names(name, text, known)
        if name.startswith("examples/") and name.endswith("go.mod"):
            yield from check_go_version(name, text, read("Cargo.toml"))
        if is_checked_prose(name):
            yield from check_rust_version(name, text, read("Cargo.toml"))
    for folder in LAYERED:
        inside = [name for name in files if name.startswith(f"{folder}/")]
        yield from check_layers(folder, {name: read(name) for name in inside})
    yield from check_book(files)
    yield from check_snippets("README.md", read("README.md"))
    yield from check_versions(read("CHANGELOG.md"), read("Cargo.toml"), known.header)
    yield from check_license(read("LICENSE"))
    yield from check_parts(read("tests/README.md"), [part.name for part in parts.PARTS], files)
    services = {name.removeprefix("examples/core/"): read(name) for name in files
                if name.startswith("examples/core/kv-")}
    yield from check_service_files(read("examples/core/SERVICES.md"), services)
    for page, source, pattern in REFERENCES:
        yield from check_reference(page, read(page), read(source), pattern)
    results = "".join(read(name) for name in files if name.startswith("benches/RESULTS"))
    yield from check_overview(read("docs/src/performance.md"), results)
    yield from check_architecture(read("ARCHITECTURE.md"), files)


def main():
    found = list(problems())
    for problem in found:
        print(problem)
    print(f"tidy: {len(found)} problems" if found else "tidy: no problems found")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
