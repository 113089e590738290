"""Chooses the socket for each call of an event loop, and lets its calls wait for an owner."""

import asyncio
from collections import defaultdict
from typing import Any

from . import wire
from .calls import PAUSE_SECONDS, Call, Client
from .channel import Channel
from .links import Link
from .local_calls import LocalCall

# The limit for calls of one kind that have their own sockets, and so file descriptors of the owner.
MAX_SOCKETS = 32


class LoopCarrier:
    """Carries the calls of one event loop. Each kind of call has its own channel and turns, so that
    calls that wait for a quorum do not hold up a local read or a health check."""

    def __init__(self, client: Client, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self._client = client
        self._channels: dict[object, Channel] = {}
        self._turns = defaultdict[object, asyncio.Semaphore](lambda: asyncio.Semaphore(MAX_SOCKETS))
        # One timer looks for an owner, however many calls wait for one.
        self._paused: set[asyncio.Event] = set()
        self._is_looking = False

    async def attempt(self, call: Call) -> Any:
        kind = call.name if isinstance(call, LocalCall) else call.name == "read"
        # A large request would hold up the others, and could not be withdrawn while it is sent.
        if (weight := call.weight()) > wire.HEAVY:
            return await self._attempt_alone(call, kind)
        channel = self._channels.get(kind)
        if channel is None or not channel.takes_calls():
            channel = self._channels[kind] = Channel(self._client, self.loop)
        number, future = channel.add(call, weight)
        try:
            reply = await future
        except BaseException:
            channel.abandon(number)
            raise
        if isinstance(reply, Exception):
            raise reply
        return reply or await self._attempt_alone(call, kind)

    async def _attempt_alone(self, call: Call, kind: object) -> Any:
        if call.name == "wait_for_newer":
            return await call.attempt_alone(self)
        turns = self._turns[kind]
        try:
            async with asyncio.timeout(call.seconds_left(grace=False)):
                await turns.acquire()
        except TimeoutError:
            raise call.without_turn() from None
        try:
            return await call.attempt_alone(self)
        finally:
            turns.release()

    async def pause(self, seconds_left: float) -> None:
        self._paused.add(is_over := asyncio.Event())
        if not self._is_looking:
            self._is_looking = True
            self.loop.call_later(PAUSE_SECONDS, self._look_for_owner)
        timer = self.loop.call_later(seconds_left, is_over.set)
        try:
            await is_over.wait()
        finally:
            timer.cancel()
            self._paused.discard(is_over)

    def _look_for_owner(self) -> None:
        self._is_looking = False
        if self._paused and self._client.links.is_owner_absent():
            self._is_looking = True
            self.loop.call_later(PAUSE_SECONDS, self._look_for_owner)
            return
        for is_over in self._paused:
            is_over.set()

    async def wait(self, seconds: float, link: Link, to_write: bool) -> None:
        watch = self.loop.add_writer if to_write else self.loop.add_reader
        unwatch = self.loop.remove_writer if to_write else self.loop.remove_reader
        is_over = asyncio.Event()
        watch(link.socket.fileno(), is_over.set)
        timer = self.loop.call_later(seconds, is_over.set)
        try:
            await is_over.wait()
        finally:
            timer.cancel()
            unwatch(link.socket.fileno())
