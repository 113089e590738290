"""Handles each Ready: stores, sends, applies and answers requests.

The function `run` follows the order that the library requires. It sends the messages that need no
sync, commits the Ready to disk, sends the remaining messages, answers client requests and advances
the node.
"""

import asyncio
import logging
import sqlite3
import time
from collections.abc import Iterable

from codec import Malformed, Operation, Write
from membership import apply_membership, is_removed, replace_removed_leader
from raftcore import (
    ConfState,
    EntryKind,
    Message,
    MessageKind,
    Ready,
    Role,
    SnapshotOutOfDate,
    SoftState,
)
from store import Store, is_temporary

lazy from node import Node

log = logging.getLogger("kv-python")

RETRY_SECONDS_FIRST, RETRY_SECONDS_MOST = 0.1, 5.0
# Snapshots of a large store are expensive, so they are taken less often. A periodic snapshot waits
# until the newly applied bytes reach the last snapshot's size minus SMALL_BYTES. For example,
# after a 100 MiB snapshot, the next one waits for 96 MiB of entries.
SMALL_BYTES = 4 << 20
# The number of log entries compacted per transaction. Client writes wait for each transaction.
CUT_ENTRIES = 5_000

Answers = list[tuple[int, int]]

# The functions below store a Ready. They run in the disk thread, in one transaction.


def store_log_of(store: Store, ready: Ready) -> None:
    if ready.snapshot is not None:
        store.truncate(0)
        store.state.restore(ready.snapshot.data)
        store.compact(ready.snapshot.index, ready.snapshot.term)
        store.set_applied(ready.snapshot.index)
    if ready.entries:
        rows = ready.entries.rows()
        store.truncate(rows[0][0])
        store.append(rows)
    if ready.hard_state is not None:
        store.set_hard_state(ready.hard_state)


def store_write_of(node: Node, index: int, data: bytes, answers: Answers) -> None:
    try:
        write = Write.decode(data)
    except Malformed:
        why = "the entry at index %d is not a valid write: all nodes ignore it"
        log.warning(why, index)
        return
    state = node.store.state
    seen_at = state.seen_before(write.request_id, index)
    if seen_at is None:
        if write.operation == Operation.PUT:
            state.put(write.key, write.value)
        else:
            state.delete(write.key)
    if write.origin == node.options.id:
        answers.append((write.serial, seen_at or index))


def commit_ready(node: Node, ready: Ready) -> Answers:
    """Store and apply a Ready. Returns the results of the writes that this node proposed."""
    store, answers, applied_bytes = node.store, Answers(), 0
    # Applying entries needs no sync: they are in the synced log, and are applied again after a
    # power loss.
    sync = ready.must_sync or ready.snapshot is not None or node.membership_changed
    with store.transaction(sync):
        store_log_of(store, ready)
        for index, _, kind, data in ready.committed.rows():
            if kind == EntryKind.NORMAL and data:
                store_write_of(node, index, data, answers)
                applied_bytes += len(data)
        if ready.committed.last is not None:
            store.set_applied(ready.committed.last.index)
        if node.membership_changed:
            store.set_conf_state(node.conf_state)
            for member in node.members.values():
                store.state.set_member(member)
    node.snapshots.applied_bytes += applied_bytes
    return answers


# The driver loop, which handles each Ready.


def send_all(node: Node, messages: Iterable[Message]) -> None:
    for message in messages:
        node.peers.send(message.to, message.kind is MessageKind.SNAPSHOT, message.encode())


def note_election(node: Node) -> None:
    if not node.elections or node.elections[-1]["term"] != node.term:
        at_ms = time.time_ns() // 1_000_000
        node.elections.append({"term": node.term, "leader": node.leader, "at_ms": at_ms})


def note_roles(node: Node, soft_state: SoftState) -> None:
    node.role, node.leader = soft_state.role, soft_state.leader or 0
    if node.role is Role.LEADER:
        log.info("leads")
    elif node.leader:
        log.info("follows node %d", node.leader)
    else:
        log.info("%s, knows no leader", node.role.name.lower().replace("_", "-"))
    if node.leader:
        note_election(node)
        node.requests.new_leader()


# A member gets a snapshot if it needs entries that were compacted from the log. A separate thread
# creates each snapshot, and the log is then compacted in small steps, so that the node keeps
# serving clients and peers.


class Snapshots:
    """Decides when a snapshot is due, and makes it."""

    def __init__(self, index: int) -> None:
        self.index = index  # log index of the last snapshot
        self.size = 0  # size of the last snapshot's data, in bytes
        self.applied_bytes = 0  # bytes of entry data applied since the last snapshot began
        self.members_changed = 0  # the index of the last change of members
        self.making: asyncio.Task[None] | None = None

    def is_due(self, node: Node) -> bool:
        """Return whether a snapshot is due. Normally two conditions must hold. At least
        --snapshot-entries entries were applied since the last snapshot, and their total size is
        about that snapshot's size or more. The size condition keeps the cost per write independent
        of the store's size. A snapshot is also due if one exists and the membership has changed
        since, because a new member needs a snapshot that lists it."""
        is_long = node.applied - self.index >= node.options.snapshot_entries
        is_large = self.applied_bytes + SMALL_BYTES >= self.size
        return (is_long and is_large) or 0 < self.index < self.members_changed

    def update(self, node: Node) -> None:
        """Begin a snapshot if one is due. The store must be idle, and must hold the state as of log
        index `node.applied`."""
        if self.making is not None or not self.is_due(node):
            return
        node.store.state.begin_dump()
        self.applied_bytes = 0
        self.making = node.start_task(self.make(node, node.applied, node.conf_state))

    async def make(self, node: Node, index: int, conf_state: ConfState) -> None:
        try:
            data = await asyncio.to_thread(node.store.state.dump)
            node.memory.create_snapshot(index, data, conf_state)
            self.index, self.size = index, len(data)
            node.snapshots_made += 1
            log.info("snapshot at index %d, %d bytes", index, len(data))
            await self.cut_log(node)
        except SnapshotOutOfDate:
            log.info("the leader sent a newer snapshot than the one at index %d", index)
        finally:
            self.making = None

    async def cut_log(self, node: Node) -> None:
        """Compact the log in the database and then in memory, but keep some entries for members
        that are a little behind."""
        end = self.index - node.options.catch_up_entries
        while (first := node.memory.first_index()) <= end:
            cut = min(end, first + CUT_ENTRIES - 1)
            try:
                await node.in_disk_thread(node.store.cut_log, cut, node.memory.term(cut))
            except sqlite3.OperationalError as error:
                if not is_temporary(error):
                    raise
                log.error("log compaction failed: %s; retrying at the next snapshot", error)
                return
            if node.memory.first_index() <= cut:
                node.memory.compact(cut)


def note_applied_term(node: Node, term: int) -> None:
    if term > node.applied_term:
        node.requests.term_applied(term)
    node.applied_term = term


def finish_ready(node: Node, ready: Ready) -> None:
    """Do what has to wait until the Ready is durable."""
    node.memory.persist(ready)
    send_all(node, ready.messages_after_sync)

    if ready.snapshot is not None:
        node.applied = node.snapshots.index = ready.snapshot.index
        node.snapshots.size, node.snapshots.applied_bytes = len(ready.snapshot.data), 0
        node.snapshots_installed += 1
        node.snapshot_installed_index = ready.snapshot.index
        size = len(ready.snapshot.data)
        log.info("snapshot of index %d installed, %d bytes", ready.snapshot.index, size)
    last = ready.committed.last
    if last is not None:
        node.applied = last.index
    if node.membership_changed:
        node.snapshots.members_changed = node.applied
        node.peers.follow(node.members)

    for serial, index in node.answers:
        node.requests.write_applied(serial, index)
    if last is not None:
        note_applied_term(node, last.term)
    for read in ready.read_states:
        node.requests.read_confirmed(read.context, read.index)
    node.requests.applied(node.applied)

    node.raft.advance(ready)
    if node.membership_changed:
        replace_removed_leader(node)
    node.snapshots.update(node)
    if is_removed(node.members, node.options.id):
        node.leave("the log")


async def commit_and_finish(node: Node, ready: Ready) -> None:
    """Commit the Ready to SQLite and finish handling it. A failed commit changes nothing and is
    retried. Until it succeeds, no message or response that depends on the Ready is sent, and the
    other nodes may elect another leader."""
    pause = RETRY_SECONDS_FIRST
    while True:
        try:
            node.answers += await node.in_disk_thread(commit_ready, node, ready)
            break
        except (sqlite3.OperationalError, OSError) as error:
            node.storage_errors, node.storage_error = node.storage_errors + 1, f"SQLite: {error}"
            if not is_temporary(error):
                raise
            if not node.stalled:
                log.error("nothing can be stored: %s; trying again until it works", error)
            node.stalled = f"the disk cannot be written: {error}"
            await asyncio.sleep(pause)
            pause = min(2 * pause, RETRY_SECONDS_MOST)
    if node.stalled:
        log.info("the disk can be written again")
        node.stalled = ""
    finish_ready(node, ready)


async def on_ready(node: Node, ready: Ready) -> None:
    if ready.hard_state is not None:
        node.term, node.commit = ready.hard_state.term, ready.hard_state.commit
    if ready.soft_state is not None:
        note_roles(node, ready.soft_state)
    send_all(node, ready.messages)
    apply_membership(node, ready)
    await commit_and_finish(node, ready)


async def run(node: Node) -> None:
    """The driver loop."""
    try:
        while True:
            ready = node.raft.ready()
            if ready is None:
                node.wake.clear()
                await node.wake.wait()
            else:
                await on_ready(node, ready)
    except sqlite3.Error as error:
        raise OSError(f"the database cannot be used any more: {error}") from error
