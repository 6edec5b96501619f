#!/usr/bin/python3
"""Runs clang-tidy on files of the preset clang, unless they have passed with the very same input before.

usage, in the root of the sources: tests/lint/tidy.py [OPTION...] FILE...
"""
import functools
import glob
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

Command = dict[str, str]

ROOT = os.getcwd()
JOBS = len(os.sched_getaffinity(0))
PASSED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "tierkv/tidy"
TIDY = os.path.realpath(shutil.which("clang-tidy") or shutil.which("clang-tidy-14") or "clang-tidy")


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


def passes(file: str, ways: dict[str, Command], inputs: set[str], options: list[str]) -> bool:
    settings = [TIDY, ".clang-tidy", *glob.glob("*/.clang-tidy")]
    key = repr([options, sorted(ways), sorted(map(digest, [*settings, *inputs]))])
    mark = PASSED / hashlib.sha256(key.encode()).hexdigest()
    if inputs and mark.exists():
        return True
    # A process for each file: the analyzer keeps names of one file when it goes on to the next.
    with tempfile.TemporaryDirectory() as folder:
        database(list(ways.values()), folder)
        if subprocess.run([TIDY, "-quiet", "-p", folder, *options, file], check=False).returncode != 0:
            return False
    try:
        PASSED.mkdir(parents=True, exist_ok=True)
        mark.touch()
    except OSError:
        pass
    return True


def main() -> int:
    options = [word for word in sys.argv[1:] if word.startswith("-")]
    files = commands_of([word for word in sys.argv[1:] if not word.startswith("-")])
    inputs = inputs_of([command for ways in files.values() for command in ways.values()])
    with ThreadPoolExecutor(JOBS) as pool:
        runs = [pool.submit(passes, file, files[file], inputs.get(file, set()), options) for file in files]
        return 0 if all(run.result() for run in runs) else 1


if __name__ == "__main__":
    sys.exit(main())
