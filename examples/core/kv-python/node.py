"""The raft node: startup from storage, ticks, and calls from clients and peers.

Everything runs in one event loop, except for disk writes, which have their own thread.
"""

import asyncio
import contextlib
import logging
import time
from collections import deque
from collections.abc import Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from typing import Any, TypeVar

import membership
import raftcore
import ready
from codec import Change, Member
from options import Options
from peers import Peers
from raftcore import ConfChange, ConfChangeKind
from recover import force_new_cluster
from requests import Refused, Requests, not_now
from store import NotOurs, Store, StoredState

log = logging.getLogger("kv-python")
Result = TypeVar("Result")

BROKEN = 1  # the process's exit code after a fatal error
ELECTION_TICKS = 10
ELECTIONS_KEPT = 16
NOT_TAKEN = raftcore.ProposalDropped, raftcore.NotLeader


class Node:
    """One member of the cluster."""

    def __init__(self, options: Options, store: Store) -> None:
        self.options, self.store = options, store
        self.started = time.monotonic()
        stored = store.read_state()
        # The membership as of the last applied entry.
        self.members: dict[int, Member] = store.state.read_members()
        self.conf_state = stored.conf_state
        self.applied, self.applied_term = stored.applied, 0
        self.own_url = self.find_own_url()
        self.term, self.commit = stored.hard_state.term, stored.hard_state.commit
        self.leader, self.role = 0, raftcore.Role.FOLLOWER
        self.promotion = membership.Promotion()
        self.elections: deque[dict[str, int]] = deque(maxlen=ELECTIONS_KEPT)
        self.snapshots = ready.Snapshots(stored.applied)
        self.snapshots_made = self.snapshots_installed = self.snapshot_installed_index = 0
        self.membership_changed = False
        # `answers` lists this node's own proposals (writes and membership changes) that the current
        # Ready applies, as (serial number, log index) pairs.
        self.answers: list[tuple[int, int]] = []
        self.stalled = ""  # why the present Ready is not stored yet
        self.storage_errors, self.storage_error = 0, ""

        self.memory = self.load_log(stored)
        self.raft = self.make_raft(stored)
        if options.force_new_cluster:
            force_new_cluster(self)
        elif stored.hard_state == raftcore.HardState() and not (stored.joined or options.join):
            self.bootstrap()
        self.wake = asyncio.Event()
        self.leaving = False
        self.stopped: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        self.tasks: set[asyncio.Task[None]] = set()
        self.writer = ThreadPoolExecutor(1, "disk")
        self.requests = Requests(self)
        self.peers = Peers(self)
        self.peers.follow(self.members)
        self.start_task(ready.run(self))
        self.start_task(self.tick())

    def load_log(self, stored: StoredState) -> raftcore.MemoryStorage:
        """Rebuild the in-memory log from the database. After compaction, the stored entries no
        longer start at index 1. A MemoryStorage accepts such entries only after a snapshot that
        covers the gap. So install a placeholder snapshot first, and then append the entries.
        Finally, replace the placeholder with a real snapshot at the applied index. The library
        starts from that snapshot, and sends it to members that are far behind."""
        memory = raftcore.MemoryStorage()
        self.store.state.begin_dump()
        data = self.store.state.dump()
        self.snapshots.size = len(data)
        cut = stored.compacted_index
        if cut:
            snapshot = raftcore.Snapshot(cut, stored.compacted_term, self.conf_state, data)
            memory.apply_snapshot(snapshot)
        memory.append(self.store.read_log(stored))
        memory.set_hard_state(stored.hard_state)
        if stored.applied > cut:
            memory.create_snapshot(stored.applied, data, self.conf_state)
        return memory

    def bootstrap(self) -> None:
        """Bootstrap a new cluster. The initial members are added in order of id, so that all of
        them create the same log entries."""
        cluster = sorted(self.options.cluster.items())
        self.raft.bootstrap([raftcore.Peer(id_, Change(url=url).encode()) for id_, url in cluster])

    def find_own_url(self) -> str:
        """Find this node's URL in the stored membership. A new node takes its URL from
        --cluster."""
        this = self.options.id
        stored = self.members[this].url if this in self.members else ""
        given = self.options.cluster.get(this, "")
        if membership.is_removed(self.members, this):
            why = f"node {this} was removed from the cluster; an id is never used again"
            raise NotOurs(why)
        if stored and given and stored != given:
            why = f"--cluster says that this node is at {given}, the cluster knows it at {stored}"
            raise NotOurs(why)
        if not stored and not given:
            raise NotOurs(f"--cluster must contain this node, {this}")
        return stored or given

    async def tick(self) -> None:
        while True:
            await asyncio.sleep(self.options.tick_ms / 1000)
            self.raft.tick()
            self.peers.tick()
            self.requests.tick()
            self.promotion.tick(self)
            self.wake.set()

    def make_raft(self, stored: StoredState) -> raftcore.RawNode:
        config = raftcore.Config(
            id=self.options.id,
            applied=stored.applied,
            # The stored membership is valid at `applied`, because one transaction stores both.
            membership_index=stored.applied,
            election_timeout_ticks=ELECTION_TICKS,
            max_uncommitted_bytes=64 << 20,
        )
        return raftcore.RawNode(config, self.memory)

    def start_task(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Start an asyncio task that the node cannot work without. If it fails, for whatever
        reason, the process ends with an error."""
        task = asyncio.create_task(work)
        self.tasks.add(task)
        task.add_done_callback(self.end_task)
        return task

    def end_task(self, task: asyncio.Task[None]) -> None:
        self.tasks.discard(task)
        if not task.cancelled() and (error := task.exception()) is not None:
            log.error("fatal error", exc_info=error)
            self.stop(BROKEN)

    async def close(self) -> None:
        await self.peers.close()
        tasks = list(self.tasks)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await asyncio.to_thread(self.writer.shutdown)
        self.raft.close()

    async def in_disk_thread(self, call: Callable[..., Result], *arguments: Any) -> Result:
        """Run a call in the thread that writes to the disk."""
        return await asyncio.get_running_loop().run_in_executor(self.writer, call, *arguments)

    # Requests.

    def unavailable(self) -> str:
        """Why this node cannot store anything at the moment; empty if it can."""
        return "this node is stopping" if self.stopped.done() else self.stalled

    def forward(self, entry: bytes) -> bool:
        """Propose an entry; a follower forwards it to the leader. Returns False if the proposal was
        dropped and will not be applied."""
        try:
            self.raft.forward(entry)
        except NOT_TAKEN:
            return False
        self.wake.set()
        return True

    def why_not_taken(self) -> Refused:
        known = "the leader accepts no proposals now" if self.leader else "no leader is known"
        return not_now(known, "refused")

    def propose(self, entry: bytes) -> None:
        if not self.forward(entry):
            raise self.why_not_taken()

    def propose_change(self, id_: int, url: str | None, serial: int) -> None:
        """Propose to add a member at a URL, or to remove one."""
        membership.check_change(self.members, self.conf_state, id_, url)
        kind = ConfChangeKind.REMOVE
        if url is not None:
            # A new member is a learner until it has caught up: PROTOCOL.md, "New members".
            is_voter = id_ in self.conf_state.voters
            kind = ConfChangeKind.ADD_VOTER if is_voter else ConfChangeKind.ADD_LEARNER
        try:
            self.propose_step(kind, id_, url or "", serial)
        except NOT_TAKEN as error:
            raise self.why_not_taken() from error
        except raftcore.ConfChangeRefused as error:
            if error.reason is raftcore.ConfChangeRefusal.INVALID:
                raise Refused(400, str(error)) from error
            raise Refused(409, "another change of members is under way") from error

    def propose_step(self, kind: ConfChangeKind, id_: int, url: str, serial: int) -> None:
        context = Change(self.options.id, serial, url).encode()
        self.raft.forward_conf_change(ConfChange(kind, id_, context))
        self.wake.set()

    def transfer(self, id_: int) -> None:
        """Ask the leader to transfer leadership."""
        if not membership.is_member(self.members, id_):
            raise Refused(404, f"no member has the id {id_}")
        if id_ not in self.conf_state.voters:
            raise not_now(f"node {id_} has not caught up yet")
        if not self.leader:
            raise not_now("no leader is known")
        self.raft.transfer_leader(id_)
        self.wake.set()

    def read_index(self, context: bytes) -> None:
        # Without a leader the request is dropped here, and the caller repeats it soon.
        with contextlib.suppress(*NOT_TAKEN):
            self.raft.read_index(context)
        self.wake.set()

    def report_unreachable(self, member: int) -> None:
        self.raft.report_unreachable(member)
        self.wake.set()

    def report_snapshot(self, member: int, arrived: bool) -> None:
        finished, failed = raftcore.SnapshotStatus.FINISHED, raftcore.SnapshotStatus.FAILED
        self.raft.report_snapshot(member, finished if arrived else failed)
        self.wake.set()

    def leave(self, source: str) -> None:
        """Handle this node's removal from the cluster: stop after the last messages have been
        sent."""
        if self.leaving or self.stopped.done():
            return
        self.leaving = True
        log.info("removed from the cluster, according to %s: stopping", source)
        seconds = ELECTION_TICKS * self.options.tick_ms / 1000
        asyncio.get_running_loop().call_later(seconds, self.stop, 0)

    def stop(self, exit_code: int) -> None:
        """Answer all pending requests and end the process."""
        if not self.stopped.done():
            self.stopped.set_result(exit_code)
            self.requests.answer_all("this node is stopping")
            self.peers.close_streams()
