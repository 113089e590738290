"""The outcome that `connect` and `aio.connect` report when a mock owner fails at a chosen step."""

import asyncio
import errno
import re
import signal
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from conftest import Gated, free_addresses

import raftcore as raft
from raftcore import NotAccepted, OutcomeUnknown, Rejected, StoppedError, UsageError, aio
from raftcore._host.sharing import calls, sockets, wire

PROPOSE, ONCE, READ = ("propose", 1), ("propose_once", "id", 1), ("read", "count")
WAIT, STATUS, UPGRADE = ("wait_for_newer", 0), ("status",), ("upgrade",)
LARGE = ("propose", bytes(4 << 20))
REUSED = UsageError()
REUSED.is_request_id_reused = True
CLOSED = "this process cannot continue: the host is closed"
FAILED = f"this process cannot continue: the state machine failed: KeyError: {CLOSED}"


def of_0_1_9(error):
    """The description of an error that an owner of 0.1.9 sends."""
    return type(error).__name__, str(error), None, {}


@pytest.fixture(params=["takes batches", "is 0.1.9"])
def owners(socket_path, monkeypatch, request):
    """Plays one step with each connection. A step can move the client's clock past its timeout."""
    clock = SimpleNamespace(lead=0, monotonic=lambda: time.monotonic() + clock.lead)
    monkeypatch.setattr(calls, "time", clock)

    def tell_time(link):
        reply = None, wire.encode_value(time.monotonic(), None)
        if request.param == "is 0.1.9":
            reply = of_0_1_9(raft.DecodeError("a shared group has no call 'clock'")), b""
        link.sendall(wire.frame((*reply, 0)))

    def play(link, step):
        if step == "dies unready":
            return
        link.sendall(b"220 another program" if step == "is foreign" else wire.frame(wire.GREETING))
        if (received := link.recv(999)) == wire.frame(wire.CLOCK_REQUEST):
            tell_time(link)
            received = link.recv(999)
        if step in ("dies for good", "hangs"):
            clock.lead = 999
        link.shutdown(socket.SHUT_RD)
        if step == "hangs":
            link.sendall(b"\0")
            return link.dup()
        if step == "is interrupted":
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
            return link.dup()
        if step == "answers" or isinstance(step, Exception | tuple):
            error = None if step == "answers" else step
            if isinstance(step, Exception):
                error = wire.describe_error(step)
            number, call = None, wire.take(bytearray(received), None)
            if isinstance(call[0], float):
                ((number, call),) = call[1].items()
            reply = error, b"7" if call[4:] else b"result"
            link.sendall(wire.frame((*reply, *call[4:]) if number is None else ((number, reply),)))

    def accept(listener, step):
        with listener.accept()[0] as link, suppress(BrokenPipeError, ConnectionResetError):
            return play(link, step)

    @contextmanager
    def playing(*steps):
        with socket.socket(socket.AF_UNIX) as listener, ThreadPoolExecutor(1) as pool:
            listener.settimeout(120)
            listener.bind(str(socket_path))
            listener.listen()
            played = [pool.submit(accept, listener, step) for step in steps]
            yield
            for kept in filter(None, (it.result() for it in played)):
                kept.close()
            assert not sockets.poller(listener)(0), "the client made a further attempt"

    return playing


def blocking(path, name, *arguments, timeout=120):
    with raft.connect(path, timeout=timeout) as client:
        return getattr(client, name)(*arguments)


def awaited(path, name, *arguments, timeout=120):
    async def main():
        async with aio.connect(path, timeout=timeout) as client:
            return await getattr(client, name)(*arguments)

    return asyncio.run(main())


@pytest.mark.parametrize("run", [blocking, awaited])
@pytest.mark.parametrize(
    ("call", "steps", "outcome"),
    [
        (PROPOSE, ["dies unready", "answers"], b"result"),
        (PROPOSE, ["dies"], OutcomeUnknown),
        (PROPOSE, ["hangs"], OutcomeUnknown),
        (PROPOSE, [OutcomeUnknown()], OutcomeUnknown),
        (PROPOSE, [NotAccepted()], NotAccepted),
        (PROPOSE, ["is foreign"], UsageError),
        (PROPOSE, [StoppedError(CLOSED)], StoppedError),
        (PROPOSE, [of_0_1_9(StoppedError(CLOSED)), "answers"], b"result"),
        (PROPOSE, [of_0_1_9(StoppedError(FAILED))], StoppedError),
        (LARGE, ["dies", "dies for good"], NotAccepted),
        (ONCE, ["dies", OutcomeUnknown(), "answers"], b"result"),
        (ONCE, ["dies", Rejected()], Rejected),
        (ONCE, ["dies for good"], OutcomeUnknown),
        (ONCE, ["dies", NotAccepted()], OutcomeUnknown),
        (ONCE, [REUSED], UsageError),
        (ONCE, ["dies", REUSED], OutcomeUnknown),
        (ONCE, ["dies", "is foreign"], OutcomeUnknown),
        (ONCE, [OutcomeUnknown(), StoppedError()], OutcomeUnknown),
        (READ, ["dies", "answers"], b"result"),
        (READ, ["dies for good"], NotAccepted),
        (WAIT, [NotAccepted(), "dies", OutcomeUnknown(), NotAccepted(), "answers"], 7),
        (WAIT, [OutcomeUnknown(), StoppedError()], StoppedError),
        (WAIT, ["dies", "dies for good"], NotAccepted),
        (STATUS, ["hangs"], NotAccepted),
        (UPGRADE, ["dies unready", "answers"], 7),
        (UPGRADE, ["dies"], OutcomeUnknown),
        (UPGRADE, ["hangs"], OutcomeUnknown),
        (UPGRADE, [NotAccepted()], NotAccepted),
    ],
)
def test_outcome_is_true_for_all_attempts(owners, socket_path, run, call, steps, outcome):
    with owners(*steps):
        try:
            seen = run(socket_path, *call)
        except raft.RaftError as error:
            seen = type(error)
    assert seen == outcome


@pytest.mark.parametrize("run", [blocking, awaited])
def test_absent_owner_is_awaited_until_the_timeout(socket_path, run):
    began = time.monotonic()
    with pytest.raises(NotAccepted, match="shares the group"):
        run(socket_path, *PROPOSE, timeout=0.1)
    assert time.monotonic() - began >= 0.1


@pytest.mark.parametrize("run", [blocking, awaited])
def test_call_without_a_quorum_never_has_an_unknown_outcome(owners, socket_path, run):
    unknown = of_0_1_9(OutcomeUnknown("the outcome is unknown: the disk hangs"))
    with owners(unknown), pytest.raises(NotAccepted, match=r"^not accepted: the disk hangs"):
        run(socket_path, *WAIT, timeout=0)


def reason_of(raised):
    """A pattern for the text of a host's error, without the prefix that names its outcome."""
    return re.escape(str(raised.value).partition(": ")[2])


@pytest.mark.parametrize("describe", [wire.describe_error, of_0_1_9])
def test_real_refusal_loses_its_prefix_when_the_outcome_is_unknown(
    owners, socket_path, tmp_path, describe
):
    host = raft.Host(tmp_path, id=1, members=free_addresses(2))
    with host, pytest.raises(NotAccepted) as real:
        host.group(Gated()).propose(1, timeout=0.01)
    refusal = describe(real.value)
    with owners("dies", refusal), pytest.raises(OutcomeUnknown, match=f"id: {reason_of(real)}"):
        blocking(socket_path, *ONCE)


def test_real_unknown_outcome_loses_its_prefix_in_a_local_call(owners, socket_path, tmp_path):
    host = raft.Host(tmp_path, id=1, members=free_addresses(1), first_start="found", timeout=120)
    with host, pytest.raises(OutcomeUnknown) as real:
        host.group(Gated()).propose("fail")
    with owners(real.value), pytest.raises(NotAccepted, match=f"^not accepted: {reason_of(real)}"):
        blocking(socket_path, *WAIT, timeout=0)


class Quoting(Gated):
    """Raises exceptions that have the words of raftcore's own."""

    def apply(self, command, at):
        raise KeyError(CLOSED)

    def check(self):
        raise OutcomeUnknown("the outcome is unknown: the bank has not answered")


@pytest.fixture
def quoting(socket_path, tmp_path):
    host = raft.Host(tmp_path, id=1, members=free_addresses(1), first_start="found", timeout=120)
    with host, raft.share(group := host.group(Quoting()), socket_path):
        yield group


def test_failure_that_speaks_of_a_closed_host_is_no_absent_owner(quoting, socket_path):
    with pytest.raises(OutcomeUnknown):
        quoting.propose(1)
    with pytest.raises(StoppedError, match=f"KeyError: '{CLOSED}'"):
        blocking(socket_path, *PROPOSE, timeout=10)


def test_exception_of_a_read_keeps_its_whole_text(quoting, socket_path):
    quoting.barrier()
    whole = pytest.raises(NotAccepted, match="the outcome is unknown: the bank")
    with raft.connect(socket_path) as client, whole:
        client.local().read("check", timeout=0.5)


def test_path_with_the_words_of_a_locked_folder_gets_no_advice(tmp_path):
    (path := tmp_path / "the folder is open elsewhere").touch()
    with pytest.raises(StoppedError, match=path.name) as caught:
        raft.Host(path, id=1, members=free_addresses(1))
    assert "Several workers" not in str(caught.value)


def test_repetition_without_a_free_descriptor_is_unknown(owners, socket_path, monkeypatch):
    results = [sockets.new_socket(), OSError(errno.EMFILE, "Too many open files")]
    monkeypatch.setattr(sockets, "new_socket", Mock(side_effect=results))
    with owners("dies"), pytest.raises(OutcomeUnknown, match="Too many open files"):
        blocking(socket_path, *ONCE)


@pytest.mark.parametrize("kind", [KeyboardInterrupt, TimeoutError])
def test_exception_of_a_signal_handler_ends_only_its_call(owners, socket_path, kind, request):
    def interrupt(*_):
        raise kind

    before = signal.signal(signal.SIGUSR1, interrupt)
    request.addfinalizer(lambda: signal.signal(signal.SIGUSR1, before))
    with owners("is interrupted", "answers"), raft.connect(socket_path, timeout=120) as client:
        with pytest.raises(kind):
            client.propose(1)
        assert client.propose(2) == b"result"
    with pytest.raises(raft.ClosedError):
        client.propose(3)
