"""The rig of one measurement: fresh nodes, requests and commands, and the processor time of them all."""
import ctypes
import http.client
import json
import random
import resource
import selectors
import socket
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import quote

import harness
from harness import Cluster, Node, Stage, expect

PAGE = 20
KEYS_PER_WRITE = 2000
COMMAND_S_MAX = 30
ROUNDS = 3
IN_FLIGHT = 64
NODE_FLAGS = ("--memory-bytes=1GiB", "--request-timeout=60s")


def key(number: int, prefix: str = "app/") -> str:
    return f"{prefix}k{number:07}"


def document(number: int, version: int = 1) -> str:
    return f'{{"number":{number},"version":{version}}}'


def documents(count: int, prefix: str = "app/", version: int = 1) -> dict[str, str]:
    return {key(i, prefix): document(i, version) for i in range(count)}


def page_start(turn: int, count: int) -> int:
    """Spreads pages over all keys, so that the cache of lists does not answer them."""
    return turn * 7919 % (count - PAGE)


def process_seconds(pid: int) -> float:
    clock = ctypes.c_int()
    expect("clock of a process", ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)), 0)
    return time.clock_gettime(clock.value)


class Rig(Stage):
    """A load gets a rig whose `node` is ready. It prepares its input, and calls `timed` or `repeat` once."""

    def __init__(self, build: Path) -> None:
        super().__init__("scaling", build / "src")
        self.environment["PATH"] = f"{build}/bench:" + self.environment["PATH"]
        self.spent_ms = 0.0
        self.shuffler: random.Random | None = None  # If set, `put` writes in a random order
        self.node: Node

    def print_logs(self) -> None:
        """The report has one line for a failure. TIERKV_KEEP keeps the logs."""

    def start_node(self, name: str, *flags: str) -> Node:
        program = str(self.programs / "tierkvd")
        return Cluster(self, program, *NODE_FLAGS, *flags, kinds=["dns", "etcd"], names=[name]).nodes[0]

    def seconds(self) -> float:
        """The processor time of all commands that have ended, and of all running processes."""
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        running = [process.pid for process in self.processes.values()]
        return ended.ru_utime + ended.ru_stime + sum(map(process_seconds, running))

    def settle(self) -> None:
        """Waits until the background work of the preparation has ended, or for three seconds."""
        for _ in range(60):
            before = self.seconds()
            time.sleep(0.05)
            if self.seconds() - before < 0.001:
                return

    @contextmanager
    def timed(self) -> Iterator[None]:
        self.settle()
        before = self.seconds()
        yield
        self.spent_ms = (self.seconds() - before) * 1000

    def repeat(self, work: Callable[[int], object], times: int = 30) -> None:
        """Times one call of `work`: the mean of the cheapest round. Each call gets another number."""
        self.settle()
        rounds = []
        for first in range(0, ROUNDS * times, times):
            before = self.seconds()
            for turn in range(first, first + times):
                work(turn)
            rounds.append(self.seconds() - before)
        self.spent_ms = min(rounds) * 1000 / times

    def ask(self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> Any:
        return harness.ask(self.node.address, method, path, body, headers)

    def get(self, path: str) -> Any:
        return self.ask("GET", path)

    def put(self, values: dict[str, str], node: Node | None = None) -> int:
        """Returns the last revision."""
        pairs, revision = list(values.items()), 0
        if self.shuffler:
            self.shuffler.shuffle(pairs)
        for first in range(0, len(pairs), KEYS_PER_WRITE):
            part = dict(pairs[first:first + KEYS_PER_WRITE])
            revision = (node or self.node).api("POST", "/key", part)["revision"]
        return revision

    def pages(self, path: str, first: str, method: str = "GET") -> Iterator[Any]:
        """Follows the cursors of a list. `path` ends with the parameters of every request."""
        page = self.ask(method, f"{path}&{first}")
        yield page
        while "next" in page:
            page = self.ask(method, f"{path}&next={quote(page['next'])}")
            yield page

    def values(self, prefix: str = "app/") -> dict[str, str]:
        pages = self.pages("/key?limit=10000", f"prefix={prefix}")
        return {row["key"]: row["value"] for page in pages for row in page["keys"]}

    def count(self, prefix: str = "app/") -> int:
        return int(self.get(f"/key?prefix={prefix}&count")["count"])

    def begin(self, method: str, path: str, body: Any = None) -> http.client.HTTPConnection:
        """Sends a request that waits. `finish` reads its response."""
        connection = http.client.HTTPConnection(self.node.address, timeout=harness.WAIT_S_MAX)
        self.ports.enter_context(closing(connection))
        connection.request(method, path, None if body is None else json.dumps(body).encode())
        return connection

    @staticmethod
    def finish(connection: http.client.HTTPConnection) -> Any:
        response = connection.getresponse()
        content = response.read()
        expect(f"status of {content[:200]!r}", response.status, 200)
        return json.loads(content or "null")

    def ask_all(self, method: str, requests: list[tuple[str, Any]]) -> list[Any]:
        """Sends each path with its body. Many are in flight, so that the writes share their flushes."""
        links = [self.begin(method, path, body) for path, body in requests[:IN_FLIGHT]]
        answers = []
        for number in range(len(requests)):
            link = links[number % IN_FLIGHT]
            answers.append(self.finish(link))
            if number + IN_FLIGHT < len(requests):
                path, body = requests[number + IN_FLIGHT]
                link.request(method, path, json.dumps(body).encode())
        return answers

    def in_turn(self, waiters: list[http.client.HTTPConnection]) -> Iterator[Any]:
        """Yields each response when it arrives. The waiters of a lock get theirs one at a time."""
        with selectors.DefaultSelector() as selector:
            for waiter in waiters:
                selector.register(waiter.sock, selectors.EVENT_READ, waiter)
            for _ in waiters:
                ready = selector.select(harness.WAIT_S_MAX)
                expect("holders of the lock", len(ready), 1)
                yield self.finish(selector.unregister(ready[0][0].fileobj).data)

    def datagram(self, message: bytes) -> bytes:
        host, port = self.node.addresses["dns"].split(":")
        with socket.socket(type=socket.SOCK_DGRAM) as link:
            link.settimeout(COMMAND_S_MAX)
            link.sendto(message, (host, int(port)))
            return link.recv(65535)

    def execute(self, arguments: Iterable[str], limits: Iterable[str] = (),
                stdin: str = "/dev/null") -> subprocess.CompletedProcess[str]:
        command = ["prlimit", f"--cpu={COMMAND_S_MAX}", *limits, *arguments]
        with open(self.folder / stdin, "rb") as source:
            return subprocess.run(command, cwd=self.folder, env=self.environment, stdin=source, text=True,
                                  capture_output=True, timeout=harness.WAIT_S_MAX)

    def output(self, arguments: Iterable[str], status: int = 0) -> str:
        result = self.execute(arguments)
        expect(f"status after {result.stderr[-300:]!r}", result.returncode, status)
        return result.stdout

    def command(self, *words: str) -> list[str]:
        return ["tierkv", "--endpoints", self.node.address, "--timeout", "60s", *words]

    def tierkv(self, *words: str, status: int = 0) -> str:
        return self.output(self.command(*words), status)

    def timed_tierkv(self, *words: str, status: int = 0) -> str:
        command = self.command(*words)
        with self.timed():
            return self.output(command, status)

    def read(self, name: str) -> str:
        return (self.folder / name).read_text()


Run = Callable[[Rig, int], None]
