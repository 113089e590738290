"""Runs three key-value nodes (C, Go and Python) for the browser test cluster.mjs, until standard
input is closed.

The script prints the nodes' URLs. It then reads the commands `kill ID`, `start ID` and `logs`, and
responds to each with one line.
"""

# The next line lets mypy accept calls into examples/core/demo/cluster.py, which has no type
# annotations.
# mypy: allow-untyped-calls

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import Cluster
from services import STEADY, Service

COMMANDS = [
    ["target/kv-c/kv-c"],
    ["target/kv-go/kv-go"],
    ["target/python-env/bin/python", "examples/core/kv-python/main.py"],
]

with Cluster() as cluster:
    service = Service(cluster, COMMANDS, 3, STEADY)
    service.start_all()
    print(*(node.url for node in service.nodes.values()), flush=True)
    for line in sys.stdin:
        match line.split():
            case ["kill", id]:
                service.nodes[int(id)].kill()
            case ["start", id]:
                service.start(service.nodes[int(id)])
            case ["logs"]:
                cluster.print_logs()
            case _:
                sys.exit(f"no such order: {line}")
        print("ok", flush=True)
