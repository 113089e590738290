"""Tests of connection reuse and of memory leaks in request handling. bad_input.py runs them."""

import socket

from support import PATIENCE_SECONDS, Client, ServiceTest, free_port


class Connections(ServiceTest):
    """Tests on a single node."""

    def test_a_head_request_leaves_its_connection_intact(self):
        """A HEAD response must have no body: the client would parse a body as the next response."""
        one = self.start(1)
        self.assertEqual(one.ask("PUT", "/key", b"value").status, 204)
        for port, path, status in (
            (one.client_port, "/key", 200),
            (one.client_port, "/key?stale=1", 200),
            (one.client_port, "/no-key", 404),
            (one.client_port, "/_/status", 200),
            (one.client_port, "/_/status?of=9", 404),
            (one.client_port, "/_/", 200),
            (one.client_port, "/_/leader", 405),
            (one.peer_port, "/status", 405),
            (one.peer_port, "/nothing", 404),
        ):
            with self.subTest(path=path), socket.create_connection(("127.0.0.1", port)) as stream:
                stream.settimeout(PATIENCE_SECONDS)
                request = f" {path} HTTP/1.1\r\nHost: x\r\nRaft-Cluster: kv\r\n\r\n".encode()
                stream.sendall(b"HEAD" + request)
                answer = b""
                while b"\r\n\r\n" not in answer:
                    answer += stream.recv(65536)
                self.assertEqual(int(answer.split()[1]), status)
                stream.sendall(b"HEAD" + request)
                rest = answer.partition(b"\r\n\r\n")[2] + stream.recv(65536)
                self.assertTrue(rest.startswith(b"HTTP/1.1 "), rest[:100])

    def test_status_requests_for_a_dead_member_leak_no_memory(self):
        one = self.start(1)
        self.assertEqual(one.ask("POST", "/2", f"http://127.0.0.1:{free_port()}").status, 204)
        client = Client(one.client_port)
        self.addCleanup(client.close)

        def memory_after(requests):
            for _ in range(requests):
                self.assertEqual(client.request("GET", "/_/status?of=2").status, 503)
            with open(f"/proc/{one.process.pid}/status", encoding="ascii") as file:
                return next(int(line.split()[1]) for line in file if line.startswith("VmRSS"))

        before = memory_after(2000)
        after = memory_after(6000)
        self.assertLess(after - before, 3000, "memory growth in KiB over 6,000 requests")

    def test_a_value_above_the_hard_size_limit_is_refused(self):
        """The hard limit on a value's size applies even if --max-value is higher."""
        one = self.start(1, "--max-value", str(1 << 30), "--max-peer-body", str((1 << 31) - 1))
        if one.status()["language"] != "c":
            self.skipTest("this service's HTTP library would buffer the whole 1 GB body in memory")
        with socket.create_connection(("127.0.0.1", one.client_port), PATIENCE_SECONDS) as stream:
            stream.sendall(b"PUT /key HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000000\r\n\r\n")
            for _ in range(1000):
                stream.sendall(bytes(1_000_000))
            self.assertIn(b" 413 ", stream.recv(65536).split(b"\r\n")[0])
        self.assertEqual(one.ask("PUT", "/key", b"value").status, 204)
