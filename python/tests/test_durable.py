"""Tests of DurableStorage and StorageFolder on their own, without a running node."""

import errno
import gzip
import io
import logging
import os
import pickle
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import Group, require_program

import raftcore as raft
from raftcore.testing import check_storage

REASONS = raft.FolderErrorReason
SMALL = {"segment_bytes": 8192, "reserve_bytes": 8192, "memory_bytes": 2000}


def entries(first, end, term=1, size=100):
    return [raft.Entry(term, i, b"%d " % i + bytes(size)) for i in range(first, end)]


@pytest.fixture
def path(tmp_path):
    return tmp_path / "new" / "folder"


@pytest.fixture
def storage(path):
    with raft.DurableStorage(path, voters=[1], **SMALL) as storage:
        yield storage


def persist(group):
    """Elect the group's only member, make one proposal, and return the Readies that were
    persisted."""
    group.elect()
    group.nodes[1].propose(b"proposal")
    group.settle()
    return group.readies[1]


def test_durable_storage_behaves_like_memory_storage(path):
    check_storage(
        lambda members: raft.DurableStorage(path, conf_state=members, **SMALL),
        raft.DurableStorage.persist,
        reopen=lambda storage: (storage.close(), raft.DurableStorage(path, **SMALL))[1],
    )


def test_durable_storage_supports_the_separate_write_methods_of_memory_storage(storage, path):
    storage.append(entries(1, 8))
    storage.append(entries(5, 7, term=2))
    storage.set_hard_state(raft.HardState(2, 1, 5))
    with pytest.raises(raft.StorageError, match="expected index 7, got 9"):
        storage.append(entries(9, 10))
    storage.close()
    with raft.DurableStorage(path) as again:
        assert [again.term(i) for i in range(1, 7)] == [1, 1, 1, 1, 2, 2]
        assert again.last_index() == 6
        assert again.initial_state() == (raft.HardState(2, 1, 5), raft.ConfState([1]))
        again.apply_snapshot(raft.Snapshot(9, 2, raft.ConfState([1, 2]), b"state"))
        assert (again.first_index(), again.membership_index()) == (10, 9)
        with pytest.raises(raft.SnapshotOutOfDate):
            again.apply_snapshot(raft.Snapshot(8, 2, raft.ConfState([1]), b"older"))


# Folders.


def test_one_sync_covers_the_writes_of_all_groups_in_a_folder(path):
    group = Group([1])
    readies = persist(group)
    with raft.StorageFolder(path) as folder:
        storages = {id: folder.create_group(id, voters=[1]) for id in (7, 3, 5)}
        assert folder.groups() == [3, 5, 7]
        folder.sync()
        before = folder.metrics()["syncs"]
        for storage in storages.values():
            for ready in readies:
                storage.write(ready)
        folder.sync()
        assert folder.metrics()["syncs"] == before + 1
        with pytest.raises(raft.FolderError) as caught:
            folder.create_group(3)
        assert (caught.value.reason, caught.value.group) == (REASONS.GROUP_EXISTS, 3)
        folder.delete_group(3)
    with raft.StorageFolder(path) as folder:
        assert folder.groups() == [5, 7]
        assert folder.group(5).last_index() == group.storages[1].last_index()
        assert folder.group(5).id == 5
        for call in (folder.group, folder.delete_group):
            with pytest.raises(raft.FolderError) as caught:
                call(3)
            assert caught.value.reason is REASONS.UNKNOWN_GROUP
        assert folder.create_group(3).last_index() == 0


def test_a_group_in_use_cannot_be_deleted_or_given_to_a_second_node(path):
    with raft.StorageFolder(path) as folder:
        folder.create_group(1, voters=[1])
        with raft.RawNode(raft.Config(id=1), folder.group(1)):
            with pytest.raises(raft.UsageError, match="close the node first"):
                folder.delete_group(1)
            with pytest.raises(raft.UsageError, match="belongs to another node"):
                raft.RawNode(raft.Config(id=1), folder.group(1))
        folder.delete_group(1)


def test_a_closed_folder_refuses_every_call(path):
    folder = raft.StorageFolder(path)
    storage = folder.create_group(1, voters=[1])
    storage.close()  # has no effect, because the StorageFolder owns this storage
    node = raft.RawNode(raft.Config(id=1), storage)
    writer = storage.write_snapshot(0)
    folder.close()
    folder.close()
    for call in (folder.groups, storage.first_index, lambda: writer.write(b"x"), writer.close):
        with pytest.raises(raft.ClosedError):
            call()
    node.campaign()
    with pytest.raises(raft.StorageError, match="closed"):
        while (ready := node.ready()) is not None:
            node.advance(ready)


def test_closing_the_folder_syncs_pending_writes(storage, path):
    storage.append(entries(1, 5))
    storage.create_snapshot(4, b"state")
    storage.compact(3)
    storage.close()
    with raft.DurableStorage(path) as again:
        assert (again.first_index(), again.snapshot().data) == (4, b"state")


# Tests of data folders that cannot be opened.


def reason(path):
    with pytest.raises(raft.FolderError) as caught:
        raft.DurableStorage(path)
    error = caught.value
    assert str(path) in str(error)
    copy = pickle.loads(pickle.dumps(error))
    assert (copy.reason, copy.args, str(copy)) == (error.reason, error.args, str(error))
    return error


def test_each_kind_of_unusable_data_folder_has_a_distinct_error_reason(tmp_path):
    file = tmp_path / "file"
    file.write_text("")
    error = reason(file)
    assert error.reason is REASONS.IO
    assert isinstance(error.__cause__, FileNotFoundError if os.name == "nt" else NotADirectoryError)

    foreign = tmp_path / "foreign"
    foreign.mkdir()
    (foreign / "data.db").write_text("")
    error = reason(foreign)
    assert (error.reason, error.file) == (REASONS.FOREIGN_FOLDER, "data.db")

    newer = tmp_path / "newer"
    raft.DurableStorage(newer).close()
    text = b"raftcore-log 2 and whatever it says "
    (newer / "raftcore-log").write_bytes(text + b"%08x\n" % crc32c(text))
    assert reason(newer).reason is REASONS.NEWER_FORMAT

    (newer / "raftcore-log").unlink()
    error = reason(newer)
    assert (error.reason, error.file) == (REASONS.MISSING_FILE, "raftcore-log")


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def test_a_folder_that_cannot_be_written_is_refused(path):
    raft.DurableStorage(path).close()
    path.chmod(0o500)
    for name in path.iterdir():
        name.chmod(0o400)
    is_root = os.name == "posix" and os.geteuid() == 0
    if is_root:
        os.seteuid(65534)
    try:
        error = reason(path)
    finally:
        if is_root:
            os.seteuid(0)
        path.chmod(0o700)
    assert error.reason is REASONS.READ_ONLY
    assert error.__cause__.errno == errno.EACCES


def test_a_second_process_cannot_open_a_locked_folder(storage, path):
    program = f"""
import raftcore
try:
    raftcore.DurableStorage({str(path)!r})
except raftcore.FolderError as error:
    assert error.reason is raftcore.FolderErrorReason.LOCKED
    print(error)
"""
    command = [sys.executable, "-P", "-c", program]
    output = subprocess.run(command, capture_output=True, text=True, timeout=60, check=True).stdout
    assert output.startswith(f"{path}: the folder is open elsewhere")
    assert reason(path).reason is REASONS.LOCKED


def test_bad_arguments_are_refused(path):
    for arguments in ({"voters": [1], "conf_state": raft.ConfState([1])}, {"voters": 1}):
        with pytest.raises(TypeError):
            raft.DurableStorage(path, **arguments)
    with pytest.raises(TypeError):
        raft.DurableStorage(1)
    with raft.DurableStorage(path) as storage:
        for wrong in (None, b"", raft.MemoryStorage()):
            with pytest.raises(TypeError):
                storage.persist(wrong)
        ready = persist(Group([1]))[0]
        for records in ([1], {"key": b""}, {1: "text"}):
            with pytest.raises(TypeError):
                storage.persist(ready, records=records)
        assert storage.records() == {}


@pytest.mark.skipif(not hasattr(os, "fork"), reason="this system has no fork")
@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_a_forked_child_cannot_use_the_storage_and_does_not_keep_it_locked(storage, path):
    storage.append(entries(1, 3))
    writer = storage.write_snapshot(2)
    ready, done = os.pipe(), os.pipe()
    child = os.fork()
    if child == 0:
        outcome = 0
        for call in (storage.first_index, lambda: storage.append([]), writer.close):
            try:
                call()
                outcome = 1
            except raft.ForkedError:
                pass
        storage.close()
        writer.abandon()
        os.write(ready[1], bytes([outcome]))
        os.read(done[0], 1)
        os._exit(0)
    try:
        assert os.read(ready[0], 1) == b"\0"
        writer.write(b"state")
        writer.close()
        storage.store_snapshot(writer.snapshot)
        storage.close()
        # The folder can be reopened although the forked child is still running.
        with raft.DurableStorage(path) as again:
            assert again.open_snapshot(again.snapshot()).read() == b"state"
    finally:
        os.write(done[1], b"x")
        os.waitpid(child, 0)


# The following tests cover damaged data folders: detecting the damage, and recovering from a torn
# write.


def last_batch(path):
    """Return the location of the last used sector of the log."""
    data = (path / "0000000001.log").read_bytes()
    return max(i for i in range(0, len(data), 512) if any(data[i : i + 512]))


def test_a_torn_write_is_truncated_and_reported(storage, path, caplog):
    storage.append(entries(1, 3))
    storage.append(entries(3, 20))
    storage.close()
    with open(path / "0000000001.log", "r+b") as file:
        file.seek(last_batch(path) - 512)
        file.write(bytes(512))  # as if this sector never reached the disk
    with caplog.at_level(logging.WARNING, "raftcore"), raft.DurableStorage(path) as again:
        assert again.last_index() == 2
        assert again.folder.metrics()["unfinished_writes"] == 1
    (record,) = caplog.records
    assert record.levelno == logging.WARNING
    assert f"{path}: discarded an incomplete write, file 0000000001.log" in record.message


def test_corruption_is_reported_with_its_location(storage, path):
    storage.append(entries(1, 20))
    storage.close()
    offset = last_batch(path) - 512
    with open(path / "0000000001.log", "r+b") as file:
        file.seek(offset + 100)
        file.write(b"\xff")
    error = reason(path)
    assert (error.reason, error.file, error.offset, error.group) == (
        REASONS.DAMAGED,
        "0000000001.log",
        offset,
        1,
    )


# Tests of records: small values that the application stores together with the log.


def test_records_are_written_atomically_with_a_ready(storage, path):
    *_, ready = readies = persist(Group([1]))
    before = storage.folder.metrics()["syncs"]
    for one in readies[:-1]:
        storage.write(one)
    storage.persist(ready, records={1: b"one", 2: bytearray(b"two")})
    assert storage.folder.metrics()["syncs"] == before + 1
    storage.persist(ready, records={1: b""})
    storage.close()
    with raft.DurableStorage(path) as again:
        assert again.records() == {2: b"two"}


# Snapshots.


def test_a_snapshot_is_written_and_read_as_a_file(storage, path):
    storage.append(entries(1, 10))
    state = [b"line %d\n" % i for i in range(100_000)]
    members = raft.ConfState([1, 2])
    file = storage.write_snapshot(5, members)
    with pytest.raises(ValueError, match="not finished"):
        _ = file.snapshot
    with gzip.open(file, "wb") as packed:
        packed.writelines(state)
    assert not file.closed  # gzip does not close a file object that it was given
    file.close()
    with pytest.raises(ValueError, match="closed"):
        file.write(b"x")
    storage.store_snapshot(file.snapshot)
    storage.compact(4)
    storage.close()
    with raft.DurableStorage(path) as again:
        snapshot = again.snapshot()
        assert (snapshot.index, snapshot.term, snapshot.conf_state) == (5, 1, members)
        assert len(snapshot.data) < 100
        with again.open_snapshot(snapshot) as stored, gzip.open(stored) as unpacked:
            assert list(unpacked) == state
        # A newer snapshot replaces this one while it is being read.
        reader = again.open_snapshot(snapshot)
        first = reader.read(10)
        again.create_snapshot(6, b"small")
        again.folder.sync()
        assert reader.tell() == 10
        rest = reader.read()
        assert reader.seek(-3, io.SEEK_END) == len(first + rest) - 3
        assert reader.read(100) == rest[-3:]
        assert reader.read(1) == b""
        reader.seek(0)
        assert reader.read() == first + rest
        for wrong in ((-1, io.SEEK_SET), (0, 7)):
            with pytest.raises(ValueError):
                reader.seek(*wrong)
        if os.name == "nt":
            reader.close()  # on Windows a deleted file may keep its name until it is closed
        with pytest.raises(raft.FolderError) as caught:
            again.open_snapshot(snapshot)
        assert caught.value.reason is REASONS.UNKNOWN_SNAPSHOT
        assert again.open_snapshot(again.snapshot()).read() == b"small"


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc to count open files")
def test_a_closed_reader_has_no_open_file(storage):
    storage.append(entries(1, 10))
    with storage.write_snapshot(5) as writer:
        writer.write(b"state")

    def open_snapshots():
        files = Path("/proc/self/fd").iterdir()
        return sum(file.resolve().suffix == ".snapshot" for file in list(files))

    with storage.open_snapshot(writer.snapshot) as reader:
        while_open = open_snapshots()
    assert reader.closed
    assert open_snapshots() < while_open


def test_a_snapshot_reference_is_invalid_in_another_folder(storage, tmp_path):
    storage.append(entries(1, 10))
    with storage.write_snapshot(5) as file:
        file.write(b"state")
    with raft.DurableStorage(tmp_path / "other") as other:
        for call in (other.apply_snapshot, other.store_snapshot, other.open_snapshot):
            with pytest.raises(raft.FolderError) as caught:
                call(file.snapshot)
            assert caught.value.reason is REASONS.UNKNOWN_SNAPSHOT
        assert other.last_index() == 0


def test_an_abandoned_snapshot_leaves_no_file(storage, path):
    storage.append(entries(1, 10))
    with pytest.raises(ZeroDivisionError), storage.write_snapshot(5) as file:
        file.write(bytes(10_000_000))
        _ = 1 / 0
    with pytest.raises(ValueError, match="not finished"):
        _ = file.snapshot
    file = storage.write_snapshot(5)
    file.write(b"x")
    del file
    assert not list(path.glob("*.snapshot"))
    with pytest.raises(raft.Unavailable):
        storage.write_snapshot(10)


def test_compaction_is_refused_until_a_recent_enough_membership_is_stored(storage, path):
    storage.append(entries(1, 10))
    with pytest.raises(raft.UsageError, match="cannot compact up to 3"):
        storage.compact(3)
    storage.set_conf_state(raft.ConfState([1, 2]), 5)
    storage.compact(3)
    with pytest.raises(raft.Compacted):
        storage.compact(3)
    with pytest.raises(raft.Unavailable):
        storage.compact(99)
    storage.close()
    with raft.DurableStorage(path) as again:
        assert again.first_index() == 4
        assert again.initial_state()[1] == raft.ConfState([1, 2])


# Tests on a file system that runs out of space.


FILL = """
import os, sys
import raftcore

folder = sys.argv[1]
with open(folder + "/ballast", "wb") as file:
    file.write(bytes(100_000))
sizes = {"segment_bytes": 32_768, "reserve_bytes": 32_768}
storage = raftcore.DurableStorage(folder + "/log", voters=[1], **sizes)

def append():
    index = storage.last_index() + 1
    storage.append([raftcore.Entry(1, index, bytes(900))])

assert not storage.folder.is_space_short
while not storage.folder.is_space_short:
    append()
try:
    while True:
        append()
except raftcore.FolderError as error:
    assert error.reason is raftcore.FolderErrorReason.FULL
    assert error.__cause__.errno == 28, error.__cause__
try:
    with storage.write_snapshot(5) as file:
        file.write(bytes(1_000_000))
    sys.exit("a snapshot was written to a full disk")
except raftcore.FolderError as error:
    assert error.reason is raftcore.FolderErrorReason.FULL, error
last = storage.last_index()
os.remove(folder + "/ballast")
storage.folder.sync()
storage.close()
with raftcore.DurableStorage(folder + "/log", **sizes) as storage:
    assert storage.last_index() == last
"""


def run_on_small_disk(program, tmp_path):
    """Run a program, and pass it the path of a private 400 KB file system."""
    require_program("unshare")
    script = tmp_path / "program.py"
    script.write_text(program)
    folder = tmp_path / "small"
    folder.mkdir()
    mount = 'mount -t tmpfs -o size=400k none "$1" && exec "$2" "$3" "$1"'
    command = ["unshare", "--map-root-user", "--mount", "sh", "-c", mount, "sh"]
    command += [str(folder), sys.executable, str(script)]
    result = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert result.returncode == 0, result.stderr
    return result.stderr


def test_a_full_disk_loses_no_persisted_data(tmp_path):
    run_on_small_disk(FILL, tmp_path)
