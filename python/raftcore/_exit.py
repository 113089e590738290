"""What hosts and nodes need when the program exits."""

import atexit
import contextlib
import io
import sys
from collections.abc import Callable

# The exit handlers of modules that `import raftcore` does not load. They run after those that the
# program has registered since that import, however late their module is loaded.
handlers: list[Callable[[], None]] = []

# `print` holds no reference to its stream, so a stream that is replaced must not be freed.
_replaced: list[object] = []


class _CalledWhenFreed:
    def __init__(self, handler: Callable[[], object]) -> None:
        self.handler = handler

    def __del__(self) -> None:
        self.handler()


def register(handler: Callable[[], object]) -> None:
    """Call `handler` at exit, after the handlers that the program registers after its import of
    raftcore. `atexit` runs the latest handler first."""
    if sys.get_lazy_imports() == "all":
        # That import has been put off, so the program may have registered its handlers already.
        # `atexit` frees the arguments of a call only when all handlers have run.
        atexit.register(lambda: atexit.register(id, _CalledWhenFreed(handler)))
    else:
        atexit.register(handler)


def run_handlers() -> None:
    """Call the `handlers`."""
    for handler in handlers:
        handler()


def unbuffer(name: str) -> None:
    """Replace a standard stream with an unbuffered one, which has no lock.

    Python flushes the standard streams at exit. With a buffered stream, Python would abort the
    process if a daemon thread held the buffer's lock at that moment.
    """
    stream = getattr(sys, name)
    if stream is None or stream is not getattr(sys, f"__{name}__"):
        return
    with contextlib.suppress(AttributeError, OSError, ValueError):
        raw = open(stream.fileno(), "wb", buffering=0, closefd=False)  # noqa: SIM115
        unbuffered = io.TextIOWrapper(raw, stream.encoding, stream.errors, write_through=True)
        stream.flush()
        _replaced.append(stream)
        # Python will not flush this stream again, although the program may have kept it.
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(line_buffering=True)
        setattr(sys, name, unbuffered)
        setattr(sys, f"__{name}__", unbuffered)
