"""The tables that large_state.py prints, and the page in which it publishes them."""

import statistics
from typing import Any

import large_meters
import large_on_demand
import large_phases
import large_store
from large_phases import AIM_SECONDS, GB, MB, Phase, Result
from tables import grid, number, prose

METHOD = """[The store on RocksDB](../examples/host/store-rocksdb) runs with its own options, and
with a limit of {limit:,} descriptors. Two of its three founders are removed before the first write.
One caller writes values of {value:,} random bytes to the keys in turn, at up to {rate:g} MB/s. It
waits for each answer, and does not make up for a slow one.

The member is filled to the size, and then overwritten. The host decides when to take snapshots.
Each size runs twice: with whole snapshots, and with the option `snapshots_on_demand` ("on demand").

With whole snapshots, after the first snapshot of the full state, the member gets `kill -9` halfway
through the second, when its log is longest. It starts again and stores that snapshot. Then a second
member joins. After each of the two snapshots and the join, the phase goes on for a tenth of the
state, so that it includes the deletion of old files. At the end, both members must return the last
acknowledged value of every key.

On demand, the member gets `kill -9` {kills} times, at points spread evenly over the interval
between two stubs, and the median time to open counts. Then a second member joins, which must take
exactly one transfer. It joins as a learner, so that the first can write without it. The writes go
on until stubs have replaced the whole snapshot and its log. Then the second member is killed,
misses {missed} MiB, which is half of `snapshot_bytes`, and must catch up without a snapshot. It
becomes a voter, and both are checked as above. Last, the writes stop, and a backup is restored as a
new cluster, which must return the last acknowledged value of every key too.

The time to open runs from the start of the process to the answer to its first read. It includes
RocksDB's recovery and the replay, with what the kill left in the page cache. No write is made
meanwhile. The join ends when the new member votes, or on demand when `raftcore ready` succeeds on
it. The time to restore ends with the first read of the new cluster. The peaks do not include the
backup and the restore.

Memory is the kernel's peak of resident memory. Disk space and descriptors are sampled every
{sample:g} s, and include deleted files that are still open. The run fails if a member has more than
{bound} descriptors in its host's folder.

The plain loop overwrites {block:,} bytes of a file on the same disk, calls `fdatasync`, and pauses
for {pause:g} ms. It runs during the writes, so it meets the same load, including the store's own. A
long write beside short syncs has waited for the host or for RocksDB. The aim is that no write takes
{aim:g} s."""
SAMENESS = """On demand, the highest figure of the sizes is {folder:.0f} % above the lowest for the
folder under overwrites, and {opening:.0f} % for the time to open. The aim is at most 25 % for
both."""
PHASE_COLUMNS = [
    "phase",
    "time, s",
    "written, MB/s",
    "median write, ms",
    "longest write, ms",
    "longest plain sync, ms",
    "peak of the first host's folder, GB",
]


def summary_of(result: Result) -> dict[str, str]:
    def both(figure: str, unit: int = 1) -> str:
        usages = (result.first, result.joiner)
        return " / ".join(number(getattr(usage, figure) / unit) for usage in usages)

    def if_measured(seconds: float | None) -> str:
        return "" if seconds is None else number(seconds)

    slowest = max(result.phases, key=lambda phase: max(phase.writes))
    writes = [seconds for phase in result.phases for seconds in phase.writes]
    slow_writes = sum(seconds >= AIM_SECONDS for seconds in writes)
    longest_sync = max(phase.longest_sync for phase in result.phases)
    return {
        "time to open after the kill, s": number(result.open_seconds),
        "peak of the host's folder under overwrites, GB": number(result.steady_folder / GB),
        "time to join, s": number(result.join_seconds),
        "transfers to the second member": str(result.transfers),
        "time to back up, s": if_measured(result.backup_seconds),
        "time to restore, s": if_measured(result.restore_seconds),
        "peak memory, MB": both("memory", MB),
        "peak of the host's folder, GB": both("host_folder", GB),
        "peak of the database, GB": both("database", GB),
        "peak disk of both members, GB": number(result.disk / GB),
        "peak descriptors in the host's folder": both("host_descriptors"),
        "peak descriptors of the process": both("all_descriptors"),
        "longest write, ms": f"{number(max(writes) * 1000)} ({slowest.name})",
        "longest plain sync, ms": number(longest_sync * 1000),
        f"writes of {AIM_SECONDS:g} s or more": f"{slow_writes} of {len(writes):,}",
    }


def row_of(phase: Phase) -> list[str]:
    rate = len(phase.writes) * large_store.VALUE_BYTES / phase.seconds
    waits = (statistics.median(phase.writes), max(phase.writes), phase.longest_sync)
    figures = (phase.seconds, rate / MB, *(seconds * 1000 for seconds in waits))
    return [phase.name, *map(number, figures), number(phase.host_folder / GB)]


def sameness(results: list[Result]) -> list[str]:
    """The paragraph that compares the sizes on demand, if there are several."""

    def percent_apart(figure: str) -> float:
        figures: list[float] = [getattr(result, figure) for result in on_demand]
        return 100 * (max(figures) / min(figures) - 1)

    on_demand = [result for result in results if result.is_on_demand]
    if len(on_demand) < 2:
        return []
    folder, opening = percent_apart("steady_folder"), percent_apart("open_seconds")
    return [prose(SAMENESS, folder=folder, opening=opening)]


def tables(results: list[Result]) -> str:
    summaries = [summary_of(result) for result in results]
    rows = [[label, *(summary[label] for summary in summaries)] for label in summaries[0]]
    parts = [
        "## Times and peaks",
        "Of two figures, the second is that of the member that joins.",
        grid(["", *(result.name for result in results)], rows),
        *sameness(results),
    ]
    for result in results:
        phases = grid(PHASE_COLUMNS, map(row_of, result.phases))
        parts += [f"## The phases at {result.name}", phases]
    return "\n\n".join(parts)


def page(results: list[Result], rate: float, circumstances: dict[str, Any]) -> str:
    """`circumstances` has the keys of `record.origin`, and `date`, `rocksdb`, `minutes` and
    `others`."""
    origin = prose(
        """One run of `benches/host/large_state.py` on {date}, at commit {commit:.7}: {machine};
        {tools[0]}, {tools[1]}, RocksDB {rocksdb}. The run took {minutes:.0f} minutes, in which
        other programs and the kernel's threads used {others:.0f} % of a core.""",
        **circumstances,
    )
    method = prose(
        METHOD,
        limit=large_store.DESCRIPTOR_LIMIT,
        value=large_store.VALUE_BYTES,
        rate=rate / MB,
        sample=large_meters.SAMPLE_SECONDS,
        bound=large_phases.DESCRIPTOR_BOUND,
        block=large_meters.SYNC_BYTES,
        pause=large_meters.SYNC_PAUSE_SECONDS * 1000,
        kills=large_on_demand.KILLS,
        missed=large_on_demand.SNAPSHOT_BYTES >> 21,
        aim=AIM_SECONDS,
    )
    head = "<!-- Written by benches/host/large_state.py. The wording is in large_page.py there. -->"
    return "\n\n".join([head, "# A large state", origin, method, tables(results)]) + "\n"
