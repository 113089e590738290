#!/usr/bin/env python3
"""Measures examples/host/store-rocksdb with a large state, under steady writes. One member goes
through snapshots and kills, and a second one joins. Each size runs without and with the option
`snapshots_on_demand`. benches/README.md describes the run.

    benches/host/large_state.py                   1 and 5 GB; needs 49 GB of free disk
    benches/host/large_state.py --publish         the same, and writes benches/RESULTS-large.md
    benches/host/large_state.py 0.5 --prefix DIR  one size, on the library installed in DIR
"""

import argparse
import itertools
import os
import signal
import sys
import time
from pathlib import Path

import builds  # first, because it extends the import path

import large_page
import large_phases
import record
from large_on_demand import OnDemandTrial
from large_phases import DESCRIPTOR_BOUND, GB, MB, Result, Trial
from large_store import Build
from members import MemberError
from processes import OWN_NETWORK

SIZES_GB = [1.0, 5.0]
SMALLEST_GB, LARGEST_GB = 0.001, 5
RATE_MB = 50
PAGE = builds.ROOT / "benches/RESULTS-large.md"
STORE_VARIABLE = "LARGE_STATE_STORE"


def resolved(path: str) -> Path:
    return Path(path).resolve()


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("sizes", nargs="*", type=float, default=SIZES_GB, metavar="GB", help="sizes of the state")
    add("--rate", type=float, default=RATE_MB, help=f"of the writes, in MB/s (default: {RATE_MB})")
    add("--prefix", type=resolved, help="an installed library and tool, instead of this tree's")
    add("--folder", type=Path, default=builds.BUILT, help="where the data goes, in a new folder")
    add("--build", action="store_true", help="only build")
    add("--publish", action="store_true", help=f"write {PAGE.name}, if nothing fails")
    options = parser.parse_args()
    if not all(SMALLEST_GB <= size <= LARGEST_GB for size in options.sizes):
        parser.error(f"a size must be from {SMALLEST_GB} to {LARGEST_GB} GB")
    if not options.rate >= 1:
        parser.error("--rate must be at least 1")
    if options.prefix and not (options.prefix / "bin/raftcore").exists():
        parser.error(f"raftcore is not installed in {options.prefix}")
    # The page names this tree's commit, and the file system of its folder `target`.
    if options.publish and (options.prefix or options.folder != builds.BUILT):
        parser.error("--publish takes neither --prefix nor --folder")
    return options


def build_store(prefix: Path | None) -> Path:
    if not prefix:
        builds.install_library()
    return builds.build_rocksdb_store(prefix or builds.PREFIX)


def build_and_enter_own_network(prefix: Path | None) -> Build:
    """Builds, which may need the network. Then starts this script again in a network namespace,
    because the example has fixed ports. Only that second start returns."""
    if STORE_VARIABLE not in os.environ:
        env = {**os.environ, STORE_VARIABLE: str(build_store(prefix))}
        os.execvpe(OWN_NETWORK[0], [*OWN_NETWORK, sys.executable, *sys.argv], env)
    return Build(prefix or builds.PREFIX, Path(os.environ[STORE_VARIABLE]))


def measure(build: Build, folder: Path, sizes: list[int], rate: float) -> list[Result]:
    """Prints the tables of the runs that were finished, also if a later one fails."""
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: large_phases.interrupted.set())
    results: list[Result] = []
    try:
        for kind, size in itertools.product((Trial, OnDemandTrial), sizes):
            results.append(large_phases.measure(kind, build, folder, size, rate))
    except (MemberError, EOFError, TimeoutError, AssertionError) as error:
        # Ctrl-C also ends the members, which would be reported as their failure.
        reason = "interrupted" if large_phases.interrupted.is_set() else error
        raise SystemExit(f"large_state: {reason}") from None
    finally:
        if results:
            print(f"\n{large_page.tables(results)}", flush=True)
    return results


def check_descriptors(results: list[Result]) -> None:
    for result in results:
        if result.host_descriptors > DESCRIPTOR_BOUND:
            raise SystemExit(
                f"large_state: at {result.name}, a member had {result.host_descriptors} "
                f"descriptors in its host's folder; the bound is {DESCRIPTOR_BOUND}"
            )


def measure_and_publish(build: Build, folder: Path, sizes: list[int], rate: float) -> None:
    origin = record.origin()
    # Flush what the build has left, so that the kernel does not write it during the measurement.
    os.sync()
    began, others = time.monotonic(), record.cpu_of_others()
    results = measure(build, folder, sizes, rate)
    seconds, others = time.monotonic() - began, max(record.cpu_of_others() - others, 0)
    check_descriptors(results)
    if changed := record.differences(origin, record.origin()):
        raise SystemExit(f"large_state: nothing is published, because the run ended with {changed}")
    circumstances = origin | {
        "date": time.strftime("%Y-%m-%d"),
        "rocksdb": record.output("pkg-config", "--modversion", "rocksdb").strip(),
        "minutes": seconds / 60,
        "others": 100 * others / seconds,
    }
    PAGE.write_text(large_page.page(results, rate, circumstances))
    print(f"\nwrote {PAGE}")


def main() -> None:
    options = parse_options()
    if options.build:
        build_store(options.prefix)
        return
    if options.publish and (changes := record.uncommitted_sources()):
        raise SystemExit(f"large_state: commit before you publish: {', '.join(changes)}")
    sizes, rate = [round(size * GB) for size in options.sizes], options.rate * MB
    folder = options.folder.resolve()
    folder.mkdir(parents=True, exist_ok=True)
    large_phases.check_free_disk(folder, max(sizes))
    build = build_and_enter_own_network(options.prefix)
    if options.publish:
        measure_and_publish(build, folder, sizes, rate)
    else:
        check_descriptors(measure(build, folder, sizes, rate))


if __name__ == "__main__":
    main()
