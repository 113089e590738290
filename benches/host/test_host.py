#!/usr/bin/env python3
"""Tests how the host's benchmarks aggregate their figures, that they report failed calls, and that
the slow disk delays syncs and nothing else."""

import errno
import itertools
import os
import signal
import subprocess
import sys
import unittest
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import mock

from builds import SLOW_SYNCS, build  # first, because it extends the import path

import failover
import slow_disk
import uneven_disks
from loads import LOADS
from members import Cluster, MemberError, Turn, add_up, check_applied
from rows import Run
from tables import Results, medians, ratios, table
from variants import orders_of

TURN = {
    "calls": 100,
    "fails": 0,
    "seconds": 0.5,
    "cpu": 0.001,
    "workers": 0,
    "p50": 500,
    "p99": 900,
}
# Member 2 fails its first write and acknowledges the second. Member 3 never answers.
MOCK_MEMBER = """
import sys, time
print("@true")
for fails in (1, 0) if sys.argv[1] == "2" else ():
    input()
    time.sleep(0.1)
    print('@{"fails": %d}' % fails)
sys.stdin.read()
"""
# It calls libc, because `os.pwritev` takes no flags in a Python that was built for an old glibc.
TIMED_CALLS = """
import ctypes, os, timeit
RWF_DSYNC, RWF_APPEND = 0x02, 0x10
file = os.open("log", os.O_CREAT | os.O_WRONLY)
byte = ctypes.create_string_buffer(b"x")
vector = (ctypes.c_size_t * 2)(ctypes.addressof(byte), 1)
def write(flags):
    assert ctypes.CDLL(None).pwritev2(file, vector, 1, ctypes.c_long(0), flags) == 1
for call in (
    lambda: os.fsync(file),
    lambda: os.fdatasync(file),
    lambda: write(RWF_DSYNC),
    lambda: write(RWF_APPEND),
):
    print(timeit.timeit(call, number=1))
"""
# Times 40 syncs on a disk whose file says that half of them take 100 ms, and the others none.
TIMED_TAILS = """
import os, pathlib, timeit
file = os.open("log", os.O_CREAT | os.O_WRONLY)
pathlib.Path(str(os.getpid())).write_text("0 50 100 100")
print(*timeit.repeat(lambda: os.fsync(file), number=1, repeat=40))
"""
# Prints the error and the time of an io_submit without a context, on two threads.
TIMED_SUBMITS = """
import ctypes, platform, threading, time
def submit():
    began, number = time.monotonic(), {"x86_64": 209, "aarch64": 2}[platform.machine()]
    ctypes.CDLL(None, use_errno=True).syscall(number, 0, 0, 0)
    print(ctypes.get_errno(), time.monotonic() - began)
submit()
threading.Thread(target=submit).start()
"""


def on_slow_disk(script: str, *arguments: str) -> list[float]:
    """Runs a Python script under `slow-syncs`, and returns the numbers that it prints."""
    build(["slow-syncs"])
    # The folder is in memory, so that a busy disk cannot make a call slow.
    with TemporaryDirectory(dir="/dev/shm") as folder:
        command = [str(SLOW_SYNCS), *arguments, sys.executable, "-c", script]
        output = subprocess.check_output(command, cwd=folder, text=True, timeout=60)
    return [float(number) for number in output.split()]


def turn_with(**figures: float) -> Turn:
    return lambda _: {**TURN, **figures}


class Figures(unittest.TestCase):
    """These tests start no process."""

    def test_measurements_are_combined_and_each_round_gets_a_ratio(self) -> None:
        found = add_up([TURN] * 2)
        self.assertEqual((found["rate"], found["cpu"], found["p50"]), (200, 10, 0.5))
        self.assertEqual(ratios("rate", [found, {"rate": 3}], [{"rate": 100}, {"rate": 1}]), [2, 3])

    def test_results_are_not_saved_after_a_failed_raftcore_call(self) -> None:
        results = Results({})
        results.add("reads", "raftcore-go", [{"fails": 0}, {"fails": 0}, {"fails": 1}])
        with TemporaryDirectory() as folder:
            with self.assertRaisesRegex(SystemExit, "calls failed: raftcore-go"):
                results.finish(Path(folder) / "results")
            self.assertEqual(list(Path(folder).iterdir()), [])

    def test_results_show_how_many_calls_to_a_competing_library_failed(self) -> None:
        results = Results({})
        results.add("reads", "dragonboat", [{"fails": 3}, {"fails": 0}, {"fails": 1}])
        results.finish(None)
        self.assertIn("| dragonboat | 4 |", table(results.tables["reads"]))

    def test_many_group_row_includes_ratio_to_single_group_run_and_its_failures(self) -> None:
        run = Run([], Path(), many=20, rounds=3, seconds=1)
        run.compare("writer", "rate", {"many": turn_with(), "lone": turn_with(calls=400, fails=1)})
        [(label, rounds)] = run.results.tables["writer"].items()
        found = medians(rounds)
        self.assertEqual((label, found["rate of lone"], found["fails"]), ("many", 0.25, 3))

    def test_the_table_reports_awake_groups_only_if_there_are_any(self) -> None:
        self.assertNotIn("awake", table({"ours": [{"rest cpu": 1, "awake": 0}]}))
        self.assertIn("groups still awake", table({"ours": [{"rest cpu": 70, "awake": 9}]}))

    def test_a_write_that_was_acknowledged_but_not_applied_is_refused(self) -> None:
        check_applied({"acknowledged": 7, "applied": 8}, Path("log"))
        with self.assertRaisesRegex(MemberError, "8 writes were acknowledged, 7 applied"):
            check_applied({"acknowledged": 8, "applied": 7}, Path("log"))

    def test_only_many_writes_to_a_peer_get_a_batcher(self) -> None:
        self.assertEqual(
            orders_of("hashicorp", "write 256 16"),
            {
                "hashicorp": "write 256 16",
                "hashicorp, asynchronous": "async 256 16",
                "hashicorp, with a batcher": "packed 256 16",
            },
        )
        self.assertEqual(orders_of("hashicorp", "write 1 16"), {"hashicorp": "write 1 16"})
        self.assertNotIn("packed 256 16", orders_of("raftcore-go", "write 256 16").values())
        self.assertEqual(orders_of("libraft-0.22", "read 256"), {})
        for name in ("libraft", "libraft-0.22"):
            expected = {name: "write 256 16", f"{name}, with a batcher": "packed 256 16"}
            self.assertEqual(orders_of(name, "write 256 16"), expected)
            self.assertEqual(orders_of(name, "write 1 16"), {name: "write 1 16"})

    def test_pysyncobj_has_one_row_of_writes_and_none_of_reads(self) -> None:
        self.assertEqual(orders_of("pysyncobj", "write 256 16"), {"pysyncobj": "write 256 16"})
        self.assertEqual(orders_of("pysyncobj", "read 256"), {})

    def test_c_is_measured_with_blocking_calls_and_with_callbacks(self) -> None:
        for order, other in (("write 1 16", "async 1 16"), ("read 256", "async-read 256")):
            expected = {"raftcore-c": order, "raftcore-c, with callbacks": other}
            self.assertEqual(orders_of("raftcore-c", order), expected)

    def test_four_writers_are_measured_only_where_they_block(self) -> None:
        for name in ("raftcore-c", "dragonboat"):
            self.assertEqual(orders_of(name, "write 4 16"), {name: "write 4 16"})
        self.assertEqual(orders_of("libraft", "write 4 16"), {})

    def test_nine_of_ten_failovers_are_within_the_second_slowest(self) -> None:
        found = failover.summarise([{"seconds": n, "fails": n == 3} for n in range(10, 0, -1)])
        self.assertEqual((found["failover"], found["failover p90"], found["fails"]), (5.5, 9, 1))

    def test_failover_is_the_mean_of_more_kills_for_raftcore_than_for_a_peer(self) -> None:
        outages = itertools.cycle([0.025] * 3 + [0.075] * 2)

        def one_round(rows: list[failover.Row], _: Path) -> dict[failover.Row, dict[str, float]]:
            seconds = next(outages)
            return {row: {"seconds": seconds, "fails": 0} for row in rows}

        results = Results({})
        with mock.patch("failover.one_round", one_round), mock.patch.object(results, "show"):
            failover.measure(results, failover.rows_of("", ["raftcore", "libraft"]), Path(), 2)
        kills = [line[0]["kills"] for lines in results.tables.values() for line in lines.values()]
        self.assertEqual(kills, [10, 2, 10, 2, 2, 2])
        [ours] = results.tables[failover.UNDER_WRITES]["raftcore"]
        self.assertAlmostEqual(ours["failover"], 0.045)
        self.assertEqual(ours["failover p50"], 0.025)

    def test_a_workload_selects_the_tables_of_failover_by_their_titles(self) -> None:
        rows = failover.rows_of("loss of a machine", ["libraft", "raftcore-c"])
        self.assertEqual(rows, [(failover.LOST_MACHINE, "libraft")])
        self.assertEqual(len(failover.rows_of("failover", ["libraft"])), 3)
        self.assertEqual(failover.rows_of("one writer", ["libraft"]), [])

    def test_only_the_loss_of_a_machine_stops_the_leader(self) -> None:
        with (
            mock.patch("failover.Cluster") as cluster,
            mock.patch("failover.kill") as kill,
            mock.patch("time.sleep"),
        ):
            failover.one_round(failover.rows_of("failover", ["libraft"]), Path())
        self.assertEqual([call.args[3:] for call in cluster.call_args_list], [(), (), ()])
        signals = [call.args[2:] for call in kill.call_args_list]
        self.assertEqual(signals, [(signal.SIGKILL,), (), (signal.SIGSTOP,)])

    def test_a_write_that_escaped_the_slow_disk_is_refused(self) -> None:
        cluster = mock.Mock()
        turn = slow_disk.turn_of("ours", cluster, LOADS[0])
        cluster.measure.return_value = {"write_n": 1, "write_min": 10_100}
        turn(1)
        cluster.measure.return_value = {"write_n": 1, "write_min": 400}
        with self.assertRaisesRegex(MemberError, "not delayed: a write took 0.4 ms"):
            turn(1)

    def test_writes_beside_reads_keep_their_own_rate_and_latency(self) -> None:
        found = add_up([TURN | {"write_n": 30, "write_p50": 11_000, "read_p99": 200}] * 2)
        self.assertEqual((found["rate"], found["write_rate"]), (200, 60))
        self.assertEqual((found["write_p50"], found["read_p99"]), (11, 0.2))

    def test_a_followers_load_avoids_the_leader_and_has_a_new_seed_in_each_turn(self) -> None:
        cluster = mock.Mock(members=["a", "b", "c"], leader=lambda: "a")
        cluster.measure.return_value = TURN
        turn = slow_disk.turn_of("ours", cluster, next(it for it in LOADS if it.is_on_follower))
        for seed in (1, 2):
            turn(0.5)
            cluster.measure.assert_called_with({"b": f"random read 1000 500 {seed} 0.5"})


class UnevenDisks(unittest.TestCase):
    """These tests have a cluster of mocks, whose second member leads."""

    def setUp(self) -> None:
        self.disks = Path(self.enterContext(TemporaryDirectory()))
        self.members = [mock.Mock(process=mock.Mock(pid=pid)) for pid in (1, 2, 3)]
        self.cluster = mock.Mock(members=self.members)
        self.cluster.leader.return_value = self.members[1]
        latencies = {"write_n": 9000, "write_min": 2100, "write_p999": 150_000}
        self.cluster.measure.return_value = TURN | latencies

    def measure(self, load: uneven_disks.Load) -> dict[str, float]:
        return uneven_disks.measure_one("ours", self.cluster, load, self.disks, 1)

    def files(self) -> list[str]:
        return [path.read_text() for path in sorted(self.disks.iterdir())]

    def test_only_the_leader_gets_the_slow_disk(self) -> None:
        found = self.measure(uneven_disks.LOADS[2])
        self.assertEqual(self.files(), ["2 0 0 0", "80 0 0 0", "2 0 0 0"])
        self.assertEqual(found, {"write_n": 9000, "write_p999": 150, "fails": 0, "moved": 0})

    def test_all_members_get_tails_and_a_follower_makes_the_calls(self) -> None:
        self.measure(uneven_disks.LOADS[1])
        self.assertEqual(self.files(), ["2 1 50 200"] * 3)
        self.cluster.measure.assert_called_with({self.members[0]: "random read 100 100 1 100"})

    def test_disks_with_tails_get_several_runs_with_other_arrivals(self) -> None:
        results = Results({})
        with mock.patch("uneven_disks.Cluster") as made, mock.patch.object(results, "show"):
            made.return_value.__enter__.return_value = self.cluster
            uneven_disks.measure(results, ["libraft"], self.disks, rounds=5, seconds=1)
        orders = [order for it in self.cluster.measure.mock_calls for order in it.args[0].values()]
        self.assertEqual([order.split()[4] for order in orders], ["1", "2", "3", "1"])
        runs = [len(line) for lines in results.tables.values() for line in lines.values()]
        self.assertEqual(runs, [3, 1])

    def test_a_row_says_if_the_leader_has_changed(self) -> None:
        self.cluster.leader.side_effect = self.members[:2]
        self.assertEqual(self.measure(uneven_disks.LOADS[2])["moved"], 1)

    def test_a_write_that_escaped_the_delay_is_refused(self) -> None:
        self.cluster.measure.return_value["write_min"] = 400
        with self.assertRaisesRegex(MemberError, "not delayed"):
            self.measure(uneven_disks.LOADS[0])


class Processes(unittest.TestCase):
    def test_the_failover_ends_at_the_first_write_that_succeeds(self) -> None:
        with (
            TemporaryDirectory() as folder,
            Cluster("mock", Path(folder), program=[sys.executable, "-uc", MOCK_MEMBER]) as cluster,
        ):
            found = failover.kill(cluster, cluster.members[0])
            self.assertEqual(cluster.members[0].process.wait(), -9)
        self.assertEqual(found["fails"], 1)
        self.assertGreaterEqual(found["seconds"], 0.2)

    def test_a_lost_leader_is_only_stopped_until_its_cluster_ends(self) -> None:
        with (
            TemporaryDirectory() as folder,
            Cluster("mock", Path(folder), program=[sys.executable, "-uc", MOCK_MEMBER]) as cluster,
        ):
            leader = cluster.members[0]
            failover.kill(cluster, leader, signal.SIGSTOP)
            _, status = os.waitpid(leader.process.pid, os.WUNTRACED)
            self.assertTrue(os.WIFSTOPPED(status))
        self.assertEqual(leader.process.returncode, -9)

    def test_the_slow_disk_delays_each_kind_of_sync_but_no_other_write(self) -> None:
        is_delayed = [seconds >= 0.3 for seconds in on_slow_disk(TIMED_CALLS, "300")]
        self.assertEqual(is_delayed, [True, True, True, False])

    def test_a_file_gives_the_running_program_a_disk_with_a_tail(self) -> None:
        is_delayed = {seconds >= 0.1 for seconds in on_slow_disk(TIMED_TAILS, "-d", ".", "300")}
        self.assertEqual(is_delayed, {True, False})

    def test_io_submit_is_refused_on_the_main_thread_and_delayed_on_another(self) -> None:
        on_main, _, on_other, seconds = on_slow_disk(TIMED_SUBMITS, "300")
        self.assertEqual((on_main, on_other), (errno.EOPNOTSUPP, errno.EINVAL))
        self.assertGreaterEqual(seconds, 0.3)


if __name__ == "__main__":
    unittest.main()
