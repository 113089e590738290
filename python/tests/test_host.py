"""Tests of the host, with all hosts running in this process."""

import contextlib
import errno
import functools
import inspect
import logging
import sqlite3
import threading
import time
from concurrent.futures import ThreadPoolExecutor, as_completed

import pytest
from conftest import Gated, Jobs, free_addresses, watched

import raftcore as raft


class Cluster:
    """Hosts that are closed at the end of the test."""

    def __init__(self, folder, stack):
        self.folder, self.stack = folder, stack
        self.addresses = free_addresses(4)
        self.machines, self.hosts, self.groups = {}, {}, {}

    def start(self, *ids, machine=Jobs, members=(1, 2, 3), **options):
        members = {i: self.addresses[i] for i in members}
        for i in ids:
            given = {"listen": self.addresses[i], "election_timeout": 0.5, "timeout": 60, **options}
            host = raft.Host(self.folder / str(i), id=i, members=members, **given)
            self.hosts[i] = self.stack.enter_context(host)
            self.machines[i] = machine()
            self.groups[i] = self.hosts[i].group(self.machines[i])
        return self.groups[ids[0]]


@pytest.fixture
def cluster(tmp_path):
    with contextlib.ExitStack() as stack:
        yield Cluster(tmp_path, stack)


@pytest.fixture
def alone(cluster):
    """A single-member group."""
    return cluster.start(1, members=[1])


def wait_until(is_so, seconds=60):
    end = time.monotonic() + seconds
    while not is_so():
        assert time.monotonic() < end
        time.sleep(0.01)


def test_every_member_answers_commands_and_reads(cluster):
    cluster.start(1, 2, 3)
    for place, i in enumerate([1, 2, 3, 1, 2, 3], 1):
        assert cluster.groups[i].propose({"job": place}) == place
    for group in cluster.groups.values():
        assert group.read(lambda jobs: len(jobs.jobs)) == 6
    jobs = cluster.machines[2].jobs
    assert jobs == [{"job": place} for place in range(1, 7)]


def test_a_group_keeps_its_state_after_all_hosts_restart(cluster):
    cluster.start(1, 2, 3)
    cluster.groups[1].propose("kept")
    for host in cluster.hosts.values():
        host.close()
    cluster.start(1, 2, 3)
    assert cluster.groups[2].read(lambda jobs: jobs.jobs) == ["kept"]


def test_a_read_result_is_a_copy_that_later_commands_do_not_change(alone):
    alone.propose("a")
    before = alone.read(lambda jobs: jobs.jobs)
    alone.propose("b")
    assert before == ["a"]


def test_apply_gets_an_increasing_index_and_time(alone):
    first, second = alone.propose("at"), alone.propose("at")
    assert (first[0], second[0]) == (1, 2)
    assert abs(first[1] - time.time()) < 60
    assert first[1] <= second[1]


@pytest.mark.parametrize("reason", ["no space", "", 5, b"\xff", b"no", b"", {"free": 0}, None])
def test_a_rejection_is_raised_to_the_caller(alone, reason):
    with pytest.raises(raft.Rejected) as caught:
        alone.propose(["refuse", reason])
    assert caught.value.reason == reason
    assert alone.propose("next") == 1


def test_an_exception_in_apply_stops_the_member_and_is_chained_to_its_errors(alone, caplog):
    with pytest.raises(raft.OutcomeUnknown) as caught:
        alone.propose("fail")
    assert isinstance(caught.value.__cause__, ZeroDivisionError)
    with pytest.raises(raft.StoppedError, match="on purpose") as caught:
        alone.propose("next")
    assert isinstance(caught.value.__cause__, ZeroDivisionError)
    assert "on purpose" in alone.status().stopped
    assert "in apply" in caplog.text  # the log includes the traceback


def test_an_unencodable_result_fails_the_call_but_does_not_stop_the_member(alone):
    with pytest.raises(TypeError, match=r"applied, but .*object is not a plain type"):
        alone.propose("odd")
    with pytest.raises(TypeError, match="not a plain type"):
        alone.propose(object())
    with pytest.raises(TypeError, match="not a plain type"):
        alone.read(lambda jobs: jobs)
    assert alone.propose("next") == 1


def test_an_exception_in_a_read_is_raised_to_its_caller(alone):
    with pytest.raises(IndexError):
        alone.read(lambda jobs: jobs.jobs[0])
    assert alone.propose("next") == 1


def test_a_reentrant_call_raises_instead_of_deadlocking(cluster):
    group = cluster.start(1, members=[1])
    cluster.machines[1].group = group
    with pytest.raises(raft.ReentryError):
        group.read(lambda jobs: group.propose("inner"))
    with pytest.raises(raft.OutcomeUnknown) as caught:
        watched(lambda: group.propose("wait", timeout=24 * 3600))
    assert isinstance(caught.value.__cause__, raft.ReentryError)


def test_without_a_quorum_a_call_times_out_and_names_the_unresponsive_hosts(cluster):
    cluster.start(1, 2, 3).propose("a")
    cluster.hosts[2].close()
    cluster.hosts[3].close()
    # Wait until host 1 counts no other host as connected. That happens one election timeout after
    # it last received data from them. From then on, its errors list hosts 2 and 3 as unresponsive.
    wait_until(lambda: cluster.hosts[1].metric_values().connections == 0)
    # Host 1 may still be the leader for a while. It then accepts proposals but cannot commit them,
    # so they raise OutcomeUnknown. Keep proposing until host 1 has stepped down and a proposal
    # raises NotAccepted.
    while True:
        with pytest.raises((raft.NotAccepted, raft.OutcomeUnknown)) as caught:
            cluster.groups[1].propose("b", timeout=0.5)
        assert caught.value.silent == (2, 3), caught.value
        if caught.type is raft.NotAccepted:
            break
    with pytest.raises(raft.NotAccepted):
        cluster.groups[1].read(len, timeout=0.5)


def test_a_new_group_reports_the_initial_members_that_it_waits_for(cluster):
    group = cluster.start(1)
    with pytest.raises(raft.NotAccepted, match="waits for its founders"):
        group.propose("early", timeout=0.5)
    assert group.status().waits_for == (2, 3)


def test_a_command_in_a_session_is_applied_once(cluster):
    alone = cluster.start(1, members=[1], machine=Gated)
    alone.propose("there is a leader")
    session = alone.session(timeout=4)
    with pytest.raises(raft.OutcomeUnknown) as caught:
        session.propose("held")
    cluster.machines[1].may_return.set()
    alone.barrier()
    assert session.repeat(caught.value.number, "held") == 2
    assert session.propose("next") == 3
    assert alone.read(lambda jobs: len(jobs.jobs)) == 3


def is_removed(group, host):
    try:
        group.remove_member(host)
    except raft.Rejected as refusal:
        if "no majority" not in str(refusal):
            raise
        return False
    return True


def test_members_are_added_removed_and_given_leadership(cluster):
    group = cluster.start(1, 2, 3)
    group.propose("before")
    group.add_member(4, cluster.addresses[4])
    joined = cluster.start(4)
    assert joined.read(lambda jobs: jobs.jobs) == ["before"]
    wait_until(lambda: [m.host for m in group.status().members if m.is_voter] == [1, 2, 3, 4])
    # Retry both calls: on a busy machine, an election may occur, or the leader may consider live
    # voters dead.
    wait_until(lambda: group.transfer_leadership(4) or joined.status().is_leader)
    wait_until(lambda: is_removed(joined, 3))
    wait_until(lambda: [m.host for m in joined.status().members] == [1, 2, 4])
    with pytest.raises(raft.Rejected):
        joined.remove_member(3)


class Streamed(Jobs):
    """A state machine that writes its snapshot as text, one line for each command."""

    save = restore = None

    def save_to(self, file):
        for job in self.jobs:
            file.write(job.encode() + b"\n")

    def restore_from(self, file):
        self.jobs = [line.decode().rstrip("\n") for line in file]


class Frozen(Streamed):
    """A state machine that writes its snapshot in the background, through `freeze`."""

    def freeze(self):
        jobs = "".join(f"{job}\n" for job in self.jobs)
        return lambda file: file.write(jobs.encode())


@pytest.mark.parametrize("machine", [Jobs, Streamed, Frozen])
def test_a_member_that_was_down_gets_a_snapshot(cluster, machine):
    events = []
    options = {"machine": machine, "snapshot_entries": 20, "on_event": events.append}
    group = cluster.start(1, 2, 3, **options)
    group.propose("first")
    cluster.hosts[3].close()
    jobs = ["first"] + [f"{i} " + "x" * 20_000 for i in range(60)]
    for job in jobs[1:]:
        group.propose(job)
    wait_until(lambda: any(event.kind == "snapshot" for event in events))
    cluster.start(3, **options)
    assert cluster.groups[3].read(lambda jobs: jobs.jobs) == jobs


class Database(Jobs):
    """A state machine that stores its commands in a database, and counts those it applies."""

    def __init__(self, path):
        super().__init__()
        self.applied = 0
        self.db = sqlite3.connect(path, check_same_thread=False, isolation_level=None)
        self.db.execute("create table if not exists jobs (job)")
        self.db.execute("create table if not exists marks (mark)")
        self.db.execute("begin")

    def apply(self, command, at):
        self.applied += 1
        self.db.execute("insert into jobs values (?)", [command])
        return self.db.execute("select count(*) from jobs").fetchone()[0]

    def persist(self, mark):
        self.db.execute("delete from marks")
        self.db.execute("insert into marks values (?)", [mark])
        self.db.execute("commit")
        self.db.execute("begin")
        return True

    def persisted(self):
        return next((mark for (mark,) in self.db.execute("select mark from marks")), None)


def test_a_state_machine_with_a_database_is_not_replayed_from_the_start(cluster, tmp_path):
    options = {"members": [1], "snapshot_entries": 20}
    open_database = functools.partial(Database, tmp_path / "jobs.db")
    group = cluster.start(1, machine=open_database, **options)
    assert [group.propose(f"job {i}") for i in range(100)] == list(range(1, 101))
    cluster.hosts[1].close()
    # Closing the database discards its uncommitted changes.
    cluster.machines[1].db.close()
    group = cluster.start(1, machine=open_database, **options)
    assert group.propose("next") == 101
    assert cluster.machines[1].applied < 60
    cluster.hosts[1].close()
    cluster.machines[1].db.close()


def test_an_object_without_the_state_machine_methods_is_refused(cluster):
    cluster.start(1, members=[1])
    for machine in (object(), raft.StateMachine(), type("Half", (Jobs,), {})):
        if not isinstance(machine, type):
            with pytest.raises(TypeError, match=r"StateMachine|no method apply"):
                cluster.hosts[1].group(machine, id=2)


def test_invalid_options_raise_a_descriptive_error(cluster, tmp_path):
    cluster.start(1, members=[1])
    address = {1: cluster.addresses[1]}
    with pytest.raises(raft.StoppedError, match=f"os error {errno.EADDRINUSE}"):
        raft.Host(tmp_path / "other", id=1, members=address)
    with pytest.raises(raft.StoppedError):
        raft.Host(tmp_path / "1", id=1, members={1: "127.0.0.1:0"})
    with pytest.raises(raft.UsageError, match="where to listen"):
        raft.Host(tmp_path / "other", id=2, members=address)
    with pytest.raises(raft.UsageError, match="only for `listen`"):
        raft.Host(tmp_path / "other", id=1, members={1: "0.0.0.0:0"})
    with pytest.raises(raft.UsageError, match="allow_unencrypted_network"):
        raft.Host(tmp_path / "other", id=1, members=address, listen="0.0.0.0:0")
    with pytest.raises(ValueError, match="negative"):
        raft.Host(tmp_path / "other", id=1, members={1: "127.0.0.1:0"}, timeout=-1)


def test_calls_on_a_closed_host_raise(cluster):
    group = cluster.start(1, members=[1])
    host = cluster.hosts[1]
    host.close()
    host.close()
    with pytest.raises(raft.StoppedError, match="closed"):
        group.propose("late")
    with pytest.raises(raft.ClosedError):
        host.group(Jobs())
    with pytest.raises(raft.ClosedError):
        host.metrics()


def test_closing_the_host_fails_pending_calls(cluster):
    # The host refuses new calls once four of these commands are waiting. So when one of the five
    # calls is refused, the other four are known to be pending.
    group = cluster.start(1, max_waiting_bytes=35_000)
    with ThreadPoolExecutor(5) as pool:
        calls = [pool.submit(group.propose, "x" * 10_000) for _ in range(5)]
        refused = next(as_completed(calls))
        cluster.hosts[1].close()
    assert "too many calls" in str(refused.exception())
    errors = [call.exception() for call in calls if call is not refused]
    assert all("the host is closed" in str(error) for error in errors), errors
    assert [type(error) for error in errors] == [raft.OutcomeUnknown] * 4


def test_events_and_their_log_lines_name_the_leader(cluster, caplog):
    caplog.set_level(logging.INFO, "raftcore")
    events = []
    cluster.start(1, members=[1], on_event=events.append).propose("a")
    cluster.hosts[1].close()
    leader = next(event for event in events if event.kind == "leader" and event.host)
    assert (leader.group, leader.host) == (1, 1)
    assert f"host 1: {leader}" in caplog.messages


def test_an_exception_in_on_event_does_not_affect_the_host(cluster, caplog):
    def receive(event):
        raise ZeroDivisionError("in the receiver")

    assert cluster.start(1, members=[1], on_event=receive).propose("a") == 1
    cluster.hosts[1].close()
    assert "in the receiver" in caplog.text


def test_metrics_use_the_prometheus_text_format(alone, cluster):
    alone.propose("a")
    wait_until(lambda: 'raftcore_host_commands{group="1"} 1\n' in cluster.hosts[1].metrics())


def test_threads_share_a_group(alone):
    def work():
        for _ in range(50):
            alone.propose("x")

    threads = [threading.Thread(target=work) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert alone.read(lambda jobs: len(jobs.jobs)) == 400


def test_no_snapshot_save_starts_after_the_host_is_closed(cluster):
    saves = []

    class Slow(Jobs):
        def save(self):
            saves.append(self)
            time.sleep(1)

    cluster.start(1, members=[1], snapshot_bytes=5000)
    groups = [cluster.hosts[1].group(Slow(), id=id) for id in range(2, 14)]
    for command in ("there is a leader", "x" * 6000):
        for group in groups:
            group.propose(command)
    wait_until(lambda: saves)
    cluster.hosts[1].close()
    begun = len(saves)
    assert cluster.start(1, members=[1]).propose("the folder is free") == 1
    assert len(saves) == begun


def test_close_raises_while_on_event_hangs_and_succeeds_afterwards(cluster):
    may_return = threading.Event()
    cluster.start(1, members=[1], on_event=lambda event: may_return.wait(60)).propose("a")
    with pytest.raises(raft.StoppedError, match="hangs"):
        cluster.hosts[1].close()
    may_return.set()
    cluster.hosts[1].close()
    assert cluster.start(1, members=[1]).propose("b") == 2


class Failing(Jobs):
    """A state machine whose methods raise an exception if they are listed in `broken`."""

    def __init__(self, *broken):
        super().__init__()
        for name in broken:
            setattr(self, name, functools.partial(self.fail, name))

    def fail(self, name, *arguments):
        raise OSError(f"{name} is out of order")


def fill_until(cluster, machine, text):
    """Start a single-member group, and propose commands until an event contains `text`."""
    events = []
    options = {"members": [1], "snapshot_entries": 5, "on_event": events.append}
    group = cluster.start(1, machine=machine, **options)
    wait_until(lambda: group.propose("job") and any(text in event.text for event in events))
    return group


def test_an_error_message_from_save_or_restore_is_reported(cluster):
    fill_until(cluster, functools.partial(Failing, "save"), "save is out of order")
    cluster.hosts[1].close()
    fill_until(cluster, Jobs, "made, ")
    cluster.hosts[1].close()
    with pytest.raises(raft.StoppedError, match="restore is out of order"):
        cluster.start(1, members=[1], machine=functools.partial(Failing, "restore"))


def test_an_exception_while_freezing_a_snapshot_is_not_chained_to_later_errors(cluster, caplog):
    group = fill_until(cluster, functools.partial(Failing, "freeze"), "made, ")
    assert "freeze is out of order" in caplog.text
    with pytest.raises(raft.OutcomeUnknown) as caught:
        group.propose("fail")
    assert isinstance(caught.value.__cause__, ZeroDivisionError)


@pytest.mark.parametrize(
    ("wrong", "text"),
    [
        ({"path": 5}, "argument 'path' must be a str or an os.PathLike, not int"),
        ({"id": "1"}, "argument 'id' must be an int"),
        ({"members": ["127.0.0.1:0"]}, "'members' must be a dict from ids to addresses, not list"),
        ({"members": {"1": "127.0.0.1:0"}}, "each key of argument 'members' must be an int"),
        ({"members": {1: ("127.0.0.1", 0)}}, "item 1 of argument 'members' must be a str"),
        ({"tls": ("a", "b", "c")}, "argument 'tls' must be a raftcore.Tls, not tuple"),
        ({"on_event": []}, "argument 'on_event' must be callable, not list"),
    ],
)
def test_the_error_message_names_the_argument_that_has_the_wrong_type(tmp_path, wrong, text):
    right = {"path": tmp_path / "data", "id": 1, "members": {1: "127.0.0.1:0"}}
    with pytest.raises(TypeError) as caught:
        raft.Host(**right | wrong)
    assert text in str(caught.value)
    assert not (tmp_path / "data").exists()


@pytest.mark.parametrize("name", list(inspect.signature(raft.Host).parameters))
def test_a_type_error_names_each_invalid_host_argument(tmp_path, name):
    right = {"path": tmp_path, "id": 1, "members": {1: "127.0.0.1:0"}}
    with pytest.raises(TypeError, match=f"^argument '{name}' must be .*, not object"):
        raft.Host(**right | {name: object()})


def test_the_error_for_an_invalid_call_argument_names_it(alone, cluster):
    for kind, name, call in [
        (TypeError, "timeout", lambda: alone.propose("a", timeout="1")),
        (ValueError, "timeout", lambda: alone.propose("a", timeout=-1)),
        (TypeError, "function", lambda: alone.read(b"query")),
        (TypeError, "request_id", lambda: alone.propose_once(1, "a")),
        (OverflowError, "min_index", lambda: alone.local(-1)),
        (TypeError, "index", lambda: alone.wait_for_newer(None)),
        (TypeError, "work", lambda: alone.lead(None)),
        (TypeError, "host", lambda: alone.add_member("2", "127.0.0.1:1")),
        (TypeError, "address", lambda: alone.add_member(2, 7002)),
        (OverflowError, "host", lambda: alone.remove_member(-1)),
        (TypeError, "host", lambda: alone.transfer_leadership(None)),
        (TypeError, "host", lambda: alone.wait_until_voter("2")),
        (TypeError, "old", lambda: alone.replace_member("1", 2, "127.0.0.1:1")),
        (OverflowError, "new", lambda: alone.replace_member(1, -2, "127.0.0.1:1")),
        (TypeError, "address", lambda: alone.replace_member(1, 2, 7002)),
        (TypeError, "folders", lambda: raft.recover_lost_quorum("data")),
        (ValueError, "first_start", lambda: raft.Host("", id=1, members={}, first_start="new")),
        (TypeError, "number", lambda: alone.session().repeat(None, "a")),
        (TypeError, "id", lambda: cluster.hosts[1].group(Jobs(), id="jobs")),
    ]:
        with pytest.raises(kind, match=f"^argument '{name}' must be"):
            call()


def test_a_rejection_with_an_unencodable_reason_raises_type_error(tmp_path):
    class Refusing(Jobs):
        def apply(self, command, at):
            raise raft.Rejected(object())

    with raft.Host(tmp_path, id=1, members={1: "127.0.0.1:0"}, timeout=30) as host:
        group = host.group(Refusing())
        with pytest.raises(TypeError, match="the command was rejected, but"):
            group.propose(1)
