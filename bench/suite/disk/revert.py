"""The load of `bench/server --only past --measure revert`: a job breaks one key of each tenant, and
`tierkv revert` takes that back while a client keeps writing another key.

Each tenant has 25 keys. The job is `tierkv import`, and the revert has --author and --in-steps. The client's
key is in the same prefix, and it pauses 5 ms between puts. The load runs with --keys, and again with ten
times as many.
"""
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path

from bench import PATIENCE_S, Server, row, value_of
from harness import exchange, expect

TENANT_KEYS = 25
BATCH_TENANTS = 80
WRITERS = 3
PUT_PAUSE_S = 0.005
BROKEN = "BROKEN"


@dataclass
class Costs:
    seconds: float = 0
    worst_put_ms: float = 0
    command_mib: float = 0


def fill(node: Server, prefix: str, tenants: int) -> None:
    def batch_write(first: int) -> None:
        value = value_of(str(first), node.options.value_bytes)
        node.ask("POST", "/key", {f"{prefix}{tenant:07}/key{i:02}": value
                                  for tenant in range(first, min(first + BATCH_TENANTS, tenants))
                                  for i in range(TENANT_KEYS)})

    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(batch_write, range(0, tenants, BATCH_TENANTS)))
    node.await_flush()


def peak_mib(pid: int) -> float:
    """The most memory that a process has had so far, or 0 if it has ended."""
    with suppress(OSError):
        if found := re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text()):
            return int(found[1]) / 1024
    return 0


def revert_beside_puts(node: Server, prefix: str, since: int) -> Costs:
    costs, began = Costs(), time.monotonic()
    line = ["tierkv", "-e", node.address, f"--timeout={PATIENCE_S}s", "revert", "--prefix", prefix,
            f"--since={since}", "--author=job", "--in-steps"]
    with (subprocess.Popen(line, env=node.stage.environment, stdout=subprocess.DEVNULL) as command,
          closing(node.connect()) as connection):
        while command.poll() is None:
            sent = time.monotonic()
            exchange(connection, "PUT", f"/key/{prefix}{0:07}/last_seen", b"1", {})
            costs.worst_put_ms = max(costs.worst_put_ms, (time.monotonic() - sent) * 1000)
            costs.command_mib = max(costs.command_mib, peak_mib(command.pid))
            time.sleep(PUT_PAUSE_S)
    costs.seconds = time.monotonic() - began
    expect("the exit code of revert", command.returncode, 0)
    return costs


def count_broken(node: Server, prefix: str) -> int:
    line = ["tierkv", "-e", node.address, f"--timeout={PATIENCE_S}s", "list", prefix]
    with subprocess.Popen(line, env=node.stage.environment, stdout=subprocess.PIPE, text=True) as command:
        assert command.stdout is not None
        broken = sum(BROKEN in text for text in command.stdout)
    expect("the exit code of list", command.returncode, 0)
    return broken


def break_and_revert(node: Server, prefix: str, tenants: int) -> float:
    """Prints the rows for one number of tenants, and returns the seconds of the revert."""
    fill(node, prefix, tenants)
    value = BROKEN.ljust(node.options.value_bytes, ".")
    path = node.stage.write("job.json", {f"{tenant:07}": {"key00": value} for tenant in range(tenants)})
    since = node.ask("PUT", "/key/mark", b"")["revision"]
    import_s = node.command(PATIENCE_S, "import", path, "--into", prefix, "--in-steps", "--by=job")
    node.await_flush()
    costs = revert_beside_puts(node, prefix, since)
    row(f"revert of {tenants} keys among {tenants * TENANT_KEYS}, s, beside their import", costs.seconds,
        import_s, "<=3x")
    row("    worst put of a busy key, ms", costs.worst_put_ms, None, "<=500")
    row("    memory of the command, MiB", costs.command_mib, None, "<=96")
    row("    keys that are still broken", count_broken(node, prefix), None, "<=0")
    return costs.seconds


def revert(node: Server) -> None:
    tenants = node.options.keys // TENANT_KEYS
    few_s = break_and_revert(node, "few/", tenants)
    many_s = break_and_revert(node, "many/", 10 * tenants)
    row(f"revert of {10 * tenants} keys, s, beside {tenants}", many_s, few_s, "<=12x")
