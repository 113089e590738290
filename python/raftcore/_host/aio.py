"""The host for asyncio: `raftcore.Host` with coroutine methods."""

import asyncio
import contextlib
import os
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from functools import partial
from os import PathLike
from threading import Event
from types import TracebackType
from typing import (
    Any,
    Concatenate,
    Generic,
    Literal,
    Required,
    Self,
    TypedDict,
    TypeVar,
    Unpack,
)
from uuid import UUID

from .._errors import NotAccepted, OutcomeUnknown, RaftError, UsageError
from .._worker import is_executor_stopped, run_in_new_worker
from . import backups, blocking
from .lead import FAILED, PAUSE_SECONDS, WATCH_SECONDS
from .native import Group as _Group
from .native import GroupStatus, HostEvent, MetricValues, Restored, Tls, Verification, _Mailbox
from .openings import check_arguments
from .protocols import _Applies, _Readable, _Writable
from .replicated import ReplicatedObject
from .replicated import replicated as _replicated
from .state_machine import StateMachine, log_failure

_Machine_co = TypeVar("_Machine_co", covariant=True, default=Any)
_Command = TypeVar("_Command")
_Machine = TypeVar("_Machine", bound=StateMachine)
_Result = TypeVar("_Result")


class _Options(TypedDict, total=False):
    """The keyword options of `raftcore.Host`. A test checks that these fields match the parameters
    of that class."""

    first_start: Literal["auto", "found", "join"]
    cluster: str | None
    listen: str | None
    address: str | None
    timeout: float | None
    election_timeout: float | None
    tls: Tls | None
    allow_unencrypted_network: bool
    control: bool
    single_thread: bool
    snapshot_bytes: int | None
    snapshot_entries: int | None
    snapshot_bytes_per_second: int | None
    snapshots_on_demand: bool
    max_waiting_bytes: int | None
    balance_leaders: bool
    preferred_leaders: Iterable[int] | None
    metadata: bytes | str | None
    persist_interval: float | None
    verify_interval: float | None
    request_window: float | None
    max_request_bytes: int | None
    segment_bytes: int | None
    reserve_bytes: int | None
    memory_bytes: int | None
    on_event: Callable[[HostEvent], object] | None
    id: Required[int]
    members: Required[Mapping[int, str]]


async def _in_thread[Result](call: Callable[[Event], Result]) -> Result:
    """Run `call(stop)` in a thread. On cancellation, set `stop` and wait for `call` to return."""
    stop = Event()
    try:
        work = asyncio.get_running_loop().run_in_executor(None, call, stop)
    except RuntimeError as error:
        if not is_executor_stopped(error):
            raise
        work = asyncio.wrap_future(run_in_new_worker(call, stop))
    try:
        await asyncio.wait([work])
    except asyncio.CancelledError as cancellation:
        stop.set()
        while not work.done():
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.wait([work])
        # A cancel scope of anyio catches only the exception that it has caused, not a new one.
        raise cancellation from work.exception()
    return work.result()


async def restore_backup(
    file: str | PathLike[str] | _Readable,
    folder: str | PathLike[str],
    *,
    id: int,
    members: Mapping[int, str],
) -> Restored:
    """The coroutine version of `raftcore.restore_backup`. A file object must meet the requirements
    described at `Group.backup`."""
    return await _in_thread(partial(backups.restore, file, folder, id, members))


def replicated[Object: ReplicatedObject, **Parameters, Result](
    method: Callable[Concatenate[Object, Parameters], Result],
) -> Callable[Concatenate[Object, Parameters], Awaitable[Result]]:
    """The same decorator as `raftcore.replicated`, typed so that calls must be awaited."""
    untyped: Callable[..., Any] = method
    return _replicated(untyped)


class Session(Generic[_Machine_co]):
    """The asyncio version of `raftcore.Session`: retried commands are applied only once."""

    def __init__(self, native: Any) -> None:
        # A session of the Rust extension whose methods return futures.
        self._native = native

    async def propose(self: Session[_Applies[_Command, _Result]], command: _Command) -> _Result:
        """Replicate a command, as `Group.propose` does."""
        result: _Result = await self._native.propose(command)
        return result

    async def repeat(
        self: Session[_Applies[_Command, _Result]], number: int, command: _Command
    ) -> _Result:
        """Retry a command whose outcome was unknown. Pass the same command as before."""
        result: _Result = await self._native.repeat(number, command)
        return result


class Group(Generic[_Machine_co]):
    """The asyncio version of `raftcore.Group`, returned by `Host.group`.

    A cancelled call may still take effect, like a call that raised OutcomeUnknown. This includes a
    call that `asyncio.timeout` cancels, so prefer the `timeout` argument, whose exceptions are more
    precise. A cancelled read or wait no longer counts towards the host's limit on pending calls.
    """

    def __init__(
        self, native: _Group[_Machine_co], mailbox: _Mailbox, loop: asyncio.AbstractEventLoop
    ) -> None:
        self._waiting, self._mailbox, self._loop = native, mailbox, loop
        # A second native handle to the group, whose methods return futures instead of blocking.
        self._native = native._with_futures(mailbox, loop.create_future)

    async def _cancelling(self, future: Awaitable[Any]) -> Any:
        """Await the future of a call that only reads or waits. If this task is cancelled, also
        cancel the call in the host."""
        try:
            return await future
        except asyncio.CancelledError:
            self._waiting._cancel(future)
            raise

    @property
    def id(self) -> int:
        """The id of the group."""
        return self._waiting.id

    async def propose(
        self: Group[_Applies[_Command, _Result]], command: _Command, *, timeout: float | None = None
    ) -> _Result:
        """Replicate a command, and return the result of `apply` on this member."""
        result: _Result = await self._native.propose(command, timeout=timeout)
        return result

    async def propose_once(
        self: Group[_Applies[_Command, _Result]],
        request_id: bytes | str | UUID,
        command: _Command,
        *,
        timeout: float | None = None,
    ) -> _Result:
        """Replicate a command exactly once for a request id. A retry returns the first result."""
        result: _Result = await self._native.propose_once(request_id, command, timeout=timeout)
        return result

    async def read(
        self, function: Callable[[_Machine_co], _Result], *, timeout: float | None = None
    ) -> _Result:
        """Call `function` with this member's state machine, and return its result.

        The read is linearizable. The function runs in a host thread, and must not change the state.
        Its exceptions are re-raised here; StopIteration is wrapped in a RuntimeError.
        """
        result: _Result = await self._cancelling(self._native.read(function, timeout=timeout))
        return result

    def local(self, min_index: int | None = None) -> Group[_Machine_co]:
        """Return a handle for local reads. Its `read` needs no quorum, and waits until this member
        has applied `min_index`."""
        return Group(self._waiting.local(min_index), self._mailbox, self._loop)

    def index(self) -> int:
        """Return the sequence number (`at.index` in `apply`) of the last command that this member
        has applied."""
        return self._waiting.index()

    async def barrier(self, *, timeout: float | None = None) -> int:
        """Wait until this member has applied every command that any member acknowledged before this
        call, and return `index()`."""
        answer: int = await self._cancelling(self._native.barrier(timeout=timeout))
        return answer

    async def wait_for_newer(self, index: int, *, timeout: float | None = None) -> int:
        """Wait until this member has applied a command after `index`, and return the new `index()`.
        Raises NotAccepted on timeout."""
        answer: int = await self._cancelling(self._native.wait_for_newer(index, timeout=timeout))
        return answer

    async def watch_leadership(self, known_term: int, *, timeout: float | None = None) -> int:
        """Wait for this member to gain or lose leadership. The result is the Raft term if this
        member is the leader and its state is up to date, and 0 otherwise. The call returns once
        that result differs from `known_term`."""
        watch = self._native.watch_leadership(known_term, timeout=timeout)
        answer: int = await self._cancelling(watch)
        return answer

    async def lead(self, work: Callable[[int], Awaitable[object]]) -> None:
        """Run `work(term)` as a task whenever this member becomes an up-to-date leader.

        The task that runs `work` is cancelled when the leadership ends, and finishes before the
        next such task starts. If `work` raises, the exception is logged, and the member hands over
        leadership or begins a new term. `lead` returns only when the group is closed or has
        stopped, so run it as a separate task.
        """
        given: Any = work
        if not callable(given):
            raise TypeError(f"argument 'work' must be callable, not {type(given).__name__}")

        async def run(term: int) -> None:
            try:
                await work(term)
            except (Exception, asyncio.CancelledError) as error:
                # CancelledError can also come from a task that `work` awaits. That counts as a
                # failure of `work`.
                if isinstance(error, asyncio.CancelledError) and task.cancelling():
                    raise
                self._waiting._report_failed_task(term)
                log_failure(error, f"group {self.id}: {FAILED}")

        while term := await self._next_term(0):
            async with asyncio.TaskGroup() as tasks:
                task = tasks.create_task(run(term))
                has_ended = await self._next_term(term) is None
                task.cancel()
            if has_ended:
                return

    async def _next_term(self, known: int) -> int | None:
        """Wait for this member to gain or lose leadership. The result is the current term if this
        member is an up-to-date leader, and 0 otherwise. Return once it differs from `known`. Return
        None if the group is closed or has stopped."""
        while True:
            try:
                return await self.watch_leadership(known, timeout=WATCH_SECONDS)
            except NotAccepted:
                await asyncio.sleep(PAUSE_SECONDS)
            except OutcomeUnknown:
                # `watch_leadership` raises OutcomeUnknown when the host is closing. (A timeout
                # raises NotAccepted.) A non-zero `known` means that this member was leading, so
                # return 0 to report the end of its leadership.
                if known:
                    return 0
            except RaftError:
                return None

    async def session(self, *, timeout: float | None = None) -> Session[_Machine_co]:
        """Open a session, whose commands are applied once even if they are retried."""
        return Session(await self._native.session(timeout=timeout))

    async def add_member(self, host: int, address: str, *, timeout: float | None = None) -> int:
        """Add a host to the group, and return its member number (its Raft node id in this
        group)."""
        number: int = await self._native.add_member(host, address, timeout=timeout)
        return number

    async def add_learner(self, host: int, address: str, *, timeout: float | None = None) -> int:
        """Add a host as a learner, which never votes. Return its member number (its Raft node id in
        this group)."""
        answer: int = await self._native.add_learner(host, address, timeout=timeout)
        return answer

    async def remove_member(self, host: int, *, timeout: float | None = None) -> None:
        """Remove a host from the group, even one that is permanently down."""
        await self._native.remove_member(host, timeout=timeout)

    async def wait_until_voter(self, host: int, *, timeout: float | None = None) -> None:
        """Wait until an added host has become a voter."""
        await self._cancelling(self._native.wait_until_voter(host, timeout=timeout))

    async def replace_member(
        self, old: int, new: int, address: str, *, timeout: float | None = None
    ) -> None:
        """Add the host `new`, wait until it is a voter, and remove the member `old`."""
        await self._native.replace_member(old, new, address, timeout=timeout)

    async def transfer_leadership(self, host: int, *, timeout: float | None = None) -> None:
        """Transfer leadership to a host, and return when that host is the leader."""
        await self._native.transfer_leadership(host, timeout=timeout)

    async def hand_over(self, *, timeout: float | None = None) -> None:
        """Transfer leadership away, and return when another member is the leader."""
        await self._native.hand_over(timeout=timeout)

    async def snapshot(self, *, timeout: float | None = None) -> int:
        """Take a snapshot, and return the index of its last command (`at.index` in `apply`)."""
        answer: int = await self._native.snapshot(timeout=timeout)
        return answer

    async def backup(
        self, file: str | PathLike[str] | _Writable, *, timeout: float | None = None
    ) -> int:
        """Write a backup to a path or a binary file object, and return the index of its last
        command (`at.index` in `apply`).

        A file object must be an ordinary blocking file, because a worker thread uses it. A
        cancelled call returns only after that thread has stopped using the file.
        """
        return await _in_thread(partial(backups.backup, self._waiting, file, timeout))

    async def upgrade(self, *, timeout: float | None = None) -> int:
        """Raise the group's state machine version to the one that `machine_version` reports, and
        return the active version. A `raftcore.sqlite.Database` first tries its migrations, and may
        raise SQLite's error."""
        version: int = await self._native.upgrade(timeout=timeout)
        return version

    async def verify(self, *, timeout: float | None = None) -> Verification:
        """Compare the members' states at the same log index."""
        found: Verification = await self._native.verify(timeout=timeout)
        return found

    async def failed_command(self, *, timeout: float | None = None) -> Any:
        """Return the command whose failure stopped this member, as it was passed to `propose`."""
        return await self._native.failed_command(timeout=timeout)

    async def skip_command(self, index: int, *, timeout: float | None = None) -> None:
        """Make all members permanently skip the command at `index`. This member must have stopped
        because that command failed."""
        await self._native.skip_command(index, timeout=timeout)

    async def wait_until_safe_to_stop(self, *, timeout: float | None = None) -> None:
        """Wait until this member can safely stop: the other voters form a live, up-to-date
        majority."""
        await self._cancelling(self._native.wait_until_safe_to_stop(timeout=timeout))

    async def close(self, *, timeout: float | None = None) -> None:
        """Close the group on this host: hand over leadership, persist the state, and release the
        state machine."""
        await self._native.close(timeout=timeout)

    async def delete(self, *, timeout: float | None = None) -> None:
        """Close the group, and permanently delete its data on this host."""
        await self._native.delete(timeout=timeout)

    def status(self) -> GroupStatus:
        """Return this host's view of the group."""
        return self._waiting.status()

    def __repr__(self) -> str:
        return f"<aio.Group {self.id}>"


class Host:
    """One process of a replicated service, for asyncio. Use it as `async with Host(path, id=...,
    members=...) as host`.

    This class takes the same arguments and state machines as `raftcore.Host`. The methods of a
    state machine are ordinary functions, not coroutines, and the host's threads call them.
    """

    def __init__(self, path: str | PathLike[str], **options: Unpack[_Options]) -> None:
        # An iterator would be empty when this object is entered again, as after a failed opening.
        if isinstance(preferred := options.get("preferred_leaders"), Iterator):
            options["preferred_leaders"] = list(preferred)
        self._open = partial(blocking.Host, path, **options)
        self._host: blocking.Host | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._process = os.getpid()
        self._mailbox: _Mailbox

    async def __aenter__(self) -> Self:
        opened: list[blocking.Host] = []
        try:
            await _in_thread(lambda _: opened.append(self._open()))
        except asyncio.CancelledError:
            if opened:
                with contextlib.suppress(asyncio.CancelledError, RaftError):
                    await _in_thread(lambda _: opened[0].close())
            raise
        # The mailbox delivers results from the host's threads to one event loop. Record the process
        # id, because a forked child must not use the mailbox.
        self._mailbox, self._process = _Mailbox(), os.getpid()
        self._host = opened[0]
        self._loop = asyncio.get_running_loop()
        try:
            self._loop.add_reader(self._mailbox.fileno(), self._mailbox.deliver)
        except NotImplementedError:
            # The default event loop on Windows does not support `add_reader`, so wake the loop with
            # `call_soon_threadsafe`.
            self._stop_watching()
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None = None,
        error: BaseException | None = None,
        traceback: TracebackType | None = None,
    ) -> None:
        await self.close()

    @property
    def address(self) -> str:
        """The address on which this host listens, as `address:port`."""
        return self._get().address

    async def group(
        self, machine: _Machine, *, id: int = 1, members: Mapping[int, str] | None = None
    ) -> Group[_Machine]:
        """Open a group with the given state machine, after restoring the stored state into that
        state machine.

        If the call is cancelled, the group still opens. Repeat the call with the same state machine
        to get the group.
        """
        own = None if members is None else {id: members}
        return (await self.groups({id: machine}, members=own))[id]

    async def groups(
        self,
        machines: Mapping[int, _Machine],
        *,
        members: Mapping[int, Mapping[int, str]] | None = None,
    ) -> dict[int, Group[_Machine]]:
        """Open many groups, either all of them or none: see `raftcore.Host.groups`."""
        check_arguments(machines, members)
        host, machines = self._get(), dict(machines)
        assert self._loop
        futures = (self._mailbox, self._loop.create_future)
        for earlier in host._openings.abandoned(machines):
            with contextlib.suppress(RaftError):
                await earlier.wait(host, futures)
        opening = host._openings.begin(machines, members)
        try:
            natives: list[_Group[_Machine]] = await opening.wait(host, futures)
        except BaseException as error:
            host._openings.abandon(opening, machines, error)
            raise
        groups = {native.id: Group(native, self._mailbox, self._loop) for native in natives}
        for id, machine in machines.items():
            if isinstance(machine, ReplicatedObject):
                machine._group = groups[id]
        return groups

    def stored_groups(self) -> list[int]:
        """Return the sorted ids of the groups that the data folder stores, open or not."""
        return self._get().stored_groups()

    async def delete_group(self, id: int, *, timeout: float | None = None) -> None:
        """Permanently delete this host's data of a group that is not open, or has stopped: see
        `raftcore.Host.delete_group`. The deletion completes even if the task is cancelled."""
        await _in_thread(lambda _: self._get().delete_group(id, timeout=timeout))

    def metrics(self) -> str:
        """Return counters and the state of all groups, in the text format of Prometheus."""
        return self._get().metrics()

    def metric_values(self) -> MetricValues:
        """Return the host's metrics as numbers. For one group's metrics, use `Group.status`."""
        return self._get().metric_values()

    async def close(self) -> None:
        """Hand over leadership and close the host. Closing completes even if the calling task is
        cancelled."""
        # A forked child shares the loop's selector with its parent, and must not change it.
        if self._host is None or self._loop is None or self._process != os.getpid():
            return
        try:
            await _in_thread(lambda _: self._get().close())
        finally:
            # The mailbox queues results from the host's threads. Stop watching its file descriptor,
            # and deliver the results that are still queued. Any later result wakes the event loop
            # through `call_soon_threadsafe`.
            self._stop_watching()
            with contextlib.suppress(NotImplementedError):
                self._loop.remove_reader(self._mailbox.fileno())
            self._mailbox.deliver()

    def _stop_watching(self) -> None:
        assert self._loop
        self._mailbox.wake_by(self._loop.call_soon_threadsafe)

    def _get(self) -> blocking.Host:
        if self._host is None:
            raise UsageError("use the host in an `async with` statement")
        return self._host
