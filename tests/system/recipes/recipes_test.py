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
from collections import Counter, defaultdict
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from harness import HOST, PATIENT, ROOT, WAIT_S_MAX, Cluster, Node, Stage

TIERKVD = sys.argv.pop(1)
TIERKV = str(Path(TIERKVD).resolve().with_name("tierkv"))
NODE = shutil.which("node") or "node"
CLIENTS = ("a", "b", "c")
EXPORTS = "export {campaign, follow, leaderLock, read, register, request, update, withLock};\n"


def copy_recipes(stage: Stage) -> None:
    blocks = re.findall(r"(?ms)^```js\n(.*?)^```$", (ROOT / "docs/guides/recipes.md").read_text())
    stage.write("recipes.mjs", "\n".join([*blocks, EXPORTS]))
    shutil.copy(Path(__file__).with_name("client.mjs"), stage.folder)


def change_recipes(case: unittest.TestCase, stage: Stage, old: str, new: str) -> None:
    """The change lasts until the case ends."""
    code = (stage.folder / "recipes.mjs").read_text()
    case.assertIn(old, code)
    stage.write("recipes.mjs", code.replace(old, new))
    case.addCleanup(stage.write, "recipes.mjs", code)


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
        copy_recipes(cls.stage)
        cls.cluster = Cluster(cls.stage, TIERKVD, *PATIENT)

    def setUp(self) -> None:
        self.cluster.heal()
        self.leader = self.cluster.leader()
        self.survivor = self.cluster.followers()[0]
        self.survivor.api("DELETE", "/key?prefix=&all=true")
        (self.stage.folder / "stop").unlink(missing_ok=True)
        for name in CLIENTS:
            self.stage.write(f"{name}.log", "")
        self.lock_requests: Counter[str] = Counter()
        # For each client and lease, the responses that granted or renewed it.
        self.leases: defaultdict[str, Counter[bytes]] = defaultdict(Counter)
        # Gets the client's name before each response to a successful transaction. False loses the response.
        self.on_success: Callable[[str], bool] = lambda _: True

    def start(self, role: str, name: str) -> None:
        def passes(data: bytes) -> bool:
            self.lock_requests[name] += b'"wait":' in data
            self.leases[name].update(re.findall(rb'"lease":"(\d+)","ttl"', data))
            return b'"succeeded":true' not in data or self.on_success(name)

        # The first client begins at a follower, and the others at the node that will be killed.
        first = self.survivor if name == CLIENTS[0] else self.leader
        nodes = sorted(self.cluster.nodes, key=lambda node: node is not first)
        relays = [Relay(node, passes) for node in nodes]
        for relay in relays:
            self.addCleanup(relay.close)
        self.stage.write(f"{name}.log", "")
        self.stage.start(name, "env", f"TIERKV_ENDPOINTS={','.join(relay.address for relay in relays)}",
                         NODE, "client.mjs", role, name)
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

    def abort(self, name: str) -> None:
        self.stage.processes[name].send_signal(signal.SIGUSR2)
        self.stage.wait(f"{name} stops", lambda: self.count(name, "stopped"))

    def registered(self) -> dict[str, str]:
        keys = self.survivor.api("GET", "/key?prefix=web/&level=consistent")["keys"]
        return {row["key"]: row["value"] for row in keys}

    def test_each_increment_counts_once(self) -> None:
        self.lose_one_response_each()
        for name in CLIENTS:
            self.start("incrementer", name)
        self.write_through_failover(*CLIENTS)
        self.assert_each_increment_counts_once()

    def test_pings_notice_a_frozen_node(self) -> None:
        # Without its timeout, only a PING can end a request that a frozen node has.
        change_recipes(self, self.stage, "timeout(15_000)", "timeout(3_600_000)")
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

    def test_a_leader_that_resigns_hands_over_before_its_lease_ends(self) -> None:
        change_recipes(self, self.stage, "wait: '10s'", "wait: '300ms'")
        self.start("lastingCandidate", "a")
        self.await_leader()
        for name in "b", "c":
            self.start("lastingCandidate", name)
        self.stage.wait("both wait", lambda: self.lock_requests["b"] and self.lock_requests["c"])
        self.abort("c")
        self.abort("a")
        self.assertEqual(self.await_leader(), "b")
        reports = self.reports()
        self.assertLess(max(before_ns for _, before_ns, _, name in reports if name == "a"),
                        min(after_ns for _, _, after_ns, name in reports if name == "b"))

    def test_a_key_is_registered_while_its_process_runs(self) -> None:
        both = {"web/a": "address of a", "web/b": "address of b"}
        self.start("lastingInstance", "a")
        self.start("instance", "b")
        self.stage.wait("both register", lambda: self.registered() == both)
        self.stage.wait("b renews a lease", lambda: any(count > 2 for count in self.leases["b"].values()))
        self.leader.kill()
        paused = self.stage.processes["b"]
        paused.send_signal(signal.SIGSTOP)
        self.stage.wait("b's lease ends", lambda: list(self.registered()) == ["web/a"])
        paused.send_signal(signal.SIGCONT)
        self.stage.wait("b registers again", lambda: self.registered() == both)
        self.abort("a")
        self.assertNotIn("web/a", self.registered())


class Security(unittest.TestCase):
    """One node with TLS and users. The test itself asks without TLS, at the same port."""

    def setUp(self) -> None:
        self.stage = self.enterContext(Stage("recipes"))
        copy_recipes(self.stage)
        self.stage.run(TIERKV, "certificates", "init")
        self.stage.run(TIERKV, "certificates", "node", "node", HOST)
        cluster = Cluster(self.stage, TIERKVD, *PATIENT, "--tls-clients=optional", "--tls-peers=off",
                          "--tls-certificate=certificates/node.pem", "--tls-key=certificates/node.key",
                          "--tls-authority=certificates/ca.pem", names=["node"])
        cluster.add_root()
        self.node = cluster.nodes[0]
        self.node.api("PUT", "/roles/app", {"grants": [{"prefix": "app/", "allow": ["read", "write"]}]})
        self.node.api("PUT", "/users/app", {"roles": ["app"]})

    def new_token(self) -> str:
        """Replaces the client's file in one step, and returns the token's id."""
        token = self.node.api("POST", "/users/app/tokens")
        os.rename(self.stage.write("token.new", token["token"] + "\n"), self.stage.folder / "token")
        return str(token["id"])

    def start(self, authority: str) -> None:
        self.stage.start("client", "env", f"TIERKV_ENDPOINTS={self.node.address}", "TIERKV_TOKEN_FILE=token",
                         f"TIERKV_AUTHORITY={authority}", NODE, "client.mjs", "reporter")

    def await_outcome(self, pattern: str) -> None:
        seen = len(self.stage.log("client"))
        self.stage.wait(pattern, lambda: re.search(pattern, "\n".join(self.stage.log("client")[seen:])))

    def test_a_new_token_needs_no_restart(self) -> None:
        first = self.new_token()
        self.start("certificates/ca.pem")
        self.await_outcome("written")
        self.node.api("DELETE", f"/users/app/tokens/{first}")
        self.await_outcome("unauthenticated")
        self.new_token()
        self.await_outcome("written")

    def test_a_node_of_another_ca_gets_no_request(self) -> None:
        change_recipes(self, self.stage, "Date.now() + 60_000", "Date.now() + 500")
        self.stage.run("sh", "-c", 'mkdir other && cd other && "$0" certificates init', TIERKV)
        self.new_token()
        self.start("other/certificates/ca.pem")
        self.await_outcome("CERT|SIGNATURE")
        self.assertEqual(self.node.request("GET", "/key/app/counter")[0], 404)


unittest.main()
