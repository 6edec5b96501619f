"""Stages the night of docs/guides/undo.md, types its commands, and compares all that they print."""
import os
import re
import sys

from harness import PATIENT, Node, Stage, expect
from shell import Shell, blocks_of

PAGE = "docs/guides/undo.md"
TIME = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}(?:Z|[+-]\d\d:\d\d)"
EXIT_CODES = (0, 1, 1, 0, 0)


def night_stage(shell: Shell) -> str:
    """Writes the page's revisions. Returns the time of the last good one."""
    shell.type_line('plans() { seq -f "\\"%04g/plan\\":\\"$3\\"" $1 $2 | paste -sd, | sed "s/.*/{&}/" '
                    '| tierkv import - --format json --into tenants/ --by $4; }')
    shell.type_line('for _ in {1..39}; do test "$(tierkv put other 1)" = "revision 39" && break; done')
    shell.type_line("plans 0 2999 team billing # 3000 keys…")
    good = re.findall(TIME, shell.run("tierkv history tenants/0000/plan")[1])[0]
    shell.type_line("for i in 0 1000 2000; do plans $i $((i + 999)) free nightly-job; done")
    shell.type_line("for i in {1..50}; do tierkv put tenants/0001/seen $i --by heartbeat; done")
    shell.type_line("tierkv put tenants/0007/plan free,sso --by ann")
    return str(good)


def main(tierkv: str, tierkvd: str) -> None:
    with Stage("undo") as stage:
        node = Node(stage, "node1", [tierkvd, *PATIENT],
                    {"http": stage.free_address(), "raft": stage.free_address()})
        node.start()
        stage.environment["TIERKV_ENDPOINTS"] = node.address
        shell = Shell(stage, tierkv, tierkvd)
        try:
            good = night_stage(shell)
            blocks = zip(blocks_of(PAGE), blocks_of(PAGE, language="text"), EXIT_CODES, strict=True)
            for commands, shown, code in blocks:
                print("$", commands, end="", flush=True)
                status, output = shell.run(f"{{ {commands.replace('2h', good)} }} 2>&1")
                expect("output", re.sub(TIME, "TIME", output),
                       " ".join(re.sub(f"{TIME}|2h", "TIME", shown).split()))
                expect("exit code", status, code)
            shell.type_line("grep -c '^+.*team' review.diff # 2999")
            shell.type_line("tierkv list tenants/ | grep -c 'plan.team$' # 3000")
            shell.type_line("tierkv get tenants/0001/seen # 50")
            shell.type_line("tierkv revert 95 # 2999 keys…")
        finally:
            shell.end()


if __name__ == "__main__":
    main(*(os.path.abspath(program) for program in sys.argv[1:]))
