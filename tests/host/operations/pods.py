"""Simulates a StatefulSet's pod addresses and name server with network namespaces."""

import socket
import struct
import threading
from contextlib import suppress
from pathlib import Path

from processes import wait_until
from support import Case

GATEWAY = "10.77.0.1"
DOMAIN = "default.svc.cluster.test"
NO_SUCH_NAME, ADDRESS_RECORD = 3, b"\0\1"


class NameServer:
    """A DNS server that answers from `records` after `delay` seconds, and records in `unknown`
    the requested names that it does not have."""

    def __init__(self, server: socket.socket) -> None:
        self.records: dict[str, str] = {}
        self.unknown: set[str] = set()
        self.delay = 0.0
        self.server = server
        server.bind((GATEWAY, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        with suppress(OSError):
            while True:
                timer = threading.Timer(self.delay, self.answer, self.server.recvfrom(512))
                timer.daemon = True
                timer.start()

    def answer(self, query: bytes, client: tuple[str, int]) -> None:
        """Answers a DNS query, in the message format of RFC 1035, section 4.1."""
        labels, place = [], 12
        while length := query[place]:
            labels.append(query[place + 1 : place + 1 + length].decode())
            place += 1 + length
        name, question = ".".join(labels), query[12 : place + 5]
        address, record = self.records.get(name), b""
        if not address:
            self.unknown.add(name)
        elif question[-4:-2] == ADDRESS_RECORD:
            record = struct.pack("!HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address)
        flags = 0x8580 | (0 if address else NO_SUCH_NAME)
        header = query[:2] + struct.pack("!5H", flags, 1, bool(record), 0, 0)
        with suppress(OSError):
            self.server.sendto(header + question + record, client)


class Network:
    """A network bridge for the pods. Also makes the test's processes resolve names only through the
    simulated name server."""

    def __init__(self, case: Case) -> None:
        self.case = case
        case.must("ip", "link", "add", "name", "pods", "up", "type", "bridge")
        case.must("ip", "address", "add", f"{GATEWAY}/24", "dev", "pods")
        for name, text in (
            ("resolv.conf", f"nameserver {GATEWAY}\nsearch {DOMAIN}\noptions ndots:5\n"),
            ("nsswitch.conf", "hosts: dns\n"),
        ):
            (case.folder / name).write_text(text)
            case.must("mount", "--bind", case.folder / name, f"/etc/{name}")
        self.names = NameServer(case.enterContext(socket.socket(type=socket.SOCK_DGRAM)))

    def add_pod(self, address: str) -> list[str]:
        """Creates a network namespace with this address. Returns the command prefix that runs a
        command in that namespace."""
        holder = self.case.cluster.start(address, "unshare", "--net", "cat")
        namespace, own = Path(f"/proc/{holder.pid}/ns/net"), Path("/proc/self/ns/net")
        wait_until("the namespace", lambda: namespace.readlink() != own.readlink())
        link = ("name", f"pod{holder.pid}", "up", "master", "pods")
        peer = ("peer", "name", "eth0", "netns", holder.pid)
        self.case.must("ip", "link", "add", *link, "type", "veth", *peer)
        inside = ["nsenter", f"--net={namespace}"]
        script = f"link set lo up\nlink set eth0 up\naddress add {address}/24 dev eth0\n"
        self.case.must(*inside, "ip", "-batch", "-", stdin=script)
        return inside
