"""Overview, Cluster and Access of the console; its accessibility and its budgets. See `run`."""
import gzip
import http.client
import json
import random
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Any

from console import NARROW, ConsoleCase, main
from harness import PATIENT, ROOT, ROOT_TOKEN, Cluster, wait

PAGE = ROOT / "src/api/console/page"
LIBRARIES = ("codemirror.js", "codemirror.css", "javascript.js", "yaml.js", "properties.js", "diff.js")
TIERS = ("hot", "warm", "cold")
KEYS, KEYS_READ, VALUE_BYTES = 1500, 700, 4096
HEALTHY = "Writes survive the failure of 1 node"


def card(title: str) -> str:
    return f"section[aria-label={json.dumps(title)}]"


def percentages(amounts: list[float]) -> list[float]:
    return [100 * amount / sum(amounts) for amount in amounts]


class OperationsTest(ConsoleCase):
    flags = ["--hot-bytes=1MiB", "--warm-bytes=2MiB", "--cold-segment-bytes=1MiB"]

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        leader, chance = cls.cluster.leader(), random.Random(1)
        leader.api("PUT", "/key/app/settings.json", {"retries": 3})
        # The keys written first go cold first. No test reads those with the prefix data/1.
        for first in reversed(range(0, KEYS, 50)):
            leader.api("POST", "/key", {f"data/{i:04}": chance.randbytes(VALUE_BYTES // 2).hex()
                                        for i in range(first, first + 50)})

    def read_until_predicted(self) -> None:
        leader, chance = self.cluster.leader(), random.Random(2)

        def read(numbers: list[int]) -> None:
            with closing(http.client.HTTPConnection(leader.address)) as connection:
                for number in numbers:
                    connection.request("GET", f"/key/data/{number:04}?level=stale",
                                       headers={"authorization": f"Bearer {ROOT_TOKEN}"})
                    connection.getresponse().read()

        def read_some() -> bool:
            batches = [[int(KEYS_READ * chance.random() ** 3) for _ in range(50)] for _ in range(16)]
            with ThreadPoolExecutor(len(batches)) as readers:
                list(readers.map(read, batches))
            curve = leader.api("GET", "/tiers/curve")
            return curve["enough_reads"] and all(point["reads_in_view"] > 3000 for point in curve["points"])
        wait(read_some)

    def settle(self) -> None:
        self.until("document.querySelector('.panel') && !document.querySelector('[data-state=loading]')")

    def confirm(self, action: str) -> None:
        self.click(action, "dialog .buttons")
        self.gone("dialog")

    def choose(self, selector: str, value: str) -> None:
        self.browser.evaluate(f"document.querySelector({json.dumps(selector)}).focus()")
        self.browser.press(*value)

    def figures(self, selector: str) -> list[float]:
        return [float(text[:-1]) for text in self.texts(selector) if text.endswith("%")]

    def agree(self, selector: str, wanted: list[float], error: float = 0.051) -> bool:
        shown = self.figures(selector)
        return len(shown) == len(wanted) and all(abs(a - b) <= error for a, b in zip(shown, wanted))

    def test_the_cluster_screen_follows_failures_and_recovers_without_a_reload(self) -> None:
        leader = self.cluster.leader()
        follower = next(node for node in self.cluster.followers() if node is not self.entry)
        self.open("cluster")
        self.see(HEALTHY, "h1")
        self.browser.evaluate("window.sameDocument = true")
        follower.kill()
        self.see("Writes go on, but one more failure would stop them", "h1")
        self.see(f"{follower.name}: it does not answer", ".findings")
        self.see("Stale", card(follower.name))
        self.assert_accessible("cluster")
        leader.kill()
        self.see("Writes are not safe", "h1")
        self.see("cluster: no leader answers", ".findings")
        self.see("If it is cut off, the others may still have a leader", ".finding")
        self.see("knows no leader", ".banner")
        self.keep("cluster-stopped")
        self.entry.kill()
        self.see("The state of the cluster is unknown", "h1")
        self.see("s old. The node does not respond", "main > [data-state=stale]")
        self.cluster.heal()
        self.see(HEALTHY, "h1")
        self.gone("[data-state=stale], [data-state=failed], .banner")
        self.assertTrue(self.browser.evaluate("window.sameDocument"))

    def test_member_changes_name_their_effect_and_work_through_a_follower(self) -> None:
        other = next(node for node in self.cluster.followers() if node is not self.entry)
        self.open("cluster")
        for action, effect, role in (("Demote", "2 of 2 voters. One failure would stop", "Observer"),
                                     ("Promote", "2 of 3 voters. Writes survive 1 failure", "Follower")):
            self.see("3 nodes are ready" if action == "Demote" else "It takes three voters", ".finding")
            self.click(f"Actions for {other.name}")
            self.click(action, card(other.name))
            self.see(effect, "dialog")
            self.confirm(action)
            self.see(role, card(other.name))
        self.see(HEALTHY, "h1")
        self.click("Transfer leadership")
        self.choose("dialog select", other.name)
        self.confirm("Transfer")
        self.see("Leader", card(other.name))
        self.see(f"{other.name} leads in term", card("Events"))
        [own] = [each for each in self.api("GET", "/members")["members"] if each["id"] == self.entry.name]
        self.click(f"Actions for {self.entry.name}")
        self.click("Remove", card(self.entry.name))
        self.see("This node serves this page", "dialog")
        self.confirm("Remove")
        self.see("This node was removed", "h1")
        self.see(other.address, ".age")
        other.api("POST", "/join", {key: own[key] for key in ("id", "httpAddr", "raftAddr", "version")})
        self.see(HEALTHY, "h1")

    def test_locks_and_leases_can_be_ended(self) -> None:
        lease = self.api("POST", "/lease", {"ttl": "1h"})["lease"]
        self.api("POST", "/lock/jobs%2F..%2Fnightly", {"lease": lease, "value": "<b>host1"})
        self.open("cluster")
        self.see("jobs/../nightly <b>host1", card("Locks"))
        self.settle()
        self.click("Release")
        self.confirm("Release")
        self.assertEqual(self.api("GET", "/lock")["locks"], [])
        self.see("No lock is held")
        self.click(f"Revoke {lease}")
        self.confirm("Revoke")
        self.assertEqual(self.api("GET", "/lease")["leases"], [])

    def test_a_role_a_user_and_a_token_made_in_the_console_work(self) -> None:
        self.open("access")
        self.settle()
        self.click("Add a role")
        self.fill("Name", "<i>app")
        self.click("Add a grant")
        self.browser.type("app/")
        self.assert_accessible("role")
        self.confirm("Save")
        self.see("<i>app none read on prefix app/", card("Roles"))
        self.click("Add a user")
        self.fill("Name", "web/1")
        self.click("<i>app", "dialog")
        self.confirm("Save")
        self.see("web/1", card("Users"))
        self.click("Create a token")
        self.choose("dialog select", "web")
        self.click("Create", "dialog")
        [token] = wait(lambda: self.texts("dialog code"))
        self.confirm("Close")
        self.see("web/1", card("API tokens"))
        self.assertNotIn(token, self.browser.evaluate("document.body.outerHTML"))
        self.assert_accessible("access")
        self.assertEqual(self.api("GET", "/whoami", token=token)["grants"],
                         [{"prefix": "app/", "allow": ["read"]}])
        self.new_tab()
        self.open("overview", token)
        self.see("This needs the right monitor", card("Tiers"))
        self.go("access")
        self.see("This needs the right admin", card("Users"))

    def test_editing_a_role_keeps_its_odd_grants_and_a_concurrent_change(self) -> None:
        ranges = [{"prefix_base64": "/wo="}, {"from": "a", "to": "b\n"}, {"service": "web"}]
        self.api("PUT", "/roles/odd", {"grants": [{**each, "allow": ["read"]} for each in ranges]})
        self.open("access")
        self.click("Edit odd")
        self.api("POST", "/roles/odd/grant", {"allow": ["join"]})
        before = self.api("GET", "/roles/odd")
        self.click("Save")
        self.see("Somebody else has just changed this", "dialog")
        self.confirm("Cancel")
        self.see("odd join", card("Roles"))
        self.click("Edit odd")
        self.click("monitor", "dialog")
        self.confirm("Save")
        self.assertEqual(self.api("GET", "/roles/odd"), {**before, "allow": ["monitor", "join"]})
        self.click("Delete odd")
        self.confirm("Delete")
        self.assertEqual(self.entry.request("GET", "/roles/odd")[0], 404)

    def drag(self) -> None:
        """Moves the focused slider there and back, a step a frame."""
        self.browser.evaluate("""(async slider => {
            for (const step of [2, 2, 2, 2, -2, -2, -2, -2]) {
                slider.stepUp(step);
                slider.dispatchEvent(new Event('input'));
                await new Promise(done => requestAnimationFrame(() => setTimeout(done)));
            } })(document.activeElement)""")

    def test_the_overview_shows_the_figures_of_the_leader(self) -> None:
        leader = self.cluster.leader()
        self.read_until_predicted()
        self.open("overview")
        self.click("5 min")

        def measured() -> bool:
            tiers = leader.api("GET", "/tiers")
            reads = tiers["reads"]["recent"][2]
            held = tiers["hot"]["keys"] / (KEYS + 1)
            shares = [*percentages([tiers[tier]["bytes"] for tier in TIERS]),
                      *percentages([reads[tier] for tier in TIERS]),
                      *percentages([reads[tier] * reads["read_us"].get(tier, 0) for tier in TIERS])]
            return self.agree(".share", shares) and self.agree("h1 em", [100 * held, shares[3]], 0.51)

        def predicted() -> bool:
            policy = self.texts(".comparison code")[0].split()[-1]
            cost = leader.api("GET", f"/tiers/cost?hot_bytes={4 << 20}&warm_bytes={1 << 20}&policy={policy}")
            if "bill" not in cost:
                return False
            rates = [100 * split[share] for share in ("share_hot", "share_cold")
                     for split in (cost["now"], cost["asked"], cost["bill"]["cheapest"])]
            return self.agree(".comparison td", rates)

        def with_reads(probe: Callable[[], bool], wanted: str) -> None:
            """The sample shrinks once the reads have ended, and a busy machine may be slow with the page."""
            def try_once() -> bool:
                curve = leader.api("GET", "/tiers/curve")
                reads = min(point["reads_in_view"] for point in curve["points"])
                if not curve["enough_reads"] or reads < 2000:
                    self.read_until_predicted()
                return probe()
            wait(try_once, lambda: self.describe(wanted))

        def see(text: str, within: str) -> None:
            with_reads(lambda: any(text in shown for shown in self.texts(within)), text)

        see("data/", card("Most read"))
        see("--hot-bytes 2MiB", ".comparison")
        self.browser.evaluate("document.querySelector('[type=range]').focus()")
        self.assert_cost("8 steps of the slider", self.drag, target_ms=8 * 16,
                         calls=4500, allocated_kib=550, layouts=12, elements=550)
        self.browser.press(*["ArrowRight"] * 4)
        see("Memory 1 MiB 4 MiB", ".comparison")
        self.browser.evaluate("document.querySelector('[aria-label=\"Size of the SSD\"]').focus()")
        self.browser.press(*["ArrowRight"] * 9)
        see("--warm-bytes 8MiB", ".comparison")
        self.browser.press(*["ArrowLeft"] * 13)
        see("SSD 2 MiB 1 MiB", ".comparison")
        with_reads(predicted, "the predicted figures")
        with_reads(measured, "the measured figures")
        self.assertEqual(self.browser.evaluate("document.activeElement.type"), "range")
        self.assert_accessible("overview")
        self.click("Table: Measured")
        self.see("Tier Bytes Reads Waiting", "dialog")
        self.confirm("Close")
        self.choose("select", self.entry.name)
        self.see("Too few reads")

    def test_the_overview_draws_a_curve_only_if_the_node_has_seen_enough_reads(self) -> None:
        def answer(path: str, enough: str) -> None:
            """Sets `enough_reads` in the responses: to `enough` for this path, and to true for the other."""
            self.browser.evaluate(f"""window.realFetch ??= fetch;
                window.fetch = async (url, options) => {{
                    const {{pathname}} = new URL(url, location), response = await realFetch(url, options);
                    if (!['/tiers/curve', '/tiers/cost'].includes(pathname) || !response.ok) return response;
                    const reply = await response.json();
                    for (const point of reply.points ?? []) point.reads_in_view += 1000;
                    reply.bill ??= {{cheapest: reply.now, saving: ''}};
                    return Response.json({{...reply, enough_reads: pathname === '{path}' ? {enough} : true}});
                }}""")

        self.read_until_predicted()
        self.open("overview")
        answer("/tiers/cost", "false")
        self.see("Too few reads")
        self.gone(".curve, [type=range]")
        answer("/tiers/curve", "true")
        self.see("Cold reads", ".comparison")
        answer("/tiers/curve", "false")
        self.see("Too few reads")

    def test_the_overview_names_the_placement_policy_and_says_while_nothing_has_to_move(self) -> None:
        def show(report: dict[str, Any]) -> None:
            """Gives the page this response to each further GET /tiers."""
            self.browser.evaluate(f"""window.realFetch ??= fetch;
                window.fetch = async (url, options) => new URL(url, location).pathname === '/tiers'
                    ? Response.json({json.dumps(report)}) : realFetch(url, options)""")

        self.open("overview")
        self.see("Placement policy: density", ".stack")
        self.gone(".fits")

        [roomy] = Cluster(self.cluster.stage, self.tierkvd, *PATIENT, "--hot-bytes=1MiB", "--warm-bytes=8MiB",
                          names=["roomy"]).nodes
        self.addCleanup(roomy.kill)
        roomy.api("POST", "/key", {"greeting": "hello"})
        show(roomy.api("GET", "/tiers"))
        self.see("so nothing has to move. Values begin to leave memory at about 896 KiB", ".fits")
        self.keep("overview-fits")

        for batch in range(4):
            roomy.api("POST", "/key", {f"{batch}/{i}": "v" * VALUE_BYTES for i in range(100)})
        wait(lambda: int(roomy.api("GET", "/tiers")["warm"]["keys"]) > 400)
        report = roomy.api("GET", "/tiers")
        show({**report, "placement": {**report["placement"], "rule": "<i>mine"}})
        self.see("has to move to the hard disk. Values begin to leave the SSD at about 8 MiB", ".fits")
        self.see("Placement policy: <i>mine", ".stack")
        show({**report, "fits": {"warm": {"disk_fills_first": True}}})
        self.see("The SSD will be full before any value leaves it.", ".fits")

    def test_the_chart_of_the_last_hour_has_the_steps_of_the_series(self) -> None:
        self.open("cluster")
        self.click("Table: Writes a second")
        shown = [float(text) for text in wait(lambda: self.texts("dialog td:last-child"))]
        steps = self.cluster.leader().api("GET", "/status/series")["steps"]
        self.assertGreater(sum(shown), 0)
        for rate, step in zip(reversed(shown), steps):
            self.assertAlmostEqual(rate, step["writes"], delta=0.006 * rate)

    def test_browsing_cold_keys_counts_no_read_and_moves_nothing(self) -> None:
        def cold_keys() -> set[str]:
            path = "/key?prefix=data/1&details&values=false&level=stale&limit=1000"
            lists = [node.api("GET", path)["keys"] for node in self.cluster.nodes]
            cold = [{row["key"] for row in rows if row["tier"] == "cold"} for rows in lists]
            return set.intersection(*cold)

        def counters() -> list[int]:
            names = ("hits_hot", "hits_warm", "hits_cold", "promoted_hot_keys", "promoted_warm_keys")
            states = [node.api("GET", "/status")["tiers"] for node in self.cluster.nodes]
            return [state[name] for state in states for name in names]

        wait(lambda: len(cold_keys()) >= 100)
        keys, before = sorted(cold_keys())[:100], counters()
        self.browser.emulate(NARROW)  # Less to paint
        self.open("keys")
        for key in keys:
            self.go(f"keys/{key}")
            self.see(self.api("GET", f"/key/{key}?peek")[key][:16], ".value")
        self.assertEqual(counters(), before)
        self.assertLessEqual(set(keys), cold_keys())

    def hide(self) -> str:
        """Opens a tab in front of this one, and returns the hidden tab's session."""
        hidden = self.browser.session
        self.browser.call("Emulation.setFocusEmulationEnabled", enabled=False)
        self.new_tab()
        front, self.browser.session = self.browser.session, hidden
        self.until("document.hidden")
        self.browser.session = front
        return hidden

    def test_seven_tabs_work_and_hidden_ones_are_silent(self) -> None:
        hidden = []
        for _ in range(6):
            self.browser.emulate(NARROW)
            self.open("changes/app/")
            self.see("settings.json")
            hidden.append(self.hide())
        self.open("overview")
        self.settle()
        started = time.monotonic()
        self.browser.evaluate("0")  # Receives the earlier events.
        first = len(self.browser.events)

        def senders() -> list[Any]:
            self.browser.evaluate("0")
            return [event["sessionId"] for event in self.browser.events[first:]
                    if event["method"] == "Network.requestWillBeSent"]

        # A busy machine only lowers the rate.
        wait(lambda: len(senders()) >= 20)
        self.assert_within("requests a second", len(senders()) / (time.monotonic() - started), 3)
        self.assertEqual(set(senders()), {self.browser.session})
        self.api("PUT", "/key/app/settings.json", {"retries": 4}, headers={"tierkv-note": "for all tabs"})
        for self.browser.session in hidden:
            self.browser.call("Page.bringToFront")
            self.see("for all tabs")

    def test_login_keys_and_changes_are_accessible(self) -> None:
        self.open("keys/app/settings.json", token="")
        self.assert_accessible("login")
        self.click("Token")
        self.fill("API token", ROOT_TOKEN)
        self.browser.press("Enter")
        self.see("retries")
        self.settle()
        self.assert_accessible("keys")
        self.go("changes/app/")
        self.see("settings.json", "main.changes")
        self.assert_accessible("changes")

    def test_the_first_screen_and_the_files_keep_their_budgets(self) -> None:
        def loaded() -> set[str]:
            paths = {url.removeprefix(self.entry.url) for url in self.requests()}
            return {path for path in paths if path.startswith("/ui/")}

        def gzipped(paths: set[str]) -> bytes:
            headers = {"accept-encoding": "gzip"}
            return b"".join(self.entry.request("GET", path, headers=headers)[1] for path in paths)

        def forget() -> None:
            self.new_tab()
            self.browser.call("Network.clearBrowserCache")

        def first_screen() -> None:
            self.open("overview")
            self.settle()

        # The chart of the last hour grows with the age of the node.
        steps = len(self.cluster.leader().api("GET", "/status/series")["steps"])
        self.assert_cost("first screen", first_screen, prepare=forget, target_ms=500,
                         calls=7000 + 150 * steps, allocated_kib=1800 + 20 * steps, layouts=15, elements=550)
        self.assert_within("first screen, bytes", len(gzipped(loaded())), 60_000)
        base = next(path for path in loaded() if path.endswith("/main.js")).removesuffix("main.js")
        libraries = {f"{base}lib/{name}" for name in LIBRARIES}
        own = {base + str(path.relative_to(PAGE)) for path in PAGE.rglob("*.*") if path.suffix != ".html"}
        self.assert_within("libraries, bytes", len(gzipped(libraries)), 140_000)
        embedded = gzip.decompress(gzipped({"/ui/"} | own | libraries))
        self.assert_within("all files, bytes", len(embedded), 750_000)


if __name__ == "__main__":
    main()
