"""Types the commands of docs/start.md into one Bash, and compares their standard output with the page.

The README's node runs beside the tutorial's cluster, and then serves the README's etcdctl. Both get free
ports. `deploy/up` is the real script, in a checkout whose programs are already built.
"""
import os
import re
import shlex
import shutil
import socket
import sys
from contextlib import ExitStack, suppress

from harness import HOST, ROOT, WAIT_S_MAX, Stage, expect, wait
from shell import Shell, blocks_of

# All that `deploy/up` may take without a port in its options: nine nodes and nine observers, also as a demo.
UP_PORTS = [*range(8089, 8272), *range(2379, 2560)]
# Commands that show what comes about in the background. A reader would repeat them too.
LOOKS = ("cat ", "tierkv health", "tierkv tiers")
# The numbers that differ from run to run. The warm and the cold tier must have keys.
VARYING = re.compile(r"(?<=revision )\d+|^\d+(?= )|(?<=^hot ).*|(?<=^warm |^cold )[1-9].*")
WATCH_LINE = re.compile(r"N put ")


def free_port(stage: Stage) -> int:
    """Returns a --port for three nodes, and keeps their ports from other tests."""
    while True:
        port = int(stage.free_address().split(":")[1])
        with suppress(OSError), ExitStack() as holders:
            for offset in (-2, 8, 10, 18, 20):
                holder = holders.enter_context(socket.socket())
                holder.bind((HOST, port + offset))
                holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            stage.ports.push(holders.pop_all())
            return port


def make_checkout(stage: Stage) -> None:
    """Lets deploy/up find the programs of the Shell, and neither install nor build."""
    for folder in ("deploy", "build/release/src"):
        (stage.folder / folder).mkdir(parents=True)
    for name in ("deploy/up", "deploy/demo.sh", "README.md"):
        shutil.copy(ROOT / name, stage.folder / name)
    for name in ("deploy/install", "cmake"):
        os.chmod(stage.write(name, "#!/bin/sh\n"), 0o700)
    for name in ("tierkv", "tierkvd"):
        (stage.folder / "build/release/src" / name).symlink_to(stage.folder / name)
    (stage.folder / "src").symlink_to(ROOT / "src")


def comparable(output: str) -> str:
    """Has N for each varying number. The watch's lines come last, because they race with the others."""
    lines = [VARYING.sub("N", " ".join(line.split())) for line in output.splitlines() if line]
    return " ".join(sorted(lines, key=lambda line: bool(WATCH_LINE.match(line))))


class Terminal:
    """Collects the output of commands, including those in the background."""

    def __init__(self, stage: Stage, shell: Shell) -> None:
        self.shell, self.screen = shell, stage.folder / "screen"

    def run(self, command: str) -> int:
        self.screen.write_text("")
        return self.shell.run(f"{{ {command}\n}} >>{shlex.quote(str(self.screen))}")[0]

    def step(self, command: str, shown: str) -> str:
        """Returns the output, once it is the shown one."""
        def matches() -> bool:
            if command.startswith(LOOKS):
                self.run(command)
            return bool(re.fullmatch(pattern, comparable(self.screen.read_text())))

        print("$", command, flush=True)
        pattern = ".*".join(re.escape(part.strip()) for part in comparable(shown).split("…"))
        if not command.startswith(LOOKS):
            expect("exit code", self.run(command), 0)
        wait(matches, self.screen.read_text)
        return self.screen.read_text()


def follow_tutorial(terminal: Terminal, port: int) -> None:
    page = "".join(blocks_of("docs/start.md", language="console"))
    expect("the page kills a node", "$ kill -9" in page, True)
    written = re.compile(r"(?:(?<=127\.0\.0\.1:)|(?<=--port ))\d+")
    ports = [int(found) for found in written.findall(page)]
    expect("ports of deploy/up", [found for found in ports if found in UP_PORTS], [])
    page = written.sub(lambda found: str(int(found[0]) - min(ports) + port), page)

    revisions: dict[str, str] = {}  # The real one for each of the page
    for step in re.split(r"(?m)^\$ ", page)[1:]:
        command, _, shown = step.partition("\n")
        if command == "tierkv health":  # A busy machine may have caused an election
            wait(lambda: terminal.run("tierkv members transfer node1") == 0)
        command = re.sub(r"(?<=revert )\d+", lambda found: revisions[found[0]], command)
        output = terminal.step(command, shown)
        revisions.update(zip(re.findall(r"revision (\d+)", shown), re.findall(r"revision (\d+)", output)))


def follow_readme(terminal: Terminal, port: int, etcd_port: int) -> None:
    """Runs the last curl line and what follows it. tests/system/up runs all curl lines."""
    block = blocks_of("README.md")[1]
    expect("the README's ports", set(re.findall(r"(?:127\.0\.0\.1:|--etcd )(\d+)", block)), {"8091", "12379"})
    block = block.replace("12379", str(etcd_port)).replace(":8091", f":{port}")
    upload, restart, read = block.splitlines()[-3:]
    terminal.step(upload.replace("curl", "curl -sS"), '{"revision":…}')
    terminal.step(restart, f"stopped node1\n{HOST}:{port}")
    expect("the README's client", read.split()[0], "etcdctl")
    terminal.step(f"ETCDCTL_DIAL_TIMEOUT={WAIT_S_MAX}s ETCDCTL_COMMAND_TIMEOUT={WAIT_S_MAX}s {read}",
                  read.partition(" # ")[2])


def main(tierkv: str, tierkvd: str) -> None:
    with Stage("tutorial") as stage:
        stage.environment["TIERKV_REQUEST_TIMEOUT"] = f"{WAIT_S_MAX}s"
        shell = Shell(stage, os.path.abspath(tierkv), os.path.abspath(tierkvd))
        try:
            make_checkout(stage)
            terminal, port = Terminal(stage, shell), free_port(stage)
            terminal.step(f"deploy/up --port {port}", f"{HOST}:{port}")
            follow_tutorial(terminal, free_port(stage))
            follow_readme(terminal, port, free_port(stage))
            terminal.step(f"tierkv --endpoints {HOST}:{port} list --keys", "readme")
        except AssertionError:
            for log in sorted(stage.folder.glob("tutorial/*/log")):
                print(f"---- {log}", *log.read_text(errors="replace").splitlines()[-20:], sep="\n")
            raise
        finally:
            shell.end()
            # The nodes have sessions of their own, so they outlive the shell.
            stage.run("deploy/up", "--stop", "--dir", "tutorial")
            stage.run("deploy/up", "--stop")


if __name__ == "__main__":
    main(*sys.argv[1:])
