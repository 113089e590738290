"""Records which node led when. It polls the nodes, because a killed node forgets its elections."""

import threading
import time


class Elections(threading.Thread):
    """Collects the elections from /_/status of all nodes."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.terms = {}  # term -> (Unix time in ms, leader)
        self.stopping = threading.Event()
        self.start()

    def run(self):
        while not self.stopping.wait(0.25):
            self.look()

    def look(self):
        """Polls each node once."""
        for node in self.cluster.awake():
            status = node.status(timeout=0.5)
            for election in status["elections"] if status else ():
                at, leader = election["at_ms"], election["leader"]
                self.terms[election["term"]] = min(
                    self.terms.get(election["term"], (at, leader)), (at, leader)
                )

    def leaderships(self, timeline):
        """Lists (start, end, node) for each leader's tenure, in order, in seconds since the demo
        started."""
        self.stopping.set()
        self.join()
        self.look()
        clock = time.time() - time.monotonic()
        starts = [
            (at / 1000 - clock - timeline.started, leader)
            for _, (at, leader) in sorted(self.terms.items())
        ]
        ends = [at for at, _ in starts[1:]] + [timeline.now()]
        found = []
        for (begin, node), until in zip(starts, ends, strict=True):
            for at, kind, fallen in timeline.events:
                if fallen == node and kind in ("kill", "freeze") and begin <= at < until:
                    until = at
            found.append((max(begin, 0.0), until, node))
        return found
