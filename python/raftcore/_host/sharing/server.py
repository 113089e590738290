"""The owner's one thread, which serves the sockets of all groups that the process shares."""

import os
import sched
import selectors
import socket
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial

from ..._errors import DecodeError
from ..native import _Mailbox
from ..state_machine import log_failure, log_warning
from . import sockets
from .peers import Peer, Peers
from .requests import Requests

MAX_LINKS = 1000
# Beyond this size of incomplete requests and unread replies, the sockets of stuck clients end.
MAX_HELD_BYTES = 256 << 20
# A client is stuck if it has not moved a byte during this many checks. A pause of the owner makes
# nobody stuck, because it counts as one check.
STUCK_CHECKS = 5
CHECK_SECONDS = 1
# More than a socket's buffer, so that a call and the news that it is abandoned are read together.
_BUFFER_BYTES = 1 << 20


class Site:
    """The listener of a shared group, and the sockets that it has accepted."""

    def __init__(self, path: str, listener: socket.socket, requests: Requests) -> None:
        self.path: str = path
        self.listener: socket.socket = listener
        self.requests: Requests = requests
        self.links: int = 0
        self.is_closing: bool = False
        #: Set when the listener and all sockets are closed.
        self.is_closed: threading.Event = threading.Event()

    def on_link_closed(self) -> None:
        self.links -= 1
        if self.is_closing and not self.links:
            self.is_closed.set()


class Server:
    """Any thread may call the public methods, which leave the work to the server's own."""

    def __init__(self) -> None:
        self.mailbox: _Mailbox = _Mailbox()
        with ExitStack() as opened:
            self._selector = opened.enter_context(selectors.DefaultSelector())
            # A byte on `_bell` wakes the thread, and its end stops the thread.
            self._bell, self._ear = map(opened.enter_context, socket.socketpair())
            self._bell.setblocking(False)
            self._selector.register(self._ear, selectors.EVENT_READ, self._on_bell)
            self._selector.register(self.mailbox.fileno(), selectors.EVENT_READ)
            self._peers = Peers(self._selector)
            self._buffer = memoryview(bytearray(_BUFFER_BYTES))
            self._tasks = sched.scheduler(time.monotonic, lambda _: None)
            self._tasks.enter(CHECK_SECONDS, 0, self._end_stuck_links)
            self._is_running = True
            self._thread = threading.Thread(target=self._run, name="raftcore-share", daemon=True)
            self._thread.start()
            opened.pop_all()

    def open(self, site: Site) -> None:
        self._call_soon(self._listen, site)

    def close(self, site: Site, seconds: float) -> None:
        """Take no further calls, and wait up to `seconds` for those in progress."""
        self._call_soon(self._stop_listening, site)
        try:
            site.is_closed.wait(seconds)
        finally:
            self._call_soon(self._end_links, site)

    def stop(self) -> None:
        with self._bell:
            self._bell.shutdown(socket.SHUT_WR)
        self._thread.join(1)  # The thread could be in a codec that hangs.

    def forget_in_child(self) -> None:
        """Close the inherited sockets, which would make a dead owner look alive."""
        for peer in self._peers.all:
            peer.socket.close()
        for opened in (self._selector, self._bell, self._ear):
            opened.close()

    def _call_soon(self, function: Callable[..., object], *arguments: object) -> None:
        self._tasks.enter(0, 0, function, arguments)
        with suppress(BlockingIOError):
            self._bell.send(b"\0", sockets.NO_SIGNAL)

    def _on_bell(self) -> None:
        self._is_running = bool(self._ear.recv(99))

    def _run(self) -> None:
        with self._selector, self._ear:
            while True:
                try:
                    delay = self._tasks.run(blocking=False)
                    if not self._is_running:
                        break
                    self._serve_until(time.monotonic() + (delay or 0))
                except Exception as error:
                    log_failure(error, "the thread of the shared groups has failed, and goes on")
                    time.sleep(1)
        # The server is part of a cycle, and the mailbox has file descriptors.
        del self.mailbox

    def _serve_until(self, end: float) -> None:
        """Return earlier if there may be a new task."""
        changed, has_news = self._peers.changed, False
        while not has_news and (delay := end - time.monotonic()) > 0:
            for key, events in self._selector.select(delay):
                if key.data is None:
                    self.mailbox.deliver()
                elif not isinstance(peer := key.data, Peer):
                    key.data()
                    has_news = True
                elif events & selectors.EVENT_READ:
                    _serve(peer, peer.receive, self._buffer)
                else:
                    changed.add(peer)
            while changed:
                peer = changed.pop()
                _serve(peer, peer.advance)

    def _listen(self, site: Site) -> None:
        if not site.is_closing:
            accept = partial(self._accept, site)
            self._selector.register(site.listener, selectors.EVENT_READ, accept)

    def _pause(self, site: Site, seconds: float) -> None:
        self._selector.unregister(site.listener)
        self._tasks.enter(seconds, 1, self._listen, (site,))

    def _accept(self, site: Site) -> None:
        if self._is_full():
            # The newest clients must have time to send their requests.
            self._tasks.enter(0.05, 0, self._make_room)
            self._pause(site, 0.05)
            return
        try:
            link = sockets.accept(site.listener)
        except BlockingIOError:
            pass
        except OSError as error:
            log_warning(f"{site.path} cannot take a connection, and tries again: {error}")
            self._pause(site, 1)
        else:
            site.links += 1
            Peer(link, site.requests, self._peers, site.on_link_closed)

    def _is_full(self) -> bool:
        """Half of the file descriptors are left to the host."""
        return len(self._peers.all) >= min(MAX_LINKS, os.sysconf("SC_OPEN_MAX") // 2)

    def _make_room(self) -> None:
        """End each socket after its calls in progress. Clients connect again for later ones."""
        for peer in self._peers.all:
            peer.stop_reading()

    def _end_stuck_links(self) -> None:
        self._tasks.enter(CHECK_SECONDS, 0, self._end_stuck_links)
        held = {peer: size for peer in self._peers.all if (size := peer.held_bytes())}
        excess = sum(held.values()) - MAX_HELD_BYTES
        for peer in sorted(held, key=held.__getitem__, reverse=True):
            peer.silent_checks += 1
            if peer.silent_checks > STUCK_CHECKS and (excess > 0 or self._is_full()):
                log_warning(
                    "a shared group needs room, and has ended the socket of a worker that neither "
                    "reads nor writes: check whether a worker is stopped or its event loop blocked"
                )
                excess -= held[peer]
                peer.close()

    def _stop_listening(self, site: Site) -> None:
        site.is_closing = True
        with suppress(KeyError):  # The listener has a pause.
            self._selector.unregister(site.listener)
        site.listener.close()
        for peer in self._peers_of(site):
            peer.stop_reading()
        if not site.links:
            site.is_closed.set()

    def _end_links(self, site: Site) -> None:
        for peer in self._peers_of(site):
            peer.close()

    def _peers_of(self, site: Site) -> list[Peer]:
        return [peer for peer in self._peers.all if peer.requests is site.requests]


def _serve(peer: Peer, method: Callable[..., None], *arguments: object) -> None:
    try:
        method(*arguments)
    except Exception as error:
        # The others are expected of a client that has vanished, or has sent garbage.
        if not isinstance(error, OSError | DecodeError):
            log_failure(error, "a shared group has ended the socket of a worker")
        peer.close()
