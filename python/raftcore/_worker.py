"""The threads that run blocking calls for an event loop, and their end when the program exits.

A `ThreadPoolExecutor` refuses calls once the main thread has returned, although other threads may
keep the program running. It also keeps the process from ending while a call hangs.
"""

import atexit
import re
import threading
import time
import weakref
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from queue import SimpleQueue
from typing import Any

from ._errors import StoppedError
from ._exit import handlers, unbuffer

# How long the exit waits for the calls of all workers together.
_EXIT_SECONDS = 5.0

_workers: weakref.WeakKeyDictionary[threading.Thread, Worker] = weakref.WeakKeyDictionary()
_stopped_at_exit: list[threading.Thread] = []


class WorkerStoppedError(StoppedError):
    """A worker got a call after its node was closed, or while the program exits."""


def is_thread_refused(error: BaseException) -> bool:
    """Whether Python has refused to start a thread because it is shutting down."""
    return isinstance(error, RuntimeError) and "new thread at interpreter shutdown" in str(error)


class _DaemonThread(threading.Thread):
    """A daemon thread that does not pass this on. A thread that a storage starts takes `daemon`
    from the current thread, and would otherwise be cut off at the exit."""

    def __init__(self, target: Callable[[], None], name: str) -> None:
        super().__init__(target=target, name=name, daemon=True)
        self._is_creator_daemon = threading.current_thread().daemon
        self._is_in_run = False

    @property
    def daemon(self) -> bool:  # type: ignore[override]
        is_asked_by_call = self._is_in_run and threading.current_thread() is self
        return self._is_creator_daemon if is_asked_by_call else True

    def run(self) -> None:
        self._is_in_run = True
        super().run()


class Worker:
    """A daemon thread that runs calls in order, until it is stopped or `owner` is freed."""

    _has_exit_hook = False

    def __init__(self, name: str, owner: object) -> None:
        self._name = f"raftcore-{name}"
        self._has_thread = False
        self._calls: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
        self._owner = weakref.ref(owner, lambda _: self._calls.put(None))
        # The lock keeps a call from being queued behind the None that ends the thread.
        self._lock = threading.Lock()
        self._accepts_calls = True

    def start(self) -> None:
        """Start the thread. If it is too late for that, `submit` runs the calls itself."""
        if not Worker._has_exit_hook:
            _register_after_executors()
            Worker._has_exit_hook = True
        thread = _DaemonThread(self._run_queued, self._name)
        _workers[thread] = self
        try:
            thread.start()
            self._has_thread = True
        except RuntimeError as error:
            if not is_thread_refused(error):
                raise

    def submit(self, call: Callable[..., Any], *arguments: object) -> Future[Any]:
        """Queue a call, and return the future of its result."""
        future: Future[Any] = Future()
        with self._lock:
            if not self._accepts_calls:
                future.set_exception(WorkerStoppedError("the node is stopped"))
            elif not self._has_thread:
                _run(future, call, *arguments)
            else:
                self._calls.put(partial(_run, future, call, *arguments))
        return future

    def stop(self) -> None:
        """Let the thread end after the queued calls."""
        with self._lock:
            self._accepts_calls = False
            self._calls.put(None)

    def _run_queued(self) -> None:
        while (call := self._calls.get()) is not None:
            call()
            # An idle thread must not keep a Ready or a snapshot in memory.
            del call


def _run(future: Future[Any], call: Callable[..., Any], *arguments: object) -> None:
    if future.set_running_or_notify_cancel():
        try:
            future.set_result(call(*arguments))
        except BaseException as error:
            future.set_exception(error)


def is_executor_stopped(error: RuntimeError) -> bool:
    """Whether a loop's executor has refused a call because the main thread has returned."""
    return str(error).endswith(("after shutdown", "after interpreter shutdown"))


def run_in_new_worker(call: Callable[..., Any], *arguments: object) -> Future[Any]:
    """Run a call that the executor has refused."""
    worker = Worker("call", threading.current_thread())
    worker.start()
    future = worker.submit(call, *arguments)
    worker.stop()
    return future


def _stop_workers() -> None:
    """Stop the workers between two calls, so that the exit cuts off only a write that hangs."""
    threads = [it for it in threading.enumerate() if it in _workers and it.is_alive()]
    _stopped_at_exit.extend(threads)
    for thread in threads:
        _workers.pop(thread).stop()
    end = time.monotonic() + _EXIT_SECONDS
    for thread in threads:
        thread.join(end - time.monotonic())


def _after_exit_handlers() -> None:
    """Stop the workers that the program's exit handlers have started."""
    has_node_thread = any(re.fullmatch(r"raftcore-\d+", it.name) for it in threading.enumerate())
    try:
        _stop_workers()
    finally:
        if _stopped_at_exit or has_node_thread:
            # The callbacks of an open node may still print.
            unbuffer("stdout")
            unbuffer("stderr")


handlers.append(_after_exit_handlers)

# The program's exit handlers may close a storage, so the workers stop before them. `atexit` runs
# the latest handler first, so ours is registered when the main thread returns. Python has no public
# hook for that moment. This is the one of `ThreadPoolExecutor`, and it fails once that has passed.
try:
    vars(threading)["_register_atexit"](atexit.register, _stop_workers)
except KeyError, RuntimeError:
    atexit.register(_stop_workers)


def _register_after_executors() -> None:
    """Register that hook again, after the one that waits for executors. These hooks also run the
    latest first, and Ctrl-C skips the rest."""
    with suppress(ImportError, KeyError, RuntimeError):
        # This import registers the executors' hook. It also creates a lock, which deadlocks
        # executors if eventlet patches later. So it must not happen when raftcore is imported.
        __import__("concurrent.futures.thread")
        vars(threading)["_register_atexit"](atexit.register, _stop_workers)
