"""usage: main.py TIERKVD PROGRAMS PART HISTORY

Runs one part in a temporary folder. `run` gives it namespaces of its own.
"""
import os
import signal
import sys
from pathlib import Path

import kubernetes
import nomad
import service_account
import vault
from harness import Stage
from store import Store

PARTS = {"kubernetes": kubernetes.run, "figures": kubernetes.figures, "nomad": nomad.run,
         "vault-etcd": vault.run_on_etcd, "vault-consul": vault.run_on_consul,
         "service-account": service_account.run}


def main(server: str, programs: str, part: str, history: str) -> None:
    if os.getpid() != 1:
        sys.exit("start this by tests/system/applications/run")
    with Stage("applications", Path(programs)) as stage:
        stage.run("ip", "link", "set", "lo", "up")
        PARTS[part](stage, Store(stage, server, history == "small"))
        stage.check()


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    main(*sys.argv[1:])
