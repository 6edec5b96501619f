"""Takes cache.go and Cache.java through loads amid writes, a failover and a compaction of the history.

After each step, both must have what the store has. TIERKV_SEED repeats the writes.
"""
import json
import os
import random
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any
from urllib.parse import quote

from harness import PATIENT, Cluster, Stage, expect, wait

GSON = "/usr/share/java/gson.jar"
TOKEN = "the-token-of-the-caches-in-this-test"
TENANTS = [*(f"t{i}" for i in range(40)), "ä &+%=?"]


class Cache:
    """An example's process. It answers a tenant's name with the settings."""

    def __init__(self, stage: Stage, name: str, command: list[str], environment: dict[str, str]) -> None:
        self.name = name
        with (stage.folder / f"{name}.log").open("wb") as log:
            self.process = stage.processes[name] = subprocess.Popen(
                command, cwd=stage.folder, env=stage.environment | environment, stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=log)

    def get(self, tenant: str) -> Any:
        assert self.process.stdin and self.process.stdout
        self.process.stdin.write(f"{tenant}\n".encode())
        self.process.stdin.flush()
        return json.loads(self.process.stdout.readline())


class Story:
    def __init__(self, stage: Stage, tierkv: str, tierkvd: str, examples: Path) -> None:
        self.stage, self.writes = stage, 0
        subprocess.run(["go", "build", "-o", stage.folder / "cache", examples / "cache.go"], check=True)
        stage.run("javac", "-cp", GSON, "-d", ".", str(examples / "Cache.java"))
        stage.run(tierkv, "certificates", "init")
        stage.run(tierkv, "certificates", "node", "node", "127.0.0.1")
        # The test itself asks without TLS, at the same ports.
        self.cluster = Cluster(stage, tierkvd, *PATIENT, "--history-age=5s", "--tls-clients=optional",
                               "--tls-peers=off", "--tls-certificate=certificates/node.pem",
                               "--tls-key=certificates/node.key", "--tls-authority=certificates/ca.pem")
        self.cluster.add_root()
        self.api("PUT", "/roles/app", {"grants": [{"prefix": "tenants/", "allow": ["read", "watch"]}]})
        self.api("PUT", "/users/app", {"roles": ["app"]})
        self.api("POST", "/users/app/tokens", {"secret": TOKEN})
        nodes = [self.cluster.leader(), *self.cluster.followers()]
        environment = {"TIERKV_ENDPOINTS": ",".join(node.address for node in nodes), "TIERKV_TOKEN": TOKEN,
                       "TIERKV_AUTHORITY": "certificates/ca.pem"}
        self.caches = [Cache(stage, "go", ["./cache"], environment),
                       Cache(stage, "java", ["java", "-cp", f"{GSON}:.", "Cache"], environment)]

    def api(self, method: str, path: str, body: Any = b"") -> Any:
        """Tries until a node answers."""
        def attempt() -> bytes:
            node = random.choice([node for node in self.cluster.nodes if not node.killed])
            status, content = node.request(method, path, body)
            assert status in (200, 503), f"{method} {path}: {status} {content!r}"
            return content if status == 200 else b""

        return json.loads(self.stage.wait(f"{method} {path}", attempt))

    def put(self, tenant: str, setting: str) -> None:
        self.writes += 1
        self.api("POST", "/key", {f"tenants/{tenant}/{setting}": f"ü {self.writes}"})

    def churn(self, chance: random.Random) -> None:
        for setting, value in ("empty", b""), ("%FF", b"binary key"), ("a", b"\xff"):
            self.api("PUT", f"/key/tenants/{quote(chance.choice(TENANTS))}/{setting}", value)
        for _ in range(60):
            tenant, setting = chance.choice(TENANTS), chance.choice(["a", "b", "c/d"])
            if chance.random() < 0.3:
                self.api("DELETE", quote(f"/key/tenants/{tenant}/{setting}"))
            else:
                self.put(tenant, setting)

    def compare(self, what: str, tenants: list[str]) -> None:
        stored: dict[str, dict[str, str]] = {tenant: {} for tenant in tenants}
        for row in self.api("GET", "/key?prefix=tenants/&limit=10000&level=consistent")["keys"]:
            if "key" in row and "value" in row:  # Both are UTF-8
                _, tenant, setting = row["key"].split("/", 2)
                stored.get(tenant, {})[setting] = row["value"]

        def differences() -> list[str]:
            return [f"{cache.name} has {cached!s:.200} for {tenant}, and not {stored[tenant]!s:.200}"
                    for cache in self.caches for tenant in tenants
                    if (cached := cache.get(tenant)) != stored[tenant]]

        wait(lambda: not differences(), lambda: "\n".join([what, *differences()]))
        self.stage.say(what)

    def load_amid_writes(self) -> None:
        """Each new tenant changes right after its load. Then the running poll returns a later revision."""
        first, *others = TENANTS
        self.api("POST", "/key", {f"tenants/{first}/{i}": "two pages" for i in range(1200)})
        self.compare("a large tenant is loaded", [first])
        self.put(first, "a")
        self.compare("it is followed", [first])
        for tenant in others:
            self.put(tenant, "before")
            for cache in self.caches:
                expect("the loaded settings", list(cache.get(tenant)), ["before"])
            self.put(tenant, "after")
            self.put(first, "a")
        self.compare("no change is lost between load and poll", TENANTS)

    def fail_over(self, chance: random.Random) -> None:
        self.cluster.leader().kill()
        self.churn(chance)
        self.compare("the caches have survived their node, the leader", TENANTS)
        self.cluster.heal()

    def compact(self, chance: random.Random) -> None:
        """The caches stand still until the history has dropped changes that they lack."""
        for cache in self.caches:
            cache.process.send_signal(signal.SIGSTOP)
        self.churn(chance)
        missed = self.api("POST", "/key", {"other": "1"})["revision"]
        self.churn(chance)
        for node in self.cluster.nodes:  # A node keeps the latest changes in memory, too
            node.kill()
        self.cluster.heal()

        def is_compacted() -> bool:
            self.put(TENANTS[0], "a")
            path = f"/watch?prefix=tenants/&after={missed}&wait=0s"
            return all(node.request("GET", path)[0] == 410 for node in self.cluster.nodes)

        self.stage.wait("the history is compacted", is_compacted)
        for cache in self.caches:
            cache.process.send_signal(signal.SIGCONT)
        self.compare("the caches have loaded again after a compaction", TENANTS)
        for name, response in ("go", "HTTP/2.0 410"), ("java", "HTTP_2 410"):
            assert response in "".join(self.stage.log(name)), f"{name} has not logged {response}"
        self.churn(chance)
        self.compare("they follow again", TENANTS)


def main() -> None:
    seed = int(os.environ.get("TIERKV_SEED", random.getrandbits(32)))
    print(f"TIERKV_SEED={seed}")
    chance = random.Random(seed)
    tierkv, tierkvd, examples = (os.path.abspath(path) for path in sys.argv[1:])
    with Stage("caches") as stage:
        story = Story(stage, tierkv, tierkvd, Path(examples))
        story.load_amid_writes()
        story.fail_over(chance)
        story.compact(chance)


if __name__ == "__main__":
    main()
