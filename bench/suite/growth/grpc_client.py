"""A gRPC client for one call at a time. A message of Protocol Buffers is a list of numbered fields."""
import struct
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from http2_frames import (ACK, DATA, END_HEADERS, END_STREAM, FIRST_WINDOW, GOAWAY, HEADERS,
                          INITIAL_WINDOW_SIZE, RESET, SETTINGS, WINDOW_UPDATE, frame, header_block,
                          open_connection)
from rig import Rig

VARINT, BYTES = 0, 2
FRAME_BYTES_MAX = 16384
# No load receives so much, so the client never renews its windows.
WINDOW = 1 << 30
# The values of each field, by its number.
Fields = dict[int, list[Any]]


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number: int, value: int | str | bytes) -> bytes:
    if isinstance(value, int):
        return varint(number << 3 | VARINT) + varint(value)
    data = value.encode() if isinstance(value, str) else value
    return varint(number << 3 | BYTES) + varint(len(data)) + data


def read_varint(data: bytes, start: int) -> tuple[int, int]:
    """Returns the number, and where it ends."""
    if data[start] < 128:
        return data[start], start + 1
    higher, end = read_varint(data, start + 1)
    return higher << 7 | data[start] & 127, end


def decode(message: bytes) -> Fields:
    fields: Fields = defaultdict(list)
    position = 0
    while position < len(message):
        tag, position = read_varint(message, position)
        number, position = read_varint(message, position)
        if tag & 7 == BYTES:
            fields[tag >> 3].append(message[position:position + number])
            position += number
        else:
            fields[tag >> 3].append(number)
    return fields


class Channel:
    """A connection to the node's port for etcd. It ends with the rig."""

    def __init__(self, rig: Rig) -> None:
        self.link = rig.ports.enter_context(open_connection(rig.node.addresses["etcd"], WINDOW, WINDOW))
        self.reader = rig.ports.enter_context(self.link.makefile("rb"))
        self.stream = -1
        self.received = bytearray()
        self.has_ended = False
        # What the server lets the client send: on a new stream, and by stream. Stream 0 is the connection.
        self.first_window = FIRST_WINDOW
        self.windows = {0: FIRST_WINDOW}
        # The server's first frame has its settings.
        self.read_frame()

    def read_frame(self) -> None:
        head = self.reader.read(9)
        kind, flags, stream = struct.unpack(">BBI", head[3:])
        payload = self.reader.read(int.from_bytes(head[:3], "big"))
        assert kind not in (RESET, GOAWAY), f"stream {stream} was cut: {payload!r}"
        if kind == SETTINGS and not flags & ACK:
            settings = {name: value for name, value in struct.iter_unpack(">HI", payload)}
            self.first_window = settings.get(INITIAL_WINDOW_SIZE, self.first_window)
            self.link.sendall(frame(SETTINGS, ACK, 0, b""))
        elif kind == WINDOW_UPDATE:
            self.windows[stream] += int.from_bytes(payload, "big")
        elif kind == DATA:
            self.received += payload
        if kind in (DATA, HEADERS) and flags & END_STREAM:
            self.has_ended = True

    def send(self, method: str, request: bytes, last_flags: int) -> None:
        self.stream += 2
        self.has_ended = False
        self.windows[self.stream] = self.first_window
        block = header_block("POST", f"/etcdserverpb.{method}", "application/grpc")
        self.link.sendall(frame(HEADERS, END_HEADERS, self.stream, block))
        rest = struct.pack(">BI", 0, len(request)) + request
        while rest:
            while (room := min(FRAME_BYTES_MAX, self.windows[0], self.windows[self.stream])) == 0:
                self.read_frame()
            part, rest = rest[:room], rest[room:]
            self.link.sendall(frame(DATA, 0 if rest else last_flags, self.stream, part))
            for stream in 0, self.stream:
                self.windows[stream] -= len(part)

    def responses(self) -> Iterator[Fields]:
        while True:
            end = 5 + int.from_bytes(self.received[1:5], "big")
            if len(self.received) >= end:
                message = bytes(self.received[5:end])
                del self.received[:end]
                yield decode(message)
            elif self.has_ended:
                return
            else:
                self.read_frame()

    def call(self, method: str, request: bytes) -> Fields:
        self.send(method, request, END_STREAM)
        responses = list(self.responses())
        assert len(responses) == 1, f"{method} failed"
        return responses[0]

    def subscribe(self, method: str, request: bytes) -> Iterator[Fields]:
        """The request stays open, so no other call can follow."""
        self.send(method, request, 0)
        return self.responses()
