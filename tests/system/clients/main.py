"""usage: main.py TIERKVD STORY [ARGUMENT]...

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
import os
import random
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

from harness import WAIT_S_MAX, Cluster, Stage, ask, expect

STORY_S_MAX = 1500


def start_etcd(stage: Stage) -> str:
    client, peer = stage.free_address(), stage.free_address()
    stage.start("etcd", "etcd", "--name=real", "--max-txn-ops=4096", f"--initial-cluster=real=http://{peer}",
                f"--listen-client-urls=http://{client}", f"--advertise-client-urls=http://{client}",
                f"--listen-peer-urls=http://{peer}", f"--initial-advertise-peer-urls=http://{peer}")
    stage.wait("etcd is ready", lambda: ask(client, "GET", "/health"))
    return client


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
    for name in [name for name in os.environ if name.startswith(("ETCD", "CONSUL", "TIERKV_SEED"))]:
        del os.environ[name]
    with Stage("clients") as stage:
        cluster = Cluster(stage, program, "--election-timeout=5s", f"--request-timeout={WAIT_S_MAX}s",
                          kinds=("etcd", "dns"))
        environment = {"STORY_SEED": seed, "STORY_TIERKVD": cluster.program,
                       "STORY_SPARE": ",".join(stage.free_address() for _ in range(3))}
        if Path(story[0]).parent.name.startswith("etcd"):
            environment["STORY_REAL_ETCD"] = start_etcd(stage)
        leader = cluster.leader()
        nodes = sorted(cluster.nodes, key=lambda node: node is leader)
        for kind in ("http", "etcd", "dns"):
            environment[f"STORY_{kind.upper()}"] = nodes[0].addresses[kind]
            environment[f"STORY_{kind.upper()}_ALL"] = ",".join(node.addresses[kind] for node in nodes)
        passed = run_story(story, stage.folder / "story", environment)
        # A leader that stops would wait for a successor.
        followers = [stage.processes[node.name] for node in cluster.followers()]
        for process in followers:
            process.terminate()
        expect("exit status of the followers", [process.wait(WAIT_S_MAX) for process in followers], [0, 0])
    return passed


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    sys.exit(0 if main(sys.argv[1], sys.argv[2:]) else 1)
