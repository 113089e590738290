"""Streams messages to the other nodes over long-lived responses.

GET /stream has an endless response, which carries all messages from one node to another. A batch of
messages then costs one write instead of a request and a response. While there is no stream,
messages are sent by POST.
"""

import asyncio
import contextlib
import logging
import struct

import aiohttp
import incoming
from aiohttp import web
from requests import Refused

lazy from node import Node

log = logging.getLogger("kv-python")

SILENT_TICKS = 20  # a stream without a frame for this many ticks is broken
PAUSE_TICKS = 5  # ticks to wait between attempts to open a stream
NOTHING = bytes(4)


def framed(message: bytes) -> bytes:
    return struct.pack(">I", len(message)) + message


class StreamWriter:
    """The sending end of a message stream: the endless response to a member's GET /stream."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.frames: list[bytes] = []
        self.waiting = 0  # bytes
        self.some = asyncio.Event()
        self.closed = False

    def close(self) -> None:
        self.closed = True
        self.some.set()

    def say(self, frame: bytes) -> None:
        self.frames.append(frame)
        self.waiting += len(frame)
        self.some.set()

    async def answer(self, request: web.Request) -> web.StreamResponse:
        """Send until the stream breaks or is closed."""
        options = self.node.options
        response = web.StreamResponse(headers={"Raft-Cluster": options.cluster_id})
        response.content_type = "application/octet-stream"
        timeout = SILENT_TICKS * options.tick_ms / 1000
        with contextlib.suppress(OSError, TimeoutError):
            await response.prepare(request)
            while not self.closed:
                await self.some.wait()
                self.some.clear()
                body, self.frames, self.waiting = b"".join(self.frames), [], 0
                if body:
                    await asyncio.wait_for(response.write(body), timeout)
        return response


class StreamReader:
    """The receiving end of a message stream. It requests the stream from a member, and reopens the
    stream when it breaks."""

    def __init__(self, node: Node, from_: int, url: str) -> None:
        self.node, self.from_, self.url = node, from_, url
        self.tick = node.options.tick_ms / 1000
        self.is_forbidden = False
        self.asking = node.start_task(self.run())

    def close(self) -> None:
        self.asking.cancel()

    async def run(self) -> None:
        while True:
            with contextlib.suppress(aiohttp.ClientError, TimeoutError, OSError, Refused):
                await self.ask()
            await asyncio.sleep(PAUSE_TICKS * self.tick)

    def whole_frames(self, received: bytearray) -> int:
        """The total length of the complete frames at the start of the received bytes."""
        end = 0
        while len(received) - end >= 4:
            (length,) = struct.unpack_from(">I", received, end)
            if length > self.node.options.max_peer_body:
                raise Refused(413, "a frame is too long")
            if len(received) - end - 4 < length:
                break
            end += 4 + length
        return end

    async def ask(self) -> None:
        peers, silence = self.node.peers, SILENT_TICKS * self.tick
        timeout = aiohttp.ClientTimeout(total=None, connect=silence, sock_read=silence)
        # Each stream uses a connection of its own.
        async with (
            aiohttp.ClientSession(timeout=timeout) as session,
            session.get(
                f"{self.url}/stream", headers=peers.headers(self.from_), allow_redirects=False
            ) as answer,
        ):
            peers.check_removed(answer, self.url)
            # Log why the peer refused the stream, once rather than on each retry. The reason is
            # also logged when the peer refuses a POST, but this node may never send a POST to that
            # peer.
            if answer.status == 403 and not self.is_forbidden:
                why = (await answer.content.read(160)).decode(errors="replace").partition("\n")[0]
                log.info("peer %d at %s: refuses a stream: %s", self.from_, self.url, why)
            self.is_forbidden = answer.status == 403
            if answer.status != 200:
                return
            received = bytearray()
            async for data in answer.content.iter_any():
                received += data
                whole = self.whole_frames(received)
                incoming.on_frames(self.node, self.from_, bytes(received[:whole]))
                del received[:whole]
