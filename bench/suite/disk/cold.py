"""The loads of `bench/server --only hard-disk`. Each gets a fresh copy of one store, and prints its rows.

It needs a mount namespace of its own. hard_disk.c has the model of the disk.

Twenty teams write the keys in a random order, so each folder lies in many places: demotion brings together
only the neighbours that are warm at one time. warm-bytes is an eighth of the data, and history-bytes a
quarter. The node's memory includes its page cache.

Each measurement starts the node with the scrubber off. The copy's files are not fragmented. All loads take
keys whose versions are older than the history's changes. The baseline "SSD" has cold-dir in TMPDIR.

  start       until /readyz, with an empty page cache; again after kill -9 under overwrites
  overwrites  --rate keys a second for 20 s, from four clients in transactions of 25. It ends after a
              sixteenth of the keys, so that all versions fit into the history
  deletes     the same with deletes
  most        overwrites without a rate, in transactions of 100. Lost versions are counted in a burst before,
              which fits into the history
  expiry      A lease with a hundredth of the keys is revoked. The time ends when their deletion is flushed
  demotion    five times --rate new keys a second
  compaction  three fifths of the keys are deleted, without a history
  purge       one key is erased
  defragment  only by --measure; it needs a small warm-bytes to scatter the folders
  scrubber    a start with a short scrub-interval
  filling     a start with room for all values on the SSD
  backup      `tierkv backup`, cut off after a minute
  export      `tierkv export` of a 400th of the keys, cut off after a minute
  transfer    An observer joins. It has a disk of the same kind
  folders     reads alone, in another store: one folder has all keys, and small ones were written in ten parts

- Beside each load, one client reads cold keys, and one writes a hot key. Each rests 40 ms between requests.
  For a better p99, raise --seconds.
- The longest pause is the longest time that a transaction took.
- "Versions lost" counts a sample of the changed keys whose earlier value cannot be read at the earlier
  revision.
- Background work is measured for 10 s, or until it is done. --seconds scales all these times.
"""
import itertools
import math
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from http.client import HTTPConnection
from typing import Any

import folders
from bench import PATIENCE_S, Server, note, options_parser, row, value_of
from harness import Refused, Stage, exchange, send, wait
from store import LEASE, TEAMS, WRITERS, Store, Usage, evict, usage_of

PROBE_PAUSE_S = 0.04


def percentile_ms(seconds: list[float], share: float) -> float:
    return sorted(seconds)[math.ceil(share * len(seconds)) - 1] * 1000


def timed(connection: HTTPConnection, method: str, path: str, body: Any = None) -> float:
    """The seconds until a request has succeeded. It is repeated while the node is overloaded."""
    began = time.monotonic()
    while True:
        try:
            exchange(connection, method, path, body, {})
            return time.monotonic() - began
        except Refused as refusal:
            if refusal.status not in (429, 503, 504) or time.monotonic() > began + PATIENCE_S:
                raise
            time.sleep(0.01)


@dataclass
class Probes:
    """Latencies in seconds of cold GETs and of PUTs of one hot key, and the disk's counters before and
    after."""
    before: Usage
    after: Usage
    gets: list[float] = field(default_factory=list)
    puts: list[float] = field(default_factory=list)

    @property
    def seconds(self) -> float:
        return self.after.at_s - self.before.at_s


@dataclass
class Writes:
    keys: list[str]
    per_second: float
    pause_ms: float


class Loads:
    def __init__(self, store: Store) -> None:
        self.store, self.node, self.options = store, store.node, store.node.options
        self.seconds: int = self.options.seconds
        self.limit_s = 30 + 3 * self.seconds
        self.sample_keys = 20 * self.seconds
        # Readers use their own prefixes, so that nobody writes or deletes their keys.
        self.read_keys = [key for key in store.old if key < "team04"]
        self.write_keys = [key for key in store.old if key >= "team04"]
        # The old and new values of these keys fit into the history, so it should lose none.
        self.fitting_keys = self.write_keys[:store.keys // 16]
        self.quiet_gets: list[float] = []

    # ---- Clients ----

    @contextmanager
    def probes(self) -> Iterator[Probes]:
        def repeat(times: list[float], method: str, paths: Iterator[str], body: bytes | None) -> None:
            with closing(self.node.connect()) as connection:
                while not times or not ends.wait(PROBE_PAUSE_S):
                    times.append(timed(connection, method, next(paths), body))

        ends, probes = threading.Event(), Probes(usage_of(self.node), usage_of(self.node))
        paths = (f"/key/{key}?raw" for key in itertools.cycle(self.read_keys))
        with ThreadPoolExecutor() as pool:
            clients = [pool.submit(repeat, probes.gets, "GET", paths, None),
                       pool.submit(repeat, probes.puts, "PUT", itertools.repeat("/key/probe"), b"1")]
            try:
                yield probes
                probes.after = usage_of(self.node)
            finally:
                ends.set()
            for client in clients:
                client.result()

    def write(self, keys: list[str], rate: float, seconds: float, deletes: bool = False) -> Writes:
        """Changes each key once, until keys or time run out. A writer that is late does not rest."""
        def writer() -> None:
            with closing(self.node.connect()) as connection:
                while (at := next(starts)) < min(len(keys), rate * seconds) and time.monotonic() < end:
                    time.sleep(max(0, began + (at + size) / rate - time.monotonic()))
                    batch = keys[at:at + size]
                    steps = [{"delete": key} if deletes else self.store.put_of(key, "new") for key in batch]
                    times.append(timed(connection, "POST", "/txn", {"then": steps}))
                    done.extend(batch)

        size = math.ceil(min(100, rate / 40))
        starts, began = itertools.count(0, size), time.monotonic()
        end = began + seconds
        times: list[float] = []
        done: list[str] = []
        with ThreadPoolExecutor() as pool:
            for client in [pool.submit(writer) for _ in range(WRITERS)]:
                client.result()
        return Writes(done, len(done) / (time.monotonic() - began), max(times) * 1000)

    def lost(self, keys: list[str]) -> int:
        """Counts the sampled keys whose original value cannot be read at the revision of the filled store."""
        # Flush first: until then the tiers still hold the old values.
        self.node.await_flush()
        with closing(self.node.connect()) as connection:
            return sum(send(connection, "GET", f"/key/{key}?raw&revision={self.store.revision}", None, {})[2]
                       != value_of(key, self.store.value_bytes).encode()
                       for key in keys[::math.ceil(len(keys) / self.sample_keys)])

    # ---- Rows ----

    def quiet(self) -> None:
        with self.store.copy(True):
            hits = self.node.metric("tiers_hits_cold_total")
            with self.probes() as probes:
                time.sleep(self.seconds / 2)
            hits = self.node.metric("tiers_hits_cold_total") - hits
        self.quiet_gets = probes.gets
        row("quiet cold GET, median, ms", percentile_ms(probes.gets, 0.5))
        row("    p99, ms", percentile_ms(probes.gets, 0.99))
        row("    share from the cold tier", hits / len(probes.gets))

    def probe_rows(self, probes: Probes, target: str = "") -> None:
        before, after = probes.before, probes.after
        for name, share, goal in (("median", 0.5, target), ("p99", 0.99, "")):
            row(f"    cold GET, {name}, ms, beside quiet", percentile_ms(probes.gets, share),
                percentile_ms(self.quiet_gets, share), goal)
        row("    longest PUT of a hot key, ms", max(probes.puts) * 1000)
        note(f"the disk was busy {(after.busy_ns - before.busy_ns) / 1e7 / probes.seconds:.0f} % of "
             f"{probes.seconds:.1f} s: {after.seeks - before.seeks} seeks with {len(probes.gets)} GETs, "
             f"{(after.read_bytes - before.read_bytes) >> 20} MiB read, "
             f"{(after.written_bytes - before.written_bytes) >> 20} MiB written")

    # ---- Changes of cold keys ----

    def changes(self, name: str, deletes: bool) -> None:
        def on(is_hard: bool) -> tuple[Writes, int, Probes]:
            with self.store.copy(is_hard):
                with self.probes() as probes:
                    writes = self.write(self.fitting_keys, rate, 2 * self.seconds, deletes)
                return writes, self.lost(writes.keys), probes

        rate = self.options.rate
        (writes, lost, probes), (ssd_writes, ssd_lost, _) = on(True), on(False)
        row(f"{name} of {rate} cold keys a second, /s, beside SSD", writes.per_second, ssd_writes.per_second,
            f"{0.95 * rate:.0f}")
        row("    longest pause, ms", writes.pause_ms, ssd_writes.pause_ms, "<=500")
        row(f"    versions lost, of {self.sample_keys} at most", lost, ssd_lost, "<=0")
        self.probe_rows(probes, "<=50")

    def overwrites(self) -> None:
        self.changes("overwrites", False)

    def deletes(self) -> None:
        self.changes("deletes", True)

    def most(self) -> None:
        def on(is_hard: bool) -> tuple[Writes, int]:
            with self.store.copy(is_hard):
                lost = self.lost(self.write(self.fitting_keys, math.inf, self.seconds / 2).keys)
                others = self.write_keys[len(self.fitting_keys):]
                return self.write(others, math.inf, 2 * self.seconds), lost

        (writes, lost), (ssd_writes, ssd_lost) = on(True), on(False)
        row("most overwrites of cold keys, /s, beside SSD", writes.per_second, ssd_writes.per_second, "0.7x")
        row("    longest pause, ms", writes.pause_ms, ssd_writes.pause_ms)
        row(f"    versions lost, of {self.sample_keys} at most", lost, ssd_lost, "<=0")

    def expiry(self) -> None:
        def on(is_hard: bool) -> tuple[float, int, Probes]:
            with self.store.copy(is_hard):
                # Waiting for half of the leased keys is enough, because one flush removes them all.
                left = self.node.metric("tiers_warm_keys") - leased / 2
                with self.probes() as probes:
                    self.node.ask("DELETE", f"/lease/{LEASE}")
                    wait(lambda: self.node.metric("tiers_warm_keys") <= left,
                         lambda: "the keys of the lease leave the index", PATIENCE_S)
                    seconds = time.monotonic() - probes.before.at_s
                    time.sleep(max(0, self.seconds / 2 - seconds))
                return seconds, self.lost(self.store.leased), probes

        leased = self.store.keys // 100
        (seconds, lost, probes), (ssd_seconds, ssd_lost, _) = on(True), on(False)
        row(f"expiry of {leased} cold keys, until flushed, s, beside SSD", seconds, ssd_seconds)
        row(f"    versions lost, of {self.sample_keys} at most", lost, ssd_lost, "<=0")
        self.probe_rows(probes)

    # ---- Background work ----

    def background(self, name: str, moved: Callable[[], float], is_done: Callable[[], bool] = bool) -> None:
        """Measures from the first byte that the work moves, for `seconds` or until it is done."""
        before = moved()
        wait(lambda: is_done() or moved() > before, lambda: f"{name} begins", PATIENCE_S)
        with self.probes() as probes:
            while not is_done() and time.monotonic() < probes.before.at_s + self.seconds:
                time.sleep(0.1)
        row(f"{name}, MiB/s", (moved() - before) / 2**20 / max(probes.seconds, 0.1))
        self.probe_rows(probes)

    def counter(self, name: str) -> Callable[[], float]:
        return lambda: self.node.metric(name)

    def demotion(self) -> None:
        rate = 5 * self.options.rate
        with self.store.copy(True), ThreadPoolExecutor() as pool:
            keys = [f"new/key{i:09}" for i in range(rate * (self.seconds + 2))]
            writes = pool.submit(self.write, keys, rate, self.seconds + 2)
            self.background(f"demotion under {rate} new keys a second",
                            self.counter("tiers_demoted_bytes_total"), writes.done)
            row("    new keys, /s", writes.result().per_second, rate)

    def compaction(self) -> None:
        """Measures compaction. The history is off, because its work on the deleted values would dominate."""
        with self.store.copy(True, "--history-bytes=0"):
            for team in range(TEAMS * 2 // 5, TEAMS):
                self.node.ask("DELETE", f"/key?prefix=team{team:02}/")
            whole = self.node.metric("tiers_cold_bytes")
            self.background("compaction", self.counter("tiers_compacted_bytes_total"),
                            lambda: self.node.metric("tiers_cold_bytes") < whole / 2)

    def defragment(self) -> None:
        """Times `tierkv defragment`, which has work only if `warm-bytes` is below a tenth of the data."""
        with self.store.copy(True), self.probes() as probes:
            row("defragment, s", self.node.command(self.limit_s, "defragment"))
        self.probe_rows(probes)

    def purge(self) -> None:
        with self.store.copy(True):
            key = self.write(self.write_keys[:1], math.inf, self.seconds).keys[0]
            self.node.ask("DELETE", f"/history/{key}")
            self.background("purge, read from the disk", lambda: usage_of(self.node).read_bytes,
                            lambda: self.node.metric("erasures_pending") == 0)

    def scrubber(self) -> None:
        with self.store.copy(True, "--scrub-interval=1s"):
            self.background("scrubber", self.counter("tiers_scrubbed_bytes_total"))

    def filling(self) -> None:
        with self.store.copy(True, f"--warm-bytes={4 * self.store.bytes}"):
            self.background("filling", self.counter("tiers_promoted_warm_bytes_total"),
                            lambda: self.node.metric("tiers_cold_keys") == 0)

    # ---- Reading much ----

    def job(self, name: str, work: Callable[[bool], float]) -> None:
        def on(is_hard: bool) -> tuple[float, Probes]:
            with self.store.copy(is_hard), self.probes() as probes:
                return work(is_hard), probes

        (seconds, probes), (ssd_seconds, _) = on(True), on(False)
        row(f"{name}, s, beside SSD", seconds, ssd_seconds)
        self.probe_rows(probes)

    def backup(self) -> None:
        path = str(self.node.folder / "backup")
        self.job("backup", lambda _: self.node.command(self.limit_s, "backup", path))

    def export(self) -> None:
        self.job(f"export of a folder of {self.store.keys // TEAMS**2} keys",
                 lambda _: self.node.command(self.limit_s, "export", "team10/app10/", "--format", "json"))

    def transfer(self) -> None:
        """Times a state transfer to a second node with the same kind of disk."""
        def work(is_hard: bool) -> float:
            with self.store.disk(second, is_hard):
                return second.start(*self.store.flags, f"--join={self.node.address}", "--observer")

        second = Server(self.node.stage, self.options, 1)
        self.job("state transfer, until ready", work)

    def start(self) -> None:
        def on(is_hard: bool) -> tuple[float, int, float]:
            with self.store.copy(is_hard) as seconds:
                seeks = usage_of(self.node).seeks
                self.write(self.write_keys, self.options.rate, self.seconds / 3)
                self.node.kill()
                evict(self.node.folder / "data")
                evict(self.node.folder / "cold")
                return seconds, seeks, self.node.start(*self.store.flags)

        hard, ssd = on(True), on(False)
        row("start, s, beside SSD", hard[0], ssd[0])
        row("    seeks", hard[1])
        row("    after kill -9 under overwrites, s", hard[2], ssd[2])


def main() -> None:
    parser = options_parser()
    parser.add_argument("--disk")
    parser.add_argument("--rate", type=int)
    options = parser.parse_args()
    names = [name for name in options.measures if name != "folders"]
    if names:
        with Stage("hard-disk", options.programs) as stage:
            loads = Loads(Store(Server(stage, options)))
            for name in ("quiet", *names):
                getattr(loads, name)()
    if "folders" in options.measures:
        with Stage("hard-disk", options.programs) as stage:
            folders.measure(Server(stage, options))


main()
