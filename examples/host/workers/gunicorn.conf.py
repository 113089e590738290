"""gunicorn reads this file from its working directory, and calls the hooks in each worker."""

from contextlib import ExitStack

stack = ExitStack()


def post_worker_init(worker: object) -> None:
    # Import in the worker, so that a reload brings new code.
    from owner import standing_by  # noqa: PLC0415

    stack.enter_context(standing_by())


def worker_exit(server: object, worker: object) -> None:
    stack.close()
