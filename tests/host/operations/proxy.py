"""A TCP proxy that delays all data, in place of the network between two sites."""

import queue
import socket
import threading
import time
from contextlib import suppress

Address = tuple[str, int]


class Proxy:
    """Forwards connections from `address` to `target` until it is closed. Data and the end of a
    connection arrive `delay` seconds late in each direction. The throughput is not limited."""

    def __init__(self, address: Address, target: Address, delay: float) -> None:
        self.target, self.delay = target, delay
        self.listener = socket.create_server(address)
        self.acceptor = threading.Thread(target=self.accept, daemon=True)
        self.acceptor.start()

    def close(self) -> None:
        """Refuses new connections. An open one ends when one of its sides closes it."""
        if self.acceptor.is_alive():
            self.listener.shutdown(socket.SHUT_RDWR)
            self.acceptor.join()
        self.listener.close()

    def accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                threading.Thread(target=self.serve, args=(client,), daemon=True).start()

    def serve(self, client: socket.socket) -> None:
        # TCP's handshake takes a round trip.
        time.sleep(2 * self.delay)
        with client, suppress(OSError), socket.create_connection(self.target) as server:
            back = threading.Thread(target=self.forward, args=(server, client), daemon=True)
            back.start()
            self.forward(client, server)
            back.join()

    def forward(self, source: socket.socket, sink: socket.socket) -> None:
        # Each item has its time of arrival. Empty data is the end of the connection.
        in_flight: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()

        def receive() -> None:
            with suppress(OSError):
                while data := source.recv(1 << 16):
                    in_flight.put((time.monotonic() + self.delay, data))
            in_flight.put((time.monotonic() + self.delay, b""))

        threading.Thread(target=receive, daemon=True).start()
        with suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                arrival, data = in_flight.get()
                time.sleep(max(0, arrival - time.monotonic()))
                if not data:
                    break
                sink.sendall(data)
        # This also ends the other direction, which reads from `sink`.
        with suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
