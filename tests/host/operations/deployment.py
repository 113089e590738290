"""Tests examples/deploy: lints its files, and runs their commands on the real example service.

The tests run neither systemd nor Kubernetes. They read the deployment files and simulate both
systems.
"""

import re
import shlex
import shutil
import signal
from pathlib import Path
from string import Template

import yaml  # type: ignore[import-untyped, import-not-found, unused-ignore]

from pods import DOMAIN, Network
from processes import wait_until
from stateful_set import DEPLOY, HOSTS, StatefulSet, fetch, scripts, section
from support import REFUSED, ROOT, Case


class Alerts(Case):
    def test_each_alert_is_tested_and_documented(self) -> None:
        self.must("promtool", "check", "rules", DEPLOY / "alerts.yml")
        self.must("promtool", "test", "rules", DEPLOY / "alerts_test.yml")
        alerts = set(re.findall(r"alert: (\w+)", (DEPLOY / "alerts.yml").read_text()))
        tests = yaml.safe_load((DEPLOY / "alerts_test.yml").read_text())["tests"]
        cases = [case for test in tests for case in test["alert_rule_test"]]
        for fires in (True, False):
            tested = {case["alertname"] for case in cases if ("exp_alerts" in case) == fires}
            self.assertEqual(tested, alerts)
        page = (ROOT / "docs/src/host-monitoring.md").read_text()
        self.assertEqual(set(re.findall(r"\bRaftcore[A-Z]\w+", page)), alerts)


class Systemd(Case):
    unit = (DEPLOY / "store.service").read_text().replace("\\\n", " ")

    def test_systemd_accepts_the_units(self) -> None:
        for name in ("store.service", "store-members.service"):
            unit, text = self.folder / name, (DEPLOY / name).read_text()
            unit.write_text(text.replace("/usr/local/bin", str(ROOT / "target/debug")))
            done = self.execute("systemd-analyze", "verify", "--man=no", unit)
            # Also check the output, because systemd reports an unknown key only as a warning.
            # Warnings about the machine's own units are ignored.
            self.assertEqual(done.returncode, 0)
            self.assertNotIn(name, done.stdout + done.stderr)

    def command(self, key: str, env: dict[str, str]) -> list[str]:
        [line] = re.findall(rf"(?m)^{key}=-?(.*)", self.unit.replace("/usr/local/bin/", ""))
        line = line.replace("/etc/store", str(self.folder))
        return [Template(word).substitute(env) for word in shlex.split(line)]

    def environment(self, host: int) -> dict[str, str]:
        fixed = " ".join(re.findall(r"(?m)^Environment=(.*)", self.unit))
        fixed = fixed.replace("/var/lib/store", f"{self.folder}/{host}")
        fixed = fixed.replace("/etc/store", str(self.folder))
        lines = re.findall(r"(?m)^\w+=.*", (DEPLOY / "store.env").read_text()) + fixed.split()
        store = self.cluster.running.get(host)
        own = {"STORE_ID": str(host), "MAINPID": str(store.pid) if store else ""}
        return dict(it.split("=", 1) for it in lines) | own

    def test_the_keeper_is_restarted_after_a_clean_exit_too(self) -> None:
        self.assertIn("\nRestart=always\n", (DEPLOY / "store-members.service").read_text())

    def test_the_store_may_open_more_files_than_systemd_allows_by_default(self) -> None:
        [limit] = re.findall(r"(?m)^LimitNOFILE=(\d+)$", self.unit)
        self.assertGreater(int(limit), 1024)

    def test_the_start_succeeds_without_readiness(self) -> None:
        [wait] = re.findall(r"(?m)^ExecStartPost=-/usr/bin/timeout (\d+) ", self.unit)
        [limit] = re.findall(r"(?m)^TimeoutSec=(\d+)$", self.unit)
        self.assertLess(int(wait), int(limit))

    def test_the_wait_for_readiness_ends_when_the_store_exits(self) -> None:
        # The store fails at its start, because its files are missing.
        store = self.cluster.start(1, "store-axum", 1, env=self.environment(1))
        wait = self.cluster.start("wait", *self.command("ExecStartPost", self.environment(1)))
        self.assertEqual(store.wait(), 1)
        self.assertEqual(wait.wait(), 0, "`timeout` exits with 124 if the time has run out")

    def test_the_commands_of_the_units_restart_a_member_replace_its_disk_and_remove_it(
        self,
    ) -> None:
        network = Network(self)
        network.names.records = {f"db{host}.example.com": f"10.77.0.1{host}" for host in HOSTS}
        machines = {host: network.add_pod(f"10.77.0.1{host}") for host in HOSTS}
        names = (f"{host}=db{host}.example.com" for host in HOSTS)
        self.must("raftcore", "certs", "init", self.folder / "tls", *names)
        listed = Path(shutil.copy(DEPLOY / "members", self.folder))

        def words(host: int, key: str) -> list[str]:
            return machines[host] + self.command(key, self.environment(host))

        def start(host: int) -> None:
            self.cluster.start(host, *words(host, "ExecStart"), env=self.environment(host))

        def succeeds(host: int, key: str) -> None:
            wait_until(key, lambda: self.execute(*words(host, key)).returncode == 0)

        def waits_until_ready(host: int) -> None:
            wait_until(
                "readiness", lambda: "Ready." in self.execute(*words(host, "ExecStartPost")).stdout
            )

        for host in HOSTS:
            start(host)
        *_, founding = scripts("systemd", "deployment.md")
        self.must(*machines[3], "sh", "-ec", founding.replace("/var/lib/store", f"{self.folder}/3"))
        waits_until_ready(1)
        succeeds(1, "ExecStop")
        self.assertEqual(self.cluster.stop(1, signal=signal.SIGTERM), [0])
        start(1)
        waits_until_ready(1)

        unit = (DEPLOY / "store-members.service").read_text()
        unit = unit.replace("/etc/store", str(self.folder))
        [line] = re.findall(r"(?m)^ExecStart=/usr/local/bin/(.*)", unit)
        for host in HOSTS:
            command = line.replace("/var/lib/store", f"{self.folder}/{host}").split()
            self.cluster.start(f"members-{host}", *machines[host], *command)
        self.cluster.kill(2)
        shutil.rmtree(self.folder / "2")
        start(2)
        waits_until_ready(2)
        self.assertEqual(self.cluster.stop("members-2", signal=signal.SIGTERM), [0])

        listed.write_text(listed.read_text().replace("3=db3.example.com:7100", ""))
        self.assertIn("has left group 1", self.must(*words(3, "ExecStop")))


class Kubernetes(StatefulSet):
    def test_the_manifest_follows_the_kubernetes_schemas(self) -> None:
        for version in ("1.32", "1.37"):
            for name, count in (("kubernetes.yml", 4), ("members.yml", 1)):
                done = self.execute("kubernetes-validate", "--strict", "-k", version, DEPLOY / name)
                self.assertEqual((done.returncode, done.stdout.count(" passed ")), (0, count), done)
        labels = self.set["template"]["metadata"]["labels"]
        for spec in self.objects.values():
            self.assertEqual(spec["selector"].get("matchLabels", spec["selector"]), labels)
        self.assertTrue(
            self.objects["Service", self.set["serviceName"]]["publishNotReadyAddresses"]
        )
        first = self.set["ordinals"]["start"]
        self.assertEqual(tuple(range(first, first + self.set["replicas"])), HOSTS)
        listed = self.config["data"]["members"].split()
        self.assertEqual(listed, [f"{host}={self.name(host)}:7100" for host in HOSTS])
        volume = {"name": "config", "configMap": self.config["metadata"]}
        self.assertIn(volume, self.set["template"]["spec"]["volumes"])
        self.assertEqual(set(self.set["persistentVolumeClaimRetentionPolicy"].values()), {"Retain"})

    def test_unready_founders_all_start_and_keep_running(self) -> None:
        self.assertEqual(self.set["podManagementPolicy"], "Parallel")
        self.assertNotIn("startupProbe", self.container | self.sidecar)

    def test_the_pods_prefer_different_zones_and_no_leader(self) -> None:
        [spread] = self.set["template"]["spec"]["topologySpreadConstraints"]
        self.assertEqual(spread["topologyKey"], "topology.kubernetes.io/zone")
        self.assertEqual(spread["whenUnsatisfiable"], "ScheduleAnyway")
        self.assertEqual(spread["labelSelector"], self.set["selector"])
        self.assertNotIn("STORE_PREFERRED_LEADERS", [it["name"] for it in self.container["env"]])

    def test_the_hook_can_hold_a_pod_for_ten_minutes_while_the_sidecar_runs(self) -> None:
        hook = self.container["lifecycle"]["preStop"]["exec"]["command"]
        self.assertEqual(hook[hook.index("--timeout") + 1], "600")
        self.assertGreater(self.set["template"]["spec"]["terminationGracePeriodSeconds"], 610)
        self.assertEqual(self.sidecar["restartPolicy"], "Always")

    def test_cluster_survives_late_dns_and_changed_addresses(self) -> None:
        network = Network(self)
        names = network.names
        addresses = {number: f"10.77.0.1{number}" for number in range(1, 5)}
        pods = {number: network.add_pod(address) for number, address in addresses.items()}
        certificates = (f"{host}={self.name(host)}" for host in HOSTS)
        self.must("raftcore", "certs", "init", self.folder / "tls", *certificates)

        def publish(shift: int) -> None:
            names.records = {f"{self.name(it)}.{DOMAIN}": addresses[it + shift] for it in HOSTS}

        # At the first start, DNS has no records for the pods. So the liveness probe passes, but the
        # readiness probe fails.
        for host in HOSTS:
            self.start(host, pods[host])
        wait_until(
            "lookups", lambda: {f"{self.name(it)}.{DOMAIN}" for it in (2, 3)} <= names.unknown
        )
        self.wait_for_probe("livenessProbe")
        self.assertEqual(self.probe(1, self.container["readinessProbe"]), REFUSED)
        # Publish the pods' DNS names, and make each lookup take longer than an election timeout.
        names.delay = 1.2
        publish(0)
        _, founding = scripts("Kubernetes")
        self.replicas = len(HOSTS)
        self.play_all(founding)
        fetch(f"{addresses[1]}:8100", "PUT", "/keys/a", "before")
        self.check_metrics([f"{addresses[host]}:8100" for host in HOSTS])

        # All pods are killed and restarted with new addresses. Two of the old addresses are reused,
        # each by a different member than before.
        names.delay = 0
        self.kill(*HOSTS)
        for host in HOSTS:
            self.start(host, pods[host + 1])
        wait_until("a wrong peer", lambda: "not valid for" in self.cluster.log())
        publish(1)
        self.wait_for_probe("readinessProbe")
        for host in HOSTS:
            self.assertEqual(fetch(f"{addresses[host + 1]}:8100", "GET", "/keys/a"), "before")

        # One pod is deleted and recreated at another address, while the other pods keep running.
        wait_until("preStop", lambda: self.probe(3, self.container["lifecycle"]["preStop"]) == 0)
        self.stop(3)
        fetch(f"{addresses[2]}:8100", "PUT", "/keys/a", "after")
        self.start(3, pods[1])
        names.records[f"{self.name(3)}.{DOMAIN}"] = addresses[1]
        self.wait_for_probe("readinessProbe")
        self.assertEqual(fetch(f"{addresses[1]}:8100", "GET", "/keys/a"), "after")

    def test_cli_tool_pod_manifest_is_valid_and_matches_the_stateful_set(self) -> None:
        for version in ("1.32", "1.37"):
            done = self.execute(
                "kubernetes-validate", "--strict", "-k", version, DEPLOY / "tool-pod.yml"
            )
            self.assertEqual((done.returncode, done.stdout.count(" passed ")), (0, 1), done)
        pod = yaml.safe_load((DEPLOY / "tool-pod.yml").read_text())["spec"]
        self.assertEqual(pod["securityContext"], self.set["template"]["spec"]["securityContext"])
        [container], [volume] = pod["containers"], pod["volumes"]
        self.assertEqual(container["image"], self.container["image"])
        self.assertIn(container["volumeMounts"][0], self.container["volumeMounts"])
        [claim] = self.set["volumeClaimTemplates"]
        name = f"{claim['metadata']['name']}-store-1"
        self.assertEqual(volume["persistentVolumeClaim"]["claimName"], name)

    def assert_all_vote_and_read(self, value: str) -> None:
        self.wait_for_probe("readinessProbe")
        for host in HOSTS:
            self.assertEqual(fetch(f"10.77.0.1{host}:8100", "GET", "/keys/a"), value)
        # Check that all members are voters: stop each member in turn, and write through another
        # one. All three writes can commit only if all three members vote.
        for host in HOSTS:
            self.stop_when_safe(host)
            fetch(f"10.77.0.1{host % 3 + 1}:8100", "PUT", "/keys/b", str(host))
            self.start(host, self.pods[host])

    def stop_when_safe(self, host: int) -> None:
        wait_until("preStop", lambda: self.probe(host, self.container["lifecycle"]["preStop"]) == 0)
        self.stop(host)

    def test_the_steps_of_the_guide_restore_a_backup(self) -> None:
        self.start_set()
        self.follow("Make a backup")
        fetch("10.77.0.11:8100", "PUT", "/keys/a", "after the backup")
        self.follow("Stop all hosts")
        self.follow("Restore a backup")
        self.assert_all_vote_and_read("before")

    def test_the_steps_of_the_guide_restore_a_backup_in_a_new_cluster(self) -> None:
        self.start_set()
        self.follow("Make a backup")
        self.stop(*HOSTS)
        for name in ("certs", "tls", *(f"data-{host}" for host in HOSTS)):
            shutil.rmtree(self.folder / name)
        installation, _ = scripts("Kubernetes")
        self.play_all(installation)
        # A store that is still starting has no handler for SIGTERM.
        self.wait_for_probe("livenessProbe")
        self.follow("Stop all hosts")
        self.follow("Restore a backup")
        self.assert_all_vote_and_read("before")

    def test_the_steps_of_the_guide_recover_a_lost_quorum(self) -> None:
        self.start_set()
        self.assertEqual(fetch("10.77.0.12:8100", "GET", "/keys/a"), "before")
        self.kill(1, 3)
        self.follow("Stop all hosts")
        self.follow("Recover a lost quorum")
        self.assert_all_vote_and_read("before")

    def test_the_pod_of_a_dead_node_moves_with_its_volume(self) -> None:
        self.start_set()
        self.power_off(3, has_local_volume=False)
        self.follow("Release the pod of a dead node", node="node-3")
        self.assertEqual(self.running(), list(HOSTS))
        self.assert_all_vote_and_read("before")

    def test_the_local_volume_of_a_dead_node_is_replaced_while_the_others_have_a_quorum(
        self,
    ) -> None:
        self.start_set()
        self.power_off(3, has_local_volume=True)
        self.follow("Release the pod of a dead node", node="node-3")
        fetch("10.77.0.11:8100", "PUT", "/keys/a", "meanwhile")
        self.follow("Replace a local volume")
        self.assert_all_vote_and_read("meanwhile")

    def test_two_dead_nodes_forbid_replacing_a_volume_and_do_not_block_the_recovery(self) -> None:
        self.start_set()
        self.assertEqual(fetch("10.77.0.12:8100", "GET", "/keys/a"), "before")
        self.power_off(1, 3, has_local_volume=True)
        checks = dict(re.findall(r"kubectl exec (\S+) -- (.*)", section("Replace a local volume")))
        self.assertEqual(list(checks), ["store-1", "store-2"], "one alone may rely on host 3")
        check = checks["store-2"]
        wait_until(check, lambda: self.probe(2, {"exec": {"command": check.split()}}) == REFUSED)
        for heading in ("Stop all hosts", "Recover a lost quorum"):
            self.assertIn("(#release-the-pod-of-a-dead-node)", section(heading))
        for node in ("node-1", "node-3"):
            self.follow("Release the pod of a dead node", node=node)
        self.follow("Stop all hosts")
        self.follow("Recover a lost quorum")
        self.assert_all_vote_and_read("before")

    def check_metrics(self, addresses: list[str]) -> None:
        """Checks that promtool accepts the metrics, and that every metric used by an alert is
        present."""
        texts = [fetch(address, "GET", "/metrics") for address in addresses]
        for text in texts:
            self.must("promtool", "check", "metrics", stdin=text)
        served = set(re.findall(r"(?m)^\w+", "".join(texts)))
        used = set(re.findall(r"raftcore_host_\w+", (DEPLOY / "alerts.yml").read_text()))
        self.assertEqual(used - served, set())
        [left] = re.findall(r'remaining_seconds{file="certificate"} (\d+)', texts[0])
        self.assertAlmostEqual(int(left) / 86400, 365, delta=1)
