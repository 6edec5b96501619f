"""The life of one release, by the commands of docs/operating/kubernetes.md. A client writes all the time."""
import json
from typing import Any

from harness import Refused, expect
from cluster import Cluster, Namespace
from release import SELECTOR, Release
from writer import Writer

BACKUPS = {"persistentVolumeClaim": {"claimName": "backups"}}


class Lifecycle:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.release = Release(cluster, "store")
        self.writer = Writer(self.release)

    def status(self, pod: str) -> Any:
        return self.cluster.wait(f"{pod} answers",
                                 lambda: self.release.request(f"{pod}.kv-nodes", "GET", "/status"))

    def install(self) -> None:
        self.release.deploy()
        expect("RBAC", json.loads(self.release.tierkv("auth", "--json"))["enabled"], True)
        self.writer.check("installation")
        metrics = self.cluster.run("curl", "-fsS", "kv-0.kv-nodes.store.svc.cluster.local:8093/metrics")
        expect("metrics without an identity", "tierkv_raft_leader" in metrics, True)

    def use_from_another_namespace(self) -> None:
        def put(name: str, *flags: str) -> Any:
            shop.create("pods", name, spec={
                "restartPolicy": "Never", "volumes": [{"name": "kv", "secret": {"secretName": "kv"}}],
                "containers": [{"name": "client", "image": self.cluster.image,
                                "volumeMounts": [{"name": "kv", "mountPath": "/kv"}],
                                "command": ["tierkv", "-e", "https://kv.store.svc:8091",
                                            "--authority=/kv/ca.crt", *flags, "put", "shop/by", name]}]})
            return self.cluster.wait(f"{name} ends", lambda: [
                each["state"]["terminated"]["exitCode"]
                for each in shop.ask("GET", f"pods/{name}")["status"].get("containerStatuses", [])
                if "terminated" in each["state"]])[0]

        tierkv = self.release.tierkv
        tierkv("role", "add", "shop")
        tierkv("role", "grant", "shop", "read,write,watch", "--prefix", "shop/")
        tierkv("user", "add", "shop", "--role", "shop", "--no-password")
        shop = Namespace(self.cluster, "shop")
        shop.add()
        shop.create("secrets", "kv", stringData={
            "token": json.loads(tierkv("user", "token", "shop", "--json"))["token"],
            "ca.crt": self.release.secret("kv-admin")["ca.crt"]})
        expect("exit code with a token", put("user", "--token-file=/kv/token"), 0)
        expect("exit code without one", put("stranger"), 4)
        expect("the key", tierkv("get", "shop/by"), "user")
        self.writer.check("a client in another namespace")
        shop.remove()

    def upgrade(self) -> None:
        pods, certificate = self.release.pods(), self.release.secret("kv-node")
        self.cluster.tag(self.cluster.image, "localhost/tierkv:next")
        self.release.deploy(image={"tag": "next"}, settings={
            "buffers-bytes-max": 100_000_000, "keep_warm": ["a/", "b/"], "curve": False, "policy": "sieve"})
        expect("pods that did not restart", pods.items() & self.release.pods().items(), set())
        expect("the certificate stays", self.release.secret("kv-node") == certificate, True)
        self.writer.check("rolling upgrade")
        metrics = self.release.request("kv", "GET", "/metrics").splitlines()
        expect("the new setting", b"tierkv_buffers_limit_bytes 100000000" in metrics, True)

    def renew(self) -> None:
        self.release.kubectl("delete", "secret", "kv-admin")
        self.release.deploy(tls={"extraHosts": ["kv.example"]})
        authority = self.cluster.write("authority.pem", self.release.secret("kv-admin")["ca.crt"])
        self.cluster.wait("the new name is valid", lambda: self.cluster.attempt(
            "curl", "-f", "--cacert", authority, "--connect-to", "::kv.store.svc.cluster.local:",
            "https://kv.example:2379/version").returncode == 0)
        self.writer.check("new certificates")

    def scale(self, replicas: int, observers: int) -> None:
        before = self.release.pods()
        self.release.deploy(replicas=replicas, observers=observers)
        after = self.release.pods()
        expect("restarted pods", [pod for pod in before if pod in after and before[pod] != after[pod]], [])
        self.writer.check(f"{replicas} voters and {observers} observers")
        if observers:
            expect("an observer's read",
                   self.release.request("kv-observer", "GET", "/key/shop/by?level=stale"),
                   {"shop/by": "user"})

    def evict(self) -> None:
        def status_of_eviction(pod: str) -> int:
            try:
                self.release.create(f"pods/{pod}/eviction", pod, apiVersion="policy/v1", kind="Eviction")
            except Refused as refusal:
                return refusal.status
            return 201

        expect("two evictions", [status_of_eviction("kv-1"), status_of_eviction("kv-2")], [201, 429])
        self.release.settle()
        self.writer.check("eviction")

    def lose(self, pod: str, *volumes: str) -> None:
        before = self.status(pod)
        if before["role"] != "leader":
            self.release.tierkv("members", "transfer", pod)
        self.release.replace(*(f"pvc/{volume}-{pod}" for volume in volumes), f"pod/{pod}")
        self.release.settle()
        expect("its data is new", self.status(pod)["incarnation"] != before["incarnation"], True)
        self.writer.check(f"the leader {pod} loses {' and '.join(volumes)}")

    def back_up(self) -> None:
        self.release.add_claim("backups", "backups")
        self.release.tierkv("put", "shop/price", "an earlier price")
        self.release.tierkv("put", "shop/price", "the last price")
        self.backed_up = len(self.writer.acknowledged)
        self.release.deploy(backup={"schedule": "* * * * *", "volume": BACKUPS})
        job = self.cluster.wait("a scheduled backup", lambda: self.release.ask(
            "GET", "pods?fieldSelector=status.phase=Succeeded")["items"])[0]["metadata"]["name"]
        self.backup = self.release.kubectl("logs", job).strip().rpartition("/")[2]
        self.release.deploy(backup={"volume": BACKUPS})
        self.release.tierkv("put", "shop/by", "somebody after the backup")
        self.writer.check("scheduled backup")

    def reinstall(self) -> None:
        self.release.uninstall()
        self.release.deploy()
        self.writer.check("installation on the kept claims", was_down=True)

    def lose_the_majority(self) -> None:
        self.release.replace(*(f"{kind}kv-{number}" for kind in ("pvc/data-", "pvc/cold-", "pod/")
                               for number in range(2)))
        expect("a new pod leads", "leader" in [self.status(pod)["role"] for pod in ("kv-0", "kv-1")], False)
        tierkv = "kubectl -n store exec -i kv-2 -- tierkv -e localhost:8091"
        self.cluster.run("sh", "-ec", f"{tierkv} backup --stale - >saved; {tierkv} backup --check - <saved")
        self.cluster.say("the last voter gives a backup")

    def found_no_second_cluster(self) -> None:
        """Only the claims of the pods that scaling has removed are left."""
        self.release.uninstall()
        self.release.kubectl("delete", "pvc", *(f"{volume}-kv-{number}" for volume in ("data", "cold")
                                                for number in range(3)))
        self.release.helm("install", "--no-hooks")
        for pod in self.cluster.wait("three pods", lambda: len(pods := self.release.pods()) == 3 and pods):
            self.status(pod)

        def waits() -> int:
            return int(self.release.ask("GET", "pods/kv-0/log").count(b"that they are empty: kv-observer"))

        earlier = waits()
        self.cluster.wait("kv-0 still waits, though all three answer", lambda: waits() > earlier)
        expect("kv-0 is ready", self.release.is_ready("kv-0"), False)
        self.cluster.say("no second cluster beside kept claims")

    def restore(self) -> None:
        self.release.uninstall()
        self.release.kubectl("delete", "pvc", "--selector", SELECTOR)
        self.writer.given_up = set(self.writer.acknowledged[self.backed_up:])
        self.release.deploy(restore={"file": self.backup})
        expect("the key", self.release.tierkv("get", "shop/by"), "user")
        history = self.release.tierkv("history", "shop/price")
        expect(f"the earlier version in {history}", "an earlier price" in history, True)
        self.writer.check("restore", was_down=True)
        self.release.deploy(restore={"file": ""})
        self.writer.check("upgrade that ends the restore")


def run(cluster: Cluster) -> None:
    life = Lifecycle(cluster)
    life.install()
    life.use_from_another_namespace()
    life.upgrade()
    life.renew()
    life.scale(5, 0)
    life.scale(3, 2)
    life.scale(5, 0)  # On the claims of the first time
    life.scale(3, 0)
    life.evict()
    life.lose("kv-0", "data", "cold")
    life.lose("kv-1", "data")
    life.lose("kv-2", "cold")
    life.back_up()
    life.reinstall()
    life.lose_the_majority()
    life.found_no_second_cluster()
    life.restore()
    life.writer.stopping.set()
    life.release.remove()
