"""Tests that the deployment keeps its members. No test here adds or removes one by hand."""

import http.client
import itertools
import json
import os
import re
import shutil
import signal
import threading
import time
from collections.abc import Iterable
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

from processes import PATIENCE_SECONDS, wait_until
from stateful_set import HOSTS, POSSIBLE_HOSTS, StatefulSet, fetch, section

FIVE = (1, 2, 3, 4, 5)


class Writer(threading.Thread):
    """Writes new keys through the pods in turn, and records those that were acknowledged."""

    def __init__(self, hosts: Iterable[int] = FIVE) -> None:
        super().__init__(daemon=True)
        self.hosts = hosts
        self.acknowledged: list[int] = []
        self.ended = threading.Event()
        self.start()

    def run(self) -> None:
        for key, host in enumerate(itertools.cycle(self.hosts)):
            if self.ended.wait(0.02):
                return
            link = http.client.HTTPConnection(f"10.77.0.1{host}:8100", timeout=1)
            with suppress(OSError, http.client.HTTPException), closing(link):
                link.request("GET", "/readyz")
                if json.load(link.getresponse())["is_ready"]:
                    link.request("PUT", f"/keys/{key}", str(key))
                    if link.getresponse().status == 200:
                        self.acknowledged.append(key)

    def wait_for_more(self) -> None:
        before = len(self.acknowledged)
        wait_until("more writes", lambda: len(self.acknowledged) >= before + 5)

    def close(self) -> None:
        self.ended.set()
        self.join()


class KeptSet(StatefulSet):
    def setUp(self) -> None:
        super().setUp()
        self.install()

    def install(self) -> None:
        self.start_set()
        certificates = " ".join(f"{host}={self.name(host)}" for host in POSSIBLE_HOSTS[3:])
        self.shell(f"raftcore certs add certs {certificates} && cp certs/host-* tls")

    def list_of(self, hosts: Iterable[int]) -> str:
        return "".join(f"{host}={self.name(host)}:7100\n" for host in hosts)

    def list_everywhere(self, hosts: tuple[int, ...]) -> None:
        for host in POSSIBLE_HOSTS:
            self.give_list(host, self.list_of(hosts))

    def edit_manifests(self, hosts: tuple[int, ...]) -> None:
        lines = "".join(f"    {line}\n" for line in self.list_of(hosts).splitlines())
        for name, old, new in (
            ("members.yml", r"(    \d=.*\n)+", lines),
            ("kubernetes.yml", r"replicas: \d", f"replicas: {len(hosts)}"),
        ):
            path = self.folder / name
            path.write_text(re.sub(old, new, path.read_text()))

    def succeeds(self, host: int, command: str, *arguments: object) -> str:
        """Runs the tool in a pod. Returns its output, which is empty after a failure."""
        words = ("raftcore", *command.split(), self.in_pod(host, "/data/store"), *arguments)
        done = self.execute(*self.pods[host], *words)
        return done.stdout if done.returncode == 0 else ""

    def status(self, host: int) -> Any:
        def groups() -> Any:
            status = json.loads(self.succeeds(host, "status", "--json") or "{}")
            return status.get("is_running") and status["groups"]

        return wait_until("a status", groups)[0]

    def leader(self) -> int:
        def leaders() -> list[int]:
            return [host for host in self.running() if self.status(host)["leader"] == host]

        return wait_until("a leader", leaders)[0]

    def members(self) -> Any:
        return self.status(self.leader())["members"]

    def roles(self) -> list[tuple[int, bool]]:
        """Returns each member's host, and whether it votes."""
        return sorted((it["host"], it["is_voter"] and not it["is_lost"]) for it in self.members())

    def wait_for_voters(self, hosts: tuple[int, ...]) -> None:
        wait_until(f"the voters {hosts}", lambda: self.roles() == [(it, True) for it in hosts])
        self.wait_for_probe("readinessProbe")

    def grow_to(self, replicas: int) -> None:
        hosts = tuple(range(1, replicas + 1))
        self.list_everywhere(hosts)
        self.scale(replicas)
        self.wait_for_voters(hosts)

    def assert_kept(self, writer: Writer) -> None:
        for key, host in zip(writer.acknowledged, itertools.cycle(self.running())):
            self.assertEqual(fetch(f"10.77.0.1{host}:8100", "GET", f"/keys/{key}"), str(key))
        wait_until("equal states", lambda: self.succeeds(self.running()[0], "verify"))
        print(f"{self.printed_by_sidecars()}{len(writer.acknowledged)} writes were kept")

    def printed_by_sidecars(self) -> str:
        return self.cluster.log(*(it for it in self.cluster.log_files if "sidecar" in str(it)))


class Scaling(KeptSet):
    def test_hosts_come_go_and_lose_their_disks_under_a_writer(self) -> None:
        writer = self.enterContext(closing(Writer()))
        for step in (self.grow, self.shrink, self.return_on_old_volumes):
            step()
            writer.wait_for_more()
        # Like a rolling update, wait for nothing but readiness. Take the leader whenever possible.
        left = set(FIVE)
        while left:
            host = leader if (leader := self.leader()) in left else min(left)
            left.remove(host)
            self.empty_disk(host)
            began = time.monotonic()
            self.assertTrue(self.succeeds(host, "ready", "--wait", "--timeout", 300))
            print(f"host {host} voted again after {time.monotonic() - began:.1f} s")
            status = self.status(host)
            [own] = (it for it in status["members"] if it["member"] == status["member"])
            self.assertTrue(own["is_voter"])
        writer.wait_for_more()
        wait_until("a kill during a change", self.kill_leader_during_a_change)
        writer.wait_for_more()
        writer.close()
        self.assert_kept(writer)

    def grow(self) -> None:
        for host in (4, 5):
            self.give_list(host, self.list_of(FIVE))
        self.scale(5)
        # The leader does not have the new list yet. The alerts know a waiting pod by its term.
        self.assertIn('_term{group="1"} 0\n', fetch("10.77.0.14:8100", "GET", "/metrics"))
        self.list_everywhere(FIVE)
        self.wait_for_voters(FIVE)

    def shrink(self) -> None:
        """The new list has not reached the pods that stop, so they do not leave by themselves."""
        for host in HOSTS:
            self.give_list(host, self.list_of(HOSTS))
        hook = self.container["lifecycle"]["preStop"]
        wait_until("preStop", lambda: all(self.probe(host, hook) == 0 for host in (4, 5)))
        began = time.monotonic()
        self.scale(3)
        self.wait_for_voters(HOSTS)
        self.assertGreater(time.monotonic() - began, 59)

    def return_on_old_volumes(self) -> None:
        """Host 4 returns after it was added again, and host 5 before."""
        self.list_everywhere((*HOSTS, 4))
        wait_until("host 4", lambda: all(len(self.status(it)["members"]) == 4 for it in HOSTS))
        self.scale(5)
        self.assertEqual(self.cluster.stop(5), [1])  # This only waits: the store reads no input.
        self.assertIn("was removed", self.cluster.log(5))
        self.start_store(5)
        self.list_everywhere(FIVE)
        self.wait_for_voters(FIVE)

    def empty_disk(self, host: int) -> None:
        self.kill(host)
        shutil.rmtree(self.folder / f"data-{host}")
        self.start(host, self.pods[host])

    def kill_leader_during_a_change(self) -> bool:
        """Kills the leader as soon as it has added an emptied host again, which begins a change of
        several steps. Returns whether the next leader found that change unfinished."""
        self.wait_for_voters(FIVE)
        leader = self.leader()
        host = leader % 5 + 1
        newest = max(it["member"] for it in self.members())
        before = self.printed_by_sidecars().count("was added again")
        self.empty_disk(host)
        deadline = time.monotonic() + PATIENCE_SECONDS
        while self.printed_by_sidecars().count("was added again") == before:
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.002)
        # The emptied host is killed too, so that the change cannot end before it is examined.
        self.kill(leader, host)
        was_finished = any(it["member"] > newest and it["is_voter"] for it in self.members())
        self.start(host, self.pods[host])
        self.wait_for_voters(FIVE)
        self.start(leader, self.pods[leader])
        self.wait_for_probe("readinessProbe")
        return not was_finished


class Applying(KeptSet):
    """Installs and scales with the guide's commands, and with edited copies of the manifests."""

    def install(self) -> None:
        self.start_set()

    def scale_as_told(self, paragraph: str, hosts: tuple[int, ...]) -> None:
        """Applies the files in the order of the guide's paragraph that begins with these words."""
        self.edit_manifests(hosts)
        [text] = (it for it in section("Scale").split("\n\n") if it.startswith(paragraph))
        for name in re.findall(r"apply\s`(\S+)`", text):
            self.apply(name)
            self.deliver_list(*self.running())
        self.assertEqual(self.running(), list(hosts))
        self.wait_for_voters(hosts)
        self.assertEqual(fetch(f"10.77.0.1{hosts[-1]}:8100", "GET", "/keys/a"), "before")

    def test_the_steps_of_the_guide_install_and_scale_up_and_down(self) -> None:
        self.follow("Scale")
        self.scale_as_told("Then list them", FIVE)
        self.scale_as_told("To scale down", (1,))

    def test_a_quorum_that_a_late_list_has_cost_returns_with_the_old_list(self) -> None:
        self.edit_manifests((1,))
        self.apply("members.yml")
        # `replicas` is lowered at once. Both hooks see the old list, and ask before a pod stops.
        hook = self.container["lifecycle"]["preStop"]
        wait_until("preStop", lambda: all(self.probe(host, hook) == 0 for host in (2, 3)))
        self.scale(1)
        self.deliver_list(1)
        wait_until("no leader", lambda: self.status(1)["leader"] is None)
        self.assertEqual(len(self.status(1)["members"]), 3)
        self.scale_as_told("Then list them", HOSTS)


class Leaving(KeptSet):
    def test_hosts_leave_before_they_stop_under_a_writer(self) -> None:
        writer = self.enterContext(closing(Writer(POSSIBLE_HOSTS)))

        def delete(*hosts: int) -> None:
            self.delete(*hosts)
            writer.wait_for_more()
            self.assertEqual(self.roles(), [(host, True) for host in self.running()])

        self.grow_to(5)
        wait_until("host 5 to lead", lambda: self.succeeds(5, "leader transfer", 5))
        self.list_everywhere((1,))
        delete(2, 3, 4, 5)
        self.grow_to(5)
        # The cluster moves to three new hosts.
        self.grow_to(8)
        self.list_everywhere((6, 7, 8))
        for host in FIVE:
            delete(host)
        writer.close()
        self.assert_kept(writer)
        self.assertNotIn("is gone", self.printed_by_sidecars())


class Lists(KeptSet):
    sidecar_options = ("--gone-after", "2")

    def lead_until(self, host: int, warning: str) -> None:
        """Lets a host lead until its sidecar has warned, and then for several more looks."""

        def has_warned() -> bool:
            is_leader = self.succeeds(host, "leader transfer", host)
            return bool(is_leader) and warning in self.cluster.log(f"sidecar-{host}")

        wait_until(warning, has_warned)
        time.sleep(4)

    def test_lists_that_differ_cause_no_circle_of_changes(self) -> None:
        self.give_list(4, "")
        self.scale(4)
        self.give_list(1, self.list_of((1, 2, 3, 4)))
        self.give_list(3, self.list_of((3,)))
        self.lead_until(1, "Host 4 at")
        self.wait_for_voters((1, 2, 3, 4))
        self.lead_until(2, "host 4 is in contact but not listed")
        self.lead_until(3, "host 1 is in contact but not listed")
        self.lead_until(4, "the list lacks this host")
        self.lead_until(1, "")
        self.assertEqual([it["member"] for it in self.members()], [1, 2, 3, 4])
        self.assertEqual(self.printed_by_sidecars().count("was added"), 1)

    def test_the_list_of_another_cluster_changes_nothing(self) -> None:
        for host in HOSTS:
            self.give_list(host, self.list_of((1, 2, 4)).replace("store", "other"))
        self.kill(3)
        self.lead_until(1, f"the list lacks this host as 1={self.name(1)}:7100")
        self.assertEqual([it["member"] for it in self.members()], [1, 2, 3])
        # With this cluster's names, the same list removes host 3 and adds host 4.
        self.list_everywhere((1, 2, 4))
        self.start(4, self.pods[4])
        self.wait_for_voters((1, 2, 4))

    def test_a_lost_quorum_stays_lost_and_the_sidecar_ends_on_sigterm(self) -> None:
        self.kill(2, 3)
        for host in (2, 3):
            shutil.rmtree(self.folder / f"data-{host}")
        self.scale(3)
        wait_until("the cause", lambda: "stopped on this host" in self.cluster.log("sidecar-2"))
        wait_until("no leader", lambda: self.status(1)["leader"] is None)
        time.sleep(4)
        self.assertEqual([self.status(host)["member"] for host in HOSTS], [1, 0, 0])
        self.assertIn('_term{group="1"} 0\n', fetch("10.77.0.12:8100", "GET", "/metrics"))

        parent = self.cluster["sidecar-1"].pid
        os.kill(int(Path(f"/proc/{parent}/task/{parent}/children").read_text()), signal.SIGTERM)
        self.assertEqual(self.cluster.stop("sidecar-1"), [0])
