"""usage: from_etcd.py TIERKVD

Follows docs/guides/from-etcd.md. Types each column of its table from top to bottom, against a new cluster.
Both commands of a row must print the same facts, and have the same effect.
"""
import os
import pty
import re
import select
import signal
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from harness import PATIENT, ROOT, WAIT_S_MAX, Cluster, Node, Stage, expect

PAGE = (ROOT / "docs/guides/from-etcd.md").read_text()
TIERKVD = Path(sys.argv[1]).resolve()
TOOLS = ("etcdctl", "tierkv")
TRANSACTIONS = {
    "etcdctl": 'value("app/mode") = "green"\n\nput app/mode red\n\n\n',
    "tierkv": {"if": [{"key": "app/mode", "value": "green"}], "then": [{"put": "app/mode", "value": "red"}]},
}


def new_stage() -> Stage:
    stage = Stage("from-etcd")
    stage.environment |= {"PATH": f"{TIERKVD.parent}:{os.environ['PATH']}",
                          "ETCDCTL_COMMAND_TIMEOUT": f"{WAIT_S_MAX}s",
                          "ETCDCTL_DIAL_TIMEOUT": f"{WAIT_S_MAX}s"}
    return stage


def type_at_terminal(stage: Stage, line: str) -> tuple[int, str]:
    """Answers each prompt for a password. Returns the exit code and the output."""
    child, terminal = pty.fork()
    if child == 0:
        os.chdir(stage.folder)
        os.execve("/bin/sh", ["sh", "-c", line], stage.environment)
    output = ""
    with suppress(OSError):  # Reading fails once the command has ended
        while select.select([terminal], [], [], WAIT_S_MAX)[0]:
            output += os.read(terminal, 65536).decode()
            if re.search(r"(?i)(password|again)[^\n]*: $", output):
                os.write(terminal, b"a-long-secret\n")
        os.killpg(child, signal.SIGKILL)
    status = os.waitpid(child, 0)[1]
    os.close(terminal)
    return os.waitstatus_to_exitcode(status), output


class Column:
    """A method row_WORD_WORD checks the row whose command of etcdctl begins with these words."""

    def __init__(self, stage: Stage, tool: str) -> None:
        self.stage, self.tool = stage, tool
        self.cluster = Cluster(stage, str(TIERKVD), *PATIENT, kinds=("etcd",))
        self.node = self.cluster.leader()
        self.other = self.cluster.followers()[0]
        stage.environment["TIERKV_ENDPOINTS"] = self.node.address
        self.prefix = {"etcdctl": f"etcdctl --endpoints {self.node.addresses['etcd']}",
                       "tierkv": f"tierkv --timeout {WAIT_S_MAX}s"}
        self.words = {"FILE": "file", "URL": "http://" + stage.free_address()}
        self.commands: list[str] = []
        self.refused = False
        self.lease = self.renewal = ""

    def follow(self) -> None:
        for cells in re.findall(r"(?m)^\|(.*)\|(.*)\|(.*)\|$", PAGE)[2:]:
            self.commands = re.findall("`(.*?)`", cells[TOOLS.index(self.tool)])
            self.refused = self.tool == "etcdctl" and "*refused*" in cells[2]
            if self.commands:
                self.check_of(cells[0])()
                self.stage.say(f"{self.tool} {self.commands[0]}")

    def check_of(self, cell: str) -> Callable[[], None]:
        words = re.findall("[a-z]+", cell)
        for length in range(len(words), 0, -1):
            check: Callable[[], None] | None = getattr(self, "_".join(["row", *words[:length]]), None)
            if check:
                return check
        raise AssertionError(f"no check for the row {cell}")

    def lines(self) -> list[str]:
        lines = [f"{self.prefix[self.tool]} {command}" for command in self.commands]
        for placeholder, word in self.words.items():
            lines = [line.replace(placeholder, word) for line in lines]
        return lines

    def run(self, pattern: str = "") -> str:
        for line in self.lines():
            code, output = type_at_terminal(self.stage, line)
            expect(f"{line} is refused, and says\n{output}", code != 0, self.refused)
        assert re.search(pattern, output, re.S), f"{line} says\n{output}"
        return output

    def start(self) -> None:
        self.stage.start("background", "sh", "-c", "exec " + self.lines()[0])

    def printed(self, word: str) -> bool:
        return any(word in line for line in self.stage.log("background"))

    def expect_keys(self, keys: dict[str, str]) -> None:
        rows = self.node.api("GET", "/key?prefix=app/&level=consistent")["keys"]
        expect("the keys", {row["key"]: row["value"] for row in rows}, keys)

    def choose_member(self, node: Node) -> None:
        members = self.stage.run("sh", "-c", self.prefix["etcdctl"] + " member list")
        self.words |= {"NAME": node.name, "ID": re.findall(rf"(\w+), started, {node.name},", members)[0]}

    def row_put(self) -> None:
        self.run()
        self.expect_keys({"app/mode": "blue"})
        self.words["REVISION"] = str(self.node.api("GET", "/key/app/mode?meta")["revision"])
        self.node.api("POST", "/key", {"app/mode": "green", "app/port": "80"})

    def row_get(self) -> None:
        self.run(r"^green\s*$" if self.tool == "tierkv" else r"^app/mode\s+green")

    def row_get_app_prefix(self) -> None:
        self.run(r"app/mode\s+green\s+app/port\s+80")

    def row_get_app_mode_rev(self) -> None:
        self.run("blue")

    def row_watch(self) -> None:
        self.start()
        self.stage.wait("it prints a change",
                        lambda: self.node.api("PUT", "/key/app/port", b"watched") and self.printed("watched"))
        self.stage.kill("background")

    def row_txn(self) -> None:
        self.stage.write("file", TRANSACTIONS[self.tool])
        self.run()
        self.expect_keys({"app/mode": "red", "app/port": "watched"})
        (self.stage.folder / "file").unlink()

    def row_del(self) -> None:
        self.run()
        self.expect_keys({})

    def row_lease_grant(self) -> None:
        output = self.run()
        (lease,) = self.node.api("GET", "/lease")["leases"]
        expect("the TTL", lease["ttl"], 600)
        self.lease = lease["lease"]
        self.words["LEASE"] = f"{int(self.lease):x}" if self.tool == "etcdctl" else self.lease
        assert self.words["LEASE"] in output, output

    def row_put_app_owner(self) -> None:
        self.run()
        keys = self.node.api("GET", f"/lease/{self.lease}")["keys"]
        expect("the lease's keys", keys, [{"key": "app/owner"}])

    def row_lease_keep_alive(self) -> None:
        self.run()
        self.renewal = self.lines()[0]

    def row_lease_timetolive(self) -> None:
        self.run("app/owner")

    def row_lease_revoke(self) -> None:
        self.run()
        self.expect_keys({})
        expect("a later renewal fails", type_at_terminal(self.stage, self.renewal)[0] != 0, True)

    def row_lock(self) -> None:
        """The other tool holds its lock of the same name meanwhile."""
        other = TOOLS[1 - TOOLS.index(self.tool)]
        self.stage.start("holder", "sh", "-c", f"exec {self.prefix[other]} lock --ttl 600 nightly")
        self.stage.wait("it holds the lock", lambda: self.node.api("GET", "/key?prefix=nightly")["keys"])
        self.run("done")
        self.stage.kill("holder")

    def row_elect(self) -> None:
        self.start()
        self.stage.wait("it leads", lambda: self.printed("scheduler/"))
        self.stage.kill("background")

    def row_compaction(self) -> None:
        self.run("compacted revision")

    def row_defrag(self) -> None:
        self.run(f"Finished defragmenting|{self.node.name}")

    def row_snapshot(self) -> None:
        self.run("GET /backup" if self.refused else "")
        if not self.refused:
            self.stage.run("tierkv", "backup", "--check", "file")

    def row_endpoint_status(self) -> None:
        self.run("true, false|leader")

    def row_endpoint_health(self) -> None:
        if self.tool == "tierkv":  # It exits with 1 after a warning, such as of this machine's full disk
            self.commands[0] += " || [ $? = 1 ]"
        self.run("(is healthy.*){3}|^(healthy|warning)")

    def row_member_list(self) -> None:
        self.run("(node[123].*){3}")

    def row_member_add(self) -> None:
        self.words["NAME"] = "node4"
        self.run("with --join")

    def row_move_leader(self) -> None:
        self.choose_member(self.other)
        self.run()
        self.stage.wait("the other node leads", lambda: self.cluster.leader() is self.other)

    def row_member_remove(self) -> None:
        (third,) = [node for node in self.cluster.nodes if node not in (self.node, self.other)]
        self.choose_member(third)
        third.kill()
        self.run()
        assert third.name not in str(self.other.api("GET", "/members"))

    def row_role_add(self) -> None:
        self.run()
        expect("the grants", self.other.api("GET", "/roles/app")["grants"], [])

    def row_role_grant(self) -> None:
        self.run()
        (grant,) = self.other.api("GET", "/roles/app")["grants"]
        expect("the prefix", grant["prefix"], "app/")
        expect("the rights", sorted(grant["allow"]), ["lock", "read", "watch", "write"])

    def row_user_add(self) -> None:
        self.run()
        expect("ann has a password", self.other.api("GET", "/users/ann")["password"], True)

    def row_user_grant(self) -> None:
        self.run()
        expect("ann's roles", self.other.api("GET", "/users/ann")["roles"], ["app"])

    def row_user_add_root(self) -> None:
        self.run()
        expect("a read without credentials", self.other.request("GET", "/key/app/mode")[0], 401)
        token = self.other.api("POST", "/login", {"user": "root", "password": "a-long-secret"})["token"]
        expect("root's roles", self.other.api("GET", "/whoami", token=token)["roles"], ["root"])


def follow_first_lines(stage: Stage) -> None:
    http, raft, etcd = (stage.free_address() for _ in range(3))
    block = re.findall(r"(?s)```sh\n(.*?)```", PAGE)[0].replace("127.0.0.1:2379", etcd)
    server, put, get = (line.removesuffix(" &").split() for line in block.splitlines())
    stage.environment["TIERKV_ENDPOINTS"] = http
    Node(stage, "node", [*server, *PATIENT], {"http": http, "raft": raft}).start()
    stage.run(*put)
    expect("the value", stage.run(*get, f"--timeout={WAIT_S_MAX}s").strip(), "hello")


with new_stage() as first:
    follow_first_lines(first)
for name in TOOLS:
    with new_stage() as own:
        Column(own, name).follow()
