"""Checks rules, quotas, secrets and the reports of deliveries in the console. See `run`."""
import json
from pathlib import Path
from typing import Any
from urllib.parse import quote

from console import main
from console_keys_test import CHECKOUT, EDITOR, MARKUP, KeysCase
from harness import ROOT_TOKEN, wait

SCHEMA = {"properties": {"database": {"properties": {"pool_size": {"maximum": 64}}}}}
# All secret values of the tests contain it.
SECRET = "hunter"


class RulesTest(KeysCase):
    flags = ["--max-value-bytes=4KiB"]

    def rule(self, name: str, **rule: Any) -> None:
        self.api("PUT", f"/rules/{quote(name)}", rule)

    def refresh(self) -> None:
        """All panels load now, as when the user returns to the tab."""
        self.browser.evaluate("document.dispatchEvent(new Event('visibilitychange'))")

    def assert_refused(self, text: str) -> None:
        self.see(text, ".review .refusal")
        self.assertEqual(self.texts("[aria-disabled=true]"), ["Publish 2 keys"])

    def assert_cursor(self, line: int, column: int) -> None:
        self.until(f"""{{ const view = {EDITOR}, at = view?.getCursor();
            view?.hasFocus() && at.line === {line - 1} && at.ch === {column - 1} }}""")

    def assert_masked(self, within: str) -> None:
        """The element has a mask, and neither the page nor the browser's storage has a secret."""
        self.see("Show the value", within)
        self.assertNotIn(SECRET, self.browser.evaluate(
            "document.documentElement.outerHTML + JSON.stringify([sessionStorage, localStorage])"))

    def assert_click_reveals(self, text: str, within: str) -> None:
        self.assert_masked(within)
        self.click("Show the value", within)
        self.see(text, within)

    def test_the_review_shows_a_refusal_before_publish_and_leads_to_its_line(self) -> None:
        self.api("POST", "/key", {"form/a.json": CHECKOUT.decode(), "form/b": "calm"})
        self.rule(MARKUP, prefix="form/", suffix=".json", format="json", schema=SCHEMA)
        self.rule("few", prefix="form/few/", keys=1)
        self.put("form/few/first", b"")
        self.open("keys/form/a.json")
        self.see(f"{MARKUP} for form/*.json JSON Schema", ".rules")
        self.click("Schema…")
        self.see('"maximum": 64', "dialog")
        self.click("Close")
        self.replace("2500", "x2500")
        self.go("keys/form/b")
        self.replace("calm", "mine")
        self.assert_refused(f'Key "form/a.json" breaks rule "{MARKUP}" at line 4, column 19')
        self.click("Go to line 4")
        self.assert_cursor(4, 19)
        self.assert_accessible("refusal")
        self.replace("x2500", "2600")
        self.replace("32", "65")
        self.assert_refused("at /database/pool_size")
        self.click("Go to that place")
        self.assert_cursor(9, 5)
        self.replace("65", "48")
        self.gone(".refusal")
        self.assertEqual([url for url in self.requests() if url.endswith("/txn")], [])
        self.publish()
        self.assertEqual(self.value("form/a.json"), CHECKOUT.replace(b"2500", b"2600").replace(b"32", b"48"))

        self.replace("48", "47")
        for key, value, refusal in (("form/large", "x" * 5000, "Key “form/large”"),
                                    ("form/few/second", "x", 'exceeds the quota of rule "few"')):
            draft = json.dumps({"key": key, "revision": 0, "base": None, "value": value})
            self.with_module("keys/drafts.js", f"({{drafts}}) => drafts.set({draft})")
            self.assert_refused(refusal)
            self.with_module("keys/drafts.js", f"({{drafts}}) => drafts.discard({draft})")
        self.assertEqual(self.texts("img"), [])

    def test_drafts_that_together_break_a_schema_are_not_published(self) -> None:
        self.api("POST", "/key", {"whole/a": "1", "whole/b": "2"})
        self.rule("whole", prefix="whole/", format="json",
                  schema={"properties": {name: {"type": "integer"} for name in "abc"}, "maxProperties": 2})
        self.open("keys/whole/a")
        self.see("JSON Schema", ".rules")
        draft = json.dumps({"key": "whole/c", "revision": 0, "base": None, "value": "3"})
        self.with_module("keys/drafts.js", f"({{drafts}}) => drafts.set({draft})")
        self.see("Together the fields break rule “whole”", ".review")
        self.assertEqual(self.texts("[aria-disabled=true]"), ["Publish 1 key"])

    def test_a_restore_keeps_a_format_hint_and_drops_a_byte_order_mark(self) -> None:
        hint = f"flags={0x6b << 46}"
        self.put("old/db/text", b"one\ntwo", hint)
        self.put("old/a.json", "\ufeff{}".encode())
        self.rule("old", prefix="old/", format="json", schema={"properties": {"db": {}}})
        self.put("old/db/text", b"bad", hint)
        self.put("old/a.json", b"[]")
        self.open("keys/old/a.json")
        self.click("root", ".history")
        self.click("Restore all of old/")
        self.see("changes 2 keys", "dialog")
        self.confirm("Restore")
        self.assertEqual([self.value("old/a.json"), self.value("old/db/text")], [b"{}", b"one\ntwo"])

    def test_a_pointer_leads_to_its_place_or_to_the_nearest_parent(self) -> None:
        document = '{"a": {"b": 1, "c": []},\n"b": [{"b": 2}, [3],\n{"x/~": 4}], "\\u0063": 5}'
        blocks = "# b: 0\na:\n  b: 1\n\nb:\n  - x\n'c':\n  b: 2\n"
        cases = [(document, "", 1, 1), (document, "/b", 2, 1), (document, "/b/1/0", 2, 18),
                 (document, "/b/2/x~1~0", 3, 2), (document, "/c", 3, 14), (document, "/a/x", 1, 2),
                 (document, "/a/b/c", 1, 8), (document, "/a/c/0", 1, 16), (blocks, "/b/0", 5, 1),
                 (blocks, "/c/b", 8, 3), ("A=1\nexport B=2", "/B", 2, 1)]
        self.open("changes/none/")
        self.assertEqual(self.with_module("keys/place.js", f"""({{placeOf}}) => {json.dumps(cases)}
            .map(([text, pointer]) => placeOf(text, pointer)).map(({{line, column}}) => [line, column])"""),
                         [[line, column] for _, _, line, column in cases])

    def test_a_prefix_is_named_from_80_percent_of_its_quota(self) -> None:
        self.api("POST", "/key", {f"room/{team}/{i}": "" for team, n in (("full", 8), ("calm", 7))
                                  for i in range(n)})
        self.rule("greedy", prefix="room/full/", keys=10, bytes=1 << 20, write_bytes_per_second=1 << 20)
        self.rule("modest", prefix="room/calm/", keys=10)
        wait(lambda: all("usage" in self.api("GET", f"/rules/{name}") for name in ("greedy", "modest")))
        self.open("keys/room/full/")
        self.see("of 1 MiB · 8 of 10 keys 80%", ".rules")
        self.assertEqual(self.texts(".rules .key"), ["greedy"])
        self.click("All rules")
        self.see("modest room/calm/ 7 of 10 keys 70%", ".all-rules")
        self.see("greedy room/full/ writes up to 1 MiB/s", ".all-rules")
        self.assert_accessible("rules")
        for page, within, text in (
                ("overview", ".quotas", "room/full/: 80% of the quota is used, 8 of 10 keys."),
                ("cluster", ".findings",
                 '"room/full/" uses 80 % of the quota of rule "greedy": 8 of 10 keys')):
            self.go(page)
            self.see(text, within)
            self.assertNotIn("room/calm/", self.texts(within)[0])
            self.keep(f"quota-{page}")

    def test_a_secret_is_neither_in_the_page_before_a_click_nor_in_the_storage(self) -> None:
        self.rule("vault", prefix="vault/", secret=True)
        self.put("vault/db", b'"hunter1"', headers={"tierkv-note": "First"})
        self.put("vault/db", b'"hunter2"')
        self.api("POST", "/lock/vault/job", {"ttl": "1h", "value": "hunter9"})
        self.open("keys/vault/db")
        self.click("root", ".history")
        self.click("Restore…")
        self.assert_masked("dialog")
        self.click("Cancel")
        self.assert_masked(".history")
        self.keep("secret")
        self.assert_click_reveals("hunter2", ".value")
        self.see("hunter1", ".history")
        self.replace('2"', "3")
        self.click("Hide")
        self.assert_masked(".review")
        self.see("a reload loses them", ".review")
        self.click("Publish")
        self.assert_masked("dialog")
        self.click("Cancel")
        self.put("vault/db", b"hunter4")
        self.refresh()
        self.assert_click_reveals("hunter4", ".conflict")
        self.click("Keep mine")
        self.publish()
        self.assertEqual(self.value("vault/db"), b'"hunter3')

        self.go("keys/vault/")
        self.click("root", ".revisions")
        self.assert_click_reveals("hunter3", ".revisions")
        self.go("cluster")
        self.see("vault/job secret", "[aria-label=Locks]")
        self.click("Find a key")
        self.click("Values", "dialog")
        self.fill("Find", "ter3", "dialog")
        self.see("vault/db Secret", "dialog")
        self.assertNotIn(SECRET, self.browser.evaluate("document.documentElement.outerHTML"))
        self.click("vault/db", "dialog")
        self.assert_click_reveals("hunter3", ".value")

    def test_a_secret_of_a_further_document_is_masked(self) -> None:
        self.rule("shop", prefix="shop/db/", secret=True)
        self.put("shop/---2/db/password", b"hunter7")
        self.open("cluster")
        self.click("Find a key")
        self.click("Values", "dialog")
        self.fill("Find", "ter7", "dialog")
        self.see("shop/---2/db/password Secret", "dialog")
        self.assertNotIn(SECRET, self.browser.evaluate("document.documentElement.outerHTML"))
        self.click("shop/---2/db/password", "dialog")
        self.assert_click_reveals("hunter7", ".value")

    def test_a_new_rule_masks_an_open_value_and_takes_its_draft_out_of_the_storage(self) -> None:
        self.put("late/a", b"hunter1")
        self.open("keys/late/a")
        self.replace("1", "2")
        self.assertIn("hunter2", self.browser.evaluate("JSON.stringify(sessionStorage)"))
        self.rule("late", prefix="late/", secret=True)
        self.until("""import(new URL('rules/known.js', document.scripts[0].src))
            .then(({rules}) => rules.load().then(() => rules.secretOf('late/a')))""")
        self.assert_click_reveals("hunter2", ".review")

    def test_a_user_without_admin_learns_why_earlier_values_are_missing(self) -> None:
        self.rule("past", prefix="past/", secret=True)
        self.put("past/a", b"hunter1")
        self.put("past/a", b"hunter2")
        reason = "Earlier values need the right admin, because the rule “past” makes “past/a” secret."
        self.open("keys/past/a", self.add_user("teammate", "past/"))
        self.see(reason, ".withheld")
        self.click("root", ".history")
        self.see(reason, ".history")
        self.assert_click_reveals("hunter2", ".value")
        self.go("changes/past/")
        self.click("root", ".revisions")
        self.see(reason, ".details")
        self.click("Restore to before")
        self.see("past/a was secret, and needs a user with the right admin", "dialog .staying")

    def test_the_watchers_show_what_each_host_has_applied_and_its_last_failure(self) -> None:
        good = self.put("hosts/a", b"good")
        tierkv = str(Path(self.tierkvd).with_name("tierkv"))
        stage = self.cluster.stage
        for name, words in (("web1", ["sync", "--check", 'grep -q good "$TIERKV_CANDIDATE/a"', "hosts/"]),
                            ("web2", ["render", "--format", "json", "hosts/", "--to"])):
            stage.start(name, tierkv, "-e", self.entry.address, "--token", ROOT_TOKEN, *words,
                        str(self.folder / name), "--follow", "--instance", f"<b>{name}")
            self.addCleanup(lambda one: stage.kill(one) if one in stage.processes else None, name)
            wait((self.folder / name).exists, lambda: stage.tail(name))
        bad = self.put("hosts/a", b"bad")
        wait(lambda: any("failure" in one.get("delivery", {})
                         for one in self.api("GET", "/watchers?key=hosts/a")["watchers"]))
        self.open("keys/hosts/a")
        self.see(f"<b>web2 render applied #{bad:,}", ".delivery")
        self.see(f"<b>web1 sync behind, applied #{good:,} Last failure, at #{bad:,}", ".delivery")
        self.see("--check failed with exit code 1", ".failure")
        self.see("1 of 2 has applied this version", ".watchers")
        self.keep("deliveries")
        self.go("keys/hosts/")
        self.see("Where the keys lie")
        self.click("Show all")
        self.see(f"sync behind, applied #{good:,} Last failure", "dialog")
        self.keep("deliveries-all")
        self.click("Close")
        stage.kill("web2")
        self.see("not waiting, last seen", ".watchers")


if __name__ == "__main__":
    main()
