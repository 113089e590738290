"""The text of the published pages of benchmark results. Each placeholder in braces is filled with a
result or setting of the benchmark run."""

import textwrap
from collections.abc import Callable, Iterator
from typing import NamedTuple

import report
from contenders import CONTENDERS
from host.builds import RELEASE
from host.loads import ON_LEADER, ONE_SLOW_DISK, RANDOM, TAILS, WAITING
from host.variants import COSTS, OWNERS_TASKS, WORKERS, WORKERS_TASKS, WORKERS_THREADS
from record import Run
from tables import grid, medians, number, prose, series, table
from workloads import WORKLOADS

CORE = """One process without network and disk, and one thread except in W11.
[README.md](README.md#the-workloads) defines the workloads. The contenders take turns. Times are CPU
time of the process, for all members together: the medians of the rounds, with their range. A ratio
is that of the medians; in brackets stands the median of the ratios round by round. Allocations are
counted in a run of their own."""

SERVICES = """Three processes on the loopback, with every write synced to the disk.
[README.md](README.md#the-services) defines the workload. The contenders take turns, and the table
has the medians of the rounds, with their range. `_c16` is with 16 clients, each of which waits for
an answer before it asks again. `cpu_us` is the CPU time of the three nodes together. The clients
run on the same cores."""

CALLS = """The tables have the medians of the rounds, some with their range. CPU time for a call is
that of all three processes. "Kernel workers" is the CPU time of the kernel's worker threads, which
finish asynchronous writes, and for which no process is charged."""

HOST = (
    """One group of three processes on the loopback, with a counter as state machine. A write is
acknowledged when a quorum has synced it, except in PySyncObj, and a read is linearizable. The
leader's process makes the calls. All contenders in Go have GOMAXPROCS {gomaxprocs}.

There are two ways to have 256 calls "in flight". The floor, raftcore in Rust, libraft, PySyncObj
and the row "with callbacks" start each call from the callback of another, which costs least.
Otherwise 256 callers block: they are threads in C, goroutines in Go and asyncio tasks in Python. In
a row "asynchronous", one goroutine waits for its oldest call, and then starts another. The table of
four writers has only the contenders with threads or goroutines.

raftcore packs the commands that wait into one entry, and has its default options. The peers make an
entry of each command, and have the best settings and calls that we found. A row "with a batcher"
adds code that the peer's user would have to write (`benches/host/go/load/batcher.go` and
`benches/host/libraft.c`): it packs the waiting commands of the 256 callers into one entry.

All contenders are up at the same time, and take turns: {rounds} rounds of {seconds:g} s. For one
writer a round is split into ten turns, because a machine's speed drifts by more than some
contenders differ. Each turn follows a warm-up of half its length.

"""
    + CALLS
)
HOST_CONTENDERS = {
    "floor": "no Raft, only what every replicated log must do (`benches/host/floor.c`)",
    "raftcore": "the host in Rust, with callbacks",
    "raftcore-c": "the host in C, with threads that block",
    "raftcore-c, with callbacks": "`raftcore_group_propose_async` and `raftcore_group_read_async`",
    "raftcore-go": "the host in Go, with goroutines that block",
    "raftcore-go, asynchronous": "`ProposeAsync` and `ReadAsync`",
    "raftcore-python": "the host in Python, with tasks that wait; a single writer blocks",
    "libraft": "libraft 0.15 with libuv, without snapshots; it has no reads. The writes that are "
    "due go into one `raft_apply`, and each counts when its own entry is applied",
    "libraft, with a batcher": "one entry for the writes that are due",
    "libraft-0.22": "libraft 0.22.1, likewise, with 1,024 entries in flight; its `raft_apply` "
    "takes only one buffer",
    "libraft-0.22, with a batcher": "one entry for the writes that are due",
    "dragonboat": "dragonboat v4 (commit 1687904) with its log Tan, one worker of each kind and a "
    "concurrent state machine, without snapshots. A caller waits on the channel of `Propose` or "
    "`ReadIndex`, which needs no context",
    "dragonboat, asynchronous": "the same calls",
    "dragonboat, with a batcher": "one `Propose` for the commands that wait, two in flight",
    "hashicorp": "hashicorp/raft 1.8.0 with raft-wal 0.4.0, `BatchApplyCh`, `MaxAppendEntries` "
    "1024, `LogCache`, `BatchingFSM` and `MaxRPCsInFlight` 1; its reads only check who leads",
    "hashicorp, asynchronous": "the futures of `Apply` and `VerifyLeader`",
    "hashicorp, with a batcher": "one `Apply` for the commands that wait",
    "pysyncobj": "PySyncObj 0.3.17, with callbacks and without snapshots. **It does not sync**: "
    "its journal is a mapped file, so a power cut can lose acknowledged writes. It has no "
    "linearizable reads. The calling thread drives it with `doTick`. For one writer "
    "`appendEntriesUseBatch` is off; for many it is on, with an `appendEntriesPeriod` of 3 ms",
}
HOST_SECTIONS = {
    WORKERS: (
        "Python's workers",
        """The leader's process, the owner, shares its group with
        [other Python processes](../docs/src/host-workers.md), which write 16 bytes through
        `raftcore.connect`. Each thread or task has one write in flight, and a worker has one thread
        unless its row says otherwise. The rows take turns, as above. CPU time is that of the three
        members and the workers. With four workers, the latencies are those of the slowest.""",
    ),
    COSTS: (
        COSTS,
        """One process with a group of one member. Each row names a call and its baseline, which
        take turns for {rounds} rounds. CPU time is that of the whole process. The dataclass has an
        int, a str, a float and a bool, and is stored by `MsgspecCodec`; the dicts have the same
        items. Saving is a snapshot of {cost_count:,} dataclasses. A round has as many commands, 256
        in flight from asyncio tasks, or as many selects by primary key, in one read of a
        `raftcore.sqlite.Database`. The baseline `sqlite3` runs the same statements in one
        transaction, without a host.""",
    ),
    "failover under writes": (
        "Failover under writes",
        """The time from `kill -9` of the leader's process to the next acknowledged write on a
        survivor. Each kill has a new cluster, and comes at a random moment while
        the leader has 256 writes in flight. Then both survivors write. raftcore needs one call,
        which waits for the new leader. The peers refuse or lose a write while there is no leader,
        so their survivors try every millisecond. The machine stays up and closes the process's
        connections.

        Each library has its default timers. raftcore, its last release and libraft 0.15 have an
        election timeout of 1 s, and a heartbeat every 0.1 s. hashicorp/raft has a
        `HeartbeatTimeout` and an `ElectionTimeout` of 1 s, and a heartbeat every 0.1 to 0.2 s.
        dragonboat has no defaults. It gets the election timeout of the example in its
        documentation, 1 s (`RTTMillisecond` 100, `ElectionRTT` 10), and a heartbeat every 0.1 s.
        All of them add a random time to the election timeout.

        raftcore and hashicorp/raft have pre-vote by default. libraft gets it in all three tables,
        with `raft_set_pre_vote`: without it, both survivors become candidates, and need a second
        election. dragonboat has `CheckQuorum`, and no pre-vote.

        In raftcore and its last release, most outages are near one of two values, 50 ms apart. The
        median can be either, however many kills there are, so compare the means. They get more
        kills than the peers, which do not run during the additional kills.""",
    ),
    "failover at rest": (
        "Failover at rest",
        """The same, after at least {idle_seconds} s without a call. By then raftcore's group
        [rests](../docs/src/host-groups.md#rest), and sends no heartbeats. The peers still send
        theirs: dragonboat's `Quiesce` is off by default.""",
    ),
    "failover after the loss of a machine": (
        "Failover after the loss of a machine",
        """The same as under writes, but the leader's process gets `SIGSTOP`. It
        falls silent, and no connection is closed or refused, so every library waits for its timer.
        Unlike with a lost machine, the kernel still acknowledges packets and accepts connections.
        The contenders' clusters start a second apart and overlap, and none is idle before its loss.

        All have the timers above, and so the same election timeout: a follower campaigns after at
        least 1 s without a message from its leader. raftcore, libraft and dragonboat draw the time
        from 1 to 2 s. hashicorp/raft checks every 1 to 2 s whether the last contact is older than
        `HeartbeatTimeout`, so it needs 1 to 3 s. Its `ElectionTimeout` only repeats an election.

        A follower of libraft or hashicorp/raft refuses its vote until its own timer has expired, so
        these two wait for the later survivor.""",
    ),
    RANDOM[10]: (
        "Random calls on a disk whose syncs take 10 ms",
        """One process starts {write_rate:,} writes of 16 bytes and {read_rate:,} reads a second,
        at random times (a seeded Poisson process). No call waits for an earlier one, and a latency
        counts from the start of the call. Rust uses callbacks, and Go a goroutine for each call.
        The contenders take turns: {rounds} rounds of {seconds:g} s, each after a warm-up of a fifth
        of that time. The CPU time includes the load's own timer.

        Unless a row says otherwise, the process is the leader's and the reads are linearizable. The
        idle group is a second group with the same leader, and gets no writes. A local read asks no
        other member; dragonboat's is `StaleRead`. hashicorp/raft has no call for one. Its read here
        is `Barrier`, which goes through the log: with `VerifyLeader`, its leader steps down under
        this load. libraft has no reads.

        The disk is simulated alike for all: a seccomp filter holds each `fsync`, `fdatasync` and
        write with `RWF_DSYNC` for 10 ms, and then the real call runs
        (`benches/host/slow_syncs.c`). The run fails if a write takes less than the delay.""",
    ),
    RANDOM[1]: ("Random calls on a disk whose syncs take 1 ms", "The same, with a delay of 1 ms."),
    RANDOM[0]: ("Random calls without a delay", "The same, on the machine's disk as it is."),
    WAITING: (
        "Callers that wait, on the same disks",
        """Each caller in the leader's process starts a call when its last one is answered. Blocking
        writers are threads in Rust, and the other callers use callbacks. On a disk with a delay, a
        round is half as long as above.""",
    ),
    TAILS: (
        "Random calls on disks with tails",
        """On every member a sync is held for {delay_ms} ms, but {tail_percent} % of the syncs are
        held for {tail_from_ms} to {tail_to_ms} ms instead, evenly distributed and independently of
        the other members. One process starts {uneven_rate} writes and {uneven_rate} reads a second
        at random times, as above. hashicorp/raft's read is again `Barrier`, which goes through the
        log. libraft has no reads, and so gets only the writes. Neither takes calls on a follower.

        Each row has the medians of {tails_runs} runs of {tails_seconds:g} s, with their range. A
        run follows a warm-up of at most a second. The table has the number of its calls, of which a
        thousandth lie above the 99.9th percentile. One slow sync delays many calls, so the high
        percentiles rest on a few syncs, and vary from run to run: compare their ranges. To get so
        many calls, the rows "on the leader" are measured at the same time, and then the others.
        They share the cores and the real disk, which raises the short latencies.

        The tail is drawn for each sync, so a library that syncs more often meets it more often.
        hashicorp/raft syncs on the leader before it sends, so its calls wait for two in a row.
        libraft writes with `io_submit`, which the filter holds too. That must not stop its event
        loop, so the filter makes it use its thread pool, as on a file system without asynchronous
        writes. Unlike in the other tables, each of its writes thus passes to another thread.""",
    ),
    ONE_SLOW_DISK: (
        "Random calls when only the leader's disk is slow",
        """The same load on the leader, once for {one_slow_seconds:g} s. After the election, each
        sync of the leader is held for {slow_ms} ms, and each of a follower for {delay_ms} ms. The
        two followers are a quorum, so Raft does not require a write to wait for the slow disk.""",
    ),
}

GROUPS = (
    """Three processes on the loopback, with groups of three and a counter as state machine. A
write is acknowledged when a quorum has synced it. raftcore has its default options: the election
timeout is 1 s.

Each round follows a warm-up of half its length.
[RESULTS-host.md](RESULTS-host.md) has the figures of one group.

"""
    + CALLS
)
GROUPS_OF_DRAGONBOAT = """dragonboat v4 has the same election timeout, quiescence, and its default
log Pebble: Tan allocates 64 MiB for each group. It has two log shards, and two workers each to
step, commit and apply, which measured better than one or the default 16. It runs alone, because its
idle groups would take the others' CPU time. Its groups count as resting after {settle_dragonboat}
s. Writes wake them before the kill, because quiesced groups do not notice a dead leader. It has no
callbacks of writes."""
# For each table of the groups benchmark: its title, and a description of how it was measured.
GROUPS_SECTIONS = {
    "groups": (
        "Start, rest and kill",
        """One measurement each. The clock starts before the processes, on empty folders. It stops
        when every process knows a leader of every group. raftcore's first start includes its wait
        of 2.5 election timeouts, so the CPU time (of all three processes) shows the growth better.

        Then the benchmark waits until the status of every group in every process says that it
        rests, for {rest_limit} s at most, and {settle} s more. The figures at rest are those of the
        most expensive process: its CPU time during the next {rest_seconds:g} s, and the growth of
        its resident memory since before it opened the groups. A KB is 1,000 bytes. Where the awake
        groups saturate the cores, the wait for rest varies from one second to most of a minute.

        At last the process that leads most groups is killed, after the same wait for rest. The
        clock stops when both survivors know a live leader of every group.""",
    ),
    "slow": (
        "Writes beside a slow callback",
        """One measurement each. Group 2 sleeps for {slow_seconds:g} s in `apply` (on all members),
        in a read, or in the callback of a write. Meanwhile the same process writes to group 1,
        which it leads, every 2 ms. It does not wait for answers, and a latency counts from the time
        at which the write was due.""",
    ),
    "writer": (
        "One writer beside resting groups",
        """One write of 16 bytes at a time, on the leader of group 1, in {rounds} rounds of
        {seconds:g} s. The "lone group" is a second cluster with one group, which takes turns with
        the first. The ratio is taken round by round.""",
    ),
    "spread": (
        "256 writes in flight over many groups",
        """Each process writes 16 bytes to the groups that it leads, and has their share of the 256
        callers. A caller moves to the next group after each write, so writes rarely share an entry.
        There are {rounds} rounds of {spread_seconds:g} s. The latencies are those of the slowest
        process.""",
    ),
    "local": (
        "Local reads",
        """One measurement of {seconds:g} s each. A follower makes one read at a time, so that reads
        cannot share messages. Syncs and TCP packets with data are those of all three processes,
        which also exchange heartbeats.""",
    ),
}

LOG = """Each log appends {batches} batches of entries of {bytes} bytes to an empty folder, with one
sync for each batch. The logs take turns for {rounds} rounds, and the tables have the medians, some
with their range. Times in microseconds are those of a batch."""
LOG_CONTENDERS = {
    "floor": "one direct `RWF_DSYNC` write from a huge page into a preallocated file",
    "raftcore-log": "[the durable log](../docs/src/log-format.md)",
    "dragonboat": "Tan, the log of dragonboat v4",
    "etcd": "the write-ahead log of etcd 3.7.5",
    "raft-wal": "hashicorp/raft-wal 0.4.0",
    "sqlite": "SQLite in WAL mode with `synchronous=FULL`",
}
LOG_SECTIONS = {
    "floor": (
        "In short turns with the floor",
        """A disk changes its speed from moment to moment. So raftcore-log and the floor also take
        turns of 25 batches, {compared:,} batches each in a round. The log is compacted now and
        then, so that it uses its files again, as in a running service.""",
    ),
    "open": (
        "Opening",
        "A log of {entries:,} entries is written, and then opened {openings} times.",
    ),
}

GUIDE_HOST = """**The host** runs in three processes on one machine, with synced writes of 16 bytes,
linearizable reads on the leader, and default timers. The slow disk syncs in 10 ms, under
{write_rate:,} writes and {read_rate:,} reads a second at random times. hashicorp/raft's read there
goes through the log, and so waits for a sync. Each library is tuned. Bold is a language's best
figure, even where the ranges of the rounds overlap, and a dash means not measured. raftcore packs
waiting commands into one log entry. If their users write such code, the others reach these
writes/s: {batchers}. In Python, a write takes {asyncio} µs of CPU time with 256 asyncio tasks in
the host's process, and {workers} µs from four [workers](host-workers.md) with four threads each.
From 256 tasks of one worker, it takes {workers_tasks} µs."""
GUIDE_CORE = """**The core** commits entries of 128 bytes on three members in one process, without a
disk. The figures are CPU time, and "encoded" includes serializing and parsing the messages. libraft
sends {late:.0f} messages for an entry, and its followers apply it a round later; we send
{ours:.0f}. If a heartbeat makes them apply it at once, libraft sends {prompt:.0f}, and takes
{time} ns for one entry."""
# The rows of the guide's tables, by language. Each row has a title, and the contenders of which it
# shows the best.
HOST_ROWS = {
    "Rust": {"raftcore, with callbacks": ["raftcore"]},
    "C": {
        "raftcore, with blocking calls": ["raftcore-c"],
        "raftcore, with callbacks": ["raftcore-c, with callbacks"],
        "libraft, with callbacks (the better of 0.15 and 0.22)": ["libraft", "libraft-0.22"],
    },
    "Go": {
        "raftcore, with blocking calls": ["raftcore-go"],
        "dragonboat v4, with blocking calls": ["dragonboat"],
        "raftcore, asynchronous": ["raftcore-go, asynchronous"],
        "dragonboat v4, asynchronous": ["dragonboat, asynchronous"],
        "hashicorp/raft 1.7 (the better of both forms)": ["hashicorp", "hashicorp, asynchronous"],
    },
    "Python": {
        "raftcore": ["raftcore-python"],
        "PySyncObj 0.3, which does not sync": ["pysyncobj"],
    },
}
CORE_ROWS = {
    "Rust": {
        "raftcore": ["raftcore"],
        "raft-rs 0.7": ["raft-rs", "raft-rs-best"],
        "openraft 0.10, which needs its async runtime": ["openraft"],
    },
    "C": {"raftcore": ["raftcore-c"], "libraft 0.22, applying a round later": ["c-raft-0.22-late"]},
    "Go": {
        "raftcore, through etcd's API, with a `MemoryStorage`": ["raftcore-go"],
        "raftcore, the same with `CoalesceAppends`": ["raftcore-go-coalesce"],
        "raftcore, with that and [messages as bytes](go.md#messages-as-bytes)": [
            "raftcore-go-bytes"
        ],
        "raftcore, after `raftcore-replace` of 3.6, with a `Storage` of your own": [
            "raftcore-replace-3.6"
        ],
        "etcd's raft 3.6": ["etcd-raft-3.6"],
        "etcd's raft 3.7": ["etcd-raft"],
    },
    "Python": {
        "raftcore": ["raftcore-python"],
        "PySyncObj 0.3, which needs sockets": ["pysyncobj"],
    },
}
SMALL_WRITES = "256 writes in flight, 16 bytes"
# The columns of the host's table. Each is (title, unit, result table, metric, how to choose the
# best).
HOST_COLUMNS = [
    ("median latency of one writer", "ms", "one writer, 16 bytes", "p50", min),
    ("throughput of 256 writers", "writes/s", SMALL_WRITES, "rate", max),
    ("throughput of 256 readers", "reads/s", "256 reads in flight", "rate", max),
    ("mean outage after `kill -9` of the leader", "s", "failover under writes", "failover", min),
]
# The columns of the core's table. Each is (title, workload, variant).
CORE_COLUMNS = [
    ("one entry at a time", "W1", "batch=1"),
    ("per entry, in batches of 16", "W1", "batch=16"),
    ("one at a time, encoded", "W2", "batch=1"),
    ("per entry in batches of 16, encoded", "W2", "batch=16"),
]
# The peers that have a row with a batcher, and their names in the guide.
BATCHERS = {
    "libraft": "libraft 0.15",
    "libraft-0.22": "libraft 0.22",
    "dragonboat": "dragonboat",
    "hashicorp": "hashicorp/raft",
}
MISSING = "\N{EN DASH}"


def listed(abouts: dict[str, str]) -> str:
    wrapper = textwrap.TextWrapper(100, subsequent_indent="  ", break_on_hyphens=False)
    return "\n".join(wrapper.fill(f"- {name}: {about}") for name, about in abouts.items())


def origin(run: Run) -> str:
    """Returns the sentence that names the date, commit and machine of the benchmark run."""
    found = run["origin"]
    return (
        f"One run of `make bench` on {run['date']}, at commit {found['commit'][:7]}: "
        f"{found['machine']}; {', '.join(found['tools'])}."
    )


def circumstances(run: Run) -> str:
    seconds, others = (
        sum(part[key] for part in run["parts"].values()) for key in ("seconds", "others")
    )
    text = (
        f"The run took {seconds / 60:.0f} minutes, in which other programs and the kernel's "
        f"threads used {100 * others / seconds:.0f} % of a core."
    )
    if run["failures"]:
        text += f" Measured again after a failure: {', '.join(dict.fromkeys(run['failures']))}."
    return text + (f" The run left out {run['without']}." if run["without"] else "")


def of_workloads(method: str, results: dict) -> Iterator[str]:
    names = {row["contender"] for row in results["rows"]}
    yield prose(method)
    yield listed({one.name: one.about for one in CONTENDERS if one.name in names})
    for workload in WORKLOADS:
        if settings := results["settings"].get(workload.name):
            arguments = settings["arguments"] and f", with `{settings['arguments']}`"
            yield f"## {report.heading(workload)}"
            yield f"{settings['rounds']} rounds{arguments}."
            yield report.table(workload, results["rows"])


def of_contenders(
    method: str, abouts: dict[str, str], results: dict, sections: dict
) -> Iterator[str]:
    """Renders a page of benchmark results. `abouts` describes the compared implementations, and
    each of them gets one row per table. The tables named in `sections` are instead rendered by
    `of_sections`, at the end of the page."""
    tables = {title: lines for title, lines in results["tables"].items() if title not in sections}
    names = {name for lines in tables.values() for name in lines}
    yield prose(method, **results["settings"])
    yield listed({name: about for name, about in abouts.items() if name in names})
    for title, lines in tables.items():
        yield f"## {title[0].upper()}{title[1:]}"
        yield table({name: lines[name] for name in abouts if name in lines})
    yield from of_sections(sections, results)


def of_sections(sections: dict[str, tuple[str, str]], results: dict) -> Iterator[str]:
    for key, (title, method) in sections.items():
        yield from (f"## {title}", prose(method, **results["settings"]))
        # The last release's rows on the slow disk serve only the ratios of summary.py.
        lines = results["tables"][key]
        yield table({label: lines[label] for label in lines if not label.startswith(RELEASE)})


def of_groups(results: dict, has_dragonboat: bool) -> Iterator[str]:
    method = f"{GROUPS}\n\n{GROUPS_OF_DRAGONBOAT}" if has_dragonboat else GROUPS
    yield prose(method, **results["settings"])
    yield from of_sections(GROUPS_SECTIONS, results)


def every(run: Run) -> Iterator[tuple[str, str]]:
    """Yields the file name and the text of each page of benchmark results."""
    results = {name: part["results"] for name, part in run["parts"].items()}
    for name, title, body in (
        ("RESULTS.md", "The core beside others", of_workloads(CORE, results["core"])),
        (
            "RESULTS-services.md",
            "The example services beside etcd",
            of_workloads(SERVICES, results["services"]),
        ),
        (
            "RESULTS-host.md",
            "The host beside others",
            of_contenders(HOST, HOST_CONTENDERS, results["host"], HOST_SECTIONS),
        ),
        (
            "RESULTS-groups.md",
            "The host with many groups and slow callbacks",
            of_groups(results["groups"], run["without"] != "dragonboat"),
        ),
        (
            "RESULTS-log.md",
            "The durable log beside others",
            of_contenders(LOG, LOG_CONTENDERS, results["log"], LOG_SECTIONS),
        ),
    ):
        head = [
            "<!-- Written by benches/publish.py. The wording is in benches/pages.py. -->",
            f"# {title}",
            prose("{text}", text=f"{origin(run)} {circumstances(run)}"),
        ]
        yield name, "\n\n".join([*head, *body]) + "\n"


class Column(NamedTuple):
    """A column of a table in the guide."""

    title: str
    unit: str
    figures: dict[str, float]
    """The figure of each contender."""
    best: Callable

    def cells(self, rows: dict[str, list[str]]) -> list[str]:
        """Returns the cells of one language. If it has several figures, the best is in bold."""
        found = {
            title: self.best(figures)
            for title, names in rows.items()
            if (figures := [self.figures[name] for name in names if name in self.figures])
        }
        texts = {title: f"{number(figure)} {self.unit}" for title, figure in found.items()}
        if len(found) > 1:
            winner = self.best(found, key=found.get)
            texts[winner] = f"**{texts[winner]}**"
        return [texts.get(title, MISSING) for title in rows]


class Percentiles(NamedTuple):
    """A column of a table in the guide whose cells have a median and a 99th percentile."""

    title: str
    median: Column
    tail: Column

    def cells(self, rows: dict[str, list[str]]) -> list[str]:
        pairs = zip(self.median.cells(rows), self.tail.cells(rows), strict=True)
        return [MISSING if MISSING in pair else " / ".join(pair) for pair in pairs]


def by_language(
    languages: dict[str, dict[str, list[str]]], columns: list[Column | Percentiles]
) -> str:
    lines = [
        [language, *line]
        for language, rows in languages.items()
        for line in zip(rows, *(column.cells(rows) for column in columns), strict=True)
    ]
    return grid(["language", "library", *(column.title for column in columns)], lines)


def short_core(rows: list[dict]) -> str:
    metrics = {workload.name: workload.metric for workload in WORKLOADS}
    columns = []
    for title, workload, variant in CORE_COLUMNS:
        found = report.pick(rows, workload, variant, metrics[workload])
        figures = {name: row["median"] for name, row in found.items()}
        columns.append(Column(title, "ns", figures, min))
    return by_language(CORE_ROWS, columns)


def beside_libraft(rows: list[dict]) -> dict[str, object]:
    """The messages for an entry of raftcore and of both variants of libraft, and the time of the
    variant whose followers apply as early as ours."""
    names = {"ours": "raftcore-c", "prompt": "c-raft-0.22", "late": "c-raft-0.22-late"}
    messages, times = (
        {key: report.pick(rows, "W1", "batch=1", metric)[names[key]]["median"] for key in names}
        for metric in ("messages_per_entry", "cpu_ns_per_entry")
    )
    return {**messages, "time": number(times["prompt"])}


def on_slow_disk(tables: dict, call: str) -> Percentiles:
    """The column with the latencies of a "read" or a "write" on the leader. It leaves out a peer
    with failed calls, whose latencies are only those of the other calls."""
    found = {
        label.removesuffix(f", {ON_LEADER}"): medians(rounds)
        for label, rounds in tables[RANDOM[10]].items()
        if not medians(rounds).get("fails")
    }
    median, tail = (
        Column(metric, "ms", {name: figures[metric] for name, figures in found.items()}, min)
        for metric in (f"{call}_p50", f"{call}_p99")
    )
    return Percentiles(f"{call} on a slow disk: median / 99 %", median, tail)


def short_host(tables: dict) -> str:
    columns = []
    for title, unit, section, metric, best in HOST_COLUMNS:
        figures = {name: medians(rounds)[metric] for name, rounds in tables[section].items()}
        columns.append(Column(title, unit, figures, best))
    columns += [on_slow_disk(tables, call) for call in ("read", "write")]
    return by_language(HOST_ROWS, columns)


def batchers(tables: dict) -> str:
    """The peers' rates behind a batcher."""
    rates = [
        f"{number(medians(rounds)['rate'])} with {title}"
        for name, title in BATCHERS.items()
        if (rounds := tables[SMALL_WRITES].get(f"{name}, with a batcher"))
    ]
    return series(rates)


def overview(run: Run) -> str:
    """The text between the benchmark markers in docs/src/performance.md."""
    host, core = (run["parts"][name]["results"] for name in ("host", "core"))
    costs = {
        key: number(medians(host["tables"][WORKERS][label])["cpu"])
        for key, label in (
            ("asyncio", OWNERS_TASKS),
            ("workers", WORKERS_THREADS),
            ("workers_tasks", WORKERS_TASKS),
        )
    }
    parts = [
        prose(GUIDE_HOST, batchers=batchers(host["tables"]), **costs, **host["settings"]),
        short_host(host["tables"]),
        prose(GUIDE_CORE, **beside_libraft(core["rows"])),
        short_core(core["rows"]),
        prose("{origin}", origin=origin(run)),
    ]
    return "\n\n".join(parts) + "\n"
