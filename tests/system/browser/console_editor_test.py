"""Checks that the editor keeps bytes, and that no draft is lost or merged into nonsense. See `run`."""
import json
import signal
from typing import Any

from console import main
from console_keys_test import EDITOR, PASSWORD, KeysCase

SECRET = "hunter2"


class BytesTest(KeysCase):
    def edit(self, key: str, value: str) -> None:
        self.put(key, value.encode())
        self.go(f"keys/{key}")
        self.see(key.rpartition("/")[2], "h1")
        self.until(f"{EDITOR}?.getValue() === {json.dumps(value)}")
        self.click("Edit")

    def drafted(self, key: str) -> Any:
        return self.with_module("keys/drafts.js", f"({{drafts}}) => drafts.get('{key}')?.value")

    def test_keys_change_no_other_byte_and_are_undone(self) -> None:
        self.open("keys/ends/")
        for i, (before, keys, after) in enumerate((
                ("port=80\r\n", "End 8 0", "port=8080\r\n"),
                ("port=80\r\n", "End End Backspace", "port=8\r\n"),
                ("a\r\nb\r\n", "End Delete", "ab\r\n"),
                ("a\r\nb\r\n", "ArrowDown Backspace", "ab\r\n"),
                ("a\r\nb\r\n", "End ArrowRight x ArrowLeft ArrowLeft y", "ay\r\nxb\r\n"),
                ("a\r\nb\r\n", "End Shift+ArrowRight x", "axb\r\n"),
                ("ab\r\nc\r\n", "Shift+End x", "x\r\nc\r\n"),
                ("long\n a\r\nb", "End ArrowDown Enter x", "long\n a\r\n x\r\nb"),
                ("a\r\nb\r\n", "End Shift+Enter x", "a\r\nx\r\nb\r\n"),
                ("a\rb\r", "End 1 Enter x ArrowDown End Delete", "a1\rx\rb"),
                ("\ufeffa\r\n", "x Control+Home y End Shift+Home z", "\ufeffz\r\n"))):
            with self.subTest(before=before, keys=keys):
                self.edit(f"ends/case{i}", before)
                self.browser.press(*keys.split())
                self.assertEqual(self.drafted(f"ends/case{i}"), after)
                self.browser.press(*5 * ["Control+z"])
                self.assertIsNone(self.drafted(f"ends/case{i}"))
        self.browser.press(*5 * ["Control+y"])
        self.publish()
        self.assertEqual(self.value("ends/case10"), "\ufeffz\r\n".encode())

    def test_a_cut_keeps_its_line_ends_and_foreign_text_gets_those_of_the_value(self) -> None:
        self.open("keys/paste/")
        self.edit("paste/mixed", "a\r\nb\rc\nd\r\n")
        self.browser.press("Shift+ArrowDown", "Shift+ArrowDown", "Control+x", "Control+End", "Control+v")
        self.publish()
        self.assertEqual(self.value("paste/mixed"), b"d\r\na\r\nb\rc\n")
        for name, before, pasted, after in (("crlf", "a\r\n", "x\ny", "ax\r\ny\r\n"),
                                            ("unix", "a\n", "x\r\ny", "ax\ny\n"),
                                            ("line", "a", "x\r\ny\n", "ax\r\ny\n")):
            self.edit(f"paste/{name}", before)
            self.browser.press("End")
            self.browser.evaluate(f"""{{
                const clipboardData = new DataTransfer();
                clipboardData.setData('text/plain', {json.dumps(pasted)});
                const event = new ClipboardEvent('paste', {{clipboardData, cancelable: true}});
                document.activeElement.dispatchEvent(event); }}""")
            self.assertEqual(self.drafted(f"paste/{name}"), after)


class DraftsTest(KeysCase):
    def reload(self) -> None:
        self.browser.evaluate("window.isOld = true")
        self.browser.call("Page.reload")
        self.until("!window.isOld && document.querySelector('main > *') !== null")

    def sign_in_after_expiry(self, user: str) -> None:
        self.browser.evaluate("sessionStorage.token = 'expired'")
        self.see("Your drafts are kept")
        self.fill("User", user)
        self.browser.press("Tab")
        self.browser.type(PASSWORD)
        self.browser.press("Enter")
        self.see(user, ".user")

    def test_closing_the_tab_asks_only_if_it_has_drafts(self) -> None:
        self.put("close/a", b"before")
        self.open("keys/close/a")
        self.click("Edit")
        self.reload()
        self.assertEqual(self.events("Page.javascriptDialogOpening"), [])
        self.replace("before", "after")
        self.browser.agrees_to_leave = False
        self.addCleanup(setattr, self.browser, "agrees_to_leave", True)
        self.browser.call("Page.close")
        self.event("Page.javascriptDialogClosed", result=False)
        self.see("after", ".review")

    def test_keep_it_brings_back_the_edit_and_a_new_key_is_deleted_only_after_a_question(self) -> None:
        self.put("keep/a", b"before")
        self.open("keys/keep/a")
        self.replace("before", "after")
        self.click("More actions")
        self.click("Delete", ".menu")
        self.reload()
        self.click("Keep it")
        self.see("after", ".editor")
        self.go("keys/keep/new")
        self.click("Create it")
        self.replace("", "fresh")
        self.click("More actions")
        self.click("Delete", ".menu")
        self.click("Cancel", "dialog")
        self.publish()
        self.assertEqual([self.value("keep/a"), self.value("keep/new")], [b"after", b"fresh"])

    def test_one_draft_is_discarded_only_after_a_question(self) -> None:
        self.put("ask/a", b"before")
        self.open("keys/ask/a")
        self.replace("before", "after")
        self.click("Discard this draft")
        self.see("Discard 1 draft? ask/a", "dialog")
        self.click("Cancel", "dialog")
        self.see("after", ".review")
        self.click("Discard this draft")
        self.confirm("Discard")
        self.see("before", ".editor")
        self.gone(".drafts")

    def test_text_typed_during_publish_remembers_the_flags_and_the_ttl_of_its_key(self) -> None:
        self.put("during/a", b"before", "flags=7&ttl=1h")
        self.open("keys/during/a")
        self.replace("before", "first")
        with self.publish_held("Response"):
            self.replace("first", "second")
        self.see("Published 1 key")
        self.api("DELETE", "/key/during/a")
        self.click("Keep mine")
        self.see("This key had a TTL", ".review")
        self.publish()
        [row] = self.api("GET", "/key?prefix=during/")["keys"]
        self.assertEqual((row["value"], row.get("flags")), ("second", 7))

    def test_a_full_storage_never_brings_back_a_discarded_draft(self) -> None:
        self.open("keys/full/")
        self.click("Go to a prefix")  # A browser asks before a reload only if the user has touched the page.
        self.assertTrue(self.with_module("keys/drafts.js", """({drafts}) => {
            const draft = (key, size) => ({key, revision: 0, base: null, value: 'x'.repeat(size)});
            drafts.set(draft('full/discarded', 1));
            drafts.set(draft('full/large', 12 << 20), draft('full/small', 1));
            drafts.discard({key: 'full/discarded'});
            return drafts.volatile; }"""))
        self.reload()
        self.see("Review 1 key")
        self.assertEqual(self.texts(".review .key"), ["full/small"])

    def test_a_secret_draft_waits_for_its_user_while_another_signs_in(self) -> None:
        self.api("PUT", "/rules/vault", {"prefix": "vault/", "secret": True})
        self.api("PUT", "/users/first", {"password": PASSWORD, "roles": ["root"]})
        self.add_user("second", "other/")
        self.api("PUT", "/users/second", {"password": PASSWORD, "roles": ["other"]})
        self.put("vault/a", b"old")
        self.open("keys/vault/a", self.api("POST", "/users/first/tokens")["token"])
        self.click("Show the value")
        self.replace("old", SECRET)
        self.sign_in_after_expiry("second")
        self.assertEqual(self.texts(".review, .badge"), [])
        self.click("Account")
        self.click("Sign out")
        self.see("1 draft for an earlier user", "dialog")
        self.click("Cancel", "dialog")
        self.sign_in_after_expiry("first")
        self.see("Review 1 key")
        self.assertNotIn(SECRET, self.browser.evaluate("JSON.stringify(sessionStorage)"))
        self.publish()
        self.assertEqual(self.value("vault/a"), SECRET.encode())

    def test_a_change_of_leader_before_the_commit_publishes_once(self) -> None:
        """The follower forwards Publish to a leader that hangs and dies. No quorum is left for a while."""
        self.api("POST", "/key", {"handover/a": "before", "handover/b": "before"})
        self.open("keys/handover/a")
        self.replace("before", "first")
        self.go("keys/handover/b")
        self.replace("before", "second")
        self.fill("Note", "Across leaders")
        leader = self.cluster.leader()
        [third] = [node for node in self.cluster.followers() if node is not self.entry]
        with self.publish_held("Request"):
            self.cluster.stage.processes[leader.name].send_signal(signal.SIGSTOP)
        self.see("Publishing…")
        third.kill()
        leader.kill()
        self.see("No confirmation yet")
        third.start()
        self.see("Published 2 keys", ".review h2")
        published, _ = self.revisions("handover/")
        self.see(f"as revision {published['revision']:,}", ".review h2")
        self.assertEqual([published["note"], *(change["value"] for change in published["changes"])],
                         ["Across leaders", "first", "second"])


class MergeTest(KeysCase):
    def test_the_same_name_twice_is_a_conflict_whose_buttons_are_in_sight(self) -> None:
        key, base = f"twice/{'long-' * 20}.yaml", b"http:\n  host: a\n  port: 1\n  tls: on\n"
        self.put(key, base)
        self.browser.call("Emulation.setDeviceMetricsOverride", width=1280, height=720, deviceScaleFactor=1,
                          mobile=False)
        self.open(f"keys/{key}")
        self.click("Edit")
        self.browser.press("End", "Enter")
        self.browser.type("  timeout: 5")
        self.put(key, base + b"  timeout: 60\n")
        self.see("Cannot merge: the result would have the same name twice", ".conflict")
        self.keep("conflict-720")
        self.assertEqual(self.browser.evaluate("""[...document.querySelectorAll('.conflict > .tools button')]
            .filter(button => {
                const box = button.getBoundingClientRect();
                return button.contains(document.elementFromPoint(box.x + box.width / 2, box.bottom - 2));
            }).map(button => button.innerText)"""), ["Merge both", "Keep mine", "Take theirs"])

    def test_a_merge_is_offered_only_if_the_document_stays_valid(self) -> None:
        twice, misfit, mixed = "same name twice", "does not fit its block", "mix both changes"
        self.open("changes/none/")
        # A bar ends a line. The first side adds the lines with "1+", and removes those with "1-".
        for key, lines, obstacle in (
                ("a.json", '{|1+"t": 5,|"a": 1,|2+"\\u0074": 6,|"b": 2|}', twice),
                ("a.json", '{|1+"t": 5,|"a": {|2+"t": 6,|"b": 2|}}', None),
                ("a.json", '[|1-[|1,|2+2], [3,|4|1-]|]', "not be valid JSON"),
                ("config", 'm:|1+  t: 5|  a: 1|2+  "t": 6', twice),
                ("a.yaml", "m:|1+  t: 5|  a: 1|n:|  a: 1|2+  t: 6", None),
                ("a.yaml", "l:|- a: 1|1+  t: 5|- a: 2|2+  t: 6|2+- a: 3", None),
                ("a.yaml", "1+t: 5|a: 1|---|a: 1|2+t: 6", None),
                ("a.yaml", "1-m:|1+m: 1|# none|2+  a: 1", mixed),
                ("a.yaml", "m:|1+  - x|# none|2+  a: 1", misfit),
                ("a.yaml", "1-a: &x 1|b: 2|c: 3|2+d: *x", "alias without its anchor"),
                ("a.yaml", "1+a: &x 1|b: 2|2+c: &x 3", twice),
                ("a.yaml", '2+a: "x|b: 1|c: y|1-d: z"', mixed),
                ("a.yaml", "m: {|1+  t: 5,|  a: 1,|2+  t: 6,|}", mixed),
                ("a.yaml", "m: >|1+  t: 5|  text|2+  t: 6", None),
                (".env", "1+T=5\r|A=1\r|2+export T=6\r|", twice),
                ("config", "1+T=5|A=1|2+U=6", None),
                ("a.properties", "1+t = 5|a=1|2+t: 6", twice),
                ("a.properties", "1-a=1|1+a=1,\\|b=2,\\|2+c=3,\\|d", mixed),
                ("a.ini", "[a]|1+t=5|x=1|[b]|2+t=6", None),
                ("notes", "1+same|one two|2+same", None)):
            base, mine, theirs = ("\n".join(
                line[2:] if line[:2] in ("1+", "1-", "2+") else line for line in lines.split("|")
                if line[:2] not in absent) for absent in (("1+", "2+"), ("1-", "2+"), ("1+",)))
            draft = json.dumps({"key": key, "base": base, "value": mine})
            shown = self.with_module("keys/conflict.js", f"""m =>
                m.conflictView({draft}, {json.dumps({"value": theirs})})
                    .querySelector('.tools').textContent""")
            with self.subTest(key=key, lines=lines):
                if obstacle:
                    self.assertIn(obstacle, shown)
                else:
                    self.assertNotIn("Cannot merge", shown)


if __name__ == "__main__":
    main()
