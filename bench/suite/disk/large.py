"""The steps of `bench/server --only large`: what one small node pays for very many small keys.

A run is long, so each row is printed at once, and a step that fails does not end it.

warm-bytes is 1 GiB. Keys have 37 bytes, and values are JSON. A quarter arrive in random order. Costs are the
node's, with its background work.

  load     Four clients write 4,096 keys a request
  reads    GET of 1,000 hot keys, of random and of absent keys; pages of 100
  puts     Eight clients overwrite 100 random keys a request, for up to two minutes after a warm-up
  history  A restart after overwrites
  crash    kill -9 after overwrites
  backup   A backup of all keys
  restore  The restore reads a pipe
  join     A second voter joins while 16 clients put
  delete   `tierkv del --prefix` of a quarter
  import   An export of three million keys, against load, on new nodes
  rocksdb  Four million keys, with zstd, compacted

Every value read is checked, and every copy's keys are counted. A step that fails has no figures.
"""
import argparse
import os
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from bench import note, options_parser, row
from harness import Stage
from large_node import BLOCK_KEYS, PATIENCE_S, Cost, Failure, LargeNode, disk_bytes, field_of, sampled

MIB = 1 << 20
KEYS_MIN = 4 * BLOCK_KEYS
SLICES = 10
HOT_KEYS = 1000
IMPORT_KEYS_MAX = 3000000
ROCKSDB_KEYS_MAX = 4000000
# A copy of the store, with room for old versions and for the temporary files of a transfer.
COPY_BYTES_PER_KEY = 120
# The log and the history of a node take up to 1 GiB each.
LOG_BYTES_PER_KEY, LOG_BYTES_MAX = 600, 3 << 30
FEED_BYTES = 64 * MIB


def rows_of(name: str, cost: Cost, operations: float, processor_us: str = "", read_kb: str = "",
            written_kb: str = "") -> None:
    """Prints the costs of one operation. The last arguments are targets."""
    row(f"{name}, processor us", cost.processor_s * 1e6 / operations, None, processor_us)
    row("    read, KB", cost.read_bytes / 1e3 / operations, None, read_kb)
    row("    written, KB", cost.written_bytes / 1e3 / operations, None, written_kb)
    row("    /s", operations / cost.seconds)


def copy_rows(name: str, cost: Cost, keys: int, processor_us: str = "", faults: str = "") -> None:
    rows_of(f"{name}, a key", cost, keys, processor_us)
    row("    major faults for 1000 keys", cost.faults * 1000 / keys, None, faults)
    row("    time, s", cost.seconds)


def retries_note(retries: float) -> None:
    if retries:
        note(f"the node asked {retries:.0f} times to send a request again")


def feed(file: Path, pipe: int) -> None:
    """Moves the file into the pipe, and frees its space on the way."""
    with open(pipe, "wb") as sink, file.open("rb") as source:
        os.set_blocking(pipe, True)
        while piece := source.read(FEED_BYTES):
            sink.write(piece)
            subprocess.run(["fallocate", "--punch-hole", "--length", str(source.tell()), file],
                           stderr=subprocess.DEVNULL)


class Large:
    def __init__(self, stage: Stage, options: argparse.Namespace) -> None:
        self.stage, self.options = stage, options
        self.node, self.second = LargeNode(stage, options), LargeNode(stage, options, 1)
        self.keys: int = options.keys
        self.seconds: int = options.seconds
        self.backup_file = stage.folder / "backup"
        self.filled = 0
        # The newest version of any value. Each series of writes has its own.
        self.version = 0
        self.failures = 0

    def attempt(self, name: str, *actions: Callable[[], object]) -> None:
        try:
            for action in actions:
                action()
            self.stage.check()
        except Exception as error:
            self.failures += 1
            note(f"{name} FAILED: " + re.sub(r"[^ -~]|[|\\]", " ", str(error) or repr(error))[:600])
            print(*(self.stage.tail(log.stem) for log in self.stage.folder.glob("*.log")), sep="\n",
                  file=sys.stderr)
        self.second.discard()
        if not self.node.is_running():
            self.node.kill()

    def prepare(self) -> None:
        """Makes up for steps that failed or were left out: afterwards the node runs, and has all keys."""
        if not self.node.is_running():
            self.node.start()
        if self.filled < self.keys:
            self.fill_to(self.keys)
            self.node.settle()
            self.full_sizes()

    def fill_to(self, end: int) -> float:
        """Returns the number of retries."""
        retries = 0.0
        while self.filled < end:
            keys = range(self.filled, min(end, self.filled + self.keys // SLICES + 1))
            before = self.node.cost()
            retries += self.node.fill(keys)["retries"]
            cost, self.filled = self.node.cost(before), keys.stop
            note(f"{self.filled} keys; the last took {cost.processor_s * 1e6 / len(keys):.1f} us each, "
                 f"and {cost.seconds:.0f} s together")
        return retries

    def overwrite(self, keys: int, limit_s: float) -> dict[str, float]:
        self.version += 1
        return self.node.load("overwrite", range(self.keys), 8, self.version, keys // 100, limit_s)

    def settle(self, keys: int) -> None:
        before = self.node.cost()
        if not self.node.settle():
            note("the node is still busy")
        cost = self.node.cost(before)
        row("    afterwards until idle, s", cost.seconds)
        row("    meanwhile for each key, processor us", cost.processor_s * 1e6 / keys)

    def sizes(self, name: str, keys: int, ssd_bytes: str = "", cold_bytes: str = "") -> None:
        """Prints the sizes of the store. The last arguments are targets for a key."""
        folder = self.node.folder
        ssd, log = disk_bytes(folder / "data/state"), disk_bytes(folder / "data/log")
        history = disk_bytes(folder / "cold/node/history")
        cold = disk_bytes(folder / "cold") - history
        row(f"{name}, SSD with the log, MiB", (ssd + log) / MIB)
        row("    the log alone, MiB", log / MIB)
        row("    cold, MiB", cold / MIB)
        row("    history, MiB", history / MIB)
        row("    heap, MiB", field_of(self.node.pid, "status", "RssAnon") / 1024)
        row("    SSD without the log, bytes for a key", ssd / keys, None, ssd_bytes)
        row("    cold, bytes for a key", cold / keys, None, cold_bytes)
        row("    cold values, %", 100 * self.node.metric("tiers_cold_keys") / keys)

    def full_sizes(self) -> None:
        self.sizes("full", self.keys, "<=26", "<=40")

    def load(self) -> None:
        node = self.node
        node.start()
        with sampled(lambda: node.metric("tiers_warm_used_bytes"), min(1, self.seconds / 10)) as warm_bytes:
            for half, end, processor_us, written_kb in (("first", self.keys // 2, "", ""),
                                                        ("second", self.keys, "<=45", "<=1.95")):
                before, keys = node.cost(), end - self.filled
                retries = self.fill_to(end)
                rows_of(f"load, {half} half, a key", node.cost(before), keys, processor_us, "", written_kb)
                retries_note(retries)
            self.settle(self.keys)
        row("peak of the warm tier, MiB, beside warm-bytes", max(warm_bytes) / MIB,
            node.metric("tiers_warm_budget_bytes") / MIB)
        self.full_sizes()

    def reads(self) -> None:
        self.node.load("get", range(HOT_KEYS), 4, self.version, 8 * HOT_KEYS)
        for name, mode, keys, clients, requests, target in (
                ("hot GET", "get", HOT_KEYS, 16, 50000, ""),
                ("random GET", "get", self.keys, 16, 50000, "<=240"),
                ("miss", "miss", self.keys, 16, 50000, "<=150"),
                ("page of 100", "page", self.keys, 4, 1000, "")):
            before = self.node.cost()
            results = self.node.load(mode, range(keys), clients, self.version, requests, self.seconds)
            rows_of(name, self.node.cost(before), results["operations"], target)
            row("    p99, ms", results["p99_ms"])
            retries_note(results["retries"])

    def puts(self) -> None:
        self.overwrite(self.keys // 20, self.seconds)
        before = self.node.cost()
        results = self.overwrite(self.keys // 40, self.seconds)
        rows_of("overwrite, a key", self.node.cost(before), results["operations"], "<=150", "<=21")
        row("    p99 of a request, ms", results["p99_ms"])
        retries_note(results["retries"])

    def history(self) -> None:
        node = self.node
        self.overwrite(self.keys // 40, self.seconds)
        node.stop()
        node.start()
        revision = node.ask("PUT", "/key/probe", b"history")["revision"]
        began = time.monotonic()
        self.stage.wait("the history has a new version",
                        lambda: any(version["revision"] == revision
                                    for version in node.ask("GET", "/history/probe")["versions"]), 900)
        row("history answers after a restart, s", time.monotonic() - began, None, "<=1.5")

    def crash(self) -> None:
        node = self.node
        self.overwrite(self.keys, min(10, self.seconds))
        node.ask("PUT", "/key/probe", b"crash")
        node.kill()
        node.start()
        cost = node.cost()
        if node.ask("GET", "/key/probe?raw") != b"crash":
            raise Failure("the last write is lost")
        row("ready after kill -9, processor s", cost.processor_s, None, "<=15")
        row("    time, s", cost.seconds)

    def backup(self) -> None:
        self.node.settle()
        before = self.node.cost()
        self.node.run("backup", "--no-history", str(self.backup_file))
        copy_rows("backup", self.node.cost(before), self.keys, "<=2.7", "<=1.5")
        row("    file, MiB", self.backup_file.stat().st_size / MIB)
        if "restore" not in self.options.measures:
            self.backup_file.unlink()

    def restore(self) -> None:
        """The backup goes through a pipe, so that the disk never holds three copies of the store."""
        pipe = self.stage.folder / "pipe"
        os.mkfifo(pipe)
        try:
            if not self.backup_file.exists():
                self.node.run("backup", "--no-history", str(self.backup_file))
            self.second.launch(f"--restore={pipe}")
            feed(self.backup_file, self.stage.wait("the restore begins",
                                                   lambda: os.open(pipe, os.O_WRONLY | os.O_NONBLOCK), 900))
        finally:
            self.backup_file.unlink(missing_ok=True)
        self.second.await_ready()
        cost = self.second.cost()
        self.second.check(self.keys, self.version)
        copy_rows("restore", cost, self.keys, "<=1.8", "<=1.5")

    def roles(self) -> list[str]:
        return [member["role"] for member in self.node.ask("GET", "/members")["members"]]

    def join(self) -> None:
        node, second = self.node, self.second
        self.version += 1
        before = node.cost()
        try:
            with node.loaded("put", range(self.keys), 16, self.version) as puts:
                second.launch(f"--join={node.address}")
                self.stage.wait("the node is a voter", lambda: self.roles() == ["voter"] * 2, PATIENCE_S)
                second.await_ready()
                cost, leader_cost = second.cost(), node.cost(before)
                time.sleep(self.seconds / 4)
            second.check(self.keys, self.version)
            copy_rows("join", cost, self.keys)
            row("    the leader with its puts, processor us", leader_cost.processor_s * 1e6 / self.keys)
            row("worst put during the join, ms", puts["worst_ms"], None, "<=750")
            row("    p99, ms", puts["p99_ms"])
            retries_note(puts["retries"])
        finally:
            self.part()

    def part(self) -> None:
        """Removes the second node. It must run for that, because it may be needed for a majority."""
        for node in (self.node, self.second):
            if not node.is_running():
                node.launch()
        self.stage.wait("the second node is removed", lambda: len(self.roles()) == 1
                        or self.node.ask("DELETE", f"/members/{self.second.name}"), 900)

    def delete(self) -> None:
        node = self.node
        rounds, rest = divmod(self.keys, 4 * BLOCK_KEYS)
        keys = rounds * BLOCK_KEYS + min(max(rest - 2 * BLOCK_KEYS, 0), BLOCK_KEYS)
        if (found := node.keys_under("sessions/")) != keys:
            raise Failure(f"sessions/ has {found} keys instead of {keys}")
        node.settle()
        before = node.cost()
        node.run("del", "--prefix", "sessions/")
        cost = node.cost(before)
        if node.ask("GET", "/key?prefix=sessions/&limit=1")["keys"]:
            raise Failure("keys are left")
        rows_of("delete of a quarter, a key", cost, keys, "<=30")
        self.settle(keys)
        self.sizes("after the delete", self.keys - keys)

    def dump_import(self) -> None:
        node, keys = self.second, min(self.keys, IMPORT_KEYS_MAX)
        node.start()
        began = time.monotonic()
        node.fill(range(keys))
        generator_s = time.monotonic() - began
        node.run("export", output="dump")
        node.discard()
        node.start()
        began = time.monotonic()
        peak_bytes = node.run("import", "dump")
        import_s = time.monotonic() - began
        (self.stage.folder / "dump").unlink()
        node.check(keys, 0)
        row(f"import of {keys} keys, /s, beside the generator", keys / import_s, keys / generator_s, "0.6x")
        row("    peak memory of tierkv, MiB", peak_bytes / MIB, None, "<=96")

    def rocksdb(self) -> None:
        if not self.options.rocksdb.exists():
            note("no RocksDB (package librocksdb-dev)")
            return
        keys = min(self.keys, ROCKSDB_KEYS_MAX)
        output = subprocess.run([self.options.rocksdb, self.stage.folder / "rocksdb", str(keys)],
                                stdout=subprocess.PIPE, text=True, check=True).stdout
        results = dict(map(str.split, output.splitlines()))
        row(f"RocksDB with {keys} keys, bytes for a key", int(results["file_bytes"]) / keys)

    def run(self) -> None:
        chosen = self.options.measures
        if "load" in chosen:
            self.attempt("load", self.load)
        for step in (self.reads, self.puts, self.history, self.crash, self.backup, self.restore, self.join,
                     self.delete):
            if step.__name__ in chosen:
                self.attempt(step.__name__, self.prepare, step)
        self.node.discard()
        for name, step in (("import", self.dump_import), ("rocksdb", self.rocksdb)):
            if name in chosen:
                self.attempt(name, step)
        row("steps that failed", self.failures, None, "<=0")


def disk_needed(options: argparse.Namespace) -> int:
    chosen = set(options.measures)
    keys: int = min(options.keys, ROCKSDB_KEYS_MAX) if chosen <= {"import", "rocksdb"} else options.keys
    copies = 2 if chosen & {"backup", "restore", "join", "import"} else 1
    return copies * keys * COPY_BYTES_PER_KEY + min(keys * LOG_BYTES_PER_KEY, LOG_BYTES_MAX)


def main() -> None:
    parser = options_parser()
    for name in ("--generator", "--rocksdb"):
        parser.add_argument(name, type=lambda path: Path(path).resolve())
    options = parser.parse_args()
    if options.keys < KEYS_MIN:
        sys.exit(f"bench/server: large needs at least {KEYS_MIN} keys")
    with Stage("large", options.programs) as stage:
        needed, free = disk_needed(options), shutil.disk_usage(stage.folder).free
        if free < needed:
            sys.exit(f"bench/server: large needs {needed / 1e9:.1f} GB of disk for {options.keys} keys, but "
                     f"only {free / 1e9:.1f} GB are free; TMPDIR chooses another folder")
        Large(stage, options).run()


main()
