"""Decides whether a field's default factory always returns the same value. It inspects the
factory's code, because calling the factory could have side effects."""

from __future__ import annotations

import ast
import dis
import inspect
import textwrap
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterator
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from enum import Enum
from functools import partial
from types import BuiltinMethodType, CodeType, FunctionType, MethodType, ModuleType
from typing import Any, get_origin
from uuid import UUID

import msgspec

from .parts import _SIMPLE, parts, per_type

PURE_CLASSES: tuple[type[Any], ...] = (
    *(bool, int, float, str, bytes, list, tuple, dict, set, frozenset),
    *(deque, defaultdict, OrderedDict, Counter),
    *(date, datetime, time, timedelta, timezone, Decimal, UUID),
)
_PURE_METHODS = frozenset({"copy", "fromkeys", "items", "keys", "split", "values"})
_VARYING_METHODS = frozenset({"now", "today", "utcnow"})
_VARYING_MODULES = frozenset(
    {"time", "random", "_random", "secrets", "os", "posix", "nt", "socket", "_socket"}
)
_EFFECTS = ("STORE_GLOBAL", "STORE_DEREF", "STORE_ATTR", "STORE_SUBSCR", "DELETE_", "IMPORT_")
_FIELD_MAKERS = frozenset({"field", "Field", "dataclasses", "msgspec", "pydantic"})


class _Attribute(str):
    """The name of an attribute that a default factory accesses. Which object the attribute belongs
    to is unknown, because finding out would require running the factory."""


def is_constant(factory: object) -> bool:
    """Return whether a default factory certainly has no side effects and always returns equal
    values."""
    return all(map(_is_pure, _reachable(factory, {})))


def is_varying(factory: object) -> bool:
    """Whether a default factory uses the clock, randomness or the OS. Such a factory counts as
    varying even if two calls happen to return the same value."""
    for used in _reachable(factory, {}):
        name = used if isinstance(used, _Attribute) else getattr(used, "__name__", None)
        module = name if isinstance(used, ModuleType) else getattr(used, "__module__", None)
        if name in _VARYING_METHODS or module in _VARYING_MODULES:
            return True
    return False


def _is_pure(used: Any) -> bool:
    kind = used.__class__
    if kind is _Attribute:
        return used in _PURE_METHODS
    if kind is BuiltinMethodType:
        return used.__name__ in _PURE_METHODS
    if isinstance(used, type):
        return used in PURE_CLASSES or issubclass(used, Enum) or _factories_of(used) is not None
    if isinstance(used, Enum) or kind in _SIMPLE or kind in PURE_CLASSES:
        return True
    return kind in (FunctionType, partial) or get_origin(used) in PURE_CLASSES


def _factories_of(kind: Any) -> list[Any] | None:
    """Return the default factories and hooks that run when the class is instantiated. Return None
    unless it is a dataclass, named tuple, msgspec Struct or pydantic model."""
    if hasattr(kind, "model_fields"):
        fields = [*kind.model_fields.values(), *kind.__private_attributes__.values()]
        decorators = kind.__pydantic_decorators__
        validators = (*decorators.model_validators.values(), *decorators.field_validators.values())
        hooks = [it.func for it in validators]
        hooks += [kind.model_post_init] if kind.__pydantic_post_init__ else []
    elif hasattr(kind, "__dataclass_fields__") or hasattr(kind, "__struct_fields__"):
        is_struct = hasattr(kind, "__struct_fields__")
        fields = (
            [*msgspec.structs.fields(kind)] if is_struct else kind.__dataclass_fields__.values()
        )
        hooks = [getattr(kind, "__post_init__", None)]
    else:
        return [] if hasattr(kind, "_field_defaults") else None
    return list(filter(callable, [*hooks, *(it.default_factory for it in fields)]))


def _reachable(used: Any, seen: dict[int, object]) -> Iterator[object]:
    """Yield `used`, and recursively every object that a call of `used` may access."""
    if id(used) in seen:
        return
    seen[id(used)] = used
    yield used
    inner: list[Any] = []
    if isinstance(used, FunctionType):
        inner += _used_by(used.__code__, _names_of(used))
        inner += (used.__defaults__, used.__kwdefaults__)
    elif isinstance(used, MethodType):
        inner += (used.__func__, used.__self__)
    elif isinstance(used, BuiltinMethodType):
        inner += (used.__self__,)
    elif isinstance(used, type):
        inner += _factories_of(used) or ()
    elif used.__class__ is partial:
        inner += (used.func, used.args, used.keywords)
    elif used.__class__ in PURE_CLASSES:
        inner += (getattr(used, "default_factory", None), *(it for _, _, it in parts(used)))
    for part in inner:
        yield from _reachable(part, seen)


def _names_of(function: Any) -> Callable[[str], object]:
    """Return a lookup function that maps a name to its value among the closure variables and
    globals of `function`."""
    cells = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))

    def look_up(name: str) -> object:
        if name not in cells:
            return function.__globals__.get(name, function.__builtins__.get(name, _Attribute(name)))
        try:
            return cells[name].cell_contents
        except ValueError:
            # The closure variable has not been assigned yet.
            return _Attribute(name)

    return look_up


def _used_by(code: CodeType, look_up: Callable[[str], object]) -> list[object]:
    used: list[object] = []
    is_namespace = False
    for step in dis.get_instructions(code):
        if step.opname in ("LOAD_GLOBAL", "LOAD_DEREF"):
            used.append(look_up(step.argval))
        elif step.opname in ("LOAD_ATTR", "LOAD_METHOD"):
            unknown = _Attribute(step.argval)
            used.append(getattr(used.pop(), step.argval, unknown) if is_namespace else unknown)
        else:
            if isinstance(step.argval, CodeType):
                used += _used_by(step.argval, look_up)
            elif step.opname.startswith(_EFFECTS):
                used.append(_Attribute(step.opname))
            is_namespace = False
            continue
        is_namespace = isinstance(used[-1], ModuleType | type)
    return used


@per_type
def computed_defaults(kind: type) -> frozenset[str]:
    """Return the fields whose default is not a literal, such as `node: str = NAME`. Such a default
    may differ between processes."""
    names: set[str] = set()
    for base in kind.__mro__:
        if base.__module__.partition(".")[0] in ("builtins", "typing", "msgspec", "pydantic"):
            continue
        try:
            tree = ast.parse(textwrap.dedent(inspect.getsource(base)))
        except (OSError, TypeError, SyntaxError):
            continue
        known = getattr(inspect.getmodule(base), "__dict__", {})
        for line in ast.walk(tree):
            if isinstance(line, ast.AnnAssign) and isinstance(line.target, ast.Name):
                nodes = ast.walk(line.value) if line.value else ()
                if not all(_is_literal(node, known) for node in nodes):
                    names.add(line.target.id)
    return frozenset(names)


def _is_literal(node: ast.AST, known: dict[str, Any]) -> bool:
    if isinstance(node, ast.Attribute):
        return node.attr not in _VARYING_METHODS
    if not isinstance(node, ast.Name) or node.id in _FIELD_MAKERS:
        return True
    if node.id in known:
        return isinstance(known[node.id], type) and _is_pure(known[node.id])
    return any(kind.__name__ == node.id for kind in PURE_CLASSES)
