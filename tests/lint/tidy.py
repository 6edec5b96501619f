#!/usr/bin/python3
"""Runs clang-tidy on files of the preset clang, unless they have passed with the very same input before.

usage, in the root of the sources: tests/lint/tidy.py [OPTION...] FILE...
"""
import contextlib
import functools
import glob
import hashlib
import itertools
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

Command = dict[str, str]

ROOT = os.getcwd()
WITHOUT_ANALYZER = "-checks=-clang-analyzer-*"
JOBS = len(os.sched_getaffinity(0))
PASSED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "tierkv/tidy"
TIDY = os.path.realpath(shutil.which("clang-tidy-22") or sys.exit("clang-tidy-22 is missing"))
# Even with -quiet there is a line for each file. Those would bury the findings.
PROGRESS = re.compile(r"^(\[\d+/\d+\] .*|\d+ warnings? generated\.)\n", re.MULTILINE)


def commands_of(files: list[str]) -> dict[str, dict[str, Command]]:
    """The different ways in which each file is compiled. Those that are not compiled are left out."""
    wanted = {os.path.abspath(file) for file in files}
    found: dict[str, dict[str, Command]] = {}
    for command in json.loads(Path("build/clang/compile_commands.json").read_text()):
        if command["file"] in wanted:
            way = re.sub(r" -o \S+", "", command["command"]).replace(ROOT, "")
            found.setdefault(command["file"], {})[way] = command
    return found


def database(commands: list[Command], folder: str) -> str:
    path = Path(folder) / "compile_commands.json"
    path.write_text(json.dumps(commands))
    return str(path)


def inputs_of(commands: list[Command]) -> dict[str, set[str]]:
    """Each file with all that it includes. One that cannot be read to its end is left out."""
    with tempfile.TemporaryDirectory() as folder:
        scan = [Path(TIDY).with_name("clang-scan-deps"), "-compilation-database", database(commands, folder)]
        rules = subprocess.run(list(map(str, scan)), capture_output=True, text=True, check=False).stdout
    found: dict[str, set[str]] = {}
    for rule in rules.replace("\\\n", "").splitlines():
        _, *paths = (word.replace("\\ ", " ") for word in re.findall(r"(?:\\ |\S)+", rule))
        found.setdefault(paths[0], set()).update(paths)
    return found


@functools.cache
def digest(path: str) -> str:
    """Another clone has the same."""
    return path.replace(ROOT, "") + hashlib.sha256(Path(path).read_bytes()).hexdigest()


def mark_of(ways: dict[str, Command], inputs: set[str], options: list[str]) -> Path:
    """It exists once this input has passed."""
    settings = [TIDY, ".clang-tidy", *glob.glob("*/.clang-tidy")]
    key = repr([options, sorted(ways), sorted(map(digest, [*settings, *inputs]))])
    return PASSED / hashlib.sha256(key.encode()).hexdigest()


def passes(files: dict[str, dict[str, Command]], marks: dict[str, Path], options: list[str]) -> bool:
    with tempfile.TemporaryDirectory() as folder:
        database([command for ways in files.values() for command in ways.values()], folder)
        tidy = subprocess.run([TIDY, "-quiet", "-p", folder, *options, *files],
                              stderr=subprocess.PIPE, text=True, check=False)
    sys.stderr.write(PROGRESS.sub("", tidy.stderr))
    if tidy.returncode != 0:
        return False
    with contextlib.suppress(OSError):
        PASSED.mkdir(parents=True, exist_ok=True)
        for file in files:
            marks[file].touch()
    return True


def batches(files: list[str], size: int) -> Iterator[list[str]]:
    """Each is of one folder, so that its files have the same settings."""
    for _, group in itertools.groupby(sorted(files), lambda file: Path(file).parent):
        while batch := list(itertools.islice(group, size)):
            yield batch


def main() -> int:
    options = [word for word in sys.argv[1:] if word.startswith("-")]
    files = commands_of([word for word in sys.argv[1:] if not word.startswith("-")])
    inputs = inputs_of([command for ways in files.values() for command in ways.values()])
    marks = {file: mark_of(ways, inputs.get(file, set()), options) for file, ways in files.items()}
    due = [file for file in files if file not in inputs or not marks[file].exists()]
    # The analyzer needs a process for each file: it keeps names of one file when it goes on to the next.
    size = 20 if WITHOUT_ANALYZER in options else 1
    with ThreadPoolExecutor(JOBS) as pool:
        runs = [pool.submit(passes, {file: files[file] for file in batch}, marks, options)
                for batch in batches(due, size)]
        return 0 if all(run.result() for run in runs) else 1


if __name__ == "__main__":
    sys.exit(main())
