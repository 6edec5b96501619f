"""What the tests of the console share: a cluster, a browser, and the ways of a user. See `run`."""
import json
import os
import statistics
import sys
import unittest
from functools import partial
from pathlib import Path
from typing import Any, Callable, Iterator, Sequence

from chromium import Chromium
from cost import Action, counted, processor_ms, release_timers
from harness import PATIENT, ROOT_TOKEN, TIMES, Cluster, Stage, wait

WIDE, NARROW = 1440, 360
ROUNDS_MAX = 10
CONTROLS = "a, button, summary, label, input, select, [role=treeitem], [role=option]"


class ConsoleCase(unittest.TestCase):
    """The tests of a class share cluster and browser. Each gets a new tab, and enters by a follower.

    A script error, a violation of the content security policy or a request to another origin fails a test.
    """

    maxDiff = None
    tierkvd = ""
    flags: Sequence[str] = ()
    folder: Path
    cluster: Cluster
    browser: Chromium

    @classmethod
    def setUpClass(cls) -> None:
        stage = cls.enterClassContext(Stage("console"))
        cls.folder = stage.folder
        cls.browser = Chromium(cls.folder)
        cls.addClassCleanup(cls.browser.close)
        cls.cluster = Cluster(stage, cls.tierkvd, *PATIENT, *cls.flags)
        cls.cluster.add_root()

    def setUp(self) -> None:
        self.entry = self.cluster.followers()[0]
        self.api = self.entry.api
        self.addCleanup(self.cluster.heal)
        self.new_tab()
        self.browser.events.clear()

    def tearDown(self) -> None:
        self.browser.evaluate("0")  # Receives the pending events.
        for event in ("Runtime.exceptionThrown", "Runtime.consoleAPICalled"):
            self.assertEqual(self.browser.seen(event), [])
        dialogs = self.browser.seen("Page.javascriptDialogOpening")
        self.assertEqual([dialog for dialog in dialogs if dialog["type"] != "beforeunload"], [])
        # The browser logs each request that fails, and tests provoke those.
        log = [event["entry"] for event in self.browser.seen("Log.entryAdded")]
        self.assertEqual([line for line in log if line["source"] not in ("network", "recommendation")], [])
        self.assertEqual([url for url in self.requests() if not url.startswith(self.origins())], [])

    def origins(self) -> tuple[str, ...]:
        """The beginnings of the addresses that the browser may ask for."""
        return f"{self.entry.url}/", f"blob:{self.entry.url}/"

    def new_tab(self) -> None:
        self.addCleanup(self.browser.call, "Target.closeTarget", targetId=self.browser.attach())
        self.browser.call("Performance.enable", timeDomain="threadTicks")
        self.browser.emulate(WIDE)

    def open(self, page: str, token: str = ROOT_TOKEN) -> None:
        """Loads the console at #/PAGE into a new tab. With an empty token, nobody is signed in."""
        source = f"sessionStorage.token = {json.dumps(token)}" if token else ""
        script = self.browser.call("Page.addScriptToEvaluateOnNewDocument", source=source)
        self.browser.call("Page.navigate", url=f"{self.entry.url}/ui/#/{page}")
        self.until("document.querySelector('main > *') !== null")
        self.browser.call("Page.removeScriptToEvaluateOnNewDocument", **script)

    def go(self, page: str) -> None:
        """Goes to #/PAGE without a reload."""
        self.browser.evaluate(f"location.hash = {json.dumps('#/' + page)}")

    def requests(self) -> list[str]:
        return [event["request"]["url"] for event in self.browser.seen("Network.requestWillBeSent")]

    def assert_within(self, what: str, figure: float, budget: int) -> None:
        print(f"{what}: {figure:.1f} of {budget}", flush=True)
        self.assertLessEqual(figure, budget, what)

    def assert_cost(self, what: str, action: Action, *, prepare: Action = lambda: None, rest_ms: int = 0,
                    target_ms: int, **budgets: int) -> None:
        """Holds the counts to their budgets. With TIERKV_TIMES, holds the median time to its target first."""
        def rounds(measure: Callable[[], Any]) -> Iterator[Any]:
            for _ in range(ROUNDS_MAX):
                prepare()
                self.browser.draw(rest_ms)
                yield measure()

        if TIMES:
            median_ms = statistics.median(rounds(partial(processor_ms, self.browser, action)))
            self.assert_within(f"{what}, ms", median_ms, target_ms)
        # A timer or a request from before adds to the round in which it ends.
        for counts in rounds(partial(counted, self.browser, action, rest_ms)):
            if all(counts[name] <= budgets[name] for name in counts):
                break
        release_timers(self.browser)
        for name, count in counts.items():
            self.assertGreater(count, 0, f"{name} were not counted")
            self.assert_within(f"{what}, {name}", count, budgets[name])

    def texts(self, selector: str) -> list[str]:
        """Returns the rendered text of each match, with one blank for each run of white space."""
        found = self.browser.evaluate(
            f"[...document.querySelectorAll({json.dumps(selector)})].map(e => e.innerText ?? e.textContent)")
        return [" ".join(text.split()) for text in found]

    def describe(self, wanted: str) -> str:
        return f"{wanted}\n{self.texts('body')}\n{self.browser.seen('Runtime.exceptionThrown')}"

    def until(self, expression: str) -> Any:
        return wait(partial(self.browser.evaluate, expression), lambda: self.describe(expression))

    def see(self, text: str, within: str = "body") -> None:
        wait(lambda: any(text in shown for shown in self.texts(within)), lambda: self.describe(text))

    def gone(self, selector: str) -> None:
        self.until(f"!document.querySelector({json.dumps(selector)})")

    def click(self, name: str, within: str = "body") -> None:
        """Waits for an enabled, uncovered control whose label or text begins with `name`, and clicks it."""
        wait(lambda: self.try_click(name, within), lambda: self.describe(f"a click on {name}"))

    def try_click(self, name: str, within: str) -> bool:
        """A panel that loads may move the control away. That click is swallowed."""
        self.browser.click_at(*self.until(f"""(() => {{
            for (const control of document.querySelectorAll({json.dumps(f'{within} :is({CONTROLS})')})) {{
                const name = (control.ariaLabel ?? control.innerText).trim();
                if (!name.startsWith({json.dumps(name)}) || control.disabled) continue;
                control.scrollIntoView({{block: 'center'}});
                const box = control.getBoundingClientRect();
                const point = [box.x + box.width / 2, box.y + box.height / 2];
                if (!control.contains(document.elementFromPoint(...point))) continue;
                window.unclicked = control;
                addEventListener('click', window.guardClick ??= event => {{
                    if (unclicked.contains(event.target)) return delete window.unclicked;
                    event.preventDefault();
                    event.stopPropagation();
                }}, {{capture: true, once: true}});
                return point;
            }} }})()"""))
        return not self.browser.evaluate("'unclicked' in window")

    def fill(self, label: str, text: str, within: str = "body") -> None:
        self.click(label, within)
        self.browser.press("Control+a")
        self.browser.type(text)

    def keep(self, name: str) -> None:
        """Takes a screenshot, if screenshots are wanted."""
        if folder := os.environ.get("TIERKV_SCREENSHOTS"):
            Path(folder, f"console-{name}.png").write_bytes(self.browser.screenshot())

    def assert_accessible(self, name: str) -> None:
        """axe-core finds nothing, and the page does not scroll sideways: in light, dark and narrow."""
        if not self.browser.evaluate("'axe' in window"):
            self.browser.evaluate(Path(os.environ["NODE_PATH"], "axe-core/axe.min.js").read_text())
        for look, width in (("narrow", NARROW), ("dark", WIDE), ("light", WIDE)):
            self.browser.emulate(width, "dark" if look == "dark" else "light")
            self.browser.draw()
            self.keep(f"{name}-{look}")
            # Dark differs from light only in its colors.
            rules = ("runOnly: ['color-contrast', 'link-in-text-block']" if look == "dark"
                     else "rules: {'target-size': {enabled: true}}")
            found = self.browser.evaluate(f"""
                axe.run({{preload: false, resultTypes: ['violations'], {rules}}}).then(result =>
                    result.violations.flatMap(rule => rule.nodes.map(n => n.html + n.failureSummary)))""")
            with self.subTest(f"{name}, {look}"):
                self.assertFalse(found)
                self.assertLessEqual(self.browser.evaluate("document.documentElement.scrollWidth"), width)


def main() -> None:
    ConsoleCase.tierkvd = os.path.abspath(sys.argv[1])
    unittest.main(argv=[sys.argv[0], "-v", *sys.argv[2:]])
