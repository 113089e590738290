"""Runs every Python state machine of the examples and the documents through the test kit."""

import ast
import re
import sys
from decimal import Decimal
from importlib.machinery import SourceFileLoader
from importlib.util import module_from_spec, spec_from_loader
from pathlib import Path

import pytest

import raftcore
from raftcore.sqlite import Database
from raftcore.testing import Simulation

ROOT = Path(__file__).resolve().parents[2]
# The guide's other code is checked to be a copy of these files.
FILES = [
    *ROOT.glob("examples/host/**/*.py"),
    *ROOT.glob("docs/snippets/*.py"),
    *ROOT.glob("docs/src/python/*.md"),
    ROOT / "python/README.md",
]
MACHINE = re.compile(r"^class \w+\((raftcore\.StateMachine|ReplicatedObject|Database|tally)", re.M)


def code_of(path):
    if path.suffix == ".py":
        return path.read_text()
    return "\n".join(re.findall(r"^```python\n(.*?)^```", path.read_text(), re.DOTALL | re.M))


def payment(module, random):
    return random.choice(["ann", "bonus at"]), random.randrange(-2, 9)


def word(module, random):
    return random.choice(["tea", "Tea", "milk"])


def statement(module, random):
    n = random.randrange(5)
    create = "CREATE TABLE t (n UNIQUE, at)"
    return random.choice(
        [create, f"INSERT INTO t VALUES ({n}, now())", f"DELETE FROM t WHERE n = {n}"]
    )


def statements(module, random):
    insert = ("INSERT INTO stock VALUES (?, random())", [word(module, random)])
    return [insert, (random.choice(["SELECT * FROM stock", "DELETE FROM stock", "typo"]), [])]


# For each class, a function that makes a random command.
COMMANDS = {
    "Accounts": payment,
    "FreezingAccounts": payment,
    "Promotion": payment,
    "Overdrafts": payment,
    "Stock": payment,
    "Guestbook": word,
    "Lines": word,
    "List": word,
    "Notes": word,
    "Tally": word,
    "Tally2": word,
    "Sql": statement,
    "Statements": statements,
    "Queue": lambda module, random: random.choice([b"push tea", b"push milk", b"pop"]),
    "Till": lambda module, random: module.Pay(Decimal(random.randrange(999)) / 100),
    "Locks": lambda module, random: module.Hold(
        "door", word(module, random), random.choice([1, None])
    ),
}


def definitions_of(path, monkeypatch):
    """Runs a program's imports, classes, functions and type aliases, but not its main part."""

    def is_definition(node):
        is_alias = isinstance(node, ast.Assign) and isinstance(node.value, ast.Subscript)
        is_function = isinstance(node, ast.FunctionDef) and not node.decorator_list
        is_import = isinstance(node, ast.Import | ast.ImportFrom)
        return is_alias or is_function or is_import or isinstance(node, ast.ClassDef)

    tree = ast.parse(code_of(path))
    tree.body = [node for node in tree.body if is_definition(node)]
    module = module_from_spec(spec_from_loader("example", SourceFileLoader("example", str(path))))
    monkeypatch.setitem(sys.modules, "example", module)
    monkeypatch.syspath_prepend(path.parent)
    exec(compile(tree, path, "exec"), vars(module))
    return module


def run_in_kit(module, kind, folder):
    def make(member):
        return kind(folder / str(member)) if issubclass(kind, Database) else kind()

    def client(group, random):
        if issubclass(kind, raftcore.ReplicatedObject):
            simulation.machine(group.status().host).add(random.randrange(9))
        else:
            group.propose(COMMANDS[kind.__name__](module, random))

    with Simulation(make, pass_member=True, seed=1) as simulation:
        simulation.run(30, client)
        simulation.group(1).upgrade()
        simulation.run(15, client)


@pytest.mark.parametrize(
    "path",
    sorted(path for path in FILES if MACHINE.search(code_of(path))),
    ids=lambda path: path.name,
)
def test_the_members_agree_under_faults(path, tmp_path, monkeypatch):
    module = definitions_of(path, monkeypatch)
    own = (
        it for it in vars(module).values() if isinstance(it, type) and it.__module__ == "example"
    )
    kinds = [kind for kind in own if issubclass(kind, raftcore.StateMachine)]
    assert kinds
    for kind in kinds:
        run_in_kit(module, kind, tmp_path)
