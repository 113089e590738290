"""The blocking `Host`, which turns a state machine into a replicated service."""

import contextlib
import time
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from types import TracebackType
lazy import logging
lazy import warnings
lazy from os import PathLike
lazy from typing import Literal, Self

from .._errors import RaftError
from .._functions import check_not_async
from .exit import open_hosts
from .imports import check_restores, warn_of_imports
from .native import Group, HostEvent, MetricValues, Tls, _Host
from .openings import Openings, check_arguments
from .replicated import ReplicatedObject
from .state_machine import StateMachine, log_failure, log_warning


def _receiver(id: int, on_event: Callable[[HostEvent], object] | None) -> Callable[..., None]:
    """Create the callback that receives a host's events. The callback holds no reference to the
    host."""
    if on_event is not None and not callable(on_event):
        raise TypeError(f"argument 'on_event' must be callable, not {type(on_event).__name__}")
    if on_event is not None:
        try:
            check_not_async("argument 'on_event'", on_event)
        except TypeError as error:
            log_warning(str(error))
    # When an exception from `on_event` was last logged, by exception class.
    logged: dict[type, float] = {}

    # When the warning that initial members are missing was last logged, by their host ids.
    reported: dict[tuple[int, ...], float] = {}

    def is_news(hosts: tuple[int, ...]) -> bool:
        """Return whether to warn that these hosts are missing. Warn at most once in 10 seconds,
        because thousands of groups can wait for the same hosts."""
        now = time.monotonic()
        if hosts in reported and now < reported[hosts] + 10:
            return False
        reported[hosts] = now
        return True

    # This imports `logging` now. In a host's thread the import would delay the first event, and
    # it could fail after the process has dropped its privileges.
    levels = {"warning": logging.WARNING, "stopped": logging.ERROR}

    def receive(event: HostEvent) -> None:
        level = levels.get(event.kind, logging.INFO)
        if event.kind == "waits" and event.voters and is_news(event.voters):
            # Log the event as a warning. If nothing were logged, a new cluster that is waiting for
            # a missing initial member would seem to hang.
            level = logging.WARNING
        logging.getLogger("raftcore").log(level, "host %d: %s", id, event)
        if event.kind == "warning":
            # The host warns of a callback that runs for long, but does not know the reason.
            warn_of_imports()
        if on_event is None:
            return
        try:
            on_event(event)
        except Exception as error:
            now = time.monotonic()
            if type(error) not in logged or now >= logged[type(error)] + 60:
                logged[type(error)] = now
                log_failure(error, "on_event failed; this exception is logged once a minute")

    return receive


class Host:
    """One process of a replicated service. It has one data folder and one network address, and runs
    any number of groups.

    `members` maps the ids of the initial members to their addresses, and is the same on all of
    them. A host that is not listed needs `listen`, and waits until a member adds it. Its `members`
    or `cluster` must point to that member's cluster.

    `listen` is the address to bind, if that differs from this host's entry in `members`. `address`
    is the address that other hosts connect to. `timeout` is the time limit for each call (default
    10 seconds). An election starts after `election_timeout` seconds without a leader (default 1).
    Without `tls`, a host uses only local connections, unless `allow_unencrypted_network` is set.
    One of the host's threads passes each HostEvent to `on_event` and to the logger "raftcore". With
    `control=False`, the command-line tool `raftcore` cannot connect to the host.

    `first_start` matters when the data folder holds no earlier state for a group. With "auto",
    founders on a network wait until an operator runs `raftcore found FOLDER` on one of them. With
    "found", they need no operator, so founders that have lost their folders can found a second,
    empty group. With "join", the host waits to be added. Hosts with different `cluster` names
    refuse each other's connections.

    `balance_leaders` spreads the leaders of the groups over the hosts. `metadata`, at most 1024
    bytes, appears in this member's status on all hosts. `persist_interval` is the maximum number of
    seconds between calls of a durable state machine's `persist`, plus up to two syncs of the log.
    The request ids of `propose_once` are remembered for `request_window` seconds (default 600).
    `max_request_bytes` (default 64 MiB) limits the size of the table that holds them.

    `preferred_leaders` has the ids of the hosts that should lead, in any order. If this host is not
    listed, it hands each group that it leads over to a healthy voter that is. Elections ignore the
    list, and an id that a group does not have is ignored there.

    With `verify_interval`, the host calls `Group.verify` after a start, and as the leader at that
    interval in seconds, and warns of members that differ. Without it, only a small
    `raftcore.sqlite.Database` is checked, each minute. `math.inf` turns all checks off.

    With `snapshots_on_demand`, a state machine with `persist` and `persisted` is saved only for a
    member that needs a snapshot, for a backup, and for `Group.snapshot`. The data folder then
    cannot rebuild a lost database. Such a host refuses a `raftcore.sqlite.Database` with
    UsageError.

    With `single_thread`, the same thread runs all state machines and read functions until the host
    closes. They can then share objects and use `threading.local`, but a slow call delays all
    groups. Other threads still run `on_event`, and the functions returned by `freeze` and
    `freeze_digest`.

    `segment_bytes` (default 16 MiB) is the size of each log file. `reserve_bytes` (16 MiB) is the
    space reserved for when the disk is full. `memory_bytes` (64 MiB) is the size of the cache of
    recent entries.

    Raises StoppedError if the folder cannot be used or the address is in use, and UsageError for
    invalid options. Use the host in a `with` statement, or call `close`.
    """

    def __init__(
        self,
        path: str | PathLike[str],
        *,
        id: int,
        members: Mapping[int, str],
        first_start: Literal["auto", "found", "join"] = "auto",
        cluster: str | None = None,
        listen: str | None = None,
        address: str | None = None,
        timeout: float | None = None,
        election_timeout: float | None = None,
        tls: Tls | None = None,
        allow_unencrypted_network: bool = False,
        control: bool = True,
        single_thread: bool = False,
        snapshot_bytes: int | None = None,
        snapshot_entries: int | None = None,
        snapshot_bytes_per_second: int | None = None,
        snapshots_on_demand: bool = False,
        max_waiting_bytes: int | None = None,
        balance_leaders: bool = False,
        preferred_leaders: Iterable[int] | None = None,
        metadata: bytes | str | None = None,
        persist_interval: float | None = None,
        verify_interval: float | None = None,
        request_window: float | None = None,
        max_request_bytes: int | None = None,
        segment_bytes: int | None = None,
        reserve_bytes: int | None = None,
        memory_bytes: int | None = None,
        on_event: Callable[[HostEvent], object] | None = None,
    ) -> None:
        # Collect the options from `locals()`, so that none can be forgotten.
        given = {name: value for name, value in locals().items() if value is not None}
        for name in ("self", "path", "id", "members", "on_event"):
            given.pop(name, None)
        # Import these modules before the host's threads start. If the process forked while such a
        # thread was importing a module, the child could never import that module.
        for module in ("logging", "raftcore._host.bytecode"):
            __import__(module)
        self.id: int = id
        self._path = path
        self._native: _Host | None = None
        self._native = _Host(path, id, members, _receiver(id, on_event), given)
        self._openings = Openings(self._native, snapshots_on_demand=snapshots_on_demand)
        open_hosts.add(self._native)

    @property
    def address(self) -> str:
        """The address on which this host listens, as `address:port`."""
        return self._get().address

    def group[Machine: StateMachine](
        self, machine: Machine, *, id: int = 1, members: Mapping[int, str] | None = None
    ) -> Group[Machine]:
        """Open a group with the given state machine, after restoring the stored state into that
        state machine.

        Each time you open a group, pass a newly created state machine, because the log is replayed
        into it.

        Pass `members` if this group's initial members differ from those given to the host. Raises
        StoppedError if the stored data cannot be used. After a KeyboardInterrupt, the group still
        opens: to get it, repeat the call with the same state machine.
        """
        return self.groups({id: machine}, members=None if members is None else {id: members})[id]

    def groups[Machine: StateMachine](
        self,
        machines: Mapping[int, Machine],
        *,
        members: Mapping[int, Mapping[int, str]] | None = None,
    ) -> dict[int, Group[Machine]]:
        """Open many groups, either all of them or none. This is much faster than calling `group`
        for each.

        The keys of `machines`, of `members` and of the result are the ids of the groups.
        """
        check_arguments(machines, members)
        check = partial(check_restores, machines.values())
        for earlier in self._openings.abandoned(machines):
            with contextlib.suppress(RaftError):
                earlier.wait(self, check=check)
        opening = self._openings.begin(machines, members)
        try:
            opened = opening.wait(self, check=check)
            groups: dict[int, Group[Machine]] = {it.id: it for it in opened}
            for id, machine in machines.items():
                if isinstance(machine, ReplicatedObject):
                    machine._group = groups[id]
            return groups
        except BaseException as error:
            self._openings.abandon(opening, machines, error)
            raise

    def stored_groups(self) -> list[int]:
        """Return the sorted ids of the groups that the data folder stores, open or not.

        A group that this host has deleted or left is missing until the host is added again.
        """
        return self._get().stored_groups()

    def delete_group(self, id: int, *, timeout: float | None = None) -> None:
        """Permanently delete this host's data of a group that is not open, or has stopped.

        It also deletes a group that fails to open, and succeeds if there is nothing to delete.
        Raises UsageError if the group runs, is being opened, or waits to be founded or added.

        Delete a member only if the group is ready on other members, and never just because its
        opening has failed. An unmounted volume gives the same error on every host, and deleting on
        a majority loses commands.
        """
        self._get().delete_group(id, timeout)

    def metrics(self) -> str:
        """Return counters and the state of all groups, in the text format of Prometheus."""
        return self._get().metrics()

    def metric_values(self) -> MetricValues:
        """Return the host's metrics as numbers. For the metrics of one group, use
        `Group.status`."""
        return self._get().metric_values()

    def close(self) -> None:
        """Hand leadership over and close the host. Pending calls raise OutcomeUnknown.

        After `close` returns, no state machine method or `on_event` runs any more, and the data
        folder is unlocked. Raises StoppedError if a callback or the disk hangs for five seconds;
        call `close` again to wait longer. Any thread and any signal handler may call it.
        """
        self._get().close()
        self._openings.clear()
        open_hosts.discard(self._get())

    def _get(self) -> _Host:
        assert self._native is not None
        return self._native

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None = None,
        error: BaseException | None = None,
        traceback: TracebackType | None = None,
    ) -> None:
        # An error from `close` must not hide the exception from the `with` block.
        with contextlib.suppress(RaftError) if kind else contextlib.nullcontext():
            self.close()

    def __repr__(self) -> str:
        return f"<Host {self.id} in {self._path}>"

    def __del__(self) -> None:
        native = getattr(self, "_native", None)
        if native is None or native.is_closed:
            return
        warnings.warn(f"unclosed {self!r}", ResourceWarning, stacklevel=2, source=self)
        # `close` fails if this finalizer runs in a host thread. The host then closes when the
        # program exits.
        with contextlib.suppress(RaftError):
            self.close()
