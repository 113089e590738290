"""A replicated list: three processes, each of which takes items from standard input."""

import sys
from contextlib import suppress

import raftcore


class List(raftcore.StateMachine):
    def __init__(self):
        self.items = []

    def apply(self, item, at):
        self.items.append(item)
        return len(self.items)

    def save(self):
        return self.items

    def restore(self, items):
        self.items = items


if len(sys.argv) < 2 or not sys.argv[1].isdecimal():
    sys.exit("usage: first.py ID")
id = int(sys.argv[1])
members = {1: "127.0.0.1:7101", 2: "127.0.0.1:7102", 3: "127.0.0.1:7103"}
with suppress(KeyboardInterrupt), raftcore.Host(f"list-{id}", id=id, members=members) as host:
    group = host.group(List())
    for line in filter(str.strip, sys.stdin):
        try:
            # returns once two members have the item on disk
            print(group.propose(line.strip()), end=" ")
            print(group.read(lambda list: list.items), flush=True)
        except raftcore.RaftError as error:  # for example, the other members have not started yet
            print(error, flush=True)
