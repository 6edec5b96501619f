"""Types the commands of "Encrypt secrets and backups" in docs/operating/security.md, with real age."""
import os
import sys

from harness import PATIENT, Node, Stage, expect
from shell import Shell, blocks_of

IMPORT = "tierkv import secrets --into secrets/shop/"


def publish(shell: Shell, password: str, recipient: str) -> None:
    shell.type_line(f"echo DB_PASSWORD={password} | age -a -R {recipient} -o secrets/db.env.age && {IMPORT}")


def main(tierkv: str, tierkvd: str) -> None:
    encrypt, deliver, back_up = blocks_of("docs/operating/security.md", "Encrypt secrets and backups")
    sync = deliver.replace("\\\n", "").splitlines()[0]
    with Stage("secrets") as stage:
        node = Node(stage, "node1", [tierkvd, *PATIENT],
                    {"http": stage.free_address(), "raft": stage.free_address()})
        node.start()
        stage.environment["TIERKV_ENDPOINTS"] = node.address
        shell = Shell(stage, tierkv, tierkvd)
        try:
            shell.type(encrypt + deliver + back_up)
            shell.type_line("tierkv get secrets/shop/db.env.age # -----BEGIN AGE ENCRYPTED FILE-----…")
            shell.type_line("stat -c %a db.env # 600")

            failing = "tierkv -t 100ms -e 127.0.0.1:0 backup"
            shell.run(back_up.splitlines()[2].replace("tierkv backup", failing))
            shell.type_line(back_up.splitlines()[3])

            publish(shell, "foreign", "backup.pub")
            expect("exit code for a file that the host cannot decrypt", shell.run(sync)[0], 1)
            shell.type_line("cat db.env # DB_PASSWORD=swordfish")

            publish(shell, "changed", "host.pub")
            shell.type_line(sync)
            shell.type_line("cat db.env # DB_PASSWORD=changed")
        finally:
            shell.end()


if __name__ == "__main__":
    main(*(os.path.abspath(program) for program in sys.argv[1:]))
