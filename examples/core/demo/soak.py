"""Kills nodes at random times, sometimes a majority at once. No acknowledged write may be lost."""

import random
import time

from cluster import Failure
from load import Load


def soak(demo, kills):
    """Runs the soak test on the demo's cluster."""
    chance = random.Random(demo.seed)
    cluster, line = demo.cluster, demo.line
    nodes = cluster.nodes
    demo.step_start()
    line.title(f"{kills} kills at random moments under load, seed {demo.seed}")
    demo.load = load = Load(cluster.running(), "soak", seed=demo.seed)
    done = 0
    while done < kills and not load.problems:
        time.sleep(chance.uniform(0.05, 1.5))
        victims = chance.sample(sorted(nodes), chance.choice([1, 1, 1, 1, 2, 3]))
        found = cluster.find_leader()
        for number in victims:
            nodes[number].kill()
        done += len(victims)
        away = chance.uniform(0.0, 2.0)
        which = " and ".join(
            f"{v}{' (leader)' if found and found[0].id == v else ''}" for v in victims
        )
        line.say(
            f"kill -9 of {which}; back in {away:.2f} s; {load.count():,} writes acknowledged so far"
        )
        time.sleep(away)
        for number in victims:
            cluster.start(nodes[number])
        if len(victims) > 1 or chance.random() < 0.5:
            cluster.wait_for_leader(30)
        broken = [n for n in nodes.values() if not n.running]
        if broken:
            raise Failure(f"node {broken[0].id} ended by itself\n{broken[0].log_tail()}")
    demo.wait_for_writes(20, 30)
    demo.finish(load)
    line.say(
        f"{load.count():,} writes acknowledged, {load.retries:,} retries, "
        f"{load.checks:,} counter reads, all correct"
    )
    for node in nodes.values():
        demo.check_local(node)
