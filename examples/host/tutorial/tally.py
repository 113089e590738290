"""Counts votes in a replicated service. Usage: tally.py ID [CERTIFICATE_FOLDER]"""

import json
import signal
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import raftcore


# ANCHOR: machine
class Tally(raftcore.StateMachine):
    def __init__(self) -> None:
        self.votes: dict[str, int] = {}

    def apply(self, name: str, at: raftcore.At) -> int:
        self.votes[name] = self.votes.get(name, 0) + 1
        return self.votes[name]

    def save(self) -> dict[str, int]:
        return self.votes

    def restore(self, votes: dict[str, int]) -> None:
        self.votes = votes
        # ANCHOR_END: machine


class Handler(BaseHTTPRequestHandler):
    group: raftcore.Group[Tally]

    # ANCHOR: calls
    def do_POST(self) -> None:
        try:
            self.respond(200, self.group.propose(self.path.removeprefix("/")))
        except raftcore.RaftError as error:
            self.respond(503, str(error))

    def do_GET(self) -> None:
        try:
            self.respond(200, self.group.read(lambda tally: dict(tally.votes)))
        except raftcore.RaftError as error:
            self.respond(503, str(error))
            # ANCHOR_END: calls

    def respond(self, status: int, value: object) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(value, sort_keys=True).encode() + b"\n")


# ANCHOR: host
def open_host(id: int, certificates: Path | None) -> raftcore.Host:
    tls = None
    if certificates:
        tls = raftcore.Tls(
            certificates / "authority.pem",
            certificates / f"host-{id}.pem",
            certificates / f"host-{id}.key",
        )
    founders = {1: "127.0.0.1:7101"}
    address = f"127.0.0.1:{7100 + id}"
    return raftcore.Host(f"host-{id}", id=id, members=founders, listen=address, tls=tls)
    # ANCHOR_END: host


def main(machine: Tally) -> None:
    if len(sys.argv) not in (2, 3) or not sys.argv[1].isdecimal():
        sys.exit(__doc__)
    id = int(sys.argv[1])
    certificates = Path(sys.argv[2]) if len(sys.argv) == 3 else None
    # On Ctrl-C and on `kill`, leave the `with` block, which closes the host.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: sys.exit())
    with (
        ThreadingHTTPServer(("127.0.0.1", 8100 + id), Handler) as server,
        open_host(id, certificates) as host,
    ):
        Handler.group = host.group(machine)
        server.serve_forever()


if __name__ == "__main__":
    main(Tally())
