"""Sends messages to the other nodes.

If a member has opened a stream, its messages are sent on that stream. Messages for other members
are sent by POST, one request at a time on a kept-alive connection. Messages queued during a request
are sent together in the next one, so a slow peer gets larger batches. A snapshot is sent in a
separate request, so that heartbeats do not wait behind it.
"""

import asyncio
import logging
from collections import deque

import aiohttp
from aiohttp import web
from codec import Member
from streams import NOTHING, StreamReader, StreamWriter, framed

lazy from node import Node

log = logging.getLogger("kv-python")

BATCH_BYTES = 1 << 20
SNAPSHOT_SECONDS = 60.0
MESSAGE_TIMEOUT_TICKS = 20
UNKNOWN_SENDERS_MAX = 64
RETIRE_TICKS = 20


class Peer:
    """One other node: a queue of messages, and a task that posts them."""

    def __init__(self, peers: Peers, id_: int, url: str) -> None:
        self.peers, self.id, self.url = peers, id_, url
        self.queue: deque[bytes] = deque()
        self.queued_bytes = 0
        self.some = asyncio.Event()
        self.reachable = True
        self.retire_in = 0  # ticks until this removed peer is deleted; 0 if it was not removed
        # Each direction has a message stream: the endless response to the receiver's GET /stream.
        # `writer` sends to the peer, and is None while the peer has no stream open. `reader`
        # receives from the peer, and reopens its stream when it breaks. It is None unless the peer
        # is a member.
        self.writer: StreamWriter | None = None
        self.reader: StreamReader | None = None
        self.posting = peers.node.start_task(self.flush())

    def close(self) -> None:
        self.posting.cancel()
        if self.reader is not None:
            self.reader.close()
        if self.writer is not None:
            self.writer.close()

    def drop_oldest(self) -> bytes:
        oldest = self.queue.popleft()
        self.queued_bytes -= len(oldest)
        return oldest

    def report_lost(self) -> None:
        """Drop the queued messages, which would be stale once the peer is reachable again. Raft
        resends what is needed."""
        self.queue.clear()
        self.queued_bytes = 0
        self.peers.node.report_unreachable(self.id)

    def note_reachable(self, reachable: bool, why: str = "answers") -> None:
        if reachable != self.reachable:
            log.info("peer %d at %s: %s", self.id, self.url, why)
        self.reachable = reachable

    async def post(self, body: bytes, seconds: float) -> bool:
        """POST a body to the peer. Returns whether the peer accepted it."""
        peers = self.peers
        try:
            async with peers.session.post(
                f"{self.url}/raft",
                data=body,
                headers=peers.headers(self.id),
                allow_redirects=False,
                timeout=aiohttp.ClientTimeout(total=seconds),
            ) as answer:
                text = await answer.text(errors="replace")
                peers.check_removed(answer, self.url)
                taken = answer.status == 204
                why = "answers" if taken else f"answers {answer.status}: {text.strip()[:160]}"
                self.note_reachable(taken, why)
                return taken
        except aiohttp.ClientError, TimeoutError, OSError:
            self.note_reachable(False, "cannot be reached")
            return False

    def fill_body(self) -> bytes:
        """Take a batch of queued messages, at least one, for the body of a POST."""
        body = bytearray(self.drop_oldest())
        while self.queue and len(body) + len(self.queue[0]) <= BATCH_BYTES:
            body += self.drop_oldest()
        return bytes(body)

    def say(self, frame: bytes) -> None:
        """Send a frame on the stream. If the peer reads too slowly, the stream is closed and its
        unsent messages are dropped."""
        assert self.writer is not None
        self.writer.say(frame)
        if self.writer.waiting > self.peers.node.options.peer_queue:
            self.writer.close()

    def send(self, frame: bytes) -> None:
        if self.writer is not None:
            self.say(frame)
            return
        self.queue.append(frame)
        self.queued_bytes += len(frame)
        while self.queued_bytes > self.peers.node.options.peer_queue and len(self.queue) > 1:
            self.drop_oldest()
            self.note_reachable(False, "reads messages too slowly; the oldest are dropped")
            self.peers.node.report_unreachable(self.id)
        self.some.set()

    async def flush(self) -> None:
        tick = self.peers.node.options.tick_ms / 1000
        while True:
            await self.some.wait()
            while self.queue:
                if not await self.post(self.fill_body(), MESSAGE_TIMEOUT_TICKS * tick):
                    self.report_lost()
                    # Pause before retrying an unreachable address.
                    await asyncio.sleep(tick)
            self.some.clear()

    async def send_snapshot(self, frame: bytes) -> None:
        arrived = await self.post(frame, SNAPSHOT_SECONDS)
        self.peers.snapshots_sent += arrived
        self.peers.node.report_snapshot(self.id, arrived)


class Peers:
    """All other nodes."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.peers: dict[int, Peer] = {}
        # The number of non-members added as peers because they sent messages. It is limited, since
        # any process can send messages.
        self.unknown_senders = 0
        self.snapshots_sent = 0
        self.session = aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0))

    async def close(self) -> None:
        self.close_streams()
        await self.session.close()

    def close_streams(self) -> None:
        for peer in self.peers.values():
            peer.close()

    def check_removed(self, answer: aiohttp.ClientResponse, url: str) -> None:
        """Stop this node if a peer's response reports that this node was removed from the
        cluster."""
        is_ours = answer.headers.get("Raft-Cluster") == self.node.options.cluster_id
        if answer.status == 410 and is_ours:
            self.node.leave(url)

    def headers(self, to: int) -> dict[str, str]:
        """Return the headers for a request to another node. They may contain the cluster's secret,
        so such requests never follow redirects."""
        options = self.node.options
        headers = {
            "Raft-Cluster": options.cluster_id,
            "Raft-From": str(options.id),
            "Raft-To": str(to),
            "Raft-Url": self.node.own_url,
        }
        if options.secret:
            headers["Raft-Secret"] = options.secret
        return headers

    def forget(self, id_: int) -> None:
        self.peers.pop(id_).close()

    def add(self, id_: int, url: str) -> None:
        self.peers[id_] = Peer(self, id_, url)

    def learn(self, id_: int, url: str) -> None:
        """Add a peer for a sender that is not in this node's member table."""
        if id_ not in self.peers and self.unknown_senders < UNKNOWN_SENDERS_MAX:
            self.unknown_senders += 1
            self.add(id_, url)
            log.info("learned of node %d at %s", id_, url)

    def follow(self, members: dict[int, Member]) -> None:
        """Update the peers from the table of members."""
        for id_, removed, url in members.values():
            peer = self.peers.get(id_)
            if id_ == self.node.options.id:
                continue
            if removed:
                # Keep a removed peer for RETIRE_TICKS more ticks, so that the last messages can
                # still reach it. If it misses them, it learns of its removal from the 410 response
                # to its next request.
                if peer is not None and not peer.retire_in:
                    peer.retire_in = RETIRE_TICKS
                    if peer.reader is not None:
                        peer.reader.close()
                        peer.reader = None
                continue
            if peer is not None and url and peer.url != url:
                self.forget(id_)
            if id_ not in self.peers and url:
                self.add(id_, url)
            peer = self.peers.get(id_)
            if peer is not None and peer.reader is None:
                peer.reader = StreamReader(self.node, id_, peer.url)

    def tick(self) -> None:
        for peer in list(self.peers.values()):
            # Send an empty frame as a keep-alive, so that the receiver knows that the stream works.
            if peer.writer is not None:
                peer.say(NOTHING)
            if peer.retire_in:
                peer.retire_in -= 1
                if not peer.retire_in:
                    self.forget(peer.id)

    async def stream(self, to: int, request: web.Request) -> web.StreamResponse | None:
        """Handle a GET /stream request from peer `to`. The response stays open, and carries all
        later messages for that peer."""
        peer = self.peers.get(to)
        if peer is None:
            return None
        if peer.writer is not None:
            peer.writer.close()  # the peer has requested a new stream, so the old one is broken
        writer = peer.writer = StreamWriter(self.node)
        try:
            return await writer.answer(request)
        finally:
            if peer.writer is writer:
                peer.writer = None
                peer.report_lost()

    def send(self, to: int, is_snapshot: bool, message: bytes) -> None:
        peer = self.peers.get(to)
        if peer is None:
            self.node.report_unreachable(to)
            if is_snapshot:
                self.node.report_snapshot(to, False)
        elif is_snapshot:
            self.node.start_task(peer.send_snapshot(framed(message)))
        else:
            peer.send(framed(message))
