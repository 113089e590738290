"""Tests `preferred_leaders` with two hosts in a main site, and one behind a delaying proxy.

The hosts know each other by name. Each has its own /etc/hosts, in which the names of the other site
lead to proxies. The tests report how long each return took, and assert no limit on it.
"""

import itertools
import json
import re
import subprocess
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from cluster import Ledger, ask
from processes import PATIENCE_SECONDS, wait_until
from proxy import Proxy
from support import MEASURED

NEAR, FAR = (1, 2), 3
HOSTS = (*NEAR, FAR)
ROUND_TRIP_SECONDS = 0.06
GROUPS = range(1, 91)
# Clients write to these groups all the time. The others rest.
BUSY, IDLE = GROUPS[:10], GROUPS[10:]


class Sites(Ledger):
    def setUp(self) -> None:
        super().setUp()
        self.proxies: dict[int, Proxy] = {}
        self.results: dict[int, list[str]] = {group: [] for group in GROUPS}
        self.turns = itertools.count()
        self.founders = HOSTS
        self.addresses = {host: f"host-{host}:7100" for host in HOSTS}
        names = (f"{host}=host-{host}" for host in HOSTS)
        self.must("raftcore", "certs", "init", self.certificates, *names)
        self.copy_certificates(*HOSTS)
        (self.folder / "nsswitch.conf").write_text("hosts: files\n")
        self.must("mount", "--bind", self.folder / "nsswitch.conf", "/etc/nsswitch.conf")
        for host in HOSTS:
            networks = {it: 1 if (it == FAR) == (host == FAR) else 2 for it in HOSTS}
            file = self.folder / f"hosts-{host}"
            file.write_text("".join(f"127.0.{networks[it]}.{it} host-{it}\n" for it in HOSTS))
            script = 'mount --bind "$0" /etc/hosts && exec "$@"'
            self.prefixes[host] = ("unshare", "--mount", "sh", "-c", script, str(file))

    # ---- hosts

    def found_sites(self, preferred: tuple[int, ...], balances: bool) -> None:
        self.preferred = preferred
        self.settings = {
            "groups": " ".join(f"{group}=" for group in GROUPS),
            "preferred_leaders": ",".join(map(str, preferred)),
            "balance_leaders": "on" if balances else "off",
        }
        self.bring_up(*HOSTS)
        self.tool("found", self.data(1))
        with ThreadPoolExecutor(10) as pool:
            list(pool.map(self.write_until_acknowledged, GROUPS))
        self.wait_for_leaders(preferred)
        began = time.monotonic()
        wait_until("a read from afar", lambda: ask(FAR, "list")[0] == "ok")
        self.assertGreater(time.monotonic() - began, ROUND_TRIP_SECONDS, "the proxy is bypassed")

    def bring_up(self, *hosts: int) -> None:
        for host in hosts:
            self.start(host, **self.settings)
            address, target = (f"127.0.2.{host}", 7100), (f"127.0.1.{host}", 7100)
            self.proxies[host] = Proxy(address, target, ROUND_TRIP_SECONDS / 2)
            self.addCleanup(self.proxies[host].close)

    def take_down(self, host: int, is_killed: bool) -> None:
        if is_killed:
            self.cluster.kill(host)
        else:
            self.assertEqual(self.cluster.stop(host), [0])
        # The other site must find that nothing listens, because that starts an election early.
        self.proxies[host].close()

    def groups(self, host: int) -> list[Any]:
        """The status of a host's groups. It is too long to print, as `self.json` would."""
        self.assertIsNone(self.running[host].poll(), f"host {host} has ended")
        command = ("raftcore", "status", str(self.data(host)), "--json")
        done = subprocess.run(command, capture_output=True, timeout=PATIENCE_SECONDS, check=False)
        status = json.loads(done.stdout or "{}")
        return status["groups"] if status.get("is_running") else []

    def leaders(self) -> Counter[int] | None:
        """How many groups each host leads, if the running hosts are ready and agree on that."""
        views = [
            {it["group"]: it["leader"] for it in self.groups(host) if it["is_ready"]}
            for host in self.running
        ]
        is_agreed = all(len(view) == len(GROUPS) and view == views[0] for view in views)
        return Counter(views[0].values()) if is_agreed else None

    def wait_for_leaders(self, hosts: tuple[int, ...]) -> Counter[int]:
        """Waits until those of these hosts that run lead all groups."""
        wanted = set(hosts) & set(self.running)
        seen: Counter[int] | None = None

        def attempt() -> Counter[int] | None:
            nonlocal seen
            seen = self.leaders()
            return seen if seen and set(seen) <= wanted else None

        try:
            return wait_until("the leaders", attempt)
        except TimeoutError:
            self.fail(f"hosts {wanted} should lead all groups, but the leaders are {seen}")

    def wait_for_rest(self) -> None:
        def rests(host: int) -> bool:
            return {it["group"] for it in self.groups(host) if it["is_resting"]} >= set(IDLE)

        wait_until("the idle groups to rest", lambda: all(map(rests, self.running)))

    # ---- faults

    def suffer(self, fault: str, host: int) -> None:
        """Kills, stops, restarts or starts a host, and waits for the preferred leaders. A restart
        is a kill and an immediate start."""
        self.wait_for_rest()
        began, logged = time.monotonic(), len(self.cluster.log(FAR))
        if fault != "start":
            self.take_down(host, is_killed=fault != "stop")
        if fault in ("start", "restart"):
            self.bring_up(host)
        can_return = any(it in self.running for it in self.preferred)
        leaders = self.wait_for_leaders(self.preferred if can_return else HOSTS)
        won = re.findall(rf"group (\d+): host {FAR} leads", self.cluster.log(FAR)[logged:])
        print(
            f"{MEASURED}{fault} of host {host}: {time.monotonic() - began:.1f} s until the leaders "
            f"were {dict(sorted(leaders.items()))}; the far host won {len(set(won))} groups"
        )
        self.write_until_acknowledged(BUSY[0])

    def reset_the_count_of_returns(self) -> None:
        """Restarts the far host, which makes only four returns of a group in ten minutes."""
        self.take_down(FAR, is_killed=False)
        self.bring_up(FAR)
        self.wait_for_leaders(self.preferred)

    # ---- clients

    def write_to(self, group: int, host: int) -> list[str]:
        answer = ask(host, f"in {group} add key-{next(self.keys)}")
        if answer[0] == "ok":
            self.results[group].append(answer[2])
        return answer

    def write_until_acknowledged(self, group: int) -> None:
        wait_until("a write", lambda: self.write_to(group, min(self.running))[0] == "ok")

    def write_once(self, padding: int = 0) -> list[str]:
        number, hosts = next(self.turns), list(self.running)
        return self.write_to(BUSY[number % len(BUSY)], hosts[number // len(BUSY) % len(hosts)])

    def assert_no_write_is_lost(self) -> None:
        def state(host: int, group: int) -> list[str]:
            def attempt() -> list[str] | None:
                answer = ask(host, f"in {group} list")
                return answer if answer[0] == "ok" else None

            return wait_until(f"a read on host {host}", attempt)[2:]

        def check(group: int) -> None:
            for host in HOSTS:
                lost = set(self.results[group]) - set(state(host, group))
                self.assertEqual(lost, set(), f"lost in group {group} on host {host}")

        with ThreadPoolExecutor(10) as pool:
            list(pool.map(check, GROUPS))
        print(f"{MEASURED}{sum(map(len, self.results.values()))} acknowledged writes were kept")

    # ---- tests

    def fail_each_near_host(self, balances: bool) -> None:
        self.found_sites(NEAR, balances)
        [(host, _)] = self.wait_for_leaders(NEAR).most_common(1)
        with self.load():
            for _ in NEAR:
                self.reset_the_count_of_returns()
                for fault in ("kill", "stop", "restart"):
                    self.suffer(fault, host)
                    if host not in self.running:
                        self.suffer("start", host)
                    # The other near host has taken the groups over, so it fails next.
                    [host] = set(NEAR) - {host}
        self.assert_no_write_is_lost()

    def fail_the_only_preferred_host(self, balances: bool) -> None:
        self.found_sites((1,), balances)
        with self.load():
            for fault in ("kill", "stop"):
                self.suffer(fault, 1)
                self.suffer("start", 1)
        self.assert_no_write_is_lost()

    def test_leaders_return_to_the_main_site(self) -> None:
        self.fail_each_near_host(balances=False)

    def test_balanced_leaders_return_to_the_main_site(self) -> None:
        self.fail_each_near_host(balances=True)

    def test_leaders_return_to_the_only_preferred_host(self) -> None:
        self.fail_the_only_preferred_host(balances=False)

    def test_balanced_leaders_return_to_the_only_preferred_host(self) -> None:
        self.fail_the_only_preferred_host(balances=True)
