"""A client of the guestbook for any machine. It needs only the standard library.

docs/src/host-clients.md has its rules. As a program, it signs the guestbook or lists it:

    python client.py 127.0.0.1:8001,127.0.0.1:8002,127.0.0.1:8003 [NAME]
"""

import argparse
import http.client
import json
import math
import ssl
import sys
import time
import uuid
from collections.abc import Sequence
from contextlib import closing
from typing import Any
from urllib.parse import quote

PAUSE_SECONDS = 0.1
NETWORK_ERRORS = (OSError, http.client.HTTPException)


class Failed(Exception):
    """The base class of the three ways in which a call fails."""


class Rejected(Failed):
    """The guestbook has rejected the command, which had no effect."""


class NotApplied(Failed):
    """The call had no effect, and never will."""


class Unknown(Failed):
    """The command may have been applied, or may still be. A new call could apply it twice."""


class Client:
    """`members` has the address of each member's web server, as `host:port`. Threads can share a
    client. Keep `timeout` well below the guestbook's MAX_LIFETIME, so that clocks may differ."""

    def __init__(
        self,
        members: Sequence[str],
        tls: ssl.SSLContext | None = None,
        *,
        timeout: float = 30,
        attempt_timeout: float = 2,
    ) -> None:
        if isinstance(members, str) or not members:
            raise ValueError("members must be a list of one or more addresses")
        self._members, self._tls = list(members), tls
        self._timeout, self._attempt_timeout = timeout, attempt_timeout
        # Refuse a malformed address now, and not in the middle of a failover.
        for member in members:
            self._connection(member)
            member.encode("idna")
        # The place in the list of the member that has answered last.
        self._first = 0

    def sign(self, name: str) -> int:
        """Add the name at most once, and return its place in the guestbook."""
        headers = {
            "Idempotency-Key": str(uuid.uuid4()),
            "Deadline": str(math.ceil(time.time() + self._timeout)),
        }
        place: int = self._call("POST", f"/{quote(name, safe='')}", headers)
        return place

    def names(self) -> list[str]:
        """Return all names, with every one that was acknowledged before this call."""
        names: list[str] = self._call("GET", "/", {})
        return names

    def _call(self, method: str, path: str, headers: dict[str, str]) -> Any:
        end = time.monotonic() + self._timeout
        turn, is_in_doubt = self._first, False
        # Each member's last problem, for the error.
        problems: dict[str, str] = {}
        while True:
            member = self._members[turn]
            status, body = self._attempt(member, method, path, headers)
            if status == 200:
                self._first = turn
                return json.loads(body)
            if status == 409:
                raise Rejected(body)
            problems[member] = f"{member}: {body}"
            # Any other status speaks only of its own attempt, so the doubt never ends.
            is_refused = 400 <= status < 500
            is_in_doubt |= method == "POST" and not is_refused and status != 503
            if is_refused or time.monotonic() >= end:
                raise (Unknown if is_in_doubt else NotApplied)("; ".join(problems.values()))
            turn = (turn + 1) % len(self._members)
            time.sleep(PAUSE_SECONDS)

    def _attempt(
        self, member: str, method: str, path: str, headers: dict[str, str]
    ) -> tuple[int, str]:
        """Return the status and the body. A failure of the network counts as 503 if nothing was
        sent, and otherwise as 504."""
        with closing(self._connection(member)) as connection:
            try:
                connection.connect()
            except NETWORK_ERRORS as error:
                return 503, f"no connection: {error}"
            try:
                connection.request(method, path, headers=headers)
                response = connection.getresponse()
                body = response.read().decode(errors="replace")
            except NETWORK_ERRORS as error:
                return 504, f"no answer: {error}"
        # A server that is killed within its headers can leave a status without a body.
        return (response.status, body) if body else (504, f"no body with status {response.status}")

    def _connection(self, member: str) -> http.client.HTTPConnection:
        timeout = self._attempt_timeout
        if self._tls:
            return http.client.HTTPSConnection(member, timeout=timeout, context=self._tls)
        return http.client.HTTPConnection(member, timeout=timeout)


def mutual_tls(authority: str, certificate: str, key: str) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=authority)
    context.load_cert_chain(certificate, key)
    return context


def main() -> None:
    parser = argparse.ArgumentParser(description="Sign the guestbook, or list it.")
    parser.add_argument("members", help="the web servers, as HOST:PORT,HOST:PORT...")
    parser.add_argument("name", nargs="?", help="the name to add")
    parser.add_argument("--tls", nargs=3, metavar=("AUTHORITY", "CERTIFICATE", "KEY"))
    arguments = parser.parse_args()
    try:
        tls = mutual_tls(*arguments.tls) if arguments.tls else None
        client = Client(arguments.members.split(","), tls)
        print(json.dumps(client.names() if arguments.name is None else client.sign(arguments.name)))
    except (Failed, ValueError, *NETWORK_ERRORS) as error:
        sys.exit(f"{type(error).__name__}: {error}")


if __name__ == "__main__":
    main()
