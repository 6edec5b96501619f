"""Dumps of any size and form are imported whole, or not at all, in bounded memory. See `run`."""
import base64
import gzip
import json
import lzma
import os
import random
import re
import signal
import subprocess
import sys
import threading
import time
import unittest
from collections.abc import Callable
from contextlib import closing, suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from harness import HOST, PATIENT, WAIT_S_MAX, Cluster, Node, Stage

SEED = int(os.environ.get("TIERKV_SEED") or str(random.getrandbits(32)), 0)
ROUNDS = int(os.environ.get("TIERKV_ROUNDS", 15))
TIMEOUT_S = 2
PIECES = ['"', "\\", "\\\\", '\\"', "{", "}", "[", "]", ",", ":", " ", "\n", "\0", "é", "😀", "/", "x" * 61]
ENCODINGS = ["utf-8", "utf-8", "utf-8-sig"]
Keys = dict[bytes, tuple[bytes, int]]


def coded(data: bytes) -> str:
    return base64.b64encode(data).decode()


def member(name: str, data: bytes) -> dict[str, str]:
    try:
        return {name: data.decode()}
    except UnicodeDecodeError:
        return {f"{name}_base64": coded(data)}


def bytes_of(entry: dict[str, Any], name: str) -> bytes:
    return str(entry[name]).encode() if name in entry else base64.b64decode(entry[f"{name}_base64"])


class Troubles(ThreadingHTTPServer):
    """A proxy before a node. It refuses the first list and a step for longer than the client's timeout.

    It also applies the first step, calls `after_first`, and loses that step's responses for as long.
    """

    def __init__(self, node: Node, first: str, refused: str, after_first: Callable[[], None]) -> None:
        super().__init__((HOST, 0), Relay)
        self.node, self.first, self.refused, self.after_first = node, first, refused, after_first
        self.began: dict[str, float] = {}
        self.lock = threading.Lock()

    def lasts(self, trouble: str) -> bool:
        return time.monotonic() - self.began.setdefault(trouble, time.monotonic()) < TIMEOUT_S + .2

    def before_write(self) -> None:
        pass


class Relay(BaseHTTPRequestHandler):
    server: Troubles

    def log_message(self, *_: Any, **__: Any) -> None:
        pass

    def forward(self, method: str, path: str, body: bytes) -> tuple[int, bytes]:
        """Keeps the response's headers, by which the client recognizes a node."""
        with closing(HTTPConnection(self.server.node.address, timeout=WAIT_S_MAX)) as connection:
            connection.request(method, path, body, {**self.headers, "tierkv-forward": "true"})
            response = connection.getresponse()
            self.marks = [(name, value) for name, value in response.getheaders()
                          if name.lower().startswith(("tierkv-", "content-type")) and "leader" not in name]
            return response.status, response.read()

    def answer(self, status: int, content: bytes) -> None:
        self.send_response(status)
        for name, value in [*self.marks, ("Content-Length", str(len(content)))]:
            self.send_header(name, value)
        with suppress(OSError):
            self.end_headers()
            self.wfile.write(content)

    def refuse(self, status: int) -> None:
        self.forward("GET", "/key/absent", b"")
        self.answer(status, b'{"error":"overloaded","message":"busy"}')

    def do_GET(self) -> None:
        proxy = self.server
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        del self.headers["Content-Length"], self.headers["Expect"]
        step = body.decode() if self.path == "/txn" else ""
        if self.path.startswith("/key?") and proxy.lasts("list"):
            return self.refuse(503)
        if proxy.refused in step and proxy.lasts("step"):
            return self.refuse(429)
        if self.command == "PUT" or b'"put"' in body:
            proxy.before_write()
        status, content = self.forward(self.command, self.path, body)
        if proxy.first in step and status == 200:
            with proxy.lock:
                if "loss" not in proxy.began:
                    proxy.after_first()
                if proxy.lasts("loss"):
                    return None
        return self.answer(status, content)

    do_POST = do_PUT = do_GET


class PromptRelay(Relay):
    protocol_version = "HTTP/1.1"  # Spares each request the wait for "100 Continue"


class Overtaker(Troubles):
    """A proxy that calls `interfere` before each write or dry run."""

    def __init__(self, node: Node, interfere: Callable[[], None]) -> None:
        super().__init__(node, "", "", lambda: None)
        self.RequestHandlerClass, self.interfere = PromptRelay, interfere

    def lasts(self, trouble: str) -> bool:
        return False

    def before_write(self) -> None:
        self.interfere()


class Dumps(unittest.TestCase):
    stage: Stage
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        print(f"TIERKV_SEED={SEED}", flush=True)
        cls.stage = cls.enterClassContext(Stage("dumps"))
        cls.cluster = Cluster(cls.stage, sys.argv[2], *PATIENT, names=["node1"])

    def setUp(self) -> None:
        self.dice = random.Random(SEED)
        self.prefix = self.id().rpartition(".")[2] + "/"
        self.command = [os.path.abspath(sys.argv[1]), "-e", self.cluster.nodes[0].address,
                        "-t", f"{WAIT_S_MAX}s"]
        self.said = ""

    def tierkv(self, *arguments: str, code: int = 0, piped: bytes = b"", **environment: str) -> str:
        result = subprocess.run([*self.command, *arguments], cwd=self.stage.folder, input=piped,
                                env={**self.stage.environment, **environment}, capture_output=True)
        self.said = result.stderr.decode(errors="replace")
        self.assertEqual(result.returncode, code, self.said)
        return result.stdout.decode(errors="replace")

    def stored(self, prefix: str = "") -> Keys:
        entries = json.loads(self.tierkv("export", prefix or self.prefix))["keys"]
        return {bytes_of(one, "key"): (bytes_of(one, "value"), one.get("flags", 0)) for one in entries}

    def assert_stored(self, keys: Keys) -> None:
        self.assertEqual(sorted(self.stored().items() ^ keys.items())[:3], [])

    def numbered(self, n: int, value: bytes = b"v") -> Keys:
        return {f"{self.prefix}{i:06}".encode(): (value, i % 3) for i in range(n)}

    def export_of(self, keys: Keys) -> dict[str, Any]:
        return {"revision": 1, "prefix": {"key": self.prefix},
                "keys": [{**member("key", key), **member("value", value), "flags": flags}
                         for key, (value, flags) in keys.items()]}

    def text(self, n: int) -> bytes:
        return "".join(self.dice.choices(PIECES, k=self.dice.randrange(n))).encode()

    def random_dump(self) -> tuple[Keys, str]:
        dice, kind = self.dice, self.dice.choice(["tierkv", "tierkv", "consul", "etcd"])
        keys = {f"{self.prefix}{i}".encode() + self.text(4).replace(b"\0", b""):
                (dice.choice([self.text(30), dice.randbytes(9), self.text(dice.choice([9] * 30 + [20000]))]),
                 0 if kind == "etcd" else dice.choice([0, 7, 2**64 - 1]))
                for i in range(dice.randrange(1, 60))}
        root: Any = self.export_of(keys)
        if kind == "consul":
            root = [{"key": key.decode(), "flags": flags, "value": coded(value)}
                    for key, (value, flags) in keys.items()]
        elif kind == "etcd":
            root = {"header": {"revision": 1},
                    "kvs": [{"key": coded(key), "value": coded(keys[key][0])} for key in keys]}
        text = json.dumps(root, indent=dice.choice([None, 0, 2]), sort_keys=dice.random() < .5,
                          ensure_ascii=dice.random() < .5)
        return keys, text.replace("\n", dice.choice(["\n", "\r\n"]))

    def test_any_form_is_read_as_python_reads_it(self) -> None:
        for _ in range(ROUNDS):
            keys, text = self.random_dump()
            self.tierkv("del", "--prefix", self.prefix)
            self.tierkv("import", "-", piped=text.encode(self.dice.choice(ENCODINGS)))
            self.assert_stored(keys)

    def test_what_python_refuses_writes_nothing(self) -> None:
        for _ in range(4 * ROUNDS):
            text = self.random_dump()[1]
            at = self.dice.choice([self.dice.randrange(len(text)), len(text) - self.dice.randrange(1, 9)])
            stray = self.dice.choice(["", *'"\\{}[],:'])
            text = text[:at] + stray + self.dice.choice([text[at + 1:], text[at:], ""])
            try:
                json.loads(text)
            except ValueError:
                if not re.search(r",\s*[]}]", text[max(at - 30, 0):at + 30]):  # Settings may have that.
                    self.tierkv("import", "-", piped=text.encode(), code=6)
        text = json.dumps(self.export_of(self.numbered(1)))[:-2] + ",]}"
        self.tierkv("import", "-", piped=text.encode(), code=6)
        self.assert_stored({})

    def test_another_encoding_writes_nothing(self) -> None:
        text = self.random_dump()[1]
        for encoding in "utf-16", "utf-16-le", "utf-16-be", "utf-32", "utf-32-le":
            self.tierkv("import", "-", piped=text.encode(encoding), code=6)
            self.assertRegex(self.said, "line 1.*not UTF-8")
        self.assert_stored({})

    def test_steps_put_and_delete(self) -> None:
        old = self.numbered(9000)
        self.assertIn("9000 keys", self.tierkv("import", self.stage.write("old", self.export_of(old))))
        self.assert_stored(old)
        new = {key: (b"w", 5) for key in self.dice.sample(sorted(old), 4000)}
        arguments = ("import", self.stage.write("new", self.export_of(new)), "--delete")
        self.tierkv(*arguments, code=4)
        self.assertIn("9000 keys differ", self.said)
        self.tierkv(*arguments, "--in-steps", "--dry-run")
        self.assert_stored(old)
        self.assertIn("9000 keys", self.tierkv(*arguments, "--in-steps"))
        self.assert_stored(new)
        self.assertEqual(self.tierkv(*arguments), "0 keys\n")

    def test_a_dry_run_takes_what_the_import_takes(self) -> None:
        for n in 0, 5000:
            dump = self.stage.write("dump", self.export_of(self.numbered(n)))
            self.assertEqual(self.tierkv("import", dump, "--dry-run").count("\n"), n)
        self.tierkv("import", dump, "--dry-run", "--delete", code=4)
        self.assert_stored({})

    def test_a_bad_entry_is_named(self) -> None:
        for entry, fault in [('{"value":"v"}', "entry 2 has no key"),
                             ('{"key":"","value":"v"}', "entry 2 has an empty key"),
                             ('{"key_base64":"?","value":"v"}', "entry 2 has a key that is not base64"),
                             ("7", "entry 2 is not an object"),
                             ('{"key":"b"}', 'the key "b" has no value'),
                             ('{"key":"b",\n"value":7}', 'the key "b" has a value that is not a string'),
                             ('{"key":"b","value_base64":"?"}', '"b" has a value that is not base64')]:
            text = '{"revision":1,"prefix":{"key":""},"keys":[\n{"key":"a","value":""},\n' + entry
            self.tierkv("import", "-", piped=(text + ",\n{}]}").encode(), code=6)
            self.assertRegex(self.said, f"line 3: .*{fault}")

    def test_a_compressed_file_is_recognized(self) -> None:
        for packed, command in [(gzip.compress(b"{}"), "gzip"), (lzma.compress(b"{}"), "xz"),
                                (b"\x28\xb5\x2f\xfd\x04\x58", "zstd"), (b"PK\3\4\x14\0", "unzip")]:
            self.tierkv("import", "-", piped=packed, code=6)
            self.assertRegex(self.said, f"is compressed.* {command} ")

    def test_ctrl_c_says_that_a_part_is_written(self) -> None:
        dump = self.stage.write("dump", self.export_of(self.numbered(5000)))
        node = self.cluster.nodes[0]
        # The rate keeps the import from ending before the signal.
        node.api("PUT", "/rules/slow", {"prefix": self.prefix, "write_bytes_per_second": 1})
        with subprocess.Popen(["env", "--default-signal=INT", *self.command, "import", dump],
                              stderr=subprocess.PIPE, text=True) as run:
            self.stage.wait("a key is written", lambda: bool(self.stored()))
            run.send_signal(signal.SIGINT)
            self.assertIn("The same command finishes the job", run.communicate()[1])
        self.assertEqual(run.returncode, -signal.SIGINT)
        self.tierkv("rule", "remove", "slow")

    def test_a_dump_that_is_cut_off_meanwhile_tells_what_is_written(self) -> None:
        dump = self.stage.write("dump", self.export_of(self.numbered(20000)))
        # The rate keeps the import from ending before the cut.
        self.cluster.nodes[0].api("PUT", "/rules/cut", {"prefix": self.prefix, "write_bytes_per_second": 1})
        with subprocess.Popen([*self.command, "import", dump], stderr=subprocess.PIPE, text=True) as run:
            self.stage.wait("a key is written", lambda: bool(self.stored()))
            os.truncate(dump, 0)
            self.tierkv("rule", "remove", "cut")
            said = run.communicate()[1]
        self.assertEqual(run.returncode, 6)
        self.assertIn(f"{len(self.stored())} keys were changed", said)

    def test_a_late_refusal_writes_nothing(self) -> None:
        keys = self.numbered(5000)
        large = {**keys, f"{self.prefix}z".encode(): (b"x" * 2000000, 0)}
        self.tierkv("import", self.stage.write("large", self.export_of(large)), code=4)
        self.assertIn("1 of 5001 changes is refused", self.said)
        dump = self.stage.write("many", self.export_of(keys))
        self.cluster.nodes[0].api("PUT", "/rules/few", {"prefix": self.prefix, "keys": 4500})
        self.tierkv("import", dump, code=4)
        self.assertIn("they reach 5000 keys of 4500", self.said)
        for quota in 2500, 500:
            self.cluster.nodes[0].api("PUT", "/rules/few", {"prefix": self.prefix, "keys": quota})
            self.tierkv("import", dump, "--in-steps", code=4)
            self.assertIn(f"they reach 5000 keys of {quota}", self.said)
        self.tierkv("rule", "remove", "few")
        self.assert_stored({})

    def test_a_large_dump_needs_little_memory_and_no_folder(self) -> None:
        text = json.dumps(self.export_of(self.numbered(100, b"x" * 1000000))).encode()
        (self.stage.folder / "dump").write_bytes(text)
        self.tierkv("import", "-", piped=text[:9 << 20], code=6, TMPDIR="missing")
        self.assertIn("warning: cannot write a temporary file in missing: No such file", self.said)
        self.assertIn("line 1: the dump is cut off", self.said)
        self.tierkv("import", "-", piped=text[:9 << 20], code=6)
        self.assertNotIn("warning", self.said)
        self.tierkv("import", "dump", "--delete", code=4)
        self.assertIn("--in-steps", self.said)
        self.assert_stored({})
        # A child's peak begins at that of its parent, so a small parent measures it.
        measure = ("import resource, subprocess, sys; subprocess.run(sys.argv[1:]); "
                   "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss >> 10)")
        command = ("env", "TMPDIR=missing", "ASAN_OPTIONS=quarantine_size_mb=1", sys.executable,
                   "-c", measure, *self.command, "import", "dump")
        output = self.stage.run(*command, "--wait", "--in-steps")
        self.assertIn("follows the changed keys; nothing was written", output)
        self.assertLess(int(output.split()[-1]), 96)
        output = self.stage.run(*command)
        self.assertIn("100 keys", output)
        self.assertLess(int(output.split()[-1]), 96)

    def test_a_killed_import_is_finished_by_the_same_command(self) -> None:
        keys = self.numbered(30000)
        dump = self.stage.write("dump", self.export_of(keys))
        node = self.cluster.nodes[0]
        with subprocess.Popen([*self.command, "import", dump], stdout=subprocess.DEVNULL) as first:
            path = f"/key/{self.prefix}000000"
            self.stage.wait("a key is written", lambda: node.request("GET", path)[0] == 200)
            first.kill()
        self.assertIn("30000 keys", self.tierkv("import", dump))
        self.assert_stored(keys)

    def overtaken_import(self, source: str, code: int, interfere: Callable[[], None], *options: str) -> str:
        """Another client writes after the comparison, and before each transaction."""
        with Overtaker(self.cluster.nodes[0], interfere) as proxy:
            threading.Thread(target=proxy.serve_forever, args=[.02]).start()
            try:
                return self.tierkv("-e", f"{HOST}:{proxy.server_port}", "import", source, *options, code=code)
            finally:
                proxy.shutdown()

    def test_busy_keys_stay_and_the_others_come_back(self) -> None:
        node, keys = self.cluster.nodes[0], self.numbered(4200)
        large = {f"{self.prefix}large".encode(): (b"v" * (600 << 10), 0)}
        for wanted, options in ((self.numbered(20), ()), ({**keys, **large}, ("--in-steps",))):
            names = sorted(key.decode() for key in wanted)
            busy = [names[0], names[7], names[-1], f"{self.prefix}extra"]

            def interfere() -> None:
                for name in busy:
                    node.api("PUT", f"/key/{name}", b"busy")
                node.api("PUT", f"/key/{names[3]}", b"v")

            self.tierkv("put", busy[-1], "old", "--by", "ann")
            dump = self.stage.write("dump", self.export_of(wanted))
            self.overtaken_import(dump, 0, interfere, "--delete", "--dry-run", *options)
            self.tierkv("del", names[3])
            output = self.overtaken_import(dump, 1, interfere, "--delete", "--json", *options)
            self.assertEqual([json.loads(output)[name] for name in ("keys", "stayed")], [len(wanted) - 4, 4])
            self.assertCountEqual(re.findall(r"stays: (\S+) was written at 2", self.said), busy, self.said)
            self.assert_stored({**wanted, **{name.encode(): (b"busy", 0) for name in busy}})
            self.tierkv("del", "--prefix", self.prefix)

    def test_a_file_of_settings_is_written_whole_unless_steps_are_allowed(self) -> None:
        def interfere() -> None:
            self.cluster.nodes[0].api("PUT", f"/key/{self.prefix}a", b"busy")

        file = self.stage.write("settings.json", {"a": "1", "b": "2"})
        self.overtaken_import(file, 1, interfere, "--into", self.prefix)
        self.assertIn("--in-steps", self.said)
        self.assertEqual(len(self.stored()), 1)
        self.overtaken_import(file, 1, interfere, "--into", self.prefix, "--in-steps")
        self.assertEqual([value for value, _ in self.stored().values()], [b"busy", b"2"])

    def troubled_import(self, node: Node, after_first: Callable[[], None], *options: str) -> None:
        """Another client changes a key of the first step, before that step is repeated."""
        keys, first = self.numbered(5000), f"{self.prefix}000000"

        def interfere() -> None:
            node.api("PUT", f"/key/{first}", b"later")
            after_first()

        with Troubles(node, first, f"{self.prefix}004999", interfere) as proxy:
            threading.Thread(target=proxy.serve_forever, args=[.02]).start()
            self.command[2:] = [f"{HOST}:{proxy.server_port}", "-t", f"{TIMEOUT_S}s"]
            try:
                output = self.tierkv("import", self.stage.write("dump", self.export_of(keys)), *options)
            finally:
                proxy.shutdown()
        self.assertIn("5000 keys", output)
        self.assertEqual(set(proxy.began), {"list", "step", "loss"})
        self.command[2:] = [node.address, "-t", f"{WAIT_S_MAX}s"]
        self.assert_stored({**keys, first.encode(): (b"later", 0)})

    def test_a_repeated_step_does_not_fail_its_own_conditions(self) -> None:
        self.troubled_import(self.cluster.nodes[0], lambda: None, "--in-steps")

    def test_a_step_repeated_after_a_failover_undoes_no_later_write(self) -> None:
        cluster = Cluster(self.stage, sys.argv[2], *PATIENT, names=["one", "two", "three"])
        follower = cluster.followers()[0]
        self.stage.wait("all three vote", lambda: 3 == sum(
            one["role"] == "voter" for one in follower.api("GET", "/members")["members"]))
        self.troubled_import(follower, lambda: cluster.leader().kill())


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "-v", *sys.argv[3:]])
