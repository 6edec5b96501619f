"""The frames of HTTP/2, for clients that write them by hand."""
import socket
import struct

from harness import WAIT_S_MAX

DATA, HEADERS, RESET, SETTINGS, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
INITIAL_WINDOW_SIZE = 4
FIRST_WINDOW = 65535


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def header_block(method: str, path: str, content_type: str) -> bytes:
    """Each value must be shorter than 127 bytes."""
    headers = {":method": method, ":scheme": "http", ":authority": "127.0.0.1", ":path": path,
               "content-type": content_type}
    return b"".join(bytes([0, len(name), *name.encode(), len(value), *value.encode()])
                    for name, value in headers.items())


def open_connection(address: str, stream_window: int, connection_window: int) -> socket.socket:
    host, port = address.split(":")
    link = socket.create_connection((host, int(port)), WAIT_S_MAX)
    link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
                 + frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, stream_window)))
    if connection_window > FIRST_WINDOW:
        link.sendall(frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", connection_window - FIRST_WINDOW)))
    return link
