"""Member 3 of the job queue, which can send commands that the examples' input lines cannot hold.

Each input line is a bytes literal to propose, or `verify`.
"""

import ast
import sys
from pathlib import Path
from typing import Any

import raftcore

EXAMPLE = Path(__file__).resolve().parents[3] / "examples/host/job_queue.py"
definitions: dict[str, Any] = {}
exec(EXAMPLE.read_text().partition("\nif len(sys.argv)")[0], definitions)

members = {id: f"127.0.0.1:{7100 + id}" for id in (1, 2, 3)}
with raftcore.Host("queue-3", id=3, members=members, timeout=60) as host:
    queue = host.group(definitions["Queue"]())
    for line in map(str.strip, sys.stdin):
        try:
            if line == "verify":
                found = queue.verify()
                print(f"differing {found.differing}, silent {found.silent}", flush=True)
            else:
                print(queue.propose(ast.literal_eval(line)), flush=True)
        except raftcore.RaftError as error:
            print(error, flush=True)
