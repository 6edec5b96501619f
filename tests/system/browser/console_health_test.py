"""The Cluster screen shows the findings of `tierkv health`. See `run`."""
import json
import random
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from console import ConsoleCase, main
from harness import ROOT_TOKEN, Node, wait

HEALTHY = "Writes survive the failure of 1 node"


def card(node: Node) -> str:
    return f"section[aria-label={node.name}]"


class HealthTest(ConsoleCase):
    # The logs are short, so a new node must copy the history from the others.
    flags = ["--log-cache-bytes=1MiB", "--log-retained-bytes=0", "--flush-interval=50ms"]

    def setUp(self) -> None:
        super().setUp()
        self.other = next(node for node in self.cluster.followers() if node is not self.entry)
        self.may_join = f"--join-token-file={self.cluster.stage.write('token', ROOT_TOKEN)}"
        self.browser.call("Emulation.setDeviceMetricsOverride", width=1280, height=720, deviceScaleFactor=1,
                          mobile=False)

    def command_line_findings(self) -> list[dict[str, Any]]:
        command = [str(Path(self.tierkvd).with_name("tierkv")), "-e", self.entry.address, "--json", "health"]
        environment = {**self.cluster.stage.environment, "TIERKV_TOKEN": ROOT_TOKEN}
        result = subprocess.run(command, env=environment, capture_output=True, check=False)
        findings: list[dict[str, Any]] = json.loads(result.stdout)["findings"]
        return findings

    def see_the_only_finding(self, code: str, within: str) -> None:
        def agrees() -> bool:
            findings = self.command_line_findings()
            lines = [f"{each['member']}: {each['message']} {each['advice']}" for each in findings]
            codes = [each["code"] for each in findings]
            return codes == [code] and self.texts(f"{within} .findings li") == lines
        wait(agrees, lambda: self.describe(f"{code}: {self.command_line_findings()}"))

    def open_removal(self, node: Node) -> None:
        self.click(f"Actions for {node.name}")
        self.click("Remove", card(node))
        self.see("A write then needs", "dialog")

    def push_out_logs(self) -> None:
        """Writes until no log has the first entries."""
        leader, chance = self.cluster.leader(), random.Random(1)
        index = leader.api("GET", "/status")["applied_index"]

        def write() -> bool:
            leader.api("PUT", "/key/ballast", chance.randbytes(1 << 15).hex().encode())
            for node in self.cluster.nodes:
                node.request("GET", "/history/ballast?level=stale&limit=1")
            return all(node.api("GET", "/status")["raft"]["first_log_index"] > index + 20
                       for node in self.cluster.nodes)
        wait(write)

    def test_a_removal_shows_that_a_new_node_still_copies_the_history(self) -> None:
        self.push_out_logs()
        self.cluster.add("new", self.may_join, f"--join={self.entry.address}",
                         "--transfer-bytes-per-second-max=1")
        new = self.cluster.nodes.pop()
        self.addCleanup(new.kill)
        self.addCleanup(self.api, "DELETE", "/members/new")
        self.open("rules")
        self.see("Needs attention", ".bar")
        self.go("cluster")
        self.see_the_only_finding("history_incomplete", "main")
        self.assertEqual(self.texts(".bar .state"), ["Needs attention"])
        self.open_removal(self.other)
        self.see_the_only_finding("history_incomplete", "dialog")
        self.keep("cluster-objection")
        self.click("Cancel", "dialog")
        self.open_removal(new)
        self.assertEqual(self.texts("dialog .findings"), [])

    def test_a_member_that_restarts_empty_has_lost_its_data(self) -> None:
        node, kept = self.other, self.folder / "kept"
        node.kill()
        node.data.rename(kept)
        self.addCleanup(kept.rename, node.data)
        self.addCleanup(shutil.rmtree, node.data)
        self.cluster.stage.start(node.name, *node.command, self.may_join, f"--join={self.entry.address}")
        self.addCleanup(node.kill)
        self.open("cluster")
        self.see(f"{node.name}: it runs, but has no data Run: tierkv members replace {node.name}",
                 ".findings")
        self.keep("cluster-lost-data")
        self.assertEqual([(each["member"], each["code"]) for each in self.command_line_findings()],
                         [(node.name, "lost_data")])

    def test_a_killed_leader_lacks_only_the_entries_since_the_election(self) -> None:
        old = self.cluster.leader()
        for _ in range(100):
            old.api("PUT", "/key/counter", b"1")
        old.kill()
        leader = self.cluster.leader()
        before = leader.api("GET", "/status")["raft"]["last_log_index"]
        for _ in range(20):
            leader.api("PUT", "/key/counter", b"2")
        self.open("cluster")
        self.see("At least", card(old))
        lag = int(self.texts(f"{card(old)} .progress b")[0].split()[2])
        written = leader.api("GET", "/status")["raft"]["last_log_index"] - before
        self.assertIn(lag, range(20, written + 50))

    def test_the_header_agrees_with_the_cluster_screen_at_every_moment(self) -> None:
        self.open("cluster")
        self.see(HEALTHY, "h1")
        self.browser.evaluate("""{
            window.pairs = new Set();
            const note = () => pairs.add(['.bar .state', '.node-groups .row .muted']
                .map(selector => document.querySelector(selector)?.textContent.trim().slice(0, 6)).join());
            new MutationObserver(note)
                .observe(document.body, {subtree: true, childList: true, characterData: true}); }""")
        self.other.kill()
        self.see("2 of 3 nodes up", ".bar")
        self.other.start()
        self.see("3 of 3 nodes up", ".bar")
        pairs = {tuple(pair.split(",")) for pair in self.browser.evaluate("[...pairs]")}
        self.assertEqual(pairs - {("Needs ", "3 of 3")}, {("2 of 3", "2 of 3"), ("3 of 3", "3 of 3")})

    def test_nothing_reassures_at_any_moment_without_a_leader(self) -> None:
        leader = self.cluster.leader()
        self.open("cluster")
        self.other.kill()
        self.see("Writes go on", "h1")
        self.browser.evaluate("""{
            window.reassuring = new Set();
            const note = () => document.querySelector('.banner')?.textContent.includes('knows no leader')
                && document.querySelectorAll('h1, .node .good, .node .strong')
                    .forEach(({textContent}) => reassuring.add(textContent));
            new MutationObserver(note)
                .observe(document.body, {subtree: true, childList: true, characterData: true}); }""")
        leader.kill()
        self.see("knows no leader", ".banner")
        self.see("no leader answers", ".findings")
        self.assertEqual(self.browser.evaluate("[...reassuring]"), ["Writes are not safe"])

    def test_many_clients_share_one_survey_of_a_silent_member(self) -> None:
        """A survey for each client would exceed the limit of 64 open questions to a member."""
        process = self.cluster.stage.processes[self.other.name]
        process.send_signal(signal.SIGSTOP)
        self.addCleanup(process.send_signal, signal.SIGCONT)
        wait(lambda: bool(self.api("GET", "/status/health")["findings"]))
        # This takes 2 s, in which the kept report expires.
        self.assertEqual(self.entry.request("GET", f"/status?node={self.other.name}")[0], 503)
        with ThreadPoolExecutor(100) as clients:
            requests = [clients.submit(self.api, "GET", "/status/health") for _ in range(100)]
        for report in (request.result() for request in requests):
            self.assertIn((self.other.name, "unreachable"),
                          [(each["member"], each["code"]) for each in report["findings"]])


if __name__ == "__main__":
    main()
