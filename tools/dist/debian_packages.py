"""Debian packages: libraftcore0, libraftcore-dev, raftcore and raftcore-log."""

import gzip
import hashlib
import shutil
from pathlib import Path

from release import PACKAGE, VERSION, Release, run

MAJOR = VERSION.split(".")[0]
LIBRARY = f"libraftcore{MAJOR}"
DESCRIPTION = """\
 raftcore makes a replicated service out of a state machine. Its core
 implements the Raft consensus algorithm without any I/O, in the model and the
 wire format of etcd's raft, for C, C++ and other languages.
"""


def write(release: Release) -> None:
    """Runs tools/install, distributes the installed files over the Debian packages, and writes
    those packages."""
    triplet = run("dpkg-architecture", "-qDEB_HOST_MULTIARCH").strip()
    lib = f"usr/lib/{triplet}"
    # dpkg-shlibdeps must run inside an unpacked source package.
    source = release.scratch / "debian-source"
    root = source / "debian/all"
    release.install(root, PREFIX="/usr", LIBDIR=f"/{lib}")
    (source / "debian/control").write_text("Source: raftcore\n\nPackage: any\nArchitecture: any\n")
    for page in sorted(root.glob("usr/share/man/*/*")):
        page.with_name(f"{page.name}.gz").write_bytes(gzip.compress(page.read_bytes(), mtime=0))
        page.unlink()

    shared = root / lib / f"libraftcore.so.{VERSION}"
    shared.chmod(0o644)
    run("strip", "--strip-unneeded", shared, *(root / "usr/bin").iterdir())
    # Debian's zsh loads completions from vendor-completions.
    (root / "usr/share/zsh/site-functions").rename(root / "usr/share/zsh/vendor-completions")
    tool = take(root, "raftcore", "usr/bin/raftcore",
                *(f"usr/share/{name}" for name in ("man/man1", "bash-completion", "fish", "zsh")))
    library = take(root, LIBRARY, *(f"{lib}/libraftcore.so.{end}" for end in (MAJOR, VERSION)))
    command = take(root, "raftcore-log", "usr/bin")
    development = take(root, "libraftcore-dev", "usr")
    pack(release, library, {
        "Section": "libs", "Multi-Arch": "same", "Depends": dependencies(source, library),
        "Description": "Raft consensus, shared library",
    }, {"shlibs": f"libraftcore {MAJOR} {LIBRARY} (>= {VERSION})\n",
        "triggers": "activate-noawait ldconfig\n"})
    pack(release, tool, {
        "Section": "admin", "Multi-Arch": "foreign", "Depends": dependencies(source, tool),
        "Description": "Raft consensus, tool for operating hosts"})
    pack(release, command, {
        "Section": "database", "Multi-Arch": "foreign", "Depends": dependencies(source, command),
        "Description": "Raft consensus, command-line tool for on-disk logs"})
    pack(release, development, {
        "Section": "libdevel", "Multi-Arch": "same", "Depends": f"{LIBRARY} (= {VERSION}-1)",
        "Description": "Raft consensus, development files"})


def take(root: Path, name: str, *paths: str) -> Path:
    """Moves `paths` from `root` into the staging folder of the package `name`, and returns that
    folder."""
    tree = root.parent / name
    (tree / "DEBIAN").mkdir(parents=True)  # marks a package root for dpkg-shlibdeps
    for path in paths:
        (tree / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.move(root / path, tree / path)
    return tree


def files_of(tree: Path) -> list[Path]:
    return sorted(path for path in tree.rglob("*") if path.is_file() and not path.is_symlink())


def dependencies(source: Path, tree: Path) -> str:
    """Returns the Debian packages whose shared libraries the binaries in `tree` need."""
    binaries = [path.relative_to(source) for path in files_of(tree)
                if path.read_bytes().startswith(b"\x7fELF")]
    # Search Debian's folder first. The loader may prefer the libraries of another compiler.
    triplet = run("dpkg-architecture", "-qDEB_HOST_MULTIARCH").strip()
    return run("dpkg-shlibdeps", "-O", f"-l/lib/{triplet}", *binaries,
               folder=source).strip().removeprefix("shlibs:Depends=")


def pack(release: Release, tree: Path, fields: dict[str, str],
         control: dict[str, str] | None = None) -> None:
    architecture = run("dpkg", "--print-architecture").strip()
    maintainer, date = run("git", "log", "-1", "--format=%an <%ae>%n%cD").strip().split("\n")
    documents = tree / "usr/share/doc" / tree.name
    documents.mkdir(parents=True)
    (documents / "copyright").write_text(release.licences.read_text().replace(
        "`LICENSE`", "/usr/share/common-licenses/Apache-2.0"))
    changes = (f"raftcore ({VERSION}-1) unstable; urgency=medium\n\n"
               f"  * See CHANGELOG.md in the source distribution.\n\n -- {maintainer}  {date}\n")
    (documents / "changelog.Debian.gz").write_bytes(gzip.compress(changes.encode(), mtime=0))
    files = files_of(tree)
    fields = {
        "Package": tree.name, "Source": "raftcore", "Version": f"{VERSION}-1",
        "Architecture": architecture, "Maintainer": maintainer, "Priority": "optional",
        "Installed-Size": str(sum(path.stat().st_size for path in files) // 1024 + 1),
        "Homepage": PACKAGE["repository"], **fields,
    }
    text = "".join(f"{field}: {value}\n" for field, value in fields.items())
    sums = "".join(f"{hashlib.md5(path.read_bytes()).hexdigest()}  {path.relative_to(tree)}\n"
                   for path in files)
    for name, content in {"control": text + DESCRIPTION, "md5sums": sums,
                          **(control or {})}.items():
        (tree / "DEBIAN" / name).write_text(content)
    path = release.folder / f"{tree.name}_{VERSION}-1_{architecture}.deb"
    run("dpkg-deb", "--root-owner-group", "-Zxz", f"-z{release.level}", "--build", tree, path,
        SOURCE_DATE_EPOCH=str(release.time))
