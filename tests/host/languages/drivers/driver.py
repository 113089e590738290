"""Runs the test scripts through Python's blocking or asyncio API: see ../README.md."""

import asyncio
import inspect
import sys
import threading
from datetime import timedelta
from pathlib import Path
from typing import Any

import raftcore
import raftcore.aio

KINDS: dict[type[Exception], str] = {
    raftcore.NotAccepted: "not_accepted",
    raftcore.OutcomeUnknown: "unknown",
    raftcore.StoppedError: "cannot_continue",
    raftcore.Rejected: "rejected",
    raftcore.UsageError: "misuse",
}


class Register(raftcore.StateMachine):
    value = ""
    version = 1

    def __init__(self, machine_version: int = 1, machine_digest: str | None = None) -> None:
        self.supported, self.digest = machine_version, machine_digest

    def apply(self, command: str, at: raftcore.At) -> int:
        if command == "reject":
            raise raftcore.Rejected("refused")
        if command == "fail":
            raise OSError("on purpose")
        if command == "term":
            command = f"term:{at.term}"
        if command == "version":
            command = f"version:{self.version}"
        if command == "supported":
            command = f"supported:{self.supported}"
        self.value = f"due:{int(at.time * 1000) + 50}" if command == "timer" else command
        return at.index

    def next_deadline(self) -> float | None:
        return int(self.value[4:]) / 1000 if self.value.startswith("due:") else None

    def on_deadline(self, at: raftcore.At) -> None:
        self.value = "early" if at.time < (self.next_deadline() or 0) else f"fired:{at.index}"

    def machine_version(self) -> int:
        return self.supported

    def on_version(self, version: int) -> None:
        self.version = version

    def state_digest(self) -> bytes | None:
        return None if self.digest is None else self.digest.encode()

    def save(self) -> str:
        return self.value

    def restore(self, snapshot: str) -> None:
        self.value = snapshot


def members_of(text: str) -> dict[int, str]:
    members = (member.partition("@") for member in text.split(","))
    return {int(host): address for host, _, address in members}


def options_of(words: list[str]) -> dict[str, Any]:
    options: dict[str, Any] = {"members": {}}
    tls = {}
    for name, _, value in (word.partition("=") for word in words):
        if name == "members":
            options[name] |= members_of(value)
        elif name == "preferred_leaders":
            options.setdefault(name, []).append(int(value))
        elif name == "on_event":
            options[name] = lambda event: sys.stderr.write(f"event: {event}\n")
        elif name.startswith("tls_"):
            tls[name.removeprefix("tls_")] = value
        elif name.startswith(("allow_", "balance_", "control", "single_", "snapshots_")):
            options[name] = value == "1"
        elif name.endswith("_ms"):
            options[name.removesuffix("_ms")] = int(value) / 1000
        else:
            options[name] = int(value) if value.isdigit() else value
    return options | {"tls": raftcore.Tls(**tls) if tls else None}


def fields(value: Any) -> str:
    """Formats the fields of a value, with the names and the enum numbers of the C API."""
    words = []
    for name in value.__match_args__:
        field = getattr(value, name)
        if field is None:
            field = {"leader": 0, "failed_command": 0, "stopped": "", "health": ""}.get(name, -1)
        elif isinstance(field, tuple):
            field = ",".join(str(getattr(item, "host", item)) for item in field)
        elif isinstance(field, bytes):
            field = field.decode()
        elif isinstance(field, timedelta):
            field //= timedelta(milliseconds=1)
        key = {"member": "number", "last_contact": "last_contact_ms"}.get(name, name)
        words.append(f"{key}={int(field) if isinstance(field, bool) else field}")
    return " ".join(words)


async def done(result: Any) -> Any:
    """Returns the result of an API call, and awaits it first if the call is asynchronous."""
    return await result if inspect.isawaitable(result) else result


def restore_backup(file: str, folder: str, id: str, members: str) -> object:
    restore = raftcore.aio.restore_backup if sys.argv[1] == "asyncio" else raftcore.restore_backup
    return restore(file, folder, id=int(id), members=members_of(members))


def inspect_survivor(folder: str, file: str) -> str:
    report = raftcore.inspect_survivor(folder)
    Path(file).write_text(report)
    return report


def recover_survivor(folder: str, *files: str) -> list[raftcore.Recovered]:
    return raftcore.recover_survivor(folder, [Path(file).read_text() for file in files])


class Slot:
    host: Any
    group: Any
    groups: dict[int, Any]
    leading: object
    session: Any
    # The number of commands sent in the client session. This program counts them itself, because
    # the Python API exposes a command's sequence number only after an error.
    commands = 0

    async def open(self, path: str, options: dict[str, Any]) -> None:
        own = {name: options.pop(name) for name in [*options] if name.startswith("machine_")}
        if sys.argv[1] == "asyncio":
            self.host = await raftcore.aio.Host(path, **options).__aenter__()
        else:
            self.host = raftcore.Host(path, **options)
        self.group = await done(self.host.group(Register(**own)))
        self.groups = {1: self.group}

    async def open_many(self, words: list[str]) -> None:
        wanted = [word.partition(":") for word in words]
        machines = {int(id): Register() for id, _, _ in wanted}
        members = {int(id): members_of(own) for id, _, own in wanted if own}
        self.groups |= await done(self.host.groups(machines, members=members))

    def lead(self) -> None:
        host = self.group.status().host

        def say(verb: str, term: int) -> None:
            sys.stderr.write(f"host {host} {verb} its task in term {term}\n")

        def in_thread(term: int, stop: threading.Event) -> None:
            say("starts", term)
            stop.wait()
            say("stops", term)

        async def in_task(term: int) -> None:
            say("starts", term)
            try:
                await asyncio.Event().wait()
            finally:
                say("stops", term)

        if sys.argv[1] == "asyncio":
            self.leading = asyncio.create_task(self.group.lead(in_task))
        else:
            self.leading = self.group.lead(in_thread)

    async def run(self, call: str, ms: int, words: list[str]) -> object:
        timeout = ms / 1000 or None
        arguments = [int(word) if word.isdigit() else word for word in words]
        result: object = None
        match call:
            case "open":
                await self.open(words[0], options_of(words[1:]))
            case "open_many":
                await self.open_many(words)
            case "use":
                self.group = self.groups[int(words[0])]
            case "lead":
                self.lead()
            case "index":
                result = self.group.index()
            case "status_json":
                result = self.group.status().to_json()
            case "close_group" | "delete":
                await done(getattr(self.group, call.removesuffix("_group"))(timeout=timeout))
            case "delete_group":
                await done(self.host.delete_group(int(words[0]), timeout=timeout))
            case "stored_groups":
                result = ",".join(map(str, self.host.stored_groups()))
            case "address":
                result = self.host.address
            case "close" | "metrics":
                result = await done(getattr(self.host, call)())
            case "metric_values":
                result = fields(self.host.metric_values())
            case "recover_lost_quorum":
                result = " ".join(map(fields, raftcore.recover_lost_quorum(words)))
            case "restore_backup":
                result = fields(await done(restore_backup(*words)))
            case "inspect_survivor":
                result = inspect_survivor(*words)
            case "recover_survivor":
                result = " ".join(map(fields, recover_survivor(*words)))
            case "verify":
                result = fields(await done(self.group.verify(timeout=timeout)))
            case "local" if words[1] == "backup":
                local = self.group.local(arguments[0])
                result = await done(local.backup(words[2], timeout=timeout))
            case "status":
                result = fields(self.group.status())
            case "member":
                members = self.group.status().members
                result = " ".join(fields(it) for it in members if it.host == arguments[0])
            case "read" | "read_fn" | "local":
                group = self.group.local(arguments[0]) if call == "local" else self.group
                result = await done(group.read(lambda it: it.value, timeout=timeout))
            case "open_session":
                self.session = await done(self.group.session(timeout=timeout))
            case "session_propose":
                self.commands += 1
                answer = await done(self.session.propose(*arguments))
                result = f"number={self.commands} answer={answer}"
            case "session_repeat":
                result = await done(self.session.repeat(*arguments))
            case _:
                result = await done(getattr(self.group, call)(*arguments, timeout=timeout))
        return "" if result is None else result


async def main() -> None:
    slots = [Slot() for _ in range(8)]
    # Read in a thread, so that asyncio tasks keep running while waiting for input.
    while line := await asyncio.to_thread(sys.stdin.readline):
        call, slot, timeout, *words = line.split()
        try:
            answer = f"ok {await slots[int(slot)].run(call, int(timeout), words)}"
        except tuple(KINDS) as error:
            is_reused = isinstance(error, raftcore.UsageError) and error.is_request_id_reused
            answer = f"{KINDS[type(error)]}{' request_id_reused' if is_reused else ''} {error}"
        print(answer.replace("\n", " "), flush=True)


asyncio.run(main())
