"""Functions that inspect a function's bytecode. They return None if the bytecode gives no definite
answer."""

import ast
import dis
import inspect
from contextlib import suppress
from itertools import pairwise
from types import CodeType, MethodType
lazy from typing import Any

# The methods that change a container and return None, which is easily taken for the container.
_IN_PLACE = ("append", "extend", "reverse", "sort", "update")

# The answers of `_source` are kept, because a file may be replaced while the program runs.
_sources: dict[CodeType, ast.FunctionDef | None] = {}


def _code(function: Any) -> CodeType | None:
    while hasattr(function, "__wrapped__"):
        function = function.__wrapped__
    code = getattr(function, "__code__", None)
    return code if isinstance(code, CodeType) else None


def names(function: object) -> tuple[str, ...]:
    """Return the attribute and global names that the function's body uses."""
    code = _code(function)
    return code.co_names if code else ()


def assigned_by(function: object) -> frozenset[str]:
    """Return the names of the attributes that the function's body assigns."""
    steps = dis.get_instructions(code) if (code := _code(function)) else ()
    return frozenset(step.argval for step in steps if step.opname == "STORE_ATTR")


def does_nothing(function: object) -> bool:
    """Whether the function's body uses no names at all, as with `pass` or `return None`."""
    code = _code(function)
    return code is not None and not (code.co_names or code.co_freevars)


def has_return(function: object) -> bool | None:
    """Whether the function has a `return` statement, even `return None`."""
    if (code := _code(function)) is None:
        return None
    if code.co_name == "<lambda>":
        return True
    if (source := _source(code)) is None:
        return _estimate_has_return(code)
    # The lines of a nested function's body are not among those of `code`.
    lines = {line for *_, line in code.co_lines()}
    return any(isinstance(it, ast.Return) and it.lineno in lines for it in ast.walk(source))


def may_lack_return(function: object) -> bool:
    """Whether a path through the function ends without `return`, or returns the None of a method
    such as `list.sort`. Without the source, whether no `return` is evident at all."""
    if (code := _code(function)) is None:
        return False
    source = _source(code)
    return _may_lack_return(source.body) if source else not has_return(function)


def _may_lack_return(body: list[ast.stmt]) -> bool:
    match body[-1] if body else None:
        case ast.Return(value=ast.Call(func=ast.Attribute(attr=method))):
            return method in _IN_PLACE
        case ast.Return() | ast.Raise() | ast.While(test=ast.Constant(value=True)):
            return False
        case ast.With() as last:
            branches = [last.body]
        case ast.If() as last:
            branches = [last.body, last.orelse]
        case ast.For() | ast.While() as last:
            branches = [last.orelse]
        case ast.Match() as last:
            branches = [it.body for it in last.cases]
        case ast.Try() as last:
            branches = [last.orelse or last.body, *(it.body for it in last.handlers)]
        case _:
            return True
    return any(map(_may_lack_return, branches))


def _source(code: CodeType) -> ast.FunctionDef | None:
    """Return the function's definition, if its source file still compiles to `code`."""
    if code not in _sources:
        _sources[code] = _read_source(code)
    return _sources[code]


def _read_source(code: CodeType) -> ast.FunctionDef | None:
    with suppress(OSError, SyntaxError, ValueError):
        tree = ast.parse("".join(inspect.findsource(code)[0]))
        codes = [compile(tree, "", "exec", dont_inherit=True)]
        for outer in codes:
            codes += filter(inspect.iscode, outer.co_consts)
        if code not in codes:
            return None
        for it in ast.walk(tree):
            # The code of a decorated function begins at its first decorator.
            if isinstance(it, ast.FunctionDef) and it.name == code.co_name:
                first = it.decorator_list[0] if it.decorator_list else it
                if first.lineno == code.co_firstlineno:
                    return it
    return None


def _estimate_has_return(code: CodeType) -> bool | None:
    """Look for `return` in the bytecode.

    An explicit `return None` compiles to the same instructions as the implicit return at the end of
    a function. Only their source positions differ. The implicit return reuses the position of
    another instruction, while an explicit `return` has a position of its own. If only a NOP has its
    own position, the answer is None: optimisation leaves a NOP for `return`, `try` or `pass` alike.
    """
    instructions = list(dis.get_instructions(code))
    returning: list[dis.Instruction] = []
    for before, it in pairwise(instructions):
        if it.opname == "NOP":
            returning.append(it)
        elif it.opname == "RETURN_VALUE":
            if it.is_jump_target or not _loads_none(before):
                return True
            returning += (before, it)
    if all(it.opname == "NOP" for it in returning):  # The function never returns.
        return False
    if any(not it.positions or it.positions.col_offset is None for it in returning):
        return None
    others = {it.positions for it in instructions if it not in returning}
    alone = {it.opname for it in returning if it.positions not in others}
    return None if alone == {"NOP"} else bool(alone)


def uses_argument(function: Any) -> bool | None:
    """Whether a function or bound method uses its first argument, beyond a check for None."""
    place = int(isinstance(function, MethodType))
    if (code := _code(function)) is None or code.co_argcount <= place:
        return None
    name = code.co_varnames[place]
    if name in code.co_cellvars:
        return True
    for it, after in pairwise(dis.get_instructions(code)):
        if "LOAD_FAST" not in it.opname:
            continue
        # One instruction can name two variables. It loads the last, and loads or stores the first.
        *first, last = it.argrepr.split(", ")
        is_compared = after.opname.endswith("_NONE") or _loads_none(after)
        if (name in first and it.opname.startswith("LOAD")) or (name == last and not is_compared):
            return True
    return False


def _loads_none(instruction: dis.Instruction) -> bool:
    """The instruction's name depends on the version of Python, but its argument does not."""
    return instruction.argrepr == "None"
