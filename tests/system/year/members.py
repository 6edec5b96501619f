"""The nodes of the year, and what their operator does with them."""
import re
import shutil
import signal
import subprocess
import time

from groups import Group, Groups
from harness import WAIT_S_MAX, Node, Stage, ask, expect
from record import Record

MIB = 1 << 20
MEMORY_BYTES = 512 * MIB
WARM_BYTES = 96 * MIB
HISTORY_BYTES = 96 * MIB
LOG_RETAINED_BYTES = 128 * MIB
# The small buffers give the hot tier the share that it has by default on a node of several GiB.
FLAGS = (f"--memory-bytes={MEMORY_BYTES}", f"--warm-bytes={WARM_BYTES}", f"--history-bytes={HISTORY_BYTES}",
         f"--log-retained-bytes={LOG_RETAINED_BYTES}", "--cold-segment-bytes=16MiB", "--log-cache-bytes=8MiB",
         "--buffers-bytes-max=32MiB", "--operations-bytes-max=16MiB", "--http-loops=1")
# A backup or an erasure reads everything, on a machine that may be busy.
COMMAND_S_MAX = 3 * WAIT_S_MAX


class Member:
    def __init__(self, node: Node, group: Group) -> None:
        self.node, self.group = node, group
        self.name, self.address = node.name, node.address
        # None while the operator has the node down.
        self.process: subprocess.Popen[bytes] | None = None
        self.is_ready = False
        self.starts = 0

    def start(self) -> None:
        """Returns when the node is ready."""
        self.node.stage.start(self.name, *self.node.command)
        self.process = self.node.stage.processes[self.name]
        self.starts += 1
        self.node.start()
        self.is_ready = True

    def stop(self, how: signal.Signals) -> None:
        self.check()
        self.process, self.is_ready = None, False
        process = self.node.stage.processes[self.name]
        process.send_signal(how)
        expect(f"status of {self.name}", process.wait(WAIT_S_MAX), 0 if how == signal.SIGTERM else -how)
        del self.node.stage.processes[self.name]

    def check(self) -> None:
        """No node ends by itself."""
        process = self.process
        if process is not None and process.poll() is not None and self.process is process:
            cause = "the kernel's kill for lack of memory" if self.group.kills() else "no lack of memory"
            raise AssertionError(f"KILL: {self.name} ended with status {process.returncode}, after {cause}")

    def metrics(self) -> dict[str, float]:
        text = ask(self.address, "GET", "/metrics").decode()
        return {name: float(value) for name, value in re.findall(r"^tierkv_(\w+) (\S+)", text, re.MULTILINE)}


class Members:
    """Only the main thread changes the members."""

    def __init__(self, stage: Stage, groups: Groups, record: Record, flags: list[str]) -> None:
        self.stage, self.groups, self.record, self.flags = stage, groups, record, flags
        self.present: list[Member] = []
        self.n_added = 0

    def ready(self) -> list[Member]:
        return [member for member in self.present if member.is_ready]

    def endpoints(self) -> str:
        return ",".join(member.address for member in self.ready())

    def add(self) -> None:
        """The first node founds the cluster. Returns when the new node is ready, and votes."""
        self.n_added += 1
        name = f"node{self.n_added}"
        group = self.groups.add(name)
        join = [f"--join={self.endpoints()}"] if self.present else []
        command = group.command("tierkvd", *FLAGS, *join, *self.flags)
        addresses = {kind: self.stage.free_address() for kind in ("http", "raft")}
        member = Member(Node(self.stage, name, command, addresses), group)
        self.present = [*self.present, member]
        member.start()
        self.stage.wait(f"{name} votes", lambda: (name, "voter") in (
            (row["id"], row["role"]) for row in ask(member.address, "GET", "/members")["members"]))

    def remove(self, member: Member) -> None:
        """The node loses its disk, and the operator takes it out of the cluster."""
        member.stop(signal.SIGKILL)
        self.present = [other for other in self.present if other is not member]
        shutil.rmtree(member.node.data)
        self.command("members", "remove", member.name)

    def leader(self) -> Member:
        leaders: list[Member] = self.stage.wait("a node leads", lambda: [
            member for member in self.ready() if ask(member.address, "GET", "/status")["role"] == "leader"])
        return leaders[0]

    def command(self, *words: str, may_fail: bool = False) -> str:
        """Runs tierkv, and returns its output."""
        path, until = self.stage.folder / "command.txt", time.monotonic() + COMMAND_S_MAX
        with path.open("w") as output:
            process = subprocess.Popen(["tierkv", "-e", self.endpoints(), "-t", f"{COMMAND_S_MAX}s", *words],
                                       cwd=self.stage.folder, env=self.stage.environment,
                                       stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            while process.poll() is None and time.monotonic() < until:
                self.record.pause(0.02)
        finally:
            process.kill()
            process.wait()
        text = path.read_text()
        if not may_fail:
            expect(f"status of tierkv {' '.join(words)}, which said\n{text}", process.returncode, 0)
        return text
