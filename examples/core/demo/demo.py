#!/usr/bin/env python3
"""Tests a key-value cluster under faults: no acknowledged write may be lost.

    demo.py --binary kv-c --binary kv-go --binary "python main.py"
                                       kill each node as leader, suspend one node, and add one
    demo.py --binary kv-c --keep       the same with one service; the cluster stays up at the end
    demo.py --binary kv-c --kills 50   soak test: kill -9 random nodes at random moments

The demo prints a timeline of events, and also draws it if --plot is given. The last line of output
reports success or failure, and the exit code is 0 or 1 accordingly. Only the standard library is
needed.
"""

import argparse
import pathlib
import random
import shlex
import sys

from cluster import Cluster, Failure
from plot import Plot
from soak import soak
from steps import Demo

# Take snapshots often, so that even a node that was down only briefly must catch up from a
# snapshot.
SNAPSHOT_ARGUMENTS = ["--snapshot-entries", "300", "--catch-up-entries", "50"]


def parse_arguments():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--binary",
        action="append",
        required=True,
        help="the command that starts a node; if repeated, the nodes use the commands round-robin",
    )
    parser.add_argument("--keep", action="store_true", help="leave the cluster up at the end")
    parser.add_argument(
        "--kills", type=int, default=0, help="run the soak test instead, with this many kills"
    )
    parser.add_argument(
        "--seed", type=int, default=None, help="the seed of the soak test (default: a new one)"
    )
    parser.add_argument("--plot", type=pathlib.Path, help="where to draw the timeline, an SVG file")
    return parser.parse_args()


def keep(demo):
    """Leaves the cluster running and prints how to use and stop it."""
    cluster = demo.cluster
    cluster.keep = True
    running = cluster.running()
    print("\nThe cluster stays up:")
    for node in running:
        print(f"  node {node.id}  {node.url}  (process {node.process.pid}, log {node.log_path})")
    print(f"  write   curl -L {running[0].url}/my-key -XPUT -d bar")
    print(f"  read    curl -L {running[-1].url}/my-key")
    print(f"  watch   {running[0].url}/_/")
    pids = " ".join(str(node.process.pid) for node in running)
    print(f"  stop    kill {pids}; sleep 1; rm -r {cluster.directory}")


def report(demo, path):
    """Prints a summary in two lines and draws the plot."""
    end = demo.line.now()
    times = demo.seconds_of(demo.times)
    leaderships = demo.elections.leaderships(demo.line)
    demo.line.summary(times, leaderships)
    if path is None:
        return
    nodes = list(demo.cluster.nodes.values())
    end = max(times, default=end) + 0.5
    languages = list(dict.fromkeys(node.language for node in nodes))
    spoken = " and ".join(filter(None, [", ".join(languages[:-1]), languages[-1]]))
    text = Plot(nodes, times, leaderships, demo.line.events, end).draw(
        f"One cluster in {spoken}",
        f"{len(times):,} writes acknowledged to clients, none lost. At most "
        f"{max(demo.outages, default=0):.1f} s without a leader.",
    )
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    print(f"\n{path}: a plot of the leaders, the write rate and the faults")


def main():
    arguments = parse_arguments()
    sys.stdout.reconfigure(line_buffering=True)
    seed = arguments.seed if arguments.seed is not None else random.SystemRandom().randrange(10**9)
    commands = [shlex.split(binary) for binary in arguments.binary]
    cluster = Cluster(commands, arguments=SNAPSHOT_ARGUMENTS)
    demo = Demo(cluster, seed)
    try:
        if arguments.kills:
            soak(demo, arguments.kills)
        else:
            demo.play()
        for node in cluster.nodes.values() if not arguments.keep else ():
            if node.running and node.stop() != 0:
                raise Failure(
                    f"node {node.id} exited with {node.process.returncode} on SIGTERM\n"
                    f"{node.log_tail()}"
                )
    except (Failure, OSError) as problem:
        demo.line.verdict(False, f"{problem}\n      (seed {seed})")
        return 1
    outage = f", {max(demo.outages):.2f} s without a leader" if demo.outages else ""
    seconds = demo.line.now()
    report(demo, arguments.plot)
    demo.line.verdict(
        True,
        f"{len(demo.acknowledged):,} keys acknowledged, none lost; "
        f"{demo.keys_checked:,} values read and compared, "
        f"{demo.checks:,} counter reads up to date{outage}; {seconds:.1f} s",
    )
    if arguments.keep:
        keep(demo)
    return 0


if __name__ == "__main__":
    sys.exit(main())
