"""Tests the file of `raftcore.sqlite`: who can read it, and what other connections can do."""

import io
import os

import pytest
from sqlite_support import Scripted


@pytest.fixture
def set_umask():
    before = os.umask(0o022)
    yield os.umask
    os.umask(before)


def modes(folder):
    return {it.name: it.stat().st_mode & 0o777 for it in folder.rglob("*")}


@pytest.mark.parametrize("umask", [0, 0o022, 0o077])
def test_new_files_and_folders_are_closed_to_other_users(tmp_path, set_umask, umask):
    seen = set()

    class Watching(io.BytesIO):
        def write(self, data):
            seen.update(modes(tmp_path).items())
            return super().write(data)

        def read(self, size):
            seen.update(modes(tmp_path).items())
            return super().read(size)

    set_umask(umask)
    with Scripted(tmp_path / "a/b/db") as machine:
        machine.persisted()
        machine.save_to(snapshot := Watching())
        machine.restore_from(Watching(snapshot.getvalue()))
    folders = {(it, 0o770 & ~umask) for it in ("a", "b", "db-saving", "db-restoring")}
    assert seen == folders | {(it, 0o640 & ~umask) for it in ("db", "db-wal", "db-shm", "copy")}


def test_a_new_file_behind_a_link_is_closed_to_other_users(tmp_path, set_umask):
    (tmp_path / "db").symlink_to("target")
    Scripted(tmp_path / "db").close()
    assert modes(tmp_path)["target"] == 0o640


def test_a_rebuilt_file_and_its_folder_keep_their_modes(tmp_path, set_umask):
    (tmp_path / "old").mkdir()
    (tmp_path / "old/db").touch()
    for _ in range(2):
        with Scripted(tmp_path / "old/db") as machine:
            assert machine.persisted() is None
    assert modes(tmp_path) == {"old": 0o755, "db": 0o644}
