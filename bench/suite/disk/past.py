"""The loads of `bench/server --only past`: what a large undo and a watch far behind cost.

They need no hard disk.

  rollback  `tierkv import --in-steps`, deletes of all keys, `tierkv rollback --prefix --in-steps`. Then each
            value is compared
  revert    see revert.py
  catch-up  A watch of etcd's API reads 15,000 changes of 2,000 keys, and another 240,000. The node restarts
            before each
  puts      the closed loop of bench/suite/compare/steady.sh for 30 s, and the same with history-bytes 0.
            bench/suite/compare/hard_disk.sh runs it
"""
import base64
import json
import shutil
from contextlib import closing
from pathlib import Path

from bench import Server, options_parser, row, value_of
from harness import Stage, expect
from revert import revert

WATCHED_KEYS = 2000
BATCH_KEYS = 250


def rollback(node: Server) -> None:
    keys, limit_s = node.options.keys, 60 + 2 * node.options.seconds
    values = {f"key{i:09}": value_of(str(i), node.options.value_bytes) for i in range(keys)}
    path = node.stage.write("keys.json", values)
    import_s = node.command(limit_s, "import", path, "--into", "app/", "--in-steps")
    revision = node.ask("PUT", "/key/mark", b"")["revision"]
    # Delete in parts, because one request may not delete that many keys.
    for prefix in sorted({key[:-4] for key in values}):
        node.ask("DELETE", f"/key?prefix=app/{prefix}")
    node.await_flush()
    rollback_s = node.command(limit_s, "rollback", "--prefix", "app/", str(revision), "--in-steps")
    text = node.stage.run("tierkv", "-e", node.address, "--timeout=1m", "export", "app/", "--format=json")
    present = json.loads(text)
    row(f"rollback of {keys} deleted keys, s, beside their import", rollback_s, import_s, "<=3x")
    missing = sum(present.get(key) != value for key, value in values.items())
    row("    keys that are not back", missing, None, "<=0")


def processor_ns(node: Server) -> int:
    threads = Path(f"/proc/{node.stage.processes[node.name].pid}/task")
    return sum(int(path.read_text().split()[0]) for path in threads.glob("*/schedstat"))


def event_us(node: Server, revision: int, events: int) -> float:
    """The node's processor time for each event of a watch of etcd's API."""
    watch = {"key": base64.b64encode(b"web/").decode(), "range_end": base64.b64encode(b"web0").decode(),
             "start_revision": revision}
    began_ns, seen = processor_ns(node), 0
    with closing(node.connect()) as connection:
        connection.request("POST", "/v3/watch", json.dumps({"create_request": watch}))
        response = connection.getresponse()
        while seen < events:
            line = response.readline()
            expect(f"the watch goes on after {seen} events", line != b"" and b"canceled" not in line, True)
            seen += line.count(b'"mod_revision"')
        return (processor_ns(node) - began_ns) / 1000 / seen


def catch_up(node: Server) -> None:
    """Compares watches that start near and far behind. The node restarts before each, so that no event is
    in memory."""
    first, written, costs = node.ask("PUT", "/key/mark", b"")["revision"] + 1, 0, []
    near, far = node.options.keys // 20, node.options.keys * 4 // 5
    for behind in (near, far):
        for at in range(written, behind, BATCH_KEYS):
            node.ask("POST", "/key", {f"web/{i % WATCHED_KEYS:05}": value_of(str(i), node.options.value_bytes)
                                      for i in range(at, min(at + BATCH_KEYS, behind))})
        written = behind
        node.await_flush()
        node.stop()
        node.start()
        costs.append(event_us(node, first, behind))
    row(f"processor us for an event, {far} behind, beside {near}", costs[1], costs[0], "<=1.5x")


def main() -> None:
    options = options_parser().parse_args()
    with Stage("past", options.programs) as stage:
        node = Server(stage, options)
        for name in options.measures:
            (node.folder / "cold").mkdir(parents=True)
            node.start()
            {"rollback": rollback, "revert": revert, "catch-up": catch_up}[name](node)
            node.kill()
            shutil.rmtree(node.folder)


main()
