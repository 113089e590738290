"""The order service on SQLite whose members differ in `differing.py`, which describes its arguments
and its input lines. `unversioned.py` adds the bug `short`, which rejects keys and ids of over five
characters, the line `delete KEY`, and the variable NO_CHECKS."""

import json
import math
import os
import sys
import uuid
from pathlib import Path

import raftcore
from raftcore.sqlite import Database

folder, host_id, members, bug = sys.argv[1:]


class Orders(Database):
    migrations = ("CREATE TABLE orders (key TEXT PRIMARY KEY, id TEXT)",)

    def apply(self, command: list[str], at: raftcore.At) -> str:
        verb, key, *given = command
        wrong = {"random": uuid.uuid4().hex, "region": f"{os.environ['REGION']}{at.index}"}
        id = given[0] if given else wrong.get(bug, str(at.index))
        if bug == "short" and max(len(key), len(id)) > 5:
            raise raftcore.Rejected("too long")
        if verb == "delete":
            self.db.execute("DELETE FROM orders WHERE key = ?", (key,))
        elif verb == "close":
            if not self.db.execute("DELETE FROM orders WHERE id = ?", (key,)).rowcount:
                raise ValueError("no such order")
        else:
            self.db.execute("REPLACE INTO orders VALUES (?, ?)", (key, id))
        return id


def answer(group: raftcore.Group[Orders], words: list[str]) -> object:
    if words[0] == "order":
        return group.propose_once(words[1], words)
    if words[0] in ("set", "delete", "close"):
        return group.propose(words)
    return json.dumps(group.read(lambda it: dict(it.db.execute("SELECT * FROM orders"))))


addresses = {int(id): address for id, address in json.loads(members).items()}
interval = math.inf if "NO_CHECKS" in os.environ else None
with (
    Orders(Path(folder, "orders.sqlite")) as orders,
    raftcore.Host(
        Path(folder, "log"),
        id=int(host_id),
        members=addresses,
        timeout=300,
        verify_interval=interval,
    ) as host,
):
    group = host.group(orders)
    for line in sys.stdin:
        try:
            print(answer(group, line.split()), flush=True)
        except raftcore.RaftError as error:
            print(error, flush=True)
