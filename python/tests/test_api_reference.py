"""The generated API reference is up to date, and matches the installed package."""

import importlib
import inspect
import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs/src/python/api.md").read_text(encoding="utf-8")
SECTIONS = dict(re.findall(r"(?ms)^### `([\w.]+)`$(.*?)(?=^##|\Z)", PAGE))


def words(text):
    return " ".join(re.findall(r"\w+", text))


def test_the_api_reference_page_is_up_to_date():
    subprocess.run([sys.executable, ROOT / "tools/python_api.py", "--check"], check=True)


@pytest.mark.parametrize("suffix", ["", ".aio", ".threading", ".codecs", ".sqlite", ".testing"])
def test_every_public_name_and_member_is_listed_with_its_docstring(suffix):
    module = importlib.import_module("raftcore" + suffix)
    for name in module.__all__:
        section, value = words(SECTIONS[f"{module.__name__}.{name}"]), getattr(module, name)
        if inspect.isclass(value) or inspect.isroutine(value):
            assert words(value.__doc__) in section, name
        for key in vars(value) if inspect.isclass(value) else ():
            member = getattr(value, key, None)
            is_documented = inspect.isroutine(member) or inspect.isdatadescriptor(member)
            if is_documented and not key.startswith("_"):
                assert key in section.split(), f"{name}.{key}"
                assert words(member.__doc__ or "") in section, f"{name}.{key}"
