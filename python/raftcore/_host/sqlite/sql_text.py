"""Finds in the text of a statement what SQLite does not show to the authorizer."""

import re
from collections.abc import Iterator

COMMENT = r"--[^\n]*|/\*.*?(?:\*/|\Z)"
# A string or a quoted name. One with a doubled quote counts as two.
QUOTED = r"""'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?"""
_WORD = r"[:@#]?[\w$\x80-\U0010ffff]+"
_TOKEN = re.compile(rf"{COMMENT}|[\s;\ufeff]|({QUOTED}|{_WORD}|.)", re.DOTALL | re.ASCII)
_QUOTES = "'\"`[]"

_BEFORE_ROLLBACK = (("insert", "or"), ("update", "or"), ("on", "conflict"), ("raise", "("))
# These call a function without parentheses.
_KEYWORDS = ("current_date", "current_time", "current_timestamp")


def tokens(sql: str) -> list[str]:
    """Split SQL into tokens in lower case, without its comments and semicolons."""
    return [token.lower() for token in _TOKEN.findall(sql) if token]


def has_rollback_clause(tokens: list[str]) -> bool:
    """Whether a conflict or a trigger would roll back. A column can have the name `rollback`."""
    triples = zip(tokens, tokens[1:], tokens[2:], strict=False)
    return any(last == "rollback" and (a, b) in _BEFORE_ROLLBACK for a, b, last in triples)


def pragma(tokens: list[str]) -> tuple[str, bool] | None:
    """If the statement is a pragma, return its name, and whether it has a value."""
    match tokens:
        case ["pragma", _, ".", name, *value] | ["pragma", name, *value]:
            return name.strip(_QUOTES), bool(value)
        case _:
            return None


def functions_in_added_checks(tokens: list[str]) -> Iterator[str]:
    """If the statement is an ALTER, yield the functions that its CHECK constraints call."""
    if tokens[:1] != ["alter"]:
        return
    depth = 0
    for before, token, after in zip(tokens, tokens[1:], tokens[2:], strict=False):
        if token == "(" and (depth or before == "check"):
            depth += 1
        elif token == ")" and depth:
            depth -= 1
        elif depth and (after == "(" or token in _KEYWORDS):
            yield token.strip(_QUOTES)
