"""Types the commands of a page of the manual into one Bash.

What stands behind " # " must be the output. There … is any text, and a revision any number.
"""
import os
import re
import select
import shlex
import signal
import subprocess

from harness import ROOT, WAIT_S_MAX, Stage, wait

# These show what comes about in the background: a node is missed, values move. So they are repeated.
LOOKS = ("tierkv health", "tierkv list", "tierkv tiers")


def blocks_of(page: str, heading: str = "", language: str = "sh") -> list[str]:
    """Returns the code blocks of a page, or of one of its sections."""
    text = (ROOT / page).read_text()
    if heading:
        text = text.split(f"\n## {heading}\n")[1].partition("\n## ")[0]
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```$", text)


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

    def type(self, script: str) -> None:
        for line in script.replace("\\\n", "").splitlines():
            self.type_line(line)

    def end(self) -> None:
        os.killpg(self.bash.pid, signal.SIGKILL)
        self.bash.communicate()
