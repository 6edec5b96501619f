#!/usr/bin/python3
"""Fails if more than LIMIT object files reach each other through their calls, and prints those calls.

A file calls another if it uses a symbol that the other defines. Without a fault it prints the size
of the largest circle.

usage: tests/lint/call_circles.py LIMIT OBJECT...
"""
import os
import subprocess
import sys

Calls = dict[str, dict[str, list[str]]]


def calls_of(objects: list[str]) -> Calls:
    """For each file, the files that it calls, and by which symbols."""
    listing = subprocess.run(["nm", "--extern-only", "--portability", "--print-file-name", *objects],
                             check=True, text=True, stdout=subprocess.PIPE).stdout
    lines = (line.rsplit(": ", 1) for line in listing.splitlines())
    rows = [(file, *rest.split()[:2]) for file, rest in lines]
    owners = {symbol: file for file, symbol, kind in rows if kind != "U"}
    calls: Calls = {file: {} for file in objects}
    for file, symbol, kind in rows:
        if kind == "U" and symbol in owners:
            calls[file].setdefault(owners[symbol], []).append(symbol)
    return calls


def reached_from(calls: Calls, start: str) -> set[str]:
    reached = {start}
    waiting = [start]
    while waiting:
        new = calls[waiting.pop()].keys() - reached
        reached |= new
        waiting += new
    return reached


def main() -> int:
    limit, objects = int(sys.argv[1]), sys.argv[2:]
    calls = calls_of(objects)
    if not any(calls.values()):
        print("nm shows no call between these files")
        return 1
    reached = {file: reached_from(calls, file) for file in objects}
    largest = max(({other for other in reached[file] if file in reached[other]} for file in objects), key=len)
    print(f"the largest circle has {len(largest)} of {len(objects)} files; {limit} are allowed")
    if len(largest) <= limit:
        return 0
    folder = os.path.commonpath(objects) + "/"
    for file in sorted(largest):
        for other in sorted(calls[file].keys() & largest):
            print(f"{file.removeprefix(folder)} calls {other.removeprefix(folder)}:", *calls[file][other])
    return 1


if __name__ == "__main__":
    sys.exit(main())
