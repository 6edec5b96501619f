"""Two Vault servers in HA. Their storage has default settings, besides its address and etcd's ha_enabled."""
import os
from typing import Any

from harness import HOST, Stage, ask, expect
from store import ETCD_URLS, HTTP_PORTS, Store

PORTS = (8200, 8210)
# Vault encrypts each level of a path, so the key of this secret has more than 1,000 bytes.
DEEP = "payments/checkout/production/eu-central-1/" + "team/" * 8 + "postgres/credentials"


class Vaults:
    def __init__(self, stage: Stage, storage: str) -> None:
        self.stage = stage
        self.storage = storage
        self.secrets: dict[str, str] = {}
        self.launch(0)
        keys = ask(PORTS[0], "PUT", "/v1/sys/init", {"secret_shares": 1, "secret_threshold": 1})
        self.key, self.token = keys["keys"][0], keys["root_token"]
        self.unseal(0)
        self.active()
        self.start(1)

    def launch(self, number: int) -> None:
        address = f"{HOST}:{PORTS[number]}"
        config: dict[str, Any] = {"disable_mlock": True, "api_addr": f"http://{address}",
                                  "listener": {"tcp": {"address": address, "tls_disable": True}}}
        if self.storage == "etcd":
            config["storage"] = {"etcd": {"address": ETCD_URLS, "ha_enabled": "true"}}
        else:
            config["storage"] = {"consul": {"address": f"{HOST}:{HTTP_PORTS[number]}"}}
        self.stage.start(f"vault{number}", "vault", "server",
                         f"-config={self.stage.write(f'vault{number}.json', config)}")
        self.stage.wait("Vault listens", lambda: ask(PORTS[number], "GET", "/v1/sys/seal-status"))

    def unseal(self, number: int) -> None:
        expect("sealed", ask(PORTS[number], "PUT", "/v1/sys/unseal", {"key": self.key})["sealed"], False)

    def start(self, number: int) -> None:
        self.launch(number)
        self.unseal(number)

    def running(self) -> list[int]:
        return [number for number in (0, 1) if f"vault{number}" in self.stage.processes]

    def active(self) -> int:
        """Waits until exactly one is active, and all know it."""
        def agreed() -> list[int]:
            views = {number: ask(PORTS[number], "GET", "/v1/sys/leader") for number in self.running()}
            active = [number for number, view in views.items() if view["is_self"]]
            addresses = {view["leader_address"] for view in views.values()}
            return active if len(active) == len(addresses) == 1 else []

        return int(self.stage.wait("one Vault is active", agreed)[0])

    def ask(self, method: str, path: str, body: Any = None) -> Any:
        """Asks the standby, if there is one. It forwards."""
        active = self.active()
        number = next((number for number in self.running() if number != active), active)
        return ask(PORTS[number], method, f"/v1/{path}", body, {"X-Vault-Token": self.token})

    def put(self, path: str, n_bytes: int = 16) -> None:
        self.secrets[path] = os.urandom(n_bytes // 2).hex()
        self.stage.wait(f"Vault stores {path}", lambda: self.ask(
            "POST", f"secret/data/{path}", {"data": {"value": self.secrets[path]}}))

    def verify(self) -> None:
        for path, value in self.secrets.items():
            answer = self.stage.wait(f"Vault reads {path}", lambda: self.ask("GET", f"secret/data/{path}"))
            expect(path, answer["data"]["data"], {"value": value})
        listed = self.stage.wait("Vault lists", lambda: self.ask("LIST", "secret/metadata"))
        expect("the list", listed["data"]["keys"],
               sorted({"".join(path.partition("/")[:2]) for path in self.secrets}))
        if self.storage == "consul":
            self.stage.wait("the catalog names the active Vault", lambda: [PORTS[self.active()]] == [
                entry["Service"]["Port"]
                for entry in ask(HTTP_PORTS[2], "GET", "/v1/health/service/vault?passing&tag=active")])
        self.stage.say(f"vault{self.active()} is active, and has all {len(self.secrets)} secrets")


def run(stage: Stage, cluster: Store, storage: str) -> None:
    vaults = Vaults(stage, storage)
    vaults.ask("POST", "sys/mounts/secret", {"type": "kv", "options": {"version": "2"}})
    vaults.put("plain")
    vaults.put("large", 400 << 10)
    vaults.put(DEEP)
    vaults.verify()
    cluster.age()

    for number in (1, 2):
        cluster.kill_leader().start()
        vaults.put(f"after-failover-{number}")
        vaults.verify()

    # The standby has no cache: it reads all from the store.
    killed = vaults.active()
    stage.kill(f"vault{killed}")
    stage.say(f"killed vault{killed}")
    vaults.put("plain")
    vaults.verify()
    vaults.start(killed)

    cluster.backup()
    vaults.put("lost")
    del vaults.secrets["lost"]
    # Vault caches its storage, so it must start again after a restore.
    for number in (0, 1):
        stage.kill(f"vault{number}")
    cluster.restore()
    for number in (0, 1):
        vaults.start(number)
    vaults.verify()
    vaults.put(DEEP)
    vaults.verify()


def run_on_etcd(stage: Stage, cluster: Store) -> None:
    run(stage, cluster, "etcd")


def run_on_consul(stage: Stage, cluster: Store) -> None:
    run(stage, cluster, "consul")
