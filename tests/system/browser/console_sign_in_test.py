"""The console's sign-in at a real OpenID provider. See `run`."""
import json
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from console import ConsoleCase, main
from harness import ROOT_TOKEN, wait
from oidc_provider import CLIENT_ID, CLIENT_SECRET, PUBLIC_CLIENT_ID, Provider

MARKUP = "<img src=x onerror=alert(1)>"
ANN = "corp:ann@example.com"
STATUS = ".issuers [role=status]"


class SignInTest(ConsoleCase):
    provider: Provider
    other_origins: tuple[str, ...] = ()
    flags = ["--audit-log=audit.json"]

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.provider = Provider(cls.cluster.stage, "provider", str(Path(cls.tierkvd).with_name("tierkv")),
                                consoles=tuple(f"{node.url}/ui/" for node in cls.cluster.nodes))
        api = cls.cluster.leader().api
        api("PUT", "/users/local", {"password": "a local password", "roles": ["root"]})
        api("POST", "/key", {"shop/greeting": "hello", "bank/limit": "100"})
        cls.set_issuer("corp", client_id=CLIENT_ID, client_secret=CLIENT_SECRET)
        cls.set_issuer("partners", client_id=PUBLIC_CLIENT_ID)
        cls.set_issuer("machines", audience="machines")
        for team in ("shop", "bank"):
            grant = {"prefix": f"{team}/", "allow": ["read", "write", "watch"]}
            api("PUT", f"/roles/{team}-dev", {"grants": [grant]})
            for issuer in ("corp", "partners"):
                api("POST", f"/roles/{team}-dev/trust", {"issuer": issuer, "claims": {"groups": team}})

    @classmethod
    def set_issuer(cls, name: str, **settings: Any) -> None:
        cls.cluster.leader().api("PUT", f"/issuers/{name}", {
            "url": cls.provider.url, "authority": cls.provider.authority.read_text(), "name_claim": "email",
            "scopes": ["email", "groups"], **settings})

    def setUp(self) -> None:
        super().setUp()
        self.provider.set_person("ann", email="ann@example.com", email_verified=True, groups=["all", "shop"])

    def new_tab(self) -> None:
        """The provider knows nobody in it. Chromium does not know the provider's CA."""
        super().new_tab()
        self.browser.call("Network.clearBrowserCookies")
        self.browser.call("Security.setIgnoreCertificateErrors", ignore=True)

    def origins(self) -> tuple[str, ...]:
        return *super().origins(), f"{self.provider.url}/", *self.other_origins, "data:"

    def go_to_provider(self, page: str = "keys", issuer: str = "corp") -> dict[str, str]:
        """Returns the parameters that the console sends."""
        self.open(page, token="")
        self.click(f"Continue with {issuer}")
        self.until("document.title === 'Provider'")
        address = [url for url in self.requests() if url.startswith(f"{self.provider.url}/auth?")][-1]
        return dict(parse_qsl(urlsplit(address).query))

    def answer(self, account: str, button: str = "Allow") -> None:
        self.fill("Account", account)
        self.click(button)
        self.until("document.title.endsWith('TierKV')")

    def sign_in(self, account: str, page: str = "keys", issuer: str = "corp") -> None:
        self.go_to_provider(page, issuer)
        self.answer(account)

    def come_back(self, query: str) -> None:
        self.browser.events.clear()
        self.browser.call("Page.navigate", url=f"{self.entry.url}/ui/?{query}")
        self.browser.wait_for("Page.loadEventFired")

    def sign_in_by_password(self) -> None:
        self.fill("User", "local")
        self.browser.press("Tab")
        self.browser.type("a local password")
        self.click("Sign in", ".buttons")
        self.see("local", ".bar .user")

    def copy_session_token(self) -> str:
        self.browser.call("Browser.grantPermissions", permissions=["clipboardReadWrite"])
        self.click("Account of")
        self.click("Copy session token")
        self.see("Copied", ".toast")
        return str(self.browser.evaluate("navigator.clipboard.readText()"))

    def assert_address(self, page: str) -> None:
        self.assertEqual(self.browser.evaluate("location.href"), f"{self.entry.url}/ui/#/{page}")

    def audited(self, **wanted: str) -> bool:
        lines = (self.folder / "audit.json").read_text().split("\n")[:-1]
        return any(wanted.items() <= json.loads(line).items() for line in lines)

    def test_a_person_signs_in_and_history_and_audit_log_show_her_name(self) -> None:
        self.open("keys", token="")
        self.see("Continue with", ".issuers")
        self.assertEqual(self.texts(".issuers button"), ["Continue with corp", "Continue with partners"])
        self.assert_accessible("sign-in")
        self.new_tab()
        self.sign_in("ann", "keys/shop/greeting")
        self.see(ANN, ".bar .user")
        self.assert_address("keys/shop/greeting")
        self.assertIsNone(self.browser.evaluate("sessionStorage.getItem('attempt')"))
        self.see("hello", ".editor")
        self.click("Edit")
        self.until("document.activeElement.closest('.editor') !== null")
        self.browser.press("Control+a")
        self.browser.type("howdy")
        self.see("howdy", ".review")
        self.click("Publish")
        self.see("Published", ".review h2")
        self.go("changes/shop/")
        self.see(ANN, "main")
        self.click("Account of")
        self.keep("signed-in")
        wait(lambda: self.audited(event="login", user=ANN))
        wait(lambda: self.audited(event="put", key="shop/greeting", user=ANN))

    def test_another_group_gives_other_roles_and_ends_the_earlier_session(self) -> None:
        self.sign_in("ann")
        earlier, earlier_tab = self.copy_session_token(), self.browser.session
        self.assertEqual(self.api("GET", "/whoami", token=earlier)["roles"], ["shop-dev"])
        self.assertEqual(self.entry.request("GET", "/key/bank/limit", token=earlier)[0], 403)
        self.provider.set_person("ann", email="ann@example.com", email_verified=True, groups=["bank"])
        self.new_tab()
        self.sign_in("ann", "keys/bank/limit")
        self.see("100", ".editor")
        later = self.copy_session_token()
        self.assertEqual(self.api("GET", "/whoami", token=later)["roles"], ["bank-dev"])
        self.assertEqual(self.entry.request("GET", "/key/shop/greeting", token=later)[0], 403)
        for node in self.cluster.nodes:
            self.assertEqual(node.request("GET", "/key/bank/limit", token=earlier)[0], 401)
        self.browser.session = earlier_tab
        self.see("Your session has ended")
        self.assertEqual(self.browser.evaluate("document.querySelector('[name=user]').value"), "")

    def test_a_client_without_a_secret_signs_in_and_each_attempt_has_new_secrets(self) -> None:
        first = self.go_to_provider(issuer="partners")
        second = self.go_to_provider(issuer="partners")
        self.assertEqual(second["code_challenge_method"], "S256")
        secrets = {one[name] for one in (first, second) for name in ("state", "nonce", "code_challenge")}
        self.assertEqual(len(secrets), 6)
        self.answer("ann")
        self.see("partners:ann@example.com", ".bar .user")

    def test_refusals_are_shown_as_text(self) -> None:
        self.go_to_provider("keys/shop/")
        self.answer(MARKUP, "Deny")
        self.see(f"The provider refused the sign-in: access_denied: {MARKUP} said no", STATUS)
        self.assert_address("keys/shop/")
        self.provider.set_person("bob", email="bob@example.com", email_verified=True, groups=["guests"])
        self.sign_in("bob")
        self.see("No trust matches", STATUS)
        self.see("groups", STATUS)
        self.assert_accessible("sign-in-refused")
        self.assertEqual(self.entry.request("GET", "/users/corp:bob@example.com")[0], 404)
        self.sign_in_by_password()

    def test_a_reply_needs_the_state_and_the_nonce_of_this_tab(self) -> None:
        self.go_to_provider()
        self.come_back("code=stolen&state=another")
        self.see("was not started in this tab", STATUS)
        self.assertEqual(self.browser.evaluate("location.search"), "")
        self.assertNotIn("POST", [event["request"]["method"]
                                  for event in self.browser.seen("Network.requestWillBeSent")])
        # The same request with another nonce, which the provider then puts into the ID token.
        nonce = self.go_to_provider()["nonce"]
        address = next(url for url in self.requests() if nonce in url)
        self.browser.events.clear()
        self.browser.call("Page.navigate", url=address.replace(nonce, "another"))
        self.browser.wait_for("Page.loadEventFired")
        self.answer("ann")
        self.see("nonce", STATUS)

    def test_a_provider_that_sends_the_browser_on_to_another_does_not_get_its_code(self) -> None:
        rogue = Provider(self.cluster.stage, "rogue", str(Path(self.tierkvd).with_name("tierkv")),
                         consoles=(f"{self.entry.url}/ui/",))
        loot = rogue.deceive(self.provider)
        self.other_origins = (f"{rogue.url}/",)
        self.set_issuer("rogue", client_id=CLIENT_ID, url=rogue.url, authority=rogue.authority.read_text())
        self.addCleanup(self.api, "DELETE", "/issuers/rogue")
        wait(lambda: self.entry.request("GET", "/login?issuer=rogue")[0] == 200)
        self.sign_in("ann", issuer="rogue")
        self.see("provider", STATUS)
        self.until(f"!document.querySelector('{STATUS}').textContent.includes('Waiting')")
        self.assertEqual(loot.read_text(), "")
        self.see(f'comes from another provider (iss), "{self.provider.url}"', STATUS)
        self.new_tab()
        self.sign_in("ann")
        self.see(ANN, ".bar .user")

    def test_a_reply_needs_the_iss_that_its_provider_announces(self) -> None:
        state = self.go_to_provider()["state"]
        self.come_back(f"code=any&state={state}")
        self.see("comes without iss", STATUS)

    def test_a_link_with_a_reply_signs_nobody_out(self) -> None:
        self.open("keys")
        self.come_back("error=access_denied&state=another")
        self.see("root", ".bar .user")
        self.assertEqual(self.browser.evaluate("location.search"), "")
        self.assertNotIn("Copy session token", self.browser.evaluate("document.body.textContent"))

    def test_a_password_works_while_the_provider_hangs(self) -> None:
        state = self.go_to_provider()["state"]
        self.set_issuer("silent", client_id="silent")
        self.addCleanup(self.api, "DELETE", "/issuers/silent")
        with self.provider.hanging():
            self.come_back(f"code=unanswered&state={state}&iss={self.provider.url}")
            self.see("Waiting for the provider", STATUS)
            self.assert_address("keys")
            self.sign_in_by_password()
            self.new_tab()
            self.open("keys", token="")
            self.click("Continue with silent")
            self.see("Waiting for the provider", STATUS)
            self.sign_in_by_password()

    def test_a_password_ends_the_wait_for_the_page_of_the_provider(self) -> None:
        """Chromium runs no script of a test while it waits for a page, so this one uses only keys."""
        self.api("GET", "/login?issuer=partners")
        self.open("keys", token="")
        self.see("Continue with partners")
        self.browser.evaluate("document.querySelector('.issuers button:last-child').focus()")
        self.browser.events.clear()
        with self.provider.hanging():
            self.browser.press("Enter")
            self.browser.wait_for("Page.frameRequestedNavigation", reason="scriptInitiated")
            self.browser.press("Tab", "Tab", "Tab", *"local", "Tab", *"a local password", "Enter")
            self.see("local", ".bar .user")
            self.browser.wait_for("Network.loadingFailed", type="Document", canceled=True)

    def test_names_and_claims_stay_text_and_such_a_user_gets_no_password_or_token(self) -> None:
        name = f"corp:{MARKUP}"
        self.api("POST", "/roles/shop-dev/trust", {"issuer": "corp", "claims": {"groups": MARKUP}})
        self.provider.set_person("eve", email=MARKUP, email_verified=True, groups=[MARKUP])
        self.sign_in("eve", "changes/shop/")
        self.see(name, ".bar .user")
        self.api("PUT", "/key/shop/by-eve", b"1", token=self.copy_session_token())
        self.see(name, "main")
        self.new_tab()
        self.open("access", ROOT_TOKEN)
        self.see(f"{name} shop-dev issuer corp Delete", "[aria-label=Users] tr")
        self.see(f"trusts corp with groups={MARKUP}", "[aria-label=Roles]")
        self.assert_accessible("access-issuers")
        self.click("Create a token")
        self.assertEqual(self.texts("dialog [name=user] option"), ["Choose…", "local", "root"])

    def test_tokens_show_their_expiry(self) -> None:
        self.api("POST", "/users/local/tokens", {"label": "long", "ttl_ms": 10 * 86_400_000})
        self.open("access")
        self.see("long expires in 10 days", "[aria-label='API tokens']")


if __name__ == "__main__":
    main()
