"""usage: proxy_test.py TIERKV TIERKVD

Three nodes advertise addresses that nobody can reach. tierkv has a token, and the address of one proxy.
The ways "nginx" and "haproxy" have the settings of docs/operating/proxy.md. The others keep to defaults,
but "bare" and "follower" drop headers.
"""
import json
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from harness import HOST, PATIENT, ROOT, ROOT_TOKEN, WAIT_S_MAX, Cluster, Stage, expect

NGINX = """
daemon off;
master_process off;
pid nginx.pid;
events {}
http {
    access_log off;
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    MANUAL
    server { listen @http1; location / { proxy_pass http://tierkv; } }
    server { listen @http2 http2; location / { proxy_pass http://tierkv; } }
    server {
        listen @bare;
        proxy_hide_header tierkv-term; proxy_hide_header tierkv-leader; proxy_hide_header cache-control;
        location / { proxy_pass http://tierkv; }
    }
    server { listen @forbidden; add_header Retry-After 3599 always; return 403; }
    server { listen @maintenance; add_header Retry-After 3599; return 200 '{"revision":1,"keys":[]}'; }
}
"""
HAPROXY = """
global
    nbthread 1
    maxconn 200
MANUAL
listen tcp
    bind @tcp
    option redispatch 1
    server node1 10.0.0.1:8091
    server node2 10.0.0.2:8091
    server node3 10.0.0.3:8091
listen follower
    mode http
    bind @follower
    http-response del-header tierkv- -m beg
    server node2 10.0.0.2:8091
listen failing
    mode http
    bind @failing
    tcp-request connection reject if { var(proc.failed) -m found }
    http-request set-var(proc.failed) bool(true) if { path /members }
    server node2 10.0.0.2:8091
listen hasty
    mode http
    bind @hasty
    option abortonclose
    log stderr format raw daemon
    option httplog
    http-request set-timeout server 1s if { path_beg /watch /lock }
    server node2 10.0.0.2:8091
"""
WAYS = ("nginx", "haproxy", "tcp", "http1", "http2", "bare", "follower")
TLS_WAYS = WAYS[:3]
# The exit code, the command, and a part of its output. WAY is a folder of keys.
BASICS = (
    (0, "put WAY/a 1", ""), (1, "put --if-revision 0 WAY/a 2", ""), (1, "get WAY/none", ""),
    (0, "role add WAY", ""), (0, "health", "3 of 3"), (0, "members --json", "matchIndex"),
    (0, "backup WAY.backup", ""), (0, "defragment --node node3", "node3"))
OTHERS = (
    (0, "import a.json --into WAY/", ""), (0, "diff a.json --into WAY/", ""), (0, "export WAY/", "WAY/a"),
    (0, "put WAY//b {}", ""), (0, "patch WAY//b '{\"c\":3}'", ""), (0, "edit WAY//b", ""),
    (0, "get WAY//b", "4"), (0, "check WAY//b a.json", ""), (0, "history WAY//b", ""), (0, "del WAY//b", ""),
    (0, "list WAY/", "WAY/a"), (0, "txn txn.json", ""), (0, "sync WAY/ WAY.folder", ""),
    (0, "render WAY/ --to WAY.json", ""), (0, "exec WAY/ -- printenv A", "1"), (0, "lock WAY true", ""),
    (0, "lease grant 1h", ""), (0, "status", "node"), (0, "tiers", ""), (0, "top", ""),
    (0, "user add WAY --role WAY --password-stdin", ""), (0, "user token WAY", ""), (0, "login WAY", ""),
    (0, "whoami", "root"), (0, "auth", ""), (0, "rule set WAY/ --keys 99", ""),
    (0, "issuer set WAY --url https://127.0.0.1:1/WAY --audience tierkv", ""),
    (0, "issuer list", "WAY"), (0, "issuer remove WAY", ""),
    (0, "backup --history WAY.history", ""), (0, "backup --check WAY.history", ""),
    (0, "erase --wait WAY//b", ""))


def port_of(address: str) -> tuple[str, int]:
    return HOST, int(address.split(":")[1])


def listens(address: str) -> bool:
    with socket.create_connection(port_of(address)):
        return True


class Site:
    def __init__(self, stage: Stage, program: str) -> None:
        self.stage, self.used = stage, {"certificates"}
        for action in "init", "node proxy":
            stage.run("tierkv", "certificates", *action.split(), "--folder=.")
        stage.write("proxy-with-key.pem", self.read("proxy.pem") + self.read("proxy.key"))
        self.cluster = Cluster(stage, program, *PATIENT, "--tls-certificate=proxy.pem", "--tls-key=proxy.key",
                               "--tls-authority=ca.pem", "--tls-clients=optional", "--tls-peers=off",
                               names=[])
        self.advertised = {f"node{i}": stage.free_address() for i in (1, 2, 3)}
        for name, address in self.advertised.items():
            self.cluster.add(name, f"--http-address={address}")
        self.cluster.add_root()
        self.addresses = {way: stage.free_address()
                          for way in (*WAYS, "hasty", "failing", "forbidden", "maintenance")}
        self.proxy_start("nginx", NGINX, "-e", "stderr", "-p", ".", "-c")
        self.proxy_start("haproxy", HAPROXY, "-db", "-f")
        for way, address in self.addresses.items():
            stage.wait(f"{way} listens", partial(listens, address))
        stage.environment |= {"TIERKV_TOKEN": ROOT_TOKEN, "TIERKV_AUTHORITY": "ca.pem",
                              "TIERKV_PASSWORD": "a-long-password", "EDITOR": "sed -i s/3/4/"}

    def read(self, name: str) -> str:
        return (self.stage.folder / name).read_text()

    def proxy_start(self, name: str, frame: str, *flags: str) -> None:
        manual = (ROOT / "docs/operating/proxy.md").read_text().split(f"```{name}\n")[1].split("```")[0]
        manual = re.sub(r"\b\d+s\b", f"{WAIT_S_MAX}s", manual).replace("/etc/tierkv", str(self.stage.folder))
        manual = manual.replace("*:443", f"@{name}")
        text = re.sub(r"@(\w+)", lambda way: self.addresses[way[1]], frame.replace("MANUAL", manual))
        text = re.sub(r"10\.0\.0\.(\d):8091", lambda i: self.cluster.nodes[int(i[1]) - 1].address, text)
        self.stage.start(name, str(ROOT / "build" / name / "usr/sbin" / name), *flags,
                         self.stage.write(f"{name}.conf", text))

    def command(self, way: str, line: str) -> list[str]:
        self.used.add(line.split()[0])
        return ["tierkv", "-e", f"{'https' if way in TLS_WAYS else 'http'}://{self.addresses[way]}",
                "-t", f"{WAIT_S_MAX // 2}s", *shlex.split(line.replace("WAY", way))]

    def run(self, way: str, code: int, line: str, part: str = "", text: str = "a-long-password") -> str:
        result = subprocess.run(self.command(way, line), cwd=self.stage.folder, env=self.stage.environment,
                                input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                text=True, timeout=WAIT_S_MAX)
        code = 1 if "% free" in result.stdout else code  # health warns if this machine's disk is short
        expect(f"{way}: {line}: {result.stdout}",
               (result.returncode, part.replace("WAY", way) in result.stdout), (code, True))
        return result.stdout

    def start(self, name: str, way: str, line: str) -> None:
        self.stage.start(name, *self.command(way, line))

    def await_text(self, file: str, pattern: str) -> None:
        self.stage.wait(f"{file} has {pattern}", lambda: re.search(pattern, self.read(file)))


def commands_work(site: Site) -> None:
    site.stage.write("a.json", {"a": "1"})
    site.stage.write("txn.json", {"then": [{"get": "a"}]})
    for way in WAYS:
        for step in BASICS:
            site.run(way, *step)
    for _ in range(3):  # A history of several pieces
        revision = site.cluster.nodes[0].api("PUT", "/key/large", os.urandom(600000))["revision"]
    for way in "nginx", "haproxy":
        for step in OTHERS:
            site.run(way, *step)
        site.run(way, 0, f"rollback large {revision - 1}")
        mistake = site.run(way, 0, "put mistake WAY").split()[-1]
        site.run(way, 0, f"revert {mistake}")
        site.stage.write(f"{way}.token", site.run(way, 0, "login WAY").split()[-1])
        site.run(way, 0, "logout --token-file WAY.token")
        site.run(way, 4, "whoami --token-file WAY.token")


def a_body_may_be_too_large_for_the_proxy(site: Site) -> None:
    site.run("http1", 4, "put large", "raise the proxy's limit", "x" * 3000000)


def a_firewall_may_drop_packets(site: Site) -> None:
    with ExitStack() as sockets:
        for address in site.advertised.values():  # A full backlog does so
            sockets.enter_context(socket.create_server(port_of(address), backlog=0))
            sockets.enter_context(socket.create_connection(port_of(address)))
        site.run("follower", 0, "put dropped 1")


def a_host_starts_from_its_cache(site: Site) -> None:
    line = "exec --cache cache nginx/ -- printenv A"
    site.run("nginx", 0, line)
    for way in "forbidden", "maintenance":
        site.run(way, 3, "get nginx/a", "no TierKV node")
        site.run(way, 0, line, "from the cache")
    site.stage.run("tierkv", "certificates", "init", "--folder=other")
    site.run("nginx", 0, f"--authority other/ca.pem {line}", "from the cache")
    site.run("nginx", 4, f"--token wrong {line}", "discarded the cache")


def a_host_that_stops_leaves_all_nodes(site: Site) -> None:
    def listed() -> list[int]:
        return [node.api("GET", "/watchers?prefix=leaver/")["total"] for node in site.cluster.nodes]

    def change() -> object:
        # Shifts the proxy's round robin, which could otherwise send each of the host's polls to one node
        site.run("http1", 0, "status")
        return site.cluster.nodes[0].api("PUT", "/key/leaver/a", os.urandom(8).hex().encode())

    change()
    for node in site.cluster.nodes:  # These polls would expire before those of the host
        node.api("GET", "/watch?prefix=elder/&wait=0ms")
    site.start("leaver", "http1", "render leaver/ --to leaver.json --follow")
    site.stage.wait("two nodes list the host", lambda: change() and listed().count(0) < 2)
    site.stage.processes["leaver"].terminate()
    site.stage.processes.pop("leaver").wait(WAIT_S_MAX)
    site.stage.wait("no node lists the host", lambda: not any(listed()))
    expect("elders", [node.api("GET", "/watchers?prefix=elder/")["total"] for node in site.cluster.nodes],
           [1, 1, 1])


def a_proxy_that_fails_proves_nothing(site: Site) -> None:
    expect("verdict", "of 3" in site.run("failing", 3, "-t 3s health", site.addresses["failing"]), False)


def waits_outlast_idle_timeouts_and_a_failover(site: Site) -> None:
    site.run("follower", 0, "members transfer node1")
    site.start("holder", "nginx", "lock --ttl 1h job")
    site.await_text("holder.log", "is locked")
    site.start("waiter", "hasty", "lock job")
    revision = json.loads(site.run("tcp", 0, "put --json app/a first"))["revision"]
    watchers = ("nginx", "haproxy", "hasty")
    for way in watchers:
        site.start(f"watch-{way}", way, f"watch app/a --after {revision}")
    site.start("host", "nginx", "render app/ --to app.json --follow --rollout --instance host")
    site.run("haproxy", 1, "lock --wait 2s job true")
    for path in "watch", "lock":
        site.await_text("haproxy.log", f" 504 .*/{path}")
    site.stage.wait("the host follows", lambda: any(
        node.api("GET", "/watchers?prefix=.rollout/")["total"] for node in site.cluster.nodes))
    site.run("haproxy", 0, "put app/a second --hosts host")
    site.await_text("app.json", "second")
    site.run("nginx", 0, "rollout promote --force app/")

    site.cluster.nodes[0].kill()
    for way in WAYS:
        site.run(way, 0, "put app/a after-WAY")
    for file in "app.json", *(f"watch-{way}.log" for way in watchers):
        site.await_text(file, f"after-{WAYS[-1]}")
    expect("writes", site.read("watch-nginx.log").count("after-"), len(WAYS))
    site.stage.processes["holder"].terminate()
    expect("status of the holder", site.stage.processes.pop("holder").wait(WAIT_S_MAX), 0)
    site.await_text("waiter.log", "is locked")
    site.run("nginx", 1, "health", "2 of 3")


def a_member_is_replaced(site: Site) -> None:
    node = site.cluster.nodes[0]
    site.run("follower", 3, "-t 1s members replace node1")
    site.run("follower", 0, "members", "node1")
    shutil.rmtree(node.data)
    leader = site.cluster.leader()
    site.stage.start(node.name, *node.command, f"--join={leader.address}",
                     f"--join-token-file={site.stage.write('token', ROOT_TOKEN)}")
    site.stage.wait("the node asks to join",
                    lambda: "lastReturnMs" in str(leader.api("GET", "/members")))
    for _ in site.cluster.nodes:
        site.run("tcp", 0, "user show root")
    site.run("tcp", 1, "health", "node1: it runs, but has no data")
    site.run("haproxy", 0, "members replace node1")


def main(client: str, program: str) -> None:
    with Stage("proxy", Path(client).resolve().parent) as stage:
        site = Site(stage, program)
        for story in (commands_work, a_body_may_be_too_large_for_the_proxy,
                      a_firewall_may_drop_packets, a_host_starts_from_its_cache,
                      a_host_that_stops_leaves_all_nodes, a_proxy_that_fails_proves_nothing,
                      waits_outlast_idle_timeouts_and_a_failover, a_member_is_replaced):
            story(site)
            stage.say(story.__name__)
        commands = re.findall(r"^  ([a-z]+) ", stage.run("tierkv", "--help"), re.MULTILINE)
        expect("commands without a test", set(commands) - site.used, set())


if __name__ == "__main__":
    main(*sys.argv[1:])
