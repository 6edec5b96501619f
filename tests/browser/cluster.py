"""Three nodes that check rights, for the tests of the console."""
import http.client
import json
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Callable, Sequence, TypeVar

from stage import WAIT_S_MAX, Server, free_address

ROOT_TOKEN = "the-token-of-root-in-the-browser-tests"
Result = TypeVar("Result")


def wait(probe: Callable[[], Result], describe: Callable[[], str] = lambda: "") -> Result:
    """Returns the first result of `probe` that is true."""
    started = time.monotonic()
    while not (result := probe()):
        waited_s = time.monotonic() - started
        if waited_s > WAIT_S_MAX:
            raise AssertionError(f"waited in vain {describe()}")
        time.sleep(min(0.25, 0.02 + waited_s / 4))
    return result


class Node:
    """Keeps its data and its addresses over restarts."""

    def __init__(self, stack: ExitStack, folder: Path, name: str, command: list[str]) -> None:
        self.name = name
        self.address = free_address(stack)
        self.url = f"http://{self.address}"
        self.log = folder / f"{name}.log"
        self.command = [*command, f"--node-id={name}", f"--data-dir={folder / name}",
                        f"--http-listen={self.address}", f"--raft-listen={free_address(stack)}"]
        self.start()
        stack.callback(self.kill)

    def start(self) -> None:
        self.server = Server(self.log, self.command, {"http": self.address})
        self.killed = False

    def kill(self) -> None:
        self.server.kill()
        self.killed = True

    def request(self, method: str, path: str, body: Any = b"", token: str = ROOT_TOKEN,
                headers: dict[str, str] | None = None) -> tuple[int, bytes]:
        """Returns status and body. A body that is not bytes is sent as JSON."""
        headers = {"tierkv-forward": "true", **(headers or {})}
        if token:
            headers["authorization"] = f"Bearer {token}"
        connection = http.client.HTTPConnection(self.address, timeout=WAIT_S_MAX)
        try:
            connection.request(method, path, body if isinstance(body, bytes) else json.dumps(body), headers)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def api(self, method: str, path: str, body: Any = b"", **options: Any) -> Any:
        """Returns the JSON of a request that must succeed."""
        status, content = self.request(method, path, body, **options)
        assert status < 300, f"{method} {path}: {status} {content!r}"
        return json.loads(content)


class Cluster:
    def __init__(self, stack: ExitStack, folder: Path, program: str, flags: Sequence[str]) -> None:
        # The timeouts suit a busy machine.
        command = [program, "--election-timeout=3s", f"--request-timeout={WAIT_S_MAX}s", *flags]
        self.nodes: list[Node] = []
        for name in ("node1", "node2", "node3"):
            join = [f"--join={first.address}" for first in self.nodes[:1]]
            self.nodes.append(Node(stack, folder, name, command + join))
            self.nodes[-1].server.get("/readyz")
        self.nodes[0].api("PUT", "/users/root", {}, token="")
        self.nodes[0].api("POST", "/users/root/tokens", {"secret": ROOT_TOKEN, "label": "tests"}, token="")
        self.nodes[0].api("PUT", "/users/root/roles/root", token="")

    def leader(self) -> Node:
        running = [node for node in self.nodes if not node.killed]
        return wait(lambda: [node for node in running if node.api("GET", "/status")["role"] == "leader"])[0]

    def followers(self) -> list[Node]:
        leader = self.leader()
        return [node for node in self.nodes if node is not leader and not node.killed]

    def heal(self) -> None:
        """Restarts the killed nodes, and waits until all are ready. Fails if a node ended by itself."""
        for node in self.nodes:
            if node.killed:
                node.start()
        for node in self.nodes:
            node.server.get("/readyz")
