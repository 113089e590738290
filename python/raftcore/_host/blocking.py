"""The host: a replicated service from a state machine."""

from __future__ import annotations

import contextlib
import time

from .._errors import RaftError
from .._functions import check_not_async
from .exit import open_hosts
from .native import _Host
from .openings import Openings, check_arguments
from .replicated import ReplicatedObject
from .state_machine import StateMachine, log_failure, log_warning

# typing takes longer to import than everything else here.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from os import PathLike
    from types import TracebackType
    from typing import Literal, Self, TypeVar

    from .native import Group, HostEvent, MetricValues, Tls

    _Machine = TypeVar("_Machine", bound=StateMachine)


def _receiver(id: int, on_event: Callable[[HostEvent], object] | None) -> Callable[..., None]:
    """Make the function that gets a host's events. It does not refer to the host."""
    import logging  # noqa: PLC0415

    if on_event is not None and not callable(on_event):
        raise TypeError(f"argument 'on_event' must be callable, not {type(on_event).__name__}")
    if on_event is not None:
        try:
            check_not_async("argument 'on_event'", on_event)
        except TypeError as error:
            log_warning(str(error))
    # When each class of exception from `on_event` was last logged.
    logged: dict[type, float] = {}

    # When a first start was last reported to wait for these hosts.
    reported: dict[tuple[int, ...], float] = {}

    def is_news(hosts: tuple[int, ...]) -> bool:
        """Thousands of groups can wait for the same hosts: one warning in 10 seconds suffices."""
        now = time.monotonic()
        if hosts in reported and now < reported[hosts] + 10:
            return False
        reported[hosts] = now
        return True

    def receive(event: HostEvent) -> None:
        levels = {"warning": 30, "stopped": 40}
        if event.kind == "waits" and event.voters and is_news(event.voters):
            # Without this line a first start that lacks a member looks like a hang.
            levels["waits"] = 30
        level = levels.get(event.kind, logging.INFO)
        logging.getLogger("raftcore").log(level, "host %d: %s", id, event)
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
    """A process of a replicated service: one folder, one address, any number of groups.

    `members` has the first members and their addresses, the same on all hosts: a host that is not
    among them waits until a member adds it. `listen` is where to listen, if that is not this host's
    address in `members`, and `address` where the others reach it. `timeout` is how many seconds a
    call takes at most, 10 by default; after `election_timeout` seconds without a leader, 1 by
    default, another one is elected. Without `tls` a host talks to its own machine only, unless
    `allow_unencrypted_network` is set. `on_event` gets a HostEvent in a thread of the host; the
    logger "raftcore" gets the same. With `control=False` the tool `raftcore` cannot reach the host.

    `first_start` matters only for a group that the folder has never been a member of. "found"
    founds it at once: pass that for the cluster's very first start only. "join" waits to be added,
    and is the safe choice afterwards. "auto" founds it if `members` names this host, unless members
    of an earlier group connect within 2.5 election timeouts. Hosts with different `cluster` names
    refuse each other.

    `balance_leaders` spreads the leaders of the groups over the hosts. `metadata`, 1024 bytes at
    most, is shown in the status of this member everywhere. `persist_interval` is how many seconds a
    durable state machine goes without `persist` at most. The ids of `propose_once` are remembered
    for `request_window` seconds (600), in a table of `max_request_bytes` (64 MiB).

    With `single_thread`, one thread runs all state machines and their read functions, for the life
    of the host. They can then share objects and use `threading.local`, and a slow one delays all
    groups. Events and the function that `freeze` returns keep their own threads.

    The log has files of `segment_bytes` (16 MiB), keeps `reserve_bytes` (16 MiB) ready for a full
    disk, and holds `memory_bytes` (64 MiB) of recent entries in memory.

    Raises StoppedError when the folder cannot be used or the address is taken, and UsageError when
    the options make no sense. Use it in a `with` statement, or call `close`.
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
        max_waiting_bytes: int | None = None,
        balance_leaders: bool = False,
        metadata: bytes | str | None = None,
        persist_interval: float | None = None,
        request_window: float | None = None,
        max_request_bytes: int | None = None,
        segment_bytes: int | None = None,
        reserve_bytes: int | None = None,
        memory_bytes: int | None = None,
        on_event: Callable[[HostEvent], object] | None = None,
    ) -> None:
        # The signature is the only list of the options, so that none can be left out here.
        # Under a debugger, Python 3.12 changes the result of `locals` while it is iterated.
        given = {name: value for name, value in locals().copy().items() if value is not None}
        for name in ("self", "path", "id", "members", "on_event"):
            given.pop(name, None)
        # A child that is forked while a thread of the host imports a module could never import it.
        for module in ("logging", "raftcore._host.bytecode"):
            __import__(module)
        self.id: int = id
        self._path = path
        self._native: _Host | None = None
        self._native = _Host(path, id, members, _receiver(id, on_event), given)
        self._openings = Openings(self._native)
        open_hosts.add(self._native)

    @property
    def address(self) -> str:
        """Where this host listens, as `address:port`."""
        return self._get().address

    def group(
        self, machine: _Machine, *, id: int = 1, members: Mapping[int, str] | None = None
    ) -> Group[_Machine]:
        """Open a group with its state machine, whose state is restored first.

        Each opening needs a new state machine: the log is applied to it.

        `members` are the first members of this group, if they are not those of the host. Raises
        StoppedError when what is stored cannot be used. After a KeyboardInterrupt the group opens
        nevertheless: repeat the call with the same state machine to get it.
        """
        return self.groups({id: machine}, members=None if members is None else {id: members})[id]

    def groups(
        self,
        machines: Mapping[int, _Machine],
        *,
        members: Mapping[int, Mapping[int, str]] | None = None,
    ) -> dict[int, Group[_Machine]]:
        """Open many groups, all or none, much faster than `group` for each would.

        The keys of `machines`, of `members` and of the result are the ids of the groups.
        """
        check_arguments(machines, members)
        for earlier in self._openings.abandoned(machines):
            with contextlib.suppress(RaftError):
                earlier.wait(self)
        opening = self._openings.begin(machines, members)
        try:
            groups: dict[int, Group[_Machine]] = {it.id: it for it in opening.wait(self)}
            for id, machine in machines.items():
                if isinstance(machine, ReplicatedObject):
                    machine._group = groups[id]
            return groups
        except BaseException as error:
            self._openings.abandon(opening, machines, error)
            raise

    def metrics(self) -> str:
        """Return counters and the state of all groups, in the text format of Prometheus."""
        return self._get().metrics()

    def metric_values(self) -> MetricValues:
        """Return the host's counters as numbers. `Group.status` has those of a group."""
        return self._get().metric_values()

    def close(self) -> None:
        """Hand leadership over and close the host. Calls that wait raise OutcomeUnknown.

        Afterwards no method of a state machine and no `on_event` runs any more, and the folder is
        free. Raises StoppedError when one of them, or the disk, hangs for five seconds; call it
        again to wait longer. Any thread and any signal handler may call it.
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
        # What went wrong inside matters more.
        with contextlib.suppress(RaftError) if kind else contextlib.nullcontext():
            self.close()

    def __repr__(self) -> str:
        return f"<Host {self.id} in {self._path}>"

    def __del__(self) -> None:
        native = getattr(self, "_native", None)
        if native is None or native.is_closed:
            return
        import warnings  # noqa: PLC0415

        warnings.warn(f"unclosed {self!r}", ResourceWarning, stacklevel=2, source=self)
        # In a thread of the host itself this fails: then it closes with the program.
        with contextlib.suppress(RaftError):
            self.close()
