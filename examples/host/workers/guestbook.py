"""A guestbook for a web server with several workers. See docs/src/host-workers.md."""

import os
from http import HTTPStatus

import raftcore

ID = int(os.environ.get("GUESTBOOK_ID", "1"))
MEMBERS = dict(enumerate(os.environ.get("GUESTBOOK_MEMBERS", "127.0.0.1:7101").split(","), 1))
FOLDER = f"guestbook-{ID}"
SOCKET = f"guestbook-{ID}.sock"


# ANCHOR: machine
class Guestbook(raftcore.StateMachine):
    def __init__(self) -> None:
        self.names: list[str] = []

    def apply(self, name: str, at: raftcore.At) -> int:
        self.names.append(name)
        return len(self.names)

    def starting_with(self, prefix: str) -> list[str]:
        return [name for name in self.names if name.startswith(prefix)]

    # ANCHOR_END: machine
    def save(self) -> list[str]:
        return self.names

    def restore(self, names: list[str]) -> None:
        self.names = names


def status_of(error: raftcore.RaftError) -> HTTPStatus:
    """After 503, a client may repeat any request; after 504, only one with a request id."""
    if isinstance(error, raftcore.UsageError):
        return HTTPStatus(422)
    return HTTPStatus(504 if isinstance(error, raftcore.OutcomeUnknown) else 503)
