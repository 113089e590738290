"""Tests that modules in python/raftcore and python/src import only from allowed layers, and form no
import cycle.

Every import counts, even one that is lazy. The `.pyi` stubs are exempt, because they describe the
single native module, which returns objects of both the core and the host.
"""

import ast
import graphlib
import importlib
import inspect
import pickle
import re
from pathlib import Path
from typing import get_type_hints

import pytest

from raftcore import Position, aio

PROJECT = Path(__file__).resolve().parents[1]
PYTHON, RUST = PROJECT / "raftcore", PROJECT / "src"

# The layers that each layer may import, besides itself.
ALLOWED = {
    "common": set(),
    "core": {"common"},
    "host": {"common"},
    "public": {"common", "core", "host"},
    "testing": {"common", "core", "host", "public"},
}


def python_layer(file):
    top = file.relative_to(PYTHON).parts[0]
    if top in ("_core", "_host", "testing"):
        return top.lstrip("_")
    return "common" if re.match("_[a-z]", top) else "public"


def python_file(path):
    files = (path / "__init__.py", path.with_suffix(".py"))
    return next((file for file in files if file.exists()), None)


def python_imports(file):
    for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            yield from (python_file(PROJECT / it.name.replace(".", "/")) for it in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = file.parents[node.level - 1] if node.level else PROJECT
            module = base / (node.module or "").replace(".", "/")
            yield from (python_file(module / it.name) or python_file(module) for it in node.names)


def python_graph():
    return {file: set(filter(None, python_imports(file))) for file in PYTHON.rglob("*.py")}


def rust_layer(file):
    return "public" if file.parent == RUST else file.relative_to(RUST).parts[0]


def rust_imports(file):
    """Yield the source files that a Rust file refers to through paths that start with `crate`,
    `super` or `self`."""
    text = re.sub(r"//.*", "", file.read_text(encoding="utf-8"))
    own = file.parent if file.stem in ("mod", "lib") else file.with_suffix("")
    for start, names, group in re.findall(r"\b(crate|super|self)((?:::\w+)*)::(\{[^}]*|\w+)", text):
        for last in re.findall(r"(?:^|[{,]\s*)(\w+)", group):
            path = {"crate": RUST, "super": own.parent, "self": own}[start]
            for name in [*filter(None, names.split("::")), last]:
                path = path.parent if name == "super" else path / name
            places = (it for it in (path, *path.parents) if RUST in it.parents)
            files = (it for at in places for it in (at.with_suffix(".rs"), at / "mod.rs"))
            yield next((it for it in files if it.exists()), RUST / "lib.rs")


def rust_graph():
    return {file: set(rust_imports(file)) - {file} for file in RUST.rglob("*.rs")}


@pytest.mark.parametrize("graph", [python_graph, rust_graph])
def test_imports_form_no_cycle(graph):
    imports = graph()
    assert sum(map(len, imports.values())) > len(imports), "the scan found too few imports"
    graphlib.TopologicalSorter(imports).prepare()


@pytest.mark.parametrize(
    ("graph", "layer"), [(python_graph, python_layer), (rust_graph, rust_layer)]
)
def test_imports_point_to_lower_layers(graph, layer):
    wrong = [
        f"{file} imports {other}"
        for file, imported in graph().items()
        for other in imported
        if layer(other) not in {layer(file), *ALLOWED[layer(file)]}
    ]
    assert wrong == []


def test_native_code_calls_only_python_modules_of_its_layer_or_below():
    """As an exception to the layer rule, Rust code may import `raftcore.testing`, which its test
    helpers need."""
    for file in RUST.rglob("*.rs"):
        for name in re.findall(r'import\("(raftcore[\w.]*)"', file.read_text(encoding="utf-8")):
            module = python_file(PROJECT / name.replace(".", "/"))
            assert module, f"{file} imports {name}, which does not exist"
            own = rust_layer(file)
            assert python_layer(module) in {own, *ALLOWED[own], "testing"}, f"{file}: {name}"


@pytest.mark.parametrize("name", ["raftcore", "raftcore.aio", "raftcore.threading"])
def test_public_classes_report_their_public_module(name):
    module = importlib.import_module(name)
    for value in (getattr(module, it) for it in module.__all__):
        if isinstance(value, type):
            assert value.__module__ == name, value
            assert pickle.loads(pickle.dumps(value)) is value


def test_pickles_of_events_and_local_networks_name_no_private_module():
    stored = b"craftcore.aio\nLeaderChanged\n)\x81(lI1\naI2\nab."
    assert pickle.loads(stored) == aio.LeaderChanged(leader=1, term=2)
    for value in (aio.LeaderChanged(1, 2), aio.LocalNetwork().transport(1)):
        assert b"raftcore._" not in pickle.dumps(value)


def test_type_hints_of_events_and_local_networks_name_the_public_classes():
    hints = {kind: get_type_hints(kind) for kind in aio.Event.__args__}
    assert hints[aio.SnapshotRestored]["position"] is Position
    assert get_type_hints(aio.LocalNetwork.join)["node"] is aio.Node


@pytest.mark.parametrize("name", ["", ".aio", ".codecs", ".sqlite", ".testing", ".threading"])
def test_public_annotations_can_be_evaluated(name):
    """`inspect.signature` evaluates them, so they must not name what only a stub defines."""
    module = importlib.import_module(f"raftcore{name}")
    for value in (getattr(module, it) for it in module.__all__):
        members = vars(value).values() if isinstance(value, type) else ()
        for it in (value, *(getattr(it, "fget", it) for it in members)):
            if inspect.isfunction(it) or inspect.isclass(it):
                get_type_hints(it)
