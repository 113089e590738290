"""A counter replicated on three members in one process, with PySyncObj."""

from pysyncobj import SyncObj, replicated


class Counter(SyncObj):
    def __init__(self, own, others):
        super().__init__(own, others)
        self.value = 0

    @replicated
    def add(self, by):
        self.value += by
        return self.value


members = ["127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"]
counters = [Counter(own, [other for other in members if other != own]) for own in members]
for counter in counters:
    counter.waitReady()
for counter in counters:
    print(counter.add(2, sync=True))
