"""Prints the API breaks between the old Python package in folder OLD and the new one in folder NEW.
Needs griffe.

usage: with_griffe.py OLD NEW
"""

import sys

import griffe


def load(folder: str) -> griffe.Object | griffe.Alias:
    # Load the package from its source files, and ignore any installed copy.
    return griffe.load(
        "raftcore",
        search_paths=[folder],
        try_relative_path=False,
        allow_inspection=False,
        resolve_aliases=True,
    )


def has_only_moved_bases(breakage: griffe.Breakage) -> bool:
    """Whether a reported break only says that base classes moved between private modules, which
    does not affect users."""
    if breakage.kind is not griffe.BreakageKind.CLASS_REMOVED_BASE:
        return False
    bases = breakage.obj.bases if isinstance(breakage.obj, griffe.Class) else []
    return set(map(str, breakage.old_value)) <= set(map(str, bases))


def main() -> None:
    old, new = map(load, sys.argv[1:])
    for breakage in griffe.find_breaking_changes(old, new):
        if has_only_moved_bases(breakage):
            continue
        values = (breakage.old_value, breakage.new_value)
        parameters = {value.name for value in values if isinstance(value, griffe.Parameter)}
        print(f"{breakage.obj.path}: {breakage.kind.value}", *sorted(parameters))


if __name__ == "__main__":
    main()
