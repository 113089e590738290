"""Tests that the deployment founds its cluster once, on the operator's order, and never again."""

import http.client
import shutil
import time
from contextlib import closing

from processes import PATIENCE_SECONDS, wait_until
from scaling import FIVE, KeptSet, Writer
from stateful_set import DEPLOY, HOSTS, fetch, scripts
from support import REFUSED, Case


class Files(Case):
    def test_no_shipped_file_orders_a_founding(self) -> None:
        for path in DEPLOY.iterdir():
            # This matches the command in a shell's line and in both forms of a YAML list.
            self.assertNotRegex(path.read_text(), r"raftcore\W+found\b")
            self.assertNotRegex(path.read_text(), r"(?i)FIRST_START\W+(value\W+)?found")


class Founders(KeptSet):
    def set_links(self, hosts: tuple[int, ...], state: str) -> None:
        for host in hosts:
            self.must(*self.pods[host], "ip", "link", "set", "eth0", state)

    def unmount(self, *hosts: int) -> None:
        """Restarts these pods on empty volumes, and keeps the old ones for `mount`."""
        self.kill(*hosts)
        for host in hosts:
            (self.folder / f"data-{host}").rename(self.folder / f"unmounted-{host}")
        self.scale(self.replicas)

    def mount(self, *hosts: int) -> None:
        self.kill(*hosts)
        for host in hosts:
            shutil.rmtree(self.folder / f"data-{host}")
            (self.folder / f"unmounted-{host}").rename(self.folder / f"data-{host}")
        self.scale(self.replicas)

    def assert_waiting(self, *hosts: int) -> None:
        """Checks that these hosts found nothing and acknowledge nothing, and that no probe restarts
        them. The write waits for its whole timeout, which is several election timeouts."""
        for host in hosts:
            self.status(host)
        link = http.client.HTTPConnection(f"10.77.0.1{hosts[0]}:8100", timeout=PATIENCE_SECONDS)
        with closing(link):
            wait_until("the port", lambda: fetch(f"{link.host}:8100", "GET", "/metrics"))
            link.request("PUT", "/keys/a", "in a second cluster")
            answer = link.getresponse()
            self.assertEqual(answer.status, 503)
            self.assertIn("raftcore found", answer.read().decode())
        for host in hosts:
            self.assertEqual(self.status(host)["member"], 0)
            self.assertEqual(self.probe(host, self.container["readinessProbe"]), REFUSED)
            self.assertEqual(self.probe(host, self.container["livenessProbe"]), 0)

    def assert_serves(self, hosts: tuple[int, ...]) -> None:
        self.wait_for_voters(hosts)
        for host in hosts:
            self.assertEqual(fetch(f"10.77.0.1{host}:8100", "GET", "/keys/a"), "before")


class Emptied(Founders):
    def test_all_founders_wait_until_their_volumes_return(self) -> None:
        self.unmount(*HOSTS)
        self.assert_waiting(*HOSTS)
        self.mount(*HOSTS)
        self.assert_serves(HOSTS)

    def test_founders_wait_with_and_without_the_later_hosts(self) -> None:
        writer = self.enterContext(closing(Writer()))
        self.grow_to(5)
        writer.wait_for_more()
        self.set_links((4, 5), "down")
        self.unmount(*HOSTS)
        acknowledged = list(writer.acknowledged)
        self.assert_waiting(*HOSTS)
        self.set_links((4, 5), "up")
        wait_until("the objections", lambda: all(self.status(it)["stopped"] for it in HOSTS))
        self.must(*self.pods[1], "raftcore", "found", self.folder / "data-1/store", code=REFUSED)
        time.sleep(4)
        self.assertEqual([self.status(host)["member"] for host in FIVE], [0, 0, 0, 4, 5])
        self.assertEqual(writer.acknowledged, acknowledged)
        writer.close()
        self.mount(*HOSTS)
        self.assert_serves(FIVE)
        self.assert_kept(writer)

    def test_a_later_host_that_was_recovered_adds_the_founders(self) -> None:
        self.grow_to(4)
        self.assertEqual(fetch("10.77.0.14:8100", "GET", "/keys/a"), "before")
        self.follow("Stop all hosts")
        steps = "".join(scripts("Recover a lost quorum")).replace("store-2", "store-4")
        steps = steps.replace("data-store-3", "data-store-2 data-store-3")
        self.play_all(steps.replace("--replicas=3", "--replicas=4"))
        self.assert_serves((1, 2, 3, 4))

    def test_a_host_is_added_again_after_all_founders_have_left(self) -> None:
        self.grow_to(6)
        self.list_everywhere((4, 5, 6))
        self.delete(*HOSTS)
        self.kill(5)
        shutil.rmtree(self.folder / "data-5")
        self.start(5, self.pods[5])
        self.assert_serves((4, 5, 6))


class OnlyFounder(Founders):
    def install(self) -> None:
        [founders] = (it for it in self.container["env"] if it["name"] == "STORE_MEMBERS")
        founders["value"] = self.list_of((1,)).strip()
        self.edit_manifests((1,))
        super().install()

    def test_the_emptied_founder_of_a_grown_cluster_waits_until_it_is_added(self) -> None:
        self.grow_to(3)
        self.set_links((2, 3), "down")
        self.unmount(1)
        self.assert_waiting(1)
        self.set_links((2, 3), "up")
        self.assert_serves(HOSTS)
