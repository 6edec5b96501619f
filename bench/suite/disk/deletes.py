"""The loads of `bench/server --only delete`: how long puts wait while very many keys go at once.

The node is filled anew for each load. warm-bytes and history-bytes are 248 MiB each. One client puts a key
every 5 ms, until 5 s after the last key has gone.

  prefix  `tierkv del --prefix` of ten million keys
  ranges  Four clients delete two million keys, 50,000 in each request
  lease   A lease with a million keys is revoked
  ttl     The TTLs of a million keys end at the same time
"""
import shutil
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial

from bench import PATIENCE_S, Server, options_parser, row, value_of
from harness import Stage, exchange, wait

BATCH_KEYS = 2000
FOLDER_KEYS = 10000
WRITERS = 3
DELETERS = 4
RANGE_FOLDERS = 5
LEASE = "1000"
PUT_PAUSE_S = 0.005
# Puts go on for so long after the last key has gone, while the node works off its backlog.
AFTER_S_MAX = 5


def folder_of(number: int) -> str:
    return f"sessions/{number // FOLDER_KEYS:05}/"


def fill(node: Server, keys: int, fields: Callable[[], dict[str, str]] = dict) -> None:
    """Writes keys in ascending order. `fields` gives further fields for the puts of a batch."""
    def batch_write(first: int) -> None:
        numbers = range(first, min(first + BATCH_KEYS, keys))
        length, more = node.options.value_bytes, fields()
        text = value_of(str(first), BATCH_KEYS + length)
        node.ask("POST", "/txn", {"then": [
            {"put": f"{folder_of(i)}{i:010}-{i * 2654435761 % 2**32:08x}",
             "value": text[i - first:i - first + length], **more} for i in numbers]})

    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(batch_write, range(0, keys, BATCH_KEYS)))
    node.await_flush()


def await_deletion(node: Server, keys: int) -> None:
    """A count costs the node nothing, but includes internal records. So a list decides the end."""
    wait(lambda: node.metric("tiers_warm_keys") < 100 + keys // 100, lambda: "most keys go", PATIENCE_S)
    wait(lambda: not node.ask("GET", "/key?prefix=sessions/&limit=1&values=false")["keys"],
         lambda: "all keys go", PATIENCE_S)


def measure(node: Server, name: str, keys: int, delete: Callable[[], object]) -> None:
    """Puts one key after the other while `delete` runs, and prints the rows."""
    def timed_delete() -> float:
        delete()
        await_deletion(node, keys)
        return time.monotonic()

    waits_ms, began = [], time.monotonic()
    after_s = min(AFTER_S_MAX, node.options.seconds)
    with ThreadPoolExecutor(1) as pool, closing(node.connect()) as connection:
        ended = pool.submit(timed_delete)
        while not ended.done() or time.monotonic() < ended.result() + after_s:
            sent = time.monotonic()
            exchange(connection, "PUT", "/key/probe", b"1", {})
            waits_ms.append((time.monotonic() - sent) * 1000)
            time.sleep(PUT_PAUSE_S)
    waits_ms.sort()
    row(f"worst put beside {name}, {keys} keys, ms", waits_ms[-1], None, "<=500")
    row("    p99, ms", waits_ms[len(waits_ms) * 99 // 100])
    row("    until the keys are gone, s", ended.result() - began)


def prefix(node: Server) -> None:
    keys = node.options.keys
    fill(node, keys)
    measure(node, "del --prefix", keys, partial(node.command, PATIENCE_S, "del", "--prefix", "sessions/"))


def ranges(node: Server) -> None:
    def range_delete(first: int) -> None:
        folders = [folder_of(first + i * FOLDER_KEYS) for i in range(RANGE_FOLDERS)]
        node.ask("POST", "/txn", {"then": [{"delete": folder, "prefix": True} for folder in folders]})

    keys = node.options.keys // 5
    fill(node, keys)
    firsts = range(0, keys, RANGE_FOLDERS * FOLDER_KEYS)
    with ThreadPoolExecutor(DELETERS) as pool:
        measure(node, f"{DELETERS} clients' ranges", keys, lambda: list(pool.map(range_delete, firsts)))


def lease(node: Server) -> None:
    keys = node.options.keys // 10
    node.ask("POST", "/lease", {"ttl": "24h", "lease": LEASE})
    fill(node, keys, lambda: {"lease": LEASE})
    measure(node, "a revoked lease", keys, lambda: node.ask("DELETE", f"/lease/{LEASE}"))


def ttl(node: Server) -> None:
    """The keys are written twice. The first time tells how long the second will take."""
    keys, began = node.options.keys // 10, time.monotonic()
    fill(node, keys, lambda: {"ttl": "24h"})
    end = time.monotonic() + 2 * (time.monotonic() - began)
    fill(node, keys, lambda: {"ttl": f"{max(1000, (end - time.monotonic()) * 1000):.0f}ms"})
    time.sleep(max(0, end - time.monotonic()))
    measure(node, "TTLs that end together", keys, lambda: None)


def main() -> None:
    options = options_parser().parse_args()
    # Most values become cold, and older than the history.
    tier_bytes = max(options.keys * options.value_bytes // 5, 8 << 20)
    with Stage("deletes", options.programs) as stage:
        node = Server(stage, options)
        for name in options.measures:
            (node.folder / "cold").mkdir(parents=True)
            node.start(f"--warm-bytes={tier_bytes}", f"--history-bytes={tier_bytes}")
            {"prefix": prefix, "ranges": ranges, "lease": lease, "ttl": ttl}[name](node)
            node.kill()
            shutil.rmtree(node.folder)


main()
