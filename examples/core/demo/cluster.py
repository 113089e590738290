"""A cluster of key-value nodes as local processes. Standard library only.

The example services in all languages accept the same command line and serve the HTTP API of
PROTOCOL.md. This module relies only on that command line and that API, so a node can be written in
any language.
"""

import atexit
import http.client
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

LANGUAGES = {"c": "C", "go": "Go", "python": "Python"}
REQUEST_TIMEOUT = 8.0  # seconds; longer than a node's --timeout-ms


class Failure(Exception):
    """Raised when a check fails or a wait times out."""


class NoAnswer(Exception):
    """No response came: it is unknown whether the request took effect."""


class Answer:
    """A node's response."""

    def __init__(self, status, headers, body):
        self.status = status
        self.headers = headers
        self.body = body

    @property
    def reason(self):
        """The one-line error message in the response body."""
        return self.body.decode("utf-8", "replace").strip()


class Client:
    """An HTTP client of one node. It keeps its connection alive, or opens one per request."""

    def __init__(self, port, keep_alive=True, timeout=REQUEST_TIMEOUT):
        self.port = port
        self.keep_alive = keep_alive
        self.timeout = timeout
        self.connection = None

    def request(self, method, path, body=None, headers=None):
        """Sends one request, without retrying. Raises NoAnswer if no response arrives."""
        if self.connection is None:
            self.connection = http.client.HTTPConnection(
                "127.0.0.1", self.port, timeout=self.timeout
            )
        try:
            self.connection.request(method, path, body, headers or {})
            response = self.connection.getresponse()
            answer = Answer(response.status, response.headers, response.read())
        except (OSError, http.client.HTTPException) as problem:
            self.close()
            raise NoAnswer(f"{type(problem).__name__}: {problem}") from None
        if not self.keep_alive:
            self.close()
        return answer

    def close(self):
        """Closes the connection."""
        if self.connection is not None:
            self.connection.close()
            self.connection = None


class Node:
    """One node: its addresses, its directory, its process."""

    def __init__(self, cluster, number, command):
        self.id = number
        self.command = command
        self.peer_port, self.client_port = free_port(), free_port()
        self.peer_url = f"http://127.0.0.1:{self.peer_port}"
        self.url = f"http://127.0.0.1:{self.client_port}"
        self.data = os.path.join(cluster.directory, f"node{number}")
        self.log_path = os.path.join(cluster.directory, f"node{number}.log")
        self.process = None
        self.frozen = False
        self.language = ""  # the node's language; set once /_/status is read

    def start(self, arguments, **popen):
        """Starts the process, in a process group of its own. Its output is appended to its log."""
        self.frozen = False
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [
                    *self.command,
                    "--id",
                    str(self.id),
                    "--listen",
                    self.url,
                    "--data",
                    self.data,
                    *arguments,
                ],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                **popen,
            )

    @property
    def running(self):
        """Whether the node's process is running."""
        return self.process is not None and self.process.poll() is None

    def kill(self, number=signal.SIGKILL):
        """Sends a signal. After SIGKILL this waits until the process has ended, and after SIGSTOP
        until all its threads have stopped."""
        if self.running:
            os.killpg(self.process.pid, number)
            self.frozen = number == signal.SIGSTOP
            if number == signal.SIGSTOP:
                how = os.WSTOPPED | os.WEXITED | os.WNOWAIT
                os.waitid(os.P_PID, self.process.pid, how)
        if number == signal.SIGKILL and self.process is not None:
            self.process.wait()

    def stop(self, seconds=5.0):
        """Sends SIGTERM and returns the exit code. Kills the process if it does not stop."""
        self.kill(signal.SIGTERM)
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            self.kill()
            raise Failure(f"node {self.id} did not stop within {seconds} s of SIGTERM") from None

    def ask(self, method, path, body=None, headers=None, timeout=REQUEST_TIMEOUT):
        """Sends one request to the node on a new connection."""
        return Client(self.client_port, keep_alive=False, timeout=timeout).request(
            method, path, body, headers
        )

    def status(self, timeout=5.0):
        """The node's /_/status, or None if the node does not respond before the timeout."""
        try:
            answer = self.ask("GET", "/_/status", timeout=timeout)
            status = json.loads(answer.body) if answer.status == 200 else None
        except (NoAnswer, ValueError):
            return None
        if status:
            self.language = LANGUAGES.get(status["language"], status["language"])
        return status

    def log_tail(self, lines=15):
        """The last lines of the node's log."""
        try:
            with open(self.log_path, encoding="utf-8", errors="replace") as log:
                return "".join(log.readlines()[-lines:])
        except OSError:
            return ""


class Cluster:
    """The nodes of one cluster. Unless `keep` is set, they are killed and deleted at exit."""

    def __init__(self, commands, size=3, arguments=(), directory=None):
        self.commands = commands
        self.arguments = list(arguments)
        self.directory = directory or tempfile.mkdtemp(prefix="raftcore-demo-")
        self.keep = False
        self.nodes = {}
        for number in range(1, size + 1):
            self.new_node(number)
        self.members = ",".join(f"{n.id}={n.peer_url}" for n in self.nodes.values())
        atexit.register(self.clean_up)
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, self._on_signal)

    def new_node(self, number):
        """Adds a node without starting it. The nodes take their command lines from `self.commands`
        in round-robin order."""
        node = Node(self, number, self.commands[(number - 1) % len(self.commands)])
        self.nodes[number] = node
        return node

    def start(self, node, *extra, **popen):
        """Starts or restarts one of the initial members."""
        node.start(["--cluster", self.members, *self.arguments, *extra], **popen)

    def join(self, node):
        """Starts a node that was added to the running cluster."""
        node.start(["--join", "--cluster", f"{node.id}={node.peer_url}", *self.arguments])

    def running(self):
        """The nodes whose process runs, by id."""
        return [n for n in self.nodes.values() if n.running]

    def awake(self):
        """The running nodes that are not suspended by SIGSTOP."""
        return [n for n in self.running() if not n.frozen]

    def find_leader(self):
        """(node, status) of the leader that a majority of the voters follow, or None."""
        seen = [(n, s) for n in self.awake() if (s := n.status())]
        leaders = [(n, s) for n, s in seen if s["role"] == "leader"]
        if not leaders:
            return None
        node, status = max(leaders, key=lambda pair: pair[1]["term"])
        voters = [m["id"] for m in status["members"] if m["voter"]]
        followers = [
            s["id"]
            for _, s in seen
            if s["leader"] == node.id and s["term"] == status["term"] and s["id"] in voters
        ]
        return (node, status) if 2 * len(followers) > len(voters) else None

    def wait_for_leader(self, seconds=20.0, other_than=None):
        """Waits for a leader."""

        def look():
            found = self.find_leader()
            if found is None and not self.running():
                raise Failure(
                    "no node is running\n" + "".join(n.log_tail() for n in self.nodes.values())
                )
            return found if found and found[0] is not other_than else None

        return wait_until(look, seconds, "a leader", self, pause=0.01)

    def wait_caught_up(self, node, index, seconds=30.0):
        """Waits until a node has applied up to an index, and returns its status."""

        def look():
            status = node.status()
            return status if status and status["applied"] >= index else None

        return wait_until(look, seconds, f"node {node.id} to apply index {index}", self)

    def clean_up(self):
        """Kills the running nodes and deletes their files, unless `keep` is set."""
        if self.keep:
            return
        for node in self.nodes.values():
            node.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    def _on_signal(self, number, _frame):
        if number == signal.SIGINT:
            print("\ninterrupted: the nodes are stopped", flush=True)
        self.clean_up()
        os._exit(128 + number)


def _own_ports():
    """Yields port numbers from blocks of 100 that this process has claimed."""
    # A process claims a block by keeping a UDP socket bound to its first port. Other processes
    # that run this code then fail to bind that port, and skip the block. The nodes use TCP, so
    # the UDP socket is not in their way.
    # Avoid the ephemeral ports (32768 and up): the system could reassign one while its node is
    # down.
    starts = range(10000, 30000, 100)
    for start in random.sample(starts, len(starts)):
        with socket.socket(type=socket.SOCK_DGRAM) as reservation:
            try:
                reservation.bind(("127.0.0.1", start))
            except OSError:
                continue
            reservation.detach()
        yield from range(start, start + 100)
    raise Failure("no port from 10000 to 30000 is free on 127.0.0.1")


_ports = _own_ports()
_ports_lock = threading.Lock()


def free_port():
    """A free loopback port that stays reserved until a node binds it."""
    while True:
        with _ports_lock, socket.socket() as probe:
            port = next(_ports)
            try:
                probe.bind(("127.0.0.1", port))
                return port
            except OSError:
                continue


def wait_until(look, seconds, what, cluster=None, pause=0.05):
    """Calls `look` until it returns a true value, and returns that value."""
    end = time.monotonic() + seconds
    while True:
        found = look()
        if found:
            return found
        if time.monotonic() > end:
            logs = (
                "".join(
                    f"\n--- log of node {n.id}:\n{n.log_tail()}" for n in cluster.nodes.values()
                )
                if cluster
                else ""
            )
            raise Failure(f"timed out after {seconds:g} s waiting for {what}{logs}")
        time.sleep(pause)
