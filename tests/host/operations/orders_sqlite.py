"""The order service on SQLite whose members differ in `differing.py`, which describes its arguments
and its input lines."""

import json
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
        id = given[0] if verb == "set" else wrong.get(bug, str(at.index))
        self.db.execute("REPLACE INTO orders VALUES (?, ?)", (key, id))
        return id


def answer(group: raftcore.Group[Orders], words: list[str]) -> object:
    if words[0] == "order":
        return group.propose_once(words[1], words)
    if words[0] == "set":
        return group.propose(words)
    return json.dumps(group.read(lambda it: dict(it.db.execute("SELECT * FROM orders"))))


addresses = {int(id): address for id, address in json.loads(members).items()}
with (
    Orders(Path(folder, "orders.sqlite")) as orders,
    raftcore.Host(Path(folder, "log"), id=int(host_id), members=addresses, timeout=300) as host,
):
    group = host.group(orders)
    for line in sys.stdin:
        try:
            print(answer(group, line.split()), flush=True)
        except raftcore.RaftError as error:
            print(error, flush=True)
