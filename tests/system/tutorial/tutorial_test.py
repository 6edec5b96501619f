"""Types the `sh` blocks of docs/start.md into one Bash, with free ports in place of those of the page.

The README's node runs beside them. Equal ports of the two pages get the same free one.
"""
import os
import re
import sys

from harness import PATIENT, ROOT, Node, Stage, expect
from shell import Shell, blocks_of

# All that `deploy/up` may take without a port in its options: nine nodes and nine observers, also as a demo.
UP_PORTS = [*range(8089, 8272), *range(2379, 2560)]
README_NODE = {"http": "127.0.0.1:8091", "raft": "127.0.0.1:8089"}


def main(tierkv: str, tierkvd: str) -> None:
    script = "".join(blocks_of("docs/start.md"))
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
            shell.type(script)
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
