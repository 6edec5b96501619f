"""See tests/monitoring. The cluster "main" has three nodes and fails; "other" has one and stays healthy.

Prometheus gets the shipped files with other targets, shorter intervals, and one short "for" in all rules.
So an alert about a symptom fires as early as the alert about its cause.
"""
import json
import math
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

SHIPPED = Path(__file__).resolve().parents[2] / "deploy/monitoring"
RULES = (SHIPPED / "rules.yaml").read_text()
CLUSTERS = {"main": ["a", "b", "c"], "other": ["z"]}
VARIABLES = {"cluster": "main", "namespace": "", "service": "", "instance": ".*", "__rate_interval": "5m"}
# These alerts may be true of the machine that runs the test.
OF_THE_MACHINE = "TierKV(DiskLow|FsyncSlow|WritesSlow)"
WAIT_SECONDS = 60
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def http(address: str, path: str, value: bytes | None = None) -> bytes:
    request = urllib.request.Request(f"http://{address}{path}", value, {"tierkv-forward": "yes"},
                                     method="GET" if value is None else "PUT")
    with DIRECT.open(request, timeout=WAIT_SECONDS) as response:
        return bytes(response.read())


def expect(what: str, observe: Callable[[], object], wanted: object) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while time.monotonic() < deadline:
        try:
            seen = observe()
        except OSError as error:
            seen = error
        if seen == wanted:
            print("ok  ", what)
            return
        time.sleep(0.2)
    raise AssertionError(f"{what}: {seen!r} instead of {wanted!r}")


class Stage:
    """The processes, their ports and their folder. All end with the stack."""

    def __init__(self, stack: ExitStack, server: str) -> None:
        self.stack, self.server = stack, server
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="tierkv-monitoring-")))
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.prometheus = self.reserve()
        self.http, self.raft, self.metrics = (
            {node: self.reserve() for nodes in CLUSTERS.values() for node in nodes} for _ in range(3))

    def reserve(self) -> str:
        """The socket stays bound, so that the port is ours even while its server is dead."""
        holder = self.stack.enter_context(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{holder.getsockname()[1]}"

    def start(self, name: str, *command: str) -> None:
        with open(self.folder / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(command, cwd=self.folder, stdout=log, stderr=log)
        self.stack.callback(self.kill, name)

    def kill(self, name: str) -> None:
        self.processes[name].kill()
        self.processes[name].wait()

    def start_cluster(self, cluster: str) -> None:
        nodes = CLUSTERS[cluster]
        for node in nodes:
            self.start(node, self.server, f"--node-id={node}", f"--data-dir={node}", "--election-timeout=2s",
                       f"--http-listen={self.http[node]}", f"--raft-listen={self.raft[node]}",
                       f"--metrics-listen={self.metrics[node]}", "--memory-bytes=256MiB", "--hot-bytes=4MiB",
                       "--warm-bytes=4MiB", "--flush-bytes=512KiB",
                       *([f"--join={self.http[nodes[0]]}"] if node != nodes[0] else []))
        expect(f"{cluster} is ready", lambda: {http(self.metrics[n], "/readyz") for n in nodes}, {b"ok\n"})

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
        self.start("prometheus", "prometheus", "--config.file=prometheus.yaml", "--storage.tsdb.path=tsdb",
                   f"--web.listen-address={self.prometheus}")

    def api(self, path: str, **parameters: str) -> Any:
        query = urllib.parse.urlencode(parameters)
        return json.loads(http(self.prometheus, f"/api/v1/{path}?{query}"))["data"]

    def query(self, expression: str) -> list[dict[str, str]]:
        """The labels of the series that have a number. Fills in the dashboard's variables."""
        result = self.api("query", query=re.sub(r"\$(\w+)", lambda name: VARIABLES[name[1]], expression))
        return [series["metric"] for series in result["result"] if math.isfinite(float(series["value"][1]))]

    def expect_alerts(self, what: str, *wanted: str) -> None:
        def alerts() -> list[str]:
            return [" ".join(filter(None, map(labels.get, ("alertstate", "alertname", "cluster", "member"))))
                    for labels in self.query(f'ALERTS{{alertname!~"{OF_THE_MACHINE}"}}')]

        expect(what, alerts, [f"firing {alert}" for alert in wanted])
        broken = [rule for group in self.api("rules")["groups"] for rule in group["rules"]
                  if rule["health"] == "err"]
        assert not broken, broken


def check_metrics(stage: Stage) -> None:
    expect("all nodes are scraped", lambda: len(stage.query("up == 1")), len(stage.metrics))
    for address in stage.metrics.values():
        subprocess.run(["promtool", "check", "metrics"], input=http(address, "/metrics"), check=True)
    selectors = set(re.findall(r"\w+\{job=.*?\}", RULES))
    expect("the rules select existing series, but for TLS and observers",
           lambda: {selector for selector in selectors if not stage.query(selector)},
           {'tierkv_tls_expiry_timestamp_seconds{job="tierkv"}', 'tierkv_tls_revoked{job="tierkv"}',
            'tierkv_peer_up{job="tierkv", role="observer"}'})


def check_dashboard(stage: Stage) -> None:
    keys = [f"/key/{i}" for i in range(400)]
    for key in keys:
        http(stage.http["a"], key, os.urandom(32 * 1024))
    expect("values reach the cold tier", lambda: len(stage.query("tierkv_tiers_cold_keys > 0")), 3)
    for key in keys + keys[:1] * 50:
        http(stage.http["a"], key + "?level=consistent")

    def has_data(target: dict[str, str]) -> bool:
        result = stage.query(target["expr"])
        legend = set(re.findall(r"{{(\w+)}}", target["legendFormat"]))
        assert target["expr"].count("{job=") == target["expr"].count('cluster="$cluster"') > 0, target
        return bool(result) and all(legend <= labels.keys() for labels in result)

    dashboard = json.loads((SHIPPED / "dashboard.json").read_text())
    targets = [target for panel in dashboard["panels"] for target in panel.get("targets", [])]
    expect(f"all {len(targets)} queries of the dashboard return data",
           lambda: [target["expr"] for target in targets if not has_data(target)], [])
    menus = [menu for variable in dashboard["templating"]["list"]
             for menu in re.findall(r"label_values\((.*), (\w+)\)", variable["query"])]
    expect("its menus offer both clusters, and the nodes of one",
           lambda: {name: {labels.get(name) for labels in stage.query(series)} for series, name in menus},
           {"cluster": set(CLUSTERS), "namespace": {None}, "service": {None},
            "instance": {stage.metrics[node] for node in CLUSTERS["main"]}})


def check_alerts(stage: Stage) -> None:
    stage.expect_alerts("healthy clusters raise no alert")
    stage.kill("a")  # As a rule it leads, so its successor has to miss it
    stage.expect_alerts("a dead voter raises one", "TierKVVoterDown main a")
    stage.kill("b")
    stage.expect_alerts("a lost quorum raises one", "TierKVQuorumLost main")
    stage.kill("c")
    stage.expect_alerts("a dead cluster raises one", "TierKVDown main")
    stage.start_cluster("main")
    stage.expect_alerts("the alert ends when the nodes return")
    stage.discover("other")
    stage.expect_alerts("a cluster whose targets vanish raises one", "TierKVDown main")


def main() -> None:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with ExitStack() as stack:
        stage = Stage(stack, sys.argv[1])
        try:
            stage.start_prometheus()
            for cluster in CLUSTERS:
                stage.start_cluster(cluster)
            check_metrics(stage)
            check_dashboard(stage)
            check_alerts(stage)
        except Exception:
            for log in sorted(stage.folder.glob("*.log")):
                print(log.name, *log.read_text().splitlines()[-5:], sep="\n    ")
            raise


if __name__ == "__main__":
    main()
