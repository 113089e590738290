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
from typing import Any

import yaml  # type: ignore[import-untyped, import-not-found, unused-ignore]

from pods import DOMAIN, Network
from processes import request, wait_until
from support import REFUSED, ROOT, Case

DEPLOY = ROOT / "examples/deploy"
HOSTS = (1, 2, 3)


def fetch(address: str, method: str, path: str, body: str = "") -> str:
    status, text = request([address], method, path, body)
    assert status == 200, f"{method} {path} at {address}: {status} {text}"
    return text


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
    unit = (DEPLOY / "store.service").read_text()

    def test_systemd_accepts_the_unit(self) -> None:
        unit = self.folder / "store.service"
        unit.write_text(self.unit.replace("/usr/local/bin", str(ROOT / "target/debug")))
        done = self.execute("systemd-analyze", "verify", "--man=no", unit)
        # Also check the output, because systemd reports an unknown key only as a warning. Warnings
        # about the machine's own units are ignored.
        self.assertEqual(done.returncode, 0)
        self.assertNotIn(unit.name, done.stdout + done.stderr)

    def command(self, key: str, env: dict[str, str]) -> list[str]:
        [line] = re.findall(rf"(?m)^{key}=-?/usr/local/bin/(.*)", self.unit)
        return [Template(word).substitute(env) for word in shlex.split(line)]

    def environment(self, host: int) -> dict[str, str]:
        [fixed] = re.findall(r"(?m)^Environment=(.*)", self.unit)
        fixed = fixed.replace("/var/lib/store", f"{self.folder}/{host}")
        fixed = fixed.replace("/etc/store", str(self.folder))
        lines = re.findall(r"(?m)^\w+=.*", (DEPLOY / "store.env").read_text()) + fixed.split()
        return dict(it.split("=", 1) for it in lines) | {"STORE_ID": str(host)}

    def test_the_commands_of_the_systemd_unit_restart_a_member(self) -> None:
        network = Network(self)
        network.names.records = {f"db{host}.example.com": f"10.77.0.1{host}" for host in HOSTS}
        machines = {host: network.add_pod(f"10.77.0.1{host}") for host in HOSTS}
        names = (f"{host}=db{host}.example.com" for host in HOSTS)
        self.must("raftcore", "certs", "init", self.folder / "tls", *names)

        def words(host: int, key: str) -> list[str]:
            return machines[host] + self.command(key, self.environment(host))

        def start(host: int) -> None:
            self.cluster.start(host, *words(host, "ExecStart"), env=self.environment(host))

        def succeeds(host: int, key: str) -> None:
            wait_until(key, lambda: self.execute(*words(host, key)).returncode == 0)

        for host in HOSTS:
            start(host)
        succeeds(1, "ExecStartPost")
        succeeds(1, "ExecStop")
        self.assertEqual(self.cluster.stop(1, signal=signal.SIGTERM), [0])
        start(1)
        succeeds(1, "ExecStartPost")


class Kubernetes(Case):
    def setUp(self) -> None:
        super().setUp()
        objects = yaml.safe_load_all((DEPLOY / "kubernetes.yml").read_text())
        self.objects = {(it["kind"], it["metadata"]["name"]): it["spec"] for it in objects}
        self.set = self.objects["StatefulSet", "store"]
        [self.container] = self.set["template"]["spec"]["containers"]
        self.pods: dict[int, list[str]] = {}

    def test_the_manifest_follows_the_kubernetes_schemas(self) -> None:
        for version in ("1.32", "1.37"):
            done = self.execute(
                "kubernetes-validate", "--strict", "-k", version, DEPLOY / "kubernetes.yml"
            )
            self.assertEqual((done.returncode, done.stdout.count(" passed ")), (0, 4), done)
        labels = self.set["template"]["metadata"]["labels"]
        for spec in self.objects.values():
            self.assertEqual(spec["selector"].get("matchLabels", spec["selector"]), labels)
        self.assertTrue(
            self.objects["Service", self.set["serviceName"]]["publishNotReadyAddresses"]
        )
        first = self.set["ordinals"]["start"]
        self.assertEqual(tuple(range(first, first + self.set["replicas"])), HOSTS)

    def name(self, host: int) -> str:
        return f"store-{host}.{self.set['serviceName']}"

    def in_pod(self, host: int, text: str) -> str:
        """Expands the variables in a Kubernetes manifest value for one pod, and replaces volume
        paths with the test's folders."""
        volumes = {"data": self.folder / f"data-{host}", "tls": self.folder / "tls"}
        for mount in self.container["volumeMounts"]:
            if Path(text).is_relative_to(mount["mountPath"]):
                return str(volumes[mount["name"]] / Path(text).relative_to(mount["mountPath"]))
        return text.replace("$(STORE_ID)", str(host))

    def start(self, host: int, inside: list[str]) -> None:
        variables = {it["name"]: it.get("value", str(host)) for it in self.container["env"]}
        env = {name: self.in_pod(host, it) for name, it in variables.items()}
        command = [self.in_pod(host, word) for word in self.container["command"]]
        self.pods[host] = inside
        self.cluster.start(host, *inside, *command, env=env)

    def probe(self, host: int, handler: Any) -> int:
        command = [self.in_pod(host, word) for word in handler["exec"]["command"]]
        return self.execute(*self.pods[host], *command).returncode

    def wait_for_probe(self, name: str) -> None:
        handler = self.container[name]
        wait_until(name, lambda: all(self.probe(host, handler) == 0 for host in HOSTS))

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
        self.wait_for_probe("readinessProbe")
        fetch(f"{addresses[1]}:8100", "PUT", "/keys/a", "before")
        self.check_metrics([f"{addresses[host]}:8100" for host in HOSTS])

        # All pods are killed and restarted with new addresses. Two of the old addresses are reused,
        # each by a different member than before.
        names.delay = 0
        self.cluster.kill(*HOSTS)
        for host in HOSTS:
            self.start(host, pods[host + 1])
        wait_until("a wrong peer", lambda: "not valid for" in self.cluster.log())
        publish(1)
        self.wait_for_probe("readinessProbe")
        for host in HOSTS:
            self.assertEqual(fetch(f"{addresses[host + 1]}:8100", "GET", "/keys/a"), "before")

        # One pod is deleted and recreated at another address, while the other pods keep running.
        wait_until("preStop", lambda: self.probe(3, self.container["lifecycle"]["preStop"]) == 0)
        self.assertEqual(self.cluster.stop(3, signal=signal.SIGTERM), [0])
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

    def start_set(self) -> None:
        """Starts all members, and writes the value "before"."""
        network = Network(self)
        for host in HOSTS:
            self.pods[host] = network.add_pod(f"10.77.0.1{host}")
            network.names.records[f"{self.name(host)}.{DOMAIN}"] = f"10.77.0.1{host}"
        certificates = (f"{host}={self.name(host)}" for host in HOSTS)
        self.must("raftcore", "certs", "init", self.folder / "tls", *certificates)
        self.play("kubectl scale statefulset store --replicas=3")
        self.wait_for_probe("readinessProbe")
        fetch("10.77.0.11:8100", "PUT", "/keys/a", "before")

    def follow(self, heading: str) -> None:
        """Runs the commands under a heading of the guide's deployment page."""
        page = (ROOT / "docs/src/deployment.md").read_text().replace("\\\n", "")
        section = page.split(f"\n### {heading}\n")[1].split("\n#")[0]
        for block in re.findall(r"(?s)```sh\n(.*?)```", section):
            for line in block.splitlines():
                self.play(line)

    def play(self, line: str) -> None:
        """Stands in for kubectl: pods are processes, and volumes are folders."""
        match line.split():
            case ["kubectl", "scale", "statefulset", "store", "--replicas=0"]:
                running = (host for host in HOSTS if host in self.cluster.running)
                self.cluster.stop(*running, signal=signal.SIGTERM)
            case ["kubectl", "scale", "statefulset", "store", "--replicas=3"]:
                for host in HOSTS:
                    self.start(host, self.pods[host])
            case ["kubectl", "delete", "pvc", *claims]:
                for claim in claims:
                    shutil.rmtree(self.folder / claim.replace("data-store-", "data-"))
            case ["kubectl", "rollout", "status", "statefulset", "store"]:
                self.wait_for_probe("readinessProbe")
            case ["kubectl", "exec", *words]:
                *flags, pod = words[: words.index("--")]
                host = int(pod.split("-")[1])
                command = [self.in_pod(host, it) for it in words[words.index("--") + 1 :]]
                self.assertEqual(host in self.cluster.running, not pod.endswith("-tool"), line)
                if host in self.cluster.running:
                    probe = self.container["readinessProbe"]
                    wait_until("readiness", lambda: self.probe(host, probe) == 0)
                    command = self.pods[host] + command
                # On a terminal the operator would confirm the prompt, so pass --yes instead.
                self.shell(" ".join(command + ["--yes"] * ("-it" in flags)))
            case ["raftcore", *_]:
                self.shell(line)
            case _:
                self.assertRegex(line, r"kubectl (apply|wait|delete pod) ")

    def shell(self, line: str) -> None:
        self.must("sh", "-c", f"cd {self.folder} && {line}")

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
        self.cluster.stop(host, signal=signal.SIGTERM)

    def test_the_steps_of_the_guide_restore_a_backup(self) -> None:
        self.start_set()
        self.follow("Make a backup")
        fetch("10.77.0.11:8100", "PUT", "/keys/a", "after the backup")
        self.follow("Stop all hosts")
        self.follow("Restore a backup")
        self.assert_all_vote_and_read("before")

    def test_the_steps_of_the_guide_recover_a_lost_quorum(self) -> None:
        self.start_set()
        self.assertEqual(fetch("10.77.0.12:8100", "GET", "/keys/a"), "before")
        self.cluster.kill(1, 3)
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
