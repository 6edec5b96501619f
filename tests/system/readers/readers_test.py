"""usage: readers_test.py TIERKVD

An HTTP/2 client asks at once for several times what the node's memory budget holds, in each form of a read.
While it keeps reading, it gets all answers and keeps its watch. A client that stops reading gives way.
"""
import base64
import json
import socket
import struct
import sys
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import closing
from typing import NamedTuple

from harness import WAIT_S_MAX, Cluster, Node, Stage, expect
from http2_frames import (ACK, DATA, END_HEADERS, END_STREAM, FIRST_WINDOW, GOAWAY, HEADERS, RESET, SETTINGS,
                          WINDOW_UPDATE, frame, header_block, open_connection)

WATCH_STREAM = 1
# For a stream, and for the connection.
WINDOWS = {"Go": (4 << 20, 1 << 30), "JDK": (16 << 20, 32 << 20), "Node": (FIRST_WINDOW, FIRST_WINDOW)}
VALUE_BYTES, READS = 100_000, 100
LIMITS = ("--buffers-bytes-max=2MiB", "--max-value-bytes=128KiB", "--max-body-bytes=128KiB",
          "--idle-timeout=10m")


class Read(NamedTuple):
    path: str  # A star stands for the number of the stream, so that no two share an answer
    body: bytes = b""
    kind: str = "application/json"


def request(stream: int, read: Read) -> bytes:
    block = header_block("POST" if read.body else "GET", read.path.replace("*", str(stream)), read.kind)
    if not read.body:
        return frame(HEADERS, END_HEADERS | END_STREAM, stream, block)
    return frame(HEADERS, END_HEADERS, stream, block) + frame(DATA, END_STREAM, stream, read.body)


def connect(address: str, windows: str, reads: Sequence[Read]) -> socket.socket:
    """Sends a watch, and all reads."""
    link = open_connection(address, *WINDOWS[windows])
    link.sendall(request(WATCH_STREAM, Read("/watch?key=other&wait=5m"))
                 + b"".join(request(3 + 2 * i, read) for i, read in enumerate(reads)))
    return link


def expect_values(link: socket.socket, count: int, slow_s: float = 0) -> None:
    """Reads all answers, and closes the connection. For the first `slow_s` it takes 300 KB a second."""
    received: Counter[int] = Counter()
    began = time.monotonic()
    with link, link.makefile("rb") as reader:
        while count > 0:
            head = reader.read(9)
            assert len(head) == 9, f"the connection was cut with {count} answers to come"
            kind, flags, stream = struct.unpack(">BBI", head[3:])
            payload = reader.read(int.from_bytes(head[:3], "big"))
            assert kind not in (RESET, GOAWAY), f"stream {stream} was cut: {payload!r}"
            if kind == SETTINGS and not flags & ACK:
                link.sendall(frame(SETTINGS, ACK, 0, b""))
            if kind == DATA and payload:
                received[stream] += len(payload)
                taken = struct.pack(">I", len(payload))
                link.sendall(frame(WINDOW_UPDATE, 0, 0, taken) + frame(WINDOW_UPDATE, 0, stream, taken))
                if (early_s := began + min(slow_s, received.total() / 300_000) - time.monotonic()) > 0:
                    time.sleep(early_s)
            if kind in (DATA, HEADERS) and flags & END_STREAM:
                assert received[stream] >= VALUE_BYTES, f"stream {stream} ended with {payload[:200]!r}"
                count -= 1


def node_start(stage: Stage, program: str, name: str, timeout_s: int) -> tuple[Node, list[Read]]:
    """Returns a node with one value, and all ways to read that by HTTP."""
    node = Cluster(stage, program, *LIMITS, f"--request-timeout={timeout_s}s",
                   kinds=["etcd"], names=[name]).nodes[0]
    earlier, _ = (stage.wait("a put", lambda: json.loads(
        node.request("PUT", "/key/a", {"part": "v" * VALUE_BYTES})[1]).get("revision")) for _ in range(2))
    paths = ["/key/a", "/key/a?raw", "/key/a?meta", "/key/a?level=consistent", f"/key/a?revision={earlier}",
             f"/key/a?after={earlier}&wait=1m", "/key/a?pointer=/part", "/history/a?values&limit=1",
             "/key?prefix=a&values&limit=*", "/v1/kv/a", "/v1/kv/a?raw", f"/v1/kv/a?index={earlier}",
             "/v1/kv/a?recurse"]
    etcd_range = Read("/v3/kv/range", b'{"key":"%s"}' % base64.b64encode(b"a"))
    return node, [*map(Read, paths), etcd_range]


def every_form_arrives(node: Node, reads: list[Read]) -> None:
    for read in reads:
        node.stage.say(read.path)
        expect_values(connect(node.address, "Node", [read] * READS), READS)
    grpc_range = Read("/etcdserverpb.KV/Range", b"\0\0\0\0\3\n\1a", "application/grpc")
    for windows in WINDOWS:
        node.stage.say(f"the windows of {windows}")
        expect_values(connect(node.address, windows, reads * 7), len(reads) * 7)
        for read in grpc_range, reads[0]:
            expect_values(connect(node.addresses["etcd"], windows, [read] * READS), READS)


def a_stalled_reader_gives_way(node: Node, read: Read) -> None:
    with closing(connect(node.address, "Node", [read] * 30)) as stalled, stalled.makefile("rb") as reader:
        while (head := reader.read(9))[3] != RESET:
            reader.read(int.from_bytes(head[:3], "big"))
        expect("status of another client", node.request("GET", read.path)[0], 200)


def main(program: str) -> None:
    with Stage("readers") as stage:
        node, reads = node_start(stage, program, "patient", WAIT_S_MAX)
        every_form_arrives(node, reads)
        a_stalled_reader_gives_way(node, reads[0])
        stage.say("a steady reader outlasts request-timeout")
        node, reads = node_start(stage, program, "hasty", 4)
        expect_values(connect(node.address, "Node", reads * 5), len(reads) * 5, slow_s=5)


if __name__ == "__main__":
    main(sys.argv[1])
