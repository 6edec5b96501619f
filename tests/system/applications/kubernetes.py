"""A Kubernetes control plane. It has one node without a kubelet, so pods are scheduled but do not run."""
import base64
import http.client
import json
import os
import re
import ssl
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any

from harness import HOST, Stage, ask, exchange, expect
from store import ETCD_PORTS, ETCD_URLS, Store

PORT = 6443
COMPONENTS = ("kube-scheduler", "kube-controller-manager", "kube-apiserver")
CORE = "/api/v1/namespaces/default"
MAPS = f"{CORE}/configmaps"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
OBJECTS = 5000
PROCESSOR_SHARE_MAX = 0.3
# The API server repeats a broken watch of its store for 30 s. A change must arrive well before that.
EVENT_S_MAX = 20


class ApiServer:
    def __init__(self, stage: Stage) -> None:
        self.stage = stage
        self.token = os.urandom(16).hex()
        self.own = threading.local()
        stage.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=kubernetes",
                  "-addext", f"subjectAltName=IP:{HOST}", "-keyout", "key.pem", "-out", "certificate.pem")
        self.tls = ssl.create_default_context(cafile=stage.folder / "certificate.pem")
        stage.write("tokens.csv", f"{self.token},admin,admin,system:masters\n")
        stage.write("kubeconfig", {
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{HOST}:{PORT}",
                                                      "certificate-authority": "certificate.pem"}}],
            "users": [{"name": "admin", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]})
        # It refuses to advertise loopback. The address is only stored, under a lease.
        stage.start("kube-apiserver", "kube-apiserver", f"--etcd-servers={ETCD_URLS}",
                    f"--bind-address={HOST}", f"--secure-port={PORT}", "--advertise-address=192.0.2.1",
                    "--tls-cert-file=certificate.pem", "--tls-private-key-file=key.pem",
                    "--token-auth-file=tokens.csv", "--authorization-mode=RBAC",
                    "--service-cluster-ip-range=10.96.0.0/16", "--service-account-issuer=https://test",
                    "--service-account-key-file=key.pem", "--service-account-signing-key-file=key.pem")
        stage.wait("the API server is ready", lambda: self.ask("GET", "/readyz"))

    def connect(self, timeout_s: float | None) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(HOST, PORT, context=self.tls, timeout=timeout_s)

    def ask(self, method: str, path: str, body: Any = None) -> Any:
        # Each thread has a connection. The API server closes one that is idle for 90 s.
        if time.monotonic() > getattr(self.own, "until", 0):
            self.own.connection = self.connect(90)
        self.own.until = time.monotonic() + 30
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        return exchange(self.own.connection, method, path, body,
                        {"Authorization": f"Bearer {self.token}", "Content-Type": kind})

    def names(self, path: str) -> list[str]:
        """Lists in pages."""
        page = self.ask("GET", f"{path}?limit=500")
        items = page["items"]
        while token := page["metadata"].get("continue"):
            page = self.ask("GET", f"{path}?limit=500&continue={token}")
            items += page["items"]
        return [item["metadata"]["name"] for item in items]

    def metric(self, pattern: str) -> float:
        """The sum of all series whose name and labels match."""
        lines = self.ask("GET", "/metrics").decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if re.match(pattern, line))


class ControlPlane(ApiServer):
    def __init__(self, stage: Stage) -> None:
        super().__init__(stage)
        stage.start("kube-controller-manager", "kube-controller-manager", "--kubeconfig=kubeconfig",
                    "--secure-port=0", "--flex-volume-plugin-dir=volumes",
                    "--controllers=*,-node-lifecycle-controller")  # It would evict from the node
        stage.start("kube-scheduler", "kube-scheduler", "--kubeconfig=kubeconfig", "--secure-port=0")
        stage.wait("the controllers work", lambda: self.ask("GET", f"{CORE}/serviceaccounts/default"))
        stage.say("the control plane is ready")


class Watch:
    """One request for the changes of the ConfigMaps with a label. It is never repeated."""

    def __init__(self, plane: ControlPlane) -> None:
        self.stage = plane.stage
        self.events: list[tuple[str, str]] = []
        path = f"{MAPS}?labelSelector=test"
        version = plane.ask("GET", path)["metadata"]["resourceVersion"]
        connection = plane.connect(None)
        connection.request("GET", f"{path}&watch=1&resourceVersion={version}",
                           headers={"Authorization": f"Bearer {plane.token}"})
        threading.Thread(target=self.read, args=[connection.getresponse()], daemon=True).start()

    def read(self, answer: http.client.HTTPResponse) -> None:
        with suppress(OSError, http.client.HTTPException):
            for event in map(json.loads, answer):
                self.events.append((event["type"], event["object"]["metadata"].get("name", "")))

    def expect(self, *events: tuple[str, str]) -> None:
        """Exactly these come next, in any order."""
        self.stage.wait(f"the watch tells {len(events)} changes, such as {events[0]}",
                        lambda: len(self.events) >= len(events), EVENT_S_MAX)
        expect("events", sorted(self.events), sorted(events))
        self.events.clear()


def config_map(name: str) -> dict[str, Any]:
    return {"metadata": {"name": name, "labels": {"test": ""}}, "data": {"text": os.urandom(1024).hex()}}


def kubeadm_accepts_the_version(stage: Stage) -> None:
    """All other checks are about the host. Without PATH, kubeadm runs none of the host's programs."""
    version = stage.run("kubeadm", "version", "-o", "short").strip()
    head = {"apiVersion": "kubeadm.k8s.io/v1beta4"}
    stage.write("kubeadm.yaml", "\n---\n".join(json.dumps(head | part) for part in (
        {"kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": "192.0.2.1"},
         "nodeRegistration": {"name": "node", "criSocket": f"unix://{stage.folder}/no-runtime"}},
        {"kind": "ClusterConfiguration", "kubernetesVersion": version,
         "etcd": {"external": {"endpoints": ETCD_URLS.split(",")}}})))
    output = stage.run("env", "PATH=", f"KUBEADM_INIT_DRYRUN_DIR={stage.folder}",
                       str(stage.programs / "kubeadm"), "init", "phase", "preflight", "--dry-run", "-v=1",
                       "--config=kubeadm.yaml", "--ignore-preflight-errors=all")
    expect("kubeadm checks etcd", "validating the external etcd version" in output, True)
    expect("kubeadm's objections", re.findall(".*ExternalEtcd.*", output), [])
    stage.say(f"kubeadm {version} accepts the version")


def deploy(plane: ControlPlane) -> None:
    room = {"cpu": "8", "memory": "8Gi", "pods": "100"}
    plane.ask("POST", "/api/v1/nodes",
              {"metadata": {"name": "node"}, "status": {"capacity": room, "allocatable": room}})
    plane.ask("PATCH", "/api/v1/nodes/node", {"spec": {"taints": None}})
    pod = {"metadata": {"labels": {"app": "web"}},
           "spec": {"terminationGracePeriodSeconds": 0, "containers": [{"name": "web", "image": "web"}]}}
    plane.ask("POST", DEPLOYMENTS, {"metadata": {"name": "web"}, "spec": {
        "replicas": 0, "selector": {"matchLabels": {"app": "web"}}, "template": pod}})


def expect_pods(plane: ControlPlane, n: int) -> None:
    plane.stage.wait(f"{n} pods are scheduled", lambda: ["node"] * n == [
        pod["spec"].get("nodeName") for pod in plane.ask("GET", f"{CORE}/pods")["items"]])


def scale(plane: ControlPlane, n: int) -> None:
    plane.stage.wait("the deployment is scaled",
                     lambda: plane.ask("PATCH", f"{DEPLOYMENTS}/web", {"spec": {"replicas": n}}))
    expect_pods(plane, n)
    plane.stage.say(f"the controllers and the scheduler made {n} pods")


def lists_come_from_the_cache(plane: ControlPlane) -> None:
    """The API server does so from etcd 3.5.13 on. It then asks its watches for their progress."""
    served = r'apiserver_watch_cache_consistent_read_total\{fallback="false".*"secrets",success="true"'
    before = plane.metric(served)
    for number in range(5):
        plane.ask("PATCH", f"{CORE}/serviceaccounts/default", {"metadata": {"labels": {"n": str(number)}}})
        plane.ask("GET", f"{CORE}/secrets?labelSelector=none")
    expect("consistent lists from the cache", plane.metric(served) - before, 5)
    plane.stage.say("consistent lists come from the watch cache")


def old_objects_change(plane: ControlPlane, watch: Watch, number: int) -> None:
    plane.ask("PATCH", f"{MAPS}/changed-{number}", {"data": {"text": "new"}})
    plane.ask("DELETE", f"{MAPS}/deleted-{number}")
    watch.expect(("MODIFIED", f"changed-{number}"), ("DELETED", f"deleted-{number}"))
    plane.stage.say("a watch tells the changes of old objects")


def run(stage: Stage, cluster: Store) -> None:
    kubeadm_accepts_the_version(stage)
    plane = ControlPlane(stage)
    for number in range(4):
        for kind in ("changed", "deleted"):
            plane.ask("POST", MAPS, config_map(f"{kind}-{number}"))
    largest = {"all": base64.b64encode(os.urandom(1 << 20)).decode()}
    plane.ask("POST", f"{CORE}/secrets", {"metadata": {"name": "largest"}, "data": largest})
    lists_come_from_the_cache(plane)
    deploy(plane)
    scale(plane, 3)
    watch = Watch(plane)
    cluster.age()
    old_objects_change(plane, watch, 0)

    for number in (1, 2):
        node = cluster.kill_leader()
        scale(plane, 3 + number)
        old_objects_change(plane, watch, number)
        node.start()

    saved = plane.names(MAPS)
    cluster.backup()
    plane.ask("POST", MAPS, config_map("lost"))
    cluster.restore()
    stage.wait("the cache shows the backup", lambda: saved == [
        item["metadata"]["name"] for item in plane.ask("GET", f"{MAPS}?resourceVersion=0")["items"]])
    expect("the list", plane.names(MAPS), saved)
    expect("the largest secret", plane.ask("GET", f"{CORE}/secrets/largest")["data"], largest)
    old_objects_change(plane, Watch(plane), 3)
    scale(plane, 2)
    plane.ask("DELETE", f"{DEPLOYMENTS}/web")
    expect_pods(plane, 0)
    stage.say("the garbage collector removed the pods")
    expect("events without prev_kv", [line for line in stage.log("kube-apiserver") if "PrevKv" in line], [])


def measure(stage: Stage, servers: tuple[str, ...]) -> tuple[int, float]:
    """Returns the errors that the API server logs during the work, and the processor time of the servers."""
    def processor_s(name: str) -> float:
        fields = Path(f"/proc/{stage.processes[name].pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def each(request: Callable[[str], Any], event: str) -> None:
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(request, names))
        watch.expect(*((event, name) for name in names))
        listed = [name for name in plane.names(MAPS) if name.startswith("object-")]
        expect("the list", listed, [] if event == "DELETED" else names)
        stage.say(f"{event.lower()} {OBJECTS} objects")

    plane = ControlPlane(stage)
    watch = Watch(plane)
    names = [f"object-{number:05}" for number in range(OBJECTS)]
    lines_before = len(stage.log("kube-apiserver"))
    seconds_before = sum(map(processor_s, servers))
    each(lambda name: plane.ask("POST", MAPS, config_map(name)), "ADDED")
    each(lambda name: plane.ask("PUT", f"{MAPS}/{name}", config_map(name)), "MODIFIED")
    each(lambda name: plane.ask("DELETE", f"{MAPS}/{name}"), "DELETED")
    seconds = sum(map(processor_s, servers)) - seconds_before
    errors = [line for line in stage.log("kube-apiserver")[lines_before:]
              if re.match(r'[EW]\d{4} |\{"level":"(warn|error)"', line)]
    for line in errors[:5]:
        stage.say(line[:200])
    for name in COMPONENTS + servers:
        stage.kill(name)
    return len(errors), seconds


def figures(stage: Stage, cluster: Store) -> None:
    errors, seconds = measure(stage, tuple(node.name for node in cluster.nodes))
    peers = {f"etcd{node}": f"http://{HOST}:{2381 + node}" for node in range(3)}
    for (name, peer), client in zip(peers.items(), ETCD_URLS.split(",")):
        stage.start(name, "etcd", f"--name={name}", f"--listen-client-urls={client}",
                    f"--advertise-client-urls={client}", f"--listen-peer-urls={peer}",
                    f"--initial-advertise-peer-urls={peer}",
                    f"--initial-cluster={','.join(map('='.join, peers.items()))}")
    stage.wait("etcd is ready", lambda: all(ask(port, "GET", "/health") for port in ETCD_PORTS))
    stage.say(f"the same with etcd {ask(ETCD_PORTS[0], 'GET', '/version')['etcdserver']}")
    etcd_errors, etcd_seconds = measure(stage, tuple(peers))
    share = seconds / etcd_seconds
    stage.say(f"errors and warnings in the API server's log: {errors}; with etcd {etcd_errors}")
    stage.say(f"processor time of the three servers: {seconds:.1f} s; of etcd {etcd_seconds:.1f} s; "
              f"ratio {share:.2f}")
    expect("no more errors than with etcd", errors <= etcd_errors, True)
    expect(f"at most {PROCESSOR_SHARE_MAX} of etcd's processor time", share <= PROCESSOR_SHARE_MAX, True)
