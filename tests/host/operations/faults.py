"""One test for each row of the guide's troubleshooting page. Each test causes the row's fault and
applies the documented fix.

Each test is named after its row of the troubleshooting page. To pass, a test must run every command
in its row. In addition, the `raftcore` tool or a host must print every message that `MESSAGES`
lists for the test.
"""

import re
import shutil
import time
import unittest

from cluster import Ledger, ask
from processes import wait_until
from support import NOT_CONFIRMED, REFUSED, ROOT

PAGE = ROOT / "docs/src/troubleshooting.md"
# For each test, the messages that the `raftcore` tool or a host must print.
MESSAGES = {
    "test_missing_founder": ["waits for host"],
    "test_no_leader": ["no leader"],
    "test_wrong_address": ["joining", "never"],
    "test_expired_certificate": ["The certificate has expired", "no leader"],
    "test_full_disk": ["The disk is full"],
    "test_lost_disk": ["has lost its disk"],
    "test_old_copy_of_a_folder": ["is an older copy"],
    "test_damaged_log": ["damaged"],
    "test_lost_quorum": ["no leader"],
    "test_damaged_backup": ["the backup is damaged"],
    "test_old_hosts_still_run_after_a_restore": ["belongs to another cluster"],
    "test_failing_command": ["fails at command"],
    "test_disagreement_about_a_skip": ["has skipped command"],
    "test_changed_program": ["than the member's last run did"],
    "test_program_too_old": ["this program is too old"],
    "test_diverged_state": ["the state differs on host"],
}


def rows() -> dict[str, str]:
    """Returns the table rows of the troubleshooting page, each keyed by the name of the test that
    covers it."""
    lines = [line for line in PAGE.read_text().splitlines() if line.startswith("| ")]
    cells = [line.removeprefix("| ").partition(" | ") for line in lines]
    return {
        "test_" + fault.strip("*").lower().replace(" ", "_"): rest
        for fault, _, rest in cells
        if fault != "fault"
    }


def is_instance(command: list[str], pattern: list[str]) -> bool:
    """Whether a command has the pattern's words in order. Words in capitals are wildcards."""
    words = iter(command)
    return all(
        any(wanted.isupper() or word.partition("=")[0] == wanted for word in words)
        for wanted in pattern
    )


class Page(unittest.TestCase):
    def test_each_troubleshooting_row_has_a_test(self) -> None:
        self.assertCountEqual(rows(), unittest.TestLoader().getTestCaseNames(Faults))


class Faults(Ledger):
    def setUp(self) -> None:
        super().setUp()
        self.has_seen = False

    def row(self) -> str:
        return rows()[self.id().rpartition(".")[2]]

    def see(self, *look: object, code: int = 0) -> None:
        """Repeats a `raftcore` command until all of the current test's `MESSAGES` have been
        printed."""
        texts = MESSAGES[self.id().rpartition(".")[2]]
        self.assertTrue(texts, "MESSAGES lists no message for this test")

        def have_appeared() -> bool:
            self.tool(*look, code=code)
            return all(text in self.printed + self.cluster.log() for text in texts)

        wait_until(f"the texts {texts}", have_appeared)
        self.has_seen = True

    def wait_for_status(self, text: str, host: int) -> None:
        """Waits until `text` appears in the host's status, and not only in its log output."""
        wait_until(f"{text} in the status", lambda: text in self.tool("status", self.data(host)))

    def cured(self) -> None:
        """Checks that the cluster works and has lost no data. Also checks that the test has run
        every command in its row of the troubleshooting page."""
        self.check()
        self.assertTrue(self.has_seen)
        patterns = re.findall(r"`(raftcore [^`]+)`", self.row())
        if "host-members.md#replace-a-lost-disk" in self.row():
            patterns.append("raftcore members add FOLDER HOST ADDRESS --wait")
        self.assertTrue(patterns, "this fault's troubleshooting row has no `raftcore` command")
        for pattern in patterns:
            was_run = any(is_instance(command, pattern.split()) for command in self.commands)
            self.assertTrue(was_run, f"the test has not run `{pattern}`")

    def waits_for(self, host: int) -> object:
        groups = self.json("status", self.data(host))["groups"]
        return groups and groups[0].get("waits_for")

    def test_missing_founder(self) -> None:
        self.plan(1, 2, 3)
        self.start(1, 2)
        self.see("status", self.data(1))
        self.start(3)
        self.tool("found", self.data(1))
        self.ready(1, 2, 3)
        self.cured()

    def test_no_leader(self) -> None:
        self.found(1, 2, 3)
        self.cluster.stop(2, 3)
        self.see("ready", self.data(1), code=REFUSED)
        self.assertIsNone(self.status(1)["leader"])
        self.tool("alive", self.data(1))
        self.start(2)
        self.ready(1, 2)
        self.cured()

    def test_wrong_address(self) -> None:
        self.found(1)
        self.plan(2)
        self.founders = (1, 2)
        self.tool("members", "add", self.data(1), 2, "127.0.1.2:7999")
        self.see("members", "list", self.data(1))
        self.write(1)
        self.start(2, first_start="join")
        self.add(2, at=1)
        self.cured()

    def test_expired_certificate(self) -> None:
        self.found(1, 2, 3)
        self.cluster.stop(3)
        # Create the certificate with openssl, because the `raftcore` tool cannot create one that
        # expires immediately.
        host, authority = self.certificates / "host-3", self.certificates / "authority"
        request = self.must("openssl", "req", "-new", "-key", f"{host}.key", "-subj", "/CN=3")
        (self.folder / "names").write_text("subjectAltName=IP:127.0.1.3")
        signer = ("-CA", f"{authority}.pem", "-CAkey", f"{authority}.key", "-set_serial", 1)
        contents = ("-days", 0, "-extfile", self.folder / "names", "-out", f"{host}.pem")
        self.must("openssl", "x509", "-req", *signer, *contents, stdin=request)
        end = time.time() + 1
        wait_until("the certificate to expire", lambda: time.time() > end)
        self.copy_certificates(3)
        self.start(3)
        self.see("status", self.data(3))
        self.execute("raftcore", "certs", "show", self.certificates)
        self.tool("ready", self.data(3), code=REFUSED)
        self.must("raftcore", "certs", "renew", self.certificates, "--days", 5)
        self.copy_certificates(1, 2, 3)
        self.ready(3)
        self.assertIn("The certificate expires in", self.tool("status", self.data(3)))
        self.cured()

    def test_full_disk(self) -> None:
        disk = self.folder / "disk"
        disk.mkdir()
        self.must("mount", "-t", "tmpfs", "-o", "size=8m", "tmpfs", disk)
        self.addCleanup(self.must, "umount", "--lazy", disk)
        (disk / "data").mkdir()
        self.data(1).symlink_to(disk / "data")
        self.found(1)
        self.must("dd", "if=/dev/zero", f"of={disk}/ballast", "bs=4096", code=1)
        wait_until("a refusal", lambda: "full" in " ".join(self.write_once(padding=16_000)))
        self.see("status", self.data(1))
        (disk / "ballast").unlink()
        self.cured()

    def test_lost_disk(self) -> None:
        self.found(1, 2, 3)
        self.destroy(3)
        self.start(3)
        self.see("status", self.data(1))
        self.add(3, at=1)
        self.cured()

    def test_old_copy_of_a_folder(self) -> None:
        self.found(1, 2, 3)
        self.cluster.stop(3)
        shutil.copytree(self.data(3), self.folder / "copy")
        self.start(3)
        self.ready(3)
        self.check()
        self.destroy(3)
        (self.folder / "copy").rename(self.data(3))
        self.start(3)
        self.see("status", self.data(3))
        self.replace_disk(3, at=1)
        self.cured()

    def test_damaged_log(self) -> None:
        self.found(1, 2, 3)
        self.check()
        self.cluster.stop(3)
        self.tool("log", "check", self.data(3))
        key = self.acknowledged[0].result.partition(":")[2].encode()
        for file in self.data(3).rglob("*"):
            if file.is_file() and key in (contents := file.read_bytes()):
                file.write_bytes(contents.replace(key, key.upper()))
        self.start(3)
        self.assertEqual(wait_until("the host to end", self.running[3].poll), 1)
        self.see("log", "check", self.data(3), code=REFUSED)
        self.replace_disk(3, at=1)
        self.cured()

    def test_lost_quorum(self) -> None:
        # Start host 4 only after the other three have connected. TLS handshakes are slow in a debug
        # build, and on a busy machine too many concurrent handshakes all time out.
        self.plan(1, 2, 3, 4)
        self.start(1, 2, 3, first_start="found")
        wait_until("three hosts", lambda: all(self.waits_for(host) == [4] for host in (1, 2, 3)))
        self.start(4, first_start="found")
        self.ready(1, 2, 3, 4)
        self.cluster.stop(1)
        self.write(5)
        self.check()
        self.destroy(3, 4)
        self.see("ready", self.data(2), code=REFUSED)
        self.cluster.stop(2)
        for host in (1, 2):
            report = self.tool("recover", "inspect", self.data(host))
            (self.folder / f"report-{host}").write_text(report)
        for host, other in ((1, 2), (2, 1)):
            command = ("recover", "continue", self.data(host), self.folder / f"report-{other}")
            self.must("raftcore", *command, code=NOT_CONFIRMED)
            self.must("raftcore", *command, "--yes")
        self.start(1, 2, first_start="join")
        self.add(1, at=2)
        self.cured()

    def test_damaged_backup(self) -> None:
        self.found(1)
        good, bad = self.folder / "good.backup", self.folder / "bad.backup"
        self.tool("backup", self.data(1), "--to", good)
        self.destroy(1)
        bad.write_bytes(good.read_bytes().replace(b"key-", b"KEY-", 1))
        target = ("--id", 1, "--member", *self.members(), "--yes")
        self.must("raftcore", "restore", self.data(1), "--from", bad, *target, code=REFUSED)
        self.assertFalse(self.data(1).exists())
        self.see("restore", "--check", "--from", bad, code=REFUSED)
        self.must("raftcore", "restore", "--check", "--from", good)
        self.must("raftcore", "restore", self.data(1), "--from", good, *target)
        self.start(1)
        self.cured()

    def test_old_hosts_still_run_after_a_restore(self) -> None:
        self.found(1, 2, 3)
        backup = self.folder / "ledger.backup"
        self.tool("backup", self.data(1), "--to", backup)
        self.destroy(1)
        members = (f"--member={member}" for member in self.members())
        self.must("raftcore", "restore", self.data(1), "--from", backup, "--id", 1, *members, "-y")
        self.start(1)
        self.see("status", self.data(1))
        self.wait_for_status("another cluster", 1)
        self.destroy(2, 3)
        self.start(2, 3)
        self.ready(1, 2, 3)
        self.cured()

    def test_failing_command(self) -> None:
        self.found(1, 2, 3)
        host = self.fail_a_command()
        self.see("status", self.data(host))
        self.tool("alive", self.data(host), code=REFUSED)
        self.skip(host)
        self.cluster.stop(1, 2, 3)
        self.start(1, 2, 3)
        self.cured()

    def test_disagreement_about_a_skip(self) -> None:
        self.found(1, 2, 3, program="tolerant")
        wait_until("the command", lambda: ask(1, "fail")[0] == "ok")
        self.check()
        # Host 3 has applied the command `fail` successfully. Take a snapshot, so that host 3
        # restarts from a state that includes the command, and does not apply it again.
        self.tool("snapshot", self.data(3))
        self.cluster.stop(1, 2, 3)
        self.start(1, 2)
        self.skip(self.wait_for_log("planted bug", 1, 2))
        self.cluster.stop(1, 2)
        self.start(1, 2)
        self.ready(1, 2)
        self.start(3)
        self.see("status", self.data(3))
        self.tool("ready", self.data(3), code=REFUSED)
        self.replace_disk(3, at=1)
        self.cured()

    def test_changed_program(self) -> None:
        self.found(1, 2, 3)
        self.check()
        self.cluster.stop(3)
        self.start(3, program="strict")
        self.see("status", self.data(3))
        self.cluster.stop(3)
        self.start(3)
        self.ready(3)
        self.cured()

    def test_program_too_old(self) -> None:
        self.found(1, 2, 3, program="new")
        self.tool("upgrade", self.data(1), "--yes")
        self.cluster.stop(3)
        self.start(3, program="old")
        self.see("status", self.data(3))
        self.cluster.stop(3)
        self.start(3, program="new")
        self.ready(3)
        self.cured()

    def test_diverged_state(self) -> None:
        self.found(1, 2, 3)
        self.cluster.stop(3)
        self.start(3, program="drifting")
        self.ready(3)

        def differing() -> list[int]:
            answer = self.json("verify", self.data(1), code=REFUSED)
            return [host for group in answer.get("groups", []) for host in group["differing"]]

        wait_until("host 3 to differ", lambda: differing() == [3])
        self.see("verify", self.data(1), code=REFUSED)
        for host in (1, 2, 3):
            self.tool("backup", self.data(host), "--local", "--to", self.folder / f"{host}.backup")
        # The cause is local to host 3. `differing.py` follows the guide's other steps.
        self.replace_disk(3, at=1)
        self.tool("verify", self.data(1))
        self.cured()
