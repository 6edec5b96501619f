"""A change reaches a few hosts first, and is taken back if they fail. Each test has a prefix of its own."""
import base64
import http.server
import json
import os
import select
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
import unittest
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any
from unittest import mock

from harness import HOST, ROOT_TOKEN, WAIT_S_MAX, Cluster, Stage, bound_s, wait

TIERKV = os.path.abspath(sys.argv.pop(1))
TIERKVD = sys.argv.pop(1)
QUICK_HEALTH = ("--health-interval=100ms", "--health-start=0")


def end(process: subprocess.Popen[str]) -> None:
    if process.returncode is None:
        process.kill()
        process.communicate()


class Host:
    """`render` to a file. Each reload adds its value and the time to a log."""

    def __init__(self, test: "Fixture", prefix: str, name: str, *options: str, endpoints: str = "") -> None:
        self.name, self.folder = name, test.stage.folder / prefix / name
        self.folder.mkdir(parents=True, exist_ok=True)
        reload = 'sed -n "s/^V=\\(.*\\)/\\1 $(date +%s.%N)/p" app.env >> reloads'
        reload += "; ! grep -q unloadable app.env"
        self.process = test.start(
            "render", prefix, "--to=app.env", "--follow", f"--instance={name}", "--settle=0",
            "--check", '! grep -q unfit "$TIERKV_CANDIDATE"', "--reload", reload, *options,
            *([f"--endpoints={endpoints}"] if endpoints else []), folder=self.folder)

    def history(self) -> list[tuple[str, float]]:
        with suppress(FileNotFoundError):
            lines = (self.folder / "reloads").read_text().splitlines()
            return [(line.split()[0], float(line.split()[1])) for line in lines]
        return []

    def values(self) -> list[str]:
        return [value for value, _ in self.history()]

    def has(self, value: str) -> bool:
        return self.values()[-1:] == [value]


@contextmanager
def relay(stage: Stage, to: str,
          see: Callable[[bytes], object] = len) -> Iterator[tuple[str, threading.Event]]:
    """An address that leads to another. `see` gets all data. While the event is set, none passes."""
    is_cut, is_over = threading.Event(), threading.Event()

    def run() -> None:
        peers: dict[socket.socket, socket.socket] = {}
        while not is_over.is_set():
            for ready in select.select([listener, *peers], [], [], 0.1)[0]:
                if ready is listener:
                    near, far = listener.accept()[0], socket.create_connection((HOST, int(to.split(":")[1])))
                    peers.update({near: far, far: near})
                elif ready in peers:
                    with suppress(OSError):
                        if data := ready.recv(65536):
                            see(data)
                            peers[ready].sendall(b"" if is_cut.is_set() else data)
                            continue
                    for end in (ready, peers[ready]):
                        del peers[end]
                        end.close()
        for end in peers:
            end.close()

    address = stage.free_address()
    with socket.create_server((HOST, int(address.split(":")[1]))) as listener:
        thread = threading.Thread(target=run)
        thread.start()
        try:
            yield address, is_cut
        finally:
            is_over.set()
            thread.join()


class Fixture(unittest.TestCase):
    stage: Stage
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.stage = cls.enterClassContext(Stage("rollout"))
        cls.cluster = Cluster(cls.stage, TIERKVD, "--election-timeout=2s", "--memory-bytes=256MiB")
        cls.cluster.add_root()

    def setUp(self) -> None:
        self.cluster.heal()
        self.node = self.cluster.leader()

    def start(self, *arguments: str, folder: Path | None = None,
              token: str = ROOT_TOKEN) -> subprocess.Popen[str]:
        """The output of a host goes to a log in its folder."""
        variables = {**self.stage.environment, "TIERKV_TOKEN": token,
                     "TIERKV_ENDPOINTS": ",".join(node.address for node in self.cluster.nodes)}
        with ExitStack() as files:
            out: Any = files.enter_context((folder / "log").open("a")) if folder else subprocess.PIPE
            process = subprocess.Popen([TIERKV, *arguments], cwd=folder or self.stage.folder, env=variables,
                                       stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT,
                                       text=True)
        self.addCleanup(end, process)
        return process

    def finish(self, process: subprocess.Popen[str], code: int, pattern: str = "") -> str:
        output = process.communicate(timeout=WAIT_S_MAX)[0]
        self.assertEqual(process.returncode, code, f"{process.args!r}: {output}")
        self.assertRegex(output, "(?s)" + pattern)
        return output

    def tierkv(self, code: int, pattern: str, *arguments: str, token: str = ROOT_TOKEN) -> str:
        return self.finish(self.start("--timeout=60s", *arguments, token=token), code, pattern)

    def reports(self, query: str) -> list[dict[str, Any]]:
        nodes = [node for node in self.cluster.nodes if not node.killed]
        return [watcher["delivery"] for node in nodes
                for watcher in node.api("GET", f"/watchers?{query}")["watchers"]
                if "delivery" in watcher and watcher.get("idle_ms", 0) < 1000]

    def await_hosts(self, prefix: str, n: int, health: str | None = None) -> None:
        wait(lambda: n == len({report["host"] for report in self.reports(f"key=.rollout/{prefix}/")
                               if report["rollout"].get("health") == health}),
             lambda: f"{n} hosts of {prefix}")

    def fleet(self, prefix: str, n: int, *options: str) -> list[Host]:
        self.tierkv(0, "", "put", f"{prefix}/v", "old")
        hosts = [Host(self, prefix, f"h{i}", "--rollout", *options) for i in range(n)]
        self.await_hosts(prefix, n, "passing" if "--health" in options else None)
        return hosts

    def row(self, key: str) -> Any:
        return json.loads(self.tierkv(0, "", "get", key, "--json"))

    def user(self, name: str, *grants: tuple[str, str]) -> str:
        self.node.api("PUT", f"/roles/{name}", {"grants": [{"prefix": prefix, "allow": rights.split()}
                                                           for prefix, rights in grants]})
        self.node.api("PUT", f"/users/{name}", {"roles": [name]})
        self.node.api("POST", f"/users/{name}/tokens", {"secret": f"{name}-{ROOT_TOKEN}", "label": "tests"})
        return f"{name}-{ROOT_TOKEN}"

    def gate(self, prefix: str) -> str:
        """Hangs at each call, until the test has removed the file `waits`."""
        waits = self.stage.folder / prefix / "waits"
        return f"--gate=touch {waits}; while [ -e {waits} ]; do sleep 0.02; done"

    def gates(self, prefix: str, driver: subprocess.Popen[str]) -> Iterator[None]:
        """Yields while the import waits in its gate: before the start, after each step, and every 10 s."""
        waits = self.stage.folder / prefix / "waits"
        while wait(lambda: waits.exists() or driver.poll() is not None) and driver.poll() is None:
            yield
            waits.unlink()


class Rivals(Fixture):
    """The last import wins, and of two rollouts the first."""

    def load(self, code: int, pattern: str, into: str, settings: Any, *options: str,
             token: str = ROOT_TOKEN) -> None:
        file = self.stage.write("rival.json", settings)
        self.tierkv(code, pattern, "import", file, f"--into={into}", *options, token=token)

    def hold(self, key: str) -> None:
        self.tierkv(0, "held", "put", key, "new", "--hosts=h0")

    def runs(self, prefix: str) -> bool:
        return self.node.request("GET", f"/key/.rollout/{prefix}/")[0] == 200

    def test_an_import_ends_the_rollout_that_would_undo_it(self) -> None:
        self.fleet("up/mid", 1)
        base = {"v": "old", "sub": {"w": "old"}}
        self.load(0, "", "up/mid/", base)
        for key, into, settings, words in (
                ("v", "up/mid/", base, ""), ("v", "up/mid/", base, "--rollout=1"),
                ("added", "up/mid/", base, "--delete --in-steps"), ("v", "up/", {"mid": base}, ""),
                ("sub/w", "up/mid/sub/", {"w": "old"}, ""), ("v", "up/mid/", {"v": "fix"}, "")):
            self.hold(f"up/mid/{key}")
            self.load(0, "would abort the rollout of up/mid/", into, settings, *words.split(), "--dry-run")
            self.load(0, "aborted the rollout of up/mid/", into, settings, *words.split())
            self.assertFalse(self.runs("up/mid"))
        self.hold("up/mid/v")
        self.tierkv(1, "would abort", "diff", "rival.json", "--into=up/mid/")
        self.tierkv(0, "aborted", "rollback", "--prefix", "up/", str(self.row("up/mid/v")["mod_revision"]))

    def test_an_import_reports_its_own_end_whatever_is_written_later(self) -> None:
        host, = self.fleet("own", 1)

        @contextmanager
        def overtaken(value: str) -> Iterator[subprocess.Popen[str]]:
            """Starts a rollout, which sees nothing of the block before the block has ended."""
            driver = self.start("put", "own/v", value, "--rollout=1", "--bake=1h")
            wait(lambda: host.has(value))
            driver.send_signal(signal.SIGSTOP)
            try:
                yield driver
            finally:
                driver.send_signal(signal.SIGCONT)

        with overtaken("a") as driver:
            self.load(0, "aborted the rollout", "own/", {"v": "a", "w": 1}, "--delete")
        self.finish(driver, 1, "a later import.*aborted.*nothing was written")
        self.tierkv(1, "was aborted", "rollout", "status", "own")
        with overtaken("b") as driver:
            self.load(0, "aborted the rollout", "own/", {"v": "b"}, "--hosts=h0")
            self.tierkv(0, "", "rollout", "promote", "own", "--force")
        self.finish(driver, 1, "a later import.*aborted")
        with overtaken("c") as driver:
            promoted = json.loads(self.tierkv(0, "", "rollout", "promote", "own", "--force", "--json"))
            self.tierkv(0, "", "put", "own/v", "hotfix")
        self.finish(driver, 0, f"revision {promoted['revision']}$")

    def test_a_revert_beside_another_change_wins_with_any_options(self) -> None:
        host, = self.fleet("last", 1)
        self.load(0, "", "last/", {"v": "old"})
        for number, (code, words) in enumerate((
                (0, "--wait"), (4, "--rollout=1 --gate=false"), (4, "--hosts=h9"),
                (0, f"--rollout=1 --bake=0 --gate=grep\told\t{host.folder}/app.env"), (0, "--hosts=h0"))):
            driver = self.start("put", "last/v", "bad", "--rollout=1", "--bake=1h")
            wait(lambda: host.has("bad"))
            end(driver)
            revert = {"v": "old", "w": number}
            self.load(0, "would abort", "last/", revert, "--rollout=1", "--dry-run")
            self.load(code, "aborted the rollout of last/", "last/", revert, *words.split(" "))
            wait(lambda: host.has("old"))
        self.load(0, "aborted .* earlier change.*held", "last/", {"added": 1}, "--hosts=h0")
        self.load(4, "has a rollout already", "last/team/", {"x": 1}, "--hosts=h0")
        self.load(0, "aborted .* earlier change.*0 keys", "last/", {"v": "old"})
        self.load(0, "", "", {"last": {"v": "old"}, "unfollowed": 0})
        self.hold("last/v")
        self.load(4, "nothing was written", "", {"last": {"v": "old"}, "unfollowed": 1}, "--wait")
        self.assertFalse(self.runs("last"))

    def test_rollouts_of_sibling_folders_take_turns(self) -> None:
        def queue(name: str) -> subprocess.Popen[str]:
            driver = self.start("import", file, f"--into=kin/{name}/", "--rollout=1", "--bake=0")
            wait(lambda: self.runs(f"kin/{name}"))
            return driver

        self.fleet("kin", 1)
        file = self.stage.write("kin.json", {"x": "new"})
        self.load(0, "", "kin/b/", {"x": "old"})
        self.load(0, "held", "kin/a/", {"x": "new"}, "--hosts=h0")
        self.load(0, "", "kin/b/", {"x": "new"}, "--rollout=1", "--dry-run")
        self.load(4, "outlasted --step-timeout", "kin/b/", {"x": "new"}, "--rollout=1", "--step-timeout=1s")
        for token in (ROOT_TOKEN, self.user("kin", ("kin/b/", "read write"))):
            reverted = queue("b")
            self.load(0, "aborted the rollout of kin/b/", "kin/b/", {"x": "old"}, token=token)
            self.finish(reverted, 4, "aborted while it waited")
        drivers = [queue("b"), queue("c")]
        self.tierkv(0, "", "rollout", "promote", "kin", "--force")
        for driver in drivers:
            self.finish(driver, 0, "waiting for another rollout.*1 of 1 hosts healthy")
        self.assertEqual([self.row(f"kin/{name}/x")["value"] for name in "abc"], ["new"] * 3)

    def test_a_revert_waits_until_the_canary_is_back(self) -> None:
        self.load(0, "", "slow/", {"v": "old"})
        host = Host(self, "slow", "h0", "--rollout", '--check=sleep 1 <$TIERKV_CANDIDATE')
        self.await_hosts("slow", 1)
        self.hold("slow/v")
        wait(lambda: "h0: candidate" in self.tierkv(0, "", "rollout", "status", "slow"))
        self.load(0, "1 of 1 hosts have applied", "slow/", {"v": "old"}, "--wait")
        self.assertTrue(host.has("old"))

    def test_of_two_racing_imports_the_later_wins(self) -> None:
        self.fleet("tie", 1)
        for first_to_write, code in (("early", 0), ("late", 4)):
            with ExitStack() as relays:
                imports = {}
                for name in ("early", "late"):
                    has_come, may_go = threading.Event(), threading.Event()

                    def pause(data: bytes, has_come: threading.Event = has_come,
                              may_go: threading.Event = may_go) -> None:
                        if b'"put":".rollout/tie/"' in data:
                            has_come.set()
                            may_go.wait(WAIT_S_MAX)

                    address, _ = relays.enter_context(relay(self.stage, self.node.address, pause))
                    file = self.stage.write(f"{name}.json", {"v": name})
                    imports[name] = may_go, self.start("import", file, "--into=tie/", "--hosts=h0",
                                                       "--timeout=60s", f"--endpoints={address}")
                    wait(has_come.is_set)
                for (may_go, process), expected in zip((imports.pop(first_to_write), *imports.values()),
                                                       (0, code)):
                    may_go.set()
                    self.finish(process, expected)
            self.assertEqual(self.row(".rollout/tie/v")["value"], "late")
            self.tierkv(0, "", "rollout", "abort", "tie")

    def test_a_write_that_a_promotion_overtakes_compares_again(self) -> None:
        self.fleet("close", 1)

        def promote(data: bytes) -> None:
            if b'"put":"close/v"' in data and due:
                self.tierkv(0, "", "rollout", "promote", due.pop(), "--force")

        for value, *options in (("plain",), ("staged", "--rollout=1", "--bake=0")):
            self.hold("close/v")
            due = ["close"]
            with relay(self.stage, self.node.address, promote) as (address, _):
                self.load(0, "comparing again", "close/", {"v": value}, *options, f"--endpoints={address}")
            self.assertEqual(self.row("close/v")["value"], value)

    def test_a_client_without_credentials_needs_no_right_on_rollouts(self) -> None:
        self.node.api("PUT", "/roles/open", {"grants": [{"prefix": "open/", "allow": ["read", "write"]}]})
        self.node.api("PUT", "/users/anonymous", {"roles": ["open"]})
        self.addCleanup(self.node.api, "DELETE", "/users/anonymous")
        self.load(0, "^1 key", "open/", {"v": "old"}, token="")
        self.assertEqual(self.tierkv(0, "", "diff", "rival.json", "--into=open/", token=""), "")
        self.tierkv(0, "^0 keys", "rollback", "--prefix", "open/", str(self.row("open/v")["mod_revision"]),
                    token="")

    def test_a_fix_needs_no_rights_on_rollouts(self) -> None:
        host, = self.fleet("urgent", 1)
        token = self.user("fixer", ("urgent/", "read write"))
        self.hold("urgent/v")
        self.load(0, "1 key", "urgent/", {"v": "fix"}, token=token)
        wait(lambda: host.has("fix"))

    def test_a_first_import_is_told_to_go_without_a_rollout(self) -> None:
        token = self.user("fresh", ("apps/new/", "read write"), (".rollout/apps/new/", "read write"))
        self.load(4, "first import without --rollout", "apps/new/", {"v": 1}, "--rollout=1", token=token)

    def test_an_import_that_fails_lacks_rights_or_has_other_keys_ends_none(self) -> None:
        self.fleet("stay", 1)
        self.load(0, "", "stay/", {"v": "old"})
        self.hold("stay/v")
        plans = ".rollout/stay/"
        self.load(4, "cannot abort.* write --prefix '.rollout/stay/'", "stay/", {"v": "old"},
                  token=self.user("reads", ("stay/", "read"), ("stay/other/", "write")))
        self.load(0, "^1 key", "stay/", {"u": 1}, token=self.user("blind", ("stay/", "read write")))
        self.load(4, "", "stay/", {"v": "old", "w": 1},
                  token=self.user("fails", ("stay/", "read"), (plans, "read write")))
        self.load(0, "^1 key", "stay/", {"w": 1})
        self.assertTrue(self.runs("stay"))

    def test_a_rollback_needs_no_rights_on_rollouts(self) -> None:
        good = self.tierkv(0, "", "put", "back/v", "good").split()[-1]
        host, = self.fleet("back", 1)
        base = str(self.row("back/v")["mod_revision"])
        token = self.user("undoes", ("back/", "read write"))
        for key, revision in (("v", base), ("added", base), ("v", good)):
            self.hold(f"back/{key}")
            self.tierkv(0, "aborted the rollout", "rollback", "--prefix", "back/", revision, token=token)
            self.assertEqual(self.tierkv(0, "", "list", ".rollout/back/"), "")
        wait(lambda: host.has("good"))

    def test_a_writer_of_a_subfolder_aborts_a_rollout_that_no_host_has_yet(self) -> None:
        self.fleet("team", 1)
        base = {"w": "old"}
        self.load(0, "", "team/sub/", base)
        token = self.user("narrow", ("team/sub/", "read write"))
        for bad in ({"w": "bad"}, {**base, "added": "bad"}):
            driver = self.start("import", self.stage.write("team.json", bad), "--into=team/sub/",
                                "--rollout=1", "--bake=0", self.gate("team"))
            for _ in self.gates("team", driver):
                self.load(0, "aborted the rollout.*0 keys", "team/sub/", base, token=token)
            self.finish(driver, 1, "a later import")
            self.assertNotIn("bad", self.tierkv(0, "", "export", "team/", "--format=yaml"))

    def test_an_outline_has_no_value_and_no_name_of_a_new_or_foreign_key(self) -> None:
        def ask(method: str, query: str, token: str) -> tuple[int, Any]:
            request = urllib.request.Request(f"http://{self.node.address}/rollouts{query}", method=method,
                                             headers={"Authorization": f"Bearer {token}"})
            try:
                with urllib.request.urlopen(request, timeout=WAIT_S_MAX) as response:
                    return response.status, json.load(response)
            except urllib.error.HTTPError as error:
                return error.code, None

        self.fleet("shy", 1)
        self.load(0, "", "shy/", {"own": {"a": "old"}, "hush": "old"})
        self.load(0, "held", "shy/", {"own": {"a": "hush", "hush": 1}, "hush": "new"}, "--hosts=h0")
        owner = self.user("owner", ("shy/own/", "read write"))
        outsider = self.user("outsider", ("shy/v", "read write"))
        outline, = ask("GET", "", owner)[1]["rollouts"]
        self.assertEqual([change["name"] for change in outline["changes"]], ["own/a"])
        self.assertNotRegex(json.dumps(outline), "hush|h0")
        self.assertEqual(ask("GET", "", outsider), (200, {"rollouts": []}))
        query = f"?prefix=shy/&lease={outline['lease']}"
        for wrong, token, status in ((query, outsider, 403), ("?prefix=shy/&lease=7", owner, 412),
                                     ("?prefix=shy/", owner, 400)):
            self.assertEqual(ask("DELETE", wrong, token)[0], status)
        self.assertTrue(self.runs("shy"))
        self.assertEqual([ask("DELETE", query, owner)[0] for _ in range(2)], [200, 412])

    def test_an_import_that_a_promotion_overtakes_compares_again(self) -> None:
        self.fleet("race", 1)
        self.load(0, "", "race/", {"v": "old"})
        self.hold("race/v")

        def promote(data: bytes) -> None:
            if b'"delete":".rollout/race/"' in data and self.runs("race"):
                self.tierkv(0, "", "rollout", "promote", "race", "--force")

        with relay(self.stage, self.node.address, promote) as (address, _):
            self.load(0, "1 key", "race/", {"v": "old"}, f"--endpoints={address}")
        self.assertEqual(self.row("race/v")["value"], "old")

    def test_a_rollout_does_not_start_from_an_outdated_comparison(self) -> None:
        self.fleet("stale", 1)
        self.load(4, "has just changed", "stale/", {"v": "new"}, "--delete", "--rollout=1", "--bake=0",
                  f"--gate=TIERKV_TOKEN={ROOT_TOKEN} {TIERKV} -e {self.node.address} put stale/w 1")

    def test_a_rollout_in_its_first_gate_is_visible_and_touches_nothing(self) -> None:
        host, = self.fleet("early", 1)
        self.load(0, "", "early/", {"v": "old"})
        base, put = self.row("early/v"), ("put", "early/v", "new", "--rollout=1", "--bake=0")
        self.tierkv(4, "--gate fails", *put, "--gate=false")
        self.assertEqual(self.tierkv(0, "", "list", ".rollout/early/"), "")
        driver = self.start(*put, self.gate("early"))
        for _ in self.gates("early", driver):
            self.tierkv(4, r"killed, .* within \d+ s.* tierkv rollout abort early/", *put)
            self.load(0, "aborted the rollout.*0 keys", "early/", {"v": "old"})
        self.finish(driver, 1, "a later import")
        self.assertEqual(self.row("early/v")["mod_revision"], base["mod_revision"])
        self.assertNotIn("new", host.values())

    def test_a_promotion_names_the_hotfixes_that_differ_from_the_file(self) -> None:
        self.fleet("drift", 1)
        base = {"v": "old", "fixed": "a", "gone": "a", "same": "a"}
        self.load(0, "", "drift/", base)
        driver = self.start("import", self.stage.write("drift.json", {**base, "v": "new"}), "--into=drift/",
                            "--delete", "--rollout=1", "--bake=0", self.gate("drift"))
        for number, _ in enumerate(self.gates("drift", driver)):
            if number == 1:
                for words in ("put drift/added b", "put drift/fixed b", "del drift/gone"):
                    self.tierkv(0, "", *words.split())
        self.finish(driver, 0, "differs from the file: drift/added.*drift/fixed.*drift/gone\n1 key")
        self.assertEqual(self.row("drift/fixed")["value"], "b")

    def test_no_mix_breaks_the_schema(self) -> None:
        self.fleet("mix", 1)
        schema = {"properties": {name: {"type": "string"} for name in "vab"}, "not": {"required": ["a", "b"]}}
        self.tierkv(0, "", "rule", "set", "mix/", "--format=yaml", "--schema",
                    self.stage.write("mix.json", schema))
        self.hold("mix/a")
        self.tierkv(0, "", "put", "mix/b", "hotfix")
        self.tierkv(4, "breaks a schema", "rollout", "promote", "mix", "--force")
        self.tierkv(0, "", "del", "mix/b")
        self.load(0, "aborted .* breaks a schema", "mix/", {"b": "x"})

    def test_a_rival_is_judged_by_all_changes_of_a_long_dump(self) -> None:
        def load(pattern: str, padding: str, last: dict[str, str]) -> None:
            keys = {f"far-padding/{i:04}": padding for i in range(4100)} | last
            dump = [{"key": key, "flags": 0, "value": base64.b64encode(value.encode()).decode()}
                    for key, value in keys.items()]
            self.tierkv(0, pattern, "import", self.stage.write("far-dump.json", dump), "--in-steps")

        self.fleet("far", 1)
        schema = {"properties": {name: {"type": "string"} for name in "abv"},
                  "not": {"required": ["a", "b"], "properties": {"b": {"const": "unfit"}}}}
        self.tierkv(0, "", "rule", "set", "far/", "--format=yaml", "--schema",
                    self.stage.write("far.json", schema))
        self.hold("far/a")
        load("", "first", {"far/b": "fit"})
        self.assertTrue(self.runs("far"))
        with self.subTest("a schema"):
            load("aborted .* breaks a schema", "second", {"far/b": "unfit"})
        self.start("rollout", "abort", "far/").communicate(timeout=WAIT_S_MAX)

        # The rival of the same key ends only after the write, so that no host returns to the old value.
        self.hold("far/v")
        load("aborted .* changes some of these keys", "third", {"far/v": "last"})
        written = self.row("far/v")["mod_revision"]
        self.assertEqual(self.node.request("GET", f"/key/.rollout/far/?revision={written}")[0], 200)

    def test_of_two_rollouts_the_first_gets_the_host(self) -> None:
        self.tierkv(0, "", "put", "low/v", "old")
        host = Host(self, "low", "h0", "--rollout", "top", "--optional=top")  # An empty overlay
        for prefix in ("low", "top"):
            self.await_hosts(prefix, 1)
        lease = self.tierkv(0, "", "lease", "grant", "1h").split()[-1]
        plan = {"format": 1, "id": "1", "ttl_ms": 3600000, "steps": ["1"],
                "changes": [{"name": "v", "base": 0}]}

        def begin_first(data: bytes) -> None:
            if b'"put":".rollout/low/"' in data and not self.runs("top"):
                self.tierkv(0, "", "put", ".rollout/top/v", "first", f"--lease={lease}")
                self.tierkv(0, "", "put", ".rollout/top/", json.dumps(plan), f"--lease={lease}")

        with relay(self.stage, self.node.address, begin_first) as (address, _):
            self.tierkv(0, "1 of 1 hosts healthy", "put", "low/v", "second",
                        "--rollout=1", "--bake=0", f"--endpoints={address}")
        self.hold("low/v")
        wait(lambda: host.has("new"))
        self.tierkv(0, "", "put", ".rollout/top/", json.dumps({**plan, "threshold": "g"}), f"--lease={lease}")
        wait(lambda: host.has("first"))
        self.tierkv(0, "", "rollout", "abort", "low")
        put = ("put", "low/v", "third", "--rollout=1", "--bake=0")
        self.tierkv(1, "candidate of another rollout", *put, "--step-timeout=1s")
        driver = self.start(*put)
        wait(lambda: self.runs("low") and json.loads(self.row(".rollout/low/")["value"])["step"] == 1)
        self.assertTrue(host.has("first"))
        self.tierkv(0, "", "rollout", "abort", "top")
        self.finish(driver, 0, "1 of 1 hosts healthy")

    def test_a_step_downloads_no_keys(self) -> None:
        passed: list[bytes] = []
        for key, value in (("lean/v", "old"), ("lean/w", "ballast")):
            self.tierkv(0, "", "put", key, value)
        with relay(self.stage, self.node.address, passed.append) as (address, _):
            host = Host(self, "lean", "h0", "--rollout", endpoints=address)
            self.await_hosts("lean", 1)
            self.hold("lean/v")
            wait(lambda: host.has("new"))
            self.tierkv(0, "", "rollout", "abort", "lean")
            wait(lambda: host.has("old"))
        self.assertEqual(b"".join(passed).count(b"ballast"), 1)
        watchers = self.node.api("GET", "/watchers?key=lean/v")["watchers"]
        self.assertTrue(all("delivery" in watcher for watcher in watchers))

    def test_a_quota_bounds_candidates_but_stops_no_change_that_fits(self) -> None:
        self.fleet("full", 1)
        self.tierkv(0, "", "put", ".rollout/full/early", "x" * 9000)
        self.tierkv(0, "", "rule", "set", "full/", "--bytes=5000", "--keys=1")
        self.tierkv(4, "used by rollouts", "put", ".rollout/full/late", "x" * 9000)
        self.tierkv(0, "", "del", ".rollout/full/early")
        self.tierkv(0, "held", "put", "full/v", "x" * 4950, "--hosts=h0")
        self.tierkv(0, "1 key", "rollout", "promote", "full", "--force")

    def test_a_restore_revives_no_rollout(self) -> None:
        self.fleet("night", 1)
        self.hold("night/v")
        self.tierkv(0, "", "put", ".rollout/night/own", "permanent")
        self.tierkv(0, "", "backup", "night.tierkv", "--history")
        node, = Cluster(self.stage, TIERKVD, f"--restore={self.stage.folder}/night.tierkv",
                        names=["restored"]).nodes
        self.addCleanup(node.kill)
        rows = node.api("GET", "/key?prefix=.rollout/night/", token=ROOT_TOKEN)["keys"]
        self.assertEqual([row["key"] for row in rows], [".rollout/night/own"])


class Returns(Fixture):
    """A host that fails returns to the base. With TIERKV_TIMES, within 2 s."""

    def test_a_harmful_value_touches_one_host_which_returns(self) -> None:
        health = "! grep -q sick app.env || { date +%s.%N > detected; exit 22; }"
        hosts = self.fleet("harm", 3, "--health", health, *QUICK_HEALTH, "--cache=cache")
        before = self.row("harm/v")
        for value, cause in (("unfit", "--check failed"), ("unloadable", "--reload failed"),
                             ("sick", "--health failed with exit code 22")):
            with self.subTest(value):
                self.tierkv(1, f"step 1: h.: {cause}.*aborted; 1 of 1 hosts are back",
                            "put", "harm/v", value, "--rollout=1,100%")
                touched = [host for host in hosts if value in host.values()]
                self.assertEqual(len(touched), value != "unfit")
                for host in touched:
                    (_, harmed_s), (_, back_s) = host.history()[-2:]
                    detected = host.folder / "detected"
                    detected_s = float(detected.read_text()) if value == "sick" else harmed_s
                    self.assertLess(back_s - detected_s, bound_s(2))
                for host in hosts:
                    self.assertTrue(host.has("old"))
                    self.assertNotIn(value, (host.folder / "cache").read_text())
        self.assertEqual(self.row("harm/v"), before)

    def test_a_command_that_dies_of_the_candidate_runs_again_with_the_base(self) -> None:
        def start() -> subprocess.Popen[str]:
            return self.start("exec", "dies/", "--follow", "--rollout", "--instance=a", "--", "sh", "-c",
                              'echo "$V $(date +%s.%N)" >> starts; [ "$V" != fatal ] && exec sleep 600',
                              folder=folder)

        def starts() -> list[str]:
            return (folder / "starts").read_text().split()

        folder = self.stage.folder / "dies"
        folder.mkdir()
        (folder / "starts").touch()
        self.tierkv(0, "", "put", "dies/v", "old")
        host = start()
        self.await_hosts("dies", 1)
        wait(starts)
        self.tierkv(1, "a: the command ended with exit code 1", "put", "dies/v", "fatal", "--rollout=100%")
        wait(lambda: len(starts()) >= 6)  # The host reports a start before the command has written
        self.assertEqual(starts()[::2], ["old", "fatal", "old"])
        self.assertLess(float(starts()[5]) - float(starts()[3]), bound_s(2))
        self.tierkv(0, "held", "put", "dies/v", "fatal", "--hosts=a")
        wait(lambda: len(starts()) == 10)
        host.terminate()
        self.assertEqual(host.wait(WAIT_S_MAX), 143)
        host = start()  # A new host meets the candidate first
        wait(lambda: starts()[10::2] == ["fatal", "old"])
        self.assertIsNone(host.poll())


class Rollouts(Fixture):
    def test_forty_hosts_get_the_change_in_steps_and_reload_once(self) -> None:
        hosts = self.fleet("forty", 40)
        counts: dict[int, int] = {}  # At the last gate of each step
        self.tierkv(0, "", "put", "forty/gone", "x", "--wait")
        file = self.stage.write("forty.yaml", "v: new\n")
        driver = self.start("import", file, "--into=forty", "--delete", "--rollout=1,10%,100%", "--bake=1s",
                            self.gate("forty"), "--by=ann", "--note=commit 4f2a")
        for _ in self.gates("forty", driver):
            status, plan = self.node.request("GET", "/key/.rollout/forty/?raw")
            step = json.loads(plan)["step"] if status == 200 else 0
            counts[step] = sum(host.has("new") for host in hosts)
            self.assertEqual(self.row("forty/v")["value"], "old")
        self.finish(driver, 0, "step 1: 1 of 40 .*step 2: 4 of 40 .*step 3: 40 of 40 .*2 keys, revision")
        self.assertEqual(counts, {0: 0, 1: 1, 2: 4, 3: 40})
        revision = self.row("forty/v")["mod_revision"]
        wait(lambda: all(report["applied"] >= revision for report in self.reports("key=.rollout/forty/")))
        self.assertEqual({" ".join(host.values()[2:]) for host in hosts}, {"new"})
        self.tierkv(0, f"{revision} .*ann.*4f2a", "history", "forty/gone")
        self.assertEqual(self.tierkv(0, "", "list", ".rollout/forty/"), "")

    def driver_dies(self, n_gates: int) -> None:
        prefix = f"dead{n_gates}"
        hosts = self.fleet(prefix, 2)
        driver = self.start("put", f"{prefix}/v", "new", "--rollout=1,100%", "--bake=0", self.gate(prefix))
        for number, _ in enumerate(self.gates(prefix, driver)):
            if number == n_gates:
                break
        else:
            n_gates = -1  # It has promoted
        driver.kill()
        driver.communicate()
        wanted = "new" if n_gates < 0 else "old"
        self.assertEqual(sum("new" in host.values() for host in hosts), n_gates if n_gates >= 0 else 2)
        wait(lambda: all(host.has(wanted) for host in hosts), seconds=bound_s(35))
        self.assertEqual(self.row(f"{prefix}/v")["value"], wanted)

    def canary_is_cut_off(self) -> None:
        self.tierkv(0, "", "put", "cut/v", "old")
        with relay(self.stage, self.node.address) as (address, is_cut):
            host = Host(self, "cut", "far", "--rollout", "--timeout=1s", endpoints=address)
            self.await_hosts("cut", 1)
            driver = self.start("put", "cut/v", "new", "--rollout=1", "--bake=1h")
            wait(lambda: host.has("new"))
            is_cut.set()
            self.finish(driver, 1, "far: it is silent.*0 of 1 hosts are back")
            wait(lambda: host.has("old"))
            self.assertIn("no node has answered", (host.folder / "log").read_text())

    def canary_restarts(self) -> None:
        host, = self.fleet("again", 1)
        driver = self.start("put", "again/v", "new", "--rollout=1", "--bake=1h")
        wait(lambda: any("candidate" in report["rollout"] for report in self.reports("key=.rollout/again/")))
        wait(lambda: "candidate" in self.tierkv(0, "", "rollout", "status", "again"))
        host.process.kill()
        host.process.wait()
        Host(self, "again", "h0", "--rollout")
        self.finish(driver, 1, "h0: it has restarted")

    def canary_stops(self) -> None:
        host, = self.fleet("stops", 1)
        driver = self.start("put", "stops/v", "new", "--rollout=1", "--bake=1h")
        wait(lambda: host.has("new"))
        host.process.terminate()
        self.finish(driver, 1, "h0: it is silent, or has stopped")

    def canary_stays_down(self) -> None:
        self.fleet("down", 1, "--reload", "! grep -q new app.env && ! [ -e dead ] || ! touch dead")
        self.tierkv(1, "not back: h0: --reload failed.*0 of 1 hosts", "put", "down/v", "new", "--rollout=1")

    def canary_flaps(self) -> None:
        self.fleet("flaps", 1, "--health", "grep -q old app.env || rm odd || ! touch odd", *QUICK_HEALTH)
        self.tierkv(1, "aborted", "put", "flaps/v", "new", "--rollout=1", "--bake=1s", "--step-timeout=9s")

    def host_reloads_for_long(self) -> None:
        self.fleet("long", 1)
        Host(self, "long", "slow", "--command-timeout=1h", "--reload", "grep -q old app.env || exec sleep 1h")
        wait(lambda: any(report["host"] == "slow" for report in self.reports("key=long/v")))
        self.tierkv(0, "", "put", "long/v", "new")
        wait(lambda: any(watcher.get("idle_ms", 0) > 10000 for node in self.cluster.nodes
                         for watcher in node.api("GET", "/watchers?key=long/v")["watchers"]))
        self.tierkv(1, "slow: it is silent, or still", "put", "long/v", "x", "--wait", "--step-timeout=1s")
        revision = self.row("long/v")["mod_revision"]  # It goes on reporting, and so stays listed
        wait(lambda: any(watcher["delivery"]["host"] == "slow" and watcher["revision"] >= revision
                         for node in self.cluster.nodes
                         for watcher in node.api("GET", "/watchers?key=long/v")["watchers"]))

    def gate_hangs(self) -> None:
        self.fleet("hangs", 1)
        self.tierkv(1, "--gate was killed.*aborted", "put", "hangs/v", "new", "--rollout=1", "--bake=0",
                    "--gate=[ ! -e gated ] && touch gated || sleep 600")

    def test_silence_ends_a_rollout(self) -> None:
        # Each of these waits for seconds, so they run side by side.
        with ThreadPoolExecutor(12) as pool:
            stories = (self.canary_is_cut_off, self.canary_restarts, self.canary_is_gone, self.canary_stops,
                       self.gate_hangs, self.canary_stays_down, self.canary_flaps, self.host_reloads_for_long)
            for future in [pool.submit(self.driver_dies, n) for n in (0, 1, 2, 99)] + [
                    pool.submit(story) for story in stories]:
                future.result()

    def test_a_failover_in_each_step_causes_no_abort(self) -> None:
        hosts = self.fleet("over", 4)
        driver = self.start("put", "over/v", "new", "--rollout=1,50%,100%", "--bake=3s")
        for n in (1, 2, 4):
            wait(lambda: sum(host.has("new") for host in hosts) >= n or driver.poll() is not None)
            self.cluster.heal()
            self.cluster.leader().kill()
        self.finish(driver, 0, "step 3: 4 of 4")
        self.assertEqual({" ".join(host.values()) for host in hosts}, {"old new"})

    def test_a_canary_that_is_stopped_is_replaced_unless_it_is_unhealthy(self) -> None:
        self.tierkv(0, "", "put", "swap/v", "old")
        hosts = [Host(self, "swap", name, "--rollout", "--health=! [ -e down ]", "--health-interval=1h")
                 for name in "ab"]
        self.await_hosts("swap", 2, "starting")
        driver = self.start("put", "swap/v", "new", "--rollout=1")
        for is_down in (False, True):
            name = wait(lambda: [report["host"] for report in self.reports("key=.rollout/swap/")
                                 if "candidate" in report["rollout"]])[0]
            host = hosts["ab".index(name)]
            if is_down:
                (host.folder / "down").touch()
            host.process.terminate()
            host.process.wait(WAIT_S_MAX)
        self.finish(driver, 1, f"{name}: it has stopped while it was unhealthy")

    def test_a_change_that_stops_its_hosts_reaches_only_three(self) -> None:
        folder = self.stage.folder / "fall"
        folder.mkdir()
        self.tierkv(0, "", "put", "fall/v", "old")
        hosts = {name: self.start("exec", "fall/", "--follow", "--rollout", f"--instance={name}",
                                  "--health=true", *QUICK_HEALTH, "--", "sleep", "600", folder=folder)
                 for name in "abcde"}
        self.await_hosts("fall", 5, "passing")
        driver = self.start("put", "fall/v", "new", "--rollout=1", "--bake=1h")
        for _ in range(3):
            name = wait(lambda: [report["host"] for report in self.reports("key=.rollout/fall/")
                                 if "candidate" in report["rollout"] and report["host"] in hosts])[0]
            host = hosts.pop(name)
            host.terminate()
            host.wait(WAIT_S_MAX)
        self.finish(driver, 1, "too many hosts.*(not back: .: it has stopped.){3}aborted; 0 of 3")

    def test_the_hosts_that_a_change_leaves_running_do_not_hide_the_others(self) -> None:
        for prefix, n_stopped, code, pattern in (
                ("few", 1, 0, "step 1: 3 of 3.*warning: h0: it has stopped with the change"),
                ("most", 3, 1, "too many hosts.*(not back: h.: it has stopped.){3}aborted; 1 of 4")):
            self.tierkv(0, "", "put", f"{prefix}/v", "old")
            # A host without a passed check holds the step up.
            hosts = [Host(self, prefix, f"h{i}", "--rollout", "--health=! [ -e down ]",
                          *(["--health-interval=1h"] if i < n_stopped else QUICK_HEALTH)) for i in range(4)]
            self.await_hosts(prefix, n_stopped, "starting")
            self.await_hosts(prefix, 4 - n_stopped, "passing")
            driver = self.start("put", f"{prefix}/v", "new", "--rollout=100%", "--bake=1s")
            wait(lambda: sum("candidate" in report["rollout"]
                             for report in self.reports(f"key=.rollout/{prefix}/")) == 4)
            for host in hosts[:n_stopped]:
                (host.folder / "down").touch()
                host.process.terminate()
            self.finish(driver, code, pattern)

    def test_only_affected_hosts_test_a_change(self) -> None:
        plain, = self.fleet("hide", 1)
        self.tierkv(0, "", "put", "over-hide/v", "mine")
        for name in "abc":
            Host(self, "hide", name, "--rollout", "over-hide", "--optional=over-hide")
        self.await_hosts("hide", 4)
        self.tierkv(1, "h0: --reload failed.*1 of 1 hosts", "put", "hide/v", "unloadable", "--rollout=1")
        self.tierkv(0, "held", "put", "hide/v", "new", "--hosts=a")
        held = json.loads(self.row(".rollout/hide/")["value"])["id"]
        wait(lambda: any(report["host"] == "h0" and report["rollout"]["previewed"] == held
                         for report in self.reports("key=.rollout/hide/")))
        self.tierkv(1, "affects other hosts", "rollout", "promote", "hide")
        self.tierkv(0, "", "rollout", "abort", "hide")
        plain.process.terminate()
        plain.process.wait(WAIT_S_MAX)
        driver = self.start("put", "hide/v", "unloadable", "--rollout=1")
        wait(lambda: len({report["host"] for report in self.reports("key=.rollout/hide/")
                          if report["rollout"]["previewed"] != held}) == 3)
        Host(self, "hide", "h0", "--rollout", "own-hide", "--optional=own-hide")
        self.finish(driver, 1, "h0: --reload failed")
        file = self.stage.write("hide.json", {"v": "unloadable", "w": 1})
        self.tierkv(1, "step 1: h0: --reload", "import", file, "--into=hide/", "--rollout=1", "--bake=0")
        self.tierkv(0, "", "put", "own-hide/v", "mine")
        self.tierkv(0, "step 1: not tested", "put", "hide/v", "new", "--rollout=1")
        self.tierkv(1, "was promoted .*not tested", "rollout", "status", "hide")

    def test_a_hotfix_wins(self) -> None:
        hosts = self.fleet("fix", 2)
        driver = self.start("put", "fix/v", "new", "--rollout=100%", "--bake=0", self.gate("fix"))
        for number, _ in enumerate(self.gates("fix", driver)):
            if number == 1:
                self.tierkv(0, "", "put", "fix/v", "hotfix")
                wait(lambda: all(host.has("hotfix") for host in hosts))
        self.finish(driver, 1, "another client has changed")
        self.tierkv(0, "held", "put", "fix/v", "new", "--hosts=h0")
        self.tierkv(0, "", "put", "fix/v", "later")
        self.tierkv(1, "not promoted", "rollout", "promote", "fix")
        self.tierkv(0, r"ends in 3\d+ s.*cannot be promoted", "rollout", "status", "fix")
        self.assertEqual(self.row("fix/v")["value"], "later")

    def test_a_host_that_fails_during_the_last_gate_prevents_the_promotion(self) -> None:
        host, = self.fleet("late", 1, "--health", "! [ -e down ]", *QUICK_HEALTH)
        driver = self.start("put", "late/v", "new", "--rollout=1", "--bake=0", self.gate("late"))
        for number, _ in enumerate(self.gates("late", driver)):
            if number == 1:
                (host.folder / "down").touch()
                wait(lambda: host.has("old"))
        self.finish(driver, 1, "--health failed")

    def test_a_failed_canary_is_promoted_only_by_force(self) -> None:
        host, = self.fleet("force", 1)
        self.tierkv(0, "", "put", "force/v", "unloadable", "--hosts=h0")
        wait(lambda: len(host.values()) == 3)
        self.tierkv(1, "failed on h0: --reload", "rollout", "promote", "force")
        host.process.kill()
        host.process.wait()
        Host(self, "force", "h0", "--rollout")
        wait(lambda: "before its restart" in self.tierkv(0, "", "rollout", "status", "force"))
        self.tierkv(0, "1 key", "rollout", "promote", "force", "--force")

    def canary_is_gone(self) -> None:
        host, = self.fleet("gone", 1)
        self.tierkv(0, "", "put", "gone/v", "new", "--hosts=h0")
        host.process.terminate()
        host.process.wait(WAIT_S_MAX)
        self.tierkv(1, "a chosen host is gone", "rollout", "promote", "gone")

    def test_hosts_that_have_ended_or_follow_other_keys_are_told_apart(self) -> None:
        leaving = self.fleet("part/sub", 2)[0].process
        leaving.terminate()
        leaving.wait(WAIT_S_MAX)
        self.tierkv(0, "1 of 1 hosts have applied", "put", "part/sub/v", "a", "--wait")
        self.tierkv(0, "", "put", "over-part/v", "mine")
        Host(self, "part", "parent", "--rollout")
        Host(self, "part/sub", "layered", "--rollout", "over-part", "--optional=over-part")
        self.await_hosts("part", 1)
        self.await_hosts("part/sub", 2)
        self.tierkv(0, "2 hosts take part.* 1 other watcher.*left the output of 1 of",
                    "put", "part/sub/v", "b", "--rollout=100%", "--bake=0")

    def test_a_host_of_all_keys_gets_no_candidate(self) -> None:
        self.fleet("whole", 1)
        self.tierkv(0, "", "put", ".rollout/own", "permanent")
        self.tierkv(0, "held", "put", "whole/v", "untested", "--hosts=h0")
        self.tierkv(0, "", "sync", ".", "dotted")
        self.assertEqual(os.listdir(self.stage.folder / "dotted/rollout"), ["own"])
        self.tierkv(0, "", "render", "", "--to=whole.properties")
        self.assertNotIn("untested", (self.stage.folder / "whole.properties").read_text())

    def test_the_rollout_of_a_parent_or_child_is_named(self) -> None:
        self.fleet("kin/mid", 1)
        self.tierkv(0, "held", "put", "kin/mid/sub/v", "new", "--hosts=h0")
        for action, prefix in (("abort", "kin/mid/sub/"), ("status", "kin/")):
            self.tierkv(1, f"{prefix} has no rollout, but kin/mid/ has one", "rollout", action, prefix)
        self.tierkv(1, "has no rollout\n", "rollout", "status", "kin/other/")
        self.tierkv(4, "no host follows kin/ .*prefix must contain all", "put", "kin/v", "x", "--rollout=1")

    def test_a_host_that_has_another_candidate_says_so(self) -> None:
        for key in ("lower/v", "upper/v"):
            self.tierkv(0, "", "put", key, "old")
        Host(self, "lower", "both", "--rollout", "upper", "--optional=upper")
        self.await_hosts("lower", 1)
        self.tierkv(0, "held", "put", "lower/v", "hidden", "--hosts=both")
        wait(lambda: "both: candidate" in self.tierkv(0, "", "rollout", "status", "lower"))
        self.tierkv(0, "held", "put", "upper/v", "new", "--hosts=both")
        wait(lambda: "both: waiting, it has the candidate of another rollout\n"
             in self.tierkv(0, "", "rollout", "status", "upper"))

    def test_wait_includes_the_health_check(self) -> None:
        self.fleet("sick", 1, "--health", "! grep -q bad app.env", *QUICK_HEALTH)
        self.tierkv(1, "h0: it has the change, but --health fails", "put", "sick/v", "bad", "--wait")
        self.tierkv(0, "1 of 1 hosts", "put", "sick/v", "good", "--wait")

    def test_a_gate_gets_the_token_and_the_hooks_of_hosts_do_not(self) -> None:
        self.fleet("token", 1, "--health", 'test -z "$TIERKV_TOKEN"', *QUICK_HEALTH)
        self.tierkv(0, "", "put", "token/v", "new", "--rollout=1", "--bake=0", '--gate=test "$TIERKV_TOKEN"')

    def test_hosts_of_one_name_get_a_warning(self) -> None:
        self.fleet("twins", 1)
        self.start("render", "twins/", "--to=twin.env", "--follow", "--rollout", "--instance=h0")
        wait(lambda: len({report["run"] for report in self.reports("key=.rollout/twins/")}) == 2)
        self.tierkv(0, "warning: 2 hosts have only 1 name.*--instance.*2 of 2 hosts healthy for 0s",
                    "put", "twins/v", "new", "--rollout=1", "--bake=0")

    def test_a_candidate_has_the_type_that_its_schema_gives_it(self) -> None:
        folder = self.stage.folder / "typed"
        folder.mkdir()
        schema = self.stage.write("typed.json", {"properties": {"pin": {"type": "string"}}})
        self.tierkv(0, "", "rule", "set", "typed/", "--format=json", "--schema", schema)
        self.tierkv(0, "", "put", "typed/pin", "none")
        self.start("render", "typed/", "--to=a.json", "--follow", "--rollout", "--instance=a", folder=folder)
        self.await_hosts("typed", 1)
        self.tierkv(0, "", "put", "typed/pin", "1234", "--hosts=a")
        wait(lambda: "1234" in (folder / "a.json").read_text())
        self.assertEqual(json.loads((folder / "a.json").read_text()), {"pin": "1234"})

    def test_other_watchers_see_nothing_until_the_promotion(self) -> None:
        self.fleet("quiet", 1)
        plain = Host(self, "quiet", "plain")
        wait(lambda: plain.has("old")
             and len({report["host"] for report in self.reports("key=quiet/v")}) == 2)
        after = self.row("quiet/v")["mod_revision"]
        port = int(self.node.address.split(":")[1])
        with ThreadPoolExecutor() as pool, socket.create_connection((HOST, port)) as etcd:
            consul = pool.submit(self.node.api, "GET", f"/v1/kv/quiet/?recurse&index={after}&wait=3m")
            keys = {"key": "quiet/", "range_end": "quiet0"}
            body = json.dumps({"create_request": {"start_revision": after + 1, **{
                name: base64.b64encode(key.encode()).decode() for name, key in keys.items()}}})
            etcd.sendall(f"POST /v3/watch HTTP/1.1\r\nHost: {HOST}\r\nAuthorization: {ROOT_TOKEN}\r\n"
                         f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
            wait(lambda: bool(self.node.api("GET", "/watchers?key=quiet/v")["total"] >= 2))
            self.tierkv(1, "[1-3] other watcher.*aborted", "put", "quiet/v", "unloadable", "--rollout=1")
            self.tierkv(0, "", "put", "quiet/v", "new", "--rollout=1", "--bake=0")
            self.assertEqual(base64.b64decode(consul.result()[0]["Value"]), b"new")
            events = b""
            while b'"value"' not in events:
                events += etcd.recv(65536) or self.fail(events)
            self.assertIn(b'"value":"' + base64.b64encode(b"new"), events)
            self.assertEqual(events.count(b'"value"'), 1)
        wait(lambda: plain.values() == ["old", "new"])

    def test_rights_and_secrets(self) -> None:
        self.fleet("safe", 1)
        self.tierkv(0, "", "rule", "set", "safe/", "--secret")
        narrow = self.user("narrow", ("safe/", "read write watch"))
        wide = self.user("wide", ("safe/", "read write watch"), (".rollout/safe/", "read write watch"))
        self.tierkv(4, "rights read and write on .rollout/safe/", "put", "safe/v", "x", "--rollout=1",
                    token=narrow)
        self.tierkv(4, "rights read and watch on .rollout/safe/,", "render", "safe/", "--to=safe.env",
                    "--follow", "--rollout", token=narrow)
        self.tierkv(4, "rights read and write on .rollout/safe/", "rollout", "status", "safe", token=narrow)
        below = self.user("below", ("safe/db/", "read write"), (".rollout/safe/db/", "read write"))
        self.tierkv(4, "no host follows safe/db/.*rights read and write on .rollout/safe/;",
                    "put", "safe/db/v", "x", "--rollout=1", token=below)
        reader = self.user("reader", ("safe/", "read"), (".rollout/safe/", "read write"))
        self.tierkv(4, "a rollout needs the right write on safe/", "put", "safe/v", "x", "--rollout=1",
                    token=reader)
        self.tierkv(0, "held", "put", "safe/db/v", "x", "--hosts=h0", "--note=" + "é" * 1000)
        self.tierkv(4, "rights read and write on .rollout/safe/", "rollout", "status", "safe", token=below)
        said = self.tierkv(1, "has no rollout", "rollout", "status", "safe/db", token=below)
        self.assertNotIn("has one", said)
        self.assertEqual(self.tierkv(0, "", "rollout", "status", "safe").count("é"), 100)
        self.tierkv(0, "", "rollout", "abort", "safe")
        for secret in ("first-secret", "second-secret"):
            self.tierkv(0, "revision", "put", "safe/v", secret, "--rollout=1", "--bake=0", token=wide)
        versions = self.node.api("GET", "/history/.rollout/safe/v")["versions"]
        for path in ("/history/.rollout/safe/v", f"/key/.rollout/safe/v?revision={versions[-1]['revision']}"):
            self.assertIn(b"first-secret", self.node.request("GET", path)[1])
            self.assertNotIn(b"first-secret", self.node.request("GET", path, token=wide)[1])
        self.tierkv(0, "", "erase", "safe/v")
        self.assertNotIn(b"first-secret", self.node.request("GET", "/history/.rollout/safe/v")[1])

    def test_a_manual_canary_is_promoted_or_aborted_from_anywhere(self) -> None:
        chosen, other = self.fleet("manual", 2)
        self.tierkv(1, "has no rollout", "rollout", "status", "manual")
        for value, action in (("bad", "abort"), ("good", "promote")):
            self.tierkv(0, "held", "put", "manual/v", value, "--hosts=h0", "--hold=24h", "--note=why")
            wait(lambda: "h0: candidate\n1 other host" in self.tierkv(0, "", "rollout", "status", "manual/"))
            self.tierkv(4, "has a rollout already", "put", "manual/w", "x", "--rollout=1")
            self.tierkv(0, "", "rollout", action, "manual")
            wait(lambda: chosen.has("old") or other.has("good"))
        self.assertEqual((chosen.values(), other.values()), (["old", "bad", "old", "good"], ["old", "good"]))
        self.tierkv(0, "why", "history", "manual/v")
        for value, action, code in (("a", "abort", 1), ("b", "promote", 0), ("c", "signal", 1)):
            driver = self.start("put", "manual/v", value, "--rollout=100%", "--bake=1h", "--json")
            wait(lambda: chosen.has(value))
            if action == "signal":
                driver.terminate()
            else:
                self.tierkv(0, "", "rollout", action, "manual")
            self.finish(driver, code, '"aborted":true' if code else '"revision":')
        wait(lambda: chosen.has("b"), seconds=bound_s(20))  # Before the lease would end

    def test_a_host_that_ends_or_cannot_read_the_plan_has_the_base(self) -> None:
        host, = self.fleet("leave", 1)
        self.tierkv(0, "", "put", "leave/v", "new", "--hosts=h0")
        wait(lambda: host.has("new"))
        host.process.terminate()
        self.assertEqual((host.process.wait(WAIT_S_MAX), host.values()), (0, ["old", "new", "old"]))
        self.tierkv(0, "", "put", ".rollout/leave/", '{"format":2,"id":"1","hosts":["h0"]}')
        Host(self, "leave", "h0", "--rollout")
        wait(lambda: any("later tierkv" in str(report) for report in self.reports("key=leave/v")))
        self.assertTrue(host.has("old"))

    def test_an_abort_returns_to_the_last_good_base(self) -> None:
        host, = self.fleet("both", 1)
        self.tierkv(0, "", "put", "both/v", "new", "--hosts=h0")
        wait(lambda: host.has("new"))
        self.tierkv(0, "", "put", "both/w", "unfit")
        wait(lambda: host.has("old"))
        self.assertNotIn("unfit", (host.folder / "app.env").read_text())

    def test_unhealthy_hosts_are_left_out_and_failures_can_be_tolerated(self) -> None:
        hosts = self.fleet("some", 4, "--health",
                           "! [ -e down ] && ! { [ -e weak ] && grep -q new app.env; }",
                           *QUICK_HEALTH)
        (hosts[0].folder / "down").touch()
        (hosts[1].folder / "weak").touch()
        self.await_hosts("some", 1, "failing")
        self.tierkv(1, "h0: unhealthy.*3 hosts take part; .* 1 unhealthy.*h1: --health", "put", "some/v",
                    "new",
                    "--rollout=100%")
        self.assertEqual(hosts[0].values(), ["old"])
        self.await_hosts("some", 3, "passing")
        self.tierkv(0, "2 of 3 hosts healthy", "put", "some/v", "new", "--rollout=100%", "--bake=1s",
                    "--tolerate=1")

    def test_wrong_options_write_nothing(self) -> None:
        self.fleet("wrong", 1)
        self.tierkv(0, "", "put", "wrong/brief", "x", "--ttl=1h")
        self.tierkv(4, "cannot keep the TTL", "put", "wrong/brief", "y", "--rollout=1")
        self.tierkv(0, "", "rule", "set", "wrong/", "--suffix=.json", "--format=json")
        revision = self.node.api("GET", "/watchers?key=x")["revision"]
        for code, pattern, *options in (
                (2, "growing", "--rollout=50%,10%"), (2, "growing", "--rollout=0"),
                (2, "growing", "--rollout=101%"),
                (2, "growing", "--rollout=1,"), (2, "only with --rollout", "--bake=5m"),
                (2, "only one", "--rollout=1", "--wait"),
                (2, "--bake must", "--rollout=1", "--bake=soon"), (2, "only with --hosts", "--hold=1h"),
                (2, "--tolerate", "--rollout=1", "--tolerate=some"), (2, "--ttl", "--rollout=1", "--ttl=1h"),
                (2, "--gate needs a command", "--rollout=1", "--bake=0", "--gate="),
                (4, "no healthy host called h9", "--hosts=h0,h9")):
            self.tierkv(int(str(code)), str(pattern), "put", "wrong/v", "new", *map(str, options))
        self.tierkv(4, "no host follows nobody/", "put", "nobody/v", "new", "--rollout=1")
        self.tierkv(4, "follows nobody/", "put", "nobody/v", "new", "--wait")
        self.tierkv(4, "JSON|json", "put", "wrong/a.json", "{", "--rollout=1")
        self.tierkv(0, "1 host takes part", "import", self.stage.write("a.env", "v=new\n"), "--into=wrong/",
                    "--rollout=1",
                    "--dry-run")
        self.tierkv(2, "only with --follow", "render", "wrong/", "--to=a.json", "--rollout")
        self.assertEqual(self.node.api("GET", "/watchers?key=x")["revision"], revision)
        self.tierkv(2, "--health needs a command", "exec", "none/", "--follow", "--rollout", "--health= ",
                    "--", "true")
        self.tierkv(2, "--signal", "exec", "none/", "--follow", "--rollout", "--signal=HUP", "--", "true")
        for part in ("0/2", "3/2", "1", "1/2000", "1/2x"):
            self.assertEqual(self.node.request("GET", f"/watchers?key=x&part={part}")[0], 400)

    def test_wait_names_the_hosts_that_lack_the_change(self) -> None:
        for key in ("a/v", "b/v", "c/v"):
            self.tierkv(0, "", "put", f"all/{key}", "old")
        hosts = [Host(self, f"all/{name}", name) for name in "abc"]
        wait(lambda: len({report["host"] for report in self.reports("prefix=all/")}) == 3)
        file = self.stage.write("all.json", {"a": {"v": "new"}, "c": {"v": "new"}})
        self.tierkv(0, "2 of 2 hosts have applied", "import", file, "--into=all/", "--wait")
        self.assertEqual([host.values() for host in hosts], [["old", "new"], ["old"], ["old", "new"]])
        file = self.stage.write("all.json", {"a": {"v": "unfit"}, "c": {"v": "last"}})
        for count in ("1 of 2", "2 of 3"):  # The second time it writes nothing
            self.tierkv(1, f"a: --check failed with exit code 1\n.*{count}", "import", file, "--into=all/",
                        "--wait")
        hosts[1].process.send_signal(signal.SIGSTOP)
        self.tierkv(1, "b: it has not applied", "put", "all/b/v", "new", "--wait", "--step-timeout=1s")

    def test_wait_counts_only_the_hosts_of_the_changed_keys(self) -> None:
        for key in ("a/v", "ab/v"):
            self.tierkv(0, "", "put", f"own/{key}", "old")
        for name in ("a", "ab"):
            Host(self, f"own/{name}", name)
        wait(lambda: len({report["host"] for report in self.reports("prefix=own/")}) == 2)
        self.tierkv(1, "ab: --check failed", "put", "own/ab/v", "unfit", "--wait")
        file = self.stage.write("own.json", {"a": {"v": "new"}, "c": {"v": "new"}})
        self.tierkv(0, "1 of 1 hosts have applied", "import", file, "--into=own/", "--wait")
        self.tierkv(4, "nothing was written", "put", "own/a", "x", "--wait")

    def test_an_outdated_host_is_named_before_anything_is_written(self) -> None:
        host, = self.fleet("elder", 1)
        after = self.node.api("PUT", "/key/elsewhere", b"x")["revision"]
        with ExitStack() as polls:
            for prefix in ("elder/", ".rollout/elder/"):
                poll = polls.enter_context(
                    socket.create_connection((HOST, int(self.node.address.split(":")[1]))))
                poll.sendall(f"GET /watch?prefix={prefix}&after={after}&wait=1m HTTP/1.1\r\nHost: {HOST}\r\n"
                             f"Authorization: Bearer {ROOT_TOKEN}\r\nUser-Agent: tierkv/0.5.0\r\n"
                             "tierkv-delivery: command=sync&run=1&host=a&rollout=1\r\n\r\n".encode())
            self.await_hosts("elder", 2)
            wait(lambda: "a" in [report["host"] for report in self.reports("prefix=elder/")])
            for option in ("--rollout=1", "--hosts=h0", "--wait"):
                self.tierkv(4, "^tierkv: a: its tierkv is too old[^\n]*\n[^\n]*nothing was written",
                            "put", "elder/v", "new", option)
        self.assertEqual(self.node.api("GET", "/watchers?key=x")["revision"], after)
        self.assertEqual(host.values(), ["old"])

    def test_a_failure_names_its_cause_beside_other_writers(self) -> None:
        def named() -> list[int]:
            self.node.api("PUT", "/key/elsewhere", str(time.time()).encode())
            return [report["failure"]["revision"] for report in self.reports("prefix=cause/")
                    if "failure" in report]

        self.tierkv(0, "", "import", self.stage.write("cause.env", "v=old\nneeded=1\n"), "--into=cause/")
        host = Host(self, "cause", "a", "--settle=300ms", "--check", 'grep -qi needed "$TIERKV_CANDIDATE"')
        wait(lambda: self.reports("prefix=cause/"))
        cause = self.node.api("DELETE", "/key/cause/needed")["revision"]
        wait(lambda: named() and (host.folder / "log").read_text().count("is not delivered") >= 3)
        self.assertEqual(set(wait(named)), {cause})


class Application:
    """Reads a host's file at each POST, and is ill while it has the value `bad`."""

    def __init__(self, test: Fixture, prefix: str, *options: str) -> None:
        self.test, self.address = test, test.stage.free_address()
        self.folder = test.stage.folder / prefix
        self.folder.mkdir()
        self.loaded, self.release = "", threading.Event()
        self.requests: list[tuple[str, str, list[str]]] = []
        test.addCleanup(self.release.set)
        self.sidecar = test.start(
            "render", prefix, "--to=app.env", "--follow", "--settle=0", "--rollout", "--instance=pod",
            f"--reload-url=http://{self.address}/-/reload?a=1,2", *options, folder=self.folder)

    def log(self) -> str:
        return (self.folder / "log").read_text()

    def answer(self, method: str) -> tuple[int, bytes]:
        if method == "GET" and "bad" in self.loaded:
            return 503, b"no\r\n\x1b\xffdatabase " + "\u00e4".encode() * 500
        if method == "GET":
            return 204, b""
        text = (self.folder / "app.env").read_text()
        if "slow" in text:
            self.release.wait()
        if "moved" in text:
            return 302, b"see elsewhere"
        self.loaded = text
        return 200, b"done"

    def listen(self, address: str = "", tls: ssl.SSLContext | None = None) -> None:
        application = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                application.requests.append((self.command, self.path, sorted(self.headers)))
                status, body = application.answer(self.command)
                with suppress(OSError):
                    self.send_response(status)
                    self.end_headers()
                    self.wfile.write(body)

            do_POST = do_GET

            def log_message(self, *_: Any) -> None:
                pass

        port = int((address or self.address).split(":")[1])
        server = http.server.ThreadingHTTPServer((HOST, port), Handler)
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.test.addCleanup(server.server_close)
        self.test.addCleanup(server.shutdown)


class Urls(Fixture):
    """--reload-url and --health-url."""

    def application(self, prefix: str, *options: str) -> Application:
        self.tierkv(0, "", "put", f"{prefix}/v", "old")
        return Application(self, prefix, *options)

    def failures(self, prefix: str) -> set[tuple[int, str]]:
        return {(report["failure"]["revision"], report["failure"]["message"])
                for report in self.reports(f"prefix={prefix}/") if "failure" in report}

    def test_a_sidecar_waits_for_its_application_and_then_judges_it(self) -> None:
        proxy = f"http://{self.stage.free_address()}"
        self.enterContext(mock.patch.dict(self.stage.environment, http_proxy=proxy))
        health = self.stage.free_address()
        application = self.application("side", f"--health-url=http://{health}", *QUICK_HEALTH)
        wait(lambda: "waiting for the application" in application.log() and self.reports("prefix=side/"))
        self.await_hosts("side", 1, "failing")
        self.assertEqual(wait(lambda: self.failures("side")),
                         {(0, f"--health-url failed: cannot connect to http://{health}")})
        application.listen()
        wait(lambda: any(report["applied"] for report in self.reports("prefix=side/")))
        self.assertEqual(application.requests,
                         [("POST", "/-/reload?a=1,2", ["Accept", "Content-Length", "Host"])])
        application.listen(health)
        self.await_hosts("side", 1, "passing")
        wait(lambda: not self.failures("side"))
        self.tierkv(0, "", "put", "side/v", "new", "--rollout=1", "--bake=200ms")
        self.tierkv(1, "--health-url failed: status 503\n", "put", "side/v", "bad", "--rollout=1")
        self.tierkv(1, "was aborted.*--health-url failed: status 503\n", "rollout", "status", "side")
        wait(lambda: application.loaded == "V=new\n")
        self.assertIn("--health-url failed: status 503: no database " + 20 * "\u00e4", application.log())

    def test_a_sidecar_without_its_application_has_not_applied_a_change(self) -> None:
        health = self.stage.free_address()
        self.application("early", f"--health-url=http://{health}", "--health-start=1h")
        wait(lambda: self.reports("prefix=early/"))
        self.tierkv(1, "0 of 1 hosts have applied", "put", "early/v", "new", "--wait", "--step-timeout=1s")

    def test_a_pod_that_starts_during_a_rollout_keeps_the_candidate(self) -> None:
        first = self.application("late")
        first.listen()
        wait(lambda: first.loaded)
        self.await_hosts("late", 1)
        self.tierkv(0, "held", "put", "late/v", "new", "--hosts=pod")
        first.sidecar.terminate()
        first.sidecar.wait(WAIT_S_MAX)
        first.folder.rename(first.folder.with_name("late-first"))
        second = Application(self, "late")
        wait(lambda: "waiting for the application" in second.log())
        second.listen()
        self.assertEqual(wait(lambda: second.loaded), "V=new\n")
        self.tierkv(0, "", "rollout", "promote", "late")

    def test_a_dead_or_refusing_url_fails_with_its_cause(self) -> None:
        application = self.application("causes")
        self.await_hosts("causes", 1)
        self.tierkv(1, f"--reload-url failed: cannot connect to http://{application.address}",
                    "put", "causes/v", "unheard", "--wait")
        application.listen()
        wait(lambda: application.loaded == "V=unheard\n")
        self.tierkv(1, "--reload-url failed: status 302\n", "put", "causes/v", "moved", "--wait")
        self.assertEqual({message for _, message in self.failures("causes")},
                         {"--reload-url failed: status 302"})
        self.assertIn("status 302: see elsewhere", application.log())

    def test_a_mended_file_reaches_an_application_that_has_crashed(self) -> None:
        self.tierkv(0, "", "put", "crashed/v", "broken")
        file = self.stage.folder / "crashed.env"
        render = "render", "crashed", f"--to={file}"
        self.tierkv(0, "", *render)
        self.start(*render, "--follow", f"--reload-url=http://{self.stage.free_address()}")
        wait(lambda: any(report["applied"] for report in self.reports("prefix=crashed/")))
        self.tierkv(1, "cannot connect", "put", "crashed/v", "mended", "--wait")
        self.assertEqual(file.read_text(), "V=mended\n")

    def test_a_slow_url_fails_with_its_cause(self) -> None:
        self.tierkv(0, "", "put", "mute/v", "1")
        address = self.stage.free_address()
        with socket.create_server((HOST, int(address.split(":")[1]))):
            self.tierkv(6, "--reload-url failed: no response within --command-timeout", "render", "mute",
                        "--to=mute.env", f"--reload-url=http://{address}", "--command-timeout=300ms")

    def test_a_canary_whose_health_url_hangs_fails_with_that_cause(self) -> None:
        address = self.stage.free_address()
        with socket.create_server((HOST, int(address.split(":")[1]))):
            self.application("hangs", f"--health-url=http://{address}/?token=secret",
                             "--health-interval=100ms", "--health-start=1h").listen()
            wait(lambda: self.failures("hangs"))
            self.tierkv(1, r"step 1: pod: --health [^\n]* \(--health-url failed: no response within 5 s\)\n",
                        "put", "hangs/v", "new", "--rollout=1", "--step-timeout=1s")

    def test_https_needs_a_trusted_certificate(self) -> None:
        folder = self.stage.folder / "authority"
        self.tierkv(0, "", "certificates", "init", f"--folder={folder}")
        self.tierkv(0, "", "certificates", "node", "app", "localhost", f"--folder={folder}")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(folder / "app.pem", folder / "app.key")
        address = self.stage.free_address()
        application = self.application("tls")
        application.listen(address, tls)
        wait(lambda: "waiting for the application" in application.log())
        render = "render", "tls", "--to=tls.env", f"--reload-url=https://localhost:{address.split(':')[1]}"
        self.tierkv(6, "--reload-url failed: .*SSL_CERT_FILE", *render)
        with mock.patch.dict(self.stage.environment, SSL_CERT_FILE=str(folder / "ca.pem")):
            self.tierkv(0, "", *render)
        self.assertEqual(application.loaded, "V=old\n")

    def test_a_signal_interrupts_a_request(self) -> None:
        application = self.application("hung", "--command-timeout=1h")
        application.listen()
        wait(lambda: application.loaded)
        self.tierkv(0, "", "put", "hung/v", "slow")
        wait(lambda: len(application.requests) == 2)
        application.sidecar.terminate()
        self.assertEqual(application.sidecar.wait(WAIT_S_MAX), 0)

    def test_a_mistaken_option_is_refused_at_the_start(self) -> None:
        for pattern, *options in (
                ("write --reload-url", "--reload=http://localhost/"),
                ("write --health-url", "--health=https://a"),
                ("not both", "--reload=true", "--reload-url=http://localhost/"),
                ("must be http://", "--reload-url=localhost:80/"),
                ("must be http://", "--health-url=file:///x"),
                ("without a user", "--reload-url=http://a:b@localhost/")):
            self.tierkv(2, pattern, "render", "none", "--to=none.env", "--follow", "--rollout", *options)


if __name__ == "__main__":
    unittest.main()
