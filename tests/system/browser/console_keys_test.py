"""Checks login, Keys, Changes and search as a user meets them. See `run`."""
import base64
import http.client
import json
import random
from contextlib import contextmanager
from typing import Any, Iterator
from urllib.parse import quote

from console import ConsoleCase, main
from cost import counted, hold_timers, release_timers
from harness import ROOT_TOKEN, wait

MARKUP = "<img src=x onerror=alert(1)>"
PASSWORD = "a password for the tests"
EDITOR = "document.querySelector('.CodeMirror')?.CodeMirror"
CHECKOUT = json.dumps({"currency": "EUR", "payment": {"timeout_ms": 2500, "retries": 2},
                       "database": {"host": "orders.internal", "pool_size": 32}}, indent=2).encode()


class KeysCase(ConsoleCase):
    """Each test has a prefix of its own."""

    def put(self, key: str | bytes, value: bytes, query: str = "", **options: Any) -> int:
        return int(self.api("PUT", f"/key/{quote(key)}?{query}", value, **options)["revision"])

    def value(self, key: str | bytes) -> bytes | None:
        status, content = self.entry.request("GET", f"/key/{quote(key)}?raw")
        self.assertIn(status, (200, 404))
        return content if status == 200 else None

    def revisions(self, prefix: str) -> Any:
        return self.api("GET", f"/history?prefix={prefix}")["revisions"]

    def add_user(self, name: str, prefix: str, rights: str = "read write watch") -> str:
        """Returns a token of the user."""
        role = prefix.strip("/")
        self.api("PUT", f"/roles/{role}", {"allow": ["monitor"],
                                           "grants": [{"prefix": prefix, "allow": rights.split()}]})
        self.api("PUT", f"/users/{quote(name)}", {"roles": [role]})
        return str(self.api("POST", f"/users/{quote(name)}/tokens")["token"])

    def watch(self, prefix: str, client: str) -> None:
        """Watches on the leader, which is not the node of the browser."""
        connection = http.client.HTTPConnection(self.cluster.leader().address)
        connection.request("GET", f"/watch?prefix={prefix}", headers={
            "accept": "text/event-stream", "authorization": f"Bearer {ROOT_TOKEN}", "tierkv-client": client})
        self.addCleanup(connection.getresponse().close)
        self.addCleanup(connection.close)

    def replace(self, old: str, new: str) -> None:
        """Types over the first `old` in the editor."""
        self.until(f"{EDITOR}?.getValue().includes({json.dumps(old)})")
        if self.texts(".value h2") == ["Value"]:
            self.click("Edit")
        self.browser.evaluate(f"""{{
            const view = {EDITOR}, at = view.getValue().indexOf({json.dumps(old)});
            view.focus();
            view.setSelection(view.posFromIndex(at), view.posFromIndex(at + {len(old)})); }}""")
        self.browser.type(new)
        self.see(new, ".review .line.ins")

    def publish(self, note: str = "") -> None:
        if note:
            self.fill("Note", note)
        self.click("Publish")
        self.see("Published", ".review h2")

    def confirm(self, action: str) -> None:
        """Runs the restore or revert that the dialog shows."""
        self.click(action, "dialog")
        self.gone("dialog")

    def events(self, method: str) -> list[Any]:
        self.browser.call("Browser.getVersion")  # Receives the pending events.
        return self.browser.seen(method)

    def event(self, method: str, **wanted: Any) -> Any:
        """Waits for an event of the browser, but not forever while others keep coming."""
        return wait(lambda: [event for event in self.events(method) if wanted.items() <= event.items()],
                    lambda: self.describe(method))[0]

    @contextmanager
    def publish_held(self, stage: str) -> Iterator[str]:
        """Clicks Publish, and holds back its "Request" or its "Response". Yields the id of the request."""
        self.browser.call("Fetch.enable", patterns=[{"urlPattern": "*/txn", "requestStage": stage}])
        self.click("Publish")
        yield self.event("Fetch.requestPaused")["requestId"]
        self.browser.call("Fetch.disable")

    def tab_to(self, name: str, chord: str = "Tab") -> None:
        """Tabs until the label or text of the focused control contains `name`."""
        for _ in range(60):
            self.browser.press(chord)
            if name in self.browser.evaluate("""{ const focused = document.activeElement;
                    focused === document.body ? '' : focused.ariaLabel ?? focused.innerText }"""):
                return
        self.fail(self.describe(name))

    def activate(self, name: str, within: str = "body") -> None:
        self.see(name, within)
        self.tab_to(name)
        self.browser.press("Enter")

    def with_module(self, path: str, function: str) -> Any:
        """Calls a function of JavaScript with a module of the page."""
        return self.browser.evaluate(f"import(new URL('{path}', document.scripts[0].src)).then({function})")


class KeysTest(KeysCase):
    def test_two_drafts_become_one_revision_and_can_be_restored(self) -> None:
        self.put("shop/express", b"false")
        self.put("shop/legacy", b"old", f"flags={2**64 - 1}&ttl=1h")
        self.api("POST", "/lease", {"ttl": "1h", "lease": "70"})
        self.put("shop/web1", b"up", "lease=70")
        self.put("shop/checkout.json", CHECKOUT, headers={"tierkv-note": "First release"})
        self.watch("shop/", "checkout-1")
        self.open("keys/shop/express")
        self.replace("false", "true")
        self.click("checkout.json", ".tree")
        self.replace("32", "48")
        self.assertEqual(self.texts(".review mark"), ["false", "true", "32", "48"])
        self.assertEqual(self.value("shop/express"), b"false")
        self.see("checkout-1", ".watchers")
        self.publish("Größer: 100% ✓")
        self.see("1 of 1 has been sent", ".review")
        self.see("Größer: 100% ✓", ".history")
        newest, *older = self.revisions("shop/")
        self.assertEqual((newest["note"], len(newest["changes"]), len(older)), ("Größer: 100% ✓", 2, 4))

        self.click("root", ".history")
        self.click("Restore…")
        self.confirm("Restore")
        self.assertEqual([self.value("shop/checkout.json"), self.value("shop/express")], [CHECKOUT, b"true"])

        self.api("POST", "/txn", {"then": [{"delete": "shop/legacy"}, {"put": "shop/new", "value": "1"}]})
        self.api("DELETE", "/lease/70")
        self.api("POST", "/lock/shop/web2", {"ttl": "1h", "value": "up"})
        self.see("No difference", ".history")
        self.until("document.querySelectorAll('.history li').length === 3")
        self.click("Restore all of shop/")
        self.see("changes 1 key, brings back 1 and deletes 1", "dialog")
        self.see("Leaves out 2 keys", "dialog")
        self.click("Restore", "dialog")
        self.see("Wrote 3 keys", "dialog h2")
        rows = self.api("GET", "/key?prefix=shop/")["keys"]
        self.assertEqual([(row["value"], row.get("flags")) for row in rows],
                         [(CHECKOUT.decode(), None), ("false", None), ("old", 2**64 - 1), ("up", None)])
        self.assertEqual(["expires_ms" in rows[2], "lock" in rows[3]], [True, True])

    def test_a_restore_keeps_its_note_as_typed(self) -> None:
        self.put("site/port", b"80")
        self.api("POST", "/key", {"site/port": "81", "site/prod/a": "1", "site/prod/b": "1"})
        self.open("keys/site/port")
        self.click("root", ".history")
        self.click("Restore all of site/")
        self.see("deletes 2", "dialog")
        self.fill("Note", "Undo", "dialog")
        self.confirm("Restore")
        self.assertEqual(self.revisions("site/")[0]["note"], "Undo")

    def test_a_restored_key_loses_a_ttl_that_it_did_not_have(self) -> None:
        self.api("POST", "/key", {"trial/a": "good", "trial/same": "good"})
        self.put("trial/a", b"bad", "ttl=1h")
        self.put("trial/same", b"good", "ttl=1h")
        self.open("keys/trial/a")
        self.click("root", ".history")
        self.click("Restore all of trial/")
        wait(lambda: self.texts("dialog .care") == ["This key loses its TTL"] * 2)
        self.confirm("Restore")
        rows = self.api("GET", "/key?prefix=trial/")["keys"]
        self.assertEqual([(row["value"], "expires_ms" in row) for row in rows], [("good", False)] * 2)

    def test_the_keyboard_is_enough_to_publish_and_restore(self) -> None:
        self.api("POST", "/key", {"typed/a": "one", "typed/b": "two"}, headers={"tierkv-note": "Start"})
        self.open("keys", self.add_user("typist", "typed/"))
        self.see("typed/", ".tree")
        self.tab_to("New")
        self.browser.press("Tab", "ArrowRight")
        self.see("b", ".is-key .key")
        for value in ("one", "two"):
            self.browser.press("ArrowDown", "Enter")
            self.see(value, ".editor")
            self.activate("Edit")
            self.browser.press("x")
            self.see(f"x{value}", ".review")
            self.tab_to("Keys", "Shift+Tab")
        self.tab_to("Note")
        self.browser.type("No ")
        self.with_module("keys/drafts.js", "({drafts}) => drafts.set()")  # A redraw must leave the focus.
        self.browser.type("mouse")
        self.activate("Publish 2 keys")
        self.see("No mouse", ".history")
        self.assertEqual([change["value"] for change in self.revisions("typed/")[0]["changes"]],
                         ["xone", "xtwo"])
        self.activate("Start", ".history")
        for restore, values in (("Restore…", [b"xone", b"two"]), ("Restore all", [b"one", b"two"])):
            self.activate(restore)
            self.see("changes 1 key", "dialog")
            self.tab_to("Cancel")
            self.browser.press("Tab", "Enter")
            self.gone("dialog")
            self.assertEqual([self.value("typed/a"), self.value("typed/b")], values)

    def test_a_second_writer_is_never_overwritten(self) -> None:
        theirs = CHECKOUT.replace(b"2500", b"4000")
        self.api("POST", "/key", {"race/a": "calm", "race/b": CHECKOUT.decode()})
        self.open("keys/race/a")
        self.replace("calm", "mine")
        self.go("keys/race/b")
        self.replace("32", "48")
        with self.publish_held("Request"):
            self.put("race/b", theirs)
        self.see("Nothing was written")
        for pane, text in (("Base", "2500"), ("Theirs", "4000"), ("Mine", "48")):
            self.see(text, f".conflict [aria-label={pane}]")
        self.assertEqual([self.value("race/a"), self.value("race/b")], [b"calm", theirs])
        self.assert_accessible("conflict")
        self.click("Merge both")
        self.publish()
        self.assertEqual(self.value("race/b"), theirs.replace(b"32", b"48"))

    def test_a_conflict_and_a_download_take_what_was_typed_just_now(self) -> None:
        theirs = CHECKOUT.replace(b"2500", b"4000")
        self.browser.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(self.folder))
        for name, choice, rest in (("merged", "Merge both", theirs), ("kept", "Keep mine", CHECKOUT)):
            self.put(f"hasty/{name}.json", CHECKOUT)
            self.new_tab()
            self.open(f"keys/hasty/{name}.json")
            self.replace("32", "48")
            self.put(f"hasty/{name}.json", theirs)
            self.see(choice)
            hold_timers(self.browser, 0)
            self.browser.type("9")
            self.click("More actions")
            self.click("Download", ".menu")
            self.click(choice)
            release_timers(self.browser)
            self.publish()
            self.assertEqual(self.value(f"hasty/{name}.json"), rest.replace(b"32", b"489"))
        file = self.folder / "kept.json"
        self.assertEqual(wait(lambda: file.exists() and file.read_bytes()), CHECKOUT.replace(b"32", b"489"))

    def test_publish_writes_no_key_that_the_review_has_not_shown(self) -> None:
        self.api("POST", "/key", {"unseen/a": "first", "unseen/b": "second"})
        self.open("keys/unseen/a")
        self.replace("first", "seen")
        self.go("keys/unseen/b")
        self.see("second", ".editor")
        self.click("Edit")
        self.assertEqual(self.browser.evaluate(f"""{{
            const button = () => document.querySelector('.review .primary');
            {EDITOR}.replaceSelection('the ');
            button().click();
            button().innerText }}"""), "Publish 2 keys")
        self.publish("Both were shown")
        self.assertEqual(self.revisions("unseen/")[0]["note"], "Both were shown")
        self.assertEqual(self.value("unseen/b"), b"the second")

    def test_a_leader_that_dies_during_publish_leaves_one_revision(self) -> None:
        self.put("failover/a", b"before")
        self.open("keys/failover/a")
        self.replace("before", "after")
        with self.publish_held("Response") as request:
            self.cluster.leader().kill()
            self.browser.call("Fetch.failRequest", requestId=request, errorReason="ConnectionReset")
        self.see("Published", ".review h2")
        published, _ = self.revisions("failover/")
        self.see(f"as revision {published['revision']:,}", ".review h2")

    def test_publish_stays_in_reach_beside_a_long_key(self) -> None:
        key = "long/" + "w" * 1995
        self.put(key, b"before")
        self.open(f"keys/{key}")
        self.replace("before", "after")
        self.see("Publish 1 key", ".review")
        self.assertTrue(self.browser.evaluate("""(() => {
            const button = document.querySelector('.review .primary'), box = button.getBoundingClientRect();
            return button.contains(document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2));
        })()"""))
        self.publish()

    def test_an_edit_keeps_all_other_bytes_and_the_metadata(self) -> None:
        lease = self.api("POST", "/lease", {"ttl": "1h"})["lease"]
        self.open("keys/bytes/")
        for key, query, text in (
                ("bytes/a", f"flags=7&lease={lease}",
                 '\ufeff{"a":9007199254740993,"a":"Q",\r\n"b":1.10}\r\n'),
                ("bytes/b", "ttl=1h", "\0 \t\u00a0Q  \u200b\u202e😀\U000e0041\rx \r\nlast\n\n")):
            self.put(key, text.encode(), query)
            before = self.api("GET", f"/key/{key}?meta")
            self.go(f"keys/{key}")
            self.replace("Q", "Z")
            spelled = self.texts(".editor .control")
            self.publish()
            after = self.api("GET", f"/key/{key}?meta")
            self.assertEqual(after, {**before, "value": text.replace("Q", "Z"), "version": 2,
                                     "revision": after["revision"]})
        self.assertLessEqual({"NUL", "U+200B", "U+202E"}, set(spelled))

    def test_the_draft_follows_edits_across_lines_and_their_undoing(self) -> None:
        self.put("lines/a", "Q😀\r\none\n\ntwo\r\nthree\n".encode())
        self.open("keys/lines/a")
        self.replace("Q", "Z")
        for edit in (r"replaceRange('x\r\ny\n', {line: 1, ch: 1}, {line: 3, ch: 2})", "undo()", "redo()",
                     "replaceRange('', {line: 4, ch: 4}, {line: 5, ch: 0})"):
            self.browser.evaluate(f"{EDITOR}.{edit}")
        self.see("thre", ".review")
        self.publish()
        self.assertEqual(self.value("lines/a"), "Z😀\r\nox\r\ny\no\r\nthre".encode())

    def test_broken_json_needs_consent_and_indent_changes_only_white_space(self) -> None:
        self.put("json/a", b'{"a":1.10,"a":[],"b":" ,{"}\r\n')
        self.open("keys/json/a")
        self.click("Edit")
        self.click("Indent")
        self.replace("[]", "[,]")
        self.browser.press("Enter")
        self.click("Publish")
        self.see('line 3: "a": [,]', "dialog")
        self.assertEqual(len(self.revisions("json/")), 1)
        self.click("Publish anyway")
        self.see("Published", ".review h2")
        self.assertEqual(self.value("json/a"),
                         b'{\r\n  "a": 1.10,\r\n  "a": [,]\r\n  ,\r\n  "b": " ,{"\r\n}\r\n')

    def test_bytes_and_json_are_judged_as_python_does(self) -> None:
        def is_json(text: str) -> bool:
            try:
                json.loads(text)
            except ValueError:
                return False
            return True

        dice = random.Random(36)
        edges = b"a%\0\x80\x8f\x90\x9f\xa0\xbf\xc0\xc2\xe0\xed\xef\xf0\xf4\xff"
        names = [bytes(dice.choices(edges, k=6)) for _ in range(2000)]
        tokens = [*'{}[],:" 01-', '"a"', '{"a":', "null", "[1]", "1}"]
        texts = ["".join(dice.choices(tokens, k=dice.randrange(6))) for _ in range(5000)]
        self.open("changes/none/")
        self.assertEqual(self.with_module("bytes.js", f"""({{decode, encode}}) =>
            {[quote(name) for name in names]}.map(decode).map(text => [[...text].length, encode(text)])"""),
                         [[len(name.decode(errors="surrogateescape")), quote(name)] for name in names])
        self.assertEqual(self.with_module("keys/json.js", f"m => {texts}.filter(t => !m.faultyLine(t))"),
                         list(filter(is_json, texts)))

    def test_odd_names_are_text_and_can_be_edited(self) -> None:
        keys = [b".", b"..", b"odd/", b"odd/a/../b", b"odd/%41 + ?#", b"odd/\xff/\xfe",
                f"odd/{MARKUP}".encode()]
        token = self.add_user(MARKUP, "odd/")
        for i, key in enumerate(keys):
            self.put(key, f"{MARKUP} old{i}".encode(), token=token if b"/" in key else ROOT_TOKEN,
                     headers={"tierkv-note": f"note {MARKUP}"})
        self.open("keys")
        for i, steps in enumerate(([".\n"], [".."], ["odd/", "the folder"], ["a/", "../", "b\n"],
                                   ["%41 + ?#"], ["\\xFF", "\\xFE"], [MARKUP])):
            for name in steps:
                self.click(name, ".tree")
            self.replace(f"old{i}", f"new{i}")
            self.see(f"note {MARKUP}", ".history")
        self.assertEqual(self.texts("h1, .history b"), [f"odd/{MARKUP}", MARKUP])
        self.assertEqual(self.texts("img"), [])
        self.publish()
        self.assertEqual([self.value(key) for key in keys],
                         [f"{MARKUP} new{i}".encode() for i in range(len(keys))])

    def test_a_proxy_that_rewrites_paths_cannot_swap_keys(self) -> None:
        keys = ["/proxy", "proxy//a", "proxy/./a", "proxy/b/../a", "proxy/\0"]
        self.open("keys/proxy/")
        for i, key in enumerate(keys):
            self.put(key, f"value{i}".encode(), headers={"tierkv-note": f"note{i}"})
            self.go(f"keys/{quote(key)}")
            self.see(f"value{i}", ".editor")
            self.see(f"note{i}", ".history")
        self.assertEqual([url for url in self.requests() if "/key/" in url or "/history/" in url], [])

        self.api("POST", "/key", {"proxy/A": "upper", "proxy/a": "lower"})
        self.browser.call("Fetch.enable", patterns=[{"urlPattern": "*/key/*"}])
        self.go("keys/proxy/A")
        held = self.event("Fetch.requestPaused")
        self.browser.call("Fetch.continueRequest", requestId=held["requestId"],
                          url=held["request"]["url"].lower())
        self.see("a proxy has changed the path", ".value")

    def test_binary_values_go_through_files_and_drafts_outlast_a_reload(self) -> None:
        old, new = b"\xff\0" + "é".encode(), bytes(range(256))
        self.put("files/blob", old)
        self.open("keys/files/blob")
        self.see("FF 00 C3 A9", ".preview")
        self.browser.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(self.folder))
        self.click("Download", ".value")
        file = self.folder / "blob"
        wait(lambda: file.exists() and file.read_bytes() == old)
        file.write_bytes(new)
        self.click("Upload", ".value")
        field = self.browser.call("Runtime.evaluate", expression="document.querySelector('[type=file]')")
        self.browser.call("DOM.setFileInputFiles", files=[str(file)], objectId=field["result"]["objectId"])
        self.click("Create draft")
        self.see("256 B", ".review")
        self.browser.evaluate("window.isOld = true")
        self.browser.call("Page.reload")
        self.until("!window.isOld")
        self.publish()
        self.assertEqual(self.value("files/blob"), new)

    def test_a_large_file_is_converted_without_a_call_for_each_byte(self) -> None:
        content = random.Random(37).randbytes(1_500_000)
        file = self.folder / "large"
        file.write_bytes(content)
        self.put("large/blob", b"\xff")
        self.open("keys/large/blob")
        self.click("Upload", ".value")
        field = self.browser.call("Runtime.evaluate", expression="document.querySelector('[type=file]')")
        self.browser.call("DOM.setFileInputFiles", files=[str(file)], objectId=field["result"]["objectId"])

        def upload() -> None:
            self.click("Create draft")
            self.see("1.4 MiB", ".review")

        self.assert_within("upload, calls", counted(self.browser, upload, 0)["calls"], 100_000)
        release_timers(self.browser)
        self.assertEqual(self.with_module("keys/drafts.js", """async ({drafts}) => {
            const {field, fieldOf} = await import(new URL('bytes.js', document.scripts[0].src));
            return field('value', fieldOf(field('value', drafts.all[0].value), 'value')).value_base64 }"""),
                         base64.b64encode(content).decode())

    def test_a_folder_of_several_pages_is_refreshed_and_its_rows_stay_in_place(self) -> None:
        place = "document.getElementById('#/keys/paged/250').getBoundingClientRect().top"
        self.api("POST", "/key", {f"paged/{i:03}": "" for i in range(260)})
        self.open("keys/paged/", self.add_user("pager", "paged/"))
        self.see("000", ".tree")
        self.browser.evaluate("document.querySelector('.tree').focus()")
        self.browser.press("End", "Enter")
        self.see("200", ".tree .active")
        self.browser.press("End")
        self.see("259", ".tree .active")
        before = self.browser.evaluate(place)
        self.api("POST", "/txn", {"then": [{"delete": "paged/255"}, {"put": "paged/255new", "value": ""},
                                           *({"put": f"paged/00{i}a", "value": ""} for i in range(5))]})
        self.browser.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
        self.see("255new", ".tree")
        self.assertNotIn("255", self.texts(".tree .key"))
        self.assertEqual(self.browser.evaluate(place), before)

    def test_a_folder_is_made_and_deleted_through_drafts(self) -> None:
        self.open("keys/made/")
        self.see("No keys here")
        self.click("New")
        self.see("New key", "dialog")
        self.browser.type("first")
        self.browser.press("Enter")
        self.replace("", "hello")
        self.publish()
        self.assertEqual(self.value("made/first"), b"hello")
        self.put("made/sub/second", b"")
        self.click("made/", "h1")
        self.see("made/sub/second", ".revisions")
        self.click("More actions")
        self.click("Delete this folder")
        self.see("This deletes 2 keys")
        self.fill("Type the prefix", "made")
        self.browser.press("Enter")
        self.see("That is not the prefix")
        self.browser.press("/", "Enter")
        self.see("Review 2 keys")
        self.publish()
        self.assertEqual(self.api("GET", "/key?prefix=made/")["keys"], [])

    def test_a_reader_of_one_prefix_sees_no_other_name_and_cannot_publish(self) -> None:
        keys = {"team/needle": "a thread", "secret/needle": "a thread"}
        self.api("POST", "/key", keys)
        self.open("keys", self.add_user("reader", "team/", "read"))
        self.see("team/", ".tree")
        self.assertEqual(self.texts(".tree .key"), ["team/"])
        self.see("needs the right write", ".watchers")
        self.click("Changes")
        self.see("team/needle", ".changes")
        self.assertEqual(self.texts(".what"), ["created team/needle"])

        def both_are_most_read() -> bool:
            for key in 64 * list(keys):
                leader.api("GET", f"/key/{key}")
            return keys.keys() <= {row.get("key") for row in leader.api("GET", "/tiers/top?by=key")["top"]}

        leader = self.cluster.leader()
        wait(both_are_most_read)
        self.click("Overview")
        self.see("team/", "[aria-label='Most read']")
        self.assertNotIn("secret", self.texts("body")[0])
        self.browser.press("/", "z", "q")
        self.see("Search the values", "dialog")
        self.assertEqual(self.browser.evaluate("document.activeElement.value"), "zq")
        for place, text in (("Names", "NEEDLE"), ("Values", "thread")):
            self.click(place, "dialog")
            self.fill("Find", text, "dialog")
            self.see(text.lower(), "dialog mark")
            self.assertEqual(self.texts("dialog .key"), ["team/needle"])
        self.assert_accessible("search")
        self.browser.press("ArrowDown", "Enter")
        self.see("Editing needs the right write", ".value")
        self.click("New")
        self.see("New key", "dialog")
        self.browser.press("x", "Enter")
        self.see("team/x new You may not write this key", ".review")
        self.see("needs the right write", ".review")
        self.assertEqual(self.texts("[aria-disabled=true]"), ["Publish 1 key"])

    def test_an_expired_login_keeps_the_draft_and_signing_out_drops_it(self) -> None:
        def sign_in(password: str) -> None:
            self.fill("User", "editor")
            self.browser.press("Tab")
            self.browser.type(password)
            self.browser.press("Enter")

        self.api("PUT", "/users/editor", {"password": PASSWORD, "roles": ["root"]})
        self.put("login/a", b"before")
        self.open("keys/login/a", token="")
        sign_in("wrong")
        self.see("password is wrong")
        sign_in(PASSWORD)
        self.replace("before", "after")

        # Only this one login is short, so that a busy machine has time for the other steps.
        hasty = self.cluster.followers()[1]
        hasty.kill()
        hasty.command.append("--login-ttl=1s")
        self.cluster.heal()
        login = hasty.api("POST", "/login", {"user": "editor", "password": PASSWORD}, token="")
        self.browser.evaluate(f"sessionStorage.token = {json.dumps(login['token'])}")
        self.see("Your session has ended")
        sign_in(PASSWORD)
        self.see("after", ".review")
        responses = [event["response"] for event in self.browser.seen("Network.responseReceived")]
        self.assertEqual({response["headers"]["www-authenticate"].split()[0]
                          for response in responses if response["status"] == 401}, {"Bearer"})
        copy = self.browser.evaluate("sessionStorage.token")
        self.click("Account")
        self.click("Sign out")
        self.click("Discard", "dialog")
        self.see("Sign in to TierKV")
        self.assertEqual(self.browser.evaluate("sessionStorage.length"), 0)
        wait(lambda: hasty.request("GET", "/whoami", token=copy)[0] == 401)

    def test_changes_are_live_keep_the_focus_and_can_be_undone(self) -> None:
        self.open("changes/live/")
        self.see("No changes since")
        stream = wait(lambda: [
            event["requestId"] for event in self.events("Network.responseReceived")
            if "/watch?" in event["response"]["url"]])[0]
        self.put("live/a", CHECKOUT)
        self.put("live/a", CHECKOUT.replace(b"32", b"48"), headers={"tierkv-note": "A larger pool"})
        self.see("A larger pool")
        self.click("root", ".revisions")
        self.see("48", ".ins mark")
        self.api("POST", "/key", {f"live/flood/{i}": "" for i in range(300)})
        self.see("and 297 more keys")
        self.event("Network.loadingFailed", requestId=stream, canceled=True)
        self.put("live/polled", b"")
        self.see("live/polled")
        self.assertIn("A larger pool", self.texts(":focus")[0])
        self.assert_accessible("changes")
        self.click("Revert this key")
        self.confirm("Revert")
        self.assertEqual(self.value("live/a"), CHECKOUT)

    def test_a_keystroke_in_a_mebibyte_of_json_keeps_its_budget(self) -> None:
        value = json.dumps({f"setting-{i:05}": f"value-{i:05}" for i in range(30800)}, indent=2).encode()
        self.assertAlmostEqual(len(value), 2**20, delta=2000)
        self.put("large/a.json", value)
        self.open("keys/large/a.json")
        self.replace("value-00003", "typed?")
        # Two keys a second are still typing, and no pause in which the whole value is stored and checked.
        self.assert_cost("keystroke", lambda: self.browser.press("x"),
                         prepare=lambda: self.browser.press("Backspace"), rest_ms=500, target_ms=30,
                         calls=75_000, allocated_kib=4000, layouts=5, elements=600)
        self.see('"typedx"', ".review")

        # When the longest line changes, CodeMirror measures all lines.
        self.new_tab()
        self.open("keys/large/a.json")
        self.replace("value-00003", "the longest of all")
        self.assert_cost("keystroke in the longest line", lambda: self.browser.press("x"), rest_ms=500,
                         target_ms=30, calls=320_000, allocated_kib=4000, layouts=6, elements=600)
        self.see("of allx", ".review")

    def test_a_wide_folder_opens_within_its_budget(self) -> None:
        self.api("POST", "/key", {f"wide/{i:04}{'/a' * (i % 2)}": "" for i in range(4000)})
        token = self.add_user("browser", "wide/")

        def show_tree(only_names: bool = False) -> None:
            """The sizes of the subfolders come one by one, and each draws the tree again."""
            self.new_tab()
            if only_names:
                hold_timers(self.browser, 0)
            self.open("keys", token)
            self.see("4,000", ".tree")
            if only_names:
                self.browser.call("Fetch.enable", patterns=[{"urlPattern": "*/tiers/usage*"}])

        def open_folder() -> None:
            self.browser.click(".is-folder .icon")
            self.see("0001/", ".tree")

        self.assert_cost("names of a folder", open_folder, prepare=lambda: show_tree(True), target_ms=200,
                         calls=13_000, allocated_kib=1700, layouts=5, elements=1300)
        self.assert_cost("wide folder", open_folder, prepare=show_tree, target_ms=200,
                         calls=80_000, allocated_kib=11_000, layouts=18, elements=1300)
        for first in ("0200", "0400", "0600"):
            self.browser.press("End", "Enter")
            self.see(first, ".tree .active")
        self.assertLessEqual(len(self.texts(".tree *")), 2000)
        self.assertFalse([url for url in self.requests() if "usage?prefix=wide/0101/" in url])


class EditorTest(KeysCase):
    def shows(self, value: str) -> None:
        self.until(f"{EDITOR}?.getValue() === {json.dumps(value)}")

    def place(self) -> Any:
        """Returns focus, caret and scrolling, after CodeMirror has polled the browser's selection."""
        self.browser.draw(150)
        return self.browser.evaluate(f"""{{ const view = {EDITOR};
            view && [view.hasFocus(), view.indexFromPos(view.getCursor()), view.getScrollInfo().top] }}""")

    def test_publish_keeps_the_focus_the_caret_and_the_scrolling(self) -> None:
        value = "".join(f"line {i}\n" for i in range(300))
        self.put("focus/a", value.encode())
        self.open("keys/focus/a")
        self.replace("150", "a")
        for use, letter, top in ((self.click, "b", "null"), (self.activate, "c", "500")):
            self.browser.evaluate(f"{EDITOR}.scrollTo(0, {top})")
            before = self.place()
            use("Publish 1 key")
            self.see("Published", ".review h2")
            self.assertEqual(self.place(), before)
            self.keep(f"published-{letter}")
            self.browser.press(letter)
            self.see("Publish 1 key")
        self.publish()
        self.assertEqual(self.value("focus/a"), value.replace("150", "abc").encode())

    def test_a_new_key_takes_typing_during_and_after_a_slow_publish(self) -> None:
        self.open("keys/slow/a")
        self.click("Create it")
        self.replace("", "a")
        with self.publish_held("Response") as request:
            self.browser.press("b")
            self.shows("ab")
            self.browser.call("Fetch.enable", patterns=[{"urlPattern": "*/key*"}])
            self.browser.call("Fetch.continueRequest", requestId=request)
            self.see("a", ".review .line.del")
            self.browser.press("c")
        self.assertEqual(self.value("slow/a"), b"a")
        self.publish()
        self.assertEqual(self.value("slow/a"), b"abc")

    def test_an_undo_during_publish_becomes_a_draft(self) -> None:
        self.put("regret/a", b"before")
        self.open("keys/regret/a")
        self.replace("before", "after")
        with self.publish_held("Response"):
            self.browser.click(".editor")
            self.browser.press("Control+z")
        self.see("after", ".review .line.del")
        self.shows("before")

    def test_typing_outlasts_a_failed_publish_and_does_not_hide_the_failure(self) -> None:
        self.put("failed/a", b"old")
        self.open("keys/failed/a")
        self.replace("old", "a")
        with self.publish_held("Request") as request:
            self.browser.press("b")
            self.browser.call("Fetch.fulfillRequest", requestId=request, responseCode=500, body="")
        self.see("500", ".review [role=alert]")
        self.browser.press("c")
        self.see("abc", ".review")
        self.see("500", ".review [role=alert]")
        self.keep("publish-failed")
        self.publish()
        self.assertEqual(self.value("failed/a"), b"abc")

    def test_an_indent_beyond_a_mebibyte_can_be_undone_and_redone(self) -> None:
        value = "[" * 20 + ",\n".join([",".join("1" * 100)] * 260) + "]" * 20
        indented = json.dumps(json.loads(value), indent=2)
        self.assertGreater(len(indented), 2**20)
        self.api("POST", "/key", {"indent/a": value, "indent/deep": "[" * 3000 + "]" * 3000})
        self.open("keys/indent/a")
        self.click("Edit")
        self.click("Indent")
        for _ in range(2):
            self.see("exceeds 1 MiB", ".review:not([hidden])")
            self.shows(indented)
            self.keep("indented")
            self.browser.press("Control+z")
            self.gone(".review:not([hidden])")
            self.shows(value)
            self.browser.press("Control+y")
        self.browser.press("Control+z")
        self.go("keys/indent/deep")
        self.click("Edit")
        self.click("Indent")
        self.see("would exceed 8 MiB")

    def test_a_dropped_conflict_shows_their_value_without_a_poll(self) -> None:
        self.put("taken/a", b"v0")
        hold_timers(self.browser, 1000)
        self.open("keys/taken/a")
        for i, choice in enumerate(("Take theirs", "Discard this draft")):
            self.shows(f"v{i}")
            self.click("Edit")
            self.browser.call("Fetch.enable", patterns=[{"urlPattern": "*/key\\?*"}])
            self.put("taken/a", f"v{i + 1}".encode())
            self.browser.press("x")
            self.see("Conflict")
            self.click(choice)
        self.confirm("Discard")
        self.shows("v2")

    def test_a_conflict_says_why_it_cannot_be_merged(self) -> None:
        self.put("why/typed", b"one\ntwo\nthree")
        self.open("keys/why/typed")
        self.replace("three", "3")
        self.put("why/typed", b"1\ntwo\nthree")
        self.browser.press("x")
        self.see("Merge both")
        self.browser.press("Control+Home", "x")
        self.click("Merge both")
        self.see("Cannot merge: both of you changed line 1", ".conflict")
        self.assert_accessible("no-merge")
        self.shows("xone\ntwo\n3x")
        for draft, theirs, cause in (
                ({"base": "a\nb", "value": "A\nb"}, "a\nB", "the two changes touch at line 2"),
                ({"base": "a", "value": "b"}, None, "they deleted the key"),
                ({"base": "a", "value": None}, "b", "your draft deletes the key"),
                ({"base": None, "value": "a"}, "b", "both of you created the key"),
                ({"value": "a"}, "b", "your draft replaces the whole value"),
                ({"base": "\udcff", "value": "a"}, "b", "the base is not UTF-8"),
                ({"base": "a", "value": "b"}, "\udcff", "their value is not UTF-8"),
                ({"base": "a", "value": "b" * 100001}, "c", "your value has a line above 100 KB"),
                ({"base": "a", "value": "b\na" + "\nc" * 50000}, "d", "the changes are too large")):
            self.assertIn(f"Cannot merge: {cause}", self.with_module("keys/conflict.js", f"""m =>
                m.conflictView({{key: 'a', ...{json.dumps(draft)}}}, {json.dumps({"value": theirs})})
                    .textContent"""))


if __name__ == "__main__":
    main()
