"""usage: stage.py TIERKVD STORY [ARGUMENT]...

Starts a cluster of three on loopback, runs the story in an empty folder, and removes everything.
A story passes if it ends with 0, all nodes still answer, and the followers stop cleanly.
Its environment has, as HOST:PORT:

  STORY_HTTP, STORY_ETCD, STORY_DNS  http-listen, etcd-listen and dns-listen of a follower
  STORY_HTTP_ALL, STORY_ETCD_ALL     those of all nodes, with commas; the leader comes last
  STORY_SPARE                        three free addresses, with commas, for a node of the story's own
  STORY_REAL_ETCD                    an empty etcd, if the name of the story's folder begins with "etcd"

STORY_TIERKVD is the server's program; `tierkv` lies beside it.
STORY_SEED is a number for random choices. STORY_LONG is empty in the short form.
"""
import json
import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from contextlib import ExitStack, suppress
from pathlib import Path

WAIT_S_MAX = 120
STORY_S_MAX = 1500


class Server:
    """A process whose output goes to a file."""

    def __init__(self, log: Path, arguments: list[str], addresses: dict[str, str]) -> None:
        self.log = log
        self.addresses = addresses
        with log.open("wb") as output:
            self.process = subprocess.Popen(arguments, stdout=output, stderr=output)

    def get(self, path: str) -> bytes:
        """Asks until the answer is 200."""
        deadline = time.monotonic() + WAIT_S_MAX
        while self.process.poll() is None and time.monotonic() < deadline:
            with suppress(OSError):
                with urllib.request.urlopen(f"http://{self.addresses['http']}{path}", timeout=10) as answer:
                    return bytes(answer.read())
            time.sleep(0.02)
        sys.exit(f"no answer to {path}\n{self.tail()}")

    def leads(self) -> bool:
        return bool(json.loads(self.get("/status"))["role"] == "leader")

    def tail(self) -> str:
        return "\n".join([f"---- {self.log.name}", *self.log.read_text(errors="replace").splitlines()[-40:]])

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


def free_address(stack: ExitStack) -> str:
    """Keeps the port from other tests, in the way of tests/lib/port.c."""
    holder = stack.enter_context(socket.socket())
    for port in random.sample(range(10000, 30000), 1000):
        with suppress(OSError):
            holder.bind(("127.0.0.1", port))
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            return f"127.0.0.1:{port}"
    sys.exit("no free port")


def start_cluster(stack: ExitStack, folder: Path, program: str) -> list[Server]:
    """The leader comes last."""
    nodes: list[Server] = []
    for name in ("n0", "n1", "n2"):
        addresses = {kind: free_address(stack) for kind in ("http", "raft", "etcd", "dns")}
        arguments = [program, f"--data-dir={folder / name}", f"--node-id={name}"]
        arguments += ["--election-timeout=5s", f"--request-timeout={WAIT_S_MAX}s"]  # For a busy machine
        arguments += [f"--{kind}-listen={address}" for kind, address in addresses.items()]
        arguments += [f"--join={first.addresses['http']}" for first in nodes[:1]]
        nodes.append(Server(folder / f"{name}.log", arguments, addresses))
        stack.callback(nodes[-1].kill)
        nodes[-1].get("/readyz")
    return sorted(nodes, key=Server.leads)


def start_etcd(stack: ExitStack, folder: Path) -> Server:
    client, peer = free_address(stack), free_address(stack)
    arguments = ["etcd", "--name=real", f"--data-dir={folder / 'etcd'}",
                 f"--listen-client-urls=http://{client}", f"--advertise-client-urls=http://{client}",
                 f"--listen-peer-urls=http://{peer}", f"--initial-advertise-peer-urls=http://{peer}",
                 f"--initial-cluster=real=http://{peer}", "--max-txn-ops=4096"]
    etcd = Server(folder / "etcd.log", arguments, {"http": client})
    stack.callback(etcd.kill)
    return etcd


def run_story(story: list[str], folder: Path, environment: dict[str, str]) -> bool:
    """Also ends the processes that the story leaves behind."""
    folder.mkdir()
    process = subprocess.Popen(story, cwd=folder, env=os.environ | environment, stdin=subprocess.DEVNULL,
                               start_new_session=True)
    try:
        return process.wait(STORY_S_MAX) == 0
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)


def main(program: str, story: list[str]) -> bool:
    seed = os.environ.get("TIERKV_SEED") or str(random.randrange(1 << 31))
    print(f"TIERKV_SEED={seed}", flush=True)
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or name.startswith(("ETCD", "CONSUL", "TIERKV_SEED")):
            del os.environ[name]
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="tierkv-clients-")))
        etcd = start_etcd(stack, folder) if Path(story[0]).parent.name.startswith("etcd") else None
        nodes = start_cluster(stack, folder, program)
        environment = {"STORY_SEED": seed, "STORY_TIERKVD": os.path.abspath(program)}
        environment["STORY_SPARE"] = ",".join(free_address(stack) for _ in range(3))
        for kind in ("http", "etcd", "dns"):
            environment[f"STORY_{kind.upper()}"] = nodes[0].addresses[kind]
            environment[f"STORY_{kind.upper()}_ALL"] = ",".join(node.addresses[kind] for node in nodes)
        if etcd:
            etcd.get("/health")
            environment["STORY_REAL_ETCD"] = etcd.addresses["http"]
        passed = run_story(story, folder / "story", environment)
        # A leader that stops would wait for a successor.
        followers = [node for node in nodes if not node.leads()]
        for node in followers:
            node.process.terminate()
        for node in followers:
            if node.process.wait(WAIT_S_MAX) != 0:
                sys.exit(f"a node ended with status {node.process.returncode}\n{node.tail()}")
    return passed


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    sys.exit(0 if main(sys.argv[1], sys.argv[2:]) else 1)
