"""Writes a snapshot of a `DurableStorage` as a file, and reads it back."""

import raftcore


def save(storage, index, members, lines):
    """Save a snapshot of the state as of `index`, and compact the log up to that index."""
    with storage.write_snapshot(index, members) as file:
        file.writelines(lines)
    storage.store_snapshot(file.snapshot)
    storage.compact(index)


with raftcore.DurableStorage("data", voters=[1]) as storage:
    storage.append([raftcore.Entry(term=1, index=1)])
    _, members = storage.initial_state()
    save(storage, 1, members, [b"one\n", b"two\n"])
    with storage.open_snapshot(storage.snapshot()) as file:
        assert file.readlines() == [b"one\n", b"two\n"]
