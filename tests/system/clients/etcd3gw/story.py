#!/usr/bin/python3
"""python3-etcd3gw, the client of OpenStack, over JSON. Each case runs against TierKV and against etcd."""
import os
import unittest

from etcd3gw.client import Etcd3Client  # type: ignore


class TierKV(unittest.TestCase):
    address = os.environ["STORY_HTTP"]
    api_path = "/v3alpha/"  # The client's default, which etcd has dropped

    def setUp(self) -> None:
        host, port = self.address.split(":")
        self.client = Etcd3Client(host=host, port=int(port), api_path=self.api_path, timeout=120)
        self.addCleanup(self.client.session.close)

    def test_a_key_is_put_read_and_deleted(self) -> None:
        self.assertEqual(self.client.get("key"), [])
        self.client.put("key", "1")
        self.client.put("key", b"\0\xff")
        [(value, row)] = self.client.get("key", metadata=True)
        self.assertEqual((value, row["version"]), (b"\0\xff", "2"))
        self.assertTrue(self.client.delete("key"))
        self.assertFalse(self.client.delete("key"))

    def test_a_prefix_is_listed_in_any_order(self) -> None:
        for key, value in ("b", "1"), ("a", "2"), ("c", "3"):
            self.client.put(f"list/{key}", value)
        for order, target, values in ("ascend", "key", b"213"), ("descend", "create", b"321"):
            rows = self.client.get_prefix("list/", sort_order=order, sort_target=target)
            self.assertEqual(b"".join(value for value, _ in rows), values)
        self.assertTrue(self.client.delete_prefix("list/"))
        self.assertEqual(self.client.get_prefix("list/"), [])

    def test_create_and_replace_compare_first(self) -> None:
        self.assertTrue(self.client.create("once", "1"))
        self.assertFalse(self.client.create("once", "2"))
        self.assertFalse(self.client.replace("once", "2", "3"))
        self.assertTrue(self.client.replace("once", "1", "4"))
        self.assertEqual(self.client.get("once"), [b"4"])

    def test_keys_end_with_their_lease(self) -> None:
        lease = self.client.lease(600)
        self.client.put("leased", "1", lease=lease)
        self.assertEqual(lease.keys(), [b"leased"])
        self.assertEqual(lease.refresh(), 600)
        self.assertIn(lease.ttl(), range(1, 601))
        lease.revoke()
        self.assertEqual(self.client.get("leased"), [])
        self.assertEqual(lease.ttl(), -1)

    def test_a_lock_has_one_holder(self) -> None:
        first, second = self.client.lock("lock", 600), self.client.lock("lock", 600)
        self.assertTrue(first.acquire())
        self.assertFalse(second.acquire())
        self.assertFalse(second.release())
        self.assertTrue(first.release())
        self.assertTrue(second.acquire())

    def test_a_watch_reports_past_and_new_changes(self) -> None:
        self.client.put("watched/a", "1")
        [(_, row)] = self.client.get("watched/a", metadata=True)
        events, cancel = self.client.watch_prefix("watched/", start_revision=row["mod_revision"])
        self.addCleanup(cancel)
        self.assertEqual(next(events)["kv"]["value"], b"1")
        self.client.delete("watched/a")
        self.assertEqual(next(events)["type"], "DELETE")

    def test_the_leader_is_a_member(self) -> None:
        self.assertIn(self.client.status()["leader"], [member["ID"] for member in self.client.members()])


class Etcd(TierKV):
    address = os.environ["STORY_REAL_ETCD"]
    api_path = "/v3/"


if __name__ == "__main__":
    unittest.main()
