#!/usr/bin/env python3
"""Shows that the page of the host's goals reports a goal that is missed or not measured."""

import unittest

from members import add_up, medians
from page import Page
from rows import ratios


class Verdicts(unittest.TestCase):
    """No process is started."""

    def verdict(self, goal: str, values: list[float], fails: int = 0) -> str:
        page = Page(10_000)
        page.score(goal, values, [{"fails": fails}])
        return page.verdict(goal)

    def test_the_median_is_compared_in_the_direction_of_the_goal(self) -> None:
        self.assertEqual(self.verdict("writer", [1.0, 1.2, 9.0]), "met")
        self.assertEqual(self.verdict("writer", [1.0, 1.21, 1.3]), "**missed**")
        self.assertEqual(self.verdict("dragonboat", [10.0]), "met")
        self.assertEqual(self.verdict("dragonboat", [9.9]), "**missed**")

    def test_one_failed_call_misses_the_goal(self) -> None:
        self.assertEqual(self.verdict("slow", [1.0], fails=1), "**missed**: calls failed")
        self.assertEqual(medians([{"fails": 0}, {"fails": 0}, {"fails": 1}])["fails"], 1)

    def test_a_goal_without_a_value_is_not_met(self) -> None:
        self.assertNotIn("| met |", Page(10_000).text("settings"))

    def test_turns_add_up_and_ratios_go_round_by_round(self) -> None:
        turn = {"calls": 100, "fails": 0, "seconds": 0.5, "cpu": 0.001, "workers": 0}
        found = add_up([{**turn, "p50": 500, "p99": 900}] * 2)
        self.assertEqual((found["rate"], found["cpu"], found["p50"]), (200, 10, 0.5))
        self.assertEqual(ratios("rate", [found, {"rate": 3}], [{"rate": 100}, {"rate": 1}]), [2, 3])


if __name__ == "__main__":
    unittest.main()
