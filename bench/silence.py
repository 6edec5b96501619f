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
import os
import shutil
import signal
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/lib"))
from far_hosts import FarHosts, Link  # noqa: E402
from harness import Node, Refused, Stage, ask, wait  # noqa: E402

CLIENT = "10.0.1.1"
HOSTS = ("10.0.0.1", "10.0.0.2", "10.0.0.3")
LINKS = {"far": Link(round_trip_ms=120, jitter_ms=40), "lossy": Link(loss_percent=1)}
HARDSHIPS = ("idle", "puts", "busy", "far", "lossy", "throttled")
WATCH_POLL_S = 2


class Cluster(ExitStack):
    """Three nodes of TierKV from `build`, or of etcd if that is None. Without a link they share the
    client's host. The calling thread is on that host until the cluster ends."""

    def __init__(self, build: Path | None, link: Link | None) -> None:
        super().__init__()
        self.build = build
        self.stage = self.enter_context(Stage("silence"))
        self.hosts = FarHosts([CLIENT, *HOSTS], lambda *ends: link if link and CLIENT not in ends else Link())
        self.enter_context(self.hosts.on(CLIENT))
        self.addresses = HOSTS if link else 3 * (CLIENT,)
        self.endpoints = [f"{address}:{8091 + 10 * n}" for n, address in enumerate(self.addresses)]
        self.peers = [f"{address}:{8089 + 10 * n}" for n, address in enumerate(self.addresses)]

    def start(self, name: str, *words: str) -> None:
        self.stage.start(name, shutil.which(words[0]) or words[0], *words[1:])

    def launch(self, n: int) -> None:
        name, client, peer = f"n{n}", self.endpoints[n], self.peers[n]
        if self.build:
            command = [str(self.build / "src/tierkvd"), "--insecure", "--memory-bytes=512MiB",
                       f"--initial-cluster={','.join(self.endpoints)}"]
            Node(self.stage, name, command, {"http": client, "raft": peer}).launch()
            return
        members = ",".join(f"n{k}=http://{each}" for k, each in enumerate(self.peers))
        self.start(name, "etcd", f"--name={name}", f"--data-dir={name}", f"--initial-cluster={members}",
                   *(f"--{kind}-client-urls=http://{client}" for kind in ("listen", "advertise")),
                   *(f"--{kind}-peer-urls=http://{peer}" for kind in ("listen", "initial-advertise")))

    def start_nodes(self, *numbers: int) -> None:
        for n in numbers:
            with self.hosts.on(self.addresses[n]):
                self.launch(n)
        wait(lambda: all(self.ask(n, "kv/put", {"key": "YQ=="}) for n in range(3)))

    def pids(self) -> list[int]:
        return [self.stage.processes[f"n{n}"].pid for n in range(3)]

    def ask(self, n: int, path: str, body: dict[str, str] | None = None) -> dict[str, Any]:
        """The answer of etcd's JSON API, or nothing."""
        with suppress(OSError, Refused):
            return dict(ask(self.endpoints[n], "POST", f"/v3/{path}", body or {}))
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

def lose_leader(cluster: Cluster, phase: float) -> dict[str, float]:
    """One round. `phase`, from 0 to 1, shifts the loss within the polls of the watches."""
    watches = [f"watch{n}" for n in range(3)]

    def all_saw(value: str) -> bool:
        return all(any(value in line for line in cluster.stage.log(name)) for name in watches)

    for n, name in enumerate(watches):
        cluster.stage.write(f"{name}.log", "")
        cluster.start(name, *cluster.command(n, "watch", "flag"))
    wait(lambda: cluster.run(0, "put", "flag", "before") and all_saw("before"))
    time.sleep(5 + phase * WATCH_POLL_S)
    leader = cluster.leader()
    seen_after: list[float] = []

    def lose() -> None:
        time.sleep(1)
        cluster.hosts.lost.add(cluster.addresses[leader])
        os.kill(cluster.pids()[leader], signal.SIGSTOP)
        lost = time.monotonic()
        wait(lambda: cluster.run((leader + 1) % 3, "put", "flag", "after"))
        wait(lambda: all_saw("after"))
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

    for name in (*watches, f"n{leader}"):
        cluster.stage.kill(name)
    cluster.hosts.lost.clear()
    cluster.start_nodes(leader)
    return {"longest pause of put commands, ms": 1000 * pause, "slowest watch, ms": 1000 * seen_after[0],
            "later get with the lost node first, ms": 1000 * later, "failed commands": n_failed}


def report_lost(build: Path | None, n_rounds: int) -> None:
    with Cluster(build, Link()) as cluster:
        cluster.start_nodes(0, 1, 2)
        rounds = [lose_leader(cluster, n / n_rounds) for n in range(n_rounds)]
    for name in rounds[0]:
        figures = [each[name] for each in rounds]
        print(f"lost, {build or 'etcd'}: {name}: median {statistics.median(figures):.0f}, "
              f"{min(figures):.0f} to {max(figures):.0f}")


# ---- Calm ----

@contextmanager
def throttled(cluster: Cluster) -> Iterator[None]:
    is_version_1 = Path("/sys/fs/cgroup/cpu").is_dir()
    parent = Path("/sys/fs/cgroup/cpu" if is_version_1 else "/sys/fs/cgroup")
    group = parent / cluster.stage.folder.name
    group.mkdir()
    try:
        (group / ("cpu.cfs_quota_us" if is_version_1 else "cpu.max")).write_text("20000")
        for node in cluster.pids():
            (group / "cgroup.procs").write_text(str(node))
        yield
    finally:
        for pid in (group / "cgroup.procs").read_text().split():
            (parent / "cgroup.procs").write_text(pid)
        group.rmdir()


def wake_ups(cluster: Cluster) -> int:
    """How often the threads of all nodes have gone to sleep."""
    statuses = (path for pid in cluster.pids() for path in Path(f"/proc/{pid}/task").glob("*/status"))
    return sum(int(line.split()[1]) for path in statuses for line in path.read_text().splitlines()
               if line.startswith("voluntary_ctxt_switches"))


def endure(cluster: Cluster, hardship: str, load: Path, seconds: int) -> int:
    """Returns the number of elections within that time."""
    term = cluster.term()
    for minute, left_s in enumerate(range(seconds, 0, -60)):
        writes = hardship == "puts" or (hardship != "idle" and minute % 2 == 0)
        if writes:
            rate = [] if hardship == "puts" else ["--rate", "200"]
            cluster.start("writer", str(load), "--endpoints", ",".join(cluster.endpoints), *rate,
                          "--in-flight", "64", "--seconds", "120")
        time.sleep(min(left_s, 60))
        if writes:
            cluster.stage.kill("writer")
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
