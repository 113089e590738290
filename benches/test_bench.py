#!/usr/bin/env python3
"""Tests the measuring tools: the instruction check finds regressions, and the report's ratios are
correct."""

import contextlib
import io
import unittest

import bench
import instructions
import report
from workloads import WORKLOADS

HERE = instructions.tools()


def compare(now, before, tools=HERE):
    """Runs the baseline comparison. Returns the number of regressions and the printed output."""
    out = io.StringIO()
    with contextlib.redirect_stdout(out):
        dearer = instructions.compare({"a tick": now},
                                      {"tools": tools, "instructions": {"a tick": before}})
    return dearer, out.getvalue()


class Instructions(unittest.TestCase):
    def test_a_regression_of_three_percent_passes_and_four_percent_fails(self):
        self.assertEqual(compare(102.9, 100.0)[0], 0)
        self.assertEqual(compare(104.0, 100.0)[0], 1)

    def test_a_baseline_from_other_tool_versions_is_compared_with_a_warning(self):
        other = dict(HERE, rustc="rustc 1.0.0")
        dearer, text = compare(110.0, 100.0, other)
        self.assertEqual(dearer, 0)
        self.assertIn("TOOL VERSIONS DIFFER", text)
        self.assertIn("rustc 1.0.0", text)
        self.assertEqual(compare(116.0, 100.0, other)[0], 1)

    def test_an_improvement_asks_for_a_new_baseline(self):
        dearer, text = compare(90.0, 100.0)
        self.assertEqual(dearer, 0)
        self.assertIn("make bench-baseline", text)

    def test_a_figure_without_a_baseline_fails(self):
        with self.assertRaises(SystemExit):
            instructions.compare({"new": 1.0}, {"tools": HERE, "instructions": {}})


class Report(unittest.TestCase):
    def test_the_report_shows_the_ratio_of_the_medians(self):
        def row(contender, median):
            return {"workload": "W4", "variant": "batch=1", "contender": contender,
                    "metric": "cpu_ns_per_entry", "unit": "ns", "median": median,
                    "min": median - 1, "max": median + 1}
        w4 = next(workload for workload in WORKLOADS if workload.name == "W4")
        text = report.table(w4, [row("raftcore", 50.0), row("raft-rs", 400.0)])
        self.assertIn("| batch=1 | 50.0 (49.0–51.0) | 400 (399–401) |", text)
        self.assertIn("| batch=1 | 8.00 |", text)

    def test_per_round_time_ratio_is_unaffected_by_a_machine_slowdown_midway(self):
        ours = [{"ns": ns} for ns in (10.0, 10.0, 30.0, 30.0, 30.0)]
        other = [{"ns": ns} for ns in (11.0, 11.0, 11.0, 33.0, 33.0)]
        self.assertAlmostEqual(bench.times_ours(other, ours, "ns"), 1.1)
        self.assertIsNone(bench.times_ours(other, None, "ns"))
        self.assertIsNone(bench.times_ours(other, [{"ns": 0.0}] * 5, "ns"))
        row = {"median": 11.0, "by_round": 1.1}
        self.assertEqual(report.ratio(row, {"median": 30.0}), "0.37 (1.10)")

    def test_a_failing_program_aborts_the_benchmark(self):
        with self.assertRaises(SystemExit):
            bench.figures_of(["false"])


if __name__ == "__main__":
    unittest.main()
