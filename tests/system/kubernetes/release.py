"""A release of the chart. Its name is kv, and its namespace enforces the strictest pod security."""
import base64
from typing import Any

from machine import DEPLOY, Machine, Namespace

CHART = str(DEPLOY / "kubernetes")
SELECTOR = "app.kubernetes.io/instance=kv"


class Release(Namespace):
    def __init__(self, machine: Machine, name: str) -> None:
        super().__init__(machine, name, "restricted")
        self.values: dict[str, Any] = {
            "replicas": 3, "observers": 0, "storage": {"data": {"class": "ssd"}, "cold": {"class": "hdd"}},
            "resources": {"requests": {"memory": "256Mi"}}}

    def helm(self, *arguments: str, **changes: Any) -> str:
        self.values.update(changes)
        return self.machine.run("helm", *arguments, "kv", CHART, f"--namespace={self.name}",
                                "--values", self.machine.write("values.json", self.values))

    def deploy(self, **changes: Any) -> None:
        self.helm("upgrade", "--install", "--wait", **changes)
        self.settle()

    def settle(self) -> None:
        """Waits until exactly the wanted pods exist, are ready, and are the members."""
        wanted = {f"kv-{number}": "voter" for number in range(self.values["replicas"])}
        wanted |= {f"kv-observer-{number}": "observer" for number in range(self.values["observers"])}
        self.machine.wait(f"the pods {list(wanted)} are ready",
                          lambda: self.pods().keys() == wanted.keys() and all(map(self.is_ready, wanted)))
        self.machine.wait(f"the members are {wanted}", lambda: self.members("kv-0") == wanted, 30)

    def uninstall(self) -> None:
        self.machine.run("helm", "uninstall", "kv", f"--namespace={self.name}")
        self.machine.wait("the pods end", lambda: not self.pods())

    def pods(self) -> dict[str, str]:
        """The id of each pod's container. It changes with any restart."""
        return {pod["metadata"]["name"]: pod["status"].get("containerStatuses", [{}])[0].get("containerID")
                for pod in self.ask("GET", f"pods?labelSelector={SELECTOR}")["items"]}

    def tierkv(self, *arguments: str) -> str:
        return self.kubectl("exec", "kv-0", "--", "tierkv", "--timeout=30s", *arguments).strip()

    def secret(self, name: str) -> dict[str, str]:
        files = self.ask("GET", f"secrets/{name}")["data"]
        return {file: base64.b64decode(text).decode() for file, text in files.items()}
