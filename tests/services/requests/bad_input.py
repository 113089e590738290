#!/usr/bin/env python3
"""Tests how a key-value node handles invalid requests, failures and membership changes.

    KV_BINARY=path/to/kv-c python3 tests/services/requests/bad_input.py

All tests of `Clients` share one three-node cluster, and all tests of `Peers` share another. After
each test, the cluster's nodes must still run and respond.
"""

import random
import select
import signal
import socket
import struct
import unittest
from concurrent.futures import ThreadPoolExecutor

from connections import Connections  # noqa: F401 - a part of this suite
from disks import Disks  # noqa: F401 - a part of this suite
from members import Members  # noqa: F401 - a part of this suite
from support import (
    COMMAND,
    PATIENCE_SECONDS,
    Client,
    Cluster,
    Service,
    ServiceTest,
    exit_code,
    role,
    wait_until,
)
from texts import LISTED, is_listed

LIMITS = ["--max-key", "64", "--max-value", "1000", "--max-peer-body", "70000"]


class ClusterCase(ServiceTest):
    """Base class for tests that share a three-node cluster, which must still work after each
    test."""

    @classmethod
    def arguments(cls):
        return LIMITS

    @classmethod
    def setUpClass(cls):
        cls.shared = cls.enterClassContext(Cluster())
        # Use a long election timeout (five seconds). These tests keep their first leader, so they
        # never wait for another election.
        cls.service = Service(cls.shared, [COMMAND], 3, ["--tick-ms", "500", *cls.arguments()])
        cls.leader = cls.service.start_all()
        cls.follower = next(n for n in cls.service.nodes.values() if n is not cls.leader)

    @classmethod
    def tearDownClass(cls):
        for node in cls.service.nodes.values():
            code = node.stop(PATIENCE_SECONDS)
            if code != 0:
                raise AssertionError(f"node {node.id} exited with {code}\n{node.log_tail(40)}")

    def setUp(self):
        self.cluster.log_files = self.shared.log_files

    def tearDown(self):
        for node in self.service.nodes.values():
            self.assertTrue(node.running, f"node {node.id} is no longer running")
            self.assertIsNotNone(node.status(), f"node {node.id} does not answer")

    def expect(self, node, status, method, path, body=None, headers=None, reason=""):
        answer = node.ask(method, path, body, headers)
        self.assertEqual(answer.status, status, f"{method} {path}: {answer.reason}")
        if status >= 400 and method != "HEAD":
            self.assertTrue(answer.reason, f"{method} {path}: {status} without a reason")
            self.assertIn(reason, answer.reason)
            self.expect_listed(answer)
        return answer

    def expect_listed(self, answer):
        self.assertTrue(
            is_listed(answer.status, answer.reason),
            f"PROTOCOL.md does not list the error {answer.status} '{answer.reason}'",
        )


URL = b"http://127.0.0.1:1"
# Invalid requests: expected status, method, path, body, headers, and part of the expected error.
INVALID_REQUESTS = (
    (400, "PUT", "/", b"x", {}, "a key is needed"),
    (400, "GET", "/", None, {}, "a key is needed"),
    (400, "GET", "/_/kv/", None, {}, "a key is needed"),
    (400, "GET", "/_/status?of=x", None, {}, "of= is not a node id"),
    (404, "GET", "/_/status?of=9", None, {}, "no member has the id 9"),
    (404, "GET", "/_/nothing", None, {}, "no such path"),
    (404, "PUT", "/_/nothing", b"x", {}, "no such path"),
    (405, "POST", "/_/", b"x", {}, "the page can only be read"),
    (405, "PUT", "/_/status", b"x", {}, "the status can only be read"),
    (405, "GET", "/_/leader", None, {}, "use PUT to transfer leadership"),
    (405, "POST", "/_/leader", b"1", {}, "use PUT to transfer leadership"),
    (400, "PUT", "/_/leader", b"me", {}, "the body is not a member's id"),
    (400, "PUT", "/_/leader", b"", {}, "the body is not a member's id"),
    (404, "PUT", "/_/leader", b"77", {}, "no member has the id 77"),
    (405, "PATCH", "/k", b"x", {}, "not allowed for a key"),
    (405, "OPTIONS", "/k", None, {}, "not allowed for a key"),
    (405, "POST", "/_/kv/k", b"x", {}, "not allowed for a key"),
    (400, "GET", "/k?stale=0", None, {}, "stale can only be 1"),
    (400, "GET", "/k?what=1", None, {}, "unknown parameter 'what'"),
    (400, "PUT", "/k?stale=1", b"x", {}, "unknown parameter 'stale'"),
    (400, "PUT", "/k", b"x", {"Request-Id": "r" * 65}, "Request-Id is not 1 to 64"),
    (400, "PUT", "/k", b"x", {"Request-Id": "a b"}, "Request-Id is not 1 to 64"),
    (400, "PUT", "/k", b"x", {"Request-Id": ""}, "Request-Id is not 1 to 64"),
    (400, "POST", "/k", URL, {}, "adds a member by its id"),
    (400, "POST", "/0", URL, {}, "adds a member by its id"),
    (400, "POST", "/99999999999999999999", URL, {}, "adds a member by its id"),
    (400, "POST", "/-4", URL, {}, "adds a member by its id"),
    (400, "POST", "/9223372036854775808", URL, {}, "adds a member by its id"),
    (400, "POST", "/0x4", URL, {}, "adds a member by its id"),
    (400, "POST", "/4", b"127.0.0.1:1", {}, "not a peer URL"),
    (400, "POST", "/4", b"https://127.0.0.1:1", {}, "not a peer URL"),
    (400, "POST", "/4", b"http://127.0.0.1", {}, "not a peer URL"),
    (400, "POST", "/4", b"http://127.0.0.1:0", {}, "not a peer URL"),
    (400, "POST", "/4", b"http://127.0.0.1:70000", {}, "not a peer URL"),
    (400, "POST", "/4", b"http://127.0.0.1:1/x", {}, "not a peer URL"),
    (400, "POST", "/4", b"\0", {}, "not a peer URL"),
    (400, "POST", "/4", b"", {}, "not a peer URL"),
    (400, "DELETE", "/my-key", None, {}, "removes a member by its id"),
    (404, "DELETE", "/77", None, {}, "no member has the id 77"),
    (409, "POST", "/1", URL, {}, "node 1 is a member already, at "),
)


class Clients(ClusterCase):
    """Tests of the HTTP API for clients."""

    def test_put_get_and_delete_work_on_leader_and_follower(self):
        for node in (self.leader, self.follower):
            put = self.expect(node, 204, "PUT", "/my-key", b"bar")
            self.assertGreater(int(put.headers["Raft-Index"]), 0)
            for path in ("/my-key", "/_/kv/my-key", "/my-key?stale=1", "/my%2Dkey"):
                self.assertEqual(self.expect(node, 200, "GET", path).body, b"bar")
            self.expect(node, 200, "HEAD", "/my-key")
            self.expect(node, 204, "DELETE", "/_/kv/my-key")
            self.expect(node, 404, "GET", "/my-key", reason="no such key")
            self.expect(node, 204, "DELETE", "/_/kv/my-key")

    def test_keys_and_values_may_contain_any_bytes(self):
        for key in (
            "a/b//c",
            "%00",
            "%ff%fe",
            "%2F",
            "%20 ".strip(),
            "4",
            "_",
            "raft",
            "a+b",
            "%3Fq",
        ):
            self.expect(self.leader, 204, "PUT", f"/{key}", key.encode())
            self.assertEqual(self.expect(self.follower, 200, "GET", f"/{key}").body, key.encode())
        self.expect(self.leader, 204, "PUT", "/empty", b"")
        self.assertEqual(self.expect(self.follower, 200, "GET", "/empty").body, b"")
        self.expect(self.leader, 204, "PUT", "/_/kv/_/status", b"a key")
        self.assertEqual(self.expect(self.follower, 200, "GET", "/_/kv/_/status").body, b"a key")

    def test_oversized_keys_and_values_are_refused(self):
        self.expect(self.leader, 204, "PUT", "/" + "k" * 64, b"v" * 1000)
        self.expect(self.leader, 413, "PUT", "/" + "k" * 65, b"v", reason="key is longer than 64")
        self.expect(self.leader, 413, "GET", "/" + "k" * 65)
        self.expect(self.leader, 413, "PUT", "/k", b"v" * 1001, reason="value is longer than 1000")
        # The HTTP library may refuse this large body itself, with its own error text.
        self.assertEqual(self.leader.ask("PUT", "/k", b"v" * 5_000_000).status, 413)

    def test_invalid_requests_get_the_expected_status_and_error_text(self):
        for status, method, path, body, headers, reason in INVALID_REQUESTS:
            with self.subTest(method=method, path=path, body=body, headers=headers):
                self.expect(self.leader, status, method, path, body, headers, reason)
        self.assertIn("PUT", self.expect(self.leader, 405, "PATCH", "/k", b"x").headers["Allow"])

    def test_adding_a_node_with_a_members_url_is_refused(self):
        url = self.follower.peer_url
        self.expect(
            self.leader,
            409,
            "POST",
            "/4",
            url.encode(),
            reason=f"node {self.follower.id} is a member already, at {url}",
        )

    def test_is_listed_rejects_undocumented_error_messages(self):
        """Tests the helper `is_listed`: it must accept an error message only if PROTOCOL.md lists
        that message for the given status."""
        self.assertGreater(len(LISTED), 50)
        self.assertTrue(is_listed(413, "the key is longer than 64 bytes"))
        for status, reason in (
            (400, "the key is longer than 64 bytes"),
            (413, "the key is longer than 64 bytes or so"),
            (413, "the key is too long"),
        ):
            self.assertFalse(is_listed(status, reason), reason)

    def test_a_request_without_its_required_body_is_refused(self):
        for method, path in (("PUT", "/k"), ("POST", "/4"), ("PUT", "/_/leader")):
            answer = raw(
                self.leader.client_port,
                f"{method} {path} HTTP/1.1\r\nHost: x\r\n\r\n".encode(),
                patience=PATIENCE_SECONDS,
            )
            self.assertIn(b" 411 ", answer.split(b"\r\n")[0])

    def test_a_repeated_request_is_applied_once(self):
        first = self.expect(self.leader, 204, "PUT", "/once", b"1", {"Request-Id": "the-first"})
        self.expect(self.follower, 204, "PUT", "/once", b"2")
        again = self.expect(self.follower, 204, "PUT", "/once", b"1", {"Request-Id": "the-first"})
        self.assertEqual(first.headers["Raft-Index"], again.headers["Raft-Index"])
        self.assertEqual(self.expect(self.leader, 200, "GET", "/once").body, b"2")

    def test_garbage_instead_of_http_gets_an_error(self):
        garbage_at(self, self.leader.client_port)


class Peers(ClusterCase):
    """Tests of the HTTP API between nodes: POST /raft."""

    def post(self, body, port=None, method="POST", path="/raft", **headers):
        own = {
            "Raft-Cluster": "kv",
            "Raft-From": str(self.follower.id),
            "Raft-To": str(self.leader.id),
            "Raft-Url": self.follower.peer_url,
        }
        for name, value in headers.items():
            own["Raft-" + name] = value
        own = {name: value for name, value in own.items() if value is not None}
        return Client(port or self.leader.peer_port, keep_alive=False).request(
            method, path, body, own
        )

    def refused(self, status, *args, reason="", **kwargs):
        answer = self.post(*args, **kwargs)
        self.assertEqual(answer.status, status, answer.reason)
        self.assertTrue(answer.reason)
        self.assertIn(reason, answer.reason)
        if status != 413:  # a 413 may come from the HTTP library, with its own text
            self.expect_listed(answer)

    # Encodes a Raft message to the leader. Only the fields `type`, `to` and `from` are set, so its
    # term is 0. `kind` is the type: 9 for a heartbeat response, 8 for a heartbeat, 2 for a
    # proposal.
    def message(self, kind, sender=None):
        return bytes([0x08, kind, 0x10, self.leader.id, 0x18, sender or self.follower.id])

    def test_posts_with_invalid_sender_headers_are_refused(self):
        good = frame(self.message(8))
        self.refused(400, good, Cluster=None, reason="Raft-Cluster")
        self.refused(403, good, Cluster="other", reason="cluster 'kv'")
        self.refused(400, good, From=None, reason="Raft-From and Raft-To must be node ids")
        self.refused(400, good, From="0", reason="Raft-From and Raft-To must be node ids")
        self.refused(400, good, From="x", reason="Raft-From and Raft-To must be node ids")
        self.refused(400, good, To="18446744073709551616", reason="must be node ids")
        self.refused(421, good, To=str(self.follower.id), reason=f"this is node {self.leader.id}")
        self.refused(403, good, From=str(self.leader.id), reason="same id")
        self.refused(403, good, Url="http://127.0.0.1:1", reason="same id")
        self.refused(400, good, Url=None, reason="Raft-Url must be the sender's URL")
        self.refused(400, good, Url="nowhere", reason="Raft-Url must be the sender's URL")
        self.refused(400, good, Url=self.follower.peer_url + "/", reason="Raft-Url must be")
        self.refused(403, frame(self.message(9, 77)), From="77", reason="not a member")
        self.refused(403, frame(self.message(2, 77)), From="77", reason="not a member")

    def test_malformed_frames_and_messages_are_refused(self):
        for body, reason in (
            (b"\0", "the body ends within frame 1"),
            (b"\0\0\0\1", "the body ends within frame 1"),
            (b"\xff\xff\xff\xff", "the body ends within frame 1"),
            (frame(b"\xff" * 20), "frame 1 is not a message"),
            (frame(b"garbage"), "frame 1 is not a message"),
            (frame(b"\x08"), "frame 1 is not a message"),
            (frame(self.message(8)) + b"\0\0\0\5abc", "the body ends within frame 2"),
            (frame(self.message(8)) + b"\0\0\0\0\0\0\0\1\xff", "frame 3 is not a message"),
            # Type 1 is local to a node and never sent by a peer. Type 99 does not exist.
            (frame(self.message(1)), "frame 1 is not a message"),
            (frame(self.message(99)), "frame 1 is not a message"),
        ):
            with self.subTest(body=body):
                self.refused(400, body, reason=reason)
        self.refused(411, b"", reason="messages are needed")
        self.refused(413, b"x" * 100_000)
        self.refused(404, frame(self.message(8)), path="/my-key")
        self.refused(405, frame(self.message(8)), method="PUT")
        # Build a snapshot message (type 7, term 50) whose snapshot has invalid data. Its metadata
        # has voter 1, index 9 and term 50.
        metadata = b"\x0a\x02\x08\x01" + b"\x10\x09" + b"\x18\x32"
        snapshot = b"\x0a\x03abc" + b"\x12" + bytes([len(metadata)]) + metadata
        self.refused(
            400,
            frame(self.message(7) + b"\x20\x32" + b"\x4a" + bytes([len(snapshot)]) + snapshot),
            reason="snapshot",
        )

    def test_random_peer_messages_do_not_disturb_the_cluster(self):
        before = self.leader.status()
        chance = random.Random(4)
        for _ in range(300):
            body = bytearray(
                frame(self.message(chance.randrange(24)) + chance.randbytes(chance.randrange(40)))
            )
            self.post(bytes(body))
        self.assertGreaterEqual(self.leader.status()["commit"], before["commit"])
        self.expect(self.leader, 204, "PUT", "/still", b"here")
        self.assertEqual(self.expect(self.follower, 200, "GET", "/still").body, b"here")

    def test_garbage_instead_of_http_gets_an_error(self):
        garbage_at(self, self.leader.peer_port)

    def test_stream_requests_with_invalid_headers_are_refused(self):
        for status, headers in (
            (403, {"Cluster": "other"}),
            (400, {"From": "0"}),
            (421, {"To": str(self.follower.id)}),
            (403, {"From": "77"}),
            (403, {"Url": "http://127.0.0.1:1"}),
        ):
            with self.subTest(headers=headers):
                self.refused(status, None, method="GET", path="/stream", **headers)
        self.refused(405, b"", path="/stream")

    def test_a_new_stream_request_replaces_the_old_stream(self):
        """The test poses as a follower and requests that follower's message stream from the leader.
        The leader closes the real follower's stream, so the real follower must reconnect."""
        head = (
            f"GET /stream HTTP/1.1\r\nHost: x\r\nRaft-Cluster: kv\r\n"
            f"Raft-From: {self.follower.id}\r\nRaft-To: {self.leader.id}\r\n"
            f"Raft-Url: {self.follower.peer_url}\r\n\r\n"
        )
        heard = b""
        with socket.create_connection(
            ("127.0.0.1", self.leader.peer_port), PATIENCE_SECONDS
        ) as thief:
            thief.sendall(head.encode())
            while not heard.endswith(b"\r\n0\r\n\r\n") and (chunk := thief.recv(65536)):
                heard += chunk
        answer, _, said = heard.partition(b"\r\n\r\n")
        self.assertIn(b" 200 ", answer)
        self.assertIn(b"Raft-Cluster: kv", answer)
        # The first HTTP chunk must begin with a length-prefixed Raft message. Each encoded message
        # begins with 0x08, the protobuf key of its type.
        frames = said.partition(b"\r\n")[2]
        self.assertRegex(frames, rb"(?s)\A(\0\0\0\0)*(\0\0..\x08|\r\n)")
        self.expect(self.follower, 204, "PUT", "/heard", b"again")


class Secrets(ClusterCase):
    """Tests of a cluster whose nodes authenticate each other with a shared secret."""

    @classmethod
    def arguments(cls):
        path = cls.shared.folder / "secret"
        path.write_text("the-right-one\n")
        return ["--secret-file", str(path)]

    def test_requests_without_the_secret_are_refused(self):
        client = Client(self.leader.peer_port, keep_alive=False)
        own = {
            "Raft-Cluster": "kv",
            "Raft-From": str(self.follower.id),
            "Raft-To": str(self.leader.id),
            "Raft-Url": self.follower.peer_url,
        }
        message = frame(bytes([0x08, 8, 0x10, self.leader.id, 0x18, self.follower.id]))
        for secret in (None, "", "the", "the-right-onf", "The-right-one", "the-right-one!"):
            for method, path in (("POST", "/raft"), ("GET", "/stream"), ("POST", "/elsewhere")):
                with self.subTest(secret=secret, method=method, path=path):
                    headers = dict(own) if secret is None else {**own, "Raft-Secret": secret}
                    answer = client.request(method, path, message, headers)
                    self.assertEqual(answer.status, 403, answer.reason)
                    self.assertIn("secret", answer.reason)
        answer = client.request("POST", "/raft", message, {**own, "Raft-Secret": "the-right-one"})
        self.assertNotEqual(answer.status, 403, answer.reason)

    def test_a_member_logs_a_refusal_if_it_lacks_the_secret(self):
        self.follower.kill()
        term = self.leader.status()["term"]
        self.follower.start(["--cluster", self.service.members])
        refusal = "refuses a stream: the cluster's secret is missing or wrong"
        wait_until("a refusal", lambda: refusal in self.follower.log_tail(100))
        self.assertEqual(self.leader.status()["term"], term)
        self.follower.kill()
        self.service.start(self.follower)
        self.service.wait_caught_up(self.follower, self.leader.status()["commit"])


class Recovery(ServiceTest):
    """Recovery when only one node of three is left."""

    def test_force_new_cluster_lets_the_last_node_continue_and_add_members(self):
        leader, service = self.start(3), self.service
        for i in range(30):
            answer = leader.ask("PUT", f"/{i}", str(i).encode(), {"Request-Id": f"id-{i}"})
            self.assertEqual(answer.status, 204)
        service.wait_caught_up(service.nodes[1], leader.status()["commit"])
        one, *lost = service.nodes.values()
        for node in service.nodes.values():
            node.kill()
        service.start(one)
        wait_until("the node to serve", lambda: one.status() is not None)
        self.assertEqual(one.ask("PUT", "/new", b"x").status, 503)

        one.stop(PATIENCE_SECONDS)
        service.start(one, "--force-new-cluster")
        wait_until("a leader", lambda: role(one) == "leader")
        self.assertEqual([m["id"] for m in one.status()["members"]], [1])
        self.assertEqual(one.status()["removed"], [2, 3])
        for i in range(30):
            self.assertEqual(one.ask("GET", f"/{i}").body, str(i).encode())
        again = one.ask("PUT", "/29", b"29", {"Request-Id": "id-29"})
        self.assertEqual(again.headers["Raft-Index"], answer.headers["Raft-Index"])

        # Check that repeating --force-new-cluster changes nothing, that the cluster refuses its
        # former members, and that a new node can be added.
        one.stop(PATIENCE_SECONDS)
        service.start(one, "--force-new-cluster")
        wait_until("a leader", lambda: role(one) == "leader")
        for node in lost:
            service.start(node)
            exit_code(node)
        new = service.new_node(4)
        answer = one.ask("POST", "/4", new.peer_url.encode())
        self.assertEqual(answer.status, 204, answer.reason)
        service.join(new)
        service.wait_caught_up(new, int(answer.headers["Raft-Index"]))
        self.assertEqual(new.ask("GET", "/7").body, b"7")

    def test_force_new_cluster_refuses_an_empty_directory(self):
        self.plan(1)
        one = self.service.nodes[1]
        self.service.start(one, "--force-new-cluster")
        self.assertEqual(exit_code(one), 3)
        self.assertIn("nothing is stored", one.log_tail())

    def test_a_write_fails_at_once_when_no_leader_is_known(self):
        """--timeout-ms is far longer than the client waits, so only an immediate failure passes."""
        leader = self.start(3, "--timeout-ms", "600000")
        for node in self.service.nodes.values():
            if node is not leader:
                node.kill()
        wait_until("the leader to step down", lambda: role(leader) not in ("leader", None))
        answer = leader.ask("PUT", "/key", b"value")
        self.assertEqual((answer.status, answer.reason), (503, "no leader is known"))


class Overload(ServiceTest):
    """Tests in which clients send more requests than the cluster can apply."""

    def refusal(self, *arguments):
        """Overloads a cluster with many writers, and returns the error text of the first 503
        response."""
        leader, refusals = self.start(3, *arguments), []

        def write(writer):
            client = Client(leader.client_port)
            self.addCleanup(client.close)
            for i in range(2000):
                if refusals:
                    return
                answer = client.request("PUT", f"/{writer}", str(i).encode())
                if answer.status != 204:
                    refusals.append(answer)

        with ThreadPoolExecutor(24) as pool:
            list(pool.map(write, range(24)))
        self.assertTrue(refusals, "nobody was refused")
        self.assertEqual(leader.ask("PUT", "/after", b"x").status, 204)
        answer = refusals[0]
        self.assertEqual(answer.status, 503)
        self.assertEqual(answer.headers["Retry-After"], "1")
        self.assertEqual(answer.headers["Raft-Outcome"], "refused")
        self.assertEqual(answer.headers["Raft-Leader"], str(leader.id))
        return answer.reason

    def test_too_many_unapplied_entries_cause_a_503(self):
        self.assertIn("applied", self.refusal("--max-gap", "0"))

    def test_too_many_pending_requests_cause_a_503(self):
        self.assertIn("too many requests", self.refusal("--max-pending", "3"))


class Failures(ServiceTest):
    """Tests with nodes that are new, down, paused or removed, and with clients that disconnect."""

    def setUp(self):
        self.leader = self.start(3, "--snapshot-entries", "20", "--catch-up-entries", "2")
        self.others = [n for n in self.service.nodes.values() if n is not self.leader]

    def test_without_a_quorum_writes_and_linearizable_reads_fail(self):
        self.assertEqual(self.leader.ask("PUT", "/key", b"old").status, 204)
        for node in self.others:
            node.kill(signal.SIGSTOP)
        # The leader has lost its quorum. First send a write and disconnect before the response.
        # Then send a write and a linearizable read, which both time out. A stale read still
        # succeeds.
        raw(
            self.leader.client_port, b"PUT /key HTTP/1.1\r\nContent-Length: 1\r\n\r\nx", seconds=0.1
        )
        answer = self.leader.ask("PUT", "/key", b"new")
        self.assertEqual((answer.status, answer.headers["Raft-Outcome"]), (503, "unknown"))
        self.assertEqual(answer.reason, "outcome unknown: not applied within 5000 ms")
        answer = self.leader.ask("GET", "/key")
        reason = "no leader confirmed the read within 5000 ms"
        self.assertEqual((answer.status, answer.reason), (503, reason))
        self.assertEqual(self.leader.ask("GET", "/key?stale=1").body, b"old")
        wait_until("the leader to step down", lambda: role(self.leader) not in ("leader", None))
        answer = self.leader.ask("PUT", "/key", b"newer")
        self.assertEqual((answer.status, answer.headers["Raft-Outcome"]), (503, "refused"))
        self.assertEqual(answer.reason, "no leader is known")
        self.assertEqual(answer.headers["Retry-After"], "1")
        self.assertNotIn("Raft-Leader", answer.headers)
        answer = self.leader.ask("PUT", "/_/leader", b"1")
        self.assertEqual((answer.status, answer.reason), (503, "no leader is known"))
        for node in self.others:
            node.kill(signal.SIGCONT)
        self.service.wait_for_leader()
        self.assertIn(self.leader.ask("GET", "/key").body, (b"old", b"new", b"x"))
        for node in self.service.nodes.values():
            self.assertEqual(node.stop(PATIENCE_SECONDS), 0, node.log_tail())

    def test_a_frozen_leader_is_replaced_and_returns_as_follower(self):
        self.leader.kill(signal.SIGSTOP)
        new, status = self.service.wait_for_leader(other_than=self.leader)
        self.assertEqual(new.ask("PUT", "/key", b"while it was frozen").status, 204)
        self.leader.kill(signal.SIGCONT)
        answer = wait_until(
            "the resumed former leader to answer a read",
            lambda: (a := self.leader.ask("GET", "/key")).status != 503 and a,
        )
        self.assertEqual(answer.body, b"while it was frozen")
        self.assertGreaterEqual(self.leader.status()["term"], status["term"])

    def test_a_leader_restored_from_a_snapshot_recognises_a_repeated_write(self):
        """A node that received a write through a snapshot, rather than as a log entry, still knows
        the write's request id."""
        headers = {"Request-Id": "the-one"}
        first = self.leader.ask("PUT", "/key", b"first", headers)
        self.assertEqual(first.status, 204)
        for i in range(50):
            self.assertEqual(self.leader.ask("PUT", "/key", str(i).encode()).status, 204)
        new = self.service.new_node(4)
        added = self.leader.ask("POST", "/4", new.peer_url.encode())
        self.assertEqual(added.status, 204, added.reason)
        self.service.join(new)
        status = self.service.wait_caught_up(new, int(added.headers["Raft-Index"]))
        self.assertEqual(status["snapshots"]["installed"], 1)

        def transfer():
            """The node can only lead once it has applied its own promotion to voter."""
            self.leader.ask("PUT", "/_/leader", b"4")
            return role(new) == "leader"

        wait_until("the new leader", transfer)
        again = new.ask("PUT", "/key", b"first", headers)
        self.assertEqual(again.headers["Raft-Index"], first.headers["Raft-Index"])
        self.assertEqual(new.ask("GET", "/key").body, b"49")

    def test_a_read_index_response_from_before_a_restart_confirms_no_read(self):
        """A node may restart, and then receive the leader's response to a read from before the
        restart. That response must not confirm a new read. This test needs no real restart. It
        poses as the leader, and sends responses with read ids that an earlier process might have
        used."""
        self.assertEqual(self.leader.ask("PUT", "/key", b"x").status, 204)
        node = self.others[0]
        wait_until(
            "the follower to apply the write", lambda: (node.status() or {}).get("applied", 0) >= 4
        )
        status = node.status()
        for other in self.service.nodes.values():
            if other is not node:
                other.kill(signal.SIGSTOP)

        def say(kind, rest=b""):
            head = [0x08, kind, 0x10, node.id, 0x18, self.leader.id, 0x20, status["term"]]
            headers = {"Raft-Cluster": "kv", "Raft-From": str(self.leader.id)}
            headers |= {"Raft-To": str(node.id), "Raft-Url": self.leader.peer_url}
            client = Client(node.peer_port, keep_alive=False)
            answer = client.request("POST", "/raft", frame(bytes(head) + rest), headers)
            self.assertEqual(answer.status, 204, answer.reason)

        # Returns the body of the leader's response (MsgReadIndexResp) to the read with id `name`.
        def question(name):
            entry = b"\x22" + bytes([len(name)]) + name
            return b"\x30" + bytes([status["commit"]]) + b"\x3a" + bytes([len(entry)]) + entry

        early = [b"\0" * 7 + b"\1", b"\x7f" + b"\xff" * 7]
        early += [struct.pack(">Q", node.id) + name for name in early]

        def is_answered():
            say(8)  # a heartbeat
            for name in early:
                say(16, question(name))
            return read.done()

        with ThreadPoolExecutor(1) as clients:
            read = clients.submit(node.ask, "GET", "/key")
            wait_until("the answer to the read", is_answered)
        self.assertEqual(read.result().status, 503)

    def test_a_leadership_transfer_requested_at_a_follower_succeeds(self):
        to = self.others[0]
        answer = self.others[1].ask("PUT", "/_/leader", str(to.id).encode())
        self.assertEqual(answer.status, 204, answer.reason)
        wait_until("the new leader", lambda: role(to) == "leader")

    def test_the_leader_can_be_removed_through_a_follower(self):
        self.assertEqual(self.leader.ask("PUT", "/key", b"value").status, 204)
        answer = self.others[0].ask("DELETE", f"/{self.leader.id}")
        self.assertEqual(answer.status, 204, answer.reason)
        self.assertEqual(exit_code(self.leader), 0)
        new, _ = self.service.wait_for_leader()
        self.assertEqual(new.ask("GET", "/key").body, b"value")
        # The removed node's id cannot be added again, and the node exits if it is restarted on its
        # old data directory.
        self.assertEqual(
            new.ask("POST", f"/{self.leader.id}", self.leader.peer_url.encode()).status, 409
        )
        self.service.start(self.leader)
        self.assertIn(exit_code(self.leader), (0, 3))

    def test_a_member_that_was_removed_while_it_was_down_learns_of_its_removal(self):
        away = self.others[0]
        away.kill()
        answer = self.leader.ask("DELETE", f"/{away.id}")
        self.assertEqual(answer.status, 204, answer.reason)
        self.service.start(away)
        self.assertEqual(exit_code(away), 0)
        self.assertIn("removed from the cluster", away.log_tail())

    def test_a_new_member_of_a_quiet_cluster_is_caught_up_by_a_snapshot(self):
        """With a compacted log and no later writes, a new member needs a fresh snapshot whose
        membership includes it."""
        for i in range(30):
            self.assertEqual(self.leader.ask("PUT", f"/{i}", b"x").status, 204)
        new = self.service.new_node(4)
        answer = self.others[0].ask("POST", "/4", new.peer_url.encode())
        self.assertEqual(answer.status, 204, answer.reason)
        self.service.join(new)
        status = self.service.wait_caught_up(new, int(answer.headers["Raft-Index"]))
        self.assertEqual(status["snapshots"]["installed"], 1)
        self.assertEqual(status["keys"], 30)
        self.assertEqual([m["id"] for m in status["members"]], [1, 2, 3, 4])

    def test_a_second_node_with_the_same_id_does_not_disturb_the_cluster(self):
        term = self.leader.status()["term"]
        double = self.service.new_node(9)
        double.id = self.others[0].id
        members = self.service.members.replace(self.others[0].peer_url, double.peer_url)
        double.start(["--cluster", members])

        def has_campaigned_and_was_told():
            self.assertEqual(self.leader.ask("PUT", "/key", b"value").status, 204)
            return role(double) not in ("follower", None) and "same id" in double.log_tail(100)

        wait_until("the node with the duplicate id to campaign", has_campaigned_and_was_told)
        self.assertEqual(self.leader.ask("PUT", "/key", b"value").status, 204)
        self.assertEqual(self.leader.status()["term"], term)

    def test_removing_the_last_voter_is_refused(self):
        for node in self.others:
            self.assertEqual(self.leader.ask("DELETE", f"/{node.id}").status, 204)
            exit_code(node)
        answer = self.leader.ask("DELETE", f"/{self.leader.id}")
        self.assertEqual(answer.status, 409, answer.reason)
        self.assertEqual(self.leader.ask("PUT", "/key", b"alone").status, 204)


def frame(message):
    """Returns `message` with a length prefix."""
    return struct.pack(">I", len(message)) + message


def raw(port, data, patience=0.1, seconds=2.0):
    """Sends bytes and returns the response, up to the end of its headers.

    If no response arrives within `patience` seconds, the sending side of the socket is closed, so
    that a server waiting for more input ends the connection.
    """
    answer = b""
    with socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS) as connection:
        try:
            connection.sendall(data)
            if not select.select([connection], [], [], patience)[0]:
                connection.shutdown(socket.SHUT_WR)
            connection.settimeout(seconds)
            while b"\r\n\r\n" not in answer and (chunk := connection.recv(65536)):
                answer += chunk
        except OSError:
            pass  # the server may reset the connection or not respond
    return answer


def garbage_at(case, port):
    """Sends bytes that are not HTTP. Each response must be a 4xx or 5xx."""
    chance = random.Random(7)
    samples = [
        b"\0" * 1000,
        b"\r\n\r\n",
        b"hello\r\n\r\n",
        b"GET\r\n\r\n",
        b"GET / HTTP/9.9\r\n\r\n",
        b"GET nowhere HTTP/1.1\r\n\r\n",
        b"GET /%zz HTTP/1.1\r\nHost: x\r\n\r\n",
        b"GET /a b c HTTP/1.1\r\n\r\n",
        b"BREW /k HTTP/1.1\r\nHost: x\r\n\r\n",
        b"GET /" + b"x" * 100_000 + b" HTTP/1.1\r\n\r\n",
        b"GET /k HTTP/1.1\r\n" + b"H: x\r\n" * 10_000 + b"\r\n",
        b"PUT /k HTTP/1.1\r\nContent-Length: -1\r\n\r\nx",
        b"PUT /k HTTP/1.1\r\nContent-Length: x\r\n\r\nx",
        b"PUT /k HTTP/1.1\r\nContent-Length: 99999999999999999999\r\n\r\nx",
        b"PUT /k HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\nx\r\n0\r\n\r\n",
        b"PUT /k HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffffff\r\nx\r\n",
        b"PUT /k HTTP/1.1\r\nno colon\r\n\r\n",
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
    ]
    samples += [chance.randbytes(chance.randrange(1, 400)) for _ in range(30)]
    answered = 0
    for sample in samples:
        answer = raw(port, sample)
        if answer:
            answered += 1
            status = answer.split(b" ", 2)[1]
            case.assertIn(status[:1], (b"4", b"5"), (sample[:60], answer[:200]))
    case.assertGreater(answered, 5)
    # Incomplete requests must not block other clients' requests.
    held = [socket.create_connection(("127.0.0.1", port)) for _ in range(20)]
    for connection in held:
        connection.sendall(b"PUT /k HTTP/1.1\r\nContent-Length: 100\r\n\r\nhalf")
    for connection in held:
        connection.close()


if __name__ == "__main__":
    unittest.main(verbosity=2)
