"""Stands in for Kubernetes, and runs the commands of the manifests in examples/deploy."""

import re
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped, import-not-found, unused-ignore]

from pods import DOMAIN, Network
from processes import request, wait_until
from support import ROOT, Case

DEPLOY = ROOT / "examples/deploy"
HOSTS = (1, 2, 3)
# The hosts that have a pod's network and a name, whether they run or not.
POSSIBLE_HOSTS = range(1, 9)


def fetch(address: str, method: str, path: str, body: str = "") -> str:
    status, text = request([address], method, path, body)
    assert status == 200, f"{method} {path} at {address}: {status} {text}"
    return text


def section(heading: str, page: str = "kubernetes.md") -> str:
    """Returns the text under a heading of the guide."""
    text = (ROOT / "docs/src" / page).read_text().replace("\\\n", "")
    return text.split(f"# {heading}\n")[1].split("\n#")[0]


def scripts(heading: str, page: str = "kubernetes.md") -> list[str]:
    """Returns the blocks of commands under a heading of the guide."""
    return re.findall(r"(?s)```sh\n(.*?)```", section(heading, page))


class StatefulSet(Case):
    sidecar_options: tuple[str, ...] = ()

    def setUp(self) -> None:
        super().setUp()
        # The operator's copies, which a test may edit and apply.
        for name in ("members.yml", "kubernetes.yml"):
            shutil.copy(DEPLOY / name, self.folder)
        self.config = yaml.safe_load((DEPLOY / "members.yml").read_text())
        objects = yaml.safe_load_all((DEPLOY / "kubernetes.yml").read_text())
        self.objects = {(it["kind"], it["metadata"]["name"]): it["spec"] for it in objects}
        self.set = self.objects["StatefulSet", "store"]
        [self.container] = self.set["template"]["spec"]["containers"]
        [self.sidecar] = self.set["template"]["spec"]["initContainers"]
        self.pods: dict[int, list[str]] = {}
        self.replicas = 0
        self.applied_list: str | None = None
        # The hosts whose pod is still on a dead node, and those whose claim is bound to one.
        self.terminating: set[int] = set()
        self.stranded: set[int] = set()
        for host in HOSTS:
            self.give_list(host, self.config["data"]["members"])

    def name(self, host: int) -> str:
        return f"store-{host}.{self.set['serviceName']}"

    def running(self) -> list[int]:
        return [host for host in self.pods if host in self.cluster.running]

    def give_list(self, host: int, text: str) -> None:
        """Updates the ConfigMap's volume in one pod."""
        volume = self.folder / f"config-{host}"
        volume.mkdir(exist_ok=True)
        (volume / "new").write_text(text)
        (volume / "new").replace(volume / "members")

    def in_pod(self, host: int, text: str, container: Any = None) -> str:
        """Expands the variables in a Kubernetes manifest value for one pod, and replaces volume
        paths with the test's folders."""
        volumes = {"data": f"data-{host}", "config": f"config-{host}", "tls": "tls"}
        for mount in (container or self.container)["volumeMounts"]:
            if Path(text).is_relative_to(mount["mountPath"]):
                inner = Path(text).relative_to(mount["mountPath"])
                return str(self.folder / volumes[mount["name"]] / inner)
        return text.replace("$(STORE_ID)", str(host))

    def start(self, host: int, inside: list[str]) -> None:
        """Starts a pod. As in a container, its sidecar is process 1, on a read-only volume."""
        self.pods[host] = inside
        volume = self.folder / f"data-{host}"
        volume.mkdir(exist_ok=True)
        contained = ["unshare", "--mount", "--pid", "--kill-child", "sh", "-c"]
        contained += ['mount --bind -o ro "$0" "$0" && exec "$@" >&2', str(volume)]
        command = [self.in_pod(host, word, self.sidecar) for word in self.sidecar["command"]]
        self.cluster.start(f"sidecar-{host}", *inside, *contained, *command, *self.sidecar_options)
        self.start_store(host)

    def start_store(self, host: int) -> None:
        variables = {it["name"]: it.get("value", str(host)) for it in self.container["env"]}
        env = {name: self.in_pod(host, it) for name, it in variables.items()}
        command = [self.in_pod(host, word) for word in self.container["command"]]
        self.cluster.start(host, *self.pods[host], *command, env=env)

    def stop(self, *hosts: int) -> None:
        self.cluster.kill(*(f"sidecar-{host}" for host in hosts))
        self.assertEqual(self.cluster.stop(*hosts, signal=signal.SIGTERM), [0] * len(hosts))

    def delete(self, *hosts: int) -> None:
        """Stops pods at the same time, each as soon as its preStop hook has succeeded."""

        def delete_one(host: int) -> None:
            self.assertEqual(self.probe(host, self.container["lifecycle"]["preStop"]), 0)
            # A store that has left may already have exited, with its failure code.
            [code] = self.cluster.stop(host, signal=signal.SIGTERM)
            self.assertTrue(code == 0 or "was removed" in self.cluster.log(host), code)
            self.cluster.kill(f"sidecar-{host}")

        with ThreadPoolExecutor(len(hosts)) as pool:
            list(pool.map(delete_one, hosts))

    def kill(self, *hosts: int) -> None:
        self.cluster.kill(*hosts, *(f"sidecar-{host}" for host in hosts))

    def power_off(self, *hosts: int, has_local_volume: bool) -> None:
        """Kills the nodes of these hosts. Host N runs on the node `node-N`."""
        self.kill(*hosts)
        self.terminating.update(hosts)
        self.stranded.update(hosts if has_local_volume else ())

    def probe(self, host: int, handler: Any) -> int:
        command = [self.in_pod(host, word) for word in handler["exec"]["command"]]
        return self.execute(*self.pods[host], *command).returncode

    def wait_for_probe(self, name: str) -> None:
        handler = self.container[name]
        wait_until(name, lambda: all(self.probe(host, handler) == 0 for host in self.running()))

    def add_pod_networks(self) -> None:
        network = Network(self)
        for host in POSSIBLE_HOSTS:
            self.pods[host] = network.add_pod(f"10.77.0.1{host}")
            network.names.records[f"{self.name(host)}.{DOMAIN}"] = f"10.77.0.1{host}"

    def start_set(self) -> None:
        """Installs the store in a network for more pods, and writes the value "before"."""
        self.add_pod_networks()
        self.follow("Kubernetes")
        fetch("10.77.0.11:8100", "PUT", "/keys/a", "before")

    def scale(self, replicas: int) -> None:
        self.stop(*(host for host in self.running() if host > replicas))
        self.replicas = replicas
        for host in range(1, replicas + 1):
            if host not in (*self.running(), *self.terminating, *self.stranded):
                self.start(host, self.pods[host])

    def apply(self, name: str) -> None:
        """Applies the operator's copy of a manifest. A new pod gets the applied list at once, and a
        running pod only with `deliver_list`."""
        for it in yaml.safe_load_all((self.folder / name).read_text()):
            if it["kind"] == "ConfigMap":
                self.applied_list = it["data"]["members"]
            elif it["kind"] == "StatefulSet":
                replicas = it["spec"]["replicas"]
                if surplus := [host for host in self.running() if host > replicas]:
                    self.delete(*surplus)
                self.deliver_list(*(host for host in self.pods if host not in self.running()))
                self.scale(replicas)

    def deliver_list(self, *hosts: int) -> None:
        assert self.applied_list, "no pod starts without its ConfigMap"
        for host in hosts:
            self.give_list(host, self.applied_list)

    def follow(self, heading: str, node: str = "") -> None:
        """Runs the commands under a heading of the guide's page on Kubernetes."""
        self.play_all("".join(scripts(heading)).replace("NODE", node))

    def play_all(self, script: str) -> None:
        for line in script.splitlines():
            self.play(line)

    def play(self, line: str) -> None:
        """Stands in for kubectl: pods are processes, and volumes are folders."""
        match line.split():
            case [
                "kubectl",
                "delete",
                "pod",
                "-l",
                "app=store",
                "--grace-period=5",
                "--wait=false",
            ]:
                self.stop(*self.running())
            case ["kubectl", "apply", "-f", "members.yml" | "kubernetes.yml" as name]:
                self.apply(name)
            case ["kubectl", "create", "secret", "generic", "store-tls", "--from-file=tls", *_]:
                pass  # The pods read that folder itself.
            case ["kubectl", "scale", "statefulset", "store", replicas]:
                self.assertEqual(self.running(), [], "their hooks could wait for ten minutes")
                self.scale(int(replicas.removeprefix("--replicas=")))
            case ["kubectl", "wait", "--for=delete", "pod", "-l", "app=store", _]:
                self.assertEqual(self.terminating, set(), "the pods of dead nodes stay")
            case ["kubectl", "taint", "nodes", node, taint]:
                self.assertRegex(taint, r"^node\.kubernetes\.io/out-of-service=\w+:NoExecute$")
                self.terminating.remove(int(node.removeprefix("node-")))
                self.scale(self.replicas)
            case ["kubectl", "delete", "pvc", *words]:
                for claim in (it for it in words if it != "--wait=false"):
                    self.delete_claim(int(claim.removeprefix("data-store-")))
            case ["kubectl", "delete", "pod", pod] if not pod.endswith("-tool"):
                self.assertNotIn(int(pod.removeprefix("store-")), self.running())
                self.scale(self.replicas)
            case ["kubectl", "rollout", "status", "statefulset", "store"]:
                self.assertEqual(len(self.running()), self.replicas, "a pod cannot start")
                self.wait_for_probe("readinessProbe")
            case ["kubectl", "exec", *words]:
                *flags, pod = words[: words.index("--")]
                host = int(pod.split("-")[1])
                command = [self.in_pod(host, it) for it in words[words.index("--") + 1 :]]
                self.assertEqual(host in self.cluster.running, not pod.endswith("-tool"), line)
                if host in self.cluster.running:
                    probe = self.container["readinessProbe"]
                    if "found" not in command:
                        wait_until("readiness", lambda: self.probe(host, probe) == 0)
                    command = self.pods[host] + command
                # On a terminal the operator would confirm the prompt, so pass --yes instead.
                self.shell(" ".join(command + ["--yes"] * ("-it" in flags)))
            case ["until", "kubectl", "exec", pod, "--", *words]:
                host = int(pod.removeprefix("store-"))
                command = [self.in_pod(host, it) for it in words]
                self.shell(" ".join(["until", *self.pods[host], *command]))
            case ["raftcore" | "mkdir" | "cp", *_]:
                self.shell(line)
            case _:
                self.assertRegex(line, r"kubectl (apply|wait|delete pod) ")

    def delete_claim(self, host: int) -> None:
        self.assertNotIn(host, (*self.running(), *self.terminating), "a pod holds the claim")
        shutil.rmtree(self.folder / f"data-{host}")
        self.stranded.discard(host)

    def shell(self, line: str) -> None:
        self.must("sh", "-c", f"cd {self.folder} && {line}")
