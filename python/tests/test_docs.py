"""Runs the Python examples of the README and the guide on free ports. All code blocks of one page
are run together as one program."""

import re
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import free_addresses

ROOT = Path(__file__).resolve().parents[2]
GUIDE = ROOT / "docs/src/python"
SNIPPETS = ROOT / "docs/snippets"
# Leave out api.md, which is generated and contains only signatures.
PAGES = [ROOT / "python/README.md", *sorted(set(GUIDE.glob("*.md")) - {GUIDE / "api.md"})]
# Leave out counter*.py and stock.py. A separate test in this file covers counter*.py, and the
# script tests/guide/run covers stock.py.
PROGRAMS = PAGES + [
    file for file in sorted(SNIPPETS.glob("*.py")) if not file.name.startswith(("counter", "stock"))
]


def blocks(page):
    """Return the Python blocks of a page. A snippet file is one block."""
    if page.suffix == ".py":
        return [page.read_text()]
    return re.findall(r"^```python\n(.*?)^```", page.read_text(), re.DOTALL | re.MULTILINE)


def block(page, word):
    """Return the page's first code block that contains `word`."""
    return next(code for code in blocks(page) if word in code)


def run(program, folder):
    """Run the Python source `program` in `folder`, with each network address in the source replaced
    by a free one."""
    free = iter(free_addresses(9).values())
    addresses = {address: next(free) for address in set(re.findall(r"127\.0\.0\.1:\d+", program))}
    for address, own in addresses.items():
        program = program.replace(address, own)
    (folder / "page.py").write_text(program)
    command = [sys.executable, "-X", "dev", "-W", "error", str(folder / "page.py")]
    return subprocess.run(
        command, cwd=folder, capture_output=True, text=True, timeout=120, check=False
    )


def test_every_page_has_python_code():
    assert len(PROGRAMS) >= 7
    assert all(blocks(page) for page in PROGRAMS)


@pytest.mark.parametrize("page", PROGRAMS, ids=lambda page: page.stem)
def test_page_or_snippet_runs_without_errors(page, tmp_path):
    result = run("\n".join(blocks(page)), tmp_path)
    assert result.returncode == 0, result.stderr
    if page.name == "README.md":
        assert result.stdout == "applied as number 1\nmember 2 has ['hello']\n"
        # The README's example must have at most thirty non-blank lines.
        (program_text,) = blocks(page)
        assert len([line for line in program_text.splitlines() if line]) <= 30


def test_pysyncobj_and_raftcore_counters_print_the_same_output(tmp_path):
    theirs, ours = blocks(ROOT / "docs/src/coming-from-other-libraries.md")
    # PySyncObj emits warnings, and its threads never exit.
    theirs = "import os, warnings; warnings.simplefilter('ignore')\n" + theirs
    theirs += "\nprint(end='', flush=True)\nos._exit(0)\n"
    results = [run(theirs, tmp_path), run(ours, tmp_path)]
    assert [result.stdout for result in results] == ["2\n4\n6\n"] * 2, results


def test_committed_timeline_svg_equals_the_output_of_the_guide_example(tmp_path):
    page = GUIDE / "core.md"
    program = tmp_path / "page.py"
    program.write_text(block(page, "timeline.svg"))
    subprocess.run([sys.executable, str(program)], cwd=tmp_path, check=True, timeout=120)
    drawn = (tmp_path / "timeline.svg").read_text()
    assert (page.parent / "timeline.svg").read_text() == drawn
