"""What all parts need: processes, requests, waiting, and a cluster of three.

The network is the part's own, so all ports are fixed.
"""
import http.client
import json
import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

WAIT_S_MAX = 180
HOST = "127.0.0.1"
HTTP_PORTS, RAFT_PORTS, ETCD_PORTS = (8501, 8502, 8503), (8081, 8082, 8083), (2371, 2372, 2373)
ETCD_URLS = ",".join(f"http://{HOST}:{port}" for port in ETCD_PORTS)


class Refused(Exception):
    def __init__(self, status: int, text: str) -> None:
        super().__init__(f"{status} {text[:500]}")
        self.status = status


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise AssertionError(f"{what}: {found!r:.500}, and not {wanted!r:.500}")


def exchange(connection: http.client.HTTPConnection, method: str, path: str, body: Any,
             headers: dict[str, str]) -> Any:
    """Bodies are JSON, unless they are bytes. Raises Refused for any status but 2xx."""
    data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    try:
        connection.request(method, path, data, headers)
        answer = connection.getresponse()
        text = answer.read()
    except (OSError, http.client.HTTPException):
        connection.close()
        raise
    if answer.status // 100 != 2:
        raise Refused(answer.status, f"{method} {path}: {text.decode(errors='replace')}")
    return json.loads(text) if text and "json" in answer.getheader("Content-Type", "") else text


def ask(port: int, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> Any:
    connection = http.client.HTTPConnection(HOST, port, timeout=60)
    try:
        return exchange(connection, method, path, body, headers or {})
    finally:
        connection.close()


class Stage:
    """The processes of a part. Each has a name, and its output in NAME.log."""

    def __init__(self, folder: Path, programs: Path) -> None:
        self.folder = folder
        self.programs = programs
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.began = time.monotonic()
        # No proxy, credential or setting of the caller reaches the applications.
        self.environment = {"PATH": f"{programs}:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(folder),
                            "TMPDIR": str(folder), "CHECKPOINT_DISABLE": "1",
                            "AWS_EC2_METADATA_DISABLED": "true", "DBUS_SESSION_BUS_ADDRESS": "disabled:"}

    def say(self, text: str) -> None:
        print(f"  {time.monotonic() - self.began:4.0f} s  {text}", flush=True)

    def write(self, name: str, content: Any) -> str:
        (self.folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
        return str(self.folder / name)

    def run(self, *arguments: str) -> str:
        result = subprocess.run(arguments, cwd=self.folder, env=self.environment, timeout=WAIT_S_MAX,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        expect(f"status of {arguments[0]}, which said\n{result.stdout}", result.returncode, 0)
        return result.stdout

    def start(self, name: str, *arguments: str) -> None:
        with (self.folder / f"{name}.log").open("ab") as log:
            self.processes[name] = subprocess.Popen(arguments, cwd=self.folder, env=self.environment,
                                                    stdout=log, stderr=log)

    def kill(self, name: str) -> None:
        self.check()
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def kill_all(self) -> None:
        while self.processes:
            process = self.processes.popitem()[1]
            process.kill()
            process.wait()

    def check(self) -> None:
        """No process ends by itself."""
        for name, process in self.processes.items():
            expect(f"exit status of {name}", process.poll(), None)

    def log(self, name: str) -> list[str]:
        return (self.folder / f"{name}.log").read_text(errors="replace").splitlines()

    def print_logs(self) -> None:
        for path in sorted(self.folder.glob("*.log")):
            print(f"---- {path.name}", *(line[:300] for line in self.log(path.stem)[-8:]), sep="\n")

    def processor_s(self, name: str) -> float:
        fields = Path(f"/proc/{self.processes[name].pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def wait(self, what: str, attempt: Callable[[], Any], seconds: float = WAIT_S_MAX) -> Any:
        """Tries until the result is true. A request that fails counts as false."""
        deadline = time.monotonic() + seconds
        while True:
            self.check()
            failure = None
            try:
                if result := attempt():
                    return result
            except (OSError, http.client.HTTPException, Refused) as error:
                failure = error
            if time.monotonic() > deadline:
                raise AssertionError(f"not within {seconds} s: {what}") from failure
            time.sleep(0.2)


class Cluster:
    """Three nodes. Only their addresses are set, and the size of a small history."""

    NAMES = ("n0", "n1", "n2")

    def __init__(self, stage: Stage, server: Path, small: bool) -> None:
        self.stage = stage
        self.server = server
        self.small = small
        self.restores = 0
        for node in range(3):
            self.start(node)

    def start(self, node: int, *flags: str) -> None:
        name = self.NAMES[node]
        self.stage.start(name, str(self.server), f"--data-dir={name}-{self.restores}", f"--node-id={name}",
                         f"--http-listen={HOST}:{HTTP_PORTS[node]}",
                         f"--raft-listen={HOST}:{RAFT_PORTS[node]}",
                         f"--etcd-listen={HOST}:{ETCD_PORTS[node]}",
                         *[f"--join={HOST}:{HTTP_PORTS[0]}"] * (node > 0),
                         *["--history-bytes=4MiB"] * self.small, *flags)
        self.stage.wait(f"{name} is ready", lambda: ask(HTTP_PORTS[node], "GET", "/readyz"))

    def leader(self) -> int:
        running = [node for node in range(3) if self.NAMES[node] in self.stage.processes]
        return int(self.stage.wait("a node leads", lambda: [
            node for node in running if ask(HTTP_PORTS[node], "GET", "/status")["role"] == "leader"])[0])

    def kill_leader(self) -> int:
        """Returns the node, once another one leads."""
        node = self.leader()
        self.stage.kill(self.NAMES[node])
        self.stage.say(f"killed the leader {self.NAMES[node]}; {self.NAMES[self.leader()]} leads")
        return node

    def age(self) -> None:
        """Writes until all present keys are older than a small history."""
        def oldest(port: int) -> int:
            return next(int(float(line.split()[1])) for line in ask(port, "GET", "/metrics").splitlines()
                        if line.startswith(b"tierkv_history_oldest_revision "))

        def write() -> bool:
            for _ in range(16):
                ask(HTTP_PORTS[0], "PUT", "/v1/kv/ballast", os.urandom(64 << 10))
            return all(oldest(port) > revision for port in HTTP_PORTS)

        if self.small:
            revision = ask(HTTP_PORTS[self.leader()], "GET", "/status")["revision"]
            self.stage.wait("the history moves on", write)
            self.stage.say("all keys are older than the history")

    def backup(self) -> None:
        self.stage.run(str(self.server.with_name("tierkv")), "-e", f"{HOST}:{HTTP_PORTS[self.leader()]}",
                       "backup", "backup.tierkv")

    def restore(self) -> None:
        """Replaces all nodes by empty ones at the same addresses."""
        for name in self.NAMES:
            self.stage.kill(name)
        self.restores += 1
        self.start(0, "--restore=backup.tierkv")
        self.start(1)
        self.start(2)
        self.stage.say("restored the backup into a new cluster")
