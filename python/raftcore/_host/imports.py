"""Finds callbacks that wait for an import.

Python lets no other thread import a module until its first import has ended. So a module that waits
for a host at its top level deadlocks if a callback imports that module, as `pickle.load` does.
"""

import sys
from _thread import get_ident
from collections.abc import Iterable, Iterator
from types import FrameType
lazy from typing import Any

from .saving import read_snapshot
from .state_machine import log_warning

_TEXT = (
    "a thread waits for the import of %r, which cannot end while that module waits for the host: "
    "open the host after the import"
)


def _waits() -> Iterator[tuple[Any, FrameType]]:
    """Yield the module's lock and the innermost frame of each thread that waits for an import."""
    for frame in sys._current_frames().values():
        if frame.f_code.co_qualname == "_ModuleLock.acquire":
            yield frame.f_locals["self"], frame


def warn_of_imports() -> None:
    """Log each import that a thread waits for. Such a wait is harmless if the import goes on."""
    for lock, _ in _waits():
        log_warning(_TEXT % lock.name)


def check_restores(machines: Iterable[object]) -> None:
    """Raise ImportError if the restore of one of `machines` waits for an import of this thread."""
    for lock, frame in _waits():
        outer = frame
        while outer.f_back:
            outer = outer.f_back
        is_restore = outer.f_code is read_snapshot.__code__ and lock.owner == get_ident()
        if is_restore and id(outer.f_locals["machine"]) in map(id, machines):
            raise ImportError(_TEXT % lock.name)
