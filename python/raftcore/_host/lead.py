"""Runs leader-only work in a thread, for `Group.lead`."""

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

# `WATCH_SECONDS` is the timeout of each `watch_leadership` call. `PAUSE_SECONDS` is the pause
# before that call is retried.
WATCH_SECONDS = 60
PAUSE_SECONDS = 0.05
FAILED = (
    "the leader's work failed; it will start again in a later term, on whichever member then leads"
)


class LeaderWork:
    """The handle that `Group.lead` returns. Use it in a `with` statement, or call `close`.

    Calls of the `work` function never overlap. If `work` raises, the exception is logged, and the
    member hands over leadership or begins a new term. When the group is closed or has stopped, the
    running `work` call has its `stop` event set, and no further call begins.
    """

    def __init__(self, group: Group[Any], work: Callable[[int, threading.Event], object]) -> None:
        check_not_async("argument 'work'", work, "use `def`, or the host of raftcore.aio")
        self._work = work
        self._process = os.getpid()
        self._is_closed = threading.Event()
        # The watcher thread waits for changes of leadership. While it waits, it takes callbacks
        # from this queue and runs them. `close` adds an empty callback, so that the thread wakes up
        # and exits.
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
        """Wait for this member to gain or lose leadership. The result is the current term if this
        member leads, and 0 otherwise. Return once it differs from `known`. Return None after
        `close`, or if the group is closed or has stopped."""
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
                # OutcomeUnknown means that the host is closing. If this member was the leader,
                # return term 0 to report that its leadership has ended.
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
        """Set the `stop` event of the `work` function, and wait for `work` to return. If `work`
        itself calls `close`, do not wait."""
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


# Set `__module__`, so that tracebacks name the public module. The package `raftcore` cannot set it,
# because it imports this module lazily.
LeaderWork.__module__ = "raftcore"
