"""Checks restores, reverts, and the histories that lead to them. See `run`."""
import json
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Iterator

from console import main
from console_keys_test import KeysCase
from harness import PATIENT, ROOT_TOKEN, Cluster, wait


class UndoTest(KeysCase):
    def tierkv(self, *words: str) -> Any:
        program = str(Path(self.tierkvd).with_name("tierkv"))
        return self.cluster.stage.run(program, "-e", self.entry.address, "--token", ROOT_TOKEN, *words)

    def values(self, prefix: str) -> dict[str, str]:
        rows = self.api("GET", f"/key?prefix={prefix}")["keys"]
        return {row["key"].removeprefix(prefix): row["value"] for row in rows}

    def write(self, author: str, values: dict[str, str]) -> int:
        return int(self.api("POST", "/key", values, headers={"tierkv-by": author})["revision"])

    def type_span(self, *texts: str) -> None:
        """Types the author, the first change and the last one into the form."""
        self.see("User or author", "dialog")
        fields = self.texts("dialog .field > span")
        for label, text in zip([fields[0], *fields[-2:]], texts):
            self.fill(label, text, "dialog")

    def review_newest(self, prefix: str, token: str = ROOT_TOKEN) -> None:
        self.open(f"changes/{prefix}", token)
        self.click("root", ".revisions")
        self.click("Revert this revision")
        self.see("This changes", "dialog")

    def undos_sent(self) -> list[str]:
        self.events("Network.requestWillBeSent")
        return [url for url in self.requests() if "/undo?" in url and "dry_run" not in url]

    @contextmanager
    def revert_held(self, stage: str) -> Iterator[str]:
        """Clicks Revert, and holds back its "Request" or its "Response". Yields the id of the request."""
        self.browser.call("Fetch.enable", patterns=[{"urlPattern": "*/undo*", "requestStage": stage}])
        self.click("Revert", "dialog")
        yield self.event("Fetch.requestPaused")["requestId"]
        self.browser.call("Fetch.disable")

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
        self.see("1 key stays as it is: job/early written in revision", ".staying")
        self.keep("revert")
        self.assert_accessible("revert")
        self.write("ann", {"job/late": "after the review"})
        self.click("Revert", "dialog")
        self.see("2 keys stay as they are", "dialog")
        self.assertEqual(self.values("job/"), {"early": "mended", "late": "after the review", long: "good"})

    def test_an_authors_changes_in_a_span_are_reverted_with_secrets_masked(self) -> None:
        self.api("PUT", "/rules/span", {"prefix": "span/secret", "secret": True})
        self.write("bot", {"span/before": "bot", "span/a": "good", "span/secret": "hunter1"})
        first = self.write("bot", {"span/a": "bad", "span/secret": "hunter2"})
        self.write("ann", {"span/ann": "ann"})
        self.write("bot", {"span/a": "worse", "outside/a": "bot"})
        self.open("changes/span/")
        self.click("Revert an author")
        self.type_span("bot", str(first))
        self.click("Review", "dialog")
        self.see("changes 2 keys", "dialog")
        self.see("Show the value", "dialog")
        self.assertNotIn("hunter", self.browser.evaluate("document.documentElement.outerHTML"))
        self.write("bot", {"span/unreviewed": "bot"})
        self.confirm("Revert")
        self.assertEqual(self.values("span/"), {"before": "bot", "a": "good", "secret": "hunter1",
                                                "ann": "ann", "unreviewed": "bot"})
        self.assertEqual(self.value("outside/a"), b"bot")

    def test_a_span_includes_both_of_its_ends_as_the_list_shows_them(self) -> None:
        revisions = [self.write("bot", {f"ends/{name}": "bad"}) for name in ("before", "job", "after")]
        self.browser.call("Emulation.setTimezoneOverride", timezoneId="America/St_Johns")
        self.open("changes/ends/")
        self.see("ends/job")
        self.click("Revert an author")
        self.type_span("bot", str(revisions[1]), str(revisions[1]))
        self.click("Review", "dialog")
        self.see("deletes 1", "dialog")
        self.confirm("Cancel")
        self.browser.click(f"li[data-id='{revisions[1]}'] time")
        shown = self.browser.evaluate("getSelection().toString()")
        self.assertRegex(shown, rf"^[-\d]{{10}}T[:\d]{{8}}\.\d{{3}}-0[23]:30@{revisions[1]}$")
        for text in (shown, shown.partition("@")[0], f"#{revisions[1]:,}"):
            self.click("Revert an author")
            self.type_span("bot", text, text)
            self.click("Review", "dialog")
            self.see("both included", "dialog")
            self.assertEqual(self.texts("dialog .undone .key"), ["ends/job"])
            self.confirm("Cancel")
        self.tierkv("rollback", "--prefix", "ends/", shown)
        self.assertEqual(self.values("ends/"), {"before": "bad", "job": "bad"})

    def test_neither_enter_nor_a_double_click_skips_the_review(self) -> None:
        self.write("hasty", {"haste/a": "bad"})
        self.open("changes/haste/")
        self.click("Revert an author")
        self.type_span("hasty")
        self.browser.press("Enter", "Enter")
        self.see("deletes 1", "dialog")
        self.browser.press("Enter")
        self.assertEqual(self.undos_sent(), [])
        self.fill("Note", "A note", "dialog")
        self.browser.press("Enter")
        box = self.until("document.querySelector('dialog .primary').getBoundingClientRect().toJSON()")
        for kind in ("mousePressed", "mouseReleased"):
            self.browser.call("Input.dispatchMouseEvent", type=kind, x=box["x"] + 9, y=box["y"] + 9,
                              button="left", clickCount=2)
        self.browser.draw()
        self.assertEqual(self.undos_sent(), [])
        self.confirm("Revert")
        self.assertEqual(self.values("haste/"), {})

    def test_a_revert_that_runs_stays_in_sight(self) -> None:
        self.write("bot", {"sight/a": "bad"})
        self.review_newest("sight/")
        with self.revert_held("Request"):
            self.browser.click("dialog .buttons button")
            self.browser.press("Escape", "Escape")
            self.go("rules")
            self.until("document.title.startsWith('Rules')")
            self.assertIn("This cannot be cancelled", "".join(self.texts("dialog[open]")))
        self.see("Wrote 1 key", ".toast")
        self.gone("dialog")

    def test_a_revert_ends_with_links_to_the_keys_that_stayed(self) -> None:
        self.write("ann", {"left/gone": "good", "left/strict": "not JSON"})
        job = self.write("bot", {f"left/{name}": "1" for name in ("back", "edited", "gone", "strict")})
        self.api("PUT", "/rules/strict", {"prefix": "left/strict", "format": "json"})
        edit = self.write("ann", {"left/edited": "mended"})
        self.api("DELETE", "/key/left/gone", headers={"tierkv-by": "bob"})
        self.open("changes/left/")
        self.click("root", f"li[data-id='{job}']")
        self.click("Revert this revision")
        self.click("Revert", "dialog")
        self.see("Wrote 1 key", "dialog h2")
        self.browser.press("Enter")
        edited, gone, strict = self.texts("dialog .file")
        [time] = self.texts(f"li[data-id='{edit}'] time")
        self.assertEqual(edited, f"left/edited written in revision {edit:,} by root as ann {time}")
        self.assertRegex(gone, r"^left/gone deleted by root as bob \d{4}-")
        self.assertRegex(strict, "^left/strict would break the rule “strict”.*--force")
        self.assert_accessible("stayed")
        self.click("left/edited", "dialog")
        self.see("mended", ".value")
        self.gone("dialog")
        self.keep("stayed-key")
        self.browser.evaluate("history.back()")
        self.see("left/gone", "dialog")
        self.confirm("Close")

    def test_a_user_of_one_folder_reverts_and_restores_on_the_default_screen(self) -> None:
        token = self.add_user("owner", "own/")
        self.write("ann", {"own/a": "good"})
        self.open("changes", token)
        for button in ("Restore to before", "Revert this revision", "Revert an author"):
            bad = self.write("stray", {"own/a": "bad", "foreign/a": "bad"})
            self.click("root", f"li[data-id='{bad}']")
            self.click(button)
            if "author" in button:
                self.type_span("stray", str(bad))
                self.click("Review", "dialog")
            self.see("This changes 1 key", "dialog")
            self.see("only the keys that you may read", "dialog")
            self.confirm(button.split()[0])
            self.assertEqual([self.value("own/a"), self.value("foreign/a")], [b"good", b"bad"])

    def test_a_refused_span_says_why_and_keeps_its_input(self) -> None:
        self.write("nightly", {"typo/a": "bad"})
        self.browser.call("Emulation.setTimezoneOverride", timezoneId="Asia/Kolkata")
        self.open("changes/typo/")
        self.see("typo/a")
        self.click("Revert an author")
        for author, first, refusal in (("Nightly", "1h", "are by “nightly”, “root”"),
                                       ("nightly", "10 Jan 23:10", "not a revision, a time or an age"),
                                       ("nightly", "2999-01-01 00:00", "has not reached that time")):
            self.type_span(author, first)
            self.click("Review", "dialog")
            self.see(refusal, "dialog [role=alert]")
            typed = self.browser.evaluate("[...document.querySelectorAll('dialog input')].map(e => e.value)")
            self.assertEqual(typed, [author, "typo/", first, ""])
        self.assert_accessible("span")
        [shown] = self.texts(".revisions time")
        self.type_span("nightly", shown[11:16])
        self.click("Review", "dialog")
        self.see(f"from {shown[:16]}:00.000+05:30 to now", "dialog")
        self.confirm("Revert")
        self.assertEqual(self.values("typo/"), {})

    def test_a_leader_that_dies_during_a_revert_leaves_one_revision(self) -> None:
        self.write("ann", {"once/a": "good"})
        self.write("bot", {"once/a": "bad", "once/b": "bad"})
        self.review_newest("once/")
        self.write("ann", {"once/b": "mended"})
        with self.revert_held("Response") as request:
            [reverted, *_] = self.revisions("once/")
            self.write("ann", {"once/a": "bad"})  # A second run would take this back.
            self.cluster.leader().kill()
            self.browser.call("Fetch.failRequest", requestId=request, errorReason="ConnectionReset")
        self.see("No confirmation yet", "dialog")
        self.see(f"Wrote 1 key as revision {reverted['revision']:,}", "dialog h2")
        self.assertEqual(self.texts("dialog .staying a[href]"), ["once/b"])
        self.assertEqual(self.values("once/"), {"a": "bad", "b": "mended"})

    def test_a_revert_is_refused_if_the_history_is_trimmed_after_the_review(self) -> None:
        alone = Cluster(self.cluster.stage, self.tierkvd, *PATIENT, names=["alone"])
        alone.add_root()
        [self.entry] = alone.nodes
        self.api = self.entry.api
        self.addCleanup(self.entry.kill)
        self.write("ann", {"old/a": "good"})
        bad = self.write("bot", {"old/a": "bad"})
        self.review_newest("old/")
        self.entry.kill()
        self.entry.start("--history-age=1s")
        dry_run = f"/undo?revert={bad}&dry_run"
        wait(lambda: self.put("filler", b"") and self.entry.request("POST", dry_run)[0] == 410)
        self.click("Revert", "dialog")
        self.see("Nothing was written", "dialog [role=alert]")
        self.assertEqual((len(self.undos_sent()), self.values("old/")), (1, {"a": "bad"}))
        self.keep("trimmed")
        self.confirm("Cancel")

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
