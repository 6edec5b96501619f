#!/usr/bin/python3
"""Measures what a lost machine costs clients, and how calm a cluster stays if no machine is lost.

Each cluster has three nodes with default settings. Needs root, and a build of the preset release.

The part `lost` cuts off the leader's host and stops its process. It measures the commands of TierKV,
beside etcd and etcdctl from PATH. All other parts count the elections under a hardship:

  idle       none, and no clients. This part also counts how often a node wakes up
  puts       64 puts in flight
  busy       24 busy loops beside the nodes
  far        round trips of 120 ms, and up to 40 ms of jitter each way
  lossy      1 % of the packets are lost
  throttled  the three nodes share a control group with a fifth of a core

The last four have 200 puts a second during every other minute. Parts that are named together run together.
"""
import argparse
import json
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import IO, Any

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/lib"))
from far_hosts import FarHosts, Link  # noqa: E402

CLIENT = "10.0.1.1"
HOSTS = ("10.0.0.1", "10.0.0.2", "10.0.0.3")
LINKS = {"far": Link(round_trip_ms=120, jitter_ms=40), "lossy": Link(loss_percent=1)}
HARDSHIPS = ("idle", "puts", "busy", "far", "lossy", "throttled")
WAIT_S_MAX = 60
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def wait_until(holds: Callable[[], object]) -> None:
    end = time.monotonic() + WAIT_S_MAX
    while not holds():
        if time.monotonic() > end:
            raise TimeoutError(f"a condition has not come true within {WAIT_S_MAX} s")
        time.sleep(0.01)


class Cluster(ExitStack):
    """Three nodes of TierKV from `build`, or of etcd if that is None. Without a link they share the
    client's host. The calling thread is on that host until the cluster ends."""

    def __init__(self, build: Path | None, link: Link | None) -> None:
        super().__init__()
        self.build = build
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="tierkv-silence.")))
        self.hosts = FarHosts([CLIENT, *HOSTS], lambda *ends: link if link and CLIENT not in ends else Link())
        self.enter_context(self.hosts.on(CLIENT))
        self.addresses = HOSTS if link else 3 * (CLIENT,)
        self.endpoints = [f"{address}:{8091 + 10 * n}" for n, address in enumerate(self.addresses)]
        self.peers = [f"{address}:{8089 + 10 * n}" for n, address in enumerate(self.addresses)]
        self.nodes: dict[int, subprocess.Popen[bytes]] = {}

    def start(self, words: list[str], output: IO[str] | int = subprocess.DEVNULL) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(words, cwd=self.folder, stdout=output, stderr=subprocess.DEVNULL)
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def server(self, n: int) -> list[str]:
        if self.build:
            return [str(self.build / "src/tierkvd"), "--insecure", f"--node-id=n{n}", f"--data-dir=n{n}",
                    f"--http-listen={self.endpoints[n]}", f"--raft-listen={self.peers[n]}",
                    "--memory-bytes=512MiB", f"--initial-cluster={','.join(self.endpoints)}"]
        members = ",".join(f"n{k}=http://{peer}" for k, peer in enumerate(self.peers))
        return ["etcd", f"--name=n{n}", f"--data-dir=n{n}", f"--initial-cluster={members}",
                *(f"--{kind}-client-urls=http://{self.endpoints[n]}" for kind in ("listen", "advertise")),
                *(f"--{kind}-peer-urls=http://{self.peers[n]}" for kind in ("listen", "initial-advertise"))]

    def start_nodes(self, *numbers: int) -> None:
        for n in numbers:
            with self.hosts.on(self.addresses[n]):
                self.nodes[n] = self.start(self.server(n))
        wait_until(lambda: all(self.ask(n, "kv/put", '{"key":"YQ=="}') for n in range(3)))

    def ask(self, n: int, path: str, body: str = "{}") -> dict[str, Any]:
        """The answer of etcd's JSON API, or nothing."""
        with suppress(OSError), DIRECT.open(f"http://{self.endpoints[n]}/v3/{path}", body.encode(), 5) as got:
            return dict(json.load(got))
        return {}

    def statuses(self) -> list[dict[str, Any]]:
        return [self.ask(n, "maintenance/status") for n in range(3)]

    def leader(self) -> int:
        return [each["leader"] == each["header"]["member_id"] for each in self.statuses()].index(True)

    def term(self) -> int:
        return max(int(each["raftTerm"]) for each in self.statuses() if each)

    def command(self, first: int, *words: str) -> list[str]:
        """A command that has all endpoints, beginning with the node `first`."""
        program = str(self.build / "src/tierkv") if self.build else "etcdctl"
        return [program, "--endpoints", ",".join(self.endpoints[first:] + self.endpoints[:first]), *words]

    def run(self, first: int, *words: str) -> bool:
        return subprocess.run(self.command(first, *words), capture_output=True).returncode == 0


# ---- A lost machine ----

def lose_leader(cluster: Cluster) -> dict[str, float]:
    """One round. Returns its times in ms, and the number of failed commands."""
    outputs = [cluster.folder / f"watch{n}" for n in range(3)]

    def all_saw(value: str) -> bool:
        return all(value in output.read_text() for output in outputs)

    watches = []
    for n, output in enumerate(outputs):
        with output.open("w") as file:
            watches.append(cluster.start(cluster.command(n, "watch", "flag"), file))
    wait_until(lambda: cluster.run(0, "put", "flag", "before") and all_saw("before"))
    time.sleep(5)
    leader = cluster.leader()
    seen_after: list[float] = []

    def lose() -> None:
        time.sleep(1)
        cluster.hosts.lost.add(cluster.addresses[leader])
        cluster.nodes[leader].send_signal(signal.SIGSTOP)
        lost = time.monotonic()
        wait_until(lambda: cluster.run((leader + 1) % 3, "put", "flag", "after"))
        wait_until(lambda: all_saw("after"))
        seen_after.append(time.monotonic() - lost)

    loss = threading.Thread(target=lose)
    loss.start()
    pause, n_failed, last = 0.0, 0, time.monotonic()
    while loss.is_alive():
        while not cluster.run(leader, "put", "a", "b"):
            n_failed += 1
        pause, last = max(pause, time.monotonic() - last), time.monotonic()
    began = time.monotonic()
    n_failed += not cluster.run(leader, "get", "a")
    later = time.monotonic() - began

    for process in (*watches, cluster.nodes[leader]):
        process.kill()
        process.wait()
    cluster.hosts.lost.clear()
    cluster.start_nodes(leader)
    return {"longest pause of put commands, ms": 1000 * pause, "slowest watch, ms": 1000 * seen_after[0],
            "later get with the lost node first, ms": 1000 * later, "failed commands": n_failed}


def report_lost(build: Path | None, n_rounds: int) -> None:
    with Cluster(build, Link()) as cluster:
        cluster.start_nodes(0, 1, 2)
        rounds = [lose_leader(cluster) for _ in range(n_rounds)]
    for name in rounds[0]:
        figures = [each[name] for each in rounds]
        print(f"lost, {build or 'etcd'}: {name}: median {statistics.median(figures):.0f}, "
              f"{min(figures):.0f} to {max(figures):.0f}")


# ---- Calm ----

@contextmanager
def throttled(cluster: Cluster) -> Iterator[None]:
    is_version_1 = Path("/sys/fs/cgroup/cpu").is_dir()
    parent = Path("/sys/fs/cgroup/cpu" if is_version_1 else "/sys/fs/cgroup")
    group = parent / cluster.folder.name
    group.mkdir()
    try:
        (group / ("cpu.cfs_quota_us" if is_version_1 else "cpu.max")).write_text("20000")
        for node in cluster.nodes.values():
            (group / "cgroup.procs").write_text(str(node.pid))
        yield
    finally:
        for pid in (group / "cgroup.procs").read_text().split():
            (parent / "cgroup.procs").write_text(pid)
        group.rmdir()


def wake_ups(cluster: Cluster) -> int:
    """How often the threads of all nodes have gone to sleep."""
    statuses = (path for node in cluster.nodes.values()
                for path in Path(f"/proc/{node.pid}/task").glob("*/status"))
    return sum(int(line.split()[1]) for path in statuses for line in path.read_text().splitlines()
               if line.startswith("voluntary_ctxt_switches"))


def endure(cluster: Cluster, hardship: str, load: Path, seconds: int) -> int:
    """Returns the number of elections within that time."""
    term = cluster.term()
    for minute, left_s in enumerate(range(seconds, 0, -60)):
        writer = None
        if hardship == "puts" or (hardship != "idle" and minute % 2 == 0):
            rate = [] if hardship == "puts" else ["--rate", "200"]
            writer = cluster.start([str(load), "--endpoints", ",".join(cluster.endpoints), *rate,
                                    "--in-flight", "64", "--seconds", "60"])
        time.sleep(min(left_s, 60))
        if writer:
            writer.kill()
    return cluster.term() - term


def report_calm(build: Path, hardship: str, load: Path, seconds: int) -> None:
    with Cluster(build, LINKS.get(hardship)) as cluster:
        cluster.start_nodes(0, 1, 2)
        if hardship == "throttled":
            cluster.enter_context(throttled(cluster))
        woken = wake_ups(cluster)
        halves = [endure(cluster, hardship, load, seconds // 2) for _ in range(2)]
        woken = wake_ups(cluster) - woken
        revision = cluster.statuses()[0]["header"]["revision"]
    detail = f"{woken / 3 / seconds:.0f} wake-ups a second" if hardship == "idle" else f"{revision} revisions"
    print(f"{hardship}, {build}: {halves[0]} and {halves[1]} elections in the two halves; {detail}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("parts", nargs="+", choices=("lost", *HARDSHIPS), metavar="PART")
    parser.add_argument("--build", type=Path, default=ROOT / "build/release", help="the build tree")
    parser.add_argument("--beside", type=Path, help="another build tree, which is measured too")
    parser.add_argument("--rounds", type=int, default=5, help="of the part lost (5)")
    parser.add_argument("--seconds", type=int, default=600, help="of the other parts (600)")
    options = parser.parse_args()
    builds = [build.resolve() for build in (options.build, options.beside) if build]
    if "lost" in options.parts:
        for build in (*builds, None):
            report_lost(build, options.rounds)
    with ExitStack() as loops, ThreadPoolExecutor(len(builds) * len(HARDSHIPS)) as pool:
        for _ in range(24 if "busy" in options.parts else 0):
            loops.callback(subprocess.Popen(["sh", "-c", "while :; do :; done"]).kill)
        reports = [pool.submit(report_calm, build, part, builds[0] / "bench/write_load", options.seconds)
                   for part in HARDSHIPS if part in options.parts for build in builds]
        for report in reports:
            report.result()


if __name__ == "__main__":
    main()
