"""Starts and stops the web servers of examples/host/workers, on a copy of its files."""

import http.client
import os
import re
import shutil
import signal
from collections.abc import Sequence
from contextlib import closing, suppress
from pathlib import Path

from processes import PATIENCE_SECONDS, ClusterTest, free_addresses, wait_until

ROOT = Path(__file__).resolve().parents[3]
BIN = ROOT / "target/python-env/bin"
IDS = (1, 2, 3)
# gunicorn's control socket would be in the user's home folder.
GUNICORN = "gunicorn -w 4 wsgi:app --bind 127.0.0.1:{} --no-control-socket"
# On a busy machine, uvicorn would give up on a worker that starts slowly. But it also waits this
# long for a worker that is killed during a check, so the time must be far below PATIENCE_SECONDS.
UVICORN = "uvicorn --workers 4 asgi:app --port {} --no-access-log --timeout-worker-healthcheck 30"


class Servers(ClusterTest):
    def setUp(self) -> None:
        for file in (ROOT / "examples/host/workers").glob("*.py"):
            shutil.copy(file, self.cluster.folder)
        self.members = ",".join(free_addresses(IDS).values())
        self.servers = free_addresses(IDS)

    def variables(self, id: int) -> dict[str, str]:
        return {"GUESTBOOK_ID": str(id), "GUESTBOOK_MEMBERS": self.members}

    def start(self, id: int, command: str, before: Sequence[str] = ()) -> None:
        program, *arguments = command.format(self.servers[id].split(":")[1]).split()
        # The server gets its own process group, which identifies its workers.
        words = ("setsid", *before, BIN / program, *arguments)
        self.cluster.start(id, *words, env=self.variables(id))
        self.cluster.callback(self.kill_server, id)

    def kill_server(self, id: int) -> None:
        if id in self.cluster.running:
            with suppress(ProcessLookupError):
                os.killpg(self.cluster.running[id].pid, signal.SIGKILL)
            self.cluster.stop(id)

    def workers(self, id: int, message: str) -> list[int]:
        """Returns the server's running workers that have logged the message."""
        found = []
        for process in map(int, re.findall(rf"process (\d+): {message}", self.cluster.log(id))):
            with suppress(ProcessLookupError):
                if os.getpgid(process) == self.cluster[id].pid:
                    found.append(process)
        return found

    def terms(self, id: int) -> list[int]:
        return [int(it) for it in re.findall(r"starts the job in term (\d+)", self.cluster.log(id))]

    def leader(self) -> int:
        jobs = wait_until("a job", lambda: [(term, id) for id in IDS for term in self.terms(id)])
        return max(jobs)[1]

    def get(self, id: int, path: str) -> tuple[int, str]:
        with closing(
            http.client.HTTPConnection(self.servers[id], timeout=PATIENCE_SECONDS)
        ) as link:
            link.request("GET", path)
            response = link.getresponse()
            return response.status, response.read().decode()
