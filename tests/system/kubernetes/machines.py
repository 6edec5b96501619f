"""A release on three machines, which crash and are drained. A client writes all the time."""
import os

from harness import expect
from cluster import Cluster
from machine import HAS_LIMITS
from release import Release
from writer import Writer

LIMIT_MIB = 256
LOAD_MIB = 400


class Machines:
    def __init__(self, cluster: Cluster) -> None:
        cluster.grow(3)
        self.cluster = cluster
        self.release = Release(cluster, "machines")
        self.release.deploy(shareMachines=False, resources={"limits": {"memory": f"{LIMIT_MIB}Mi"},
                                                            "requests": {"memory": f"{LIMIT_MIB}Mi"}})
        self.writer = Writer(self.release)
        self.writer.check("installation on three machines")

    def crash(self) -> None:
        release = self.release
        machine, before = release.machine_of("kv-0"), release.pods()
        machine.crash()
        self.cluster.wait("kv-0 is not ready", lambda: not release.is_ready("kv-0"))
        release.refuses("2 of 3 voters work", "kv-0: it does not answer", "--set preflight.cluster=false",
                        settings={"log-format": "json"})
        release.helm("upgrade", service={"labels": {"restarts": "nothing"}})
        expect("the pods", release.pods(), before)
        self.cluster.say("an upgrade that restarts no pod passes")
        machine.boot()
        self.cluster.grow(3)
        release.settle()
        self.writer.check("crash and reboot of a machine", was_down=True)

    def drain(self) -> None:
        release = self.release
        first, second = release.machine_of("kv-1").name, release.machine_of("kv-2").name
        release.kubectl("drain", first)
        refusal = self.cluster.attempt("kubectl", "drain", second, "--timeout=3s").stderr
        expect(f"the second drain: {refusal}", "disruption budget" in refusal, True)
        release.kubectl("uncordon", first, second)
        release.settle()
        self.writer.check("drain")

    def outgrow_the_memory(self) -> None:
        release, before = self.release, self.release.pods()
        limit = self.cluster.run("cat", "/sys/fs/cgroup/memory/k8s.io/"
                                 f"{before['kv-0'].removeprefix('containerd://')}/memory.limit_in_bytes")
        expect("the kernel's limit", int(limit), LIMIT_MIB << 20)
        for number in range(2 * LOAD_MIB):
            value = os.urandom(1 << 18).hex().encode()
            self.cluster.wait("a large write",
                              lambda: release.request("kv", "PUT", f"/key/large/{number}", value))
        expect("the pods", release.pods(), before)
        self.writer.check(f"{LOAD_MIB} MiB of values in pods of {LIMIT_MIB} MiB", was_down=True)


def run(cluster: Cluster) -> None:
    machines = Machines(cluster)
    machines.crash()
    machines.drain()
    if HAS_LIMITS:
        machines.outgrow_the_memory()
    else:
        cluster.say("skipped: memory limits need control groups of version 1")
    machines.writer.stopping.set()
    machines.release.remove()
