"""Tests of backups to paths and file objects, and of recovering a lost quorum with
`inspect_survivor`, which reports on a surviving host's data."""

import asyncio
import errno
import gzip
import io
import os
import random
import signal
import stat
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import Jobs

import raftcore as raft
from raftcore import aio

ALONE = {"id": 1, "members": {1: "127.0.0.1:0"}, "timeout": 60}
NEW = {"id": 1, "members": {1: "127.0.0.1:7001"}}
# Large enough to span several chunks of the backup stream.
JOB = random.Random(0).randbytes(1_500_000)


@pytest.fixture
def group(tmp_path):
    with raft.Host(tmp_path / "old", **ALONE) as host:
        group = host.group(Jobs())
        group.propose(JOB)
        yield group


@pytest.fixture
def backup(group):
    group.backup(file := io.BytesIO())
    return file.getvalue()


@pytest.fixture
def out(tmp_path):
    """An empty folder."""
    (tmp_path / "out").mkdir()
    return tmp_path / "out"


def jobs_in(folder):
    with raft.Host(folder, **ALONE) as host:
        return host.group(Jobs()).read(lambda it: it.jobs)


class Watched(io.BytesIO):
    """An in-memory file that calls `before_second` before its second read or write. It also records
    the thread of each read and write."""

    def __init__(self, data=b"", before_second=lambda: None):
        super().__init__(data)
        self.before_second, self.threads = before_second, []

    def _use(self):
        self.threads.append(threading.get_ident())
        if len(self.threads) == 2:
            self.before_second()

    def write(self, data):
        self._use()
        return super().write(data)

    def read(self, size):
        self._use()
        return super().read(size)


def test_a_backup_file_can_be_restored_and_is_readable_only_by_its_owner(group, out):
    assert group.backup(out / "backup") == 1
    assert os.listdir(out) == ["backup"]
    assert stat.S_IMODE((out / "backup").stat().st_mode) == 0o600
    assert raft.restore_backup(str(out / "backup"), out / "new", **NEW) == raft.Restored(1, 1)
    assert jobs_in(out / "new") == [JOB]


def test_a_backup_round_trips_through_a_gzip_file_object(group, out):
    with gzip.open(out / "backup.gz", "wb", compresslevel=1) as file:
        group.backup(file)
    with gzip.open(out / "backup.gz") as file:
        raft.restore_backup(file, out / "new", **NEW)
    assert jobs_in(out / "new") == [JOB]


def test_backups_work_with_files_that_transfer_only_part_of_each_chunk(group, out):
    class Narrow(Watched):
        def write(self, data):
            return super().write(data[:50_000])

        def read(self, size):
            return super().read(min(size, 999))

    group.backup(file := Narrow())
    file.seek(0)
    assert raft.restore_backup(file, out, **NEW).index == 1
    assert set(file.threads) == {threading.get_ident()}


def test_a_backup_to_a_symlink_or_pipe_writes_through_it_without_replacing_it(group, out):
    (out / "link").symlink_to("target")
    group.backup(out / "link")
    assert (out / "link").is_symlink()
    assert (out / "target").stat().st_size > len(JOB)
    os.mkfifo(out / "pipe")
    with ThreadPoolExecutor(1) as pool:
        restored = pool.submit(raft.restore_backup, out / "pipe", out / "new", **NEW)
        group.backup(out / "pipe")
        assert restored.result().index == 1
    assert (out / "pipe").is_fifo()


def test_a_disk_error_during_a_backup_keeps_the_previous_backup_file(group, out, monkeypatch):
    def fail(descriptor):
        raise OSError(errno.ENOSPC, "full")

    (out / "backup").write_bytes(b"earlier")
    monkeypatch.setattr(os, "fsync", fail)
    with pytest.raises(OSError, match="full"):
        group.backup(out / "backup")
    assert [(it.name, it.read_bytes()) for it in out.iterdir()] == [("backup", b"earlier")]


def test_a_backup_of_a_closed_group_leaves_no_file(group, out):
    group.close()
    with pytest.raises((raft.StoppedError, raft.UsageError)):
        group.backup(out / "backup")
    assert os.listdir(out) == []


def interrupt():
    signal.raise_signal(signal.SIGINT)


@pytest.fixture
def ctrl_c():
    """Install Python's default SIGINT handler, because a background process ignores SIGINT."""
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    signal.signal(signal.SIGINT, before)


@pytest.mark.parametrize(
    ("fail", "raised"), [(lambda: 1 / 0, ZeroDivisionError), (interrupt, KeyboardInterrupt)]
)
def test_an_exception_from_the_file_object_fails_the_call(group, backup, out, ctrl_c, fail, raised):
    with pytest.raises(raised):
        group.backup(written := Watched(before_second=fail))
    with pytest.raises(raised):
        raft.restore_backup(read := Watched(backup, fail), out / "new", **NEW)
    assert os.listdir(out) == []
    assert group.backup(io.BytesIO()) == 1
    assert len(written.threads) == len(read.threads) == 2


class SavesSlowly(Jobs):
    def __init__(self, on_save):
        super().__init__()
        self.on_save, self.may_return = on_save, threading.Event()

    def save(self):
        if not self.may_return.is_set():
            self.on_save()
        self.may_return.wait(120)
        return super().save()


def test_ctrl_c_aborts_a_waiting_backup_and_leaves_no_file(tmp_path, out, ctrl_c):
    with raft.Host(tmp_path / "old", **ALONE) as host:
        group = host.group(machine := SavesSlowly(interrupt))
        group.propose("job")
        with pytest.raises(KeyboardInterrupt):
            group.backup(out / "backup")
        assert os.listdir(out) == []
        machine.may_return.set()
        assert group.propose("next") == 2


def test_a_backup_cancelled_while_it_waits_for_a_snapshot_leaves_no_file(tmp_path, out):
    async def main():
        loop = asyncio.get_running_loop()
        async with aio.Host(tmp_path / "old", **ALONE) as host:
            machine = SavesSlowly(lambda: loop.call_soon_threadsafe(task.cancel))
            group = await host.group(machine)
            await group.propose("job")
            task = asyncio.create_task(group.backup(out / "backup"))
            with pytest.raises(asyncio.CancelledError):
                await task
            assert os.listdir(out) == []
            machine.may_return.set()

    asyncio.run(main())


def test_cancelled_backup_or_restore_waits_until_file_io_ends(tmp_path, backup, out):
    async def cancel_in_second_use(call):
        is_inside, may_return = threading.Event(), threading.Event()
        file = Watched(backup, lambda: (is_inside.set(), may_return.wait(120)))
        task = asyncio.create_task(call(file))
        assert await asyncio.to_thread(is_inside.wait, 120)
        for _ in range(10):
            task.cancel()
            await asyncio.sleep(0)
        assert not task.done()
        may_return.set()
        with pytest.raises(asyncio.CancelledError):
            await task
        assert len(file.threads) == 2

    async def main():
        await cancel_in_second_use(lambda file: aio.restore_backup(file, out / "new", **NEW))
        assert os.listdir(out) == []
        await aio.restore_backup(io.BytesIO(backup), out / "new", **NEW)
        async with aio.Host(out / "new", **ALONE) as host:
            await cancel_in_second_use((await host.group(Jobs())).backup)

    asyncio.run(main())


def test_a_backup_fails_if_its_file_object_closes_the_host(tmp_path):
    with raft.Host(tmp_path, **ALONE) as host:
        group = host.group(Jobs())
        group.propose(JOB)
        with pytest.raises(raft.NotAccepted, match="closed"):
            group.backup(Watched(before_second=host.close))


def test_a_truncated_backup_is_refused(backup, out):
    with pytest.raises(raft.UsageError):
        raft.restore_backup(io.BytesIO(backup[:-1]), out / "new", **NEW)
    assert os.listdir(out) == []


def test_backup_and_restore_refuse_unsuitable_file_objects(group, out):
    class Stalled(io.RawIOBase):
        def write(self, data):
            return None

        def read(self, size):
            return None

    class Wrong:
        def write(self, data):
            return len(data) + 1

        def read(self, size):
            return "text"

    calls = (group.backup, lambda file: raft.restore_backup(file, out / "new", **NEW))
    for call in calls:
        for file in (io.StringIO(), b"bytes", None, Wrong()):
            with pytest.raises(TypeError, match="must"):
                call(file)
        with pytest.raises(BlockingIOError):
            call(Stalled())
        with pytest.raises(FileNotFoundError):
            call(out / "nowhere" / "backup")
    assert os.listdir(out) == []


def test_a_state_machine_cannot_wait_for_a_backup(group):
    with pytest.raises(raft.ReentryError):
        group.read(lambda _: group.backup(io.BytesIO()))


def test_recovery_type_errors_name_the_invalid_argument(out):
    with pytest.raises(TypeError, match="'reports' must be a list of str"):
        raft.recover_survivor(out, "one report")
    with pytest.raises(TypeError, match="'folder' must be"):
        raft.inspect_survivor(1)
    with pytest.raises(raft.StoppedError):
        raft.inspect_survivor(out / "nowhere")
