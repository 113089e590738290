"""Creates a database's files and folders, without rights for other users."""

import shutil
from collections.abc import Generator
from contextlib import contextmanager, suppress
from pathlib import Path

# The names of the scratch folders are the database's, with these suffixes.
SAVING, RESTORING = "-saving", "-restoring"


def create(path: Path) -> None:
    """Create an empty file. What exists keeps its mode. Missing folders get the usual one, because
    the program may keep other files in them."""
    path.parent.mkdir(parents=True, exist_ok=True)
    # SQLite's own mode is 0o644, and its journals get the mode of their database. An existing file
    # must not be opened, because closing it would release this process's locks on it.
    with suppress(FileExistsError):
        path.resolve().touch(0o640, exist_ok=False)


def remove_scratch(database: Path) -> None:
    """Remove the copies that a kill has left. The caller must have the database's write lock, or
    they could belong to a running member."""
    for suffix in (SAVING, RESTORING):
        shutil.rmtree(f"{database}{suffix}", ignore_errors=True)


@contextmanager
def scratch(folder: str) -> Generator[Path]:
    """A file in a new folder. That is beside the database, because the system's temporary folder
    may be in memory. Its name is fixed, so that the next start finds it after a kill."""
    shutil.rmtree(folder, ignore_errors=True)
    Path(folder).mkdir(0o770)
    try:
        create(path := Path(folder, "copy"))
        yield path
    finally:
        shutil.rmtree(folder, ignore_errors=True)
