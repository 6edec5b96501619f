"""Does what docs/guides/app-config.md says, and runs its examples, while leaders are killed."""
import http.client
import json
import os
import re
import select
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import time
import unittest
from pathlib import Path

from harness import ROOT, ROOT_TOKEN, TIMES, WAIT_S_MAX, Cluster, Node, Refused, Stage, ask, wait

GUIDES = ROOT / "docs/guides"
UNITS = ROOT / "deploy/systemd/examples"
EXAMPLES = ("node config.mjs", "python3 config.py", "./config-go")
TIERKVD = sys.argv.pop(1)
# Runs each command of the page as the user whose job it is.
AS_USER = f"""#!/bin/sh
case " $* " in
*" render web/ hosts/"*) user=${{PWD##*/}}- ;;
*" render web/ "* | *" exec web/ "*) user=web1- ;;
*" rollout status "*) user=viewer- ;;
*" web/"*) user=CI- ;;
*) user= ;;
esac
TIERKV_TOKEN=${{user}}{ROOT_TOKEN} exec '{shutil.which("tierkv")}' "$@"
"""


def end(process: subprocess.Popen[str]) -> None:
    if process.returncode is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.communicate()


def relay_until_written(listener: socket.socket, node: Node) -> None:
    """Passes requests on to the node, and hangs up in place of the response to a write."""
    host, port = node.address.split(":")
    while True:
        with listener.accept()[0] as client, socket.create_connection((host, int(port))) as server:
            while data := (source := select.select([client, server], [], [], WAIT_S_MAX)[0][0]).recv(65536):
                if b'{"revision":' in data:
                    return
                (server if source is client else client).sendall(data)


def unit_command(name: str, folder: Path) -> str:
    """Returns an example unit's ExecStart for the shell, with the prefix unit/ and all files in `folder`."""
    unit = (UNITS / name).read_text().replace("=web/", "=unit/")
    unit = re.sub(r"/etc/nginx|/run|%S/[^/]+", str(folder), unit)
    unit = unit.replace("/usr/share/tierkv/examples", str(UNITS))
    variables = [f"{variable}={shlex.quote(value)}"
                 for variable, value in re.findall(r'(?m)^Environment="(\w+)=(.*)"$', unit)]
    command = re.findall(r"(?m)^ExecStart=-?(.*)$", unit)[0]
    return "; ".join([*variables, re.sub(r"\$\{\w+\}", r'"\g<0>"', command)])


class Guide(unittest.TestCase):
    folder: Path
    cluster: Cluster
    hosts: dict[str, str]

    @classmethod
    def setUpClass(cls) -> None:
        stage = cls.enterClassContext(Stage("guide"))
        cls.folder = stage.folder
        shutil.copytree(GUIDES / "examples", cls.folder, dirs_exist_ok=True)
        (cls.folder / ".gitconfig").write_text("[user]\nname = test\nemail = test@localhost\n")
        subprocess.run(["go", "build", "-o", "config-go", "config.go"], cwd=cls.folder, check=True)
        cls.cluster = Cluster(stage, TIERKVD, "--election-timeout=3s")

    def setUp(self) -> None:
        self.cluster.heal()
        # Clients begin with the node that will be killed.
        leader = self.cluster.leader()
        nodes = sorted(self.cluster.nodes, key=lambda node: node is not leader)
        self.endpoints = ",".join(node.address for node in nodes)
        self.background: dict[str, subprocess.Popen[str]] = {}

    def start(self, command: str) -> subprocess.Popen[str]:
        patient = f'tierkv() {{ command tierkv --timeout {WAIT_S_MAX}s "$@"; }}'  # For a busy machine
        variables = {"PATH": f"{self.folder}/bin:{os.environ['PATH']}", "HOME": str(self.folder),
                     "TIERKV_ENDPOINTS": self.endpoints, "GOCACHE": os.environ["GOCACHE"]}
        process = subprocess.Popen(["bash", "-c", f"{patient}; {command}"], cwd=self.folder, env=variables,
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                                   start_new_session=True)
        self.addCleanup(end, process)
        return process

    def finish(self, process: subprocess.Popen[str]) -> str:
        output = process.communicate(timeout=2 * WAIT_S_MAX)[0].strip()
        self.assertEqual(process.returncode, 0, f"{process.args!r}: {output}")
        return output

    def shell(self, command: str) -> str:
        return self.finish(self.start(command))

    def harm_watch(self, command: str, pattern: str) -> None:
        """One nginx fails, and serves again. With TIERKV_TIMES, within 2 s after its host has noticed."""
        process = self.start(command)
        failed: dict[str, float] = {}
        noticed: dict[str, float] = {}

        def look() -> bool:
            has_ended = process.poll() is not None
            for name, address in self.hosts.items():
                if "returning to the base" in (self.folder / name / "render.log").read_text():
                    noticed.setdefault(name, time.monotonic())
                try:
                    ask(address, "GET", "/")
                except Refused:
                    failed[name] = time.monotonic()
                except (OSError, http.client.HTTPException):  # A worker has just ended
                    pass
            return has_ended

        wait(look)
        self.assertRegex(self.finish(process), pattern)
        self.assertEqual(len(noticed), 1)
        self.assertLessEqual(set(failed), set(noticed))
        if TIMES:  # On a busy machine all looks may miss the failure.
            self.assertEqual(failed.keys(), noticed.keys())
            self.assertLess(max(failed.values()) - max(noticed.values()), 2)
        self.cluster.stage.wait("all serve", lambda: [ask(at, "GET", "/") for at in self.hosts.values()])
        self.assertEqual(self.shell("tierkv get web/status || echo absent"), "absent")

    def type_line(self, line: str, revisions: dict[str, str]) -> None:
        """`revisions` maps those of the page to the real ones."""
        print("$", line, flush=True)
        command, _, expected = (part.strip() for part in line.partition(" # "))
        pattern = re.escape(expected or "…").replace("…", ".*")
        pattern = "(?s)^" + re.sub(r"(?<=revision\\ )\d+", "[0-9]+", pattern) + "$"
        if command.startswith("tierkv rollback"):
            command = re.sub(r"\d+$", lambda number: revisions[number[0]], command)
        if command.endswith("&"):
            self.background[command[:-1]] = self.start(command[:-1])
        elif "hosts are back" in expected:
            self.harm_watch(command, pattern)
        elif command.startswith(("curl", "cat",
                                 "tail")) or "take part" in expected:  # They await the background
            wait(lambda: re.match(pattern, self.shell(f"{command} || true")), lambda: self.shell(command))
        else:
            output = self.shell(command)
            self.assertRegex(output, pattern)
            if "revision" in expected:
                revisions[expected.split()[-1]] = output.split()[-1]

    def user_add(self, name: str, grants: list[dict[str, object]]) -> None:
        node = self.cluster.leader()
        node.api("PUT", f"/roles/{name}", {"grants": grants})
        node.api("PUT", f"/users/{name}", {"roles": [name]})

    def rights_give(self, page: str) -> None:
        """Turns RBAC on, with exactly the rights in the page's table."""
        self.cluster.add_root()
        for name in ("CI", "viewer", *self.hosts):
            rows = re.findall(rf"(?m)^\| {'host' if name in self.hosts else name} .*?\|(.*)\|(.*)\|$", page)
            self.user_add(name, [{"prefix": prefix.replace("NAME", name), "allow": rights.split("`")[1::2]}
                                 for rights, prefixes in rows for prefix in prefixes.split("`")[1::2]])
            self.cluster.leader().api("POST", f"/users/{name}/tokens",
                                      {"secret": f"{name}-{ROOT_TOKEN}", "label": "tests"})
        (self.folder / "bin").mkdir()
        (self.folder / "bin/tierkv").write_text(AS_USER)
        (self.folder / "bin/tierkv").chmod(0o700)

    def occupy_address(self) -> str:
        """Returns an address that passes `nginx -t`, but that nginx cannot bind."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def expect_failure(self, command: str, hook: str) -> None:
        self.assertRegex(self.shell(f"{command} 2>&1; echo exit $?"), f"(?s){hook} failed.*exit 1$")

    def await_host(self, prefix: str, report: str) -> None:
        """Waits until the report of a host matches the pattern."""
        def reports() -> str:
            return json.dumps([node.api("GET", f"/watchers?prefix={prefix}")
                               for node in self.cluster.nodes if not node.killed])

        wait(lambda: re.search(report, reports()), reports)

    def check_that_nginx_must_load_a_change(self) -> None:
        taken = self.occupy_address()
        key = "hosts/web1/http/listen"
        self.expect_failure(f"tierkv put {key} {taken} --rollout 100% --bake 1s", "--reload")
        self.assertEqual(self.shell(f"tierkv get {key}"), self.hosts["web1"])
        # Only the page's first nginx uses this key.
        self.expect_failure(f"tierkv put web/http/listen {taken} --wait", "--reload")

    def check_that_prometheus_must_load_a_change(self, address: str) -> None:
        def publish(query: str) -> str:
            edit = f"sed -i 's/expr:.*/expr: {query}/' shop.yml"
            return f"{edit} && tierkv import shop.yml --into alerts/ --delete --wait"

        def queries() -> list[str]:
            groups = ask(address, "GET", "/api/v1/rules")["data"]["groups"]
            return [rule["query"] for group in groups for rule in group["rules"]]

        self.await_host("alerts/", '"applied": [1-9]')
        self.shell(publish("up == 1"))
        self.assertEqual(queries(), ["up == 1"])
        self.expect_failure(publish("up =="), "--check")

        # A restart finds the last good file, and no other rules.
        command = next(command for command in self.background if command.startswith("prometheus"))
        end(self.background[command])
        self.start(command)
        self.assertEqual(self.cluster.stage.wait("Prometheus has its rules again", queries), ["up == 1"])

        # Another team's broken file makes Prometheus refuse a change that has passed its check.
        broken = self.folder / "rules/other.yml"
        broken.write_text("groups: 7\n")
        self.expect_failure(publish("up == 2"), "--reload-url")
        self.assertEqual(queries(), ["up == 1"])
        broken.unlink()
        wait(lambda: queries() == ["up == 2"])

    def test_the_example_units_report_only_what_nginx_has_loaded(self) -> None:
        folder = self.folder / "unit"
        folder.mkdir()
        page = (GUIDES / "app-config.md").read_text()
        template = re.findall(r"(?s)```nginx\n(.*?)```", page)[0]
        (folder / "nginx.conf.in").write_text(re.sub(r"(nginx\.pid|tmp);", rf"{folder}/\1;", template))
        first = unit_command("tierkv-render-first.service", folder) + " > /dev/null; echo $?"
        address = self.cluster.stage.free_address()

        # At a boot, the first unit writes the file while nginx is not running.
        for greeting in "yesterday", "hello":
            self.shell(f"tierkv put unit/greeting {greeting} && tierkv put unit/http/listen {address}")
            self.assertEqual(self.shell(first), "6")
        self.start(f"nginx -c {folder}/nginx.conf")
        served = self.cluster.stage.wait("nginx serves", lambda: ask(address, "GET", "/"))
        self.assertEqual(served, b"hello\n")
        follower = self.start(unit_command("tierkv-render.service", folder))
        self.await_host("unit/", '"applied": [1-9]')
        self.shell("tierkv put unit/greeting welcome --wait")
        self.assertEqual(ask(address, "GET", "/"), b"welcome\n")

        # The second unit reports a change that the first wrote and nginx refused.
        end(follower)
        revision = self.shell(f"tierkv put unit/http/listen {self.occupy_address()}").split()[-1]
        self.assertEqual(self.shell(first), "6")
        self.start(unit_command("tierkv-render.service", folder))
        self.await_host("unit/", f'"revision": {revision}, "message": "--reload failed')

    def test_the_page(self) -> None:
        address = self.cluster.stage.free_address()
        page = (GUIDES / "app-config.md").read_text().replace("127.0.0.1:8080", address)
        self.hosts = {f"web{n}": self.cluster.stage.free_address() for n in (1, 2, 3)}
        for name, address in self.hosts.items():
            page = page.replace(f"127.0.0.1:808{name[-1]}", address)
        prometheus = self.cluster.stage.free_address()
        page = page.replace("127.0.0.1:9090", prometheus)
        self.rights_give(page)
        shutil.copy(GUIDES / re.findall(r"copy \[reload-nginx.sh]\((.*?)\)", page)[0], self.folder)
        revisions: dict[str, str] = {}
        for language, block in re.findall(r"(?ms)^```(\w+)\n(.*?)^```$", page):
            if language != "sh":  # A file, whose first line has its name
                file = self.folder / block.split()[1]
                file.parent.mkdir(exist_ok=True)
                file.write_text(block)
                continue
            if "config.mjs" in block:  # The examples know no users
                self.user_add("anonymous", [{"prefix": "", "allow": ["read", "write", "watch"]}])
            if "tierkv rollback" in block:
                self.cluster.leader().kill()
            for line in block.replace("\\\n", "").splitlines():
                self.type_line(line, revisions)
        self.assertEqual(sum(node.killed for node in self.cluster.nodes), 1)
        self.cluster.heal()
        self.check_that_nginx_must_load_a_change()
        self.check_that_prometheus_must_load_a_change(prometheus)

    def test_the_examples_follow_and_edit_through_a_failover(self) -> None:
        def all_see(keys: dict[str, str]) -> None:
            for log in logs:
                wait(lambda: (text := log.read_text()).endswith("\n")
                     and json.loads(text.splitlines()[-1]) == keys, log.read_text)

        logs = [self.folder / f"{Path(example).name}.log" for example in EXAMPLES]
        self.shell("tierkv put 'a +ü/count' 0 && tierkv put 'a +ü/old' é")
        for example, log in zip(EXAMPLES, logs):
            log.touch()
            self.start(f"{example} follow 'a +ü/' > '{log}'")
        all_see({"a +ü/count": "0", "a +ü/old": "é"})
        self.cluster.leader().kill()
        # They all wait for the election, and then compete.
        editors = [self.start(f"{example} increment 'a +ü/count'") for example in EXAMPLES * 3]
        self.assertCountEqual(map(self.finish, editors), "123456789")
        self.shell("tierkv del 'a +ü/old'")
        all_see({"a +ü/count": "9"})

    def test_an_edit_whose_response_is_lost_counts_once(self) -> None:
        for example in EXAMPLES:
            with self.subTest(example):
                self.shell("tierkv put large 9007199254740992")
                with socket.create_server(("127.0.0.1", 0)) as listener:
                    listener.settimeout(WAIT_S_MAX)
                    endpoints = f"127.0.0.1:{listener.getsockname()[1]},{self.endpoints}"
                    editor = self.start(f"TIERKV_ENDPOINTS={endpoints} {example} increment large")
                    relay_until_written(listener, self.cluster.leader())
                self.assertEqual(self.finish(editor), "9007199254740993")
                self.assertEqual(self.shell("tierkv get large"), "9007199254740993")


if __name__ == "__main__":
    unittest.main()
