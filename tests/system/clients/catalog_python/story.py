#!/usr/bin/python3
"""python3-consul with services and checks. Each call goes to the next node of the cluster."""
import itertools
import os
import unittest
from typing import Any

import consul  # type: ignore

ADDRESSES = [address.split(":") for address in os.environ["STORY_HTTP_ALL"].split(",")]
CLIENTS = itertools.cycle([consul.Consul(host=host, port=int(port)) for host, port in ADDRESSES])


def node() -> Any:
    return next(CLIENTS)


class Catalog(unittest.TestCase):
    def test_heartbeats_and_maintenance_decide_on_health(self) -> None:
        ttl = consul.Check.ttl("1h")
        self.assertTrue(node().agent.service.register("web", "w1", port=80, tags=["v1"], check=ttl))
        index, found = node().health.service("web", passing=True)
        self.assertEqual(found, [])
        self.assertTrue(node().agent.check.ttl_pass("service:w1", notes="fine"))
        _, [instance] = node().health.service("web", index=index, passing=True, tag="v1")
        self.assertEqual((instance["Service"]["Port"], instance["Checks"][0]["Output"]), (80, "fine"))
        self.assertTrue(node().agent.service.maintenance("w1", "true", "upgrade"))
        self.assertEqual([check["Notes"] for check in node().health.state("critical")[1]], ["upgrade"])
        self.assertTrue(node().agent.service.deregister("w1"))
        self.assertFalse(node().agent.check.ttl_pass("service:w1"))

    def test_a_session_ends_with_its_check(self) -> None:
        self.assertTrue(node().agent.check.register("alive", consul.Check.ttl("1h"), check_id="c1"))
        with self.assertRaisesRegex(consul.ConsulException, "critical state"):
            node().session.create(checks=["c1"])
        node().agent.check.ttl_warn("c1")
        session = node().session.create(checks=["serfHealth", "c1"], behavior="delete")
        self.assertTrue(node().kv.put("leader", "me", acquire=session))
        node().agent.check.ttl_fail("c1")
        self.assertIsNone(node().kv.get("leader")[1])
        self.assertTrue(node().agent.check.deregister("c1"))
        self.assertEqual(node().agent.checks(), {})

    def test_the_catalog_takes_nodes_of_others(self) -> None:
        check = {"CheckID": "up", "Status": "passing", "ServiceID": "db"}
        self.assertTrue(node().catalog.register("far", "127.0.0.3", {"Service": "db"}, check, dc="dc1"))
        self.assertEqual(node().catalog.service("db")[1][0]["Address"], "127.0.0.3")
        self.assertEqual(node().health.node("far")[1][0]["ServiceName"], "db")
        self.assertTrue(node().catalog.deregister("far", service_id="db"))
        self.assertEqual(node().catalog.node("far")[1]["Services"], {})
        self.assertEqual(node().health.node("far")[1], [])


if __name__ == "__main__":
    unittest.main()
