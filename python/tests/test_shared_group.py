"""`share` and `connect` with a real host: values, errors, the socket, forks and bad clients."""

import asyncio
import os
import random
import select
import signal
import socket
import string
import sys
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, make_dataclass
from decimal import Decimal
from pathlib import Path

import pytest
from conftest import Gated, free_addresses, processes

import raftcore as raft
from raftcore import aio
from raftcore._host.sharing import calls, owner, server, wire
from raftcore.codecs import MsgspecCodec
from raftcore.sqlite import Database


@dataclass(frozen=True)
class Pay:
    amount: Decimal
    tags: frozenset[str] = frozenset("abc")


CODEC = MsgspecCodec(Pay)


class Machine(Gated, codec=CODEC):
    def __init__(self):
        super().__init__()
        self.has_begun = threading.Event()

    def apply(self, command, at):
        self.has_begun.set()
        super().apply(command, at)
        return object() if command == "odd" else command

    def since(self, start=0):
        return self.jobs[start:]

    def twice(self):
        return [self.jobs, self.jobs]

    def fail(self, name):
        raise {"key": KeyError("tea"), "exit": SystemExit("\udc80")}[name]


class Awaited:
    """Lets a test use a connection for asyncio like a blocking one."""

    def __init__(self, connection):
        self._connection = connection

    def local(self, *arguments):
        return Awaited(self._connection.local(*arguments))

    def __getattr__(self, name):
        method = getattr(self._connection, name)
        return lambda *arguments, **named: asyncio.run(method(*arguments, **named))


def connect(kind, path, **options):
    if kind == "blocking":
        return closing(raft.connect(path, **options))
    return closing(Awaited(aio.connect(path, **options)))


def count_calls(handle):
    """The number of calls that are in progress in the owner."""
    return sum(len(peer._running) for peer in handle._server._peers.all.copy())


def wait_for_calls(handle, count):
    processes.wait_until("the calls", lambda: count_calls(handle) >= count)


def host_at(path, kind=raft.Host):
    members = free_addresses(1)
    return kind(path.parent / "data", id=1, members=members, first_start="found", timeout=120)


@contextmanager
def sharing(machine, path):
    with host_at(path) as host:
        group = host.group(machine)
        with raft.share(group, path):
            yield group


@pytest.fixture
def shared(socket_path):
    with sharing(Machine(), socket_path) as group:
        yield group


@pytest.fixture(params=["blocking", "asyncio"])
def kind(request):
    return request.param


@pytest.fixture
def client(kind, socket_path, monkeypatch):
    monkeypatch.setattr(calls, "GRACE_SECONDS", 120)
    with connect(kind, socket_path, codec=CODEC, timeout=120) as connection:
        yield connection


def test_values_arrive_unchanged(shared, client):
    values = [None, b"", b"\xc1py1", (1, {2}), {3: [2**70]}, Pay(Decimal("1.50")), bytes(4 << 20)]
    assert [client.propose(value) for value in values] == values
    assert client.read("since", 1) == client.read("since", start=1) == values[1:]


def test_read_copies_a_list_that_its_result_has_twice_as_in_the_owner(shared, client):
    for first, second in (client.read("twice"), shared.read(Machine.twice)):
        assert first is not second


def test_command_with_a_timeout_of_zero_is_proposed_as_in_the_owner(shared, client, monkeypatch):
    monkeypatch.setattr(wire, "GRACE_SECONDS", 120)
    client.propose("first")
    try:
        client.propose("at once", timeout=0)
    except (raft.NotAccepted, raft.OutcomeUnknown) as error:  # The host's own timeout may pass.
        assert "before the owner could propose" not in str(error)


def test_request_id_is_common_to_owner_and_client(shared, client):
    id = uuid.UUID(int=7)
    command = [Pay(Decimal(1)), Pay(Decimal(1), frozenset(string.printable))] * 2
    assert shared.propose_once(id, command) == client.propose_once(id, command)
    assert client.read("since") == [command]


@pytest.mark.parametrize(
    "call",
    [
        lambda it: it.propose(["refuse", Pay(Decimal(2))]),
        lambda it: it.propose("odd"),
        lambda it: it.propose(object()),
        lambda it: it.propose(Pay("not a number")),
        lambda it: it.propose(bytes(5 << 20)),
        lambda it: it.propose(1, timeout="1"),
        lambda it: it.propose(1, timeout=-1),
        lambda it: it.propose_once(None, 1),
        lambda it: it.propose_once("", 1),
        lambda it: [it.propose_once("id", number) for number in (1, 2)],
    ],
)
def test_errors_equal_those_of_the_owner(shared, client, call):
    with pytest.raises((raft.RaftError, TypeError, ValueError)) as direct:
        call(shared)
    with pytest.raises(direct.type) as remote:
        call(client)
    assert (remote.value.args, vars(remote.value)) == (direct.value.args, vars(direct.value))


def test_failing_command_is_unknown_and_later_calls_are_stopped(shared, client):
    with pytest.raises(raft.OutcomeUnknown):
        client.propose_once("id", "fail")
    with pytest.raises(raft.StoppedError) as stopped:
        client.propose(1)
    assert "ZeroDivisionError" in str(stopped.value.__cause__)


def test_client_without_codec_learns_that_its_command_was_applied(socket_path):
    class Paying(Machine):
        def apply(self, command, at):
            return Pay(Decimal(command))

    error = pytest.raises(TypeError, match=r"was applied, but .* codec")
    with sharing(Paying(), socket_path), raft.connect(socket_path, timeout=120) as client, error:
        client.propose(1)


def test_client_with_older_classes_is_told_so(shared, socket_path):
    shared.propose(Pay(Decimal(1), frozenset("a")))
    older = MsgspecCodec(make_dataclass("Pay", [("amount", Decimal)]))
    error = pytest.raises(TypeError, match=r"no field `tags`: restart .* same classes")
    with raft.connect(socket_path, codec=older, timeout=120) as client, error:
        client.read("since")


def test_calls_work_without_poll_as_under_eventlet(shared, client, monkeypatch):
    monkeypatch.delattr(select, "poll")
    values = [1, bytes(4 << 20), 2]
    assert [client.propose(value) for value in values] == values


def test_wrong_reads_name_their_cause(shared, client, socket_path):
    for name in ("apply", "save", "restore", "on_deadline", "_raftcore_apply", "__init__", "jobs"):
        with pytest.raises(raft.UsageError, match=name):
            client.read(name)
    with pytest.raises(TypeError, match="lambda or function cannot be sent"):
        client.read(lambda machine: machine.jobs)
    with pytest.raises(RuntimeError, match="KeyError: 'tea'"):
        client.read("fail", "key")
    with pytest.raises(RuntimeError, match="SystemExit"):
        client.read("fail", "exit")
    with raft.connect(socket_path) as blocking, pytest.raises(raft.ReentryError):
        shared.read(lambda _: blocking.read("since"))


def test_wrong_calls_of_replicated_methods_stop_no_member(socket_path, client):
    class Doubler(raft.ReplicatedObject):
        @raft.replicated
        def double(self, number):
            return 2 * number

    with sharing(Doubler(), socket_path):
        for command in (1, "double", ("dbl", [1], {}), ("double", [], {}), ("double", 1, {})):
            with pytest.raises((TypeError, raft.UsageError)):
                client.propose(command)
        with pytest.raises(raft.UsageError, match="call propose"):
            client.read("double", 1)
        assert client.propose(("double", [2], {})) == 4
        with pytest.raises(TypeError):
            client.propose(("double", [2], []))


def test_database_can_be_read_but_not_closed(socket_path, client):
    class Table(Database):
        migrations = ("CREATE TABLE t (n)",)

        def apply(self, command, at):
            self.db.execute("INSERT INTO t VALUES (?)", [command])

        def rows(self):
            return self.db.execute("SELECT n FROM t").fetchall()

    with Table(socket_path.parent / "db") as table, sharing(table, socket_path):
        with pytest.raises(raft.UsageError):
            client.read("close")
        client.propose(7)
        assert client.read("rows") == [(7,)]


def test_call_before_the_group_is_founded_waits_and_names_the_silent_host(socket_path, client):
    with raft.Host(socket_path.parent / "data", id=1, members=free_addresses(2)) as host:
        group = host.group(Machine())
        with raft.share(group, socket_path), pytest.raises(raft.NotAccepted) as refusal:
            client.propose(1, timeout=0.3)
    assert refusal.value.silent == (2,)


def test_threads_get_their_own_results(shared, client):
    with ThreadPoolExecutor(8) as pool:
        assert list(pool.map(client.propose, range(200))) == list(range(200))


def test_tasks_get_their_own_results_after_a_cancellation_and_in_a_new_loop(socket_path):
    client = aio.connect(socket_path, timeout=120)

    async def main(path):
        async with host_at(path, aio.Host) as host:
            with raft.share(await host.group(machine := Machine()), socket_path):
                held = asyncio.create_task(client.propose("held"))
                await asyncio.to_thread(machine.has_begun.wait, 120)
                held.cancel()
                machine.may_return.set()
                values = [*range(100), bytes(1 << 20)]
                assert await asyncio.gather(*map(client.propose, values)) == values

    for name in "ab":
        asyncio.run(main(socket_path.parent / name / "sock"))
    asyncio.run(client.close())


def test_closing_owner_answers_the_call_in_progress(socket_path, client, monkeypatch):
    monkeypatch.setattr(owner, "CLOSE_SECONDS", 120)
    with host_at(socket_path) as host, ThreadPoolExecutor() as pool:
        first = raft.share(group := host.group(machine := Machine()), socket_path)
        held = pool.submit(client.propose, "held")
        assert machine.has_begun.wait(120)
        pool.submit(first.close)
        processes.wait_until("the socket's removal", lambda: not socket_path.exists())
        later = pool.submit(client.propose, "later")
        machine.may_return.set()
        with raft.share(group, socket_path):
            assert (held.result(), later.result()) == ("held", "later")


def test_owners_that_close_under_load_fail_no_call(socket_path, client, monkeypatch):
    monkeypatch.setattr(owner, "CLOSE_SECONDS", 120)
    with host_at(socket_path) as host, ThreadPoolExecutor(4) as pool:
        group = host.group(machine := Machine())
        writes = [pool.submit(client.propose, number) for number in range(100)]
        for write in writes:
            if not write.done():
                with raft.share(group, socket_path):
                    write.result()
    assert [write.result() for write in writes] == list(range(100))
    assert sorted(machine.jobs) == list(range(100))


def test_owner_whose_host_is_closed_counts_as_absent(socket_path, client):
    with host_at(socket_path) as host, raft.share(host.group(Machine()), socket_path):
        host.close()
        with pytest.raises(raft.NotAccepted, match="no answer at"):
            client.propose(1, timeout=0.1)


def test_one_of_many_new_owners_replaces_a_dead_socket(socket_path, client):
    with socket.socket(socket.AF_UNIX) as dead:
        dead.bind(str(socket_path))
    with host_at(socket_path) as host, ThreadPoolExecutor(8) as pool:
        group = host.group(Machine())
        tries = [pool.submit(raft.share, group, socket_path) for _ in range(8)]
        (winner,) = (it for it in tries if not isinstance(it.exception(), raft.StoppedError))
        with winner.result():
            assert socket_path.stat().st_mode & 0o777 == 0o600
            assert client.propose(1) == 1


def test_unusable_paths_and_platforms_are_refused(shared, socket_path, monkeypatch):
    with pytest.raises(raft.StoppedError, match="in use"):
        raft.share(shared, socket_path)
    (file := socket_path.with_name("file")).write_text("kept")
    with pytest.raises(raft.UsageError, match="not a socket"):
        raft.share(shared, file)
    assert file.read_text() == "kept"
    for call in (raft.connect, aio.connect, lambda path: raft.share(shared, path)):
        with pytest.raises(raft.UsageError, match="too long"):
            call(socket_path.with_name("x" * 108))
        with monkeypatch.context() as patch, pytest.raises(raft.UsageError, match="Windows"):
            patch.setattr(sys, "platform", "win32")
            call(socket_path)


def test_locked_folder_points_to_the_guide(shared, socket_path):
    page = "docs/src/host-workers.md"
    title = (Path(__file__).parents[2] / page).read_text().splitlines()[0].removeprefix("# ")
    with pytest.raises(raft.StoppedError, match=f"open elsewhere.*{title}.*{page}"):
        host_at(socket_path)


def test_bad_clients_disturb_no_other(shared, client, socket_path):
    client.propose(bytes(1 << 20))
    unread = wire.frame(("read", "since", wire.encode_value(((), {}), None), 120))
    inputs = [b"", unread, unread[:-1], wire.frame(()), wire.frame((1, 2, 3, 4)), bytes(8)]
    with ExitStack() as hanging:
        for data in [*inputs, random.Random(1).randbytes(99)]:
            for _ in range(2):
                link = hanging.enter_context(socket.socket(socket.AF_UNIX))
                link.connect(str(socket_path))
                link.recv(99)
                link.sendall(data)
            link.close()
        with pytest.raises(raft.UsageError, match="limit"):
            client.propose(bytes(wire.MAX_REQUEST_BYTES))
        assert client.propose(1) == 1
        assert client.read("since", 1) == [1]


def test_idle_clients_make_room_and_busy_ones_take_turns(shared, client, socket_path, monkeypatch):
    monkeypatch.setattr(server, "MAX_LINKS", 4)
    with ExitStack() as idle, ThreadPoolExecutor(12) as pool:
        links = [idle.enter_context(socket.socket(socket.AF_UNIX)) for _ in range(4)]
        for link in links:
            link.settimeout(120)
            link.connect(str(socket_path))
            link.recv(99)
        assert list(pool.map(client.propose, range(100))) == list(range(100))
        assert [link.recv(99) for link in links] == [b""] * 4
    assert sorted(client.read("since")) == list(range(100))


def test_parser_waits_for_a_whole_frame_and_refuses_garbage():
    chance = random.Random(1)
    for _ in range(3000):
        message = ("propose", None, chance.randbytes(chance.randrange(9)), chance.random())
        data = bytearray(wire.frame(message))
        both = data + data
        assert [wire.take(both, 99) for _ in range(3)] == [message, message, None]
        assert wire.take(data[: chance.randrange(len(data))], 99) is None
        for _ in range(chance.randint(1, 3)):
            data[chance.randrange(len(data))] = chance.randrange(256)
        with suppress(raft.DecodeError):
            assert isinstance(wire.take(data, 99), tuple | None)


FORKING_OWNER = """
import asyncio, os, sys, raftcore, raftcore.aio
class Echo(raftcore.ReplicatedObject):
    def apply(self, command, at):
        return command
host = raftcore.Host("forking", id=1, members={1: sys.argv[2]}, first_start="found")
sharing = raftcore.share(host.group(Echo()), sys.argv[1])
if sys.argv[3] == "blocking":
    client = raftcore.connect(sys.argv[1], timeout=120)
    def propose(commands):
        return list(map(client.propose, commands))
else:
    client = raftcore.aio.connect(sys.argv[1], timeout=120)
    async def gather(commands):
        return await asyncio.gather(*map(client.propose, commands))
    def propose(commands):
        return asyncio.run(gather(commands))
propose([0])
input()
if os.fork() == 0:
    sharing.close()
commands = [(os.getpid(), n) for n in range(5)]
if all(propose(commands) == commands for _ in range(10)):
    os.write(1, b"right\\n")
sys.stdin.read()
"""


def test_forked_child_uses_the_connection_and_keeps_no_dead_owner_alive(socket_path, client, kind):
    command = (sys.executable, "-c", FORKING_OWNER, socket_path, free_addresses(1)[1], kind)
    with processes.Process(*command, folder=socket_path.parent) as parent:
        client.propose(1)
        assert (parent.ask("fork"), parent.read_line()) == ("right", "right")
        parent.kill()
        parent.wait()
        with sharing(Machine(), socket_path):
            assert client.propose(2) == 2


PAUSED_OWNER = """
import sys, raftcore
class Log(raftcore.ReplicatedObject):
    commands = ()
    def apply(self, command, at):
        self.commands += (command,)
host = raftcore.Host("paused", id=1, members={1: sys.argv[2]}, first_start="found", timeout=120)
group = host.group(Log())
with raftcore.share(group, sys.argv[1]):
    input()
print(group.read(lambda log: log.commands), flush=True)
"""


@pytest.mark.parametrize("is_socket_copied", [False, True])
def test_paused_owner_drops_a_command_whose_client_gave_up(socket_path, is_socket_copied, kind):
    command = (sys.executable, "-c", PAUSED_OWNER, socket_path, free_addresses(1)[1])
    with ExitStack() as stack:
        paused = stack.enter_context(processes.Process(*command, folder=socket_path.parent))
        client = stack.enter_context(connect(kind, socket_path, timeout=120))
        client.propose("first")
        if is_socket_copied:  # as in a forked child
            links = vars(client).get("_connection", client)._client.links
            stack.enter_context(links._idle[0].socket.dup())
        paused.send_signal(signal.SIGSTOP)
        os.waitpid(paused.pid, os.WUNTRACED)
        with pytest.raises(raft.OutcomeUnknown):
            client.propose_once("id", "expired", timeout=1)
        paused.send_signal(signal.SIGCONT)
        assert paused.ask("close") == "('first',)"
