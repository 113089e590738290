"""Runs the commands that the `raftcore` tool prints, as they are printed, for each kind of loss.

The groups have different members, and one has a learner. Other tests move hosts and copy folders.
"""

import re
import shlex
import shutil
import subprocess
from pathlib import Path
from unittest.mock import patch

from cluster import Ledger, ask
from processes import wait_until
from support import NOT_CONFIRMED, NOT_RUNNING, REFUSED, ROOT

VOTERS = {1: (1, 2, 3), 2: (1, 4, 5)}
LEARNERS = {1: (), 2: (2,)}
HOSTS = (1, 2, 3, 4, 5)
USAGE = 2
DAMAGE_HEADING = "Repair a damaged folder"


def commands(text: str, verb: str) -> list[str]:
    """The commands with this verb that a text quotes, or has on a line of their own."""
    return re.findall(rf"(?:`|^ +)(raftcore {verb} [^`\n]+)", text, re.MULTILINE)


def write(command: str) -> None:
    wait_until("a write", lambda: ask(1, command)[0] == "ok")


def wait_for_data(host: int, group: int) -> None:
    wait_until("the data", lambda: "1:paid" in ask(host, f"in {group} list"))


class Advice(Ledger):
    def setUp(self) -> None:
        super().setUp()
        self.plan(*HOSTS)
        self.open(*HOSTS, first_start="found")
        self.tool("members", "add", self.data(1), 2, self.addresses[2], "-g", 2, "--learner")
        self.ready(*HOSTS)
        for group in VOTERS:
            write(f"in {group} add paid")

    def open(self, *hosts: int, first_start: str = "auto") -> None:
        for host in hosts:
            own = [group for group in VOTERS if host in VOTERS[group] + LEARNERS[group]]
            groups = " ".join(f"{it}={','.join(map(str, VOTERS[it]))}" for it in own)
            self.start(host, first_start=first_start, groups=groups)

    def follow(self, command: str, host: int, code: int = 0, **names: str) -> str:
        """Runs a printed command in a shell, on `host`. Only its placeholders are replaced."""
        for name, value in {"FOLDER": shlex.quote(str(self.data(host))), **names}.items():
            command = command.replace(name, value)

        def attempt() -> subprocess.CompletedProcess[str] | None:
            done = self.execute("sh", "-c", command + " --yes" * (code != NOT_CONFIRMED))
            is_starting = done.returncode == NOT_RUNNING or "has not opened" in done.stderr
            return None if is_starting else done

        done = wait_until("the host to start", attempt)
        self.assertEqual(done.returncode, code, done)
        return done.stdout + done.stderr

    def advice(self, host: int, verb: str, count: int = 1) -> list[str]:
        def attempt() -> list[str] | None:
            found = commands(self.tool("status", self.data(host)), verb)
            return found if len(found) == count else None

        return wait_until(f"advice to run {verb}", attempt)

    def assert_as_before(self) -> None:
        """Checks that each group has its first members, in their roles, and its data."""
        for group, voters in VOTERS.items():
            expected = {(it, True) for it in voters} | {(it, False) for it in LEARNERS[group]}

            def has_members(group: int = group, expected: object = expected) -> bool:
                [status] = self.json("status", self.data(1), "-g", group)["groups"]
                return {(it["host"], it["is_voter"]) for it in status["members"]} == expected

            wait_until(f"the members of group {group}", has_members)
            for host, _ in expected:
                wait_for_data(host, group)
            self.tool("verify", self.data(1), "-g", group)

    def lose_the_quorum_of_group_1(self) -> None:
        self.tool("leader", "transfer", self.data(1), 4)
        self.destroy(2, 3)

    def test_a_lost_disk_keeps_its_role_in_each_group(self) -> None:
        self.destroy(2)
        self.open(2)
        for command in self.advice(1, "members add", count=2):
            self.follow(command, 1)
        self.assert_as_before()

    def test_a_lost_quorum_is_recovered_without_the_other_group(self) -> None:
        self.lose_the_quorum_of_group_1()
        [inspect], [recover] = (self.advice(1, f"recover {it}") for it in ("inspect", "continue"))
        self.cluster.stop(1)
        report = self.folder / "report"
        report.write_text(self.follow(inspect, 1))
        steps = self.follow(recover, 1, REPORTS=shlex.quote(str(report)))
        self.open(1)
        self.open(2, 3, first_start="join")
        for command in commands(steps, "members add"):
            self.follow(command, 1)
        # The learner of group 2 was on one of the lost disks.
        [add] = self.advice(1, "members add")
        self.follow(add, 1)
        self.assert_as_before()

    def test_a_recovery_of_all_groups_names_the_running_hosts(self) -> None:
        self.lose_the_quorum_of_group_1()
        self.cluster.stop(1)
        warning = self.follow("raftcore recover continue FOLDER", 1, code=REFUSED)
        self.assertEqual(re.findall(r"host (\d) accepts connections", warning), ["4", "5"])
        [recover] = commands(warning, "recover continue")
        self.assertIn("only member of group 1.", self.follow(recover, 1))

    def test_a_quorum_is_recovered_while_its_empty_replacements_run(self) -> None:
        self.lose_the_quorum_of_group_1()
        self.open(2, 3, first_start="join")
        self.cluster.stop(1)
        refusal = self.follow("raftcore recover continue FOLDER", 1, code=REFUSED)
        self.assertIn("Name the groups to recover with --group", refusal)
        steps = self.follow("raftcore recover continue FOLDER --group 1", 1)
        self.open(1)
        for command in commands(steps, "members add"):
            self.follow(command, 1)
        [add] = self.advice(1, "members add")
        self.follow(add, 1)
        self.assert_as_before()

    def restore(self, backups: Path) -> None:
        members = [f"--member={it}" for it in self.members()]
        restore = ("restore", self.data(1), "--from", backups, "--id", 1, *members, "--yes")
        refusal = self.execute("raftcore", *restore)
        self.assertEqual((refusal.returncode, self.data(1).exists()), (USAGE, False))
        listed = re.findall(r"Group (\d): hosts (.*)\.", refusal.stderr)
        self.assertEqual(listed, [("1", "1, 2, 3"), ("2", "1, 2 (learner), 4, 5")])
        for group, voters in VOTERS.items():
            own = [f"--member={it}={self.addresses[it]}" for it in voters]
            self.tool(*restore[:6], *own, "--group", group, "--yes")
        self.open(*reversed(HOSTS))
        self.follow(f"raftcore members add FOLDER 2 {self.addresses[2]} -g 2 --learner", 1)
        self.assert_as_before()

    def test_a_set_is_restored_group_by_group(self) -> None:
        self.tool("backup", self.data(1), "--to-folder", self.folder / "the set")
        self.destroy(*HOSTS)
        self.restore(self.folder / "the set")

    def test_the_snapshots_of_a_damaged_last_survivor_are_restored(self) -> None:
        self.tool("snapshot", self.data(1))
        for key in ("needle", "later"):
            write(f"add {key}")
        self.destroy(2, 3, 4, 5)
        self.cluster.stop(1)
        for path in self.data(1).glob("*.log"):
            path.write_bytes(path.read_bytes().replace(b"needle", b"Needle"))
        before = {path: path.read_bytes() for path in self.data(1).iterdir()}
        refusal = self.follow("raftcore recover continue FOLDER", 1, code=REFUSED)
        self.assertIn(f'follow "{DAMAGE_HEADING}"', refusal)
        page = (ROOT / "docs/src/host-members.md").read_text()
        backups = commands(page.partition(f"# {DAMAGE_HEADING}\n")[2], "backup")
        [backup] = (it for it in backups if "--last-snapshot" in it)
        saved = self.folder / "saved"
        self.assertIn("damaged", self.follow(backup, 1, NEW=shlex.quote(str(saved))))
        self.assertEqual({path: path.read_bytes() for path in self.data(1).iterdir()}, before)
        self.data(1).rename(self.folder / "aside")
        self.restore(saved)


class OldAddresses(Ledger):
    def move(self, host: int, address: str) -> None:
        """Restarts a host at another address, with a certificate for only that one."""
        self.cluster.stop(host)
        self.must("raftcore", "certs", "renew", self.certificates, f"{host}={address}")
        self.copy_certificates(host)
        self.start(host, listen=f"{address}:7100")

    def test_hosts_join_after_a_founder_has_moved(self) -> None:
        self.found(1)
        self.tool("snapshot", self.data(1))
        self.move(1, "127.0.2.1")
        self.plan(2, 3)
        self.founders = (1,)
        for host in (2, 3):
            self.start(host, listen=self.addresses[host])
            self.add(host, at=1)
        self.check()

    def test_a_founder_replaces_its_disk_after_another_has_moved(self) -> None:
        self.found(1, 2, 3)
        self.move(1, "127.0.2.1")
        self.tool("members", "add", self.data(2), 1, "127.0.2.1:7100", "--wait")
        self.tool("leader", "transfer", self.data(2), 1)
        self.replace_disk(3, at=1)
        self.check()

    def test_a_named_copy_with_other_addresses_does_not_start(self) -> None:
        self.found(1, 2, 3)
        self.cluster.stop(1)
        copy = shutil.copytree(self.data(1), self.folder / "copy")
        others = {host: f"127.0.1.{host}:7200" for host in self.addresses}
        with patch.object(self, "data", return_value=copy), patch.dict(self.addresses, others):
            for _ in range(2):
                self.start(1, cluster="staging")
                self.running[1].wait()
                self.cluster.stop(1)
        self.assertIn("restore a backup instead", self.cluster.log(1))
        self.start(1)
        self.check()

    def test_a_cluster_is_named_host_by_host_and_then_moved(self) -> None:
        self.found(1, 2, 3)
        for host in (1, 2, 3):
            self.cluster.stop(host)
            self.start(host, cluster="named")
            self.ready(host)
        self.cluster.stop(1, 2, 3)
        self.addresses = {host: f"127.0.1.{host}:7200" for host in self.addresses}
        self.start(1, 2, 3, cluster="named")
        self.check()
