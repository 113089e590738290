"""Python-specific tests of the service in examples/core/kv-python. The behaviour that it shares
with the services in C and Go is tested in tests/services/requests."""

import gzip
import http.server
import socket
import sys
import textwrap
import threading
import time
from pathlib import Path
from urllib.parse import quote

import pytest

EXAMPLES = Path(__file__).resolve().parents[2] / "examples/core"
SERVICE = EXAMPLES / "kv-python"


@pytest.fixture
def start(monkeypatch, tmp_path):
    """Start a single-node cluster with these options, after running setup code in its process."""
    monkeypatch.syspath_prepend(str(EXAMPLES / "demo"))
    from cluster import Cluster

    clusters = []

    def start(*arguments, before="", directory=None):
        program = tmp_path / "program.py"
        lines = f"import sys\nsys.path.insert(0, {str(SERVICE)!r})\n", textwrap.dedent(before)
        program.write_text("".join(lines) + "\nimport main\nsys.exit(main.main())\n")
        cluster = Cluster([[sys.executable, str(program)]], 1, arguments, directory)
        clusters.append(cluster)
        cluster.start(cluster.nodes[1])
        cluster.wait_for_leader()
        return cluster.nodes[1]

    yield start
    for cluster in clusters:
        cluster.clean_up()


def test_a_body_with_a_content_encoding_is_stored_as_it_was_sent(start):
    node = start()
    for encoding, value in (("gzip", gzip.compress(b"text")), ("br", b"not brotli")):
        headers = {"Content-Encoding": encoding}
        assert node.ask("PUT", "/key", value, headers).status == 204
        assert node.ask("GET", "/key").body == value


def test_a_key_may_have_the_configured_maximum_length(start):
    node = start("--max-key", "65535")
    for size, status in ((65_535, 204), (65_536, 413)):
        key = quote(b"\xff" * size)
        assert node.ask("PUT", f"/_/kv/{key}", b"value").status == status
    assert node.ask("GET", f"/{quote(bytes([255]) * 65_535)}?stale=1").body == b"value"


FAILURES = {
    "the driver loop": """
        import ready

        store_write_of = ready.store_write_of

        def fail(node, index, data, answers):
            if b"large" in data:
                raise MemoryError
            store_write_of(node, index, data, answers)

        ready.store_write_of = fail
    """,
    "the ticks": """
        import requests

        def fail(self):
            if self.writes:
                raise MemoryError

        requests.Requests.tick = fail
        import ready

        ready.commit_ready = __import__("functools").partial(
            lambda commit, *args: __import__("time").sleep(0.3) or commit(*args),
            ready.commit_ready,
        )
    """,
}


@pytest.mark.parametrize("before", FAILURES.values(), ids=FAILURES)
def test_a_node_that_runs_out_of_memory_exits(start, before):
    node = start(before=before)
    try:
        answer = node.ask("PUT", "/large", b"large")
        assert answer.status in (204, 503)
    except Exception as error:
        assert type(error).__name__ == "NoAnswer"
    assert node.process.wait(20) == 1
    assert "MemoryError" in node.log_tail(50)


def test_writes_are_served_while_a_snapshot_is_made(start, tmp_path):
    gate = tmp_path / "gate"
    before = f"""
        import pathlib
        import time

        import ready
        import state

        dump, make = state.State.dump, ready.Snapshots.make
        gate = pathlib.Path({str(gate)!r})

        def held_dump(self):
            gate.touch()
            while gate.exists():
                time.sleep(0.01)
            return dump(self)

        def held_make(*arguments):
            state.State.dump = held_dump  # Set late, so the startup dump does not block.
            return make(*arguments)

        ready.Snapshots.make = held_make
    """
    node = start("--snapshot-entries", "20", "--catch-up-entries", "5", before=before)
    count = 0

    def write() -> None:
        nonlocal count
        assert node.ask("PUT", f"/{count}", b"value").status == 204
        count += 1
        assert count < 10_000

    for made in range(2):
        while not gate.exists():
            write()
        for _ in range(10):
            write()
        assert node.status()["snapshots"]["made"] == made
        gate.unlink()
        while node.status()["snapshots"]["made"] == made:
            write()
    status = node.status()
    assert status["keys"] == count
    assert status["first_index"] > 1
    # The snapshot must hold the state as of its own index, without the writes that were applied
    # later.
    node.kill()
    assert status["snapshot_index"] < status["applied"]


def test_a_few_changes_do_not_trigger_a_snapshot_of_a_large_store(start):
    node = start("--snapshot-entries", "10", "--catch-up-entries", "5")

    def wait_for(made):
        deadline = time.monotonic() + 20
        while node.status()["snapshots"]["made"] < made and time.monotonic() < deadline:
            time.sleep(0.05)
        assert node.status()["snapshots"]["made"] == made

    # The first snapshot is due after 8 of the large writes in this loop, and the second after 18.
    for i in range(22):
        assert node.ask("PUT", f"/large-{i}", b"x" * 1_000_000).status == 204
    wait_for(2)
    for i in range(50):
        assert node.ask("PUT", f"/small-{i}", b"x").status == 204
    wait_for(2)
    for i in range(12):
        assert node.ask("PUT", f"/large-{i}", b"y" * 1_000_000).status == 204
    wait_for(3)


def test_a_client_that_stalls_mid_request_is_disconnected(start):
    node = start(before="import requests\nrequests.BODY_SECONDS = 0.5")
    with socket.create_connection(("127.0.0.1", node.client_port), timeout=10) as stream:
        stream.sendall(b"PUT /key HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nhalf")
        assert b" 408 " in stream.recv(65536).partition(b"\r\n")[0]


def test_the_cluster_secret_is_not_sent_to_a_redirect_target(start, tmp_path):
    (tmp_path / "secret").write_text("the-secret")
    received = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            received.append((self.path, self.headers["Raft-Secret"]))
            self.send_response(307)
            self.send_header("Location", f"http://127.0.0.1:{other.server_port}/other")
            self.send_header("Content-Length", "0")
            self.end_headers()

        do_POST = do_GET

        def log_message(self, *arguments):
            pass

    with (
        http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as first,
        http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as other,
    ):
        for server in (first, other):
            threading.Thread(target=server.serve_forever, daemon=True).start()
        node = start("--secret-file", str(tmp_path / "secret"))
        url = f"http://127.0.0.1:{first.server_port}"
        assert node.ask("POST", "/2", url).status == 204
        assert node.ask("GET", "/_/status?of=2").status == 503
        deadline = time.monotonic() + 20
        while len({path for path, _ in received}) < 3 and time.monotonic() < deadline:
            time.sleep(0.05)
        node.stop()
        for server in (first, other):
            server.shutdown()
    assert set(received) == {(path, "the-secret") for path in ("/raft", "/stream", "/status")}
