#!/usr/bin/env python3
"""Tests how the host's benchmarks aggregate their figures, and that they report failed calls."""

import unittest
from pathlib import Path
from tempfile import TemporaryDirectory

from members import Turn, add_up
from rows import Run
from tables import Results, medians, ratios, table

TURN = {
    "calls": 100,
    "fails": 0,
    "seconds": 0.5,
    "cpu": 0.001,
    "workers": 0,
    "p50": 500,
    "p99": 900,
}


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
        run.compare("spread", "rate", {"many": turn_with(), "lone": turn_with(calls=400, fails=1)})
        [(label, rounds)] = run.results.tables["spread"].items()
        found = medians(rounds)
        self.assertEqual((label, found["rate of lone"], found["fails"]), ("many", 0.25, 3))

    def test_the_table_reports_awake_groups_only_if_there_are_any(self) -> None:
        self.assertNotIn("awake", table({"ours": [{"rest cpu": 1, "awake": 0}]}))
        self.assertIn("groups still awake", table({"ours": [{"rest cpu": 70, "awake": 9}]}))


if __name__ == "__main__":
    unittest.main()
