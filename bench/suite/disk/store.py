"""A store that is filled once, and copies of it whose cold-dir is on the SSD or on the modelled hard disk."""
import os
import random
import shutil
import struct
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from bench import PATIENCE_S, Server, note, value_of
from harness import wait

TEAMS = 20
WRITERS = 4
BATCH_KEYS = 100
LEASE = "1000"


def key_of(number: int) -> str:
    """Returns the key with this number. Every hundredth key is under leased/, and gets the lease."""
    if number % 100 == 99:
        return f"leased/key{number:09}"
    return f"team{number % TEAMS:02}/app{number // TEAMS % TEAMS:02}/key{number:09}"


class Usage(NamedTuple):
    """The counters of hard_disk.c, and the time at which they were read."""
    seeks: int
    read_bytes: int
    written_bytes: int
    busy_ns: int
    at_s: float


def usage_of(node: Server) -> Usage:
    path = node.folder / "counters"
    seeks, read, written, busy = struct.unpack("4Q", path.read_bytes() if path.exists() else bytes(32))
    return Usage(seeks, read, written, busy, time.monotonic())


def evict(folder: Path) -> None:
    """Takes the files out of the page cache, where they would count for another control group."""
    for path in folder.rglob("*"):
        if path.is_file():
            with path.open("rb") as file:
                os.fsync(file)
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Store:
    """A store that is filled in a random key order, so that a folder's values are scattered on the disk."""

    def __init__(self, node: Server) -> None:
        self.node = node
        self.keys: int = node.options.keys
        self.value_bytes: int = node.options.value_bytes
        self.bytes = self.keys * self.value_bytes
        self.flags = [f"--{name}-bytes={max(self.bytes // part, 1 << 20)}"
                      for name, part in (("warm", 8), ("history", 4), ("cold-segment", 4))]
        self.flags += ["--log-retained-bytes=0", "--scrub-interval=0ms"]
        self.original = node.stage.folder / "original"
        # The keys that have no lease, and were written before the history's oldest change.
        self.old: list[str] = []
        self.leased: list[str] = []
        self.revision = 0
        self.fill()

    def put_of(self, key: str, version: str = "") -> dict[str, str]:
        put = {"put": key, "value": value_of(version + key, self.value_bytes)}
        return {**put, "lease": LEASE} if key.startswith("leased/") else put

    def batch_write(self, keys: list[str]) -> int:
        return int(self.node.ask("POST", "/txn", {"then": [self.put_of(key) for key in keys]})["revision"])

    def keys_in_order_of_writing(self) -> list[str]:
        return [key_of(number) for number in random.Random(1).sample(range(self.keys), self.keys)]

    def fill(self) -> None:
        node = self.node
        order = self.keys_in_order_of_writing()
        (node.folder / "cold").mkdir(parents=True)
        node.start(*self.flags)
        node.ask("POST", "/lease", {"ttl": "24h", "lease": LEASE})
        batches = [order[at:at + BATCH_KEYS] for at in range(0, len(order), BATCH_KEYS)]
        with ThreadPoolExecutor(WRITERS) as pool:
            written = list(zip(pool.map(self.batch_write, batches), batches))
        self.revision = max(revision for revision, _ in written)
        node.await_flush()
        wait(self.has_settled, lambda: "demotion ends, and the history drops changes", PATIENCE_S)
        oldest, cold = node.metric("history_oldest_revision"), node.metric("tiers_cold_keys")
        old = [key for revision, batch in written if revision < oldest for key in batch]
        self.old = [key for key in old if not key.startswith("leased/")]
        self.leased = [key for key in old if key.startswith("leased/")]
        random.Random(2).shuffle(self.old)
        note(f"{cold:.0f} values are cold, in {node.metric('tiers_cold_bytes') / 2**20:.0f} MiB; "
             f"{len(old)} are older than the history's changes; {' '.join(self.flags)}")
        node.stop()
        node.folder.rename(self.original)

    def has_settled(self) -> bool:
        cold = self.node.metric("tiers_cold_keys")
        time.sleep(min(2, self.node.options.seconds / 5))
        has_dropped = self.node.metric("history_oldest_revision") > 1
        return has_dropped and 0 < cold == self.node.metric("tiers_cold_keys")

    @contextmanager
    def disk(self, node: Server, is_hard: bool, content: Path | None = None) -> Iterator[None]:
        """Gives the node its cold disk. At the end the node and all its files are gone."""
        cold, image = node.folder / "cold", node.folder / "image"
        cold.mkdir(parents=True)
        if is_hard:
            subprocess.run(["mkfs.ext4", "-q", *(["-d", str(content)] if content else []), image,
                            f"{(8 * self.bytes >> 20) + 4096}M"], check=True, stdout=subprocess.DEVNULL)
            subprocess.run([node.options.disk, image, cold, node.folder / "counters"], check=True)
        elif content:
            subprocess.run(["cp", "-aT", content, cold], check=True)
            evict(cold)
        try:
            yield
        finally:
            node.kill()
            # Retry the unmount: the kernel closes the files of an io_uring a little after their process
            # exits.
            if is_hard:
                wait(lambda: subprocess.run(["umount", cold], stderr=subprocess.DEVNULL).returncode == 0)
            shutil.rmtree(node.folder)

    @contextmanager
    def copy(self, is_hard: bool, *flags: str) -> Iterator[float]:
        """Starts the node on a fresh copy that is not in the page cache. Gives the seconds of that start."""
        with self.disk(self.node, is_hard, self.original / "cold"):
            subprocess.run(["cp", "-a", self.original / "data", self.node.folder], check=True)
            evict(self.node.folder / "data")
            yield self.node.start(*self.flags, *flags)
