"""A node with very many keys, for large.py: its load generator, its costs, and checks of its contents."""
import os
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from itertools import count
from pathlib import Path
from threading import Event
from typing import Any, NamedTuple
from urllib.parse import quote

from bench import Server
from harness import exchange

# Only something that hangs takes so long.
PATIENCE_S = 3 * 3600
# SMALL_KEYS_BLOCK of small_keys.h
BLOCK_KEYS = 4096
FOLDERS = ("devices/", "orders/", "sessions/")
ENDLESS = 2**62
IDLE_SHARE = 0.125
CHECKED_KEYS = 5000


class Failure(Exception):
    """A step has no valid figures."""


class Cost(NamedTuple):
    """What a process has used."""
    processor_s: float = 0
    faults: float = 0
    read_bytes: float = 0
    written_bytes: float = 0
    seconds: float = 0


def field_of(pid: int, file: str, name: str) -> int:
    """Reads a number of /proc/PID/FILE. It is 0 if the kernel does not tell it."""
    with suppress(OSError):
        for line in Path(f"/proc/{pid}/{file}").read_text().splitlines():
            if line.startswith(f"{name}:"):
                return int(line.split()[1])
    return 0


def disk_bytes(folder: Path) -> int:
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with suppress(FileNotFoundError):
                total += os.stat(os.path.join(parent, name)).st_blocks * 512
    return total


@contextmanager
def sampled(probe: Callable[[], float], pause_s: float) -> Iterator[list[float]]:
    """Gives a list that gets the results of `probe`. A probe that fails is left out."""
    def sample() -> None:
        while True:
            with suppress(Exception):
                samples.append(probe())
            if ended.wait(pause_s):
                return

    samples: list[float] = []
    ended = Event()
    with ThreadPoolExecutor(1) as pool:
        pool.submit(sample)
        try:
            yield samples
        finally:
            ended.set()


class LargeNode(Server):
    seeds = count(1)
    start_s_max = PATIENCE_S

    @property
    def pid(self) -> int:
        return self.stage.processes[self.name].pid

    def is_running(self) -> bool:
        return self.name in self.stage.processes and self.stage.processes[self.name].poll() is None

    def launch(self, *flags: str) -> None:
        (self.folder / "cold").mkdir(parents=True, exist_ok=True)
        super().launch(*flags)

    def kill(self) -> None:
        """Also accepts a node that has died."""
        if process := self.stage.processes.pop(self.name, None):
            process.kill()
            process.wait()

    def discard(self) -> None:
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def ask(self, method: str, path: str, body: Any = None) -> Any:
        with closing(self.connect()) as connection:
            return exchange(connection, method, path, body, {})

    def cost(self, since: Cost = Cost()) -> Cost:
        """Returns what the node has used since its launch, less `since`."""
        fields = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        faults, user_ticks, system_ticks = int(fields[9]), int(fields[11]), int(fields[12])
        total = Cost((user_ticks + system_ticks) / os.sysconf("SC_CLK_TCK"), faults,
                     field_of(self.pid, "io", "read_bytes"), field_of(self.pid, "io", "write_bytes"),
                     time.monotonic() - self.launched_at)
        return Cost(*(now - before for now, before in zip(total, since)))

    def settle(self) -> bool:
        """Waits until the node is nearly idle. Returns False if that takes too long."""
        deadline = time.monotonic() + 3 * self.options.seconds
        while time.monotonic() < deadline:
            before = self.cost()
            time.sleep(min(5, self.options.seconds / 4))
            used = self.cost(before)
            if used.processor_s < IDLE_SHARE * used.seconds:
                return True
        return False

    @contextmanager
    def loaded(self, mode: str, keys: range, clients: int, version: int, requests: int = ENDLESS,
               limit_s: float = 0) -> Iterator[dict[str, float]]:
        """Runs large_load during the `with`, and for up to `limit_s` more. Then the dict has its results."""
        arguments = (self.options.generator, self.address, mode, keys.start, keys.stop, clients, requests,
                     version, next(self.seeds))
        results: dict[str, float] = {}
        with subprocess.Popen([str(argument) for argument in arguments], text=True, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            try:
                yield results
                with suppress(subprocess.TimeoutExpired):
                    process.wait(limit_s)
                output, errors = process.communicate()
            finally:
                process.kill()
        if process.returncode != 0:
            raise Failure(errors or f"large_load ended with {process.returncode}")
        results.update((name, float(value)) for name, value in map(str.split, output.splitlines()))

    def load(self, mode: str, keys: range, clients: int, version: int, requests: int,
             limit_s: float = PATIENCE_S) -> dict[str, float]:
        with self.loaded(mode, keys, clients, version, requests, limit_s) as results:
            return results

    def fill(self, keys: range) -> dict[str, float]:
        results = self.load("fill", keys, 4, 0, -(-len(keys) // BLOCK_KEYS))
        if results["operations"] != len(keys):
            raise Failure(f"only {results['operations']:.0f} of {len(keys)} keys were written")
        return results

    def run(self, *arguments: str, output: str = os.devnull) -> int:
        """Runs tierkv, and returns its peak of resident memory in bytes."""
        command = ["tierkv", "-e", self.address, "--timeout", f"{PATIENCE_S}s", *arguments]
        with (open(self.stage.folder / output, "wb") as file,
              subprocess.Popen(command, cwd=self.stage.folder, env=self.stage.environment, text=True,
                               stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.PIPE) as process,
              sampled(lambda: field_of(process.pid, "status", "VmHWM"), 0.02) as peaks_kib):
            try:
                errors = process.communicate(timeout=PATIENCE_S)[1]
            finally:
                process.kill()
        if process.returncode != 0:
            raise Failure(f"tierkv {arguments[0]} ended with {process.returncode}: {errors[-300:]}")
        return int(max(peaks_kib)) << 10

    def keys_under(self, prefix: str) -> int:
        keys, query = 0, f"prefix={prefix}"
        while True:
            usage = self.stage.wait("a count", lambda: self.ask("GET", f"/tiers/usage?{query}"), 900)
            keys += sum(usage[tier]["keys"] for tier in ("hot", "warm", "cold"))
            if not usage.get("next"):
                return keys
            query = f"prefix={prefix}&next={quote(usage['next'])}"

    def check(self, keys: int, version: int) -> None:
        """Counts the node's own keys, and compares a sample of its values."""
        if (found := sum(map(self.keys_under, FOLDERS))) != keys:
            raise Failure(f"{self.name} has {found} keys instead of {keys}")
        self.load("peek", range(keys), 8, version, CHECKED_KEYS)
