"""Replaces SQLite's date and random functions by ones that give the same results on all members."""

import hashlib
import os
import sqlite3
from collections.abc import Callable
from datetime import UTC, datetime
from functools import partial
from operator import methodcaller
from typing import Any

from ..native import At

DATE_FUNCTIONS = ("date", "time", "datetime", "julianday", "unixepoch", "strftime", "timediff")
# SQLite calls these for the keywords of the same name.
_KEYWORDS = {"current_date": "date", "current_time": "time", "current_timestamp": "datetime"}
REPLACED = frozenset((*DATE_FUNCTIONS, *_KEYWORDS, "random", "randomblob"))

# Which arguments are time values. The later ones are modifiers.
_TIME_VALUES = {"strftime": range(1, 2), "timediff": range(2)}
_FIRST_ONLY = range(1)
_SUBSECOND = ("subsec", "subsecond")

LOCAL_TIME = "'localtime' and 'utc' depend on the machine: in a write, pass an offset instead"
INVALID_TEXT = "a function got or returned an unsupported value, as a text that is not UTF-8"
# All that `sqlite3` says if a function raises, or if it cannot convert an argument or the result.
FAILED = "user-defined function raised exception"
# How it reports the failure of a function, an aggregate or a window function.
CALLBACK_FAILED = ("user-defined ", "unable to set result from user-defined ")
_NO_TIME = (
    "a migration has no time, but a statement, default, check or trigger asks for 'now': give the "
    "column a fixed value, create the trigger afterwards, or write the rows in a command"
)


class Functions:
    """The replacements for one connection.

    SQLite keeps them alive, unseen by the garbage collector. So they must not refer to the
    connection, or it would never be collected.
    """

    def __init__(self) -> None:
        # What is running: a command or timer, the migration with this number, or else a read.
        self.position: At | int | None = None
        # The group's secret, from format 3 on.
        self.seed: bytes | None = None
        # How often it has asked for random bytes.
        self.draws = 0
        # The real time in the last statement of a read, once it has asked for that.
        self.time_of_read: str | None = None
        # Why a function has raised. `sqlite3` discards the exception.
        self.failure: str | None = None
        # Whether that function is one of the application's.
        self.is_failure_of_program = False
        # Whether any function or aggregate of the application has raised in the running write.
        self.has_callback_failed = False
        # Whether a function has run out of memory in a read, which SQLite was not told.
        self.has_hidden_memory_error = False
        # Whether an upgrade is being tried, and which of the application's functions ended that.
        self.is_trial = False
        self.untried: str | None = None
        # The replacements hide SQLite's own functions, so they call those on a second connection.
        self._plain = sqlite3.connect(":memory:", check_same_thread=False)

    def close(self) -> None:
        self._plain.close()

    def install(self, db: sqlite3.Connection, *, has_time: bool) -> None:
        """Without `has_time`, the date functions are like SQLite's own: they may be used in an
        index or a generated column, where they refuse 'now'."""
        create = partial(sqlite3.Connection.create_function, db)
        for name in filter(self._exists, DATE_FUNCTIONS):
            count = 2 if name == "timediff" else -1
            create(name, count, partial(self._date, name, has_time), deterministic=not has_time)
        for keyword, name in _KEYWORDS.items():
            create(keyword, 0, partial(self._date, name, True))
        create("random", 0, self._random)
        create("randomblob", 1, self._randomblob)

    def watched(
        self, name: str, function: Callable[..., Any], *, is_pure: bool
    ) -> Callable[..., Any]:
        """Wrap an application's function, to tell its exceptions from unsupported values."""

        def call(*arguments: Any) -> Any:
            # A rollback would not undo what the function remembers, so this member would diverge.
            if self.is_trial and not is_pure:
                self.untried = name
                raise ValueError(name)
            try:
                return function(*arguments)
            except BaseException as error:
                self.failure = f"{FAILED} {type(error).__name__}"
                self.is_failure_of_program = self.has_callback_failed = True
                # If a read passed this on, SQLite would roll back the uncommitted commands.
                if isinstance(error, MemoryError) and self.position is None:
                    self.has_hidden_memory_error = True
                    raise RuntimeError("out of memory") from error
                raise

        return call

    def watched_aggregate(self, create: Callable[[], Any]) -> Callable[[], Any]:
        """Wrap the class of an aggregate or a window function, to set `has_callback_failed`."""
        # A wrapper changes how `sqlite3` reports invalid UTF-8, and so would change old verdicts.
        return lambda: (
            _WatchedAggregate(self, create) if self.seed and self.position is not None else create()
        )

    def _exists(self, name: str) -> bool:
        """Whether this version of SQLite has the function."""
        try:
            self._call(name, [None, None])
        except sqlite3.OperationalError:
            return False
        return True

    def _call(self, name: str, arguments: list[Any]) -> Any:
        marks = ",".join("?" * len(arguments))
        return self._plain.execute(f"SELECT {name}({marks})", arguments).fetchone()[0]

    def _date(self, name: str, has_time: bool, *given: Any) -> Any:
        arguments = list(given)
        time_values = _TIME_VALUES.get(name, _FIRST_ONLY)
        if len(arguments) == time_values.start:
            arguments.append("now")
        words = [_word(argument) for argument in arguments]
        modifiers = words[time_values.stop :]
        if "localtime" in modifiers or "utc" in modifiers:
            if self.position is not None:
                raise self._refuse(LOCAL_TIME)
            return self._call(name, arguments)
        for place, word in enumerate(words):
            if place in time_values and (word == "now" or word in _SUBSECOND):
                arguments[place] = self._now(has_time)
                # As a time value, 'subsec' is short for 'now' with that modifier.
                if word in _SUBSECOND and len(time_values) == 1:
                    arguments.append(word)
        return self._call(name, arguments)

    def _now(self, has_time: bool) -> str:
        if self.position is None:
            # As in SQLite, the time stands still until another statement begins.
            if self.time_of_read is None:
                self.time_of_read = str(self._call("strftime", ["%Y-%m-%d %H:%M:%f"]))
            return self.time_of_read
        if not (has_time and isinstance(self.position, At)):
            raise self._refuse(_NO_TIME)
        now = datetime.fromtimestamp(self.position.time, UTC)
        return now.replace(tzinfo=None).isoformat(timespec="milliseconds")

    def _refuse(self, reason: str) -> ValueError:
        self.failure, self.is_failure_of_program = reason, False
        return ValueError(reason)

    def _random(self) -> int:
        # Like SQLite, never return -2**63, for which `abs` fails.
        return max(int.from_bytes(self._draw(8), "big", signed=True), 1 - 2**63)

    def _randomblob(self, size: Any) -> bytes:
        (size,) = self._plain.execute("SELECT CAST(? AS INTEGER)", (size,)).fetchone()
        size = max(size or 0, 1)
        if size > self._plain.getlimit(sqlite3.SQLITE_LIMIT_LENGTH):
            raise OverflowError  # `sqlite3` turns this into SQLITE_TOOBIG.
        return self._draw(size)

    def _draw(self, size: int) -> bytes:
        """Return random bytes. Replays and mixed releases need this rule to stay as it is."""
        match self.position:
            case None:
                return os.urandom(size)
            case At(term=term, index=index):
                place = f"command {term} {index}"
            case number:
                place = f"migration {number}"
        self.draws += 1
        return hashlib.shake_256((self.seed or b"") + f"{place} {self.draws}".encode()).digest(size)


class _WatchedAggregate:
    """Forwards the calls of `sqlite3` to an application's aggregate, and notes its exceptions."""

    def __init__(self, functions: Functions, create: Callable[[], Any]) -> None:
        self._functions = functions
        self._aggregate = self._call(create)

    def step(self, *arguments: Any) -> Any:
        return self._call(methodcaller("step", *arguments), self._aggregate)

    def inverse(self, *arguments: Any) -> Any:
        return self._call(methodcaller("inverse", *arguments), self._aggregate)

    def value(self) -> Any:
        return self._call(methodcaller("value"), self._aggregate)

    def finalize(self) -> Any:
        return self._call(methodcaller("finalize"), self._aggregate)

    def _call(self, function: Callable[..., Any], *arguments: Any) -> Any:
        try:
            return function(*arguments)
        except BaseException as error:
            # `sqlite3` leaves its failure to decode an argument pending for the next call.
            pending = error.__cause__ if isinstance(error, SystemError) else None
            self._functions.has_callback_failed |= not isinstance(pending, UnicodeDecodeError)
            raise


def _word(argument: Any) -> str:
    """The argument as SQLite compares it with words such as 'now': up to a NUL, in any case."""
    if isinstance(argument, bytes):
        argument = argument.decode("latin-1")
    return argument.partition("\0")[0].lower() if isinstance(argument, str) else ""
