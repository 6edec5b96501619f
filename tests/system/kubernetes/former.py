"""A release of the last version's chart and image upgrades to this one while a client writes."""
from harness import expect
from cluster import Cluster
from release import CHART, Release
from writer import Writer


def run(cluster: Cluster) -> None:
    def images() -> set[str]:
        return {release.ask("GET", f"pods/{pod}")["spec"]["containers"][0]["image"] for pod in release.pods()}

    def claims() -> str:
        return release.kubectl("get", "pvc", "--output=jsonpath={..metadata.uid}")

    [archive] = cluster.former.glob("*.oci.tar")
    former_image = cluster.images.add(str(archive))
    cluster.load_images()
    release = Release(cluster, "former")
    release.chart = str(cluster.former / "deploy/kubernetes")
    del release.values["shareMachines"]
    release.deploy()
    writer = Writer(release)
    writer.check(f"installation of {former_image}")
    expect("the images", images(), {former_image})
    before = claims(), release.secret("kv-node")

    release.chart = CHART
    release.values["shareMachines"] = True
    release.refuses("storage.cold.enabled must stay true", storage={"cold": {"enabled": False}})
    release.refuses("podServices must stay false", podServices=True)
    release.signal("kv-0", "STOP")
    release.refuses("2 of 3 voters work", "kv-0: it does not answer")
    release.signal("kv-0", "CONT")
    release.settle()
    writer.check("a refused upgrade", was_down=True)

    # With --reuse-values, the chart gets none of its new defaults.
    release.deploy("--reuse-values")
    expect("the images", images(), {cluster.image})
    expect("the claims and the certificate stay", (claims(), release.secret("kv-node")) == before, True)
    writer.check(f"upgrade to {cluster.image}")
    writer.stopping.set()
    release.remove()
