"""Types the `sh` blocks of docs/start.md into one Bash, with free ports in place of those of the page.

What stands behind " # " must be the output. There … is any text, and a revision any number.
"""
import os
import re
import select
import shlex
import signal
import subprocess
import sys

from harness import ROOT, WAIT_S_MAX, Stage, expect, wait

# No later command depends on these. They are repeated, since a busy machine may elect or move values late.
LOOKS = ("curl ", "tierkv health", "tierkv history", "tierkv list", "tierkv tiers")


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
    with Stage("tutorial") as stage:
        address = re.compile(r"127\.0\.0\.1:\d+")
        free = {written: stage.free_address() for written in set(address.findall(script))}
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


if __name__ == "__main__":
    main(*sys.argv[1:])
