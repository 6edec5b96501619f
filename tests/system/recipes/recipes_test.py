"""Runs the code of docs/guides/recipes.md in several clients, while the cluster's leader is killed or frozen.

client.mjs has the clients' roles. They reach the nodes through relays, which can lose or delay a response.
"""
import hashlib
import os
import re
import select
import shutil
import signal
import socket
import sys
import threading
import time
import unittest
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from harness import HOST, PATIENT, ROOT, WAIT_S_MAX, Cluster, Node, Stage

TIERKVD = sys.argv.pop(1)
CLIENTS = ("a", "b", "c")
EXPORTS = "export {campaign, follow, leaderLock, read, request, update, withLock};\n"


class Relay:
    """Passes the bytes between one client and one node."""

    def __init__(self, node: Node, passes: Callable[[bytes], bool]) -> None:
        """`passes` sees the bytes of both directions. It may block, or return false to hang up."""
        self.node, self.passes = node, passes
        self.listener = socket.create_server((HOST, 0))
        self.address = f"{HOST}:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        with self.listener, suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=[self.listener.accept()[0]], daemon=True).start()

    def serve(self, client: socket.socket) -> None:
        host, port = self.node.address.split(":")
        with client, suppress(OSError), socket.create_connection((host, int(port))) as server:
            for end in client, server:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := (source := select.select([client, server], [], [])[0][0]).recv(65536):
                if not self.passes(data):
                    return
                (server if source is client else client).sendall(data)

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)


class Recipes(unittest.TestCase):
    stage: Stage
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.stage = cls.enterClassContext(Stage("recipes"))
        blocks = re.findall(r"(?ms)^```js\n(.*?)^```$", (ROOT / "docs/guides/recipes.md").read_text())
        cls.stage.write("recipes.mjs", "\n".join([*blocks, EXPORTS]))
        shutil.copy(Path(__file__).with_name("client.mjs"), cls.stage.folder)
        cls.cluster = Cluster(cls.stage, TIERKVD, *PATIENT)

    def setUp(self) -> None:
        self.cluster.heal()
        self.leader = self.cluster.leader()
        self.survivor = self.cluster.followers()[0]
        self.survivor.api("DELETE", "/key?prefix=&all=true")
        (self.stage.folder / "stop").unlink(missing_ok=True)
        self.lock_requests: Counter[str] = Counter()
        # Gets the client's name before each response to a successful transaction. False loses the response.
        self.on_success: Callable[[str], bool] = lambda _: True

    def start(self, role: str, name: str) -> None:
        def passes(data: bytes) -> bool:
            self.lock_requests[name] += b'"wait":' in data
            return b'"succeeded":true' not in data or self.on_success(name)

        # The first client begins at a follower, and the others at the node that will be killed.
        first = self.survivor if name == CLIENTS[0] else self.leader
        nodes = sorted(self.cluster.nodes, key=lambda node: node is not first)
        relays = [Relay(node, passes) for node in nodes]
        for relay in relays:
            self.addCleanup(relay.close)
        self.stage.write(f"{name}.log", "")
        self.stage.start(name, "env", f"TIERKV_ENDPOINTS={','.join(relay.address for relay in relays)}",
                         shutil.which("node") or "node", "client.mjs", role, name)
        self.addCleanup(self.end, name)

    def end(self, name: str) -> None:
        process = self.stage.processes.pop(name)
        process.kill()
        process.wait()

    def lose_one_response_each(self) -> None:
        successes: Counter[str] = Counter()

        def passes(name: str) -> bool:
            successes[name] += 1
            return successes[name] != 7

        self.on_success = passes

    def count(self, name: str, line: str) -> int:
        return self.stage.log(name).count(line)

    def await_writes(self, *names: str, more: int = 5) -> None:
        goals = {name: self.count(name, "written") + more for name in names}
        self.stage.wait("all write", lambda: all(self.count(n, "written") >= goals[n] for n in names))

    def write_through_failover(self, *names: str) -> None:
        self.await_writes(*names, more=3)
        self.leader.kill()
        self.await_writes(*names, more=8)
        self.stop(*names)

    def stop(self, *names: str) -> None:
        self.stage.write("stop", "")
        self.stage.wait("all stop", lambda: all(self.count(name, "stopped") for name in names))

    def assert_each_increment_counts_once(self) -> None:
        counter = self.survivor.api("GET", "/key/counter?level=consistent")["counter"]
        self.assertEqual(int(counter), sum(self.count(name, "written") for name in CLIENTS))

    def await_followers(self) -> None:
        keys = self.survivor.api("GET", "/key?prefix=folder/&limit=10000&level=consistent")["keys"]
        lines = sorted(f"{row['key']}={row['value']}" for row in keys)
        state = "state " + hashlib.sha256("\n".join(lines).encode()).hexdigest()
        self.stage.wait("all have the keys", lambda: all(self.stage.log(n)[-1] == state for n in CLIENTS))

    def reports(self) -> list[tuple[int, int, int, str]]:
        """Returns the token, the two times and the name of each report that a candidate leads, by token."""
        return sorted((int(report[1]), int(report[2]), int(report[3]), name) for name in CLIENTS
                      for line in self.stage.log(name)[:-1]  # The last line may be incomplete
                      if (report := re.fullmatch(r"leads (\d+) (\d+) (\d+)", line)))

    def await_leader(self, other_than: str = "") -> str:
        now_ns = time.monotonic_ns()
        names: list[str] = self.stage.wait("a candidate leads", lambda: [
            name for _, before_ns, _, name in self.reports() if before_ns > now_ns and name != other_than])
        return names[-1]

    def test_each_increment_counts_once(self) -> None:
        self.lose_one_response_each()
        for name in CLIENTS:
            self.start("incrementer", name)
        self.write_through_failover(*CLIENTS)
        self.assert_each_increment_counts_once()

    def test_pings_notice_a_frozen_node(self) -> None:
        # Without its timeout, only a PING can end a request that a frozen node has.
        code = (self.stage.folder / "recipes.mjs").read_text()
        self.assertIn("timeout(15_000)", code)
        self.stage.write("recipes.mjs", code.replace("timeout(15_000)", "timeout(3_600_000)"))
        self.addCleanup(self.stage.write, "recipes.mjs", code)
        for name in CLIENTS:
            self.start("incrementer", name)
        self.await_writes(*CLIENTS, more=3)
        frozen = self.stage.processes[self.leader.name]
        frozen.send_signal(signal.SIGSTOP)
        self.addCleanup(frozen.send_signal, signal.SIGCONT)
        self.await_writes(*CLIENTS, more=8)
        self.stop(*CLIENTS)
        self.assert_each_increment_counts_once()

    def test_followers_miss_no_change(self) -> None:
        self.survivor.api("POST", "/key", {f"folder/old/{n}": "old" for n in range(1200)})  # Two pages
        self.survivor.api("POST", "/key", {"folder/changed": "old", "folder/deleted": "old"})
        self.start("writer", "writer")
        for name in CLIENTS:
            self.start("follower", name)
        self.stage.wait("all have loaded", lambda: all(self.stage.log(name) for name in CLIENTS))
        self.write_through_failover("writer")
        self.await_followers()

        # The followers pause at this key, and meanwhile the history loses changes that they need.
        self.cluster.heal()
        self.survivor.api("PUT", "/key/folder/pause")
        self.await_followers()
        paused_at = self.survivor.api("GET", "/key/folder/pause?meta")["revision"]
        self.survivor.api("PUT", "/key/folder/changed", b"erased")
        self.survivor.api("PUT", "/key/folder/changed", b"new")
        self.survivor.api("DELETE", "/key/folder/deleted")
        self.survivor.api("DELETE", "/history?prefix=folder/")
        watch = f"/watch?prefix=folder/&after={paused_at}"
        for node in self.cluster.nodes:
            self.stage.wait("the watch is compacted", lambda: node.request("GET", watch)[0] == 410)
        self.stage.write("resume", "")
        self.await_followers()

    def test_only_the_holder_of_the_lock_writes(self) -> None:
        self.start("pausedHolder", "paused")
        paused = self.stage.processes["paused"]
        self.stage.wait("it pauses", lambda: os.waitid(os.P_PID, paused.pid, os.WSTOPPED | os.WNOHANG))
        self.lose_one_response_each()
        for name in CLIENTS:
            self.start("holder", name)
        self.await_writes(*CLIENTS, more=1)
        paused.send_signal(signal.SIGCONT)
        self.assertEqual(self.stage.wait("it tries to write", lambda: self.stage.log("paused")), ["refused"])
        self.write_through_failover(*CLIENTS)
        self.assert_each_increment_counts_once()
        self.assertEqual([self.count(name, "refused") for name in CLIENTS], [0, 0, 0])

    def test_two_candidates_never_lead_at_once(self) -> None:
        for name in CLIENTS:
            self.start("candidate", name)
        self.await_leader()
        self.leader.kill()
        self.cluster.leader()
        self.await_leader()

        # The leader hears nothing until another one leads. Then it gets the response to its last renewal.
        cut_off: list[str] = []
        reconnected = threading.Event()

        def delay(name: str) -> bool:
            cut_off.append(name)
            return name != cut_off[0] or reconnected.wait(WAIT_S_MAX)

        self.on_success = delay
        old = self.stage.wait("the leader renews", lambda: cut_off)[0]
        self.await_leader(other_than=old)
        asked = self.lock_requests[old]
        reconnected.set()
        self.stage.wait("the old leader campaigns again", lambda: self.lock_requests[old] > asked)
        reports = self.reports()
        for (_, before_ns, _, name), (_, _, after_ns, successor) in zip(reports, reports[1:]):
            self.assertLess(before_ns, after_ns, f"{name} still led after {successor} was elected")

        # A leader whose lock is deleted steps down, although it could still renew its lease.
        old = self.await_leader()
        asked = self.lock_requests[old]
        self.survivor.api("DELETE", "/key/leader")
        self.stage.wait("the old leader campaigns again", lambda: self.lock_requests[old] > asked)


unittest.main()
