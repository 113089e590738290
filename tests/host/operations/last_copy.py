"""Follows the advice to give up a folder where the wrong choice would lose acknowledged writes."""

import shutil

from advice import DAMAGE_HEADING, commands
from cluster import LEDGER, Ledger, Write, ask
from processes import wait_until
from support import REFUSED, ROOT

SKIP_HEADING = "Members that disagree about a skip"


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
        page = (ROOT / "docs/src/host-members.md").read_text()
        [backup, _] = commands(page.partition(f"# {DAMAGE_HEADING}\n")[2], "backup")
        saved = self.folder / "saved"
        places = {"FOLDER": self.data(1), "NEW": saved}
        self.must(*(places.get(word, word) for word in backup.split()))
        self.cluster.stop(1)
        self.must("raftcore", "log", "check", self.data(1), code=REFUSED)
        self.data(1).rename(self.folder / "aside")
        [member] = self.members()
        self.tool("restore", self.data(1), "--from", saved, "--id", 1, "--member", member, "--yes")
        self.start(1)
        self.check()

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
