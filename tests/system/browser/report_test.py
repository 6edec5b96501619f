"""Checks the page of `tierbench --report` by its text, its layout and its screenshots. See `run`."""
import base64
import json
import os
import subprocess
import sys
import unittest
from pathlib import Path
from typing import Any

import samples
from chromium import Chromium
from harness import PATIENT, Cluster, Stage

INSPECT = (Path(__file__).parent / "inspect.js").read_text()
WIDE, NARROW = 900, 360
SCAN = "scan:requests=20000,keys=2000,period=5000,scan=1000"
RUN = ["run", "--generate", "zipf:requests=4000,keys=1500", "--requests", "4000", "--value-bytes", "2048",
       "--hot-bytes", "1MiB", "--warm-bytes", "1MiB"]


class ReportTest(unittest.TestCase):
    """All tests share one browser. A page must never ask for anything, or log anything."""

    maxDiff = None
    tierbench = tierkvd = ""
    folder: Path
    browser: Chromium

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = cls.enterClassContext(Stage("browser")).folder
        cls.browser = Chromium(cls.folder)
        cls.addClassCleanup(cls.browser.close)
        cls.browser.attach()

    def setUp(self) -> None:
        self.page = self.folder / f"{self.id().rpartition('.test_')[2]}.html"
        self.browser.emulate(WIDE)

    def tearDown(self) -> None:
        self.assert_quiet()

    def assert_quiet(self) -> None:
        for event in ("Log.entryAdded", "Runtime.exceptionThrown", "Runtime.consoleAPICalled"):
            self.assertEqual(self.browser.seen(event), [])
        urls = [event["request"]["url"] for event in self.browser.seen("Network.requestWillBeSent")]
        self.assertEqual([url for url in urls if not url.startswith((self.page.as_uri(), "data:,"))], [])
        self.browser.events.clear()

    def keep(self, suffix: str, content: bytes) -> None:
        if folder := os.environ.get("TIERKV_SCREENSHOTS"):
            Path(folder, self.page.stem + suffix).write_bytes(content)

    def bench(self, *arguments: str | Path) -> bytes:
        return subprocess.run([self.tierbench, *arguments], cwd=self.folder, stdout=subprocess.PIPE,
                              check=True, env={**os.environ, "TMPDIR": str(self.folder)}).stdout

    def show(self, *arguments: str | Path) -> bytes:
        """Runs a command, opens its report, and returns its output."""
        output = self.bench(*arguments, "--report", self.page)
        self.keep(".html", self.page.read_bytes())
        self.assert_quiet()
        self.browser.open(self.page)
        self.browser.evaluate(INSPECT)
        return output

    def measure(self, *arguments: str | Path) -> Any:
        """Also checks what the page must say of every command."""
        results = json.loads(self.show(*arguments, "--format", "json"))
        self.assertEqual(self.texts("#findings li"),
                         [finding.replace(" us", " µs") for finding in results["findings"]])
        self.assertEqual(self.texts("#method code"), [results["about"]["command_line"]])
        about = dict(zip(self.texts("#method dt"), self.texts("#method dd")))
        self.assertEqual(about["Version"], results["about"]["version"])
        self.assertEqual(about["System"], results["about"]["machine"]["system"])
        self.assertIn(", ".join(map(str, results["about"]["seeds"])), about["Seeds"])
        return results

    def draw(self, results: samples.Json) -> None:
        (self.folder / "saved.json").write_text(json.dumps(results))
        self.show("report", "saved.json")

    def texts(self, selector: str) -> list[str]:
        return list(self.browser.evaluate(f"textsOf({json.dumps(selector)})"))

    def figures(self) -> list[str]:
        return [title.partition(". ")[2] for title in self.texts("figcaption b")]

    def assert_layout(self) -> None:
        for width in (NARROW, WIDE):
            self.browser.emulate(width)
            self.assertEqual(self.browser.evaluate("layoutFaults()"), [], f"at {width} pixels")

    def assert_screenshot(self, scheme: str = "light", width: int = WIDE) -> None:
        self.browser.emulate(width, scheme)
        png = self.browser.screenshot()
        self.keep(f"-{scheme}-{width}.png", png)
        check = f"screenshotFaults('{base64.b64encode(png).decode()}', {json.dumps(scheme == 'dark')})"
        self.assertEqual(self.browser.evaluate(check), [])
        self.assertEqual(self.browser.evaluate("contrastFaults()"), [])

    def copied(self, table: str) -> list[list[str]]:
        """Clicks the table's button, and returns the cells on the clipboard."""
        self.browser.call("Browser.grantPermissions",
                          permissions=["clipboardReadWrite", "clipboardSanitizedWrite"])
        self.browser.evaluate(f"""{{ const button = document.querySelector('{table} > button');
            window.done = new Promise((resolve) =>
                new MutationObserver(() => resolve(button.textContent)).observe(button, {{childList: true}}));
            0 }}""")
        self.browser.click(f"{table} > button")
        self.assertEqual(self.browser.evaluate("done"), "Copied")
        text = self.browser.evaluate("navigator.clipboard.readText()")
        return [line.split("\t") for line in text.splitlines()]

    def test_simulate_has_labelled_curves_in_light_dark_and_narrow(self) -> None:
        results = self.measure("simulate", "--generate", SCAN, "--rounds", "3")
        self.assertEqual(self.figures(), ["Miss ratio by objects", "Misses compared with lru",
                                          "Miss ratio by bytes", "Miss ratio over the course of the trace"])
        policies = {result["policy"] for result in results["results"]} | {"belady"}
        self.assertCountEqual(self.texts("#figure-1 .wide .name"), policies)
        self.assertEqual(len(self.texts("#figure-1 .wide .band")), len(policies))
        points = results["results"] + results["belady"]
        self.assertCountEqual([title.split()[0] for title in self.texts("#figure-1 .wide .mark title")],
                              [f"{result['miss_ratio'] * 100:.2f}" for result in points])
        looks = self.browser.evaluate("""[...document.querySelectorAll('#figure-1 .wide .line')].map((line) =>
            getComputedStyle(line.querySelector('.curve')).strokeDasharray +
            line.querySelector('.key').getAttribute('d').replace(/^[^m]*/, ''))""")
        self.assertEqual(len(set(looks)), len(policies), "curves must differ without their colour")
        self.assert_layout()
        self.assert_screenshot()
        self.assert_screenshot("dark", NARROW)

    def test_marks_stand_where_the_axes_say(self) -> None:
        self.draw(samples.simulate(["lru", "half"], [10, 100, 1000], lambda p, c: (0.8 - 0.2 * c) / (1 + p)))

        def centre(selector: str, text: str) -> Any:
            return self.browser.evaluate(f"""{{
                const all = [...document.querySelectorAll('{selector}')];
                const box = all[textsOf('{selector}').findIndex((text) => /{text}/.test(text))].getBBox();
                [box.x + box.width / 2, box.y + box.height / 2] }}""")
        for figure, mark, x, y in ((1, "^60.00 %.* at 100: lru", "100", "60 %"),
                                   (2, "^−50.00 %.* at 1,000: half", "1k", "−50 %")):
            chart = f"#figure-{figure} .wide"
            self.assertAlmostEqual(centre(f"{chart} .mark", mark)[0], centre(f"{chart} .tick", f"^{x}$")[0],
                                   delta=1.5)
            self.assertAlmostEqual(centre(f"{chart} .mark", mark)[1], centre(f"{chart} .tick", f"^{y}$")[1],
                                   delta=1.5)

    def test_one_capacity_gives_bars(self) -> None:
        self.measure("simulate", "--generate", SCAN, "--capacities", "100", "--policies", "lru,sieve")
        self.assertEqual(self.figures()[0], "Miss ratio by objects at a capacity of 100 objects")
        self.assertEqual(len(self.texts("#figure-1 .wide .bar")), 3)
        self.assertEqual(self.texts("#figure-1 .wide .name"), ["lru", "sieve", "belady"])
        self.assert_layout()

    def test_tiers_divides_the_reads_of_each_row(self) -> None:
        results = json.loads(self.show("tiers", "--generate", "zipf:keys=1000,requests=4000", "--format",
                                       "json", "--value-bytes", "4000", "--warm-bytes", "2MiB"))
        self.assertEqual(self.figures(), ["Reads by tier", "Work of the disks"])
        self.assertEqual(self.texts("#figure-1 .wide .name"), [row["placement"] for row in results["rows"]])
        shares = [row["cold_share"] for row in results["rows"]]
        self.assertEqual([title.split()[2] for title in self.texts("#figure-1 .wide rect.cold title")],
                         [f"{share * 100:.2f}" for share in shares if share > 0])
        self.assert_layout()
        self.assert_screenshot("dark", NARROW)
        for number in (0.0, 1e30, None):
            self.draw(samples.with_numbers(results, number))
            self.assert_layout()

    def test_tiers_begins_several_cases_with_their_league(self) -> None:
        results = json.loads(self.show("tiers", "--generate", "zipf:keys=1000,requests=4000", "--format",
                                       "json", "--value-bytes", "4000", "--warm-bytes", "1MiB,2MiB",
                                       "--placement", "recency", "--policy", "lru,wtinylfu"))
        self.assertEqual(self.figures()[0], "The league")
        self.assertEqual(self.texts("#figure-1 .wide .name"), [entry["name"] for entry in results["league"]])
        self.assert_layout()
        for number in (0.0, 1e30, None):
            self.draw(samples.with_numbers(results, number))
            self.assert_layout()

    def test_run_compares_policies_in_rounds(self) -> None:
        self.measure(*RUN, "--policy", "lru,sieve", "--rounds", "2", "--interval", "0.01")
        for title in ("The policies side by side", "Reads by tier over time", "Data by tier over time",
                      "Latency by tier", "Miss ratio with other sizes of memory"):
            self.assertIn(title, self.figures())
        self.assertTrue(self.texts("#figure-1 .whisker"))
        self.assertIn("Cost against latency", " ".join(self.figures() + self.texts(".remark")))
        self.assert_layout()
        self.assert_screenshot("dark")

    def test_a_run_of_one_sample_shows_it(self) -> None:
        results = self.measure(*RUN, "--interval", "3600")
        self.assertEqual(len(results["policies"][0]["series"]), 1)
        self.assertEqual(self.figures()[0], "Reads by tier over time")
        hot = results["policies"][0]["series"][0]["share_hot"]
        self.assertIn(f"hot {hot * 100:.2f} %", self.texts("#figure-1 .wide .name"))
        self.assertGreater(self.browser.evaluate("document.querySelector('.area').getBBox().width"), 300)
        self.assert_layout()
        self.assert_screenshot()

    def test_a_run_without_reads_has_no_empty_chart(self) -> None:
        self.measure("run", "--keys", "200", "--requests", "500", "--read-share", "0",
                     "--policy", "lru,sieve")
        self.assertEqual(self.figures()[:2], ["The policies side by side", "Data by tier over time"])
        self.assertIn("No tier answered a read.", self.texts(".remark"))
        self.assert_layout()

    def test_the_cheapest_split_is_marked_and_spelled_out(self) -> None:
        results = samples.run(["lru", "sieve", "arc"], 1)
        results["policies"][1]["splits"]["feasible"] = False
        results["policies"][2].update(splits=None, splits_unknown="no read was cold")
        self.draw(results)
        self.assertEqual(self.texts(".callout .strong")[::2], ["cheapest", "nearest"])
        self.assertEqual(self.texts(".callout .name")[0], "66.8 µs for 0.0883")
        self.assertIn("that meets it has 17.1 MiB of memory, 64.0 MiB of SSD and 1.00 GiB of disk",
                      self.texts(".answer")[0])
        self.assertIn("No split meets the target of 73.5 µs", self.texts(".answer")[1])
        self.assertEqual(self.texts(".remark"),
                         ["Cost against latency is not known for arc: no read was cold."])

    def test_replay_shows_a_node(self) -> None:
        with Stage("replay") as stage:
            [node] = Cluster(stage, self.tierkvd, *PATIENT, names=["node"]).nodes
            self.measure("replay", "--http", node.url, "--keys", "100",
                         "--requests", "600", "--rounds", "2", "--timeout", "120")
        for title in ("Latency for the client", "Reads by tier over time", "The rounds side by side"):
            self.assertIn(title, self.figures())
        self.assert_layout()
        self.assert_screenshot()

    def test_compare_gives_verdicts_in_words(self) -> None:
        for name, theta in (("a.json", 0.99), ("b.json", 0.5)):
            self.bench("simulate", "--generate", f"zipf:requests=5000,keys=1000,theta={theta}",
                       "--rounds", "3", "--policies", "lru,sieve", "--capacities", "20,100",
                       "--format", "json", "--output", name)
        rows = self.measure("compare", "a.json", "b.json")["rows"]
        self.assertIn("worse", [row["verdict"] for row in rows])
        notes = [f"+{row['difference']['mean'] / row['a']['mean'] * 100:.2f} %, {row['verdict']}"
                 for row in rows]
        self.assertCountEqual(self.texts(".wide .note"), notes)
        self.assertEqual(len(self.texts(".wide .whisker")), len(rows))
        self.assert_layout()
        self.assert_screenshot()

    def test_tables_sort_by_number_with_mouse_and_keyboard(self) -> None:
        results = samples.simulate(["lru"], [9, 80, 700, 6000], lambda p, c: [0.09, 0.8, 0.1, 0.5][c])
        results["results"][3].update(miss_ratio=None, intervals=None)
        self.draw(results)
        self.browser.click("#figure-1 summary")
        self.browser.click("#figure-1 th:nth-child(2)")
        self.assertEqual(self.texts("#figure-1 td:first-child"), ["9", "700", "80", "6,000"])
        self.assertEqual(self.texts("[aria-sort=ascending]"), ["lru"])
        self.browser.evaluate("document.querySelector('#figure-1 th:nth-child(2) button').focus()")
        self.browser.press("Enter")
        self.assertEqual(self.texts("#figure-1 td:first-child"), ["80", "700", "9", "6,000"])
        self.assertEqual(self.texts("[aria-sort=descending]"), ["lru"])

    def test_tables_copy_bare_numbers_and_harmless_texts(self) -> None:
        self.draw(samples.simulate(["lru", "=1\t\"x\""], [1000], lambda p, c: 0.4 / (1 + p)))
        expected = [["Capacity in objects", "1,000", "1,000 low", "1,000 high"],
                    ["lru", "0.4", "0.39", "0.41"], ['"\'=1 ""x"""', "0.2", "0.195", "0.205"]]
        self.assertEqual(self.copied("div.table"), expected)
        self.browser.evaluate("""navigator.clipboard.writeText('').then(() => {
            navigator.clipboard.writeText = () => Promise.reject(new Error('refused')) })""")
        self.browser.click("#figure-1 summary")
        self.assertEqual(self.copied("#figure-1 .table"), expected)

    def test_the_results_can_be_saved_from_the_page(self) -> None:
        results = self.measure("simulate", "--generate", SCAN, "--policies", "lru", "--capacities", "10")
        self.browser.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(self.folder),
                          eventsEnabled=True)
        self.browser.click(".actions button:last-child")
        self.browser.wait_for("Browser.downloadProgress", state="completed")
        self.assertEqual(json.loads((self.folder / "results.json").read_text()), results)

    def test_print_is_light_and_cuts_no_chart(self) -> None:
        self.draw(samples.run(["lru", "sieve", "arc"], 30))
        self.browser.emulate(WIDE, "dark")
        pdf = self.browser.pdf()
        self.keep(".pdf", pdf)
        pages = subprocess.run(["pdftotext", "-raw", "-", "-"], input=pdf, stdout=subprocess.PIPE,
                               check=True).stdout.decode().split("\f")
        for top, bottom in (("Share of reads", "Time"), ("Mean read latency (log", "Cost for a month"),
                            ("Figure 4.", "Latency (log scale)"), ("Figure 5.", "hot tier (log")):
            self.assertIn(top, "".join(pages))
            for page in pages:
                self.assertLessEqual(page.count(top), page.count(bottom), top)
        self.assertIn("Numbers of figure 4", "".join(pages))
        self.assertNotIn("Copy", "".join(pages))
        self.assertEqual(self.texts("details[open]"), [])
        grey = subprocess.run(["pdftoppm", "-gray", "-r", "60", "-l", "1", "-"], input=pdf,
                              stdout=subprocess.PIPE, check=True).stdout
        self.assertGreater(sum(grey) / len(grey), 200)
        self.assertGreater(sum(pixel < 100 for pixel in grey), 500)

    def test_print_fills_the_first_page(self) -> None:
        results = samples.run(["lru", "sieve", "arc", "twoq", "slru"], 3)
        results["findings"] = ["A finding."] * 5
        self.draw(results)
        first = subprocess.run(["pdftotext", "-raw", "-l", "1", "-", "-"], input=self.browser.pdf(),
                               stdout=subprocess.PIPE, check=True).stdout.decode()
        self.assertIn("Figure 1.", first)

    def test_the_page_reads_without_javascript(self) -> None:
        self.browser.call("Emulation.setScriptExecutionDisabled", value=True)
        self.addCleanup(self.browser.call, "Emulation.setScriptExecutionDisabled", value=False)
        self.draw(samples.simulate(["lru", "arc"], [10, 100], lambda p, c: 0.5 / (1 + p + c)))
        self.assertEqual((len(self.figures()), self.texts("button")), (3, []))
        self.assert_layout()

    def test_the_page_forbids_requests_and_other_scripts(self) -> None:
        self.draw(samples.simulate(["lru"], [10], lambda p, c: 0.5))
        blocked = self.browser.evaluate("""new Promise((resolve) => {
            const script = document.createElement('script');
            script.textContent = 'window.ran = true';
            document.body.append(script);
            fetch('data:,x').then(() => resolve(false), () => resolve(!window.ran)) })""")
        self.assertTrue(blocked)
        self.browser.open(self.page)

    def test_hostile_names_stay_text(self) -> None:
        names = samples.HOSTILE
        for results in (samples.simulate(names, [10, 100], lambda p, c: 0.5), samples.run(names[:4], 2),
                        samples.compare(names), samples.simulate(names[3:], [10], lambda p, c: 0.5)):
            self.draw(results)
            self.assertEqual(self.texts("#findings li"), results["findings"])
            self.assertEqual(self.texts("#method code"), [results["about"]["command_line"]])
            self.assertEqual((len(self.texts("script")), self.texts("img")), (2, []))
            self.assertIn(names[3], self.texts("td"))
            self.assertEqual(json.loads(self.texts("#results")[0])["about"], results["about"])
            self.assertNotRegex("".join(self.texts("td, text")), "[\u202e\x1b]")
            self.assert_layout()

    def test_a_file_name_need_not_be_utf8(self) -> None:
        name = os.fsdecode(b"caf\xe9 <b>'1\".txt")
        (self.folder / name).write_text("a\nb\na\n")
        self.measure("simulate", name, "--capacities", "1,1000")
        self.assertEqual(self.texts(".subject"), ["caf\ufffd <b>'1\".txt"])
        self.assert_layout()

    def test_odd_numbers_give_whole_charts(self) -> None:
        ordinary = (samples.simulate(["lru", "arc"], [1, 2**60], lambda p, c: 0.5), samples.run(["lru"], 2))
        for number in (0.0, 1e30, None):
            for results in ordinary:
                with self.subTest(number=number, command=results["about"]["command"]):
                    self.draw(samples.with_numbers(results, number))
                    self.assertTrue(number is None or len(self.figures()) >= 3)
                    self.assert_layout()

    def test_labels_of_32_policies_at_64_capacities_keep_apart(self) -> None:
        names = [f"policy{i}" for i in range(32)]
        self.draw(samples.simulate(names, [10 * 2**(c // 2) + c for c in range(64)],
                                   lambda p, c: 0.9 / (1 + c * (1 + p / 9))))
        self.assertCountEqual(self.texts("#figure-1 .wide .name"), names)
        self.assert_layout()

    def test_results_of_release_0_1_0_are_drawn(self) -> None:
        results = samples.run(["lru", "arc"], 2)
        old = {name: results[name] for name in ("load", "cold", "threads")}
        old["policies"] = [{"seconds": 2, **{name: policy[name] for name in ("policy", "hot", "warm", "cold",
                                                                             "write", "series")}}
                           for policy in results["policies"]]
        self.draw(old)
        self.assertEqual(len(self.figures()), 4)
        self.assertIn("1,500/s", self.texts("#figure-1 .note"))
        self.assertIn("Not recorded", self.texts("#method dd")[0])
        self.assert_layout()


if __name__ == "__main__":
    ReportTest.tierbench, ReportTest.tierkvd = (os.path.abspath(path) for path in sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], "-v", *sys.argv[3:]])
