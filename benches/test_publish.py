#!/usr/bin/env python3
"""Tests that benchmark results are published only if they are complete and from a single commit,
and that the published pages contain those results."""

import argparse
import contextlib
import io
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import headline
import measure
import pages
import publish
import record
import summary
from host import loads, variants
from host.builds import NEW_LIBRAFT, RELEASE
from workloads import WORKLOADS

ORIGIN = {
    "commit": "1234567890",
    "changes": [],
    "machine": "a CPU, 2 cores",
    "boot": "1",
    "tools": ["rustc 1.95.0"],
}
SETTINGS = dict.fromkeys(
    [
        "rounds",
        "seconds",
        "gomaxprocs",
        "rest_limit",
        "settle",
        "rest_seconds",
        "settle_dragonboat",
        "slow_seconds",
        "batches",
        "bytes",
        "compared",
        "entries",
        "openings",
        "spread_seconds",
        "idle_seconds",
        "write_rate",
        "read_rate",
        "delay_ms",
        "tail_percent",
        "tail_from_ms",
        "tail_to_ms",
        "slow_ms",
        "uneven_rate",
        "tails_seconds",
        "tails_runs",
        "cost_count",
        "one_slow_seconds",
    ],
    5,
) | {"groups": 10_000}


def of_workloads(names: list[str]) -> dict:
    times = {
        "raftcore": 50.0,
        "raft-rs": 90.0,
        "raft-rs-best": 70.0,
        "raftcore-go": 300.0,
        "raftcore-go-own": 150.0,
        "raftcore-go-coalesce": 250.0,
        "raftcore-go-bytes": 100.0,
        "raftcore-replace-3.6": 640.0,
        "etcd-raft-3.6": 400.0,
        "etcd-raft": 200.0,
        "raftcore-c": 66.0,
        "c-raft-0.22": 60.0,
        "c-raft-0.22-late": 40.0,
    }
    rows = [
        {
            "workload": one.name,
            "variant": variant,
            "contender": contender,
            "metric": one.metric,
            "median": time,
            "min": time,
            "max": time,
            "rounds": [time],
        }
        for one in WORKLOADS
        if one.name in names
        for variant in one.variants
        for contender, time in times.items()
    ]
    messages = {"raftcore-c": 6, "c-raft-0.22": 8, "c-raft-0.22-late": 4.00004}
    rows += [
        row | {"metric": "messages_per_entry", "median": messages[row["contender"]]}
        for row in rows
        if row["workload"] == "W1" and row["contender"] in messages
    ]
    return {"settings": {name: {"rounds": 1, "arguments": ""} for name in names}, "rows": rows}


def of_slow_disk() -> dict:
    ours = {"read_p50": 0.2, "read_p99": 3, "write_p50": 17, "write_p99": 23}
    ours |= {"rate": 60, "write_rate": 6, "cpu": 9}
    factors = {"raftcore": 1, RELEASE: 4, "raftcore-go": 2, "dragonboat": 5, "hashicorp": 3}
    tables: dict = {load.table: {} for load in loads.LOADS}
    for load in loads.LOADS:
        for name in ("raftcore", RELEASE, *load.others):
            figures = {key: value * factors[name] for key, value in ours.items()}
            tables[load.table][load.label(name)] = [figures]
    return tables


def whole_run() -> record.Run:
    rates = {
        "floor": 8000,
        "raftcore": 4000,
        RELEASE: 5000,
        "raftcore-go": 1000,
        "raftcore-go, asynchronous": 2000,
        "raftcore-c": 500,
        "raftcore-c, with callbacks": 900,
        "libraft": 600,
        "libraft, with a batcher": 550,
        "libraft-0.22": 60,
        "dragonboat": 700,
        "dragonboat, asynchronous": 800,
        "dragonboat, with a batcher": 100_000,
        "hashicorp": 2500,
        "hashicorp, asynchronous": 3000,
        "hashicorp, with a batcher": 9000,
        "raftcore-python": 400,
        "pysyncobj": 40,
    }
    host = {name: [{"rate": rate, "p50": 1, "p99": 2}] for name, rate in rates.items()}
    seconds = {"raftcore": 0.1, "raftcore-c": 0.2, f"release {RELEASE}": 1.25, "libraft": 2.9}
    kills = {name: [{"failover": time}] for name, time in seconds.items()}
    calls = ["one writer, 16 bytes", summary.SMALL, summary.LARGE, summary.READS]
    uneven = {"libraft, on the leader": [{"write_n": 9876, "write_p999": 190, "moved": 0}]}
    host_tables = dict.fromkeys(calls, host) | {
        "failover under writes": kills,
        "failover at rest": kills,
        "failover after the loss of a machine": kills,
        **of_slow_disk(),
        variants.WORKERS: {
            variants.OWNERS_THREAD: [{"rate": 2000, "cpu": 500, "p50": 0.5}],
            variants.OWNERS_TASKS: [{"rate": 50_000, "cpu": 25, "p50": 5}],
            variants.ONE_WORKER: [{"rate": 1000, "cpu": 900, "p50": 0.75}],
            variants.FOUR_WORKERS: [{"rate": 3000, "cpu": 800, "p50": 1}],
            variants.WORKERS_THREADS: [{"rate": 4000, "cpu": 750, "p50": 4}],
            variants.WORKERS_TASKS: [{"rate": 30_000, "cpu": 35, "p50": 8}],
        },
        variants.COSTS: {
            "a select; sqlite3": [
                {"cpu": cpu, "baseline": 2, "of baseline": cpu / 2} for cpu in (4, 6, 7)
            ]
        },
        loads.TAILS: uneven,
        loads.ONE_SLOW_DISK: uneven,
    }
    group = [{"rate": 777, "rest cpu": 0.5, "rested": 7, "awake": 0}]
    groups = {"raftcore, 1,000 groups": group, "raftcore, 100,000 groups": group}
    tables = {
        "host": host_tables,
        "groups": dict.fromkeys(pages.GROUPS_SECTIONS, groups),
        "log": dict.fromkeys(["Batches of 1", *pages.LOG_SECTIONS], {"floor": [{"p50_us": 9}]}),
    }
    results = {name: {"settings": SETTINGS, "tables": found} for name, found in tables.items()}
    results["core"] = of_workloads(["W1", "W2", "W5", "W10", "W11"])
    results["services"] = of_workloads(["W7"])
    parts = {
        name: {"origin": ORIGIN, "seconds": 60, "others": 1, "results": found}
        for name, found in results.items()
    }
    return {
        "origin": ORIGIN,
        "date": "2026-01-02",
        "smoke": False,
        "built": False,
        "without": None,
        "failures": [],
        "parts": parts,
    }


class Refusals(unittest.TestCase):
    def objections(self, run: record.Run, changes: tuple[str, ...] = ()) -> str:
        with mock.patch("record.uncommitted_sources", return_value=changes):
            return "\n".join(publish.objections(run, is_draft=False))

    def test_a_complete_benchmark_run_can_be_published(self) -> None:
        self.assertEqual(self.objections(whole_run()), "")

    def test_refusal_to_publish_names_the_missing_and_the_failed_benchmark(self) -> None:
        run = whole_run() | {"failures": ["host"]}
        del run["parts"]["host"], run["parts"]["log"]
        self.assertEqual(
            self.objections(run), "the part host has failed\nthe part log was not measured"
        )

    def test_results_from_another_commit_or_machine_are_refused(self) -> None:
        for key in ("commit", "boot", "changes"):
            run = whole_run()
            run["parts"]["log"]["origin"] = ORIGIN | {key: "other"}
            self.assertRegex(self.objections(run), f"log has another origin.*{key} other")

    def test_publishing_refuses_smoke_runs_and_runs_that_skipped_the_build(self) -> None:
        self.assertIn("smoke", self.objections(whole_run() | {"smoke": True}))
        self.assertIn("built nothing", self.objections(whole_run() | {"built": True}))

    def test_uncommitted_code_blocks_publishing_but_uncommitted_docs_do_not(self) -> None:
        changed = whole_run() | {"origin": ORIGIN | {"changes": ["a.rs"]}}
        self.assertIn("measured uncommitted changes: a.rs", self.objections(changed))
        self.assertIn("changes of sources: b.rs", self.objections(whole_run(), ("b.rs",)))
        paths = ["README.md", "docs/src/plots/W1.svg", "benches/pages.py", "benches/host/rows.py"]
        self.assertEqual(record.sources_among(paths), ["benches/host/rows.py"])


class Resuming(unittest.TestCase):
    def resume(self, run: record.Run, origin: dict) -> record.Run:
        options = argparse.Namespace(resume=True, smoke=False, built=False)
        with (
            tempfile.TemporaryDirectory() as folder,
            mock.patch("record.RUNS", Path(folder)),
            mock.patch("record.origin", return_value=origin),
        ):
            record.save(run, Path(folder) / "run.json")
            return measure.begin(options)[0]

    def test_a_resumed_run_repeats_only_the_failed_benchmark(self) -> None:
        run = whole_run()
        del run["parts"]["host"]
        with (
            mock.patch("measure.call", return_value=False),
            mock.patch("os.sync"),
            contextlib.redirect_stdout(io.StringIO()),
        ):
            measure.measure(run, "host", Path("unused"))
        self.assertEqual(record.unfinished(self.resume(run, ORIGIN)), {"host": "has failed"})

    def test_a_benchmark_run_cannot_be_resumed_at_another_commit(self) -> None:
        with self.assertRaisesRegex(SystemExit, "cannot be resumed with commit other"):
            self.resume(whole_run(), ORIGIN | {"commit": "other"})


class Pages(unittest.TestCase):
    def test_each_page_names_the_commit_and_machine(self) -> None:
        texts = publish.texts(whole_run())
        # README has no conditions, and links to the overview for them.
        self.assertIn(f"]({publish.OVERVIEW})", texts.pop("README.md"))
        self.assertEqual(len(texts), 1 + len(record.PARTS))
        for name, text in texts.items():
            self.assertIn(
                "2026-01-02, at commit 1234567: a CPU, 2 cores; rustc 1.95.0.",
                " ".join(text.split()),
                name,
            )

    def test_the_last_release_is_published_only_in_the_failover_tables(self) -> None:
        text = "".join(publish.texts(whole_run()).values())
        rows = [line for line in text.splitlines() if RELEASE in line]
        self.assertEqual(rows, [f"| release {RELEASE} | 1.25 |"] * 3)

    def test_the_uneven_disks_are_published_with_the_number_of_calls(self) -> None:
        page = publish.texts(whole_run())["benches/RESULTS-host.md"]
        self.assertEqual(page.count("|  | writes | write: 99.9 %, ms |"), 2)
        self.assertEqual(page.count("| libraft, on the leader | 9,876 | 190 |"), 2)

    def test_pythons_workers_are_published_beside_asyncio(self) -> None:
        texts = publish.texts(whole_run())
        self.assertIn("| four workers | 3,000 | 800 | 1 |", texts["benches/RESULTS-host.md"])
        overview = " ".join(texts[publish.OVERVIEW].split())
        self.assertRegex(overview, r"takes 25 µs [^.]* asyncio [^.]* 750 µs from four \[workers")

    def test_pythons_costs_are_published_beside_their_baselines(self) -> None:
        page = publish.texts(whole_run())["benches/RESULTS-host.md"]
        self.assertIn("| a select; sqlite3 | 6 | 2 | 3 (2\N{EN DASH}3.5) |", page)

    def test_disks_with_tails_are_published_with_the_range_of_their_runs(self) -> None:
        run = whole_run()
        runs = [{"write_p99": p99, "moved": p99 == 89} for p99 in (43, 89, 60)]
        run["parts"]["host"]["results"]["tables"][loads.TAILS] = {"raftcore, on the leader": runs}
        page = publish.texts(run)["benches/RESULTS-host.md"]
        self.assertIn("| raftcore, on the leader | 60 (43\N{EN DASH}89) | 1 |", page)

    def test_go_with_its_own_storage_is_published_as_a_multiple_of_etcds_time(self) -> None:
        page = publish.texts(whole_run())["benches/RESULTS.md"]
        for title in ("RawNode", "Node"):
            section = page.partition(f"Go with its own storage: {title}")[2].partition("##")[0]
            head, _, row, *_ = section.partition("| times etcd-raft ")[2].splitlines()
            column = head.split(" | ").index("raftcore-go-own")
            self.assertEqual(row.split(" | ")[column], "0.75")

    def test_pysyncobj_is_published_with_the_warning_that_it_does_not_sync(self) -> None:
        texts = publish.texts(whole_run())
        self.assertRegex(texts[publish.OVERVIEW], r"PySyncObj.*does not sync.* 40 writes/s")
        page = " ".join(texts["benches/RESULTS-host.md"].split())
        self.assertRegex(page, r"It does not sync.*\| pysyncobj \| 40 \|")

    def test_the_overview_has_the_figures_of_the_result_pages(self) -> None:
        texts = publish.texts(whole_run())
        self.assertIn("| raftcore | 4,000 |", texts["benches/RESULTS-host.md"])
        self.assertIn("| hashicorp, with a batcher | 9,000 |", texts["benches/RESULTS-host.md"])
        self.assertIn("| libraft, with a batcher | 550 |", texts["benches/RESULTS-host.md"])
        self.assertIn(
            "550 with libraft 0.15, 100,000 with dragonboat, and 9,000 with hashicorp/raft",
            " ".join(texts[publish.OVERVIEW].split()),
        )
        for row in (
            r"Rust.*raftcore.* 4,000 writes/s.* 0\.1 s",
            r"C .*raftcore.*\b500 reads/s.*\b0\.2 s",
            r"libraft.*\b600 writes/s.* 2\.9 s",
            r"Go.*raftcore.* 1,000 writes/s",
            r"with `CoalesceAppends`.*\b250 ns",
            r"as bytes.*\b100 ns",
            r"after `raftcore-replace`.*\b640 ns",
            r"raft 3\.6.* 400 ns",
            r"raft 3\.7.*\b200 ns",
        ):
            self.assertRegex(texts[publish.OVERVIEW], row)

    def test_the_overview_shows_the_best_variant_of_a_peer_and_marks_who_is_ahead(self) -> None:
        overview = pages.overview(whole_run())
        self.assertRegex(overview, r"raftcore.*\*\*50 ns")
        self.assertRegex(overview, r"raft-rs.* 70 ns")
        self.assertRegex(overview, r"hashicorp.*\*\*3,000 writes/s")

    def test_the_overview_has_a_row_for_each_form_of_calls(self) -> None:
        for row in (
            r"C \| raftcore, with blocking calls.* 500 writes/s",
            r"C \| raftcore, with callbacks.*\*\*900 writes/s",
            r"Go \| raftcore, asynchronous.* 2,000 writes/s",
            r"dragonboat v4, with blocking calls.* 700 writes/s",
            r"dragonboat v4, asynchronous.* 800 writes/s",
        ):
            self.assertRegex(pages.overview(whole_run()), row)

    def test_the_overview_has_the_leaders_latencies_on_the_slowest_disk(self) -> None:
        run = whole_run()
        lines = run["parts"]["host"]["results"]["tables"][loads.RANDOM[10]]
        lines["hashicorp, on the leader"][0]["read_p99"] = 1
        overview = pages.overview(run)
        self.assertRegex(overview, r"Rust.* 0\.2 ms / 3 ms \| 17 ms / 23 ms \|")
        self.assertRegex(overview, r"hashicorp.* 0\.6 ms / \*\*1 ms\*\* \| 51 ms / 69 ms \|")

    def test_the_overview_has_no_latency_of_a_peer_whose_calls_failed_on_a_slow_disk(self) -> None:
        run = whole_run()
        lines = run["parts"]["host"]["results"]["tables"][loads.RANDOM[10]]
        lines["hashicorp, on the leader"][0]["fails"] = 1
        self.assertRegex(pages.overview(run), rf"hashicorp.*( {pages.MISSING} \|){{2}}\n")

    def test_the_overview_compares_the_core_with_both_variants_of_libraft(self) -> None:
        overview = " ".join(pages.overview(whole_run()).split())
        self.assertIn("a round later | **40 ns**", overview)
        self.assertRegex(overview, r"sends 4 messages.*we send 6\..*sends 8, and takes 60 ns")

    def test_the_pages_name_the_versions_of_the_peers_that_are_built(self) -> None:
        for abouts, name, folder, module in (
            (pages.HOST_CONTENDERS, "hashicorp", "host", "hashicorp/raft"),
            (pages.HOST_CONTENDERS, "hashicorp", "host", "hashicorp/raft-wal"),
            (pages.LOG_CONTENDERS, "raft-wal", "log", "hashicorp/raft-wal"),
            (pages.LOG_CONTENDERS, "etcd", "log", "etcd/server/v3"),
        ):
            required = (record.ROOT / "benches" / folder / "go" / "go.mod").read_text()
            self.assertIn(required.partition(f"/{module} v")[2].split()[0], abouts[name])
        self.assertIn(NEW_LIBRAFT, pages.HOST_CONTENDERS["libraft-0.22"])
        pinned = (record.ROOT / "benches" / "python" / "requirements.txt").read_text()
        version = pinned.partition("\npysyncobj==")[2].split()[0]
        self.assertIn(version, pages.HOST_CONTENDERS["pysyncobj"])

    def test_result_pages_name_rerun_benchmarks_and_omitted_libraries(self) -> None:
        text = pages.circumstances(whole_run() | {"failures": ["log"], "without": "dragonboat"})
        self.assertIn("after a failure: log. The run left out dragonboat.", text)

    def test_summary_ratios_have_the_right_numerator_and_denominator(self) -> None:
        text = summary.text(whole_run())
        for line in (
            "W2 batch=1: CPU of raftcore-go / etcd-raft-3.6 | 0.75 |",
            "W2 batch=1: CPU of raftcore-go-bytes / etcd-raft-3.6 | 0.25 |",
            "W2 batch=16: CPU of raftcore-go-bytes / etcd-raft-3.6 | 0.25; goal 0.75 |",
            "W11 writers=256: CPU of raftcore-go-own / etcd-raft | 0.75; goal 0.7 |",
            "rate of raftcore / floor | 0.5 |",
            f"one writer, 16 bytes: rate of raftcore / {RELEASE} | 0.8 |",
            f"1 KiB: rate of raftcore / {RELEASE} | 0.8 |",
            f"failover at rest: failover of raftcore / {RELEASE} | 0.08 |",
            f"loss of a machine: failover of raftcore / {RELEASE} | 0.08 |",
            "rate of raftcore-go / raftcore | 0.25 |",
            "p50 of one minus the owner's, ms | 0.25; goal at most 0.2 |",
            f"syncs of 1 ms, on a follower: read_p50 of raftcore / {RELEASE} | 0.25",
        ):
            self.assertIn(line, text)


class Headline(unittest.TestCase):
    def test_each_language_has_our_best_calls_beside_the_best_peer_with_its_batcher(self) -> None:
        self.assertEqual(
            headline.of_host(whole_run(), headline.SUBJECTS[1]),
            [
                ("C", 900, "libraft", 600, True, False),
                ("Go", 2000, "dragonboat", 100_000, False, True),
            ],
        )

    def test_libraft_competes_with_its_batcher(self) -> None:
        run = whole_run()
        lines = run["parts"]["host"]["results"]["tables"][summary.SMALL]
        lines["libraft-0.22, with a batcher"] = [{"rate": 950}]
        in_c, _ = headline.of_host(run, headline.SUBJECTS[1])
        self.assertEqual((in_c.peer, in_c.theirs, in_c.is_ahead), ("libraft", 950, False))

    def test_a_language_without_a_measured_peer_is_left_out(self) -> None:
        self.assertEqual(
            headline.of_host(whole_run(), headline.SUBJECTS[3]),
            [("C", 0.2, "libraft", 2.9, True, False)],
        )

    def test_the_readme_says_where_raftcore_is_ahead_and_where_a_peer_is(self) -> None:
        run = whole_run()
        host = run["parts"]["host"]["results"]["tables"][summary.SMALL]
        host["raftcore-c"][0]["p50"] = host["raftcore-go"][0]["p50"] = 0.5
        readme = " ".join(publish.texts(run)["README.md"].split())
        self.assertIn(f"]({headline.PICTURE})", readme)
        self.assertIn(
            "raftcore is ahead with one writer, with many writers in C, in reads in C, and in "
            "failover in C. But dragonboat is ahead with many writers in Go, dragonboat is ahead "
            "in reads in Go, and our core takes more CPU time for a single entry than libraft "
            "in C and etcd's raft 3.7 in Go.",
            readme,
        )

    def readme_with(self, table: str, rows: dict[str, list[dict[str, float]]]) -> str:
        run = whole_run()
        run["parts"]["host"]["results"]["tables"][table] = rows
        return " ".join(headline.text(run).split())

    def test_nobody_is_ahead_where_the_ranges_of_the_rounds_overlap_or_touch(self) -> None:
        for peers, verdict in (
            ({"dragonboat": [5, 6, 9]}, r"raftcore is ahead [^.]*in reads in Go"),
            ({"dragonboat": [5, 6, 10]}, r"ranges overlap [^.]*in reads in Go"),
            ({"dragonboat": [7, 8, 9], "hashicorp": [1, 2, 11]}, r"overlap [^.]*in reads in Go"),
            ({"dragonboat": [29, 40, 50]}, r"ranges overlap [^.]*in reads in Go"),
            ({"dragonboat": [31, 40, 50]}, r"But [^.]*dragonboat is ahead in reads in Go"),
        ):
            rates = {"raftcore-go": [10, 20, 30], **peers}
            rows = {name: [{"rate": float(rate)} for rate in rates[name]] for name in rates}
            readme = self.readme_with(summary.READS, rows)
            self.assertRegex(readme, verdict)
            self.assertEqual(readme.count("in reads"), 1, readme)

    def test_the_range_of_a_failover_is_that_of_its_kills(self) -> None:
        rows = {
            "raftcore-c": [{"failover": 0.2, "failover min": 0.1, "failover max": 2}],
            "libraft": [{"failover": 2.5, "failover min": 1.5, "failover max": 3}],
        }
        readme = self.readme_with("failover under writes", rows)
        self.assertRegex(readme, r"ranges overlap [^.]*in failover in C")

    def test_the_core_is_not_called_slower_where_the_ranges_overlap(self) -> None:
        run = whole_run()
        for row in run["parts"]["core"]["results"]["rows"]:
            if row["contender"] == "etcd-raft":
                row["rounds"] = [190, 200, 260]
        self.assertIn("single entry than libraft in C.", " ".join(headline.text(run).split()))


if __name__ == "__main__":
    unittest.main()
