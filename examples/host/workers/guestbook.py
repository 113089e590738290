"""A guestbook for a web server with several workers. See docs/src/host-workers.md."""

import os
import re
from http import HTTPStatus

import raftcore

ID = int(os.environ.get("GUESTBOOK_ID", "1"))
MEMBERS = dict(enumerate(os.environ.get("GUESTBOOK_MEMBERS", "127.0.0.1:7101").split(","), 1))
FOLDER = f"guestbook-{ID}"
SOCKET = f"guestbook-{ID}.sock"

# ANCHOR: deadline
# In seconds, and at most every host's `request_window`. Another value needs a new version.
MAX_LIFETIME = 300
BAD_TIME = "the deadline has passed, or is too far ahead: check the client's clock and timeout"


def check_deadline(deadline: int, at: raftcore.At) -> None:
    if not deadline - MAX_LIFETIME <= at.time <= deadline:
        raise raftcore.Rejected(BAD_TIME)
    # ANCHOR_END: deadline


class Guestbook(raftcore.StateMachine):
    def __init__(self) -> None:
        self.names: list[str] = []

    def apply(self, command: str | tuple[str, int], at: raftcore.At) -> int:
        if isinstance(command, str):
            name = command
        else:
            name, deadline = command
            check_deadline(deadline, at)
        self.names.append(name)
        return len(self.names)

    def starting_with(self, prefix: str) -> list[str]:
        return [name for name in self.names if name.startswith(prefix)]

    def save(self) -> list[str]:
        return self.names

    def restore(self, names: list[str]) -> None:
        self.names = names

    def machine_version(self) -> int:
        """Version 2 adds the commands with a deadline."""
        return 2


def with_deadline(
    name: str, request_id: str | None, deadline: str, status: raftcore.GroupStatus
) -> tuple[str, int]:
    """Make the command of a request that has the header Deadline."""
    if not request_id or not re.fullmatch("[0-9]{1,11}", deadline):
        raise raftcore.UsageError("Deadline takes whole seconds since 1970, and an Idempotency-Key")
    # Until then a member may run the old program, which would take the whole command for a name.
    if status.machine_version < 2:
        raise raftcore.NotAccepted(f"a deadline needs version 2: run `raftcore upgrade {FOLDER}`")
    return name, int(deadline)


def status_of(error: raftcore.RaftError) -> HTTPStatus:
    """After 503, a client may repeat any request; after 504, only one with a request id."""
    if isinstance(error, raftcore.Rejected):
        return HTTPStatus(412 if error.reason == BAD_TIME else 409)
    if isinstance(error, raftcore.UsageError):
        return HTTPStatus(422)
    return HTTPStatus(504 if isinstance(error, raftcore.OutcomeUnknown) else 503)
