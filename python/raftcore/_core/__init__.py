"""The Python code of the core: storage, snapshot files, and helpers of `raftcore.aio.Node`."""

import atexit
from collections.abc import Callable

exit_handlers: list[Callable[[], None]] = []


# `import raftcore` registers this handler, as it does that of the hosts. So an exit handler of the
# program that can use a host can also use a node, however late `raftcore.aio` is imported.
@atexit.register
def _run_exit_handlers() -> None:
    for handler in exit_handlers:
        handler()
