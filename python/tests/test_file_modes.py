"""What the host, the log and the tool create gives other users no rights."""

import os
import stat
import subprocess
import sys

import pytest
from conftest import Jobs

import raftcore as raft

pytestmark = pytest.mark.skipif(os.name != "posix", reason="only Unix has modes")

ALONE = {"id": 1, "members": {1: "127.0.0.1:0"}}


@pytest.fixture(params=[0o000, 0o022, 0o077], ids=oct)
def umask(request):
    previous = os.umask(request.param)
    yield request.param
    os.umask(previous)


def mode(path):
    return stat.S_IMODE(path.stat().st_mode)


def assert_closed_to_others(folder, umask):
    assert list(folder.rglob("*.log"))
    for path in folder, *folder.rglob("*"):
        assert mode(path) == (0o770 if path.is_dir() else 0o660) & ~umask, path


def test_a_new_folder_and_a_restored_one_are_closed_to_other_users(tmp_path, umask):
    with raft.Host(tmp_path / "new/host", control=False, timeout=30, **ALONE) as host:
        group = host.group(Jobs())
        group.propose("a")
        group.backup(tmp_path / "backup")
        assert mode(tmp_path / "new/host/raftcore-replay") == 0o660 & ~umask
    assert_closed_to_others(tmp_path / "new/host", umask)
    assert mode(tmp_path / "new") == 0o777 & ~umask
    raft.restore_backup(tmp_path / "backup", tmp_path / "restored", **ALONE)
    assert_closed_to_others(tmp_path / "restored", umask)


def test_a_folder_of_backups_is_closed_to_other_users(tmp_path, umask):
    with raft.Host(tmp_path / "host", timeout=30, **ALONE) as host:
        host.group(Jobs()).propose("a")
        tool = [sys.executable, "-c", "from raftcore._tool import main; raise SystemExit(main())"]
        subprocess.run([*tool, "backup", "host", "--to-folder", "all"], cwd=tmp_path, check=True)
    assert mode(tmp_path / "all") == 0o770 & ~umask


def test_an_existing_folder_and_its_files_keep_their_modes(tmp_path):
    with raft.Host(tmp_path, timeout=30, **ALONE) as host:
        host.group(Jobs()).propose("a")
    existing = [tmp_path, tmp_path / "lock", min(tmp_path.glob("*.log"))]
    for path in existing:
        path.chmod(0o755)
    with raft.Host(tmp_path, timeout=30, **ALONE) as host:
        host.group(Jobs()).propose("b")
    assert [mode(path) for path in existing] == [0o755] * 3
