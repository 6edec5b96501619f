"""Runs parts in a temporary folder. `run` gives it namespaces of its own."""
import argparse
import os
import shlex
import signal
import sys
import traceback
from pathlib import Path

import compose
import lifecycle
import values
from machine import Machine

PARTS = {"values": values.run, "lifecycle": lifecycle.run, "compose": compose.run}


def run(machine: Machine, image: str, parts: list[str]) -> bool:
    try:
        machine.boot(image)
        for part in parts:
            print(part, flush=True)
            PARTS[part](machine)
        machine.check()
    except Exception:
        machine.print_logs()
        traceback.print_exc(file=sys.stdout)
        return False
    print(f"{len(parts)} passed")
    return True


def keep(machine: Machine, unshare_pid: int) -> None:
    variables = shlex.join(f"{name}={value}" for name, value in machine.environment.items())
    enter = machine.write("enter", f"#!/bin/sh\nexec nsenter --target {unshare_pid} --mount --net --uts "
                                   f'--pid=/proc/{unshare_pid}/ns/pid_for_children --wdns="$PWD" '
                                   f'env -i {variables} "$@"\n')
    os.chmod(enter, 0o755)
    print(f"Kubernetes runs until Ctrl-C, with the storage classes ssd and hdd. Try: {enter} kubectl get all",
          flush=True)
    signal.pause()


def main() -> bool:
    parser = argparse.ArgumentParser()
    parser.add_argument("--keep", type=int)
    parser.add_argument("tools", type=Path)
    parser.add_argument("image")
    parser.add_argument("parts", nargs="*")
    options = parser.parse_args()
    with Machine(options.tools) as machine:
        passed = run(machine, options.image, options.parts)
        if options.keep:
            keep(machine, options.keep)
    return passed


if __name__ == "__main__":
    if os.getpid() != 1:
        sys.exit("start this by tests/system/kubernetes/run")
    for ending in (signal.SIGINT, signal.SIGTERM):
        signal.signal(ending, lambda number, _: sys.exit(128 + number))
    sys.exit(0 if main() else 1)
