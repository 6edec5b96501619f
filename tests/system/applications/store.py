"""The cluster that the applications use. The network is the part's own, so all ports are fixed."""
import os
import shutil
from pathlib import Path

from harness import HOST, Cluster, Node, Stage, ask

HTTP_PORTS, RAFT_PORTS, ETCD_PORTS = (8501, 8502, 8503), (8081, 8082, 8083), (2371, 2372, 2373)
ETCD_URLS = ",".join(f"http://{HOST}:{port}" for port in ETCD_PORTS)


class Store(Cluster):
    """Only the addresses are set, and the size of a small history."""

    def __init__(self, stage: Stage, program: str, small: bool) -> None:
        self.small = small
        super().__init__(stage, program, *["--history-bytes=4MiB"] * small)

    def next_addresses(self) -> dict[str, str]:
        return {kind: f"{HOST}:{ports[len(self.nodes)]}"
                for kind, ports in (("http", HTTP_PORTS), ("raft", RAFT_PORTS), ("etcd", ETCD_PORTS))}

    def kill_leader(self) -> Node:
        """Returns the node, once another one leads."""
        node = self.leader()
        node.kill()
        self.stage.say(f"killed the leader {node.name}; {self.leader().name} leads")
        return node

    def age(self) -> None:
        """Writes until all present keys are older than a small history."""
        def oldest(port: int) -> int:
            return next(int(float(line.split()[1])) for line in ask(port, "GET", "/metrics").splitlines()
                        if line.startswith(b"tierkv_history_oldest_revision "))

        def write() -> bool:
            for _ in range(16):
                ask(HTTP_PORTS[0], "PUT", "/v1/kv/ballast", os.urandom(64 << 10))
            return all(oldest(port) > revision for port in HTTP_PORTS)

        if self.small:
            revision = self.leader().api("GET", "/status")["revision"]
            self.stage.wait("the history moves on", write)
            self.stage.say("all keys are older than the history")

    def backup(self) -> None:
        self.stage.run(str(Path(self.program).with_name("tierkv")), "-e", self.leader().address,
                       "backup", "backup.tierkv")

    def restore(self) -> None:
        """Replaces all nodes by empty ones at the same addresses."""
        for node in self.nodes:
            node.kill()
            shutil.rmtree(node.data)
        self.nodes[0].start("--restore=backup.tierkv")
        for node in self.nodes[1:]:
            node.start()
        self.stage.say("restored the backup into a new cluster")
