"""Checks restores, reverts, and the histories that lead to them. See `run`."""
import json
from pathlib import Path
from typing import Any

from console import main
from console_keys_test import KeysCase
from harness import ROOT_TOKEN


class UndoTest(KeysCase):
    def tierkv(self, *words: str) -> Any:
        program = str(Path(self.tierkvd).with_name("tierkv"))
        return self.cluster.stage.run(program, "-e", self.entry.address, "--token", ROOT_TOKEN, *words)

    def values(self, prefix: str) -> dict[str, str]:
        rows = self.api("GET", f"/key?prefix={prefix}")["keys"]
        return {row["key"].removeprefix(prefix): row["value"] for row in rows}

    def write(self, author: str, values: dict[str, str]) -> None:
        self.api("POST", "/key", values, headers={"tierkv-by": author})

    def test_a_restore_brings_back_the_flags_of_an_import(self) -> None:
        self.tierkv("import", self.cluster.stage.write("app.yaml", 'version: "1.10"\n'), "--into", "typed/")
        exported = self.tierkv("export", "typed/", "--format", "yaml")
        self.assertIn("1.10", exported)
        self.open("changes/typed/")
        for value in (b"2", b"1.10"):  # The second write changes only the flags.
            revision = self.put("typed/version", value, "flags=0")
            self.assertNotEqual(self.tierkv("export", "typed/", "--format", "yaml"), exported)
            self.click("root", f"li[data-id='{revision}']")
            self.see("The flags change from", ".details")
            self.click("Restore to before")
            self.see("The flags change from 0 to", "dialog")
            self.confirm("Restore")
            self.assertEqual(self.tierkv("export", "typed/", "--format", "yaml"), exported)

    def test_a_draft_keeps_the_flags_of_a_key_that_was_deleted_meanwhile(self) -> None:
        self.put("flagged/a", b"old", "flags=7")
        self.open("keys/flagged/a")
        self.replace("old", "new")
        self.api("DELETE", "/key/flagged/a")
        self.click("Keep mine")
        self.publish()
        [row] = self.api("GET", "/key?prefix=flagged/")["keys"]
        self.assertEqual((row["value"], row.get("flags")), ("new", 7))

    def test_a_revert_names_the_keys_that_stay_and_writes_only_what_was_reviewed(self) -> None:
        long = "long" * 100
        self.write("ann", {f"job/{name}": "good" for name in ("early", "late", long)})
        self.write("bot", {f"job/{name}": "bad" for name in ("early", "late", long, "new")})
        self.write("ann", {"job/early": "mended"})
        self.open("changes/job/")
        self.browser.call("Emulation.setDeviceMetricsOverride", width=1280, height=720, deviceScaleFactor=1,
                          mobile=False)
        self.click("root", ".revisions li:nth-child(2)")
        self.see("Revert this key")
        self.keep("changes-unfolded")
        self.click("Revert this revision")
        self.see("changes 2 keys, brings back 0 and deletes 1", "dialog")
        self.see("1 key stays, because of later writes: job/early written in revision", ".staying")
        self.keep("revert")
        self.assert_accessible("revert")
        self.write("ann", {"job/late": "after the review"})
        self.click("Revert", "dialog")
        self.see("1 key has changed since the review These keys stay as they are: job/late", "dialog")
        self.assertEqual(self.values("job/"), {"early": "mended", "late": "after the review", long: "good"})

    def test_an_authors_changes_in_a_span_are_reverted_with_secrets_masked(self) -> None:
        self.api("PUT", "/rules/span", {"prefix": "span/secret", "secret": True})
        self.write("bot", {"span/before": "bot", "span/a": "good", "span/secret": "hunter1"})
        since = self.revisions("span/")[0]["revision"]
        self.write("bot", {"span/a": "bad", "span/secret": "hunter2"})
        self.write("ann", {"span/ann": "ann"})
        self.write("bot", {"span/a": "worse", "outside/a": "bot"})
        self.open("changes/span/")
        self.click("Revert an author")
        self.fill("User or author", "bot", "dialog")
        self.fill("Since", str(since), "dialog")
        self.click("Review", "dialog")
        self.see("changes 2 keys", "dialog")
        self.see("Show the value", "dialog")
        self.assertNotIn("hunter", self.browser.evaluate("document.documentElement.outerHTML"))
        self.write("bot", {"span/unreviewed": "bot"})
        self.confirm("Revert")
        self.assertEqual(self.values("span/"), {"before": "bot", "a": "good", "secret": "hunter1",
                                                "ann": "ann", "unreviewed": "bot"})
        self.assertEqual(self.value("outside/a"), b"bot")

    def test_a_key_returns_to_its_deletion_and_to_a_version_that_has_ended(self) -> None:
        self.api("POST", "/lease", {"ttl": "1h", "lease": "71"})
        leased = self.put("ended/a", b"leased", "lease=71")
        self.api("DELETE", "/lease/71")
        deleted = self.revisions("ended/")[0]["revision"]
        self.api("POST", "/key", {"ended/a": "again", "ended/ab": "other"})
        self.open("keys/ended/a")
        for revision, words, value in ((deleted, "deletes 1", None), (leased, "now be permanent", b"leased")):
            self.click("", f".history li[data-id='{revision}']")
            self.click("Restore…", f".history li[data-id='{revision}']")
            self.see(words, "dialog")
            self.confirm("Restore")
            self.assertEqual([self.value("ended/a"), self.value("ended/ab")], [value, b"other"])

    def test_an_undo_beyond_one_revision_gets_a_command_that_works(self) -> None:
        for part in "ab":
            self.write("flood", {f"many/{part}{i}": "" for i in range(2100)})
        self.open("changes/many/")
        self.click("root", ".revisions li:nth-child(2)")
        self.click("Restore to before")
        self.see("too much for one revision", "dialog")
        self.tierkv(*self.texts("dialog .command")[0].split()[1:])
        self.assertEqual(self.values("many/"), {})

    def test_a_key_that_is_unfit_for_a_path_has_its_own_history(self) -> None:
        for key, times in (("h/50%", 2), ("h/50%off", 25)):
            for i in range(times):
                self.put(key, str(i).encode())
        self.open("keys/h/50%25")
        self.until("document.querySelectorAll('.history li').length === 2")
        for query in ("key=h&prefix=h", "key=h&start=h", "prefix=h/&start=g"):
            self.assertEqual(self.entry.request("GET", f"/history?{query}")[0], 400)
        stranger = self.add_user("stranger", "elsewhere/")
        self.assertEqual(self.entry.request("GET", "/history?key=h/50%25", token=stranger)[0], 403)

    def test_all_keys_of_a_large_revision_can_be_shown(self) -> None:
        keys = [f"large/{i:03}" for i in range(130)]
        self.write("ann", dict.fromkeys(reversed(keys), "1"))
        self.open("changes/large/")
        self.click("root", ".revisions")
        for left in (120, 110, 90, 50, 30):
            self.click(f"Show more keys ({left} left)")
        self.until("document.querySelectorAll('.details a.key').length === 130")
        self.assertEqual(self.texts(".details a.key"), keys)
        self.gone(".details [data-id=more]")

    def test_an_abort_outlasts_later_rollouts_and_its_row_leads_to_it(self) -> None:
        def roll_out(note: str, promoted: bool) -> None:
            for step in (1, 2, 3):
                plan = {"format": 1, "id": "0123456789abcdef", "steps": ["1", "2", "3"], "step": step,
                        "note": note, "changes": []}
                self.put(".rollout/web/", json.dumps(plan).encode())
            writes = [{"put": "web/mode", "value": note}] if promoted else []
            self.api("POST", "/txn", {"then": [{"delete": ".rollout/web/"}, *writes]},
                     headers={} if promoted else {"tierkv-note": "too slow"})

        roll_out("the first", promoted=False)
        for i in range(20):
            roll_out(f"number {i}", promoted=True)
        self.open("rollouts")
        self.see("too slow", ".ends tbody tr:nth-child(21)")
        for i in range(20):
            roll_out(f"number {20 + i}", promoted=True)
        self.click("Older", ".ends")
        self.click("web/", ".ends tbody tr:nth-child(41)")
        self.see("This rollout of web/ was aborted", "h1")
        self.see("“the first”", ".finding")
        self.click("Go to the latest")
        self.see("“number 39”", ".finding")


if __name__ == "__main__":
    main()
