"""Checks a folder's table of values, the services, and rollouts with a real import and hosts. See `run`."""
import http.client
import json
import re
import subprocess
from contextlib import closing
from pathlib import Path
from typing import Any

from console import main
from console_keys_test import MARKUP, KeysCase
from harness import ROOT_TOKEN, WAIT_S_MAX, Node, Refused, ask, exchange, wait


class FleetTest(KeysCase):
    def tierkv(self, *words: str, node: Node | None = None) -> list[str]:
        program = str(Path(self.tierkvd).with_name("tierkv"))
        return [program, "-e", (node or self.entry).address, "--token", ROOT_TOKEN, *words]

    def assert_absent(self, text: str) -> None:
        self.assertNotIn(text, self.browser.evaluate("document.documentElement.outerHTML"))

    def test_a_folder_is_a_bounded_table_that_masks_secrets_and_counts_no_read(self) -> None:
        def hits() -> list[int]:
            states = [node.api("GET", "/status")["tiers"] for node in self.cluster.nodes]
            return [state[f"hits_{tier}"] for state in states for tier in ("hot", "warm", "cold")]

        stage = self.cluster.stage
        stage.run(*self.tierkv("import", stage.write("app.yaml", "http:\n  port: '80'\n"), "--into", "app/"))
        self.api("PUT", "/rules/table", {"prefix": "app/password", "secret": True})
        for name, value in (("binary", b"\xff\x00"), ("empty", b""), ("large", b"x" * 20000),
                            ("lines", b"1\n2\n3\n4\n"), ("markup", MARKUP.encode()),
                            ("password", b"hunter1")):
            self.put(f"app/{name}", value, "flags=7")
        self.api("POST", "/key", {f"app/z/{i:02}": i for i in range(60)})
        before = hits()
        self.open("keys/app/")
        self.see("These are the first 50 keys", ".values")
        self.assertEqual(self.texts(".values tbody tr")[:7], [
            "binary Binary data 2 B", "empty Empty 0 B", "http/port 80 2 B",
            "large Too large for this table 19.5 KiB", "lines 1 2 3 … 8 B", f"markup {MARKUP} 28 B",
            "password Secret Show the value 7 B"])
        self.assert_absent("hunter")
        self.assertFalse([url for url in self.requests() if "large" in url])
        self.assert_accessible("values")
        self.click("Show the value", ".values")
        self.see("password hunter1", ".values")
        self.click("Show more", ".values")
        self.see("z/59 59", ".values")
        self.assertEqual(hits(), before)
        self.put("app/empty", b"filled", "flags=7")
        self.see("empty filled", ".values")
        self.click("http/port", ".values")
        self.see("Flags Format flags", ".facts")
        self.go("keys/app/empty")
        self.see("Flags 7", ".facts")

    def register(self, service: str, instance: str, **check: Any) -> None:
        body = {"Name": service, "ID": instance, "Port": 80, "Tags": ["v2"],
                "Check": {"TTL": "1h", "Name": "alive", **check}}
        self.assertEqual(self.entry.request("PUT", "/v1/agent/service/register", body)[0], 200)

    def test_services_show_their_health_with_the_rights_of_the_user(self) -> None:
        for i in range(32):
            self.register(f"batch{i}", f"batch{i}", Status="passing")
        for instance in ("web1", "web2", MARKUP):
            self.register("web", instance, Status="passing")
        self.entry.request("PUT", "/v1/agent/check/fail/service:web2?note=disk+full")
        self.open("services")
        self.see("34 services, and 1 has a failing check", "h1")
        self.assertEqual(self.texts(".services tbody tr")[0], "web 1 critical 2 passing v2")
        self.see("and 4 more")
        self.assert_accessible("services")
        self.fill("Find a service", "BATCH9")
        wait(lambda: self.texts(".services tbody tr") == ["batch9 1 passing v2"])
        self.go("services/web")
        self.see("alive: critical disk full", ".instances tbody tr:first-child")
        self.see(MARKUP, ".instances")
        self.assert_accessible("instances")
        self.entry.request("PUT", "/v1/agent/check/pass/service:web2")
        self.see("3 passing", ".tally")

        token = self.add_user("visitor", "visits/")
        self.new_tab()
        self.open("services", token)
        self.see("This needs the right read on a service")
        self.api("PUT", "/roles/visits", {"grants": [{"service": "web", "allow": ["read"]}]})
        self.see("web 3 passing", ".services")
        self.assertEqual(self.texts("h1"), ["1 service"])

    def start_hosts(self, prefix: str, n: int) -> list[Path]:
        """The hosts use different members, refuse the value `broken`, and fall ill with `sick`.
        After `deadly` each reload fails."""
        stage = self.cluster.stage
        files = [self.folder / f"{prefix[:-1]}{i + 1}.json" for i in range(n)]
        for file, node in zip(files, self.cluster.nodes * n):
            stage.start(file.stem, *self.tierkv(
                "render", prefix, "--to", str(file), "--follow", "--rollout", "--instance", file.stem,
                "--health", f"! grep -q sick {file}", "--health-interval", "1s", "--health-start", "0",
                "--reload", f"grep deadly {file} >> {file}.dead; test ! -s {file}.dead",
                "--check", '! grep -q broken "$TIERKV_CANDIDATE"', node=node))
            self.addCleanup(stage.kill, file.stem)
        stage.wait("the hosts have the base", lambda: all(file.exists() for file in files))
        self.go(f"rollouts/{prefix}")
        wait(lambda: self.texts(".hosts .good") == ["passing"] * n, lambda: self.describe("healthy hosts"))
        return files

    def start_driver(self, prefix: str, settings: dict[str, str], *options: str) -> subprocess.Popen[bytes]:
        file = self.cluster.stage.write("change.json", settings)
        driver = subprocess.Popen(self.tierkv("import", file, "--into", prefix, "--delete", *options),
                                  env=self.cluster.stage.environment)
        self.addCleanup(driver.wait)
        self.addCleanup(driver.kill)
        return driver

    def test_a_rollout_is_noticed_and_aborted_and_its_hosts_return(self) -> None:
        def on_candidate() -> int:
            return sum("green" in file.read_text() for file in files)

        self.api("PUT", "/rules/staged", {"prefix": "web/password", "secret": True})
        base = self.api("POST", "/key", {"web/color": "blue", "web/old": "1", "web/password": "hunter1"})
        self.open("rollouts/web/")
        self.see("No rollout is running in web/")
        files = self.start_hosts("web/", 4)
        driver = self.start_driver("web/", {"color": "green", "new": "2", "password": "hunter2"},
                                   "--rollout", "2,100%", "--bake", "1h", "--note", MARKUP)
        self.go("overview")
        self.see("A rollout is running in web/: step 1 of 2", ".rolling")
        self.keep("rollout-overview")
        self.go("keys/.rollout/web/")
        self.see("password Secret", ".values")
        self.go("keys/web/")
        self.see("color blue", ".values")
        self.keep("rollout-folder")
        self.click("Watch or abort")
        self.see("2 on the candidate 2 on the base", ".hosts")
        self.assertEqual(on_candidate(), 2)
        self.see(MARKUP, ".finding")
        self.see("2 hosts must stay healthy for 60 min", "[aria-current=step]")
        self.assertEqual(sorted(self.texts(".staged tbody tr")), [
            f"{row} Compare…" for row in ("color changed", "new new", "old deleted", "password changed")])
        self.assert_accessible("rollout")
        self.click("Compare password")
        self.see("Show the value", "dialog")
        self.assert_absent("hunter")
        self.click("Close")
        self.click("Compare color")
        self.see("− blue 1 + green", "dialog")
        self.click("Close")

        self.new_tab()
        self.open("rollouts/web/", self.add_user("onlooker", ".rollout/", "read"))
        self.see("Abort needs the right write on .rollout/web/")
        self.see("This needs the right write on .rollout/web/", ".hosts")
        self.assertEqual(self.texts("button.primary"), [])
        self.api("PUT", "/roles/.rollout", {"grants": [{"prefix": ".rollout/", "allow": ["read"]},
                                                       {"key": ".rollout/web/", "allow": ["write"]}]})
        self.see("2 on the candidate 2 on the base", ".hosts")
        self.click("Abort…")
        self.click("Abort the rollout")
        self.see("Nothing was aborted: that needs the right write on all keys in .rollout/web/", "dialog")

        self.new_tab()
        self.open("rollouts")
        self.see("web/ step 1 of 2 4", "[aria-label=Running]")
        self.assert_accessible("rollouts")
        self.click("web/", "[aria-label=Running]")
        self.click("Abort…")
        self.click("Cancel")
        self.assertEqual((driver.poll(), on_candidate()), (None, 2))
        self.click("Abort…")
        self.click("Abort the rollout")
        self.see("The last rollout of web/ was aborted", "h1")
        self.see("somebody pressed Abort in the console", ".cause")
        self.see("4 on the base", ".hosts")
        self.assertEqual((driver.wait(WAIT_S_MAX), on_candidate()), (1, 0))
        self.assertEqual([one["revision"] for one in self.revisions("web/")], [base["revision"]])

    def test_a_failed_host_says_why_and_a_promotion_is_told_from_an_abort(self) -> None:
        self.put("api/mode", b"calm")
        self.open("rollouts")
        self.start_hosts("api/", 2)
        options = ("--rollout", "1,100%", "--bake", "1s")
        self.assertEqual(self.start_driver("api/", {"mode": "broken"}, *options).wait(WAIT_S_MAX), 1)
        self.see("was aborted", "h1")
        self.see("1 failed 1 on the base", ".hosts")
        self.see("--check failed with exit code 1", ".hosts tbody tr:first-child")
        self.assert_accessible("rollout-failed")
        self.assertEqual(self.start_driver("api/", {"mode": "fast"}, *options).wait(WAIT_S_MAX), 0)
        self.see("was promoted", "h1")
        self.see("2 on the base", ".hosts")
        self.go("rollouts")
        self.see("api/ promoted", "[aria-label=Earlier] tbody tr:nth-child(1)")
        self.see("api/ aborted", "[aria-label=Earlier] tbody tr:nth-child(2)")

    def test_a_killed_host_stays_listed_while_it_has_the_candidate(self) -> None:
        self.put("dead/mode", b"calm")
        self.open("rollouts")
        [file] = self.start_hosts("dead/", 1)
        driver = self.start_driver("dead/", {"mode": "risky"}, "--rollout=1", "--bake=1h")
        self.see("1 on the candidate", ".hosts")
        self.cluster.stage.kill(file.stem)
        self.go("rules")
        self.assertEqual(driver.wait(WAIT_S_MAX), 1)
        # A node drops a silent watcher after a minute.
        wait(lambda: not any(node.api("GET", "/watchers?key=.rollout/dead/")["total"]
                             for node in self.cluster.nodes))
        self.go("rollouts/dead/")
        self.see("dead1 Silent unknown It has the candidate", ".hosts")
        self.assertIn("risky", file.read_text())
        self.cluster.stage.start(file.stem, *self.tierkv(
            "render", "dead/", "--to", str(file), "--follow", "--rollout", "--instance", file.stem,
            node=self.cluster.nodes[1]))
        self.see("1 on the base", ".hosts")
        self.assertEqual(len(self.texts(".hosts tbody tr")), 1)

    def await_metric(self, **wanted: int) -> None:
        def counts() -> dict[str, int]:
            text = "".join(node.api("GET", "/status?metrics")["metrics"] for node in self.cluster.nodes)
            return {state: sum(map(int, re.findall(rf'tierkv_hosts{{state="{state}"}} (\d+)', text)))
                    for state in wanted}

        wait(lambda: counts() == wanted, lambda: f"{wanted}, not {counts()}")

    def status(self, prefix: str, code: int, token: str = ROOT_TOKEN) -> str:
        words = [token if word == ROOT_TOKEN else word for word in self.tierkv("rollout", "status", prefix)]
        done = subprocess.run(words, env=self.cluster.stage.environment, capture_output=True, text=True)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def test_hosts_that_fail_without_a_rollout_are_not_green(self) -> None:
        self.put("ward/mode", b"calm")
        self.open("rollouts")
        self.start_hosts("ward/", 2)
        self.put("ward/mode", b"broken")
        self.see("2 behind", ".hosts")
        self.await_metric(ok=0, behind=2, failing=0)
        self.put("ward/mode", b"sick")
        self.see("2 unhealthy", ".hosts")
        self.await_metric(ok=0, behind=0, failing=2)
        self.assertIn("ward2: --health fails", self.status("ward/", 1))
        for page in ("keys/", "keys/ward/mode"):
            self.go(page)
            self.see("2 hosts fail their health check", ".watchers")
            self.see("health check failing", ".delivery")
        wait(lambda: len(self.texts(".cells i")) == len(self.texts(".cells .failed")) == 2)
        self.assert_accessible("unhealthy")

    def test_a_reader_sees_the_hosts_and_afterwards_the_cause_of_each_abort(self) -> None:
        def assert_cause(cause: str) -> None:
            self.go("rollouts")
            self.see(cause, ".ends tbody tr:first-child")
            self.go("rollouts/shop/")
            self.see(cause, ".cause")
            self.assertRegex(self.status("shop/", 1, token), f"was aborted .*{cause}")

        def run(mode: str, *options: str) -> int:
            return self.start_driver("shop/", {"mode": mode}, "--note=why", *options).wait(WAIT_S_MAX)

        self.put("shop/mode", b"calm")
        token = self.add_user("reader", "shop/", "read")
        self.api("PUT", "/roles/shop", {"grants": [{"prefix": prefix, "allow": ["read"]}
                                                   for prefix in ("shop/", ".rollout/")]})
        self.open("rollouts", token)
        [file] = self.start_hosts("shop/", 1)
        self.assertEqual(run("held", "--hosts=shop1"), 0)
        wait(lambda: "note why\nshop1: candidate" in self.status("shop/", 0, token))
        node, headers = self.cluster.nodes[0].address, {"authorization": f"Bearer {token}"}
        [host] = ask(node, "GET", "/watchers?key=.rollout/shop/", None, headers)["watchers"]
        self.assertFalse(host.keys() & {"client", "user", "from"})
        for query in ("key=.rollout/web/", "prefix=.rollout/shop/", "key=shop/mode"):
            self.assertRaisesRegex(Refused, "^403", ask, node, "GET", f"/watchers?{query}", None, headers)
        self.cluster.stage.run(*self.tierkv("rollout", "abort", "shop/", "--note=too slow"))
        assert_cause("somebody ran tierkv rollout abort: too slow")
        self.assertEqual(run("gated", "--rollout=1", "--bake=0", f"--gate=! grep -q gated {file}"), 1)
        assert_cause("--gate has failed")
        plan = {"format": 1, "id": "0123456789abcdef", "steps": ["1"], "step": 1, "changes": []}
        self.put(".rollout/shop/", json.dumps(plan).encode(), "ttl=1s")
        assert_cause("the import stopped renewing it")
        self.start_driver("shop/", {"mode": "deadly"}, "--rollout=1")
        assert_cause("shop1: --reload failed")
        self.see("It is not back on the base", ".hosts")
        self.assert_accessible("rollout-cause")
        self.go("rollouts")
        self.see("too slow", ".ends")
        self.assert_accessible("rollouts-causes")

    def test_a_prefix_may_end_with_a_colon_and_another_candidate_is_told_apart(self) -> None:
        plan = {"format": 1, "id": "0123456789abcdef", "hosts": ["busy"], "changes": []}
        revision = self.put(".rollout/app:", json.dumps(plan).encode())
        with closing(http.client.HTTPConnection(self.entry.address)) as connection:
            exchange(connection, "GET", f"/watch?key=.rollout/app:&after={revision - 1}", None, {
                "authorization": f"Bearer {ROOT_TOKEN}",
                "tierkv-delivery": "command=sync&rollout=1&run=1&host=busy&candidate=fedcba9876543210"})
        self.open("rollouts")
        self.see("app: held on 1 host", "[aria-label=Running]")
        self.click("app:", "[aria-label=Running]")
        self.see("busy", ".hosts")
        self.see("Base no check It has the candidate of another rollout", ".hosts")
        self.api("DELETE", "/key/.rollout/app:")
        self.see("The last rollout of app: was aborted", "h1")

    def test_thousands_of_hosts_on_all_members_are_counted_once_and_summarised(self) -> None:
        def report(node: Node, hosts: range, state: str = "") -> None:
            with closing(http.client.HTTPConnection(node.address)) as connection:
                for i in hosts:
                    exchange(connection, "GET", f"/watch?key=.rollout/big/&after={revision - 1}", None, {
                        "authorization": f"Bearer {ROOT_TOKEN}",
                        "tierkv-delivery": f"command=sync&rollout=1&run={i + 1}&host=host{i}{state}"})

        plan = {"format": 1, "id": "0123456789abcdef", "hosts": ["host2499"], "changes": []}
        revision = self.put(".rollout/big/", json.dumps(plan).encode())
        self.addCleanup(self.api, "DELETE", "/key/.rollout/big/")
        self.open("rollouts/big/")
        self.see("held on 1 host", "h1")
        first, second, third = self.cluster.nodes
        report(first, range(2200))
        report(second, range(2100, 2499))
        report(third, range(2499, 2500), f"&rejected={plan['id']}&failure=no+space")
        self.see("and 2,400 more", ".hosts")
        self.assertEqual(len(self.texts(".hosts tbody tr")), 100)
        self.see("host2499 Failed", ".hosts tbody tr:first-child")
        self.keep("rollout-large")
        self.fill("Find a host", "host2150")
        wait(lambda: self.texts(".hosts tbody code") == ["host2150"])


if __name__ == "__main__":
    main()
