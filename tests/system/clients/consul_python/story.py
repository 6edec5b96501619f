#!/usr/bin/python3
"""python3-consul against a follower: keys, blocking queries, locks and tokens. It has no transactions."""
import json
import os
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import consul  # type: ignore

ROOT_TOKEN = "the-token-of-the-administrator-of-this-story"


def connect(address: str, token: str = "ignored") -> Any:
    host, port = address.split(":")
    return consul.Consul(host=host, port=int(port), token=token, dc="dc1")


def administer(method: str, path: str, body: object) -> Any:
    url, fields = f"http://{os.environ['STORY_HTTP']}{path}", {"Authorization": f"Bearer {ROOT_TOKEN}"}
    request = urllib.request.Request(url, json.dumps(body).encode(), fields, method=method)
    with urllib.request.urlopen(request) as answer:
        return json.load(answer)


def count_under_lock(address: str, times: int) -> None:
    client = connect(address)
    for _ in range(times):
        session = client.session.create(lock_delay=0)
        while not client.kv.put("count/lock", address, acquire=session):
            index, entry = client.kv.get("count/lock")
            if "Session" in entry:
                client.kv.get("count/lock", index=index)
        client.kv.put("count/n", str(int(client.kv.get("count/n")[1]["Value"]) + 1))
        client.session.destroy(session)


class Story(unittest.TestCase):
    def setUp(self) -> None:
        self.client = connect(os.environ["STORY_HTTP"])
        self.kv = self.client.kv

    def test_a_key_keeps_any_bytes_and_its_flags(self) -> None:
        self.assertIsNone(self.kv.get("ça va")[1])
        self.assertTrue(self.kv.put("ça va", b"\0\xff", flags=2**64 - 1))
        for level in "default", "consistent", "stale":
            _, entry = self.kv.get("ça va", consistency=level)
            self.assertEqual((entry["Key"], entry["Value"], entry["Flags"]), ("ça va", b"\0\xff", 2**64 - 1))

    def test_the_index_of_a_read_serves_as_cas(self) -> None:
        self.assertTrue(self.kv.put("cas", "1", cas=0))
        index, _ = self.kv.get("cas")
        self.assertTrue(self.kv.put("cas", "2", cas=index))
        self.assertFalse(self.kv.put("cas", "3", cas=index))
        self.assertFalse(self.kv.delete("cas", cas=index))
        self.assertTrue(self.kv.delete("cas", cas=self.kv.get("cas")[0]))

    def test_a_tree_is_listed_and_deleted(self) -> None:
        for key in "tree/b/1", "tree/b/2", "tree/a":
            self.kv.put(key, None)
        self.assertEqual([entry["Value"] for entry in self.kv.get("tree/", recurse=True)[1]], [None] * 3)
        self.assertEqual(self.kv.get("tree/", keys=True, separator="/")[1], ["tree/a", "tree/b/"])
        self.kv.delete("tree/", recurse=True)
        self.assertIsNone(self.kv.get("tree/", recurse=True)[1])

    def test_a_blocking_query_ends_with_its_time_or_a_change(self) -> None:
        index, _ = self.kv.get("wait/", recurse=True)
        self.kv.put("elsewhere", "1")
        self.assertEqual(self.kv.get("wait/", recurse=True, index=index, wait="20ms"), (index, None))
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(connect(os.environ["STORY_HTTP"]).kv.get, "wait/", recurse=True, index=index)
            self.kv.put("wait/a", "1")
            self.assertEqual(answer.result()[1][0]["Key"], "wait/a")

    def test_a_session_takes_its_keys_with_it_and_leaves_a_delay(self) -> None:
        sessions = self.client.session
        first, second = sessions.create("first", behavior="delete", ttl=600, lock_delay=60), sessions.create()
        self.assertEqual(sessions.renew(first)["TTL"], "600s")
        self.assertIn(sessions.info(first)[1], sessions.list()[1])
        self.assertTrue(self.kv.put("leader", "1", acquire=first))
        sessions.destroy(first)
        self.assertIsNone(self.kv.get("leader")[1])
        self.assertFalse(self.kv.put("leader", "2", acquire=second))
        self.assertRaises(consul.NotFound, sessions.renew, first)
        with self.assertRaisesRegex(consul.ConsulException, "invalid session"):
            self.kv.put("leader", "1", acquire=first)

    def test_clients_of_all_nodes_take_turns_under_a_lock(self) -> None:
        addresses = os.environ["STORY_HTTP_ALL"].split(",")
        times = 200 if os.environ["STORY_LONG"] else 5
        self.kv.put("count/n", "0")
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda address: count_under_lock(address, times), addresses))
        self.assertEqual(int(self.kv.get("count/n")[1]["Value"]), times * len(addresses))
        self.assertEqual(self.kv.get("count/lock")[1]["LockIndex"], times * len(addresses))

    def test_a_token_opens_what_its_user_may_use(self) -> None:
        self.kv.put("team/theirs", "secret")
        administer("PUT", "/roles/app", {"grants": [
            {"prefix": "team/app/", "allow": ["read", "write", "watch", "lock"]},
            {"service": "web", "allow": ["read", "write"]}]})
        administer("PUT", "/users/app", {"roles": ["app"]})
        app = connect(os.environ["STORY_HTTP"], administer("POST", "/users/app/tokens", {})["token"])
        administer("PUT", "/users/root", {})
        administer("POST", "/users/root/tokens", {"secret": ROOT_TOKEN})
        administer("PUT", "/users/root", {"roles": ["root"]})
        self.addCleanup(administer, "PUT", "/auth", {"enabled": False})

        self.assertRaisesRegex(consul.ACLPermissionDenied, "ACL not found", self.kv.get, "team/app/a")
        self.assertRaisesRegex(consul.ACLPermissionDenied, "Permission denied", app.kv.get, "team/theirs")
        app.http.session.headers["X-Consul-Token"] = app.token  # Its calls of sessions would send none
        session = app.session.create()
        self.assertTrue(app.kv.put("team/app/lock", "1", acquire=session))
        index, keys = app.kv.get("team/", keys=True)
        self.assertEqual(keys, ["team/app/lock"])
        self.assertEqual(app.kv.get("team/", keys=True, index=index, wait="20ms"), (index, keys))
        self.assertTrue(app.session.destroy(session))
        self.assertTrue(app.agent.service.register("web"))
        self.assertRaises(consul.ACLPermissionDenied, app.agent.service.register, "vault")
        self.assertEqual(list(app.catalog.services()[1]), ["web"])


if __name__ == "__main__":
    os.environ.pop("CONSUL_HTTP_ADDR", None)  # The client would prefer it to the address that it is given
    unittest.main(warnings="ignore")  # The client cannot close its connections
