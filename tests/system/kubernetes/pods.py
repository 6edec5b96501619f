"""Types the commands of docs/guides/pods.md, with its files and Debian's blackbox exporter."""
import re
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import yaml  # type: ignore[import]

from cluster import Cluster, Namespace
from harness import ask, expect
from release import Release
from shell import Shell, blocks_of

PAGE = "docs/guides/pods.md"
EXPORTER = "registry.example/blackbox-exporter:1"
# The exporter waits for a greeting from its own port, where none comes.
SLOW_MODULE = "modules: {alive: {prober: tcp, timeout: 60s, tcp: {query_response: [{expect: hello}]}}}"


class Guide:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.shell = Shell(cluster, "false", "false")  # The guide's `tierkv` is a function
        self.shop = Namespace(cluster, "shop")
        self.files = {block.split()[1]: block for language in ("yaml", "dockerfile")
                      for block in blocks_of(PAGE, language=language)}
        for name, text in self.files.items():
            cluster.write(name, text)

    def type(self, *blocks: str) -> None:
        self.shell.type("".join(blocks).replace("-- tierkv ", "-- tierkv --timeout=60s "))

    def pods(self) -> dict[str, Any]:
        return {pod["metadata"]["name"]: pod for pod in self.shop.ask("GET", "pods")["items"]
                if "deletionTimestamp" not in pod["metadata"]}

    def get(self, pod: str, path: str) -> str:
        return str(ask(f"{self.pods()[pod]['status']['podIP']}:9115", "GET", path).decode())

    def metric(self, name: str) -> dict[str, float]:
        return {pod: float(re.findall(rf"(?m)^{name} (.*)", self.get(pod, "/metrics"))[0])
                for pod in self.pods()}

    def timeouts(self) -> list[str]:
        """The setting as each exporter has loaded it."""
        return [yaml.safe_load(self.get(pod, "/config"))["modules"]["alive"]["timeout"]
                for pod in self.pods()]

    def restarts(self) -> int:
        return sum(container["restartCount"] for pod in self.pods().values()
                   for kind in ("initContainerStatuses", "containerStatuses")
                   for container in pod["status"][kind])

    def reports(self) -> list[Any]:
        """What the pods report to their nodes."""
        lists = [self.store.request(f"{node}.kv-nodes", "GET", "/watchers?prefix=shop/")["watchers"]
                 for node in self.store.pods()]
        return [watcher["delivery"] for watchers in lists for watcher in watchers if "delivery" in watcher]

    def wait_for_health(self, health: str) -> None:
        self.cluster.wait(f"the health of all pods is {health}", lambda: self.pods().keys() <= {
            report["host"] for report in self.reports() if report.get("rollout", {}).get("health") == health})

    def apply(self, manifest: str) -> None:
        self.shop.kubectl("apply", "--filename", self.cluster.write("changed.yaml", manifest))
        self.shop.kubectl("rollout", "status", "deployment/prober")

    def install(self) -> None:
        """Each voter gets a machine of its own."""
        self.cluster.grow(3)
        self.cluster.images.pack(EXPORTER, self.cluster.debian / "bin/prometheus-blackbox-exporter",
                                 "/bin/blackbox_exporter")
        self.cluster.tag(self.cluster.image, self.cluster.image.replace("localhost", "registry.example"))
        self.store = Release(self.cluster, "store")
        self.store.deploy(shareMachines=False)
        self.cluster.say("the store runs on three machines")

    def prepare(self) -> None:
        issuer, trust, _ = blocks_of("docs/operating/sign-in.md", "Pods")
        self.type(*blocks_of(PAGE, "Prepare the namespace"), issuer, trust)
        refusal = self.cluster.attempt("kubectl", "--namespace=shop", "run", "plain", f"--image={EXPORTER}")
        expect(f"a plain pod: {refusal.stderr}", 'violates PodSecurity "restricted' in refusal.stderr, True)

    def start(self) -> None:
        self.type(*blocks_of(PAGE, "Start the pods"))
        expect("the loaded setting", self.timeouts(), 3 * ["2s"])
        expect("restarts", self.restarts(), 0)
        self.wait_for_health("passing")
        self.cluster.say("three pods start with their file")

    def roll_out(self) -> None:
        good, bad = blocks_of(PAGE, "Roll out a change")
        self.type(good)
        expect("the loaded setting", self.timeouts(), 3 * ["3s"])
        self.cluster.say("three pods follow a good change")

        before = self.metric("blackbox_exporter_config_last_reload_success_timestamp_seconds")
        self.type(bad)
        after = self.metric("blackbox_exporter_config_last_reload_success_timestamp_seconds")
        expect("pods that reloaded", len(after.items() - before.items()), 1)
        expect("the loaded setting", self.timeouts(), 3 * ["3s"])
        expect("restarts", self.restarts(), 0)
        self.cluster.say("a bad change stops at the first pod")

    def meet_a_slow_url(self) -> None:
        self.wait_for_health("passing")
        self.type(f"echo '{SLOW_MODULE}' | publish 2>&1 || echo stopped  # …no response within…stopped")
        self.cluster.wait("all pods have the old file", lambda: self.timeouts() == 3 * ["3s"])
        self.cluster.say("a slow health URL stops a rollout")

    def replace_the_chosen_pod(self) -> None:
        self.wait_for_health("passing")
        with ThreadPoolExecutor() as background:
            rollout = background.submit(self.shell.run, "tierkv put shop/prober/modules/alive/timeout 4s "
                                                        "--rollout 1,100% --bake 15s 2>&1")
            chosen = self.cluster.wait("a pod has the change", lambda: [
                pod for pod, timeout in zip(self.pods(), self.timeouts()) if timeout == "4s"])
            expect("chosen pods", len(chosen), 1)
            self.shop.ask("DELETE", f"pods/{chosen[0]}")
        status, output = rollout.result()
        expect(f"exit code and warning of {output}", (status, "warning" in output), (0, False))
        self.shop.kubectl("rollout", "status", "deployment/prober")
        self.cluster.wait("all pods have the change", lambda: self.timeouts() == 3 * ["4s"])
        self.cluster.say("a rollout outlasts the replacement of its first pod")

    def start_without_a_quorum(self) -> None:
        kept, *lost = self.cluster.machines
        old = self.pods().keys()
        self.shop.kubectl("cordon", *(machine.name for machine in lost))
        for machine in lost:
            machine.cut_off()
        [survivor] = [voter for voter in self.store.pods() if self.store.machine_of(voter) is kept]
        self.cluster.wait(f"{survivor} is not ready", lambda: not self.store.is_ready(survivor))
        self.shop.kubectl("scale", "deployment/prober", "--replicas=4")
        [new] = self.cluster.wait("a new pod", lambda: self.pods().keys() - old)
        self.cluster.wait(f"{new} is ready", lambda: self.shop.is_ready(new))
        expect("its setting", "timeout: 4s" in self.get(new, "/config"), True)
        log = self.shop.kubectl("logs", new, "--container=first")
        expect(f"the warning in {log}", "stale" in log, True)
        self.cluster.say("a new pod starts without a quorum")

        for machine in lost:
            machine.plug_in()
        self.shop.kubectl("uncordon", *(machine.name for machine in lost))
        self.store.settle()
        self.type("tierkv put shop/prober/modules/alive/timeout 1s")
        self.cluster.wait("all pods have the change", lambda: self.timeouts() == 4 * ["1s"])
        self.cluster.say("it follows again when the quorum returns")

    def mistype_port(self, path: str) -> None:
        self.apply(self.files["prober.yaml"].replace(f":9115{path}", f":9116{path}"))

    def meet_dead_urls(self) -> None:
        self.mistype_port("/probe")
        self.wait_for_health("failing")
        log = self.shop.kubectl("logs", min(self.pods()), "--container=follow")
        expect(f"the cause in {log}", "--health-url failed: cannot connect" in log, True)
        self.type("publish < blackbox.yml 2>&1 || echo refused  # …unhealthy…nothing was written…refused")
        self.cluster.say("a pod with a dead health URL takes no change")

        self.mistype_port("/-/reload")
        self.wait_for_health("passing")
        self.type("publish < blackbox.yml 2>&1 || echo stopped  # …--reload-url…cannot connect…stopped")
        self.cluster.say("a dead reload URL stops a rollout")

    def use_variables(self) -> None:
        """Go collects garbage when the heap has 4 MiB for each 100 of GOGC."""
        def collects_at(mebibytes: int) -> bool:
            [size] = self.metric("go_memstats_next_gc_bytes").values()
            return size >= mebibytes << 20

        image = "registry.example/prober:1"
        self.cluster.images.build(image, self.files["Dockerfile"])
        self.cluster.load_images()
        self.type(*blocks_of(PAGE, "Variables instead of a file"))
        deployment = yaml.safe_load(self.files["prober.yaml"])
        pod = deployment["spec"]["template"]["spec"]
        first, exporter = pod["initContainers"][0], pod["containers"][0]
        pod["containers"] = [exporter | {"image": image, "env": first["env"],
                                         "volumeMounts": first["volumeMounts"]}]
        deployment["spec"]["replicas"] = 1
        self.apply(yaml.safe_dump(deployment))
        expect("the application has its variable", (collects_at(40), collects_at(400)), (True, False))
        self.type("tierkv put shop/variables/GOGC 10000")
        self.cluster.wait("the application has the new variable", lambda: collects_at(400))
        expect("restarts", self.restarts(), 0)
        self.cluster.say("`tierkv exec` runs in the application's image")


def run(cluster: Cluster) -> None:
    guide = Guide(cluster)
    try:
        guide.install()
        guide.prepare()
        guide.start()
        guide.roll_out()
        guide.meet_a_slow_url()
        guide.replace_the_chosen_pod()
        guide.start_without_a_quorum()
        guide.meet_dead_urls()
        guide.use_variables()
    finally:
        guide.shell.end()
    guide.shop.remove()
    guide.store.remove()
