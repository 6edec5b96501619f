"""The two ways to run without the chart's own certificates."""
import json

from harness import expect
from cluster import Cluster
from release import Release


def it_runs_without_tls(cluster: Cluster) -> None:
    release = Release(cluster, "plain")
    release.deploy(tls={"enabled": False}, podServices=True, leaderPriorities=[0, 0, 1])
    cluster.wait("anybody may write", lambda: cluster.attempt(
        "curl", "-f", "-XPUT", "-d1", "http://kv.plain.svc.cluster.local:8091/key/a").returncode == 0)
    expect("the value", release.tierkv("get", "a"), "1")
    release.refuses("did you mean --warm-bytes", settings={"warm-byte": "1GiB"})
    release.refuses("tls.enabled must stay false", tls={"enabled": True})
    release.refuses("podServices must stay true", podServices=False)
    members = release.tierkv("members", "--json")
    expect(f"the Raft address in {members}", "kv-0.plain.svc.cluster.local:8089" in members, True)
    cluster.wait("the preferred pod leads", lambda: any(
        member["id"] == "kv-2" and member["leader"]
        for member in json.loads(release.tierkv("members", "--json"))["members"]))
    release.remove()
    cluster.say("it runs without TLS, with a Service for each voter, and with a preferred leader")


def preflight(release: Release, *flags: str) -> tuple[str, str]:
    """Runs the job as Argo CD does, and returns its outcome and its log."""
    job = release.helm("template", "--show-only=templates/preflight.yaml", *flags)
    release.kubectl("delete", "job", "kv-preflight", "--ignore-not-found", "--cascade=foreground")
    release.kubectl("create", "--filename", release.cluster.write("job.yaml", job))
    [outcome] = release.cluster.wait("the job ends", lambda: {"Complete", "Failed"} & set(release.kubectl(
        "get", "job", "kv-preflight", "--output=jsonpath={.status.conditions[*].type}").split()))
    return outcome, release.kubectl("logs", "job/kv-preflight", "--container=quorum")


def it_runs_from_a_template_with_given_secrets(cluster: Cluster) -> None:
    def issue(name: str, *flags: str) -> None:
        cluster.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}",
                    "-keyout", f"{name}.key", "-out", f"{name}.crt", *flags)

    release = Release(cluster, "rendered")
    release.values["tls"] = {"nodeSecret": "nodes", "adminSecret": "root"}
    expect("the job, before any Secret exists", preflight(release)[0], "Complete")
    release.kubectl("delete", "job", "kv-preflight")
    issue("ca")
    hosts = ["*.kv-nodes.rendered.svc.cluster.local", *(f"kv-{number}.node.tierkv" for number in range(3))]
    for name, names in (("nodes", hosts), ("root", ["root"])):
        issue(name, "-CA=ca.crt", "-CAkey=ca.key", "-addext=basicConstraints=CA:FALSE",
              "-addext=extendedKeyUsage=serverAuth,clientAuth",
              "-addext=subjectAltName=DNS:" + ",DNS:".join(names))
        release.kubectl("create", "secret", "generic", name,
                        f"--from-file=ca.crt,tls.crt={name}.crt,tls.key={name}.key")
    objects = release.helm("template", nodeSelector={"kubernetes.io/os": "linux"}, podServices=True,
                           tolerations=[{"operator": "Exists"}])
    expect("a second rendering", release.helm("template"), objects)
    release.kubectl("apply", "--validate=strict", "--filename", cluster.write("objects.yaml", objects))
    release.settle()
    cluster.wait("rights are checked", lambda: json.loads(release.tierkv("auth", "--json"))["enabled"])
    expect("the job, for a healthy cluster", preflight(release)[0], "Complete")
    outcome, log = preflight(release, "--set=tls.enabled=false")
    expect(f"the job, for a change of TLS: {log}", (outcome, "requires TLS" in log), ("Failed", True))
    release.remove()
    cluster.say("it runs from a template, with given Secrets")


def run(cluster: Cluster) -> None:
    it_runs_without_tls(cluster)
    it_runs_from_a_template_with_given_secrets(cluster)
