"""What the loads of this folder share: options, a node in its control group, and rows for hard_disk.sh."""
import argparse
import base64
import hashlib
import http.client
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from harness import Node, Stage, ask, wait

PATIENCE_S = 900


def options_parser() -> argparse.ArgumentParser:
    sys.setswitchinterval(0.0002)  # A thread that measures must not wait for one that writes
    parser = argparse.ArgumentParser()
    parser.add_argument("--programs", type=lambda path: Path(path).resolve())
    for name in ("--keys", "--value-bytes", "--seconds"):
        parser.add_argument(name, type=int)
    parser.add_argument("--flags", type=str.split)
    parser.add_argument("--group", action="append", default=[])
    parser.add_argument("measures", nargs="+")
    return parser


def row(name: str, ours: float, baseline: float | None = None, target: str = "") -> None:
    """Prints a row for hard_disk.sh. A target that ends with x applies to the ratio."""
    texts = ["" if n is None else f"{n:.0f}" if n >= 100 or n == int(n) else f"{n:.2f}"
             for n in (ours, baseline)]
    print(name, *texts, target, sep="|", flush=True)


def note(text: str) -> None:
    print(text, flush=True)


def value_of(seed: str, length: int) -> str:
    """Returns pseudo-random text. The same seed gives the same text."""
    return base64.b64encode(hashlib.shake_128(seed.encode()).digest(length)).decode()[:length]


class Server:
    """One tierkvd, with the folders NAME/data and NAME/cold. Number 1 is a second one beside number 0."""
    start_s_max = PATIENCE_S

    def __init__(self, stage: Stage, options: argparse.Namespace, number: int = 0) -> None:
        self.stage, self.options, self.name = stage, options, f"node{number}"
        self.folder = stage.folder / self.name
        enter = "".join(f"echo $$ >'{group}/cgroup.procs'; " for group in options.group[number:number + 1])
        command = ["sh", "-ec", enter + 'exec setpriv --pdeathsig KILL tierkvd "$@"', "sh",
                   f"--cold-dir={self.folder}/cold/node", "--request-timeout=60s"]
        addresses = {kind: stage.free_address() for kind in ("http", "raft")}
        self.node = Node(stage, self.name, command, addresses, self.folder / "data")
        self.address = self.node.address
        self.launched_at = 0.0

    def launch(self, *flags: str) -> None:
        self.launched_at = time.monotonic()
        self.node.launch(*flags, *self.options.flags)

    def await_ready(self) -> None:
        self.node.await_ready(self.start_s_max)

    def start(self, *flags: str) -> float:
        """Starts the node, and returns the seconds until it is ready."""
        self.launch(*flags)
        self.await_ready()
        return time.monotonic() - self.launched_at

    def stop(self) -> None:
        process = self.stage.processes.pop(self.name)
        process.terminate()
        process.wait()

    def kill(self) -> None:
        if not self.node.killed:
            self.node.kill()

    def connect(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(self.address, timeout=PATIENCE_S)

    def ask(self, method: str, path: str, body: Any = None) -> Any:
        return ask(self.address, method, path, body)

    def metric(self, name: str) -> float:
        lines = self.ask("GET", "/metrics").decode().splitlines()
        return next(float(line.split()[1]) for line in lines if line.startswith(f"tierkv_{name} "))

    def await_flush(self) -> None:
        wait(lambda: self.metric("tiers_dirty_bytes") == 0, lambda: "the node flushes", PATIENCE_S)

    def command(self, limit_s: float, *arguments: str) -> float:
        """Runs tierkv, and returns its duration in seconds, or limit_s if it fails or times out."""
        began = time.monotonic()
        try:
            done = subprocess.run(["tierkv", "-e", self.address, "--timeout", f"{PATIENCE_S}s", *arguments],
                                  cwd=self.stage.folder, env=self.stage.environment, timeout=limit_s,
                                  stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        except subprocess.TimeoutExpired:
            note(f"{arguments[0]} was CUT OFF after {limit_s:.0f} s")
            return limit_s
        if done.returncode != 0:
            note(f"{arguments[0]} FAILED, and counts as {limit_s:.0f} s: {done.stderr.splitlines()[-1:]}")
            return limit_s
        return time.monotonic() - began
