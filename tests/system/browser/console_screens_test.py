"""What holds for every screen (outages, long names); the prices, services and search. See `run`."""
import json
from typing import Any

from console import NARROW, main
from console_keys_test import EDITOR, KeysCase
from harness import ROOT_TOKEN, wait

LAPTOP = {"width": 1280, "height": 720, "deviceScaleFactor": 1, "mobile": False}
# Lets the page's pauses between two attempts pass ten times as fast.
HURRY = "{ const real = setTimeout; window.setTimeout = (run, ms) => real(run, ms / 10); }"
# Returns what lies beside the window, or can be seen only by scrolling sideways.
OUT_OF_REACH = """[...document.querySelectorAll('html, .bar, main, .card, .scroll, .tools')]
    .filter(box => box.scrollWidth > box.clientWidth + 1
                   || box.getBoundingClientRect().right > innerWidth)
    .map(box => `${box.className || box.tagName} of ${box.closest('[aria-label]')?.ariaLabel}`)"""
# Returns the same for a phone, on which a table may scroll.
TOO_WIDE = """[...document.querySelectorAll('html, .card, dialog')]
    .filter(box => box.scrollWidth > box.clientWidth + 1).map(box => box.ariaLabel ?? box.tagName)"""


class ScreensTest(KeysCase):
    def consul(self, path: str, body: Any = b"") -> None:
        self.assertEqual(self.entry.request("PUT", f"/v1/{path}", body)[0], 200)

    def register(self, node: str, service: dict[str, Any], check: dict[str, Any] | None = None) -> None:
        self.consul("catalog/register", {"Node": node, "Address": "127.0.0.1", "Service": service,
                                         **({"Check": check} if check else {})})
        self.addCleanup(self.consul, "catalog/deregister", {"Node": node})

    def settle(self) -> None:
        self.until("document.querySelector('[data-state=ready]') !== null")
        self.gone(":is([data-state=loading], [data-state=failed], [data-state=stale])")

    def report_failure(self, prefix: str, host: str) -> None:
        """Starts a rollout, and reports as a host whose reload has failed with it."""
        plan = {"format": 1, "id": "0123456789abcdef", "hosts": [host], "changes": []}
        revision = self.put(f".rollout/{prefix}", json.dumps(plan).encode())
        self.addCleanup(self.api, "DELETE", f"/key/.rollout/{prefix}")
        self.api("GET", f"/watch?key=.rollout/{prefix}&after={revision - 1}", headers={
            "tierkv-delivery": f"command=render&rollout=1&run=1&host={host}&rejected={plan['id']}"
                               "&failure=--reload%20failed%20with%20exit%20code%207"})

    def test_each_screen_that_is_first_opened_in_an_outage_loads_after_it(self) -> None:
        def set_offline(offline: bool) -> None:
            self.browser.call("Network.emulateNetworkConditions", offline=offline, latency=0,
                              downloadThroughput=-1, uploadThroughput=-1)

        def open_in_outage(page: str) -> None:
            self.go(page)
            self.see("respond", "main")

        self.put("outage/key", b"survivor")
        self.browser.call("Network.clearBrowserCache")
        self.open("rules")
        self.settle()
        self.browser.evaluate(f"window.sameDocument = true; {HURRY}")
        self.entry.kill()
        self.browser.press("/")
        self.see("does not respond", ".toast")
        open_in_outage("changes")
        self.cluster.heal()
        self.see("outage/key", "main")
        # The second visit of a screen has its code, and lacks only the data.
        for page in ("overview", "keys", "keys/outage/key", "rollouts", "rollouts/outage/", "services",
                     "services/consul", "rules", "cluster", "access", "changes", "overview", "cluster"):
            with self.subTest(page):
                set_offline(True)
                open_in_outage(page)
                set_offline(False)
                self.settle()
                if page == "keys/outage/key":
                    self.see("survivor", ".value")
        self.browser.press("/")
        self.see("Type a part", "dialog")
        self.assertTrue(self.browser.evaluate("window.sameDocument"))

    def test_long_names_push_nothing_out_of_a_small_window(self) -> None:
        name = "a_name_that_goes_on_and_on_" * 2 + "to_its_end"
        folder = f"{name}/{name}/"
        self.put(folder + name, name.encode() * 3, headers={"tierkv-note": name * 3})
        self.register(name * 2, {"Service": name * 2, "Address": f"{name}.example", "Tags": [name, name * 2]},
                      {"Name": name, "Status": "critical", "Output": name * 9})
        self.api("PUT", f"/rules/{name}", {"prefix": folder, "suffix": name, "keys": 10})
        self.api("PUT", f"/roles/{name}", {"grants": [{"prefix": folder, "allow": ["read"]}]})
        self.api("PUT", f"/users/{name}", {"roles": [name]})
        self.api("POST", f"/users/{name}/tokens")
        self.api("POST", f"/lock/{name * 2}", {"ttl": "1h", "value": name})
        self.report_failure(folder, name)
        self.browser.call("Emulation.setDeviceMetricsOverride", **LAPTOP)
        self.open("rules")
        for i, page in enumerate(("overview", f"keys/{folder}", f"keys/{folder}{name}", f"changes/{folder}",
                                  "rollouts", f"rollouts/{folder}", "services", f"services/{name * 2}",
                                  "rules", "cluster", "access")):
            self.browser.evaluate("void (window.left = document.querySelector('main h1'))")
            self.go(page)
            self.until("!window.left?.isConnected")
            self.settle()
            self.see(name, "main")
            self.keep(f"long-{i}")
            with self.subTest(page[:12]):
                self.assertEqual(self.browser.evaluate(OUT_OF_REACH), [])

    def test_long_names_make_no_screen_or_dialog_of_a_phone_scroll_sideways(self) -> None:
        def assert_fits(name: str) -> None:
            self.keep(f"phone-{name}")
            with self.subTest(name):
                self.assertEqual(self.browser.evaluate(TOO_WIDE), [])

        name = "m" * 63
        self.cluster.add(name, f"--join-token-file={self.cluster.stage.write('token', ROOT_TOKEN)}")
        member = self.cluster.nodes.pop()
        self.addCleanup(member.kill)
        self.addCleanup(self.api, "DELETE", f"/members/{name}?force=true")
        self.put(f"{name}/{name}", name.encode(), headers={"tierkv-note": name, "tierkv-by": name})
        self.watch(f"{name}/", name)
        self.register(name, {"Service": name, "Tags": [name]}, {"Name": name, "Status": "critical"})
        self.api("PUT", f"/rules/{name}", {"prefix": f"{name}/", "keys": 1})
        self.addCleanup(self.api, "DELETE", f"/rules/{name}")
        self.add_user(name, f"{name}/")
        self.report_failure(f"{name}/", name)
        self.browser.emulate(NARROW)
        self.open("rules")
        for i, (page, *dialogs) in enumerate((
                [f"overview/{name}"], ["cluster", "Transfer leadership", "Add a node"], [f"keys/{name}/"],
                [f"keys/{name}/{name}", "Show all"], ["changes"], ["rollouts"], [f"rollouts/{name}/"],
                ["services"], [f"services/{name}"], ["rules"],
                ["access", "Create a token", f"Edit {name}", f"Delete {name}"])):
            self.browser.evaluate("void (window.left = document.querySelector('main h1'))")
            self.go(page)
            self.until("!window.left?.isConnected")
            self.settle()
            self.see(name, "main")
            assert_fits(f"{i}")
            for button in dialogs:
                self.click(button)
                self.until("document.querySelector('dialog')?.open")
                assert_fits(f"{i}-{button[:4]}")
                self.browser.press("Escape")
                self.gone("dialog")

    def test_the_overview_prices_both_tiers_by_their_size_and_says_what_would_help(self) -> None:
        def row(name: str) -> list[str]:
            return next((text.removeprefix(name).split() for text in self.texts(".comparison tr")
                         if text.startswith(name)), [])

        def is_advised() -> bool:
            leader.api("GET", "/key?prefix=priced/&limit=1000")
            return any("Neither more memory nor a larger SSD" in text for text in self.texts(".advice"))

        leader = self.cluster.leader()
        self.api("POST", "/key", {f"priced/{i}": i for i in range(1000)})
        self.browser.call("Emulation.setDeviceMetricsOverride", **LAPTOP)
        self.open("overview")
        wait(is_advised, lambda: self.describe("the advice"))
        self.see("Memory", ".slider-name")
        self.see("The hard disk saves next to nothing", ".advice")
        tiers, priced = leader.api("GET", "/tiers"), leader.api("GET", "/tiers/cost")
        ssd_cost = priced["prices"]["ssd"] * tiers["warm"]["budget_bytes"] / 1e9
        cost = priced["now"]["total_cost"]
        now, asked, _ = map(float, row("Cost a month"))
        self.assertAlmostEqual(now, cost, delta=cost / 100)
        sizes = row("SSD")
        self.browser.evaluate("document.querySelector('input.warm').focus()")
        self.browser.press(*["ArrowRight"] * 4)
        wait(lambda: row("SSD")[2:4] != sizes[2:4] and not self.texts(".comparison[aria-busy]"))
        self.assertAlmostEqual(float(row("Cost a month")[1]), asked + ssd_cost, delta=cost / 50)
        self.keep("prices")

    def test_the_address_of_the_overview_names_the_node_that_it_shows(self) -> None:
        def assert_shown(node: str, address: str) -> None:
            self.until(f"document.querySelector('select')?.value === '{node}'")
            self.until(f"location.hash === '{address}'")

        leader, (first, second) = self.cluster.leader().name, (node.name for node in self.cluster.followers())
        self.open(f"overview/{first}")
        assert_shown(first, f"#/overview/{first}")
        self.browser.evaluate("document.querySelector('select').focus()")
        self.browser.press(*second)
        assert_shown(second, f"#/overview/{second}")
        self.go(f"overview/{first}")
        assert_shown(first, f"#/overview/{first}")
        self.go("overview/nobody")
        assert_shown(leader, "#/overview")

    def test_a_service_that_fails_by_the_check_of_its_node_is_counted_and_listed_first(self) -> None:
        for i in range(49):
            self.register("sound", {"Service": f"app{i}"})
        self.register('rack "7"', {"Service": "zulu"}, {"Name": "disk", "Status": "critical"})
        self.api("PUT", "/roles/catalog", {"grants": [{"service_prefix": "", "allow": ["read"]}]})
        self.api("PUT", "/users/catalog", {"roles": ["catalog"]})
        self.open("services", self.api("POST", "/users/catalog/tokens")["token"])
        self.see("services, and 1 has a failing check", "h1")
        self.assertEqual(self.texts(".services tbody tr")[0], "zulu 1 critical")

    def test_a_failing_check_has_its_whole_reason_and_an_age(self) -> None:
        for instance in ("new", "resting", "wordy"):
            check = {"TTL": "1h", "Name": instance, "Status": "critical" if instance == "new" else "passing"}
            self.consul("agent/service/register", {"Name": "mail", "ID": instance, "Check": check})
            self.addCleanup(self.consul, f"agent/service/deregister/{instance}")
        self.consul("agent/service/maintenance/resting?enable=true&reason=new+disks")
        self.consul("agent/check/update/service:wordy",
                    {"Status": "critical", "Output": "at " * 99 + "the end"})
        self.open("services/mail")
        self.see("new: critical No heartbeat yet", ".instances")
        self.see("Maintenance Mode: critical new disks", ".instances")
        self.click("at at", ".instances")
        self.see("the end", ".instances")
        self.see("new disks Unchanged for over 10 s", ".instances")
        self.consul("agent/check/warn/service:new?note=slow")
        self.see("new: warning slow Changed in the last 10 s", ".instances")

    def test_a_check_whose_first_heartbeat_fails_shows_its_note(self) -> None:
        self.consul("agent/service/register", {"Name": "stillborn", "Check": {"TTL": "1h", "Name": "alive"}})
        self.addCleanup(self.consul, "agent/service/deregister/stillborn")
        self.consul("agent/check/fail/service:stillborn?note=no+database")
        self.open("services/stillborn")
        self.see("alive: critical no database", ".instances")

    def test_a_failed_host_says_where_its_output_is(self) -> None:
        self.report_failure("failing/", "web7")
        self.open("rollouts/failing/")
        self.see("failed with exit code 7", ".hosts")
        self.see("The output is on the host, in the log of tierkv render", ".hosts")

    def test_the_search_ignores_the_case_of_umlauts_and_opens_a_value_at_the_match(self) -> None:
        self.put("course/plan", ("lesson\n" * 400 + "an Übung (1)\n").encode())
        self.open("rules")
        self.click("Find a key")
        self.click("Values", "dialog")
        self.fill("Find a key", "übung (", "dialog")
        self.see("Übung (", "dialog mark")
        self.click("course/plan", "dialog")
        self.until(f"{EDITOR}?.getCursor().line === 400 && {EDITOR}.getCursor().ch === 3")
        self.see("an Übung (1)", ".value")


if __name__ == "__main__":
    main()
