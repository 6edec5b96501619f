"""Checks what the console does when rights change, and its dialogs for users and roles. See `run`."""
import json
from typing import Any

from console import main
from console_keys_test import PASSWORD, KeysCase
from harness import wait

# All secret values of the tests contain it.
SECRET = "hunter"
KNOWN = "import(new URL('rules/known.js', document.scripts[0].src))"


class AccessTest(KeysCase):
    def refresh(self) -> None:
        """The user's rights and all panels load now, as when the user returns to the tab."""
        self.browser.evaluate("document.dispatchEvent(new Event('visibilitychange'))")

    def set_roles(self, user: str, *roles: str) -> None:
        self.api("PUT", f"/users/{user}", {"roles": roles})

    def add_secret(self, team: str) -> str:
        """Returns a token of the user `team`, who may use the secret key TEAM/a."""
        self.api("PUT", f"/rules/{team}", {"prefix": f"{team}/", "secret": True})
        self.put(f"{team}/a", b"hunter1")
        return self.add_user(team, f"{team}/")

    def watch_for_secrets(self) -> None:
        """Notes a secret that is in the page or in the storage, even for a moment."""
        self.browser.evaluate(f"""{{
            window.leaks = [];
            const check = text => text.includes({json.dumps(SECRET)}) && leaks.push(text);
            new MutationObserver(() => check(document.body.textContent))
                .observe(document.body, {{subtree: true, childList: true, characterData: true}});
            const {{setItem}} = Storage.prototype;
            Storage.prototype.setItem = function (name, text) {{
                check(text);
                setItem.call(this, name, text);
            }}; }}""")

    def assert_no_leak(self) -> None:
        self.browser.evaluate(f"{KNOWN}.then(({{rules}}) => rules.load())")
        self.browser.draw()
        self.assertEqual(self.browser.evaluate("leaks"), [])

    def choose(self, selector: str, value: Any) -> None:
        self.browser.evaluate(f"""{{
            const select = document.querySelector({json.dumps(selector)});
            select.value = {json.dumps(value)};
            select.dispatchEvent(new Event('input')); }}""")

    def save(self) -> None:
        self.click("Save", "dialog")
        self.gone("dialog")

    def assert_refused(self, text: str) -> None:
        self.click("Save", "dialog")
        self.see(text, "dialog [role=alert]")

    def assert_asked(self, text: str) -> None:
        """Save leads to a question, which is declined."""
        self.click("Save", "dialog")
        self.see(text, "dialog + dialog")
        self.keep("question")
        self.click("Cancel", "dialog + dialog")
        self.see("Nothing was saved", "dialog [role=alert]")

    def save_anyway(self) -> None:
        self.click("Save", "dialog")
        self.click("Save anyway", "dialog")
        self.gone("dialog")

    def lose_responses(self, n: int) -> None:
        """The next `n` writes reach the cluster, but their responses do not reach the page."""
        self.browser.evaluate(f"""window.realFetch ??= fetch;
            window.toLose = {n};
            window.fetch = async (url, options) => {{
                const response = await realFetch(url, options);
                if (options.method !== 'GET' && toLose-- > 0) throw new TypeError('lost');
                return response;
            }}""")

    def sign_out(self) -> None:
        self.click("Account")
        self.click("Sign out")
        self.see("Sign in to TierKV")

    def test_a_secret_stays_masked_when_its_role_or_its_rule_goes(self) -> None:
        self.open("keys/lost/a", self.add_secret("lost"))
        self.click("Show the value", ".value")
        self.replace("1", "2")
        self.go("keys/lost/")
        self.see("Show the value", ".values")
        self.see("Show the value", ".review")
        self.watch_for_secrets()
        self.set_roles("lost")
        self.assert_no_leak()
        self.refresh()
        self.see("Not permitted", ".values")
        self.assert_no_leak()

        self.api("DELETE", "/rules/lost")
        self.set_roles("lost", "lost")
        self.refresh()
        self.see("Show the value", ".values")
        self.assert_no_leak()

    def test_a_secret_is_masked_just_after_its_role_or_its_rule_has_come(self) -> None:
        self.add_secret("gained")
        self.put("plain/a", b"harmless")
        self.open("keys/plain/a", self.add_user("climber", "plain/"))
        self.see("harmless", ".value")
        self.watch_for_secrets()
        self.set_roles("climber", "plain", "gained")
        self.go("keys/gained/a")
        self.see("Show the value", ".value")
        self.api("PUT", "/rules/plain", {"prefix": "plain/b", "secret": True})
        self.put("plain/b", b"hunter3")
        self.go("keys/plain/b")
        self.see("plain/b", "h1")
        self.see("Show the value", ".value")
        self.assert_no_leak()

    def test_a_shown_secret_is_masked_again_when_its_role_goes(self) -> None:
        self.open("keys/shown/a", self.add_secret("shown"))
        self.click("Show the value", ".value")
        self.replace("1", "2")
        self.set_roles("shown")
        self.refresh()
        self.see("Not permitted", ".value")
        self.see("Show the value", ".review")
        self.assertNotIn(SECRET, self.browser.evaluate("document.body.textContent"))

    def test_a_new_secret_rule_takes_a_draft_out_of_the_storage_on_any_screen(self) -> None:
        self.put("late/a", b"harmless")
        self.open("keys/late/a")
        self.replace("harmless", SECRET)
        self.go("services")
        self.see("Catalog")
        is_stored = f"JSON.stringify(sessionStorage).includes({json.dumps(SECRET)})"
        self.until(is_stored)
        self.api("PUT", "/rules/late", {"prefix": "late/", "secret": True})
        self.refresh()
        self.until(f"!{is_stored}")

    def test_long_names_leave_room_for_a_diff_and_stay_in_their_column(self) -> None:
        team = "cramped" * 8
        token = self.add_secret(team)
        key = f"{team}/{'password' * 6}"
        for value in (b"hunter1", b"hunter2"):
            self.put(key, value)
        self.browser.call("Emulation.setDeviceMetricsOverride", width=1280, height=720, deviceScaleFactor=1,
                          mobile=False)
        self.open(f"keys/{key}", token)
        self.see("Earlier values", ".context")
        self.assertEqual(self.browser.evaluate("""{
            const column = document.querySelector('.context');
            column.scrollWidth - column.clientWidth }"""), 0)
        self.click("Show the value", ".value")
        self.replace("2", "3")
        self.go(f"keys/{team}/")
        self.see("Show the value", ".values")
        self.see("created", ".recent")
        self.keep("folder-with-draft")
        self.assertEqual(self.browser.evaluate("""{
            const drafts = document.querySelector('.drafts');
            drafts.scrollHeight - drafts.clientHeight }"""), 0)

    def test_refusals_end_when_the_role_comes_back(self) -> None:
        token = self.add_user("returner", "back/")
        self.put("back/a", b"here again")
        self.set_roles("returner")
        self.open("changes/back/", token)
        self.see("Not permitted")
        self.set_roles("returner", "back")
        self.refresh()
        self.see("back/a", ".revisions")
        self.go("access")
        self.see("This needs the right admin")
        self.api("PUT", "/roles/back", {"allow": ["admin"]})
        self.addCleanup(self.api, "DELETE", "/users/returner")
        self.refresh()
        self.see("Add a user", ".access")

    def test_signing_out_ends_a_pasted_session_token(self) -> None:
        self.api("PUT", "/users/paster", {"password": PASSWORD})
        token = self.api("POST", "/login", {"user": "paster", "password": PASSWORD})["token"]
        self.open("keys", token="")
        self.click("Token")
        self.fill("API token", token)
        self.click("Sign in", ".buttons")
        self.sign_out()
        self.assertEqual(self.entry.request("GET", "/whoami", token=token)[0], 401)

    def test_back_shows_nothing_of_a_session_that_has_signed_out(self) -> None:
        self.put("cached/a", b"hunter1")
        self.open("keys/cached/a")
        self.see("hunter1", ".value")
        # The note outlasts the reload. It tells that the cache has restored the page, and what that showed.
        self.browser.evaluate("""addEventListener('pagehide', () => addEventListener('pageshow', () => {
            localStorage.note = `restored: ${document.body.textContent}`; }))""")
        first = self.browser.call("Page.getNavigationHistory")["entries"][-1]["id"]
        self.browser.call("Page.navigate", url=f"{self.entry.url}/ui/?again#/rules")
        self.until("document.title.startsWith('Rules')")
        self.sign_out()
        self.browser.call("Page.navigateToHistoryEntry", entryId=first)
        self.assertEqual(self.until("localStorage.note"), "restored: ")
        self.browser.evaluate("localStorage.clear()")
        self.see("Sign in to TierKV")
        self.assertEqual(self.browser.evaluate("sessionStorage.length"), 0)

    def test_the_only_administrator_cannot_lock_everybody_out(self) -> None:
        self.api("PUT", "/users/only", {"password": PASSWORD, "roles": ["root"]})
        token = self.api("POST", "/login", {"user": "only", "password": PASSWORD})["token"]
        self.set_roles("root")
        self.addCleanup(self.api, "DELETE", "/users/only")
        self.addCleanup(self.api, "PUT", "/users/root/roles/root", token=token)
        self.open("access", token)
        self.click("Edit only")
        self.click("Remove the password")
        self.assert_refused("No administrator could sign in afterwards")

    def test_a_grant_gives_all_keys_only_by_choice_and_its_faults_are_explained(self) -> None:
        self.open("access")
        self.see("built in", ".access")
        self.click("Add a role")
        self.fill("Name", "  ")
        self.assert_refused("The name is blank")
        self.fill("Name", "wide ")
        self.click("Add a grant")
        self.assert_refused("Grant 1 is blank")
        self.choose(".grant select", "from")
        self.assert_refused("Grant 1 is blank")
        self.fill("Applies to", "b")
        self.fill("End", "a")
        self.assert_refused("Grant 1 must end after its start")
        self.keep("role-refused")
        self.choose(".grant select", "all_keys")
        self.click("read", ".grant")
        self.assert_refused("Grant 1 needs at least one right")
        self.click("read", ".grant")
        self.save()
        self.click("Edit wide")
        self.save()
        self.assertEqual(self.api("GET", "/roles/wide")["grants"], [{"prefix": "", "allow": ["read"]}])

    def test_a_doubtful_grant_needs_consent_once(self) -> None:
        self.open("access")
        self.see("built in", ".access")
        self.click("Add a role")
        self.fill("Name", "doubted")
        self.click("Add a grant")
        for kind, name, doubt in (("key", "shop/", "is only one key"), ("service", "web*", "is no pattern"),
                                  ("service_prefix", "web", "also opens longer names"),
                                  ("prefix", "shop/*", "is no pattern"), ("prefix", "shop/ ", "has a blank"),
                                  ("prefix", "shop", "For the folder, write “shop/”")):
            self.choose(".grant select", kind)
            self.fill("Applies to", name)
            self.assert_asked(doubt)
        self.assertEqual(self.entry.request("GET", "/roles/doubted")[0], 404)
        self.save_anyway()
        self.click("Edit doubted")
        self.click("monitor", "dialog")
        self.save()
        self.assertEqual(self.api("GET", "/roles/doubted")["grants"], [{"prefix": "shop", "allow": ["read"]}])

    def test_rights_for_everybody_need_consent(self) -> None:
        self.api("PUT", "/roles/guest", {"allow": ["monitor"]})
        self.open("access")
        self.see("guest", ".access")
        self.click("Add a user")
        self.fill("Name", "anonymous ")
        self.click("root", "dialog")
        self.assert_asked("Everybody who can reach the cluster gets the role “root”")
        self.assertEqual(self.entry.request("GET", "/users/anonymous")[0], 404)
        self.click("root", "dialog")
        self.click("guest", "dialog")
        self.save_anyway()
        self.addCleanup(self.api, "DELETE", "/users/anonymous")
        self.see("applies to everybody")
        self.click("Edit guest")
        self.click("admin", "dialog")
        self.assert_asked("Everybody gets the new rights")
        self.click("admin", "dialog")
        self.click("monitor", "dialog")
        self.save()

    def test_a_typed_password_is_not_dropped(self) -> None:
        self.api("PUT", "/users/torn", {"password": PASSWORD})
        self.open("access")
        self.click("Edit torn")
        self.fill("Password", "another password")
        self.click("Remove the password")
        self.assert_refused("Type a new password or remove it, not both")
        self.assertTrue(self.api("GET", "/users/torn")["password"])

    def test_a_write_whose_response_is_lost_applies_once_or_is_called_unknown(self) -> None:
        self.open("access")
        self.see("built in", ".access")
        self.click("Add a user")
        self.fill("Name", "unlucky")
        self.fill("Password", PASSWORD)
        self.lose_responses(1)
        self.save()
        self.see("unlucky", ".access")
        self.click("Create a token")
        self.choose("[name=user]", "unlucky")
        self.lose_responses(1)
        self.click("Create", "dialog")
        [token] = wait(lambda: self.texts("dialog code"), lambda: self.describe("the token"))
        self.assertEqual(self.api("GET", "/whoami", token=token)["user"], "unlucky")
        self.assertEqual(len(self.api("GET", "/users/unlucky")["tokens"]), 1)
        self.click("Close", "dialog")
        self.click("Delete unlucky")
        self.lose_responses(1000)
        self.click("Delete", "dialog")
        self.see("The change may have been made", "dialog [role=alert]")
        self.assertEqual(self.entry.request("GET", "/users/unlucky")[0], 404)

    def test_a_lost_role_makes_no_draft_a_secret_and_removes_no_rule(self) -> None:
        self.api("PUT", "/rules/ordinary", {"prefix": "ordinary/", "keys": 10})
        self.put("ordinary/a", b"one")
        self.open("keys/ordinary/a", self.add_user("demoted", "ordinary/"))
        self.replace("one", "two")
        self.set_roles("demoted")
        self.refresh()
        self.see("Hidden: you have no right on this key", ".review")
        self.assertNotIn("Secret", self.texts(".review")[0])
        self.go("rules")
        self.see("Not permitted", ".all-rules")
        self.assertEqual(self.texts("h1"), ["Rules"])

    def test_a_key_outside_the_folder_of_a_team_is_refused_with_that_folder(self) -> None:
        self.open("keys", self.add_user("stray", "own/"))
        self.click("New")
        self.fill("Name", "other/key", "dialog")
        self.click("Create draft")
        self.see("This needs the right write, which you have in own/", "dialog [role=alert]")

    def test_a_token_gets_an_expiry_and_long_names_leave_the_actions_in_sight(self) -> None:
        name = "n" * 128
        self.api("PUT", f"/roles/{name}", {"grants": [{"prefix": name, "allow": ["read"]}]})
        self.api("PUT", f"/users/{name}", {"roles": [name]})
        self.browser.call("Emulation.setDeviceMetricsOverride", width=1280, height=720, deviceScaleFactor=1,
                          mobile=False)
        self.open("access")
        self.see(name, ".access")
        self.click("Create a token")
        self.choose("[name=user]", name)
        self.fill("Label", name)
        self.choose("[name=ttl_ms]", 7 * 24 * 3600 * 1000)
        self.click("Create", "dialog")
        self.click("Close", "dialog")
        self.see("expires in", "[aria-label='API tokens']")
        self.keep("access-long-names")
        overflows = "[...document.querySelectorAll('.scroll')].map(e => e.scrollWidth - e.clientWidth)"
        self.assertEqual(self.browser.evaluate(overflows), [0, 0, 0])
        self.click(f"Edit {name}")
        self.keep("user-long-names")
        self.until("document.querySelector('dialog')?.open")
        self.assertEqual(self.browser.evaluate(overflows.replace(".scroll'", "dialog'")), [0])

    def test_a_team_sees_its_empty_folder_and_a_command_that_it_may_run(self) -> None:
        token = self.add_user("newcomer", "fresh/")
        self.open("changes", token)
        self.see("tierkv put fresh/motd", "main")
        self.go("keys")
        self.see("fresh/", ".tree")

    def test_anybody_has_the_rights_of_the_user_anonymous(self) -> None:
        self.add_user("reader", "public/", "read")
        self.put("public/a", b"for all")
        self.set_roles("anonymous", "public")
        self.addCleanup(self.api, "DELETE", "/users/anonymous")
        self.open("keys/public/a", token="")
        self.see("for all", ".value")
        self.click("Sign in", ".bar")
        self.click("Cancel")
        self.see("for all", ".value")
        self.set_roles("anonymous")
        self.refresh()
        self.see("Sign in to TierKV")


if __name__ == "__main__":
    main()
