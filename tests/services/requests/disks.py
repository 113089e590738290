"""Tests with full or damaged disks, and with other nodes' data directories. bad_input.py runs
them."""

import ctypes
import glob
import os
import random
import resource
import shutil
import struct
import subprocess
import tempfile
from pathlib import Path

from support import COMMAND, PATIENCE_SECONDS, NoAnswer, ServiceTest, free_port, wait_until

SHIM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "linearizability", "shim")


def obey_permissions():
    """Makes a child process obey file permissions even if it runs as root. Called in the child,
    before exec.

    This function drops a capability and does not switch to another user, because the program that
    runs the node (such as the Python interpreter) may be readable only by root.
    """
    if os.geteuid() != 0:
        return
    pr_capbset_drop, cap_dac_override = 24, 1
    if ctypes.CDLL(None).prctl(pr_capbset_drop, cap_dac_override, 0, 0, 0) != 0:
        raise OSError("could not drop the capability CAP_DAC_OVERRIDE")


class Disks(ServiceTest):
    """Tests with a full or damaged disk, and with data directories that belong to another node."""

    def setUp(self):
        self.plan(3)

    def refused(self, node, code, text, *arguments, **popen):
        """Starts a node process with `arguments`, and expects it to exit with `code` and to print
        `text` to standard error."""
        with open(node.log_path, "ab") as log:
            log.write(b"--- now a start that must be refused\n")
        process = subprocess.run(
            [*COMMAND, "--listen", f"http://127.0.0.1:{free_port()}", *arguments],
            timeout=PATIENCE_SECONDS,
            capture_output=True,
            text=True,
            check=False,
            **popen,
        )
        self.assertEqual(process.returncode, code, process.stderr)
        self.assertIn(text, process.stderr)

    def test_a_full_disk_on_the_leader_loses_no_acknowledged_write(self):
        leader = self.service.start_all()
        acknowledged = {}
        for i in range(50):
            self.assertEqual(leader.ask("PUT", f"/before-{i}", b"x" * 500).status, 204)
            acknowledged[f"before-{i}"] = b"x" * 500

        # Fill the leader's disk. The leader must refuse writes or exit, and the other nodes must
        # elect a new leader.
        limit(leader, 3000)
        refused = None
        for i in range(500):
            try:
                answer = leader.ask("PUT", f"/during-{i}", b"y" * 500)
            except NoAnswer:
                if not leader.running:
                    break
                continue
            if answer.status == 204:
                acknowledged[f"during-{i}"] = b"y" * 500
            elif "SQLite" in answer.reason or "disk" in answer.reason:
                refused = answer
                break
        if leader.running:
            self.assertIsNotNone(refused, "the leader refused no write although its disk is full")
            self.assertEqual(refused.status, 503)
            status = leader.status()
            self.assertFalse(status["storage"]["ok"])
            self.assertGreater(status["storage"]["errors"], 0)
            self.assertIn("disk", status["storage"]["error"])
        else:
            self.assertEqual(leader.process.returncode, 1)
            self.assertIn("disk", leader.log_tail(3))

        other, _ = self.service.wait_for_leader(other_than=leader)
        self.assertEqual(other.ask("PUT", "/meanwhile", b"z").status, 204)
        acknowledged["meanwhile"] = b"z"

        # The former leader must recover once its disk has space again. If it is still running, lift
        # its file size limit. If it has exited, restart it.
        if leader.running:
            limit(leader, None)
        else:
            self.service.start(leader)
        wait_until("the node to write again", lambda: (s := leader.status()) and s["storage"]["ok"])
        self.service.wait_caught_up(leader, other.status()["commit"])
        for key, value in acknowledged.items():
            answer = leader.ask("GET", f"/{key}")
            self.assertEqual((answer.status, answer.body), (200, value), key)
        self.assertEqual(leader.ask("PUT", "/after", b"a").status, 204)

    def test_full_disks_on_all_nodes_lose_no_acknowledged_write_after_a_restart(self):
        leader = self.service.start_all()
        for node in self.service.nodes.values():
            limit(node, 400_000)
        acknowledged = []
        for i in range(300):
            try:
                answer = leader.ask("PUT", f"/key-{i}", b"y" * 5000)
            except NoAnswer:
                break
            if answer.status != 204:
                break
            acknowledged.append(f"key-{i}")
        self.assertLess(len(acknowledged), 300)
        self.assertGreater(len(acknowledged), 3)
        for node in self.service.nodes.values():
            node.kill()
        leader = self.service.start_all()
        for key in acknowledged:
            self.assertEqual(leader.ask("GET", f"/{key}").status, 200, key)

    def test_directories_of_other_nodes_or_clusters_are_refused(self):
        leader = self.service.start_all()
        one = self.service.nodes[1]
        members = ["--cluster", self.service.members]
        self.refused(one, 3, "in use by another process", "--id", "1", "--data", one.data, *members)
        one.stop(PATIENCE_SECONDS)
        self.refused(one, 3, "belongs to node 1", "--id", "2", "--data", one.data, *members)
        self.refused(
            one,
            3,
            "belongs to cluster 'kv'",
            "--id",
            "1",
            "--data",
            one.data,
            "--cluster-id",
            "other",
            *members,
        )
        self.refused(
            one,
            3,
            "--cluster says",
            "--id",
            "1",
            "--data",
            one.data,
            "--cluster",
            "1=http://127.0.0.1:1",
        )
        empty = os.path.join(self.service.directory, "empty")
        self.refused(one, 3, "must contain this node", "--id", "9", "--data", empty, *members)
        self.assertTrue(leader.running or leader is one)

    def test_a_node_refuses_to_start_on_a_read_only_directory(self):
        with tempfile.TemporaryDirectory() as directory:
            os.chmod(directory, 0o555)
            for data in (directory, os.path.join(directory, "below")):
                self.refused(
                    self.service.nodes[1],
                    1,
                    directory,
                    "--id",
                    "1",
                    "--data",
                    data,
                    "--cluster",
                    f"1=http://127.0.0.1:{free_port()}",
                    preexec_fn=obey_permissions,
                )

    def test_a_node_refuses_to_start_with_overwritten_data_files(self):
        self.service.start_all()
        one = self.service.nodes[1]
        for i in range(20):
            self.assertEqual(one.ask("PUT", f"/{i}", b"x" * 1000).status, 204)
        one.stop(PATIENCE_SECONDS)
        path, end = max(written(one.data), key=lambda found: found[1])
        with open(path, "rb") as file:
            whole = file.read()
        middle = end // 2
        for damaged in (
            b"no log and no database" * 100,
            whole[:middle] + b"\xa5" * 4096 + whole[middle + 4096 :],
        ):
            with open(path, "wb") as file:
                file.write(damaged)
            self.refused(one, 1, one.data, "--id", "1", "--data", one.data)
        with open(path, "wb") as file:
            file.write(whole)
        self.service.start(one)
        self.service.wait_caught_up(one, self.service.wait_for_leader()[1]["commit"])

    def test_a_flipped_bit_on_disk_is_detected_or_harmless(self):
        """After a bit flip in any data file, the node must either refuse to start or still have all
        its data."""
        chance = random.Random(9)
        self.service.arguments += ["--snapshot-entries", "40", "--catch-up-entries", "10"]
        leader = self.service.start_all()
        for i in range(150):
            headers = {"Request-Id": f"id-{i}"}
            self.assertEqual(leader.ask("PUT", f"/{i}", b"x" * 200, headers).status, 204)
        one = self.service.nodes[1]
        before = self.service.wait_caught_up(one, leader.status()["commit"])
        for node in self.service.nodes.values():
            node.kill()
        kept = one.data + ".kept"
        shutil.copytree(one.data, kept)
        refused = 0
        for _ in range(25):
            path = damage(kept, one.data, chance)
            self.service.start(one)
            wait_until("the node", lambda: not one.running or one.status())
            if one.running:
                after = one.status()
                self.assertGreaterEqual(after["last_index"], before["last_index"], path)
                self.assertGreaterEqual(after["term"], before["term"], path)
                for i in range(150):
                    answer = one.ask("GET", f"/{i}?stale=1")
                    self.assertIn((answer.status, answer.body), self.may_be(i, after), path)
                one.kill()
            else:
                refused += 1
                self.assertIn(one.process.returncode, (1, 3), path)
                self.assertIn(one.data, one.log_tail(3), path)
        # Some bit flips go unnoticed, because they hit kv-go files that newer files have
        # superseded.
        self.assertGreater(refused, 2)

    def test_a_flipped_bit_near_the_log_end_causes_no_silent_data_loss(self):
        """A bit flip near the end of the log resembles a write torn by a power loss. The data was
        synced, so the node must not discard it."""
        chance = random.Random(5)
        one = self.start(1)
        for i in range(20):
            self.assertEqual(one.ask("PUT", f"/{i}", b"x" * 300).status, 204)
        one.kill()
        kept = one.data + ".kept"
        shutil.copytree(one.data, kept)
        path, end = max(written(one.data), key=lambda found: found[1])
        refused = 0
        for _ in range(25):
            shutil.rmtree(one.data)
            shutil.copytree(kept, one.data)
            at = end - 1 - chance.randrange(min(30_000, end // 2))
            flip_bit(path, at, chance)
            self.service.start(one)
            wait_until("the node", lambda: not one.running or self.service.find_leader())
            if one.running:
                for i in range(20):
                    self.assertEqual(one.ask("GET", f"/{i}").status, 200, f"{path} at {at}")
                one.kill()
            else:
                refused += 1
                self.assertEqual(one.process.returncode, 1, f"{path} at {at}")
                self.assertIn(one.data, one.log_tail(3))
        self.assertGreater(refused, 2)

    @staticmethod
    def may_be(i, status):
        """The allowed responses to a read of key `i`. A node that is still replaying its log may
        not have the key yet."""
        there = (200, b"x" * 200)
        return (there,) if status["applied"] > i + 10 else (there, (404, b"no such key\n"))

    def test_a_torn_write_at_the_log_end_is_repaired_at_startup(self):
        """Simulates a power loss during a write that was not acknowledged."""
        leader = self.service.start_all()
        for i in range(50):
            self.assertEqual(leader.ask("PUT", f"/{i}", b"x" * 200).status, 204)
        others = [n for n in self.service.nodes.values() if n is not leader]
        for node in others:
            node.kill()
        mark = mark_of(leader)
        self.assertEqual(leader.ask("PUT", "/long", b"x" * 5000).status, 503)
        leader.kill()
        mark_of(leader, mark)
        # Select the log file by its contents, not just by modification time. The most recently
        # modified file may be SQLite's shared-memory file, because the OS can update that file
        # after the log was written.
        paths = [path for path, _ in written(leader.data) if b"x" * 600 in Path(path).read_bytes()]
        with open(max(paths, key=os.path.getmtime), "r+b") as file:
            size = os.fstat(file.fileno()).st_size
            # Simulate a torn write: keep the first sectors of the long value, and zero the rest of
            # the file.
            file.truncate((file.read().index(b"x" * 600) + 600) // 512 * 512)
            file.truncate(size)
        for node in self.service.nodes.values():
            self.service.start(node)
        self.service.wait_caught_up(leader, self.service.wait_for_leader()[1]["commit"])
        self.assertEqual(leader.ask("GET", "/49").body, b"x" * 200)
        self.assertEqual(leader.ask("GET", "/long").status, 404)

    def test_a_new_directory_survives_a_power_loss(self):
        """A new data directory is durable only once its parent directory is synced."""
        with tempfile.TemporaryDirectory() as directory:
            shim, synced = os.path.join(directory, "shim.so"), os.path.join(directory, "synced")
            sources = glob.glob(os.path.join(SHIM, "*.c"))
            subprocess.run(["cc", "-shared", "-fPIC", "-o", shim, *sources, "-ldl"], check=True)
            environment = {"LD_PRELOAD": shim, "DISK_SYSCALLS": "1", "DISK_SYNCED": synced}
            one = self.service.nodes[1]
            self.service.start(one, env={**os.environ, **environment})
            wait_until("the node", one.status)
            with open(synced, encoding="utf-8") as file:
                paths = file.read().splitlines()
        self.assertIn(os.path.realpath(os.path.dirname(one.data)), paths)

    def test_a_failed_transaction_then_a_kill_then_a_power_loss_loses_nothing(self):
        """A node is killed after a failed transaction, which leaves data in SQLite's write-ahead
        log. After a later power loss, that data must not be mistaken for acknowledged writes."""
        one = self.start(1, "--max-value", "8000000")
        wal = os.path.join(one.data, "kv.sqlite-wal")
        if not os.path.exists(wal):
            self.skipTest("this service does not use SQLite")
        self.assertEqual(one.ask("PUT", "/before", b"x").status, 204)
        limit(one, 4_000_000)
        self.assertEqual(one.ask("PUT", "/large", b"x" * 7_000_000).status, 503)
        one.kill()

        self.service.start_all()
        self.assertEqual(one.ask("PUT", "/first", b"1").status, 204)
        with open(wal, "rb") as file:
            before = file.read()
        self.assertEqual(one.ask("PUT", "/second", b"2").status, 204)
        mark = mark_of(one)
        self.assertEqual(one.ask("PUT", "/third", b"2").status, 204)
        one.kill()
        lose_power(wal, before)
        mark_of(one, mark)

        self.service.start_all()
        for key in ("/before", "/first", "/second"):
            self.assertEqual(one.ask("GET", key).status, 200, key)

    def test_a_node_refuses_to_start_with_invalid_options(self):
        for arguments in (
            [],
            ["--id", "1"],
            ["--id", "0"],
            ["--id", "x"],
            ["--what"],
            ["word"],
            ["--id", "1", "--data", "d", "--cluster", "1"],
            ["--id", "1", "--data", "d", "--cluster", "1=http://h:1,1=http://h:2"],
            ["--id", "1", "--data", "d", "--cluster", "1=http://h:1,2=http://h:1"],
            ["--id", "1", "--data", "d", "--cluster", "0=http://h:1"],
            ["--id", "1", "--data", "d", "--tick-ms", "0"],
            ["--id", "1", "--data", "d", "--cluster-id", "a b"],
            ["--id", "1", "--data", "d", "--secret-file", "/does/not/exist"],
            ["--id", "1", "--data", "d", "--secret-file", os.devnull],
            ["--id", "1", "--data", "d", "--join", "--force-new-cluster"],
            ["--id", "1", "--data", "d", "--max-value", "500000000"],
        ):
            with self.subTest(arguments=arguments):
                self.refused(self.service.nodes[1], 2, "", *arguments)


def limit(node, room):
    """Limits how much a node's files can grow; None removes the limit."""
    end = resource.RLIM_INFINITY
    if room is not None:
        end = max(end for _, end in written(node.data)) + room
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (end, resource.RLIM_INFINITY))


def written(directory):
    """Yields the path and length of each file over 200 bytes below a directory. Trailing zeros do
    not count towards the length."""
    for where, _, names in os.walk(directory):
        for name in names:
            path = os.path.join(where, name)
            with open(path, "rb") as file:
                end = len(file.read().rstrip(b"\0"))
            if end > 200:
                yield path, end


def mark_of(node, mark=None):
    """Returns the node's sync mark: the contents of its file `lock`, where the node records its
    last sync. If `mark` is given, first overwrites the file with that earlier value."""
    path = os.path.join(node.data, "lock")
    if mark is not None:
        with open(path, "wb") as file:
            file.write(mark)
    if not os.path.exists(path):
        return b""
    with open(path, "rb") as file:
        return file.read()


def lose_power(wal, before):
    """Simulates a power loss: undoes some of the writes made to SQLite's write-ahead log since its
    content was `before`.

    Writing a key takes two SQLite transactions. The first appends the Raft entry and is synced. The
    second applies the entry and is not synced. Suppose that keys A and B were written, and power
    failed during the sync for B. The transaction that applied A was not yet safe on disk, so it
    loses one page. The transaction that applied B would never have started, so it loses all its
    pages.
    """
    with open(wal, "rb") as file:
        after = bytearray(file.read())
    before = before.ljust(len(after), b"\0")
    size = 24 + struct.unpack(">I", after[8:12])[0]
    frames = [at for at in range(32, len(after), size) if after[at:][:size] != before[at:][:size]]
    ends = [at for at in frames if after[at + 4 : at + 8] != bytes(4)][:4]
    lost = [ends[0] + size, *(at for at in frames if at > ends[2])]
    for at in lost:
        after[at : at + size] = before[at : at + size]
    with open(wal, "wb") as file:
        file.write(after)


def damage(whole, copy, chance):
    """Copies a directory and flips a bit in one of its files. Avoids the end of the file, where
    damage could be mistaken for a torn write. Returns the position of the flip."""
    shutil.rmtree(copy)
    shutil.copytree(whole, copy)
    path, end = chance.choice(sorted(written(copy)))
    at = chance.randrange(end // 2)
    flip_bit(path, at, chance)
    return f"{path} at {at}"


def flip_bit(path, at, chance):
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 1 << chance.randrange(8)]))
