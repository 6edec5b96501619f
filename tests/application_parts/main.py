"""usage: main.py TIERKVD PROGRAMS PART HISTORY

Runs one part of tests/applications in a temporary folder. That command gives it namespaces of its own.
"""
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback
from pathlib import Path

import kubernetes
import nomad
import vault
from stage import Cluster, Stage

PARTS = {"kubernetes": kubernetes.run, "figures": kubernetes.figures, "nomad": nomad.run,
         "vault-etcd": vault.run_on_etcd, "vault-consul": vault.run_on_consul}


def main(server: str, programs: str, part: str, history: str) -> bool:
    if os.getpid() != 1:
        sys.exit("start this by tests/applications")
    stage = Stage(Path(tempfile.mkdtemp(prefix="tierkv-applications-")), Path(programs))
    passed = False
    try:
        subprocess.run(["ip", "link", "set", "lo", "up"], env=stage.environment, check=True)
        PARTS[part](stage, Cluster(stage, Path(server), history == "small"))
        stage.check()
        passed = True
    except Exception:
        stage.print_logs()
        traceback.print_exc()
    finally:
        stage.kill_all()
        if not passed and os.environ.get("TIERKV_KEEP"):
            print(f"kept: {stage.folder}")
        else:
            shutil.rmtree(stage.folder, ignore_errors=True)
    return passed


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    sys.exit(0 if main(*sys.argv[1:]) else 1)
