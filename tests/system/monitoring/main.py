"""See `run`. The cluster "main" has three nodes and fails; "other" has one and stays healthy.

Prometheus gets the shipped files with other targets, shorter intervals, and one short "for" in all rules.
So an alert about a symptom fires as early as the alert about its cause.
"""
import json
import math
import os
import re
import signal
import subprocess
import sys
import urllib.parse
from collections.abc import Callable
from pathlib import Path
from typing import Any

from harness import ROOT, Cluster, Stage, ask

SHIPPED = ROOT / "deploy/monitoring"
RULES = (SHIPPED / "rules.yaml").read_text()
CLUSTERS = {"main": ["a", "b", "c"], "other": ["z"]}
VARIABLES = {"cluster": "main", "namespace": "", "service": "", "instance": ".*", "__rate_interval": "5m"}
# These alerts may be true of the machine that runs the test.
OF_THE_MACHINE = "TierKV(DiskLow|FsyncSlow|WritesSlow)"
FLAGS = ("--election-timeout=2s", "--memory-bytes=256MiB", "--hot-bytes=4MiB", "--warm-bytes=4MiB",
         "--flush-bytes=512KiB")
FORWARD = {"tierkv-forward": "yes"}
WAIT_S_MAX = 60


class Monitored(Stage):
    def start_clusters(self, server: str) -> None:
        clusters = {name: Cluster(self, server, *FLAGS, kinds=["metrics"], names=nodes)
                    for name, nodes in CLUSTERS.items()}
        self.main, self.other = clusters["main"], clusters["other"]
        self.metrics = {node.name: node.addresses["metrics"]
                        for cluster in clusters.values() for node in cluster.nodes}

    def expect(self, what: str, observe: Callable[[], object], wanted: object) -> None:
        def agrees() -> bool:
            seen[:] = [observe()]
            return seen == [wanted]

        seen: list[object] = []
        try:
            self.wait(what, agrees, WAIT_S_MAX)
        except AssertionError as error:
            error.add_note(f"{seen} instead of {[wanted]}")
            raise
        self.say(what)

    def discover(self, *clusters: str) -> None:
        groups = [{"targets": [self.metrics[node] for node in CLUSTERS[name]], "labels": {"cluster": name}}
                  for name in clusters]
        (self.folder / "targets.new").write_text(json.dumps(groups))
        (self.folder / "targets.new").replace(self.folder / "targets.json")

    def start_prometheus(self) -> None:
        head, _ = (SHIPPED / "prometheus.yaml").read_text().replace("15s", "1s").split("static_configs:")
        (self.folder / "prometheus.yaml").write_text(head + "file_sd_configs: [{files: [targets.json]}]\n")
        (self.folder / "rules.yaml").write_text(re.sub(r"for: \w+", "for: 2s", RULES))
        self.discover(*CLUSTERS)
        self.prometheus = self.free_address()
        self.start("prometheus", "prometheus", "--config.file=prometheus.yaml", "--storage.tsdb.path=tsdb",
                   f"--web.listen-address={self.prometheus}")

    def api(self, path: str, **parameters: str) -> Any:
        query = urllib.parse.urlencode(parameters)
        return ask(self.prometheus, "GET", f"/api/v1/{path}?{query}")["data"]

    def query(self, expression: str) -> list[dict[str, str]]:
        """The labels of the series that have a number. Fills in the dashboard's variables."""
        result = self.api("query", query=re.sub(r"\$(\w+)", lambda name: VARIABLES[name[1]], expression))
        return [series["metric"] for series in result["result"] if math.isfinite(float(series["value"][1]))]

    def expect_alerts(self, what: str, *wanted: str) -> None:
        def alerts() -> list[str]:
            return [" ".join(filter(None, map(labels.get, ("alertstate", "alertname", "cluster", "member"))))
                    for labels in self.query(f'ALERTS{{alertname!~"{OF_THE_MACHINE}"}}')]

        self.expect(what, alerts, [f"firing {alert}" for alert in wanted])
        broken = [rule for group in self.api("rules")["groups"] for rule in group["rules"]
                  if rule["health"] == "err"]
        assert not broken, broken


def check_metrics(stage: Monitored) -> None:
    stage.expect("all nodes are scraped", lambda: len(stage.query("up == 1")), len(stage.metrics))
    rule = {"prefix": "shop/", "bytes": 1000, "keys": 10, "write_bytes_per_second": 1000}
    ask(stage.main.nodes[0].address, "PUT", "/rules/a%22b", json.dumps(rule).encode(), FORWARD)
    stage.expect("each member shows the rule's usage", lambda: len(stage.query("tierkv_quota_used_ratio")), 3)
    for address in stage.metrics.values():
        assert ask(address, "GET", "/readyz") == b"ok\n"
        subprocess.run(["promtool", "check", "metrics"], input=ask(address, "GET", "/metrics"), check=True)
    selectors = set(re.findall(r"\w+\{job=.*?\}", RULES))
    stage.expect("the rules select existing series, but for TLS and observers",
                 lambda: {selector for selector in selectors if not stage.query(selector)},
                 {'tierkv_tls_expiry_timestamp_seconds{job="tierkv"}', 'tierkv_tls_revoked{job="tierkv"}',
                  'tierkv_peer_up{job="tierkv", role="observer"}'})


def check_dashboard(stage: Monitored) -> None:
    keys = [f"/key/{i}" for i in range(400)]
    for key in keys:
        ask(stage.main.nodes[0].address, "PUT", key, os.urandom(32 * 1024), FORWARD)
    stage.expect("values reach the cold tier", lambda: len(stage.query("tierkv_tiers_cold_keys > 0")), 3)
    for key in keys + keys[:1] * 50:
        ask(stage.main.nodes[0].address, "GET", key + "?raw&level=consistent", None, FORWARD)

    def has_data(target: dict[str, str]) -> bool:
        result = stage.query(target["expr"])
        legend = set(re.findall(r"{{(\w+)}}", target["legendFormat"]))
        assert target["expr"].count("{job=") == target["expr"].count('cluster="$cluster"') > 0, target
        return bool(result) and all(legend <= labels.keys() for labels in result)

    dashboard = json.loads((SHIPPED / "dashboard.json").read_text())
    targets = [target for panel in dashboard["panels"] for target in panel.get("targets", [])]
    stage.expect(f"all {len(targets)} queries of the dashboard return data",
                 lambda: [target["expr"] for target in targets if not has_data(target)], [])
    menus = [menu for variable in dashboard["templating"]["list"]
             for menu in re.findall(r"label_values\((.*), (\w+)\)", variable["query"])]
    stage.expect("its menus offer both clusters, and the nodes of one",
                 lambda: {name: {row.get(name) for row in stage.query(series)} for series, name in menus},
                 {"cluster": set(CLUSTERS), "namespace": {None}, "service": {None},
                  "instance": {stage.metrics[node] for node in CLUSTERS["main"]}})


def check_alerts(stage: Monitored) -> None:
    stage.expect_alerts("a cluster without any backup raises one",
                        "TierKVBackupMissing main", "TierKVBackupMissing other")
    for node in stage.main.nodes[0], stage.other.nodes[0]:
        ask(node.address, "GET", "/backup?level=stale")
    stage.expect_alerts("healthy clusters raise no alert")
    stage.kill("a")  # As a rule it leads, so its successor has to miss it
    stage.expect_alerts("a dead voter raises one", "TierKVVoterDown main a")
    stage.kill("b")
    stage.expect_alerts("a lost quorum raises one", "TierKVQuorumLost main")
    stage.kill("c")
    stage.expect_alerts("a dead cluster raises one", "TierKVDown main")
    stage.main.heal()
    stage.expect_alerts("the alert ends when the nodes return")
    stage.discover("other")
    stage.expect_alerts("a cluster whose targets vanish raises one", "TierKVDown main")


def main(server: str, programs: str) -> None:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with Monitored("monitoring", Path(programs)) as stage:
        stage.start_clusters(server)
        stage.start_prometheus()
        check_metrics(stage)
        check_dashboard(stage)
        check_alerts(stage)


if __name__ == "__main__":
    main(*sys.argv[1:])
