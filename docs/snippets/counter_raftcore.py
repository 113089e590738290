"""A counter replicated on three members in one process, with raftcore."""

from raftcore import Host, ReplicatedObject, replicated


class Counter(ReplicatedObject):
    def __init__(self):
        self.value = 0

    @replicated
    def add(self, by):
        self.value += by
        return self.value


members = {1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003"}
hosts = [Host(f"data/{id}", id=id, members=members) for id in members]
counters = [Counter() for _ in members]
for host, counter in zip(hosts, counters, strict=True):
    host.group(counter)
for counter in counters:
    print(counter.add(2))
