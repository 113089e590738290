"""Starts services on the data that the first release stored, and compares every value.

    data.py together COMMAND...    starts all three nodes, with these commands in turn
    data.py alone NODE COMMAND     starts one node as a new cluster

The stored data contains the members' addresses, so this test needs its own network namespace.

The data was written through all three nodes of a cluster: node 1 is kv-c, node 2 kv-go, node 3
kv-python. It has overwritten, deleted, empty, binary, large and non-ASCII values, and logs that
begin behind a snapshot.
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
    """Every key and its value; None for a deleted key."""
    values = {f"key-{i}": f"value {i}{'' if i % 3 else ', again'}".encode() for i in range(400)}
    values["key-7"] = None
    values["ключ/с путём"] = "значение ✓".encode()
    values["a b+c%d&e=f"] = b"\x00\x01binary\xff\xfe"
    values["empty"] = b""
    values["large"] = b"x" * 200_000
    return values


def unpack(cluster, commands):
    """Three nodes with the stored directories, and the addresses in them."""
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
        sys.exit(f"node {node.id} takes no write: {answer.status} {answer.reason}")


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
    """Starts one node alone, and checks that its directory has every value without help from the
    other nodes."""
    service.start(node, "--force-new-cluster")
    service.wait_for_leader()
    check(node, stored())
    write(node, "new")
    # Check again after a restart from the data that this tree has stored.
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
