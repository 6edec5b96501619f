"""A release of the chart. Its name is kv, and its namespace enforces the strictest pod security."""
import base64
import http.client
import ssl
from contextlib import closing
from functools import cached_property
from pathlib import Path
from typing import Any

from cluster import DEPLOY, Cluster, Namespace
from harness import exchange, expect
from machine import Machine

CHART = str(DEPLOY / "kubernetes")
SELECTOR = "app.kubernetes.io/instance=kv"


class Release(Namespace):
    def __init__(self, cluster: Cluster, name: str) -> None:
        super().__init__(cluster, name)
        self.add("restricted")
        self.chart = CHART
        self.values: dict[str, Any] = {
            "replicas": 3, "observers": 0, "storage": {"data": {"class": "ssd"}, "cold": {"class": "hdd"}},
            "resources": {"requests": {"memory": "256Mi"}}, "shareMachines": True}

    def helm_command(self, arguments: tuple[str, ...], values: dict[str, Any]) -> tuple[str, ...]:
        return ("helm", *arguments, "kv", self.chart, f"--namespace={self.name}",
                "--values", self.cluster.write(f"{self.name}.json", values))

    def helm(self, *arguments: str, **changes: Any) -> str:
        self.values.update(changes)
        return self.cluster.run(*self.helm_command(arguments, self.values))

    def deploy(self, *flags: str, **changes: Any) -> None:
        self.helm("upgrade", "--install", "--wait", *flags, **changes)
        self.settle()

    def refuses(self, *causes: str, **changes: Any) -> None:
        """Helm fails with these values, says why, and changes no StatefulSet."""
        def generations() -> str:
            return self.kubectl("get", "statefulsets", "--output=jsonpath={..metadata.generation}")

        before = generations()
        result = self.cluster.attempt(*self.helm_command(("upgrade", "--install"), self.values | changes))
        expect(f"exit code and missing causes of {result.stderr}",
               (result.returncode, [cause for cause in causes if cause not in result.stderr]), (1, []))
        expect("the StatefulSets", generations(), before)
        self.cluster.say(f"refused: {causes[0]}")

    def add_claim(self, name: str, kind: str) -> Path:
        """Returns the folder of its volume."""
        self.create("persistentvolumeclaims", name, spec={
            "storageClassName": kind, "accessModes": ["ReadWriteOnce"],
            "resources": {"requests": {"storage": "1Gi"}}})
        return self.folder_of(name)

    def folder_of(self, claim: str) -> Path:
        volume: str = self.cluster.wait(f"{claim} has a volume", lambda: self.ask(
            "GET", f"persistentvolumeclaims/{claim}")["spec"].get("volumeName"))
        return self.cluster.folder / "volumes" / volume

    def machine_of(self, pod: str) -> Machine:
        return self.cluster.machine(self.ask("GET", f"pods/{pod}")["spec"]["nodeName"])

    def signal(self, pod: str, name: str) -> None:
        container = self.pods()[pod].removeprefix("containerd://")
        self.machine_of(pod).run("ctr", "tasks", "kill", f"--signal={name}", container)

    def settle(self) -> None:
        """Waits until exactly the wanted pods exist, are ready, and are the members."""
        wanted = {f"kv-{number}": "voter" for number in range(self.values["replicas"])}
        wanted |= {f"kv-observer-{number}": "observer" for number in range(self.values["observers"])}
        self.cluster.wait(f"the pods {list(wanted)} are ready",
                          lambda: self.pods().keys() == wanted.keys() and all(map(self.is_ready, wanted)))
        self.cluster.wait(f"the members are {wanted}", lambda: self.members("kv-0") == wanted, 30)

    def replace(self, *objects: str) -> None:
        """Deletes pods and claims. kubectl could wait for ever, since their names return at once."""
        def identities() -> set[str]:
            return set(self.kubectl("get", "--ignore-not-found", "--output=jsonpath={..metadata.uid}",
                                    *objects).split())

        old = identities()
        self.kubectl("delete", "--wait=false", *objects)
        self.cluster.wait(f"{objects} are gone", lambda: not old & identities())

    def uninstall(self) -> None:
        self.cluster.run("helm", "uninstall", "kv", "--ignore-not-found", f"--namespace={self.name}")
        self.cluster.wait("the pods end", lambda: not self.pods())

    def pods(self) -> dict[str, str]:
        """The id of each pod's container. It changes with any restart."""
        return {pod["metadata"]["name"]: pod["status"].get("containerStatuses", [{}])[0].get("containerID")
                for pod in self.ask("GET", f"pods?labelSelector={SELECTOR}")["items"]}

    def tierkv(self, *arguments: str) -> str:
        return self.kubectl("exec", "kv-0", "--", "tierkv", "--timeout=30s", *arguments).strip()

    def secret(self, name: str) -> dict[str, str]:
        files = self.ask("GET", f"secrets/{name}")["data"]
        return {file: base64.b64decode(text).decode() for file, text in files.items()}

    @cached_property
    def tls(self) -> ssl.SSLContext:
        """The identity of root. It never reads the Secret again, so the chart must keep the CA."""
        files = self.secret("kv-admin")
        context = ssl.create_default_context(cadata=files["ca.crt"])
        context.load_cert_chain(self.cluster.write(f"{self.name}.pem", files["tls.crt"] + files["tls.key"]))
        return context

    def request(self, host: str, method: str, path: str, body: Any = None, timeout_s: float = 10) -> Any:
        """Asks a Service or a pod as root, and follows no redirect."""
        with closing(http.client.HTTPSConnection(f"{host}.{self.name}.svc.cluster.local", 8091,
                                                 context=self.tls, timeout=timeout_s)) as connection:
            return exchange(connection, method, path, body, {})
