#!/usr/bin/env python3
"""Runs large_state.py and large_shards.py with a small state, and tests that their checks can fail.

Run `make test PART=build` first.
"""

import os
import signal
import subprocess
import unittest
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import mock

from builds import HERE  # first, because it extends the import path

import large_page
import large_phases
import large_shards
import large_state
from built import INSTALLED
from large_meters import Usage, usage_of
from large_on_demand import OnDemandTrial
from large_phases import DESCRIPTOR_BOUND, GB, MB, Phase, Result
from large_shards import Step
from large_store import FIRST, JOINER, Store, value_of
from members import MemberError
from processes import PATIENCE_SECONDS, Process


def result_with(joiner: Usage) -> Result:
    phases = [Phase("filling", 1, [0.1], 0.03), Phase("join", 1, [0.2, 0.7], 0.02)]
    return Result(GB, phases, 1, 1, Usage(), joiner, GB)


def processes_in(folder: Path) -> list[Path]:
    """The processes whose working directory is in `folder`, also if it has been deleted."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # it has exited, or belongs to another user
            if (process / "cwd").readlink().is_relative_to(folder):
                found.append(process)
    return found


class InAFolder(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(TemporaryDirectory())).resolve()


class Checks(InAFolder):
    """These tests start no process."""

    def test_a_deleted_file_counts_while_it_is_open(self) -> None:
        (self.folder / "log").mkdir()
        path = self.folder / "log/1.log"
        path.write_bytes(os.urandom(MB))
        with path.open() as file, path.open():
            os.fsync(file)
            space = path.stat().st_blocks * 512
            path.unlink()
            usage = usage_of(os.getpid(), self.folder)
        self.assertEqual((usage.host_descriptors, usage.host_folder), (2, space))

    def test_a_descriptor_above_the_bound_fails_the_run(self) -> None:
        large_state.check_descriptors([result_with(Usage(host_descriptors=DESCRIPTOR_BOUND))])
        above = result_with(Usage(host_descriptors=DESCRIPTOR_BOUND + 1))
        with self.assertRaisesRegex(SystemExit, "descriptors in its host's folder"):
            large_state.check_descriptors([above])

    def test_a_disk_without_room_is_refused(self) -> None:
        with (
            mock.patch("shutil.disk_usage", return_value=mock.Mock(free=48 * GB)),
            self.assertRaisesRegex(SystemExit, "needs 49.0 GB"),
        ):
            large_phases.check_free_disk(self.folder, 5 * GB)

    def test_an_outdated_value_on_the_new_member_fails_the_run(self) -> None:
        cluster = mock.MagicMock(running={FIRST: mock.Mock(), JOINER: mock.Mock()})
        cluster.__getitem__.side_effect = cluster.running.get
        cluster[FIRST].read_line.return_value = value_of(17)
        cluster[JOINER].read_line.return_value = value_of(7)
        with self.assertRaisesRegex(MemberError, f"member {JOINER} lacks write 17"):
            Store(cluster, mock.Mock(), keys=10).check(17)

    def test_a_second_transfer_for_the_join_fails_the_run(self) -> None:
        trial = mock.MagicMock()
        trial.store.count.return_value = 2
        with self.assertRaisesRegex(MemberError, "the join took 2 transfers"):
            OnDemandTrial.after_join(trial)

    def test_a_transfer_after_the_absence_fails_the_run(self) -> None:
        trial = mock.MagicMock()
        trial.store.count.side_effect = [1, 2]
        with self.assertRaisesRegex(MemberError, "needed a snapshot"):
            OnDemandTrial.miss_writes(trial)

    def test_the_tables_compare_only_the_sizes_on_demand(self) -> None:
        whole = result_with(Usage())
        small = replace(whole, is_on_demand=True, steady_folder=100, open_seconds=3)
        large = replace(small, size=5 * GB, steady_folder=110, open_seconds=2)
        tables = large_page.tables([whole, small, large])
        self.assertIn("| 1 GB | 1 GB on demand | 5 GB on demand |", tables)
        self.assertRegex(tables, r"(?s)is 10 % above the lowest .*and 50 % for the time to open")

    def test_the_page_names_the_machine_and_the_phase_of_the_longest_write(self) -> None:
        circumstances = {"date": "today", "commit": "0123456789", "machine": "a laptop"}
        numbers = {"tools": ["rustc", "cc"], "rocksdb": "7", "minutes": 9, "others": 0}
        page = large_page.page([result_with(Usage())], MB, circumstances | numbers)
        self.assertIn("at commit 0123456: a laptop", page)
        self.assertIn("| longest write, ms | 700 (join) |\n| longest plain sync, ms | 30 |", page)

    def test_a_snapshot_for_a_restart_and_a_large_growth_miss_the_goals(self) -> None:
        met = [Step("join", snapshots=16, growth={1: 0.5}), Step("restore", growth={5: 1.1})]
        missed = [Step("restarts", snapshots=2), Step("restore", growth={6: 0.51})]
        self.assertEqual(
            large_shards.missed_goals(met + missed),
            [
                "the restarts needed 2 snapshots",
                "in the restore, the folder of host 6 grew by 0.51 of the state",
            ],
        )

    def test_the_page_of_many_groups_names_the_machine_and_the_growth(self) -> None:
        origin = {"commit": "0123456789", "machine": "a laptop", "tools": ["rustc", "cc"]}
        with mock.patch("record.output", return_value="7"):
            page = large_shards.page([Step("join", growth={4: 0.25})], 5 * GB, origin, 60)
        self.assertIn("at commit 0123456: a laptop", page)
        self.assertIn("| growth of folder 4 | 0.25 |", page)


class SmallRun(InAFolder):
    def setUp(self) -> None:
        super().setUp()
        self.command = [str(HERE / "large_state.py"), "0.002", "--prefix", str(INSTALLED)]
        self.command += ["--folder", str(self.folder)]

    def assert_nothing_is_left(self) -> None:
        self.assertEqual((list(self.folder.iterdir()), processes_in(self.folder)), ([], []))

    def test_all_phases_are_measured(self) -> None:
        command = [*self.command, "--rate", "1000"]
        printed = subprocess.check_output(command, text=True, timeout=2 * PATIENCE_SECONDS)
        for row in ("filling", "first snapshot", "until the kill", "second snapshot", "join"):
            self.assertIn(f"| {row} |", printed)
        for row in ("overwrites", "back to stubs", "absence", "promotion"):
            self.assertIn(f"| {row} |", printed)
        self.assertRegex(printed, r"time to restore, s \|  \| \d")
        self.assertRegex(printed, r"peak descriptors in the host's folder \| [1-9]")
        self.assert_nothing_is_left()

    def test_many_groups_meet_their_goals(self) -> None:
        command = [str(HERE / "large_shards.py"), "0.064", *self.command[2:]]
        printed = subprocess.check_output(command, text=True, timeout=2 * PATIENCE_SECONDS)
        self.assertRegex(printed, r"snapshots received \| 0 \| [1-9]\d* \| 0 \| [1-9]")
        self.assert_nothing_is_left()

    def test_an_interrupted_run_leaves_nothing(self) -> None:
        # At this rate, the run cannot end before the signal.
        log = Path(self.enterContext(TemporaryDirectory())) / "stderr"
        with Process(*self.command, "--rate", 2, folder=HERE, log=log) as run:
            while "filling" not in run.read_line():
                pass
            run.send_signal(signal.SIGINT)
            self.assertEqual(run.wait(PATIENCE_SECONDS), 1)
        self.assertIn("large_state: interrupted", log.read_text())
        self.assert_nothing_is_left()


if __name__ == "__main__":
    unittest.main()
