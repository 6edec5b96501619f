"""Types the `sh` blocks of docs/start.md into one Bash, with free ports in place of those of the page.

What stands behind " # " must be the output. There … is any text, and a revision any number.
The README's node runs beside them. Equal ports of the two pages get the same free one.
"""
import os
import re
import select
import shlex
import signal
import subprocess
import sys

from harness import PATIENT, ROOT, WAIT_S_MAX, Node, Stage, expect, wait

# These show what comes about in the background: a node is missed, values move. So they are repeated.
LOOKS = ("tierkv health", "tierkv list", "tierkv tiers")
# All that `deploy/up` may take without a port in its options: nine nodes and nine observers, also as a demo.
UP_PORTS = [*range(8089, 8272), *range(2379, 2560)]
README_NODE = {"http": "127.0.0.1:8091", "raft": "127.0.0.1:8089"}


class Shell:
    def __init__(self, stage: Stage, tierkv: str, tierkvd: str) -> None:
        # Both programs get the patience that a busy machine needs.
        for name, command in (("tierkv", [tierkv, f"--timeout={WAIT_S_MAX}s"]),
                              ("tierkvd", [tierkvd, "--election-timeout=3s"])):
            os.chmod(stage.write(name, f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n'), 0o700)
        self.output = stage.folder / "output"
        variables = {**stage.environment, "PATH": f"{stage.folder}:{stage.environment['PATH']}"}
        self.bash = subprocess.Popen(["bash"], cwd=stage.folder, env=variables, text=True, bufsize=1,
                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)

    def run(self, command: str) -> tuple[int, str]:
        """Returns the exit code, and standard output with one blank between its words."""
        assert self.bash.stdin and self.bash.stdout
        self.output.unlink(missing_ok=True)  # A process in the background may still have it open
        self.bash.stdin.write(f"{{ {command}\n}} </dev/null >{shlex.quote(str(self.output))}; echo $?\n")
        assert select.select([self.bash.stdout], [], [], 2 * WAIT_S_MAX)[0], f"{command} hangs"
        return int(self.bash.stdout.readline()), " ".join(self.output.read_text().split())

    def type_line(self, line: str) -> None:
        print("$", line, flush=True)
        command, _, expected = (part.strip() for part in line.partition(" # "))
        pattern = re.escape(expected or "…").replace("…", ".*")
        pattern = re.sub(r"(?<=revision\\ )\d+", "[0-9]+", pattern)
        if command.startswith(LOOKS):
            wait(lambda: re.fullmatch(pattern, self.run(command)[1]), lambda: self.run(command)[1])
        else:
            status, output = self.run(command)
            assert status == 0 and re.fullmatch(pattern, output), f"exit code {status}: {output}"

    def end(self) -> None:
        os.killpg(self.bash.pid, signal.SIGKILL)
        self.bash.communicate()


def main(tierkv: str, tierkvd: str) -> None:
    script = "".join(re.findall(r"(?ms)^```sh\n(.*?)^```$", (ROOT / "docs/start.md").read_text()))
    expect("the page kills a node", "kill -9" in script, True)
    expect("the README's node", README_NODE["http"] in (ROOT / "README.md").read_text(), True)
    ports = map(int, re.findall(r"127\.0\.0\.1:(\d+)", script))
    expect("ports of deploy/up", [port for port in ports if port in UP_PORTS], [])
    with Stage("tutorial") as stage:
        address = re.compile(r"127\.0\.0\.1:\d+")
        named = {*address.findall(script), *README_NODE.values()}
        free = {written: stage.free_address() for written in named}
        first = Node(stage, "node1", [os.path.abspath(tierkvd), *PATIENT],
                     {kind: free[written] for kind, written in README_NODE.items()})
        first.start()
        script = address.sub(lambda written: free[written[0]], script)
        shell = Shell(stage, os.path.abspath(tierkv), os.path.abspath(tierkvd))
        try:
            for line in script.replace("\\\n", "").splitlines():
                shell.type_line(line)
        except AssertionError:
            for log in sorted(stage.folder.glob("*/*.log")):
                print(stage.tail(f"{log.parent.name}/{log.stem}"))
            raise
        finally:
            shell.end()
        expect("members of the README's node", len(first.api("GET", "/members")["members"]), 1)
        expect("the README's node takes a write", first.request("PUT", "/key/foo")[0], 200)
        expect("its keys", [row["key"] for row in first.api("GET", "/key?prefix=")["keys"]], ["foo"])


if __name__ == "__main__":
    main(*sys.argv[1:])
