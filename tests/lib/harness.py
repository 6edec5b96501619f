"""The harness of all tests in Python: a stage for processes, requests, waiting, and clusters of tierkvd."""
import http.client
import json
import os
import random
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Any, TypeVar

ROOT = Path(__file__).resolve().parents[2]
HOST = "127.0.0.1"
WAIT_S_MAX = 180
TIMES = bool(os.environ.get("TIERKV_TIMES"))
ROOT_TOKEN = "the-token-of-root-in-all-of-these-tests"
# Flags of a node that suit a busy machine.
PATIENT = ("--election-timeout=3s", f"--request-timeout={WAIT_S_MAX}s")
Result = TypeVar("Result")
Kind = TypeVar("Kind")


class Refused(Exception):
    def __init__(self, status: int, text: str) -> None:
        super().__init__(f"{status} {text[:500]}")
        self.status = status


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise AssertionError(f"{what}: {found!r:.500}, and not {wanted!r:.500}")


def bound_s(seconds: int) -> int:
    """For an upper bound on a wall time, which only an idle machine can hold. It needs TIERKV_TIMES."""
    return seconds if TIMES else WAIT_S_MAX


def wait(probe: Callable[[], Result], describe: Callable[[], str] = str,
         seconds: float = WAIT_S_MAX) -> Result:
    """Returns the first result of `probe` that is true."""
    started = time.monotonic()
    while not (result := probe()):
        waited_s = time.monotonic() - started
        if waited_s > seconds:
            raise AssertionError(f"not within {seconds} s: {describe()}")
        time.sleep(min(0.25, 0.02 + waited_s / 4))
    return result


def send(connection: http.client.HTTPConnection, method: str, path: str, body: Any,
         headers: dict[str, str]) -> tuple[int, str, bytes]:
    """Returns status, content type and body. A body that is not bytes is sent as JSON."""
    data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    try:
        connection.request(method, path, data, headers)
        response = connection.getresponse()
        return response.status, response.getheader("Content-Type", ""), response.read()
    except (OSError, http.client.HTTPException):
        connection.close()
        raise


def exchange(connection: http.client.HTTPConnection, method: str, path: str, body: Any,
             headers: dict[str, str]) -> Any:
    """Returns the response's JSON, or else its bytes. Raises Refused for any status but 2xx."""
    status, kind, content = send(connection, method, path, body, headers)
    if status // 100 != 2:
        raise Refused(status, f"{method} {path}: {content.decode(errors='replace')}")
    return json.loads(content) if content and "json" in kind else content


def ask(where: int | str, method: str, path: str, body: Any = None,
        headers: dict[str, str] | None = None) -> Any:
    """One exchange with a port of loopback, or with HOST:PORT."""
    address = where if isinstance(where, str) else f"{HOST}:{where}"
    with closing(http.client.HTTPConnection(address, timeout=60)) as connection:
        return exchange(connection, method, path, body, headers or {})


class Stage:
    """A temporary folder, ports and processes, which all end with the `with`.

    Each process has a name, and its output in NAME.log. `programs` comes first in its PATH.
    """

    def __init__(self, name: str, programs: Path | None = None) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix=f"tierkv-{name}-"))
        self.programs = programs or Path("/usr/local/bin")
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.ports = ExitStack()
        self.began = time.monotonic()
        # No proxy, credential or setting of the caller reaches the processes.
        self.environment = {"PATH": f"{self.programs}:/usr/sbin:/usr/bin:/sbin:/bin",
                            "HOME": str(self.folder), "TMPDIR": str(self.folder), "CHECKPOINT_DISABLE": "1",
                            "AWS_EC2_METADATA_DISABLED": "true", "DBUS_SESSION_BUS_ADDRESS": "disabled:"}

    def __enter__(self: Kind) -> Kind:
        return self

    def __exit__(self, _: object, failure: BaseException | None, __: object) -> None:
        for process in reversed(self.processes.values()):
            process.kill()
            process.wait()
        self.ports.close()
        if isinstance(failure, Exception):
            self.print_logs()
        if failure and os.environ.get("TIERKV_KEEP"):
            print(f"kept: {self.folder}")
        else:
            shutil.rmtree(self.folder, ignore_errors=True)

    def free_address(self) -> str:
        """Keeps the port from other tests, in the way of port.c."""
        holder = self.ports.enter_context(socket.socket())
        # Browsers and fetch() refuse the port 10080.
        for port in random.sample(range(10081, 30000), 1000):
            with suppress(OSError):
                holder.bind((HOST, port))
                holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                return f"{HOST}:{port}"
        raise AssertionError("no free port")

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

    def check(self) -> None:
        """No process ends by itself."""
        for name, process in self.processes.items():
            if process.poll() is not None:
                raise AssertionError(f"{name} ended with status {process.returncode}\n{self.tail(name)}")

    def log(self, name: str) -> list[str]:
        return (self.folder / f"{name}.log").read_text(errors="replace").splitlines()

    def tail(self, name: str) -> str:
        return "\n".join([f"---- {name}.log", *(line[:300] for line in self.log(name)[-20:])])

    def print_logs(self) -> None:
        print(*(self.tail(path.stem) for path in sorted(self.folder.glob("*.log"))), sep="\n", flush=True)

    def wait(self, what: str, attempt: Callable[[], Any], seconds: float = WAIT_S_MAX) -> Any:
        """Tries until the result is true, while all processes run. A request that fails counts as false."""
        def probe() -> Any:
            self.check()
            failures.clear()
            try:
                return attempt()
            except (OSError, http.client.HTTPException, Refused) as error:
                failures.append(repr(error))

        failures: list[str] = []
        return wait(probe, lambda: "; ".join([what, *failures]), seconds)


class Node:
    """Keeps its data and its addresses over restarts. `addresses` has one for each setting KIND-listen."""

    def __init__(self, stage: Stage, name: str, command: list[str], addresses: dict[str, str],
                 data: Path | None = None) -> None:
        self.stage, self.name, self.addresses = stage, name, addresses
        self.address = addresses["http"]
        self.url = f"http://{self.address}"
        self.data = data or stage.folder / name
        self.token = ""
        self.command = [*command, f"--node-id={name}", f"--data-dir={self.data}",
                        *(f"--{kind}-listen={address}" for kind, address in addresses.items())]

    @property
    def killed(self) -> bool:
        return self.name not in self.stage.processes

    def kill(self) -> None:
        self.stage.kill(self.name)

    def launch(self, *flags: str) -> None:
        """Starts the process, and does not wait for it."""
        self.stage.start(self.name, *self.command, *flags)

    def await_ready(self, seconds: float = WAIT_S_MAX) -> None:
        try:
            self.stage.wait(f"{self.name} is ready", lambda: ask(self.address, "GET", "/readyz"), seconds)
        except AssertionError as error:
            error.add_note(self.stage.tail(self.name))
            raise

    def start(self, *flags: str) -> None:
        """Returns when it is ready. A node that runs is only waited for."""
        if self.killed:
            self.launch(*flags)
        self.await_ready()

    def request(self, method: str, path: str, body: Any = b"", token: str | None = None,
                headers: dict[str, str] | None = None) -> tuple[int, bytes]:
        """Returns status and body. A follower forwards it."""
        token = self.token if token is None else token
        headers = {"tierkv-forward": "true", **(headers or {})}
        if token:
            headers["authorization"] = f"Bearer {token}"
        with closing(http.client.HTTPConnection(self.address, timeout=WAIT_S_MAX)) as connection:
            status, _, content = send(connection, method, path, body, headers)
        return status, content

    def api(self, method: str, path: str, body: Any = b"", **options: Any) -> Any:
        """Returns the JSON of a request that must succeed."""
        status, content = self.request(method, path, body, **options)
        assert status < 300, f"{method} {path}: {status} {content!r}"
        return json.loads(content)


class Cluster:
    """The first node founds it, and the others join. All are ready. They also listen for `kinds`."""

    def __init__(self, stage: Stage, program: str, *flags: str, kinds: Sequence[str] = (),
                 names: Sequence[str] = ("node1", "node2", "node3")) -> None:
        self.stage, self.flags, self.kinds = stage, flags, ("http", "raft", *kinds)
        self.program = os.path.abspath(program)
        self.nodes: list[Node] = []
        for name in names:
            self.add(name)

    def next_addresses(self) -> dict[str, str]:
        return {kind: self.stage.free_address() for kind in self.kinds}

    def add(self, name: str, *flags: str) -> None:
        join = [f"--join={first.address}" for first in self.nodes[:1]]
        command = [self.program, *self.flags, *join, *flags]
        self.nodes.append(Node(self.stage, name, command, self.next_addresses()))
        self.nodes[-1].start()

    def add_root(self) -> None:
        """From here on the nodes check rights, and requests have ROOT_TOKEN by default."""
        self.nodes[0].api("PUT", "/users/root", {})
        self.nodes[0].api("POST", "/users/root/tokens", {"secret": ROOT_TOKEN, "label": "tests"})
        self.nodes[0].api("PUT", "/users/root/roles/root")
        for node in self.nodes:
            node.token = ROOT_TOKEN

    def leader(self) -> Node:
        """Each node that was not killed must answer."""
        running = [node for node in self.nodes if not node.killed]
        leaders: list[Node] = self.stage.wait("a node leads", lambda: [
            node for node in running if node.api("GET", "/status")["role"] == "leader"])
        return leaders[0]

    def followers(self) -> list[Node]:
        leader = self.leader()
        return [node for node in self.nodes if node is not leader and not node.killed]

    def heal(self) -> None:
        """Restarts the killed nodes, and waits until all are ready. Fails if a node ended by itself."""
        for node in self.nodes:
            if node.killed:
                node.launch()
        for node in self.nodes:
            node.await_ready()
