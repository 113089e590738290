#!/usr/bin/env python3
"""Measures what the option `election_timeout` gains and risks.

usage: election_timeout.py [loss | faults | network [TIMEOUT...]]

Run it with target/python-env/bin/python. Each trial has a new cluster of three processes on the
loopback, whose leader makes a write every 10 ms. The default is all parts, with timeouts of 1, 0.3
and 0.15 s.

loss     The time from SIGSTOP of the leader to the next acknowledged write on a survivor.
faults   In how many trials a fault of the leader changes the term, by an election or a hand-over.
network  In how many trials new hosts connect, and elect and write, through a delaying proxy.
"""

import asyncio
import contextlib
import json
import os
import random
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from builds import BUILT, ROOT, SLOW_SYNCS, build  # first, because it extends the import path

import failover
import raftcore
from members import Cluster, Member
from processes import free_port
from tables import grid, table

TIMEOUTS = (1, 0.3, 0.15)
LOSSES = 20
TRIALS = 5
PACE_SECONDS = 0.01
# These are in election timeouts.
LENGTHS = (0.25, 0.5, 0.75, 1.25, 1.5, 2, 2.5, 3, 4)
ROUND_TRIPS = (0.5, 0.75, 0.9, 1.1, 1.25, 1.5, 1.75, 2.5)
AFTERMATH = 4
PATIENCE = 30

Outcome = tuple[bool, bool]
"""Whether all hosts have heard from another, and whether all could write."""


class Counter(raftcore.StateMachine):
    value = 0
    save_seconds = 0.0

    def apply(self, command: None, at: raftcore.At) -> int:
        self.value += 1
        return self.value

    def save(self) -> int:
        time.sleep(self.save_seconds)
        return self.value

    def restore(self, snapshot: int) -> None:
        self.value = snapshot


def fails(call: Callable[[], object]) -> bool:
    try:
        call()
    except (raftcore.NotAccepted, raftcore.OutcomeUnknown):
        return True
    return False


def keep_writing(group: raftcore.Group[Counter]) -> None:
    while True:
        fails(partial(group.propose, None))
        time.sleep(PACE_SECONDS)


def member(settings: dict[str, Any], id: int, folder: str, port: int) -> None:
    """Runs a host that listens at `port` + `id`. The others dial its proxy, if it has one."""
    members = {n: f"127.0.0.1:{(settings['proxy'] or port) + n}" for n in (1, 2, 3)}
    host = raftcore.Host(
        folder,
        id=id,
        members=members,
        listen=f"127.0.0.1:{port + id}",
        address=members[id],
        first_start="found",
        election_timeout=settings["timeout"],
        timeout=PATIENCE * settings["timeout"],
        tls=raftcore.Tls(*settings["tls"]) if settings["tls"] else None,
    )
    group = host.group(counter := Counter())
    print("@true", flush=True)
    for line in sys.stdin:
        answer: object = None
        match line.split():
            case ["leader"]:
                answer = group.status().is_leader
            case ["term"]:
                answer = group.status().term
            case ["connected"]:
                others = (it for it in group.status().members if it.host != id)
                answer = any(it.last_contact is not None for it in others)
            case ["fill", "1"]:
                answer = {"fails": fails(partial(group.propose, None))}
            case ["write"]:
                threading.Thread(target=keep_writing, args=[group], daemon=True).start()
            case ["save", seconds]:
                counter.save_seconds = float(seconds)
                group.snapshot()
        print(f"@{json.dumps(answer)}", flush=True)


@contextlib.contextmanager
def started(
    timeout: float, port: int, proxy: int = 0, tls: Path | None = None
) -> Iterator[Cluster]:
    files = tls and [str(tls / name) for name in ("authority.pem", "host.pem", "host.key")]
    settings = json.dumps({"timeout": timeout, "proxy": proxy, "tls": files})
    # slow-syncs adds no delay here. It is there so that `hold_syncs` can stop its child.
    program = [str(SLOW_SYNCS), "0", sys.executable, __file__, "--member", settings]
    with (
        TemporaryDirectory(dir=BUILT) as folder,
        Cluster("member", Path(folder), port, program) as cluster,
    ):
        yield cluster


def writing_leader(cluster: Cluster, timeout: float) -> Member:
    """Starts the writes, and returns the leader after a random time."""
    cluster.ask(failover.ONE_WRITE)
    cluster.leader().ask("write")
    time.sleep(timeout * random.uniform(2, 3))
    return cluster.leader()  # a busy machine may have caused an election


def measure_loss(timeout: float) -> str:
    losses = []
    for _ in range(LOSSES):
        with started(timeout, free_port()) as cluster:
            losses.append(failover.kill(cluster, writing_leader(cluster, timeout), signal.SIGSTOP))
    return table({f"{LOSSES} losses": [failover.summarise(losses)]})


def pause(pid: int, seconds: float) -> None:
    os.kill(pid, signal.SIGSTOP)
    time.sleep(seconds)
    os.kill(pid, signal.SIGCONT)


def hold_syncs(leader: Member, seconds: float) -> None:
    """Pauses the child process of slow-syncs, for which each sync of the leader waits."""
    pid = leader.process.pid
    pause(int(Path(f"/proc/{pid}/task/{pid}/children").read_text()), seconds)


def hold_syncs_repeatedly(leader: Member, seconds: float) -> None:
    for _ in range(12):
        hold_syncs(leader, seconds)
        time.sleep(0.002)  # releases the sync that waits, and lets a few fast ones pass


FAULTS: dict[str, Callable[[Member, float], object]] = {
    "a pause": lambda leader, seconds: pause(leader.process.pid, seconds),
    "one slow sync": hold_syncs,
    "12 slow syncs": hold_syncs_repeatedly,
    "a slow save": lambda leader, seconds: leader.ask(f"save {seconds}"),
}


def count_changes(timeout: float, fault: Callable[[Member, float], object], seconds: float) -> int:
    def changes_term(cluster: Cluster) -> bool:
        leader = writing_leader(cluster, timeout)
        before: int = leader.ask("term")
        fault(leader, seconds)
        time.sleep(AFTERMATH * timeout)
        return any(term > before for term in cluster.ask("term"))

    with contextlib.ExitStack() as stack, ThreadPoolExecutor(TRIALS) as pool:
        clusters = [stack.enter_context(started(timeout, free_port())) for _ in range(TRIALS)]
        return sum(pool.map(changes_term, clusters))


def measure_faults(timeout: float) -> str:
    rows = [
        [name, *(str(count_changes(timeout, fault, length * timeout)) for length in LENGTHS)]
        for name, fault in FAULTS.items()
    ]
    return grid([f"new terms in {TRIALS} trials; length in timeouts", *map(str, LENGTHS)], rows)


async def forward(source: asyncio.StreamReader, sink: asyncio.StreamWriter, delay: float) -> None:
    def deliver(data: bytes) -> None:
        if not sink.is_closing():
            sink.write(data)

    later = partial(asyncio.get_running_loop().call_later, delay)
    with contextlib.suppress(OSError):
        while data := await source.read(1 << 16):
            later(deliver, data)
    later(sink.close)


async def relay(
    port: int, round_trip: float, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    with contextlib.suppress(OSError, asyncio.CancelledError), contextlib.closing(writer):
        await asyncio.sleep(round_trip)  # stands for TCP's handshake
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
        delay = round_trip / 2
        await asyncio.gather(forward(reader, far_writer, delay), forward(far_reader, writer, delay))


async def through_proxies(trial: Callable[[int, int], Outcome], round_trip: float) -> Outcome:
    port, proxy = free_port(), free_port()
    with contextlib.ExitStack() as servers:
        for id in (1, 2, 3):
            serve = partial(relay, port + id, round_trip)
            servers.callback((await asyncio.start_server(serve, "127.0.0.1", proxy + id)).close)
        return await asyncio.to_thread(trial, port, proxy)


def count_successes(timeout: float, round_trip: float, tls: Path | None) -> str:
    def trial(port: int, proxy: int) -> Outcome:
        with started(timeout, port, proxy, tls) as cluster:
            has_written = not any(answer["fails"] for answer in cluster.ask(failover.ONE_WRITE))
            return all(cluster.ask("connected")), has_written

    async def trials() -> list[Outcome]:
        return await asyncio.gather(*(through_proxies(trial, round_trip) for _ in range(TRIALS)))

    return " / ".join(str(sum(column)) for column in zip(*asyncio.run(trials()), strict=True))


def measure_network(timeout: float) -> str:
    with TemporaryDirectory() as folder:
        command = [sys.executable, str(ROOT / "raft-ffi/tests/c/certificates.py"), folder]
        subprocess.run(command, check=True, capture_output=True)
        rows = [
            [name, *(count_successes(timeout, it * timeout, tls) for it in ROUND_TRIPS)]
            for name, tls in (("without TLS", None), ("with TLS", Path(folder)))
        ]
    title = f"connected / written in {TRIALS} trials; round trip in timeouts"
    return grid([title, *map(str, ROUND_TRIPS)], rows)


PARTS = {"loss": measure_loss, "faults": measure_faults, "network": measure_network}


def main(parts: list[str], timeouts: list[str]) -> None:
    if not set(parts) <= set(PARTS):
        raise SystemExit(__doc__)
    build(["slow-syncs"])
    for part in parts or PARTS:
        for timeout in map(float, timeouts or TIMEOUTS):
            print(f"\n{part}, with a timeout of {timeout:g} s\n", flush=True)
            print(PARTS[part](timeout), flush=True)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--member"]:
        member(json.loads(sys.argv[2]), int(sys.argv[3]), sys.argv[4], int(sys.argv[5]))
    else:
        main(sys.argv[1:2], sys.argv[2:])
