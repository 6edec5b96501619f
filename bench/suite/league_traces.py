#!/usr/bin/env python3
"""Turns five public recordings into the traces of docs/reference/league.md.

That page says where to get the recordings. This script downloads nothing, and needs the program zstd.
Each line of a trace is KEY SIZE OP. A key keeps the size of its first request.
"""

import argparse
import csv
import gzip
import itertools
import lzma
import os
import struct
import subprocess
import sys
import zlib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple


class Request(NamedTuple):
    key: int
    size: int = 1
    op: str = "r"


def read_oltp(data: bytes) -> Iterator[Request]:
    """A line has the first page, the number of pages, and two unused fields."""
    text = subprocess.run(["zstd", "-dc"], input=data, stdout=subprocess.PIPE, check=True).stdout
    for line in text.splitlines():
        first, count, _, _ = map(int, line.split())
        for page in range(first, first + count):
            yield Request(page)


def read_orm_busy(data: bytes) -> Iterator[Request]:
    """Each key is a big-endian number of 32 bits."""
    for (key,) in struct.iter_unpack(">I", lzma.decompress(data)):
        yield Request(key)


def read_sprite(data: bytes) -> Iterator[Request]:
    """A line has a block. Blocks count from 0, and the league's keys from 1."""
    for block in gzip.decompress(data).split():
        yield Request(int(block) + 1)


def read_vm_io(data: bytes) -> Iterator[Request]:
    """The key is the request's first block, and the operation is a SCSI code."""
    operations = {"28": "r", "2a": "w"}
    for row in csv.DictReader(data.decode().splitlines(), restval=""):
        yield Request(int(row["lbn"]), int(row["size"]), operations[row["op"]])


def read_web(data: bytes) -> Iterator[Request]:
    """A line has a time, an object and its size. Objects count from 0."""
    for line in lzma.decompress(data).splitlines():
        _, number, size = map(int, line.split())
        yield Request(number + 1, size)


class Recipe(NamedTuple):
    source: str
    trace: str
    read: Callable[[bytes], Iterator[Request]]
    # The number of requests to take from the start of the recording.
    requests: int


RECIPES = (
    Recipe("OLTP.lis.zst", "oltp.txt", read_oltp, 600_000),
    Recipe("orm-busy.trace.xz", "orm-busy.txt", read_orm_busy, 1_000_000),
    Recipe("sprite.trace.gz", "sprite.txt", read_sprite, 133_996),
    Recipe("cloudPhysicsIO.csv", "vm-io.txt", read_vm_io, 113_872),
    Recipe("request.trace.xz", "web.txt", read_web, 66_987),
)

FORMAT_ERRORS = (ValueError, KeyError, EOFError, csv.Error, gzip.BadGzipFile, lzma.LZMAError, struct.error,
                 subprocess.CalledProcessError, zlib.error)


def find_sources(folder: Path) -> dict[str, Path]:
    """Finds each recording by its name, at any depth. Exits if one is missing or ambiguous."""
    names = [recipe.source for recipe in RECIPES]
    found: dict[str, Path] = {}
    for parent, _, files in os.walk(folder, followlinks=True):
        for name in set(files).intersection(names):
            path = Path(parent, name)
            if name in found and found[name].read_bytes() != path.read_bytes():
                sys.exit(f"{found[name]} and {path} differ; give a folder that has only one of them")
            found[name] = path
    missing = [name for name in names if name not in found]
    if missing:
        sys.exit(f"{folder} lacks {', '.join(missing)}; docs/reference/league.md names the sources")
    return found


def convert(recipe: Recipe, source: Path, trace: Path) -> None:
    """Writes one trace. Exits without writing it if the recording is damaged."""
    sizes: dict[int, int] = {}
    lines = []
    try:
        for key, size, op in itertools.islice(recipe.read(source.read_bytes()), recipe.requests):
            lines.append(f"{key} {sizes.setdefault(key, size)} {op}\n")
    except FORMAT_ERRORS as error:
        sys.exit(f"{source} is damaged or has another format, at request {len(lines) + 1}: {error}")
    if not lines:
        sys.exit(f"{source} has no requests")
    trace.write_text("".join(lines))
    print(f"{trace}: {len(lines)} requests, {len(sizes)} keys")
    if len(lines) < recipe.requests:
        print(f"warning: {source} is short: the league has {recipe.requests} requests", file=sys.stderr)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sources", type=Path, help="folder that has these files, at any depth: " +
                        ", ".join(recipe.source for recipe in RECIPES))
    parser.add_argument("traces", type=Path, help="folder for the five traces; it is created if absent")
    arguments = parser.parse_args()
    try:
        sources = find_sources(arguments.sources)
        arguments.traces.mkdir(parents=True, exist_ok=True)
        for recipe in RECIPES:
            convert(recipe, sources[recipe.source], arguments.traces / recipe.trace)
    except OSError as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
