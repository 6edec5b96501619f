"""The load `folders` of `bench/server --only hard-disk`: what reading ahead saves in a small folder, and
what it costs in a huge one. It counts seeks and bytes, and has a store of its own.
"""
import random
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from bench import PATIENCE_S, Server, row, value_of
from harness import send, wait
from store import Store, usage_of

FOLDERS = 4
FOLDER_KEYS = 200
PARTS = 10
CLIENTS = 16
SEEKS_TARGET = "<=40"


def small_folder(number: int) -> list[str]:
    return [f"app{number}/key{i:03}" for i in range(FOLDER_KEYS)]


def huge_key(number: int) -> str:
    return f"huge/key{number:09}"


class FolderStore(Store):
    """One folder has all of --keys. Each small folder is written in PARTS parts, during its first half."""

    def keys_in_order_of_writing(self) -> list[str]:
        chance = random.Random(1)
        order = [huge_key(number) for number in chance.sample(range(self.keys), self.keys)]
        small = [chance.sample(small_folder(number), FOLDER_KEYS) for number in range(FOLDERS)]
        for part in reversed(range(PARTS)):
            at = part * self.keys // (2 * PARTS)
            order[at:at] = [key for folder in small for key in folder[part::PARTS]]
        return order


@dataclass
class Traffic:
    seeks: int = 0
    cold_read_bytes: int = 0
    ssd_read_bytes: int = 0
    ssd_written_bytes: int = 0


def await_rest(node: Server) -> None:
    """Waits until the hard disk has no work but the node's check of its health, of two seeks a second."""
    def rests() -> bool:
        before = usage_of(node).busy_ns
        time.sleep(window_s)
        return usage_of(node).busy_ns - before < window_s * 1e9 / 20

    window_s: float = node.options.seconds / 5
    wait(rests, lambda: "the hard disk rests", PATIENCE_S)


def traffic_of(node: Server) -> Traffic:
    """The SSD's bytes are those of the process, less the hard disk's."""
    disk = usage_of(node)
    lines = Path(f"/proc/{node.stage.processes[node.name].pid}/io").read_text().splitlines()
    process = {name: int(count) for name, count in (line.split(": ") for line in lines)}
    return Traffic(disk.seeks, disk.read_bytes, process["read_bytes"] - disk.read_bytes,
                   process["write_bytes"] - disk.written_bytes)


@contextmanager
def counted(node: Server) -> Iterator[Traffic]:
    """Gives the traffic of its block, which is filled in at the end. Its bytes include later promotions."""
    await_rest(node)
    traffic, before = Traffic(), traffic_of(node)
    yield traffic
    traffic.seeks = usage_of(node).seeks - before.seeks
    await_rest(node)
    after = traffic_of(node)
    traffic.cold_read_bytes = after.cold_read_bytes - before.cold_read_bytes
    traffic.ssd_read_bytes = max(0, after.ssd_read_bytes - before.ssd_read_bytes)
    traffic.ssd_written_bytes = max(0, after.ssd_written_bytes - before.ssd_written_bytes)


def keys_read(store: Store, keys: list[str], clients: int = 1) -> Traffic:
    def read(share: list[str]) -> None:
        with closing(store.node.connect()) as connection:
            for key in share:
                value = send(connection, "GET", f"/key/{key}?raw", None, {})[2]
                assert value == value_of(key, store.value_bytes).encode(), f"{key} has a wrong value"

    with counted(store.node) as traffic, ThreadPoolExecutor(clients) as pool:
        list(pool.map(read, [keys[client::clients] for client in range(clients)]))
    return traffic


def measure(node: Server) -> None:
    store, chance = FolderStore(node), random.Random(2)
    with store.copy(True):
        # The first list also opens the segments, which the later rows then need not do.
        with counted(node) as traffic:
            node.ask("GET", "/key?prefix=app0/")
        row(f"seeks for a cold folder of {FOLDER_KEYS} keys, as a list", traffic.seeks)
        for name, keys, clients in (("in key order", small_folder(1), 1),
                                    ("in a random order", chance.sample(small_folder(2), FOLDER_KEYS), 1),
                                    (f"{CLIENTS} at a time", small_folder(3), CLIENTS)):
            row(f"    key by key, {name}", keys_read(store, keys, clients).seeks, None, SEEKS_TARGET)

        keys = [huge_key(chance.randrange(store.keys)) for _ in range(300 * node.options.seconds)]
        traffic = keys_read(store, keys)
        row(f"seeks for {len(keys)} random reads in a folder of {store.keys} keys", traffic.seeks)
        row("    KiB read from the hard disk", traffic.cold_read_bytes >> 10)
        row("    KiB read from the SSD", traffic.ssd_read_bytes >> 10)
        row("    KiB written to the SSD", traffic.ssd_written_bytes >> 10)
