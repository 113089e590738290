#!/usr/bin/env python3
"""Tests the job queue programs of examples/host with typos, odd jobs, late starts and Ctrl-C.

    tests/host/examples/queues.py           all tests
    tests/host/examples/queues.py -k first  options go to unittest

Run `make queues queue-cpp`, `cargo build --example queue` and tools/python-env first. The example
programs listen on loopback ports 7101 to 7103, which must be free.
"""

import signal
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from built import INSTALLED
from processes import PATIENCE_SECONDS, RETRYABLE, Cluster, ClusterTest

ROOT = Path(__file__).resolve().parents[3]
PYTHON = ROOT / "target/python-env/bin/python"
FIRST = (PYTHON, ROOT / "examples/host/first.py")
QUEUE_C = (ROOT / "target/queues/queue-c",)
QUEUES = {
    "C": QUEUE_C,
    "C++": (ROOT / "target/queues/queue-cpp",),
    "Go": (ROOT / "target/queues/queue-go",),
    "Python": (PYTHON, ROOT / "examples/host/job_queue.py"),
    "Rust": (ROOT / "target/debug/examples/queue",),
}
USAGE = "the commands are: push JOB, pop, list"


class Examples(ClusterTest):
    def check_typos(self, *command: Path) -> None:
        member, *_ = (self.cluster.start(id, *command, id) for id in (1, 2, 3))
        self.assertIn("no job", member.call("pop"))
        self.assertRegex(member.call("push tea"), r"^\d+$")
        for typo in ("", "lsit", "po", "popp", "pop tea", "push", "pushtea"):
            self.assertIn(USAGE, member.call(typo), typo)
        self.assertRegex(member.call("list"), r"^\d+ tea$")

    def check_ctrl_c_is_quiet(self) -> None:
        self.assertEqual(self.cluster.stop(1, signal=signal.SIGINT), [0])
        self.assertNotIn("Traceback", self.cluster.log())

    def test_a_missing_or_mistyped_id_prints_the_usage(self) -> None:
        queue = (PYTHON, ROOT / "examples/host/job_queue.py")
        for command in (FIRST, queue, (ROOT / "target/queues/queue-cpp",)):
            for arguments in ((), ("one",)):
                ended = subprocess.run(
                    [*command, *arguments],
                    cwd=self.cluster.folder,
                    input="",
                    text=True,
                    capture_output=True,
                    timeout=PATIENCE_SECONDS,
                    check=False,
                )
                self.assertEqual(ended.returncode, 1, ended.stderr)
                self.assertRegex(ended.stderr, "^usage: ")

    def test_the_c_queue_keeps_its_jobs_after_a_misspelt_command(self) -> None:
        self.check_typos(*QUEUE_C)

    def test_the_c_queue_discards_the_rest_of_an_overlong_input_line(self) -> None:
        member = self.cluster.start(1, *QUEUE_C, 1)
        for _ in range(2):
            # The first 4095 bytes fill the program's line buffer. The rest of the line must not be
            # run as the command "pop".
            self.assertEqual(member.ask("x" * 4095 + "pop"), "the line is too long")

    def test_the_cpp_queue_keeps_its_jobs_after_a_misspelt_command(self) -> None:
        self.check_typos(ROOT / "target/queues/queue-cpp")

    def test_the_go_queue_keeps_its_jobs_after_a_misspelt_command(self) -> None:
        self.check_typos(ROOT / "target/queues/queue-go")

    def test_the_python_queue_keeps_its_jobs_after_a_misspelt_command(self) -> None:
        self.check_typos(PYTHON, ROOT / "examples/host/job_queue.py")
        self.check_ctrl_c_is_quiet()

    def test_the_rust_queue_keeps_its_jobs_after_a_misspelt_command(self) -> None:
        self.check_typos(ROOT / "target/debug/examples/queue")

    def test_every_queue_keeps_odd_jobs_through_a_snapshot(self) -> None:
        jobs = [b"a\0b", b" green  tea ", b"", b"tea\r", "th\u00e9".encode(), b"th\xe9"]
        for language, command in QUEUES.items():
            with self.subTest(language), Cluster() as cluster:
                for id in (1, 2):
                    cluster.start(id, *command, id)
                third = cluster.start(3, PYTHON, Path(__file__).with_name("queue_member.py"))
                self.assertIn("no job", cluster[1].call("pop"))
                for job in jobs * 2:
                    self.assertRegex(third.call(repr(b"push " + job)), r"^b'\d+'$")
                self.assertIn("a job is one line", third.call(repr(b"push tea\n9 milk")))
                self.assertRegex(third.call(repr(b"pop")), r"^b'\d+ a\\x00b'$")
                self.assertEqual(third.call("verify"), "differing (), silent ()")
                snapshot = (INSTALLED / "bin/raftcore", "snapshot", cluster.folder / "queue-1")
                subprocess.check_output(snapshot, timeout=PATIENCE_SECONDS)
                cluster.kill(1)
                self.assertIn(USAGE, cluster.start(1, *command, 1).call("typo"))
                self.assertEqual(third.call("verify"), "differing (), silent ()")

    def test_readme_program_works_if_members_start_late_and_exits_quietly_on_ctrl_c(self) -> None:
        early = self.cluster.start(1, *FIRST, 1)
        self.assertRegex(early.ask("coffee"), RETRYABLE)
        for id in (2, 3):
            self.cluster.start(id, *FIRST, id)
        self.assertRegex(early.call("tea"), r"^\d+ \[.*'tea'\]$")
        self.check_ctrl_c_is_quiet()


if __name__ == "__main__":
    # Restore the SIGINT handler. A shell starts background jobs with SIGINT ignored, and the
    # example programs would inherit that setting.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    unittest.main()
