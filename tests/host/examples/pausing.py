"""The guestbook's server for `clients.py`, which pauses between its checks and `propose_once`.

If the file `pause` exists, the next proposal removes it, and stops all processes of its server.
After the server is continued, the proposal goes on, and prints how it has ended.
"""

import os
import signal
import sys
from contextlib import suppress
from typing import Any

import wsgi  # type: ignore[import-not-found]

import raftcore

app = wsgi.app
connection = wsgi.guestbook


class Pausing:
    def __getattr__(self, name: str) -> Any:
        return getattr(connection, name)

    def propose_once(self, request_id: str, command: object) -> Any:
        try:
            os.remove("pause")
        except FileNotFoundError:
            return connection.propose_once(request_id, command)
        os.killpg(0, signal.SIGSTOP)
        outcome: object = None
        while outcome is None:
            try:
                with suppress(raftcore.NotAccepted, raftcore.OutcomeUnknown):
                    outcome = connection.propose_once(request_id, command)
            except raftcore.Rejected as rejection:
                outcome = rejection
        print(f"the paused proposal has ended: {outcome}", file=sys.stderr, flush=True)
        return outcome


wsgi.guestbook = Pausing()
