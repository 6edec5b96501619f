"""Wrong values, and the two ways to run without the chart's own certificates."""
import json

from harness import expect
from machine import Machine
from release import CHART, Release

REFUSALS = {
    "replicas=1": "3, 5 or 7", "replicas=4": "3, 5 or 7", "replica=5": "'replica' not allowed",
    "observers=26": "/observers", "backup.schedule=@daily": "needs backup.volume",
    "restore.file=a": "needs restore.volume", "tls.nodeSecret=a": "set both",
    "settings.force_new_cluster=true": "force_new_cluster is not allowed"}


def wrong_values_are_refused(machine: Machine) -> None:
    machine.run("helm", "lint", "--strict", "--kube-version=1.30.0", "--set=serviceMonitor.enabled=true",
                CHART)
    for value, cause in REFUSALS.items():
        result = machine.attempt("helm", "template", "kv", CHART, "--set", value)
        expect(f"{value}: {result.stderr}", (result.returncode, cause in result.stderr), (1, True))
    machine.say("wrong values are refused")


def a_mistyped_setting_restarts_no_pod(release: Release) -> None:
    pods = release.pods()
    result = release.machine.attempt("helm", "upgrade", "kv", CHART, f"--namespace={release.name}",
                                     "--reuse-values", "--set", "settings.warm-byte=1GiB")
    expect(result.stderr, (result.returncode, "did you mean --warm-bytes" in result.stderr), (1, True))
    expect("the pods", release.pods(), pods)


def it_runs_without_tls(machine: Machine) -> None:
    release = Release(machine, "plain")
    release.deploy(tls={"enabled": False})
    machine.wait("anybody may write", lambda: machine.attempt(
        "curl", "-f", "-XPUT", "-d1", "http://kv.plain.svc.cluster.local:8091/key/a").returncode == 0)
    expect("the value", release.tierkv("get", "a"), "1")
    a_mistyped_setting_restarts_no_pod(release)
    release.remove()
    machine.say("it runs without TLS")


def it_runs_from_a_template_with_given_secrets(machine: Machine) -> None:
    def issue(name: str, *flags: str) -> None:
        machine.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}",
                    "-keyout", f"{name}.key", "-out", f"{name}.crt", *flags)

    release = Release(machine, "rendered")
    issue("ca")
    hosts = ["*.kv-nodes.rendered.svc.cluster.local", *(f"kv-{number}.node.tierkv" for number in range(3))]
    for name, names in (("nodes", hosts), ("root", ["root"])):
        issue(name, "-CA=ca.crt", "-CAkey=ca.key", "-addext=basicConstraints=CA:FALSE",
              "-addext=extendedKeyUsage=serverAuth,clientAuth",
              "-addext=subjectAltName=DNS:" + ",DNS:".join(names))
        release.kubectl("create", "secret", "generic", name,
                        f"--from-file=ca.crt,tls.crt={name}.crt,tls.key={name}.key")
    objects = release.helm("template", tls={"nodeSecret": "nodes", "adminSecret": "root"},
                           nodeSelector={"kubernetes.io/os": "linux"}, tolerations=[{"operator": "Exists"}])
    expect("a second rendering", release.helm("template"), objects)
    release.kubectl("apply", "--validate=strict", "--filename", machine.write("objects.yaml", objects))
    release.settle()
    machine.wait("rights are checked", lambda: json.loads(release.tierkv("auth", "--json"))["enabled"])
    release.remove()
    machine.say("it runs from a template, with given Secrets")


def run(machine: Machine) -> None:
    wrong_values_are_refused(machine)
    it_runs_without_tls(machine)
    it_runs_from_a_template_with_given_secrets(machine)
