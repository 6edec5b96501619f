"""Runs the commands of "From a recording to a server" in docs/guides/tierbench.md, and plays the application.

Every other read is for a popular key. The others scan an archive, which pushes the popular keys out under
`recency`. A better policy keeps all of them on the SSD, and then has little to move. So its share of cold
reads hardly depends on the speed of the machine.
"""
import base64
import http.client
import json
import os
import random
import re
import shlex
import sys
import time
from contextlib import closing

from harness import PATIENT, ROOT, WAIT_S_MAX, Node, Stage, exchange, expect, wait

SEED = 1
KEYS, POPULAR_KEYS, VALUE_BYTES = 4870, 370, 13500
STORED_KEYS = 6000  # The load reads only KEYS of them
READS = 12000
BATCH_KEYS = 50
# A node adjusts its thresholds once a second, so the load must last for several seconds.
READS_PER_S_MAX = 1000
ERROR_POINTS_MAX, GAIN_POINTS_MIN = 2, 6


def page_commands() -> list[list[str]]:
    page = (ROOT / "docs/guides/tierbench.md").read_text()
    section = page.split("\n## From a recording to a server\n")[1].split("\n## ")[0]
    return [shlex.split(line) for line in re.findall(r"(?m)^```sh\n(.*)\n```$", section)]


def document(chance: random.Random) -> bytes:
    """Returns JSON that compresses to about half."""
    return json.dumps({"token": chance.randbytes(VALUE_BYTES // 2).hex()}).encode()


def store(node: Node) -> None:
    """Writes all keys, in batches through the gateway of etcd."""
    chance = random.Random(SEED)
    for first in range(0, STORED_KEYS, BATCH_KEYS):
        puts = [{"key": base64.b64encode(f"item/{number:04}".encode()).decode(),
                 "value": base64.b64encode(document(chance)).decode()}
                for number in range(first, first + BATCH_KEYS)]
        node.api("POST", "/v3/kv/txn", {"success": [{"requestPut": put} for put in puts]})
    wait(lambda: int(node.api("GET", "/status")["tiers"]["dirty_bytes"]) == 0)


def is_within_budget(node: Node) -> bool:
    """Allows for the eighth by which moves may exceed warm-bytes."""
    tiers = node.api("GET", "/status")["tiers"]
    return bool(tiers["warm_used_bytes"] - tiers["warm_garbage_bytes"] <= tiers["warm_budget_bytes"] * 9 / 8)


def read(node: Node, numbers: list[int]) -> float:
    """Returns the percentage of these reads that the cold tier answered."""
    before = node.api("GET", "/tiers")["reads"]["total"]["cold"]
    with closing(http.client.HTTPConnection(node.address, timeout=WAIT_S_MAX)) as connection:
        for first in range(0, len(numbers), BATCH_KEYS):
            due = time.monotonic() + BATCH_KEYS / READS_PER_S_MAX
            wait(lambda: is_within_budget(node))
            for number in numbers[first:first + BATCH_KEYS]:
                exchange(connection, "GET", f"/key/item/{number:04}?raw", None, {})
            time.sleep(max(0, due - time.monotonic()))
    return float(100 * (node.api("GET", "/tiers")["reads"]["total"]["cold"] - before) / len(numbers))


def play(node: Node) -> float:
    """Returns the percentage of cold reads in the second half of the load, which tierbench measures too."""
    chance = random.Random(SEED)
    keys = chance.sample(range(STORED_KEYS), KEYS)
    popular, archive = keys[:POPULAR_KEYS], sorted(keys[POPULAR_KEYS:])
    numbers = []
    for i in range(READS // 2):
        numbers += [chance.choice(popular), archive[i % len(archive)]]
    read(node, numbers[:READS // 2])
    return read(node, numbers[READS // 2:])


def restart(node: Node, flags: list[str]) -> None:
    process = node.stage.processes[node.name]
    process.terminate()
    expect("exit status of the node", process.wait(WAIT_S_MAX), 0)
    del node.stage.processes[node.name]
    node.start(*flags)


def main(tierkv: str, tierkvd: str, tierbench: str) -> None:
    print(f"seed {SEED}")
    record, compare, apply, check = page_commands()
    with Stage("prediction") as stage:
        addresses = {kind: stage.free_address() for kind in ("http", "raft")}
        node = Node(stage, "node1", [tierkvd, *PATIENT], addresses)
        node.start(*record[1:record.index("--access-trace")])
        store(node)

        restart(node, record[1:])
        before = play(node)
        wait(lambda: (stage.folder / record[-1]).read_text().count(",r,") == READS)

        output = stage.run(tierbench, *compare[1:])
        print(output)
        advice = shlex.split(output.splitlines()[-1])
        placement = advice[2]
        # Several policies are nearly equal on this load, so the page may name another one.
        expect("the printed settings", advice, [*apply[:2], placement, *apply[3:]])
        predicted = float(re.findall(r"predicts ([\d.]+) % cold reads", output)[0])

        restart(node, advice[1:])
        after = play(node)
        print(f"cold reads: {before:.1f} % before, {predicted:.1f} % predicted, {after:.1f} % after")
        assert abs(after - predicted) <= ERROR_POINTS_MAX, "the prediction is off"
        assert before - after >= GAIN_POINTS_MIN, "the settings gain too little"
        shown = stage.run(tierkv, f"--endpoints={node.address}", f"--timeout={WAIT_S_MAX}s", *check[1:])
        assert f"Placement policy: {placement.replace('default', 'density')}\n" in shown, shown
        assert "nothing has to move" not in shown, shown


if __name__ == "__main__":
    main(*[os.path.abspath(program) for program in sys.argv[1:]])
