"""Starts the key-value services on data that release 0.1.0 stored, and compares every value.

    data.py together COMMAND...    starts all three nodes, using the commands round-robin
    data.py alone NODE COMMAND     starts one node as a new cluster

The stored data contains the members' addresses, so this test needs its own network namespace.

The stored data was written through all three nodes of a cluster: node 1 is kv-c, node 2 kv-go, node
3 kv-python. It includes overwritten, deleted, empty, binary, large and non-ASCII values, and logs
that were compacted after a snapshot.
"""

import shlex
import sys
import tarfile
import urllib.parse
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import Cluster
from services import STEADY, Service

PEER_PORTS = {1: 24831, 2: 24832, 3: 24833}
ARGUMENTS = [*STEADY, "--snapshot-entries", "150", "--catch-up-entries", "50"]


def stored():
    """Returns every key in the archived data with its expected value, or None for a deleted key."""
    values = {f"key-{i}": f"value {i}{'' if i % 3 else ', again'}".encode() for i in range(400)}
    values["key-7"] = None
    values["ключ/с путём"] = "значение ✓".encode()
    values["a b+c%d&e=f"] = b"\x00\x01binary\xff\xfe"
    values["empty"] = b""
    values["large"] = b"x" * 200_000
    return values


def unpack(cluster, commands):
    """Unpacks the archived data directories, and returns a three-node service that runs on them.
    The nodes use the peer addresses that are stored in those directories."""
    service = Service(cluster, commands, 3, ARGUMENTS)
    with tarfile.open(Path(__file__).with_name("data-0.1.0.tar.xz")) as archive:
        archive.extractall(cluster.folder)
    for node in service.nodes.values():
        node.peer_url = f"http://127.0.0.1:{PEER_PORTS[node.id]}"
        (cluster.folder / f"data/node{node.id}").rename(node.data)
    service.members = ",".join(f"{n.id}={n.peer_url}" for n in service.nodes.values())
    return service


def check(node, values):
    for key, value in values.items():
        answer = node.ask("GET", "/" + urllib.parse.quote(key, safe=""))
        expected = (404, b"no such key\n") if value is None else (200, value)
        if (answer.status, answer.body) != expected:
            sys.exit(
                f"node {node.id}, {key!r}: {answer.status} {answer.body[:60]!r}, "
                f"expected {expected[0]} {expected[1][:60]!r}"
            )


def write(node, key):
    answer = node.ask("PUT", f"/{key}", b"new")
    if answer.status != 204:
        sys.exit(f"node {node.id} did not accept a write: {answer.status} {answer.reason}")


def open_together(service):
    """Starts all three nodes, and checks that each has every value and accepts a write."""
    commit = service.start_all().status()["commit"]
    values = stored()
    for node in service.nodes.values():
        service.wait_caught_up(node, commit)
        check(node, values)
        write(node, f"new-{node.id}")
        values[f"new-{node.id}"] = b"new"
    for node in service.nodes.values():
        check(node, values)


def open_alone(service, node):
    """Starts one node as a single-node cluster, and checks that it has every stored value. The
    values can come only from its own data directory."""
    service.start(node, "--force-new-cluster")
    service.wait_for_leader()
    check(node, stored())
    write(node, "new")
    # Restart and check again, this time on data that the current version has written.
    node.kill()
    service.start(node)
    service.wait_for_leader()
    check(node, stored() | {"new": b"new"})


if __name__ == "__main__":
    with Cluster() as cluster:
        match sys.argv[1:]:
            case ["together", *commands]:
                open_together(unpack(cluster, [shlex.split(it) for it in commands]))
            case ["alone", number, command]:
                service = unpack(cluster, [shlex.split(command)])
                open_alone(service, service.nodes[int(number)])
            case _:
                sys.exit(__doc__)
