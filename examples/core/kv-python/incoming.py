"""Requests from the other nodes: POST /raft, GET /stream, GET /status.

Nothing is trusted: the headers are checked first, then the frames, and the library checks the
messages.
"""

import asyncio
import hmac
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

import raftcore
import status
from aiohttp import web
from codec import Malformed, Reader, Snapshot
from membership import is_member, is_removed
from options import is_url, node_id
from raftcore import Message, MessageKind
from requests import Refused, not_now, read_body

lazy from node import Node

type Door = Callable[[Node, web.Request], Awaitable[web.StreamResponse]]

# The message kinds that leaders and candidates send. They are accepted even from unknown nodes:
# after downtime this node may not know the newest members, and one of them may be the leader.
FROM_LEADER_OR_CANDIDATE = {
    MessageKind.APPEND,
    MessageKind.HEARTBEAT,
    MessageKind.SNAPSHOT,
    MessageKind.VOTE,
    MessageKind.PRE_VOTE,
}

LARGE_BYTES = 1 << 20  # request bodies above this size are decoded in a separate thread


@dataclass(frozen=True, slots=True)
class Sender:
    """The sender of a request."""

    id: int
    url: str
    is_member: bool


def has_secret(secret: str, given: str) -> bool:
    """Compare the secrets in constant time, so that timing does not reveal a partial match."""
    return hmac.compare_digest(given.encode("utf-8", "surrogateescape"), secret.encode())


def admit_member(node: Node, sender: int, url: str) -> Sender:
    if is_removed(node.members, sender):
        raise Refused(410, f"node {sender} was removed from the cluster")
    known = node.members[sender].url if sender in node.members else ""
    if known and known != url:
        why = f"node {sender} is at {known}: is another node running with the same id?"
        raise Refused(403, why)
    return Sender(sender, url, sender in node.members)


def admit(node: Node, request: web.Request) -> Sender:
    """Check the headers of a request from another node; returns its sender."""
    cluster, this = request.headers.get("Raft-Cluster"), node.options.id
    url = request.headers.get("Raft-Url", "")
    sender = node_id(request.headers.get("Raft-From", ""))
    to = node_id(request.headers.get("Raft-To", ""))
    if cluster is None:
        raise Refused(400, "the header Raft-Cluster is missing")
    if cluster != node.options.cluster_id:
        raise Refused(403, f"this is cluster '{node.options.cluster_id}', not '{cluster[:64]}'")
    if sender is None or to is None:
        raise Refused(400, "the headers Raft-From and Raft-To must be node ids")
    if not is_url(url):
        raise Refused(400, "the header Raft-Url must be the sender's URL")
    if to != this:
        raise Refused(421, f"this is node {this}, not {to}")
    if sender == this:
        raise Refused(403, f"node {sender} is the receiver too: two nodes have the same id")
    return admit_member(node, sender, url)


def snapshot_is_whole(message: Message) -> bool:
    """Return whether the message has a snapshot whose data can be decoded. Any other snapshot could
    not be restored, and must not be passed to the library."""
    if message.snapshot is None:
        return False
    try:
        Snapshot.decode(message.snapshot.data)
    except Malformed:
        return False
    return True


def admit_message(sender: Sender, frame: bytes, number: int) -> Message:
    try:
        message = Message.decode(frame)
    except (raftcore.DecodeError, raftcore.InvalidMessage) as error:
        raise Refused(400, f"frame {number} is not a message") from error
    if not sender.is_member and message.kind not in FROM_LEADER_OR_CANDIDATE:
        raise Refused(403, f"node {sender.id} is not a member")
    if message.kind is MessageKind.SNAPSHOT and not snapshot_is_whole(message):
        raise Refused(400, "the data of the snapshot does not decode")
    return message


def collect(sender: Sender, body: bytes) -> list[Message]:
    """Decode the frames of a request body, and check all messages before any of them is used."""
    reader, number, messages = Reader(body), 0, []
    while reader.at < len(body):
        number += 1
        try:
            frame = reader.take_bytes(*reader.take(">I"))
        except Malformed as error:
            raise Refused(400, f"the body ends within frame {number}") from error
        if frame:  # an empty frame is only a keep-alive
            messages.append(admit_message(sender, frame, number))
    return messages


def hand_over(node: Node, sender: Sender, messages: list[Message]) -> None:
    if not sender.is_member:
        node.peers.learn(sender.id, sender.url)
    refused = node.raft.step_many(messages)
    node.wake.set()
    for error in refused:
        # A proposal that is dropped because there is no leader is ordinary message loss, not an
        # error.
        if not isinstance(error, raftcore.ProposalDropped | raftcore.NotLeader):
            raise Refused(400, f"a message is refused: {error}")


async def on_messages(node: Node, request: web.Request) -> web.Response:
    body = await read_body(request)
    if not body:
        raise Refused(411, "messages are needed in the body")
    sender = admit(node, request)
    if reason := node.unavailable():
        raise not_now(reason)
    if len(body) > LARGE_BYTES:
        # Decode a large body in a thread: decoding a snapshot is slow, and this node must keep
        # responding.
        messages = await asyncio.to_thread(collect, sender, body)
    else:
        messages = collect(sender, body)
    hand_over(node, sender, messages)
    return web.Response(status=204)


def on_frames(node: Node, from_: int, frames: bytes) -> None:
    """Handle complete frames from a stream. A stream is one-way, so messages that cannot be
    accepted now are silently dropped. The sender's Raft retries."""
    if not is_member(node.members, from_):
        raise Refused(403, f"node {from_} is not a member")
    sender = Sender(from_, "", is_member=True)
    messages = collect(sender, frames)
    if messages and not node.unavailable():
        hand_over(node, sender, messages)


async def on_stream(node: Node, request: web.Request) -> web.StreamResponse:
    sender = admit(node, request)
    answer = await node.peers.stream(sender.id, request) if sender.is_member else None
    if answer is None:
        raise Refused(403, f"node {sender.id} is not a member")
    return answer


async def on_status(node: Node, request: web.Request) -> web.Response:
    admit(node, request)
    return status.reply(node)


DOORS: dict[str, tuple[str, Door]] = {
    "/raft": ("POST", on_messages),
    "/stream": ("GET", on_stream),
    "/status": ("GET", on_status),
}


async def on_request(node: Node, request: web.Request) -> web.StreamResponse:
    secret = node.options.secret
    if secret and not has_secret(secret, request.headers.get("Raft-Secret", "")):
        raise Refused(403, "the cluster's secret is missing or wrong")
    if request.path not in DOORS:
        why = "only /raft, /stream and /status are here; clients are served at another address"
        raise Refused(404, why)
    method, door = DOORS[request.path]
    if request.method != method:
        why = f"{request.path} requires the method {method}"
        raise Refused(405, why, {"Allow": method})
    return await door(node, request)
