"""Limits the harm of a program's own mistake that SQLite reports as a bad value.

Such a mistake rejects a command that the corrected program would accept. The verdict must stay,
because the logs of earlier releases replay with it.
"""

import sqlite3

from ..._errors import Rejected
from ..state_machine import log_warning
from . import errors
from .connection import GuardedConnection

# A program that builds its statements from a client's input has any number of them.
_MAX_WARNINGS = 100
_SHOWN_CHARACTERS = 200


def mark_for_persist(
    rejection: Rejected, cause: BaseException | None, db: GuardedConnection
) -> Rejected:
    """If a bad value is the cause, have the host persist, so that no restart judges the command
    again. A violated constraint is the usual way to reject, and so would make it commit often."""
    if not isinstance(cause, Exception):
        return rejection
    if errors.rejection_reason(cause, has_format_3=db._has_format_3) is None:
        return rejection
    if errors.code(errors.unwrapped(cause)) != sqlite3.SQLITE_CONSTRAINT:
        vars(rejection)["_raftcore_needs_persist"] = True
    return rejection


class BindingWarnings:
    """Warns of parameters that do not fit their statement, once for each statement."""

    def __init__(self) -> None:
        self._statements: set[str] = set()

    def note(self, cause: Exception) -> None:
        error = errors.unwrapped(cause)
        statement = errors.statement_of(error)
        if statement is None or not str(error).startswith(errors.BINDING_TEXTS):
            return
        if statement in self._statements or len(self._statements) >= _MAX_WARNINGS:
            return
        self._statements.add(statement)
        log_warning(
            f"a command was rejected, because its parameters do not fit the statement "
            f"{statement[:_SHOWN_CHARACTERS]!r} ({error}). If that is a mistake of the program, "
            "its correction needs a version: append a migration, and accept such commands only "
            'from that `version_in_force` on. See "Correct a mistake" in the guide '
            "(docs/src/host-sqlite.md)"
        )
