"""A Kubernetes of one machine: control plane, kubelet, containerd, kube-proxy, DNS and local volumes."""
import http.client
import json
import os
import ssl
import subprocess
from pathlib import Path
from typing import Any

from harness import ROOT, Stage, exchange

ADDRESS = "10.88.0.1"
PARTS = Path(__file__).parent
DEPLOY = ROOT / "deploy"
VOLUMES_PER_CLASS = 26


class Machine(Stage):
    def __init__(self, tools: Path) -> None:
        super().__init__("kubernetes", tools / "conda/bin")
        self.debian = tools / "debian/usr"
        self.token = os.urandom(16).hex()
        self.environment["PATH"] = f"{self.debian}/bin:{self.environment['PATH']}"
        self.environment.update(KUBECONFIG=str(self.folder / "kubeconfig"), CONTAINERD_NAMESPACE="k8s.io")

    def boot(self, image: str) -> None:
        self.run(str(PARTS / "isolate"), ADDRESS)
        self.start_api_server()
        self.start_containerd()
        self.load_images(image)
        self.wait("the API server is ready", lambda: self.ask("GET", "/readyz"))
        flags = ("--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0")
        self.start("controllers", "kube-controller-manager", *flags, "--flex-volume-plugin-dir=plugins",
                   "--pvclaimbinder-sync-period=3s")
        self.start("scheduler", "kube-scheduler", *flags)
        self.start_kubelet()
        self.add_volumes()
        self.wait("the machine takes pods",
                  lambda: "taints" not in self.ask("GET", "/api/v1/nodes/machine")["spec"])
        self.start_network()
        self.say("Kubernetes is ready")

    def start_api_server(self) -> None:
        self.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=kubernetes",
                 "-addext", f"subjectAltName=IP:{ADDRESS}", "-keyout", "key.pem", "-out", "certificate.pem")
        self.tls = ssl.create_default_context(cafile=self.folder / "certificate.pem")
        self.write("tokens.csv", f"{self.token},admin,admin,system:masters\n")
        os.chmod(self.write("kubeconfig", {
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{ADDRESS}:6443",
                                                      "certificate-authority": "certificate.pem"}}],
            "users": [{"name": "admin", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]}), 0o600)
        self.start("etcd", "etcd", "--data-dir=/run/etcd")
        self.start("api-server", "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379",
                   f"--advertise-address={ADDRESS}", "--service-cluster-ip-range=10.96.0.0/16",
                   "--tls-cert-file=certificate.pem", "--tls-private-key-file=key.pem",
                   "--token-auth-file=tokens.csv", "--service-account-issuer=https://test",
                   "--service-account-key-file=key.pem", "--service-account-signing-key-file=key.pem",
                   "--disable-admission-plugins=ServiceAccount",
                   "--feature-gates=SizeBasedListCostEstimate=false",  # Debian's etcd is too old for it
                   "--kubelet-preferred-address-types=InternalIP")

    def start_containerd(self) -> None:
        (self.folder / "cni").mkdir()
        self.write("cni/pods.conflist", {"cniVersion": "1.0.0", "name": "pods", "plugins": [{
            "type": "bridge", "bridge": "cni0", "isDefaultGateway": True,
            "ipam": {"type": "host-local", "subnet": "10.88.0.0/24"}}]})
        os.chmod(self.write("crun", '#!/bin/sh\nexec /usr/bin/crun --cgroup-manager=disabled "$@"\n'), 0o755)
        self.start("containerd", "containerd", "--config", self.write("containerd.toml", f"""
            version = 2
            disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
            [plugins."io.containerd.grpc.v1.cri"]
            sandbox_image = "localhost/pause:1"
            disable_cgroup = true
            disable_apparmor = true
            restrict_oom_score_adj = true
            cni = {{bin_dir = "{self.debian}/lib/cni", conf_dir = "{self.folder}/cni"}}
            [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
            runtime_type = "io.containerd.runc.v2"
            options = {{BinaryName = "{self.folder}/crun"}}
            """))
        self.wait("containerd listens", Path("/run/containerd/containerd.sock").exists)

    def load_images(self, image: str) -> None:
        self.run("umoci", "init", "--layout=pause")
        self.run("umoci", "new", "--image=pause:1")
        self.run("umoci", "unpack", "--image=pause:1", "bundle")
        self.run("cp", f"{self.debian}/bin/catatonit", "bundle/rootfs/pause")
        self.run("umoci", "repack", "--image=pause:1", "bundle")
        self.run("umoci", "config", "--image=pause:1", "--config.entrypoint=/pause", "--config.entrypoint=-P")
        self.run("tar", "-cf", "pause.tar", "-C", "pause", ".")
        self.run("ctr", "images", "import", "--base-name=localhost/pause", "pause.tar")
        self.run("ctr", "images", "import", image)
        self.image = self.run("ctr", "images", "list", "--quiet", "name~=tierkv").strip()

    def start_kubelet(self) -> None:
        settings = self.write("kubelet.json", {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"}, "volumePluginDir": f"{self.folder}/plugins",
            "cgroupsPerQOS": False, "enforceNodeAllocatable": [], "oomScoreAdj": 0, "failSwapOn": False,
            "makeIPTablesUtilChains": False, "imageGCHighThresholdPercent": 100, "syncFrequency": "10s",
            "clusterDNS": [ADDRESS], "clusterDomain": "cluster.local", "resolvConf": ""})
        self.start("kubelet", "kubelet", "--kubeconfig=kubeconfig", f"--node-ip={ADDRESS}",
                   f"--config={settings}")

    def start_network(self) -> None:
        self.start("proxy", "kube-proxy", "--kubeconfig=kubeconfig", "--proxy-mode=nftables",
                   "--masquerade-all", "--conntrack-max-per-core=0", "--oom-score-adj=0")
        self.start("dns", "coredns", "-conf", self.write("Corefile", """. {
            kubernetes cluster.local {
                kubeconfig kubeconfig test
            }
            cache
        }"""))

    def add_volumes(self) -> None:
        """Each is used once. It belongs to root and has lost+found, like a new file system."""
        here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}
        for kind, count in (("ssd", VOLUMES_PER_CLASS), ("hdd", VOLUMES_PER_CLASS), ("backups", 1)):
            for path in (self.folder / f"volumes/{kind}-{number}" for number in range(count)):
                (path / "lost+found").mkdir(mode=0o700, parents=True)
                self.ask("POST", "/api/v1/persistentvolumes", {"metadata": {"name": path.name}, "spec": {
                    "storageClassName": kind, "capacity": {"storage": "1Ti"}, "local": {"path": str(path)},
                    "accessModes": ["ReadWriteOnce"],
                    "nodeAffinity": {"required": {"nodeSelectorTerms": [here]}}}})

    def ask(self, method: str, path: str, body: Any = None) -> Any:
        connection = http.client.HTTPSConnection(ADDRESS, 6443, context=self.tls, timeout=60)
        try:
            return exchange(connection, method, path, body,
                            {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"})
        finally:
            connection.close()

    def attempt(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Runs a command that may fail."""
        return subprocess.run(arguments, cwd=self.folder, env=self.environment, timeout=60,
                              capture_output=True, text=True)

    def print_logs(self) -> None:
        super().print_logs()
        for path in sorted(self.folder.glob("logs/pods/*/*/*.log")):
            print(f"---- {path.parents[1].name}", *path.read_text().splitlines()[-15:], sep="\n")


class Namespace:
    def __init__(self, machine: Machine, name: str, security: str = "baseline") -> None:
        self.machine = machine
        self.name = name
        machine.ask("POST", "/api/v1/namespaces", {
            "metadata": {"name": name, "labels": {"pod-security.kubernetes.io/enforce": security}}})

    def ask(self, method: str, path: str, body: Any = None) -> Any:
        return self.machine.ask(method, f"/api/v1/namespaces/{self.name}/{path}", body)

    def create(self, path: str, name: str, **fields: Any) -> None:
        self.ask("POST", path, {"metadata": {"name": name, "labels": {"name": name}}, **fields})

    def kubectl(self, *arguments: str) -> str:
        return self.machine.run("kubectl", f"--namespace={self.name}", *arguments)

    def is_ready(self, name: str) -> bool:
        pod = self.ask("GET", f"pods/{name}")
        conditions = {each["type"]: each["status"] for each in pod["status"].get("conditions", [])}
        return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]

    def members(self, pod: str) -> dict[str, str]:
        """The role of each member, as the command line in this pod tells it."""
        text = self.kubectl("exec", pod, "--", "tierkv", "members", "--json", "--timeout=30s")
        return {member["id"]: member["role"] for member in json.loads(text)["members"]}

    def remove(self) -> None:
        self.ask("DELETE", "")
        self.machine.wait(f"the pods of {self.name} end", lambda: not self.ask("GET", "pods")["items"])
