"""Measures the loads of the table, and reports the worst ratios first. bench/scaling starts it.

- Each size runs on a new node, and the answers are checked.
- The time is the processor time of the nodes and the commands, without the preparation. It includes a
  command's start, and a node's background work until the answer.
- A short request runs in three rounds, and the cheapest counts.
- A miss is measured again, and the lower time of each size counts.
- The loads "etcd" use the JSON gateway of etcd's API, and the loads "gRPC" use its gRPC.
"""
import argparse
import re
import resource
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from harness import ROOT
from rig import Rig
from table import LOADS, Load

GROWTH = 10
TINY_SIZE = 30
ABOUT = """Times each feature at a size and at ten times that size, on fresh nodes in a temporary folder.
The times are processor time. The exit code is 1 if a ratio misses its limit, and 2 if a load fails or an
answer is wrong."""


class Result(NamedTuple):
    load: Load
    small_ms: float
    large_ms: float

    @property
    def ratio(self) -> float:
        return self.large_ms / self.small_ms

    @property
    def is_missed(self) -> bool:
        return self.ratio > self.load.limit


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/scaling", description=ABOUT)
    parser.add_argument("--only", metavar="PATTERN", action="append",
                        help="the loads whose names match this regular expression; may be repeated")
    parser.add_argument("--list", action="store_true", help="print the loads, and measure nothing")
    parser.add_argument("--build", metavar="DIR", type=Path,
                        help="take the programs of this build tree; default: build the release preset")
    parser.add_argument("--tiny", action="store_true",
                        help=f"only check the answers, at a size of at most {TINY_SIZE}")
    options = parser.parse_args()
    try:
        options.loads = [load for load in LOADS
                         if any(re.search(pattern, load.name) for pattern in options.only or [""])]
    except re.error as error:
        parser.error(f"--only needs a regular expression: {error}")
    if not options.loads:
        parser.error("no load matches --only (try --list)")
    if options.build and not (options.build / "src/tierkvd").exists():
        parser.error(f"{options.build} has no src/tierkvd")
    return options


def build_release() -> Path:
    for words in ["--preset", "release"], ["--build", "--preset", "release"]:
        subprocess.run(["cmake", *words], cwd=ROOT, stdout=sys.stderr, check=True)
    return ROOT / "build/release"


def spent_ms(build: Path, load: Load, size: int) -> float:
    with Rig(build) as rig:
        rig.node = rig.start_node("node")
        load.run(rig, size)
        rig.check()
        return rig.spent_ms


def measure(build: Path, load: Load) -> Result:
    """Noise only adds time. So a miss is measured again, and the lower time of each size counts."""
    def once() -> Result:
        return Result(load, spent_ms(build, load, load.size), spent_ms(build, load, GROWTH * load.size))

    first = once()
    if not first.is_missed:
        return first
    second = once()
    return Result(load, min(first.small_ms, second.small_ms), min(first.large_ms, second.large_ms))


def describe(load: Load) -> str:
    return f"{load.name:<44}{load.size:>7,} {load.unit:<14}{load.limit:>5}"


def row(result: Result) -> str:
    return (f"{describe(result.load)}{result.ratio:>8.1f}{result.small_ms:>10.2f}{result.large_ms:>10.2f}"
            f"  {'MISSED' if result.is_missed else 'met'}")


def main() -> int:
    options = parse_options()
    heading = f"{'load':<44}{'N':>7} {'':<14}{'limit':>5}"
    if options.list:
        print(heading, *map(describe, options.loads), sep="\n")
        return 0
    build = (options.build or build_release()).resolve()
    # Each waiter has its own connection.
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))

    results, failures = [], []
    for load in options.loads:
        try:
            if options.tiny:
                spent_ms(build, load, min(load.size, TINY_SIZE))
            else:
                results.append(measure(build, load))
                print(row(results[-1]), file=sys.stderr)
        except Exception as error:
            failures.append(f"{load.name}: FAILED: {error!r:.600}")
            print(failures[-1], file=sys.stderr)

    results.sort(key=lambda result: result.ratio / result.load.limit, reverse=True)
    if results:
        print(f"{heading}{'ratio':>8}{'ms at N':>10}{'at 10 N':>10}", *map(row, results), sep="\n")
    missed = sum(result.is_missed for result in results)
    print(*failures, f"loads: {len(options.loads)}, missed: {missed}, failed: {len(failures)}", sep="\n")
    return 2 if failures else 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
