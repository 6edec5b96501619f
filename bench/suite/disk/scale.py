"""The figures of the sizing guide: one store on the modelled hard disk, before and after `tierkv defragment`.

The disk only counts, so the figures hold on a busy machine. docs/operating/tiers.md has the command.
"""
import base64
import json
import random
import statistics
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

from bench import PATIENCE_S, Server, options_parser, row
from harness import Stage, send, wait
from store import BATCH_KEYS, WRITERS, evict, usage_of

FOLDER_KEYS = 1000
PART_KEYS = 500000
FLAGS = ("--memory-bytes=256MiB", "--warm-bytes=256MiB", "--history-bytes=0", "--log-retained-bytes=0",
         "--scrub-interval=0ms")


class Scale:
    def __init__(self, node: Server) -> None:
        self.node, self.options = node, node.options
        self.folders: int = self.options.keys // FOLDER_KEYS

    @contextmanager
    def disk(self) -> Iterator[None]:
        cold, image, faults = (self.node.folder / name for name in ("cold", "image", "faults"))
        cold.mkdir(parents=True)
        # Set is_fast of faults.h: the disk counts its work, but adds no delay.
        faults.write_bytes(b"\1".ljust(16, b"\0"))
        mib = (self.options.keys * self.options.value_bytes * 3 // 2 >> 20) + 4096
        subprocess.run(["mkfs.ext4", "-q", image, f"{mib}M"], check=True, stdout=subprocess.DEVNULL)
        subprocess.run([self.options.disk, "--faults", faults, image, cold, self.node.folder / "counters"],
                       check=True)
        try:
            yield
        finally:
            self.node.kill()
            wait(lambda: subprocess.run(["umount", cold], stderr=subprocess.DEVNULL).returncode == 0)

    @contextmanager
    def counted(self, name: str) -> Iterator[None]:
        before = usage_of(self.node)
        yield
        after = usage_of(self.node)
        row(f"{name}, seeks", after.seeks - before.seeks)
        row("    read, MB", (after.read_bytes - before.read_bytes) // 10**6)
        row("    written, MB", (after.written_bytes - before.written_bytes) // 10**6)
        row("    disk time, s", (after.busy_ns - before.busy_ns) / 1e9)
        row("    time here, s", after.at_s - before.at_s)
        status = Path(f"/proc/{self.node.stage.processes[self.node.name].pid}/status").read_text()
        row("    memory afterwards, MiB", int(status.split("RssAnon:")[1].split()[0]) >> 10)

    def fill(self) -> None:
        """Writes all keys in a random order, with incompressible values."""
        def write(at: int) -> None:
            body = b'{"then":[%s]}' % b",".join(
                b'{"put":"team%05d/key%09d","value_base64":"%s"}'
                % (n % self.folders, n, values[n % len(values)])
                for n in order[at:at + BATCH_KEYS])
            with closing(self.node.connect()) as connection:
                wait(lambda: send(connection, "POST", "/txn", body, {})[0] == 200,
                     lambda: "a write", PATIENCE_S)

        def has_settled() -> bool:
            cold = self.node.metric("tiers_cold_keys")
            time.sleep(2)
            return cold == self.node.metric("tiers_cold_keys")

        draw = random.Random(1)
        values = [base64.b64encode(draw.randbytes(self.options.value_bytes)) for _ in range(10007)]
        order = draw.sample(range(self.options.keys), self.options.keys)
        with self.counted("fill"), ThreadPoolExecutor(WRITERS) as pool:
            for at in range(0, len(order), PART_KEYS):
                # Restart, so that no background merge begins, however slow the machine is.
                self.node.stop()
                self.node.start(*FLAGS)
                list(pool.map(write, range(at, min(at + PART_KEYS, len(order)), BATCH_KEYS)))
            self.node.await_flush()
            wait(has_settled, lambda: "demotion ends", PATIENCE_S)
        for name in ("warm_index_bytes", "warm_used_bytes", "cold_bytes"):
            row(f"    {name}, MB", self.node.metric(f"tiers_{name}") // 10**6)

    def folder(self) -> None:
        def seeks_of(number: int) -> int:
            before = usage_of(self.node).seeks
            with closing(self.node.connect()) as connection:
                body = send(connection, "GET", f"/key?prefix=team{number:05}/&peek", None, {})[2]
            assert len(json.loads(body)["keys"]) == FOLDER_KEYS
            return usage_of(self.node).seeks - before

        evict(self.node.folder / "cold")
        seeks = [seeks_of(number) for number in random.Random(2).choices(range(self.folders), k=21)]
        row(f"a folder of {FOLDER_KEYS} keys, seeks, median", statistics.median(seeks))
        row("    most", max(seeks))

    def defragment(self) -> None:
        with self.counted("defragment"):
            self.node.command(PATIENCE_S, "defragment")

    def start(self) -> None:
        self.node.stop()
        evict(self.node.folder / "data")
        evict(self.node.folder / "cold")
        with self.counted("start"):
            self.node.start(*FLAGS)

    def backup(self) -> None:
        with self.counted("backup"):
            self.node.command(PATIENCE_S, "backup", "-")


def main() -> None:
    parser = options_parser()
    parser.add_argument("--disk")
    parser.set_defaults(value_bytes=4000, flags=[])
    options = parser.parse_args()
    with Stage("scale", options.programs) as stage:
        scale = Scale(Server(stage, options))
        with scale.disk():
            scale.node.start(*FLAGS)
            for name in ("fill", *options.measures):
                getattr(scale, name)()


main()
