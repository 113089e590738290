#!/usr/bin/env python3
"""Builds examples/host/store-rocksdb against the installed library, and kills its members.

    tests/host/examples/store_rocksdb.py              all tests
    tests/host/examples/store_rocksdb.py -k restore   options go to unittest

Run `make test PART=build` first. SANITIZE=1 builds the example with AddressSanitizer and UBSan.
SEED=N seeds the random kills. The example listens on loopback ports 7101 to 7104, which must be
free.
"""

import os
import random
import re
import shutil
import signal
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from built import INSTALLED, IS_OPTIMISED, ROOT
from processes import PATIENCE_SECONDS, RETRYABLE, ClusterTest, Process, wait_until

IS_SANITIZED = bool(os.environ.get("SANITIZE"))
BUILD = ROOT / "target/store-rocksdb" / ("sanitized" if IS_SANITIZED else "plain")
STORE = BUILD / "example/store"
TOOL = INSTALLED / "bin/raftcore"
FOUNDERS = (1, 2, 3)
NOT_CLOSED = "the host is not closed yet"
MIB = 1 << 20
VALUE_BYTES = MIB // 4


def setUpModule() -> None:
    def run(*command: object) -> None:
        subprocess.run(list(map(str, command)), check=True, timeout=900)

    flags = "-g1 -fsanitize=address,undefined -fno-sanitize-recover=all" if IS_SANITIZED else ""
    source = Path(__file__).with_name("store-rocksdb")
    options = [f"-DCMAKE_PREFIX_PATH={INSTALLED}", f"-DCMAKE_CXX_FLAGS={flags}"]
    run("cmake", "--log-level=WARNING", "-S", source, "-B", BUILD, *options)
    run("cmake", "--build", BUILD, "--parallel", 2)


def value_of(number: int) -> str:
    return random.Random(number).randbytes(VALUE_BYTES // 2).hex()


class InTheKit(unittest.TestCase):
    def test_the_members_agree_under_faults(self) -> None:
        command = ["ctest", "--output-on-failure", "--no-tests=error"]
        subprocess.run(command, cwd=BUILD, check=True, timeout=PATIENCE_SECONDS)


class StoreTest(ClusterTest):
    flags: tuple[str, ...] = ()

    def setUp(self) -> None:
        self.start(*FOUNDERS)

    def tearDown(self) -> None:
        # Only a regular exit lets the sanitizer look for leaks.
        codes = self.cluster.stop(*self.cluster.running)
        self.assertEqual(set(codes), {0})
        self.assertNotRegex(self.cluster.log(), "Sanitizer|runtime error")

    def start(self, *ids: int) -> None:
        for id in ids:
            self.cluster.start(id, STORE, id, *self.flags, env={"HOLD": f"hold-{id}"})

    def tool(self, *arguments: object) -> Process:
        """Starts the tool `raftcore`."""
        return self.cluster.enter_context(Process(TOOL, *arguments, folder=self.cluster.folder))

    def operate(self, *arguments: object) -> None:
        self.assertEqual(self.tool(*arguments).wait(PATIENCE_SECONDS), 0, arguments)

    def fill(self, size: int = 16 * MIB) -> None:
        """Stores enough for hold.cpp to stop in the middle of it."""
        for number in range(size // VALUE_BYTES):
            self.assertEqual(self.cluster[1].call(f"put key-{number} {value_of(number)}"), "ok")

    def compact(self) -> None:
        """Makes the running members drop their logs, which they keep for two snapshots."""
        for _ in range(2):
            self.cluster[1].call("put compacted yes")
            for id in self.cluster.running:
                self.cluster[id].call("get compacted")
                self.operate("snapshot", f"store-{id}/log")

    def hold(self, id: int, step: str) -> Path:
        """Makes a member stop in the middle of `step`, until the returned file is deleted."""
        file = self.cluster.folder / f"hold-{id}.{step}"
        file.touch()
        return file

    def wait_until_held(self, hold: Path) -> None:
        wait_until(hold.name, Path(f"{hold}.reached").exists)

    def hold_in_a_snapshot(self, id: int) -> tuple[Path, Process]:
        self.fill()
        self.cluster[id].call("get anything")  # waits until the member has caught up
        hold = self.hold(id, "save")
        tool = self.tool("snapshot", f"store-{id}/log")
        self.wait_until_held(hold)
        return hold, tool

    def kill_in_a_restore(self, id: int) -> None:
        hold = self.hold(id, "restore")
        self.start(id)
        if id not in FOUNDERS:
            self.operate("members", "add", "store-1/log", id, f"127.0.0.1:{7100 + id}")
        self.wait_until_held(hold)
        self.cluster.kill(id)
        hold.unlink()

    def leave_behind(self, id: int) -> None:
        """Stops a member, and changes the state so that this member needs a snapshot."""
        self.cluster[id].call("put outdated yes")
        self.assertEqual(self.cluster.stop(id), [0])
        self.cluster[1].call("delete outdated")
        self.fill()
        self.compact()

    def increment(self, id: int, times: int) -> str:
        """Increments a counter, which shows a command that is lost or applied twice."""
        for _ in range(times):
            self.assertRegex(self.cluster[id].call("increment total"), r"^\d+$")
        return self.cluster[id].call("get total")

    def check_members_agree(self) -> None:
        for id in self.cluster.running:
            self.cluster[id].call("get anything")  # waits until the member has caught up
        self.assertRegex(self.cluster[1].call("verify"), "all members agree$")


class Commands(StoreTest):
    def test_keys_are_put_read_and_deleted_on_any_member(self) -> None:
        self.assertEqual(self.cluster[1].call("put drink green tea"), "ok")
        self.assertEqual(self.cluster[2].call("get drink"), "green tea")
        self.assertEqual(self.cluster[3].call("delete drink"), "ok")
        self.assertIn("no such key", self.cluster[1].call("get drink"))

    def test_bad_commands_are_rejected(self) -> None:
        member = self.cluster[1]
        for typo in ("", "get", "put", "put  tea", "delete", "delete a b", "increment a 2", "Put"):
            self.assertIn("expected put KEY VALUE", member.call(typo), typo)
        for value in ("tea", "", "1.5", str(2**63), str(2**63 - 1)):
            member.call(f"put total {value}")
            self.assertRegex(member.call("increment total"), "not an integer|overflow")
            self.assertEqual(member.call("get total"), value)

    def test_a_key_named_like_the_mark_survives_a_restart(self) -> None:
        self.cluster[1].call("put mark twain")
        self.assertEqual(self.cluster.stop(1), [0])
        self.start(1)
        self.assertEqual(self.cluster[1].call("get mark"), "twain")

    def test_verify_names_a_member_that_is_down(self) -> None:
        self.cluster[1].call("put drink tea")
        self.cluster.kill(3)
        self.assertRegex(self.cluster[1].call("verify"), "; 3 did not answer$")


class Kills(StoreTest):
    def test_no_increment_is_lost_or_repeated(self) -> None:
        choose = random.Random(int(os.environ.get("SEED", "1")))
        totals: list[int] = []
        unknown: list[str] = []

        def increment_until_killed(member: Process, is_killed: bool) -> None:
            while is_killed or not is_round_over:
                try:
                    answer = member.ask("increment total")
                except EOFError:
                    unknown.append("killed")
                    return
                if answer.isdecimal():
                    totals.append(int(answer))
                else:
                    self.assertRegex(answer, RETRYABLE)
                    unknown.append(answer)

        for _ in range(8):
            killed = choose.sample(FOUNDERS, choose.choice([1, 1, 3]))
            is_round_over = False
            wanted = len(totals) + 50
            with ThreadPoolExecutor() as pool:
                clients = [
                    pool.submit(increment_until_killed, self.cluster[id], id in killed)
                    for id in FOUNDERS
                ]
                try:
                    wait_until("increments", lambda: len(totals) >= wanted)  # noqa: B023
                    # Kill before or after a `persist`, which the store calls once a second.
                    time.sleep(choose.uniform(0, 2))
                finally:
                    is_round_over = True
                    for id in killed:
                        self.cluster.running[id].kill()
            for client in clients:
                client.result()
            self.assertEqual(set(self.cluster.stop(*killed)), {-signal.SIGKILL})
            self.start(*killed)
        total = int(self.cluster[1].call("get total"))
        self.assertEqual(len(set(totals)), len(totals))
        self.assertIn(total, range(max(totals), len(totals) + len(unknown) + 1))
        self.check_members_agree()

    def test_a_member_that_is_killed_in_a_snapshot_loses_nothing(self) -> None:
        hold, _ = self.hold_in_a_snapshot(2)
        total = self.increment(2, 20)
        self.cluster.kill(2)
        hold.unlink()
        self.start(2)
        self.assertEqual(self.cluster[2].call("get total"), total)
        self.check_members_agree()

    def test_a_member_that_is_killed_in_a_restore_catches_up(self) -> None:
        self.leave_behind(3)
        self.kill_in_a_restore(3)
        self.start(3)
        self.assertIn("no such key", self.cluster[3].call("get outdated"))
        self.check_members_agree()

    def test_a_new_member_that_is_killed_in_its_restore_joins(self) -> None:
        self.fill()
        self.compact()
        self.kill_in_a_restore(4)
        total = self.increment(1, 20)
        self.start(4)
        self.operate("members", "add", "store-1/log", 4, "127.0.0.1:7104", "--wait")
        self.assertEqual(self.cluster[4].call("get total"), total)
        self.assertEqual(self.cluster[4].call("get key-63"), value_of(63))
        self.check_members_agree()

    def test_an_interrupted_restore_leaves_nothing_in_a_group_without_a_snapshot(self) -> None:
        self.leave_behind(3)
        self.kill_in_a_restore(3)
        self.cluster.kill(1, 2)
        for lost in ("store-1", "store-2", "store-3/log"):
            shutil.rmtree(self.cluster.folder / lost)
        self.start(*FOUNDERS)
        self.assertIn("no such key", self.cluster[3].call("get key-0"))
        self.check_members_agree()


class Snapshots(StoreTest):
    def test_a_hold_ignores_a_digest(self) -> None:
        # Each member starts a check by itself, which can coincide with a test's snapshot.
        self.fill()
        hold = self.hold(2, "save")
        self.check_members_agree()
        self.assertFalse(Path(f"{hold}.reached").exists())

    def test_a_snapshot_omits_the_commands_that_ran_meanwhile(self) -> None:
        hold, tool = self.hold_in_a_snapshot(2)
        total = self.increment(2, 20)
        self.check_members_agree()  # `verify` makes the members write the increments to RocksDB
        hold.unlink()
        self.assertEqual(tool.wait(PATIENCE_SECONDS), 0)
        self.cluster.kill(2)
        shutil.rmtree(self.cluster.folder / "store-2/rocksdb")
        self.start(2)
        self.assertEqual(self.cluster[2].call("get total"), total)
        self.check_members_agree()

    def test_a_member_closes_in_a_snapshot(self) -> None:
        hold, _ = self.hold_in_a_snapshot(2)
        with ThreadPoolExecutor() as pool:
            stopped = pool.submit(self.cluster.stop, 2)
            wait_until("the close", lambda: self.tool("alive", "store-2/log").wait() != 0)
            hold.unlink()
        # On a slow machine, the rest of the snapshot can take longer than `close` waits.
        self.assertEqual(stopped.result(), [1 if NOT_CLOSED in self.cluster.log(2) else 0])
        self.start(2)
        self.check_members_agree()

    def test_a_member_exits_although_its_snapshot_outlasts_the_close(self) -> None:
        hold, _ = self.hold_in_a_snapshot(2)
        total = self.increment(2, 20)
        self.assertEqual(self.cluster.stop(2), [1])
        self.assertIn(NOT_CLOSED, self.cluster.log(2))
        hold.unlink()
        self.start(2)
        self.assertEqual(self.cluster[2].call("get total"), total)
        self.check_members_agree()

    if IS_OPTIMISED and not IS_SANITIZED:

        def test_a_restore_needs_less_memory_than_the_state(self) -> None:
            size = 768 * MIB
            self.fill(size)
            self.compact()
            self.start(4)
            self.operate("members", "add", "store-1/log", 4, "127.0.0.1:7104", "--wait")
            self.check_members_agree()
            status = Path(f"/proc/{self.cluster[4].pid}/status").read_text()
            peak = int(re.findall(r"VmHWM:\s*(\d+) kB", status)[0]) << 10
            print(f"a state of {size // MIB} MiB was restored in {peak // MIB} MiB of memory")
            self.assertLess(peak, size // 2)


class WithoutFlags(StoreTest):
    def test_a_periodic_snapshot_is_whole(self) -> None:
        self.fill(72 * MIB)
        wait_until("a snapshot", lambda: "snapshot at entry" in self.cluster.log(1))
        self.assertRegex(self.cluster.log(1), r"made, \d{8} bytes")

    def test_an_unknown_flag_is_refused(self) -> None:
        self.cluster.start(4, STORE, 4, "--snapshots")
        self.assertEqual(self.cluster.stop(4), [1])
        self.assertIn("usage: store ID [--snapshots-on-demand]", self.cluster.log(4))


class OnDemand(StoreTest):
    flags = ("--snapshots-on-demand",)

    def fill_until_stubs(self, count: int) -> None:
        self.fill((count * 64 + 8) * MIB)
        log = self.cluster.log
        wait_until("stubs", lambda: all(log(id).count("as a stub") >= count for id in FOUNDERS))

    def test_only_a_new_member_causes_a_whole_snapshot(self) -> None:
        self.fill_until_stubs(3)
        self.cluster.kill(2)
        self.start(2)
        self.assertEqual(self.cluster[2].call("get key-0"), value_of(0))
        self.assertNotIn("made, ", self.cluster.log())
        self.start(4)
        self.operate("members", "add", "store-1/log", 4, "127.0.0.1:7104", "--wait")
        self.check_members_agree()
        self.assertEqual(self.cluster.log(4).count("received, "), 1)

    def test_a_lost_database_stops_its_member(self) -> None:
        self.fill_until_stubs(1)
        self.assertEqual(self.cluster.stop(2), [0])
        shutil.rmtree(self.cluster.folder / "store-2/rocksdb")
        self.start(2)
        self.assertEqual(self.cluster.stop(2), [1])
        self.assertIn("database is empty or too old", self.cluster.log(2))


if __name__ == "__main__":
    unittest.main()
