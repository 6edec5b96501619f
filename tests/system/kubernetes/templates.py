"""By `helm template` alone: wrong values are refused, and right ones reach their objects."""
from typing import Any

import yaml  # type: ignore[import]

from harness import expect
from cluster import Cluster
from release import CHART

REFUSALS = {
    "replicas=1": "3, 5 or 7", "replicas=4": "3, 5 or 7", "replica=5": "'replica' not allowed",
    "observers=26": "/observers", "backup.schedule=@daily": "needs backup.volume",
    "restore.file=a": "needs restore.volume", "tls.nodeSecret=a": "set both",
    r"podLabels.app\.kubernetes\.io/name=a": "selects its pods", "extraVolumes[0].name=data": "own volume",
    "settings.force_new_cluster=true": "force_new_cluster is not allowed",
    "extraEnv[0].name=TIERKV_FORCE_NEW_CLUSTER": "TIERKV_FORCE_NEW_CLUSTER is not allowed",
    "settings.leader_priority=1": "set leaderPriorities",
    "leaderPriorities={1},settings.config=/a": "move your",
    "recover.pod=kv-3": "first three pods",
    "recover.pod=kv-0,restore.file=a,restore.volume.nfs.path=/": "only one of"}


def render(cluster: Cluster, **values: Any) -> dict[tuple[str, str], Any]:
    """The objects, by kind and name."""
    text = cluster.run("helm", "template", "kv", CHART, "--values", cluster.write("rendered.json", values))
    return {(each["kind"], each["metadata"]["name"]): each for each in yaml.safe_load_all(text) if each}


def wrong_values_are_refused(cluster: Cluster) -> None:
    cluster.run("helm", "lint", "--strict", "--kube-version=1.30.0", "--set=serviceMonitor.enabled=true",
                CHART)
    for value, cause in REFUSALS.items():
        result = cluster.attempt("helm", "template", "kv", CHART, "--set", value)
        expect(f"{value}: {result.stderr}", (result.returncode, cause in result.stderr), (1, True))
    cluster.say("wrong values are refused")


def the_usual_values_reach_their_objects(cluster: Cluster) -> None:
    volume, mount = {"name": "audit", "emptyDir": {}}, {"name": "audit", "mountPath": "/audit"}
    objects = render(cluster, **{
        "commonLabels": {"team": "a"}, "commonAnnotations": {"owner": "b"}, "podLabels": {"net": "c"},
        "serviceAccount": {"create": True}, "extraVolumes": [volume], "extraVolumeMounts": [mount],
        "settings": {"keep_warm": ["a,b/", "c/"]}, "serviceMonitor": {"enabled": True},
        "backup": {"schedule": "@daily", "volume": {"emptyDir": {}}}})
    nodes = objects["StatefulSet", "kv"]
    pods = [each["spec"]["template"] for each in (
        nodes, objects["Job", "kv-admin"], objects["CronJob", "kv-backup"]["spec"]["jobTemplate"],
        objects["Job", "kv-preflight"])]
    for data in (each["metadata"] for each in (*objects.values(), *pods)):
        expect(str(data), (data["labels"]["team"], data["annotations"]["owner"]), ("a", "b"))
    expect("labels of jobs", [pod["metadata"]["labels"] for pod in pods[1:]], 3 * [{"team": "a", "net": "c"}])
    expect("labels beyond the selector",
           pods[0]["metadata"]["labels"].keys() - nodes["spec"]["selector"]["matchLabels"], {"team", "net"})
    expect("accounts", [pod["spec"].get("serviceAccountName") for pod in pods], ["kv", "kv", "kv", None])
    expect("the account is made", ("ServiceAccount", "kv") in objects, True)
    node = pods[0]["spec"]["containers"][0]
    expect("the volume", (pods[0]["spec"]["volumes"][-1], node["volumeMounts"][-1]), (volume, mount))
    expect("the prefixes", node["args"], ["--keep-warm=a%2Cb/,c/"])


def the_check_of_the_settings_mounts_only_the_placement_library(cluster: Cluster) -> None:
    volumes = [{"name": name, "configMap": {"name": name}} for name in ("pol", "policy")]
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in ("pol", "policy")]
    objects = render(cluster, extraVolumes=volumes, extraVolumeMounts=mounts, tls={"enabled": False},
                     settings={"placement": "/policy/mine.so"})
    pod = objects["Job", "kv-preflight"]["spec"]["template"]["spec"]
    expect("the volumes", (pod["volumes"], pod["containers"][0]["volumeMounts"]), (volumes[1:], mounts[1:]))


def the_pods_take_variables_containers_and_constraints(cluster: Cluster) -> None:
    variable, first = {"name": "https_proxy", "value": "http://proxy:3128"}, {"name": "first", "image": "a"}
    spread = {"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule"}
    selected = spread | {"labelSelector": {"matchLabels": {"team": "a"}}}
    objects = render(cluster, observers=1, extraEnv=[variable], initContainers=[first],
                     topologySpreadConstraints=[spread, selected])
    for nodes in (objects["StatefulSet", name]["spec"] for name in ("kv", "kv-observer")):
        pod = nodes["template"]["spec"]
        expect("the variable", variable in pod["containers"][0]["env"], True)
        expect("the first container", pod["initContainers"], [first])
        expect("the constraints", pod["topologySpreadConstraints"],
               [spread | {"labelSelector": nodes["selector"]}, selected])


def each_voter_needs_a_machine_of_its_own(cluster: Cluster) -> None:
    def required(name: str, **values: Any) -> list[str]:
        pod = render(cluster, observers=1, **values)["StatefulSet", name]["spec"]["template"]["spec"]
        terms = pod["affinity"]["podAntiAffinity"].get("requiredDuringSchedulingIgnoredDuringExecution", [])
        return [term["topologyKey"] for term in terms]

    expect("voters", required("kv"), ["kubernetes.io/hostname"])
    expect("beside another affinity", required("kv", affinity={"nodeAffinity": {}}),
           ["kubernetes.io/hostname"])
    expect("observers", required("kv-observer"), [])
    expect("a test cluster", required("kv", shareMachines=True), [])


def each_pod_can_have_one_volume(cluster: Cluster) -> None:
    for cold, wanted in (({}, {"data", "cold"}), ({"enabled": None}, {"data", "cold"}),
                         ({"enabled": False}, {"data"}), (None, {"data"})):
        nodes = render(cluster, storage={"cold": cold})["StatefulSet", "kv"]["spec"]
        node = nodes["template"]["spec"]["containers"][0]
        expect("claims", {claim["metadata"]["name"] for claim in nodes["volumeClaimTemplates"]}, wanted)
        expect("mounts", {mount["name"] for mount in node["volumeMounts"]} - {"node", "admin"}, wanted)
        expect("cold-dir", "TIERKV_COLD_DIR" in str(node["env"]), "cold" in wanted)


def each_voter_has_its_own_priority(cluster: Cluster) -> None:
    def checksum(objects: dict[tuple[str, str], Any]) -> str:
        return str(objects["StatefulSet", "kv"]["metadata"]["annotations"]["checksum/pod"])

    objects = render(cluster, observers=1, leaderPriorities=[0, 2])
    files = objects["ConfigMap", "kv-priorities"]["data"]
    expect("the files", [files[f"kv-{pod}.yaml"] for pod in (0, 1, 6)],
           ["leader-priority: 0", "leader-priority: 2", "leader-priority: 0"])
    expect("observers read none", "priorities" in str(objects["StatefulSet", "kv-observer"]), False)
    changed = render(cluster, observers=1, leaderPriorities=[2, 0])
    expect("a change restarts the voters", checksum(changed) != checksum(objects), True)


def a_recovery_runs_one_pod(cluster: Cluster) -> None:
    objects = render(cluster, replicas=5, observers=2, recover={"pod": "kv-1"})
    [nodes] = [each["spec"] for (kind, _), each in objects.items() if kind == "StatefulSet"]
    expect("the pods", (nodes["replicas"], nodes["ordinals"]), (1, {"start": 1}))
    expect("the setting without a recovery", "FORCE_NEW_CLUSTER" in str(render(cluster)), False)


def run(cluster: Cluster) -> None:
    wrong_values_are_refused(cluster)
    the_usual_values_reach_their_objects(cluster)
    the_check_of_the_settings_mounts_only_the_placement_library(cluster)
    the_pods_take_variables_containers_and_constraints(cluster)
    each_voter_needs_a_machine_of_its_own(cluster)
    each_pod_can_have_one_volume(cluster)
    each_voter_has_its_own_priority(cluster)
    a_recovery_runs_one_pod(cluster)
    cluster.say("right values reach their objects")
