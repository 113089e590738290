"""Starts services on the data that the first release stored, and compares every value.

The data was written through all three nodes of a cluster: node 1 is kv-c, node 2 kv-go, node 3
kv-python. It has overwritten, deleted, empty, binary, large and non-ASCII values, and logs that
begin behind a snapshot.
"""

import fcntl
import pathlib
import shutil
import sys
import tarfile
import tempfile
import urllib.parse

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[2] / "examples/core/demo"))

from cluster import Cluster, wait_until  # noqa: E402
from cluster import Failure as Failure  # noqa: E402

# The members' addresses are a part of what is stored.
PEER_PORTS = {1: 24831, 2: 24832, 3: 24833}
ARGUMENTS = ["--snapshot-entries", "150", "--catch-up-entries", "50"]


def stored():
    """Every key and its value; None for a deleted key."""
    values = {f"key-{i}": f"value {i}{'' if i % 3 else ', again'}".encode() for i in range(400)}
    values["key-7"] = None
    values["ключ/с путём"] = "значение ✓".encode()
    values["a b+c%d&e=f"] = b"\x00\x01binary\xff\xfe"
    values["empty"] = b""
    values["large"] = b"x" * 200_000
    return values


def unpack(path):
    with tarfile.open(HERE / "data-9301902.tar.xz") as archive:
        archive.extractall(path)


def prepare(cluster, data):
    """Gives the nodes copies of the stored directories, and the addresses in them."""
    # Only one cluster at a time can have these addresses.
    cluster.lock = open(pathlib.Path(tempfile.gettempdir(), "raftcore-compat.lock"), "w")
    fcntl.flock(cluster.lock, fcntl.LOCK_EX)
    for node in cluster.nodes.values():
        node.peer_port = PEER_PORTS[node.id]
        node.peer_url = f"http://127.0.0.1:{node.peer_port}"
        shutil.copytree(pathlib.Path(data, "data", f"node{node.id}"), node.data)
    cluster.members = ",".join(f"{n.id}={n.peer_url}" for n in cluster.nodes.values())


def check(node, values):
    for key, value in values.items():
        answer = node.ask("GET", "/" + urllib.parse.quote(key, safe=""))
        expected = (404, b"no such key\n") if value is None else (200, value)
        if (answer.status, answer.body) != expected:
            raise Failure(
                f"node {node.id}, {key!r}: {answer.status} {answer.body[:60]!r}, "
                f"expected {expected[0]} {expected[1][:60]!r}"
            )


def write(node, key):
    answer = node.ask("PUT", f"/{key}", b"new")
    if answer.status != 204:
        raise Failure(f"node {node.id} takes no write: {answer.status} {answer.reason}")


def open_together(data, commands):
    """The cluster goes on: each node has every value, and takes a write."""
    cluster = Cluster(commands, arguments=ARGUMENTS)
    try:
        prepare(cluster, data)
        for node in cluster.nodes.values():
            cluster.start(node)
        _, status = cluster.wait_for_leader(60)
        values = stored()
        for node in cluster.nodes.values():
            cluster.wait_caught_up(node, status["commit"])
            check(node, values)
            write(node, f"new-{node.id}")
            values[f"new-{node.id}"] = b"new"
        for node in cluster.nodes.values():
            check(node, values)
    finally:
        cluster.clean_up()
        cluster.lock.close()


def open_alone(data, command, number):
    """One directory has everything by itself: no other node can send what is missing."""
    cluster = Cluster([command], size=number, arguments=ARGUMENTS)
    try:
        cluster.nodes = {number: cluster.nodes[number]}
        prepare(cluster, data)
        node = cluster.nodes[number]
        cluster.start(node, "--force-new-cluster")
        wait_until(lambda: (s := node.status()) and s["role"] == "leader", 30, "a leader", cluster)
        check(node, stored())
        write(node, "new")
        # Once more, from what this release has stored.
        node.kill()
        cluster.start(node)
        cluster.wait_for_leader(30)
        check(node, stored() | {"new": b"new"})
    finally:
        cluster.clean_up()
        cluster.lock.close()
