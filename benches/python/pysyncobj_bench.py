"""The benchmark of PySyncObj: three instances in one thread, connected over the loopback.

PySyncObj has no I/O-free node, so its results include socket I/O. This benchmark commits only a
hundredth of the requested number of entries, and at most 2,000.
"""

import socket
import sys
import time

from meter import Meter, arguments, report
from pysyncobj import SyncObj, SyncObjConf, replicated

LIMIT_SECONDS = 120


class Log(SyncObj):
    """Counts the applied entries and computes their checksum."""

    def __init__(self, own, others, conf):
        super().__init__(own, others, conf)
        self.applied = self.sum = 0

    @replicated
    def put(self, data):
        self.applied += 1
        self.sum += self.applied ^ data[0]


def main():
    workload, args = arguments()
    if workload != "commit":
        sys.exit(f"{workload} is not supported")
    entries = min(args.get("entries", 200_000) // 100, 2_000)
    batch, payload = args.get("batch", 1), args.get("payload", 128)
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(args.get("voters", 3))]
    addresses = [f"127.0.0.1:{one.getsockname()[1]}" for one in sockets]
    for one in sockets:
        one.close()
    # Tick the members from the loop below instead of from background threads. A single entry is
    # cheapest if it is sent at once. A batch is cheapest in one append, for which the leader waits
    # for its timer, so the timer is reduced to 1 ms.
    sending = {"appendEntriesUseBatch": False} if batch == 1 else {"appendEntriesPeriod": 0.001}
    conf = SyncObjConf(autoTick=False, commandsQueueSize=1 << 20, **sending)
    members = [Log(own, [o for o in addresses if o != own], conf) for own in addresses]
    end = time.monotonic() + LIMIT_SECONDS

    def until(condition):
        while not condition():
            for member in members:
                member.doTick(0.0)
            if time.monotonic() > end:
                sys.exit("timed out")

    until(lambda: all(member.isReady() for member in members))
    leader = next((m for m in members if m._isLeader()), members[0])
    meter = Meter()
    for proposed in range(0, entries, batch):
        count = min(batch, entries - proposed)
        for number in range(proposed, proposed + count):
            leader.put(bytes([number & 255]) * payload)
        until(lambda: all(member.applied >= proposed + count for member in members))  # noqa: B023
    figures = meter.figures(entries)
    if {member.applied for member in members} != {entries}:
        sys.exit("not every member applied all proposed entries")
    figures["check_sum"] = members[0].sum
    report(figures)


main()
