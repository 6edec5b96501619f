"""One Nomad agent, server and client, with a job: a web server that has two checks and a template."""
import sys
from typing import Any

from harness import HOST, Stage, ask, expect
from store import HTTP_PORTS, Store

PORT = 4646
# The first node is Nomad's Consul. The test asks the last one.
CONSUL = HTTP_PORTS[2]

AGENT = """
data_dir = "%(folder)s/nomad"
bind_addr = "%(host)s"
disable_update_check = true
advertise {
  http = "%(host)s"
  rpc  = "%(host)s"
  serf = "%(host)s"
}
server {
  enabled          = true
  bootstrap_expect = 1
}
client {
  enabled           = true
  network_interface = "lo"
  cpu_total_compute = 2000
  options = {
    "driver.allowlist"     = "raw_exec"
    "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean"
  }
}
plugin "raw_exec" {
  config { enabled = true }
}
consul { address = "%(host)s:%(consul)d" }
"""

JOB = """
job "web" {
  group "web" {
    network {
      port "http" {}
    }
    update { min_healthy_time = "2s" }
    service {
      name = "web"
      port = "http"
      check {
        name     = "page"
        type     = "http"
        path     = "/healthy"
        interval = "1s"
        timeout  = "10s"
      }
      check {
        name     = "port"
        type     = "tcp"
        interval = "1s"
        timeout  = "10s"
      }
    }
    task "web" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "cd local && touch healthy && exec %(python)s -m http.server -b %(host)s $0",
                   "${NOMAD_PORT_http}"]
      }
      template {
        destination = "local/greeting"
        data        = "{{ key \\"web/greeting\\" }}"
        change_mode = "noop"
      }
    }
  }
}
"""


def checks(service: str) -> list[Any]:
    return sorted(ask(CONSUL, "GET", f"/v1/health/checks/{service}"), key=lambda check: str(check["Name"]))


def expect_checks(stage: Stage, service: str, *statuses: str) -> None:
    stage.wait(f"the checks of {service} are {statuses}",
               lambda: tuple(check["Status"] for check in checks(service)) == statuses)


def greet(stage: Stage, text: bytes) -> None:
    """Finds the job by the catalog."""
    def pages() -> list[bytes]:
        return [ask(entry["Service"]["Port"], "GET", "/greeting")
                for entry in ask(CONSUL, "GET", "/v1/health/service/web?passing")]

    stage.wait("the key is written", lambda: ask(CONSUL, "PUT", "/v1/kv/web/greeting", text))
    stage.wait("the template follows its key", lambda: pages() == [text])
    stage.say(f"the job serves {text.decode()!r}")


def fail_and_recover(stage: Stage) -> None:
    (page,) = stage.folder.glob("nomad/alloc/*/web/local/healthy")
    away = page.rename(page.with_name("away"))
    expect_checks(stage, "web", "critical", "passing")
    away.rename(page)
    expect_checks(stage, "web", "passing", "passing")
    stage.say("the HTTP check follows the job's health")


def run(stage: Stage, cluster: Store) -> None:
    values = {"folder": stage.folder, "host": HOST, "consul": HTTP_PORTS[0], "python": sys.executable}
    # Nomad would leave its control groups on the host. So it sees none, and is not root.
    stage.start("nomad", "unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /sys/fs/cgroup && exec "$@"',
                "sh", "unshare", "--map-user=1", "--map-group=1",
                "nomad", "agent", f"-config={stage.write('agent.hcl', AGENT % values)}")
    nodes = stage.wait("Nomad's client is ready",
                       lambda: [node for node in ask(PORT, "GET", "/v1/nodes") if node["Status"] == "ready"])
    attributes = ask(PORT, "GET", f"/v1/node/{nodes[0]['ID']}")["Attributes"]
    expect("Consul's data centre", attributes.get("consul.datacenter"), "dc1")
    ask(CONSUL, "PUT", "/v1/kv/web/greeting", b"first")
    stage.run("nomad", "job", "run", "-detach", stage.write("web.hcl", JOB % values))
    stage.wait("the deployment succeeds",
               lambda: (ask(PORT, "GET", "/v1/job/web/deployment") or {}).get("Status") == "successful")
    expect_checks(stage, "nomad", "passing", "passing", "passing")
    expect_checks(stage, "nomad-client", "passing")
    stage.say("the deployment succeeded, and Nomad's own checks pass")
    cluster.age()
    greet(stage, b"second")

    for number in (1, 2):
        before = [check["ModifyIndex"] for check in checks("web")]
        cluster.kill_leader().start()
        greet(stage, b"after failover %d" % number)
        expect("indexes of the checks", [check["ModifyIndex"] for check in checks("web")], before)
        fail_and_recover(stage)

    cluster.backup()
    greet(stage, b"lost")
    cluster.restore()
    entry = stage.wait("the service is there", lambda: ask(CONSUL, "GET", "/v1/catalog/service/web"))[0]
    stage.wait("the template shows the backup",
               lambda: ask(entry["ServicePort"], "GET", "/greeting") == b"after failover 2")
    greet(stage, b"after the restore")
    fail_and_recover(stage)

    expect("allocations", len(ask(PORT, "GET", "/v1/job/web/allocations")), 1)
    stage.run("nomad", "job", "stop", "-detach", "web")
    stage.wait("the service is gone", lambda: ask(CONSUL, "GET", "/v1/catalog/service/web") == [])
    expect("complaints about Consul", [line for line in stage.log("nomad") if "upgrade Consul" in line
                                       or "unable to fingerprint consul" in line], [])
