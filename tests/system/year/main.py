"""Plays the phases of the year: see `run`."""
import argparse
import os
import random
import signal
import sys
from contextlib import ExitStack, closing
from pathlib import Path

from groups import Groups
from harness import ROOT, Stage
from members import MEMORY_BYTES, Members
from phases import YEAR, Year
from record import Record
from report import Report

SKIPPED = 77


def options_parse() -> argparse.Namespace:
    phases = "\n".join(f"  {name:8} {getattr(Year, name).__doc__}" for name in dict.fromkeys(YEAR))
    parser = argparse.ArgumentParser(
        prog="tests/system/year/run", formatter_class=argparse.RawDescriptionHelpFormatter,
        description="Fills three nodes, plays the phases, and compares each with the acknowledged writes.\n"
                    "Needs root, 2 GiB of memory, and 6 GB below TMPDIR.",
        epilog=f"phases:\n{phases}\n\nThe default takes about ten minutes:\n  {' '.join(YEAR)}\n\n"
               "TIERKV_SEED repeats the choices of a run. TIERKV_KEEP=1 keeps the folder of a failed one.")
    parser.add_argument("--programs", type=lambda path: Path(path).resolve(), metavar="FOLDER",
                        default=ROOT / "build/release/src", help="has tierkvd and tierkv (build/release/src)")
    parser.add_argument("--flags", type=str.split, default=[], help="more for tierkvd: --flags='--a --b'")
    parser.add_argument("phases", nargs="*", metavar="PHASE", default=YEAR)
    options = parser.parse_args()
    for phase in set(options.phases) - set(YEAR):
        parser.error(f"there is no phase {phase}")
    for program in ("tierkvd", "tierkv"):
        if not os.access(options.programs / program, os.X_OK):
            parser.error(f"there is no program {options.programs / program}")
    return options


def play(members: Members, seed: int, phases: list[str]) -> None:
    year = Year(members, seed)
    report = Report(members, year.growth)
    report.phase_print("fill")
    try:
        year.growth.phase_end()
        for phase in phases:
            getattr(year, phase)()
            report.phase_print(phase)
            year.growth.phase_end()
        year.finish()
        report.phase_print("comparison")
        members.record.pause()
    finally:
        report.figures_print()


def main() -> int:
    options = options_parse()
    seed = int(os.environ.get("TIERKV_SEED") or random.randrange(2**32))
    print(f"seed {seed}")
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda number, _: sys.exit(128 + number))
    record = Record()
    # The groups are closed last, after the stage has ended the nodes and printed their logs.
    with ExitStack() as last, Stage("year", options.programs) as stage:
        folder = None if os.environ.get("TIERKV_KEEP") else stage.folder
        try:
            groups = last.enter_context(closing(Groups(MEMORY_BYTES, folder)))
        except OSError as error:
            print(f"left out: it needs root, and control groups that limit memory: {error}")
            return SKIPPED
        members = Members(stage, groups, record, options.flags)
        try:
            play(members, seed, options.phases)
        except Exception:
            # A request may have failed only because its node was killed.
            for member in members.present:
                member.check()
            raise
        finally:
            record.has_ended.set()
    print("passed")
    return 0


sys.exit(main())
