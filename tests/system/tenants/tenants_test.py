"""Operates three nodes with many tenants: finds the load, notices backups, and follows the manual's steps for
restoring one prefix and for coming from Redis. The last test needs redis-server and Python's package redis.
"""
import base64
import importlib.util
import json
import re
import shutil
import socket
import subprocess
import sys
import time
import unittest
from pathlib import Path
from typing import Any

from harness import PATIENT, ROOT, WAIT_S_MAX, Cluster, Node, Stage

TIERKVD = Path(sys.argv.pop(1)).resolve()
N_READS = 1500  # A sample of one in 64 misses them all once in 10^10 runs
N_PIPELINED = 100


def blocks(page: str, heading: str) -> list[str]:
    section = (ROOT / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"(?ms)^```\w+\n(.*?)^```$", section)


def read_often(node: Node, path: str, body: Any = None) -> None:
    """Pipelines the requests, because a node forgets its samples after a minute."""
    method, content = ("POST", json.dumps(body)) if body else ("GET", "")
    head = f"{method} {path} HTTP/1.1\r\nhost: {node.address}\r\ncontent-length: {len(content)}\r\n"
    requests = f"{head}\r\n{content}" * (N_PIPELINED - 1) + f"{head}connection: close\r\n\r\n{content}"
    host, port = node.address.split(":")
    for _ in range(N_READS // N_PIPELINED):
        with socket.create_connection((host, int(port)), WAIT_S_MAX) as link, link.makefile("rb") as answers:
            link.sendall(requests.encode())
            assert len(re.findall(rb"HTTP/1.1 (200|404) ", answers.read())) == N_PIPELINED


def last_backup_s(node: Node) -> int:
    metrics = node.request("GET", "/metrics")[1]
    return int(re.findall(rb"(?m)^tierkv_backup_timestamp_seconds (\d+)$", metrics)[0])


class WithCluster(unittest.TestCase):
    stage: Stage
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.stage = cls.enterClassContext(Stage("tenants", TIERKVD.parent))
        cls.cluster = Cluster(cls.stage, str(TIERKVD), *PATIENT)
        cls.stage.environment["TIERKV_ENDPOINTS"] = ",".join(node.address for node in cls.cluster.nodes)

    def setUp(self) -> None:
        self.cluster.heal()
        self.leader = self.cluster.leader()

    def tierkv(self, *arguments: str) -> str:
        return self.stage.run("tierkv", "-t", "1m", *arguments)


class Top(WithCluster):
    """Has a cluster of its own, because any read of another test could be sampled."""

    def await_writes(self) -> None:
        """Reads no key: until a follower has it, each attempt would count as a read of an absent key."""
        revision = self.leader.api("GET", "/status")["revision"]
        self.stage.wait("all nodes have the keys", lambda: all(
            node.api("GET", "/status")["revision"] >= revision for node in self.cluster.nodes))

    def highest_write_rate(self) -> float:
        return max(float(node.api("GET", "/tiers/top?by=prefix")["writes"][0]["writes"])
                   for node in self.cluster.nodes)

    def test_top_names_six_busy_tenants_among_40000(self) -> None:
        for first in range(0, 40000, 4000):
            self.leader.api("POST", "/key", {f"app/eu/{i:05}/k": "v" for i in range(first, first + 4000)})
        one, two, three = self.cluster.nodes
        self.await_writes()
        for node in self.cluster.nodes:
            read_often(node, "/key/app/eu/00001/k?level=stale")
        read_often(two, "/v1/kv/app/eu/00002/k?stale")
        read_often(one, "/key/app/eu/00003/absent?level=stale")
        read_often(two, "/v1/kv/app/eu/00004/absent?stale")
        read_often(three, "/v3/kv/range",
                   {"key": base64.b64encode(b"app/eu/00005/absent").decode(), "serializable": True})
        self.leader.api("POST", "/key", {f"app/eu/00006/{i % 100}/{i}": "v" for i in range(2000)})
        self.await_writes()

        rate_before = self.highest_write_rate()
        page = json.loads(self.tierkv("top", "--json"))
        rate_after = self.highest_write_rate()
        self.assertEqual(page["missing"], [])
        # Without writes each node's rate only falls. A sum over the nodes would exceed the first figure.
        self.assertGreaterEqual(rate_before, page["writes"][0]["writes"])
        self.assertGreaterEqual(page["writes"][0]["writes"], rate_after)
        tenants = {load: [row["key"][7:12] for row in page[load] if row["key"].count("/") == 3]
                   for load in ("top", "absent", "writes")}
        self.assertEqual(set(tenants["top"]), {"00001", "00002"})
        self.assertEqual(set(tenants["absent"]), {"00003", "00004", "00005"})
        self.assertEqual(tenants["writes"][0], "00006")
        self.assertRegex(self.tierkv("top"), r"(?s)READS/S.*00002/.*ABSENT/S.*00005/.*WRITES/S.*00006/\n")

        alone = json.loads(self.tierkv("top", "--json", "--node", one.name))
        self.assertEqual([row["key"] for row in alone["absent"]], ["app/eu/00003/"])
        gone = self.cluster.followers()[0]
        gone.kill()
        self.assertRegex(self.tierkv("top"), rf"(?s)the reads of {gone.name} are missing.*00006/\n")


class Tenants(WithCluster):
    def refusal(self, *arguments: str) -> str:
        result = subprocess.run(["tierkv", *arguments], cwd=self.stage.folder, env=self.stage.environment,
                                capture_output=True, text=True, timeout=WAIT_S_MAX)
        self.assertNotEqual(result.returncode, 0)
        return result.stderr

    def follow(self, steps: str) -> None:
        """Runs steps of the manual, on free ports."""
        for address in set(re.findall(r"127\.0\.0\.1:\d+", steps)):
            steps = steps.replace(address, self.stage.free_address())
        self.stage.run("bash", "-ec", f"trap 'jobs -p | xargs -r kill' EXIT\n{steps}")

    def test_a_backup_is_remembered_across_a_restart(self) -> None:
        sender, other = self.cluster.followers()
        self.assertEqual(last_backup_s(sender), 0)
        before_s = int(time.time())
        self.tierkv("-e", sender.address, "backup", "--stale", "first.tierkv")
        sent_s = last_backup_s(sender)
        self.assertTrue(before_s <= sent_s <= time.time())
        sender.kill()
        sender.start()
        self.assertEqual((last_backup_s(sender), last_backup_s(other)), (sent_s, 0))

    def test_one_prefix_is_restored(self) -> None:
        self.leader.api("POST", "/key",
                        {"tenants/4711/a": "good", "tenants/4711/b": "good", "tenants/4712/a": "old"})
        self.tierkv("backup", "today.tierkv")
        self.leader.api("POST", "/key",
                        {"tenants/4711/a": "bad", "tenants/4711/c": "bad", "tenants/4712/a": "new"})
        self.leader.api("DELETE", "/key/tenants/4711/b")
        self.assertIn("Restore one prefix", self.refusal("import", "today.tierkv"))
        self.follow("".join(blocks("docs/operating/backup.md", "Restore one prefix")))
        self.assertEqual(json.loads(self.tierkv("export", "tenants/", "--format", "json")),
                         {"4711": {"a": "good", "b": "good"}, "4712": {"a": "new"}})

    def test_a_prefix_is_exported_from_a_backup_with_users_without_a_token(self) -> None:
        secured = Cluster(self.stage, str(TIERKVD), names=["secured"])
        secured.add_root()
        node = secured.nodes[0]
        node.api("POST", "/key", {"tenants/4711/a": "guarded"})
        self.tierkv("-e", node.address, "--token", node.token, "backup", "today.tierkv")
        node.kill()
        self.follow(blocks("docs/operating/backup.md", "Restore one prefix")[0])
        (self.stage.folder / "today.tierkv").unlink()
        self.assertIn('"value":"guarded"', (self.stage.folder / "tenant.json").read_text())

    def test_a_rule_that_matches_no_ordinary_key_is_refused(self) -> None:
        self.assertIn("only folder markers", self.refusal("rule", "set", "tenants/*/", "--keys", "100"))
        for rule, status in (({"prefix": "t/*/"}, 400), ({"prefix": "*"}, 400),
                             ({"prefix": "", "suffix": "*.a"}, 400), ({"prefix": "dns/*.example/"}, 200),
                             ({"prefix": "t/", "suffix": "/plan"}, 200)):
            self.assertEqual(self.leader.request("PUT", "/rules/r", {**rule, "keys": 1})[0], status, rule)

    @unittest.skipUnless(shutil.which("redis-server") and importlib.util.find_spec("redis"), "needs Redis")
    def test_keys_come_from_redis(self) -> None:
        address = self.stage.free_address()
        host, port = address.split(":")
        self.stage.start("redis", str(shutil.which("redis-server")), "--bind", host, "--port", port)
        self.stage.wait("Redis listens", lambda: "Ready to accept" in self.stage.tail("redis"))
        source = importlib.import_module("redis").Redis(host, int(port))
        source.set("r:plan", b"\xff\0")
        source.mset({f"many:{i}": i for i in range(5000)})
        source.hset("r:flags", mapping={"beta": "on"})
        source.set("r:session", "x", ex=1000)
        source.rpush("r:queue", "x")
        script, steps = blocks("docs/guides/key-layout.md", "Come from Redis")
        self.stage.write("from_redis.py", script)
        said = self.stage.run("bash", "-ec", steps.replace("127.0.0.1:6379", address))
        self.assertEqual(sorted(re.findall("left out: (.*)", said)), ["r:queue", "r:session"])
        for key, value in ("r/plan", b"\xff\0"), ("r/flags/beta", b"on"), ("many/4999", b"4999"):
            self.assertEqual(self.leader.request("GET", f"/key/{key}?raw"), (200, value))


unittest.main()
