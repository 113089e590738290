"""Follows the advice to give up a folder where the wrong choice would lose acknowledged writes."""

import os
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from advice import DAMAGE_HEADING, commands, wait_for_data
from cluster import LEDGER, Ledger, Write, ask
from processes import wait_until
from support import REFUSED, ROOT

SKIP_HEADING = "Members that disagree about a skip"
MEMBERS_PAGE = (ROOT / "docs/src/host-members.md").read_text()
ON_DEMAND_PAGE = (ROOT / "docs/src/host-on-demand.md").read_text()
DAMAGE_SECTION = MEMBERS_PAGE.partition(f"# {DAMAGE_HEADING}\n")[2].partition("\n#")[0]
DAMAGE_STEPS = " ".join(DAMAGE_SECTION.split())
UNANSWERED = 20


class LastCopy(Ledger):
    def wait_for_advice(self, text: str, host: int) -> None:
        wait_until(text, lambda: text in self.tool("status", self.data(host)))

    def damage_log(self, host: int, write: Write) -> None:
        key = write.result.partition(":")[2].encode()
        for file in self.data(host).glob("*.log"):
            with file.open("r+b") as log:
                damaged = log.read().replace(key, key.upper())
                log.seek(0)
                log.write(damaged)

    def back_up(self, host: int, option: str) -> tuple[int, Path]:
        """Runs the backup with this option of the steps for damage. Returns its index and place."""
        [command] = (it for it in commands(DAMAGE_STEPS, "backup") if option in it)
        saved = self.folder / f"saved-{next(self.keys)}"
        places = {"FOLDER": self.data(host), "NEW": saved}
        [group] = self.json(*(places.get(word, word) for word in command.split()[1:]))["groups"]
        return group["index"], saved

    def restore(self, saved: Path) -> None:
        for folder in list(self.folder.glob("data-*")):
            folder.rename(self.folder / f"aside-{folder.name}")
        members = (word for member in self.members() for word in ("--member", member))
        self.tool("restore", self.data(1), "--from", saved, "--id", 1, *members, "--yes")
        self.start(*self.founders)

    def test_without_a_majority_the_side_with_the_highest_commit_survives_a_skip(self) -> None:
        self.found(1, 2, 3, program="tolerant")
        wait_until("the command", lambda: ask(1, "fail")[0] == "ok")
        self.check()
        self.cluster.stop(3)
        self.write(20)
        self.check()
        # Host 1 restarts from a state that includes the command, and host 3 fails at it.
        self.tool("snapshot", self.data(1))
        self.cluster.stop(1)
        self.destroy(2)
        self.start(3)
        self.wait_for_log("planted bug", 3)
        self.cluster.stop(3)
        index = self.json("log", "show", self.data(3))["index"]
        self.tool("log", "skip", self.data(3), index, "--yes")
        self.start(1, 3, program="tolerant")
        advice = f'Delete nothing, start all members, and follow "{SKIP_HEADING}"'
        for host in (1, 3):
            self.wait_for_advice(advice, host)
        self.assertIn(f"# {SKIP_HEADING}\n", (ROOT / "docs/src/host-repairs.md").read_text())

        other, survivor = sorted((1, 3), key=lambda host: self.status(host)["commit"])
        self.cluster.stop(1, 3)
        self.tool("recover", "continue", self.data(survivor), "--yes")
        self.data(other).rename(self.folder / "aside")
        self.start(1, 2, 3, program="tolerant", first_start="join")
        for host in (2, other):
            self.add(host, at=survivor)
        self.check()

    def test_a_stray_copy_is_stopped_and_no_folder_is_moved(self) -> None:
        self.found(1, 2, 3)
        self.cluster.stop(3)
        copy = shutil.copytree(self.data(3), self.folder / "copy")
        self.start(3)
        self.ready(3)
        self.check()
        stray, members = 13, ",".join(self.members())
        command = (LEDGER, 3, copy, self.folder / "tls-3", "127.0.0.1:8113", members, "old")
        self.cluster.start(stray, *command, env={"LEDGER_LISTEN": "127.0.1.3:7200"})
        host = self.wait_for_log("is an older copy", 1, 2)
        self.wait_for_advice("Move nothing unless the real host has stopped with this", host)
        self.cluster.stop(stray)
        self.assertIsNone(self.status(3)["stopped"])
        self.ready(1, 2, 3)
        self.check()

    def test_a_damaged_folder_waits_for_the_member_that_is_only_down(self) -> None:
        self.found(1, 2, 3)
        self.cluster.stop(1)
        [write, *_] = self.write(20)
        self.check()
        self.cluster.stop(2, 3)
        self.damage_log(3, write)
        self.start(1)
        refusal = self.execute("raftcore", "log", "check", self.data(3))
        self.assertEqual(refusal.returncode, REFUSED)
        self.assertIn("delete nothing, and start every host that can start", refusal.stderr)
        self.start(2)
        self.ready(1, 2)
        self.data(3).rename(self.folder / "aside")
        self.start(3)
        self.add(3, at=1)
        self.check()

    def test_a_lone_member_with_a_damaged_log_is_backed_up_before_it_stops(self) -> None:
        self.found(1)
        [write, *_] = self.write(20)
        self.damage_log(1, write)
        # A backup lacks what is acknowledged after it, so the clients must be blocked first.
        with self.load():
            early, _ = self.back_up(1, "--local")
            self.assertGreater(self.write(2)[-1].entry, early)
        self.assertLess(DAMAGE_STEPS.index("block its clients"), DAMAGE_STEPS.index("--local"))
        _, saved = self.back_up(1, "--local")
        self.cluster.stop(1)
        self.must("raftcore", "log", "check", self.data(1), code=REFUSED)
        self.restore(saved)
        self.check()

    def test_a_lone_member_keeps_its_folder_if_the_backup_has_replaced_the_damage(self) -> None:
        self.found(1)
        for later_writes in (0, 5):
            self.tool("snapshot", self.data(1))
            self.write(later_writes)
            with max(self.data(1).glob("*.snapshot")).open("r+b") as snapshot:
                damaged = snapshot.read().replace(b"key-", b"KEY-")
                snapshot.seek(0)
                snapshot.write(damaged)
            self.back_up(1, "--local")
            self.cluster.stop(1)
            self.assertIn("If `log check` still reports damage", DAMAGE_STEPS)
            self.tool("log", "check", self.data(1))
            self.start(1)
            self.check()

    def test_a_later_snapshot_is_preferred_to_the_backup_of_a_damaged_host_that_lags(self) -> None:
        self.found(1, 2, 3)
        self.check()
        self.cluster.stop(3)
        self.write(20)
        self.check()
        self.tool("snapshot", self.data(1))
        self.cluster.stop(1, 2)
        self.start(3)
        self.tool("alive", self.data(3))
        for host in self.founders:
            self.damage_log(host, self.acknowledged[0])
        backups = [self.back_up(3, "--local")]
        self.cluster.stop(3)
        for host in self.founders:
            self.must("raftcore", "log", "check", self.data(host), code=REFUSED)
        self.assertIn("the one with the highest index", DAMAGE_STEPS)
        backups.append(self.back_up(1, "--last-snapshot"))
        self.assertLess(backups[0][0], backups[1][0])
        self.restore(max(backups)[1])
        self.check()

    def test_the_backup_of_a_damaged_host_is_preferred_to_a_survivor_that_lags(self) -> None:
        self.recover_from_a_survivor_that_lags(has_backup=True)

    def test_the_snapshot_of_a_damaged_host_is_preferred_to_a_survivor_that_lags(self) -> None:
        self.recover_from_a_survivor_that_lags(has_backup=False)

    def recover_from_a_survivor_that_lags(self, has_backup: bool) -> None:
        self.found(1, 2, 3, 4, 5)
        self.check()
        self.cluster.stop(2)
        [write, *_] = self.write(20)
        self.check()
        self.destroy(3, 4, 5)
        if has_backup:
            self.damage_log(1, write)
            index, saved = self.back_up(1, "--local")
            self.cluster.stop(1)
        else:
            self.tool("snapshot", self.data(1))
            self.cluster.stop(1)
            self.damage_log(1, write)
            index, saved = self.back_up(1, "--last-snapshot")
        self.must("raftcore", "log", "check", self.data(1), code=REFUSED)
        self.tool("recover", "continue", self.data(2), "--yes")
        self.start(2)
        self.ready(2)
        for advice in ("block the clients of all hosts", "back up the recovered group too"):
            self.assertIn(advice, DAMAGE_STEPS)
        self.assertLess(self.back_up(2, "--local")[0], index)
        self.cluster.stop(2)
        self.restore(saved)
        self.check()

    def test_a_former_leaders_higher_index_is_not_taken_for_newer_data(self) -> None:
        self.found(1, 2, 3)
        self.tool("leader", "transfer", self.data(2), 2)
        self.check()
        # Pause the followers: they must not store the next commands, nor close their connections.
        for host in (1, 3):
            self.running[host].send_signal(signal.SIGSTOP)
            os.waitpid(self.running[host].pid, os.WUNTRACED)
        with ThreadPoolExecutor(UNANSWERED) as pool:
            answers = pool.map(lambda it: ask(2, f"add unanswered-{it}")[0], range(UNANSWERED))
        self.assertNotIn("ok", list(answers))
        self.cluster.kill(1, 2, 3)
        self.start(1, 3)
        [write] = self.write(1)
        self.state(1)
        self.tool("snapshot", self.data(1))
        self.destroy(3)
        self.cluster.stop(1)
        self.damage_log(1, write)
        index, saved = self.back_up(1, "--last-snapshot")
        self.tool("recover", "continue", self.data(2), "--yes")
        self.start(2)
        self.ready(2)
        self.assertGreater(self.back_up(2, "--local")[0], index)
        self.assertIn("so compare the data with what clients were told", DAMAGE_STEPS)
        self.assertNotIn(write.result, self.state(2))
        self.cluster.stop(2)
        self.restore(saved)
        self.check()

    def test_a_group_that_the_running_hosts_backup_lacks_comes_from_its_snapshot(self) -> None:
        both = "1=1 2=1"
        self.plan(1)
        self.start(1, first_start="found", groups=both)
        self.ready(1)
        wait_until("a write", lambda: ask(1, "in 2 add paid")[0] == "ok")
        self.tool("snapshot", self.data(1))
        [write, *_] = self.write(20)
        ask(1, "in 2 fail")
        self.wait_for_log("planted bug", 1)
        self.damage_log(1, write)
        running, stopped = self.folder / "running", self.folder / "stopped"
        self.tool("backup", self.data(1), "--local", "--to-folder", running, "--group", 1)
        self.cluster.stop(1)
        self.tool("backup", self.data(1), "--last-snapshot", "--to-folder", stopped)
        self.data(1).rename(self.folder / "aside")
        self.assertIn("for each group the one", DAMAGE_STEPS)
        [member] = self.members()
        for group, saved in ((1, running), (2, stopped)):
            source = ("--from", saved, "--group", group)
            self.tool("restore", self.data(1), *source, "--id", 1, "--member", member, "--yes")
        self.start(1, groups=both)
        self.check()
        wait_for_data(1, 2)

    def test_lost_hosts_pass_their_intact_group_on_before_a_recovery(self) -> None:
        """Follows "A lost database". Hosts 2 and 3 stand for hosts that cannot open group 1."""
        both = "1=1,2,3 2=1,2,3"
        self.plan(1, 2, 3)
        self.start(1, 2, 3, first_start="found", groups=both)
        self.ready(1, 2, 3)
        self.check()
        self.cluster.stop(1)
        wait_until("a write", lambda: ask(2, "in 2 add paid")[0] == "ok")
        self.cluster.stop(2, 3)
        self.start(1, groups=both)
        self.start(2, 3, groups="2=1,2,3")
        wait_until("the survivor to apply", lambda: "1:paid" in ask(1, "in 2 list"))
        self.destroy(2, 3)
        self.cluster.stop(1)
        self.tool("recover", "continue", self.data(1), "--yes")
        self.start(1, groups=both)
        self.check()
        self.assertIn("1:paid", ask(1, "in 2 list"))

    def test_hosts_that_each_lack_some_group_are_backed_up_group_by_group(self) -> None:
        """Follows "A lost database". The hosts stand for ones that cannot open some groups."""
        hosts = (1, 2, 3)
        intact = {1: (2, 3), 2: (1,), 3: (1, 2)}

        def groups(ids: tuple[int, ...] = (1, 2, 3)) -> str:
            return " ".join(f"{group}=1,2,3" for group in ids)

        self.plan(*hosts)
        self.start(*hosts, first_start="found", groups=groups())
        self.ready(*hosts)
        self.check()
        wait_until("a write", lambda: ask(1, "in 3 add paid")[0] == "ok")
        # Host 1 misses this write, so a recovery without `--group` would lose it.
        self.cluster.stop(1)
        wait_until("a write", lambda: ask(3, "in 2 add paid")[0] == "ok")
        self.cluster.stop(2, 3)
        for advice in ("no quorum, with `--group`", "Back up each group with `--group`"):
            self.assertIn(advice, ON_DEMAND_PAGE)
        self.tool("recover", "continue", self.data(1), "--group", 3, "--yes")
        for host in hosts:
            self.start(host, groups=groups(intact[host]))
        saved = {group: self.folder / f"saved-{group}" for group in hosts}
        for group, host in ((1, 2), (2, 3), (3, 1)):
            self.tool("backup", self.data(host), "--group", group, "--to-folder", saved[group])
        self.destroy(*hosts)
        members = [f"--member={member}" for member in self.members()]
        for backup in saved.values():
            self.tool("restore", self.data(1), "--from", backup, "--id", 1, *members, "--yes")
        self.start(*hosts, groups=groups())
        self.ready(*hosts)
        self.check()
        for group in (2, 3):
            wait_for_data(1, group)
