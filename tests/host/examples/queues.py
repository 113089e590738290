#!/usr/bin/env python3
"""Uses the programs of examples/host as a person does: with typos, slowly, and with Ctrl-C.

    tests/host/examples/queues.py           all tests
    tests/host/examples/queues.py -k first  options go to unittest

Expects what `make queues queue-cpp`, `cargo build --example queue` and tools/python-env build. The
programs listen on the ports 7101 to 7103 of the loopback, which must be free.
"""

import re
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import PATIENCE_SECONDS, Process, answer, running

ROOT = Path(__file__).resolve().parents[3]
PYTHON = ROOT / "target/python-env/bin/python"
FIRST = (PYTHON, ROOT / "examples/host/first.py")
QUEUE_C = (ROOT / "target/queues/queue-c",)
USAGE = "the commands are: push JOB, pop, list"
TRIES = 30


class Examples(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="examples-")))

    def start(self, command: tuple[Path, ...], id: int) -> Process:
        errors = self.enterContext((self.folder / "errors").open("ab"))
        member = running(*command, str(id), folder=self.folder, stderr=errors.fileno())
        return self.enterContext(member)

    def expect(self, member: Process, line: str, pattern: str) -> None:
        """Types a line until the answer matches. On a slow machine, calls can time out."""
        answers = []
        for _ in range(TRIES):
            answers.append(answer(member, line))
            if re.search(pattern, answers[-1]):
                return
        self.fail(f"expected {pattern!r} in an answer to {line!r}, got {answers}")

    def check_typos(self, *command: Path) -> Process:
        member, *_ = (self.start(command, id) for id in (1, 2, 3))
        self.expect(member, "pop", "no job")
        self.expect(member, "push tea", r"^\d+$")
        for typo in ("", "lsit", "po", "popp", "pop tea", "push", "pushtea"):
            self.expect(member, typo, USAGE)
        self.expect(member, "list", r"^\d+ tea$")
        return member

    def interrupt(self, member: Process) -> None:
        member.send_signal(signal.SIGINT)
        code = member.wait(PATIENCE_SECONDS)
        errors = (self.folder / "errors").read_text()
        self.assertEqual(code, 0, errors)
        self.assertNotIn("Traceback", errors)

    def test_a_missing_or_mistyped_id_prints_the_usage(self) -> None:
        queue = (PYTHON, ROOT / "examples/host/job_queue.py")
        for command in (FIRST, queue, (ROOT / "target/queues/queue-cpp",)):
            for arguments in ((), ("one",)):
                ended = subprocess.run(
                    [*command, *arguments],
                    cwd=self.folder,
                    input="",
                    text=True,
                    capture_output=True,
                    timeout=PATIENCE_SECONDS,
                    check=False,
                )
                self.assertEqual(ended.returncode, 1, ended.stderr)
                self.assertRegex(ended.stderr, "^usage: ")

    def test_typos_pop_no_job_in_c(self) -> None:
        self.check_typos(*QUEUE_C)

    def test_the_rest_of_a_long_line_is_no_command_in_c(self) -> None:
        member = self.start(QUEUE_C, 1)
        for _ in range(2):
            # The first 4095 bytes fill the program's buffer.
            self.assertEqual(answer(member, "x" * 4095 + "pop"), "the line is too long")

    def test_typos_pop_no_job_in_cpp(self) -> None:
        self.check_typos(ROOT / "target/queues/queue-cpp")

    def test_typos_pop_no_job_in_go(self) -> None:
        self.check_typos(ROOT / "target/queues/queue-go")

    def test_typos_pop_no_job_in_python_and_ctrl_c_is_quiet(self) -> None:
        self.interrupt(self.check_typos(PYTHON, ROOT / "examples/host/job_queue.py"))

    def test_typos_pop_no_job_in_rust(self) -> None:
        self.check_typos(ROOT / "target/debug/examples/queue")

    def test_first_survives_late_members_and_ctrl_c_is_quiet(self) -> None:
        early = self.start(FIRST, 1)
        self.assertNotIn("['coffee']", answer(early, "coffee"))
        self.start(FIRST, 2)
        self.start(FIRST, 3)
        self.expect(early, "tea", r"^\d+ \[.*'tea'\]$")
        self.interrupt(early)


if __name__ == "__main__":
    # A shell starts background jobs with SIGINT ignored, and the programs would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    unittest.main()
