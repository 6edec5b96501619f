"""A plain HTTP client that writes numbered keys through the Service, and follows no redirect."""
import http.client
import os
import ssl
import threading
import time
from contextlib import closing, suppress
from typing import Any

from harness import Refused, exchange, expect
from release import Release

PAUSE_S_MAX = 3
INTERVAL_S = 0.1


class Writer:
    def __init__(self, release: Release) -> None:
        self.release = release
        self.machine = release.machine
        self.acknowledged: list[int] = []
        self.given_up: set[int] = set()  # Written between a backup and its restore
        self.times: list[float] = []  # Of each acknowledgement
        self.checked = 0
        self.stopping = threading.Event()
        threading.Thread(target=self.write, daemon=True).start()

    def ask(self, host: str, method: str, path: str, body: Any = None, timeout_s: float = 10) -> Any:
        with closing(http.client.HTTPSConnection(f"{host}.{self.release.name}.svc.cluster.local", 8091,
                                                 context=self.tls, timeout=timeout_s)) as connection:
            return exchange(connection, method, path, body, {})

    def write(self) -> None:
        with suppress(PermissionError):
            os.nice(-15)  # For this thread: its own wait for a processor is no pause of the cluster
        # It never reads the Secret again, so the chart must keep the CA.
        files = self.machine.wait("root has a certificate", lambda: self.release.secret("kv-admin"))
        self.tls = ssl.create_default_context(cadata=files["ca.crt"])
        self.tls.load_cert_chain(self.machine.write("writer.pem", files["tls.crt"] + files["tls.key"]))
        number = 0
        while not self.stopping.wait(INTERVAL_S):
            number += 1
            with suppress(OSError, http.client.HTTPException, Refused):
                self.ask("kv", "PUT", f"/key/writer/{number}", b"%d" % number, timeout_s=1)
                self.times.append(time.monotonic())
                self.acknowledged.append(number)

    def stored(self, pod: str) -> set[int]:
        """The writes in this pod's own copy."""
        pages = [self.ask(f"{pod}.kv-nodes", "GET", "/key?level=stale&prefix=writer/")]
        while cursor := pages[-1].get("next"):
            pages.append(self.ask(f"{pod}.kv-nodes", "GET", f"/key?level=stale&next={cursor}"))
        return {int(row["value"]) for page in pages for row in page["keys"]
                if row["key"] == f"writer/{row['value']}"}

    def check(self, step: str, was_down: bool = False) -> None:
        """Writes go on, every pod has all of them, and none has paused for long since the last check."""
        count = len(self.acknowledged) + 10
        self.machine.wait("writes go on", lambda: len(self.acknowledged) >= count)
        wanted = set(self.acknowledged[:count]) - self.given_up
        for pod in self.release.pods():
            self.machine.wait(f"{pod} has all acknowledged writes", lambda: wanted <= self.stored(pod), 30)
        times, self.checked = self.times[self.checked:count], count - 1
        pause_s = max(later - earlier for earlier, later in zip(times, times[1:]))
        self.machine.say(f"{step}: {len(times) - 1} writes, longest pause {pause_s:.1f} s")
        expect(f"no pause exceeds {PAUSE_S_MAX} s", was_down or pause_s <= PAUSE_S_MAX, True)
