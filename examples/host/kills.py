#!/usr/bin/env python3
"""Kills members of the job queue in rounds, and looks for lost jobs.

usage: kills.py [--rounds N] [--seed S] [--failover] [--tls AUTHORITY CERTIFICATE KEY]
                COMMAND... [-- COMMAND... [-- COMMAND...]]

COMMAND starts the job queue example, in any language; the member's id is appended as an argument.
Three members run in a new directory. If several commands are given, they are assigned to the
members in rotation. In each round some or all members are killed with SIGKILL while clients push
and pop, and are then restarted. At the end, every acknowledged job must still be in the queue,
unless a pop returned it or may have taken it without responding. No member may exit by itself. With
--tls the three file names are passed after the id, and each member must complete a TLS handshake.
With --failover each member is then killed once more, and the longest wait for a push is printed.
"""

import argparse
import random
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

MEMBERS = (1, 2, 3)
# Queue member N listens on this port plus N.
BASE_PORT = 7100
# The seconds that a member may take to respond, which allows for an election or two.
PATIENCE = 60


class Member:
    """A queue member's process and the client that talks to it, one command at a time."""

    def __init__(self, number: int, command: list[str], folder: Path, log: "Log") -> None:
        self.number, self.command, self.folder, self.log = number, command, folder, log
        self.process: subprocess.Popen[str] | None = None
        self.start()

    def start(self) -> None:
        with (self.folder / f"log-{self.number}").open("ab") as errors:
            self.process = subprocess.Popen(
                self.command, cwd=self.folder, text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors)

    def has_ended(self) -> bool:
        assert self.process
        return self.process.poll() is not None

    def kill(self) -> None:
        assert self.process
        if (code := self.process.poll()) is not None:
            said = (self.folder / f"log-{self.number}").read_text(errors="replace").splitlines()
            self.log.errors.append(
                f"member {self.number} ended by itself with {code}: {''.join(said[-1:])}")
        self.process.kill()
        self.process.wait()

    def check_tls(self, authority: str, certificate: str, key: str) -> None:
        """Records an error unless the member presents a valid certificate."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(authority)
        context.load_cert_chain(certificate, key)
        try:
            with socket.create_connection(("127.0.0.1", BASE_PORT + self.number), PATIENCE) as raw:
                context.wrap_socket(raw, server_hostname="127.0.0.1").close()
        except OSError as error:
            self.log.errors.append(f"member {self.number} does not speak TLS: {error}")

    def ask(self, command: str) -> list[str] | None:
        """The lines of the response, or None if the process was killed."""
        assert self.process and self.process.stdin and self.process.stdout
        try:
            self.process.stdin.write(command + "\n")
            self.process.stdin.flush()
        except OSError:
            return None
        lines: list[str] = []
        while line := self.process.stdout.readline():
            lines.append(line.rstrip("\n"))
            # The response to `list` ends with an empty line.
            if command != "list" or not lines[-1]:
                return lines if line.endswith("\n") else None
        return None

    def work(self, stop: threading.Event, seed: int) -> None:
        """Pushes jobs and occasionally pops one, until `stop` is set or the member is killed."""
        choose = random.Random(seed)
        while not stop.is_set():
            if choose.random() < 0.05:
                answer = self.ask("pop")
                self.log.popped(answer[0] if answer else None)
            else:
                job = f"job-{self.number}-{choose.getrandbits(40):x}"
                answer = self.ask(f"push {job}")
                self.log.pushed(job, answer[0] if answer else None)
            if answer is None:
                return


class Log:
    """The results that the clients have seen."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.jobs: dict[int, str] = {}
        self.taken: dict[int, str] = {}
        self.unknown_pops = 0
        self.errors: list[str] = []

    def pushed(self, job: str, answer: str | None) -> None:
        with self.lock:
            if answer and answer.isdecimal():
                if int(answer) in self.jobs:
                    self.errors.append(f"two jobs have number {answer}")
                self.jobs[int(answer)] = job

    def popped(self, answer: str | None) -> None:
        number, _, job = (answer or "").partition(" ")
        with self.lock:
            if number.isdecimal():
                if int(number) in self.taken:
                    self.errors.append(f"job {number} was returned twice")
                self.taken[int(number)] = job
            elif answer is None or "unknown" in answer:
                self.unknown_pops += 1

    def check(self, listed: dict[int, str]) -> None:
        left = {number: job for number, job in self.jobs.items() if number not in self.taken}
        missing = [number for number in left if number not in listed]
        wrong = [number for number in left if listed.get(number, left[number]) != left[number]]
        both = [number for number in self.taken if number in listed]
        if len(missing) > self.unknown_pops:
            self.errors.append(
                f"{len(missing)} jobs are missing, but only {self.unknown_pops} pops had no known "
                f"outcome: {missing[:10]}")
        if wrong or both:
            self.errors.append(f"altered jobs: {wrong[:10]}; popped jobs still in the queue: "
                               f"{both[:10]}")


class Ended(Exception):
    """A member has ended without being killed. `Member.kill` reports why."""


def check_running(members: list[Member]) -> None:
    if any(member.has_ended() for member in members):
        raise Ended


def list_jobs(members: list[Member]) -> dict[int, str] | None:
    """The jobs in the queue by number, or None if the group does not answer."""
    end = time.monotonic() + PATIENCE
    while time.monotonic() < end:
        check_running(members)
        answer = members[0].ask("list")
        if answer and not answer[-1]:
            pairs = (line.split(" ", 1) for line in answer if line[:1].isdecimal())
            return {int(number): job for number, job in pairs}
    return None


def run_round(members: list[Member], log: Log, choose: random.Random) -> None:
    """Lets the clients work, kills some members, and starts them again."""
    stop = threading.Event()
    before = len(log.jobs)
    clients = [
        threading.Thread(target=member.work, args=(stop, choose.getrandbits(32)))
        for member in members]
    for client in clients:
        client.start()
    end = time.monotonic() + PATIENCE
    while len(log.jobs) < before + 20 and time.monotonic() < end:
        check_running(members)
        time.sleep(0.01)
    if len(log.jobs) < before + 20:
        log.errors.append(f"no progress for {PATIENCE} seconds")
    time.sleep(choose.random() * 0.2)
    killed = choose.sample(members, choose.choice([1, 1, 2, 3, 3]))
    for member in killed:
        member.kill()
    stop.set()
    for client in clients:
        client.join()
    for member in killed:
        member.start()


def time_failover(members: list[Member], log: Log) -> float:
    """Kills each member in turn, so that the leader is among them. Returns the longest time from a
    kill until another member has acknowledged a push, in seconds."""
    longest = 0.0
    for victim, survivor in zip(members, members[1:] + members[:1], strict=True):
        # A member that answers has caught up, so the two others are a majority.
        for member in members:
            member.ask("list")
        job = f"job-after-the-kill-of-{victim.number}"
        began = time.monotonic()
        victim.kill()
        answer = survivor.ask(f"push {job}")
        longest = max(longest, time.monotonic() - began)
        if answer and answer[0].isdecimal():
            log.pushed(job, answer[0])
        else:
            log.errors.append(f"a push failed after the kill of member {victim.number}: {answer}")
        victim.start()
    return longest


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=100)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30))
    parser.add_argument("--failover", action="store_true")
    parser.add_argument("--tls", nargs=3, type=Path, default=[])
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    choose = random.Random(options.seed)
    commands: list[list[str]] = [[]]
    for word in options.command:
        if word == "--":
            commands.append([])
        else:
            # Make paths absolute, because the members run in a new directory. Do not resolve
            # symlinks: a program may depend on the path by which it is started.
            commands[-1].append(str(Path(word).absolute()) if Path(word).exists() else word)
    folder = Path(tempfile.mkdtemp(prefix="queue-"))
    log = Log()
    tls = [str(path.absolute()) for path in options.tls]
    members = [
        Member(number, [*commands[number % len(commands)], str(number), *tls], folder, log)
        for number in MEMBERS]
    is_interrupted = False
    try:
        for _ in range(options.rounds):
            run_round(members, log, choose)
            if log.errors:
                break
        if options.failover and not log.errors:
            seconds = time_failover(members, log)
            print(f"from a kill of the leader to the next acknowledged push: {seconds:.2f} s")
        if (listed := list_jobs(members)) is None:
            log.errors.append(f"no answer to `list` for {PATIENCE} seconds")
        else:
            log.check(listed)
        for member in members if tls else []:
            # Once a member has answered a request, it is known to be listening for TLS connections.
            member.ask("list")
            member.check_tls(*tls)
    except Ended:
        pass
    except KeyboardInterrupt:
        is_interrupted = True
    finally:
        for member in members:
            member.kill()
        if is_interrupted or not log.errors:
            shutil.rmtree(folder)
    if is_interrupted:
        print("interrupted: the members are stopped")
        return 130
    for error in log.errors:
        print(f"seed {options.seed}, {folder}: {error}")
    if not log.errors:
        print(f"{options.rounds} rounds, {len(log.jobs)} jobs pushed, {len(log.taken)} returned, "
              f"{log.unknown_pops} pops of unknown outcome: nothing was lost")
    return bool(log.errors)


if __name__ == "__main__":
    sys.exit(main())
