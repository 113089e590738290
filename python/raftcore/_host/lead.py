"""Runs leader-only work in a thread, for `Group.lead`."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable
from concurrent.futures import Future
from queue import SimpleQueue
from typing import Any, Self

from .._errors import NotAccepted, OutcomeUnknown, RaftError
from .._functions import check_not_async
from .native import Group, _Mailbox
from .state_machine import log_failure

# The timeout of each `watch_leadership` call, and the pause before the next call.
WATCH_SECONDS = 60
PAUSE_SECONDS = 0.05
FAILED = "the leader's work failed, and starts again in another term, here or on another member"


class LeaderWork:
    """The handle that `Group.lead` returns. Use it in a `with` statement, or call `close`.

    Each run of the work finishes before the next begins. If the work raises, the exception is
    logged, and the member hands over leadership or begins a new term. When the group is closed or
    has stopped, the work's `stop` event is set, and the work does not start again.
    """

    def __init__(self, group: Group[Any], work: Callable[[int, threading.Event], object]) -> None:
        check_not_async("argument 'work'", work, "use `def`, or the host of raftcore.aio")
        self._work = work
        self._process = os.getpid()
        self._is_closed = threading.Event()
        # Callbacks for the watcher thread. It blocks on this queue, so that `close` can wake it.
        self._tasks: SimpleQueue[Callable[[], None]] = SimpleQueue()
        mailbox = _Mailbox(self._tasks.put)
        self._group = group._with_futures(mailbox, Future)
        self._worker: threading.Thread | None = None
        self._watcher = threading.Thread(target=self._watch, name="raftcore-lead", daemon=True)
        self._watcher.start()

    def _watch(self) -> None:
        while term := self._next_term(0):
            stop = threading.Event()
            self._worker = threading.Thread(target=self._run, args=(term, stop), daemon=True)
            self._worker.start()
            try:
                self._next_term(term)
            finally:
                stop.set()
                self._worker.join()

    def _next_term(self, known: int) -> int | None:
        """Wait for a leadership term other than `known`. None after `close` or a group error."""
        while not self._is_closed.is_set():
            answer: Future[int] = self._group.watch_leadership(known, timeout=WATCH_SECONDS)
            while not answer.done():
                self._tasks.get()()
                if self._is_closed.is_set():
                    self._group._cancel(answer)
                    return None
            try:
                return answer.result()
            except NotAccepted:
                self._is_closed.wait(PAUSE_SECONDS)
            except OutcomeUnknown:
                # The host is closing, so this member is no longer the leader.
                if known:
                    return 0
            except RaftError:
                self._is_closed.set()
        return None

    def _run(self, term: int, stop: threading.Event) -> None:
        try:
            self._work(term, stop)
        except BaseException as error:
            self._group._report_failed_task(term)
            if not isinstance(error, Exception):
                raise
            log_failure(error, f"group {self._group.id}: {FAILED}")

    def close(self) -> None:
        """Set the work's `stop` event, and wait for the work to end, unless called from it."""
        if self._process != os.getpid():
            return
        self._is_closed.set()
        self._tasks.put(lambda: None)
        if threading.current_thread() is not self._worker:
            self._watcher.join()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


# Tracebacks name the public module. `raftcore` imports this one lazily, so it cannot set the name.
LeaderWork.__module__ = "raftcore"
