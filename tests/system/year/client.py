"""A client that keeps its connections, and repeats a request until it has an answer."""
import http.client
import json
import random
import re
import time
import uuid
from collections.abc import Container
from typing import Any

from harness import WAIT_S_MAX, send
from members import Member, Members

RETRY_S = 0.05
# These errors are part of each failover and restart.
PASSING = re.compile("leader|shutting|stopped")


def code_of(content: bytes) -> str:
    return "".join(re.findall(r'"code":"(\w+)"', content[:500].decode(errors="replace"))[:1])


class Client:
    """For one thread."""

    def __init__(self, members: Members, seed: str) -> None:
        self.members, self.record = members, members.record
        self.random = random.Random(seed)
        self.connections: dict[str, http.client.HTTPConnection] = {}
        self.member: Member | None = None

    def attempt(self, member: Member, method: str, path: str, body: Any = None,
                headers: dict[str, str] | None = None) -> tuple[int, bytes]:
        """Returns the status 0 if the connection fails."""
        if member.name not in self.connections:
            self.connections[member.name] = http.client.HTTPConnection(member.address, timeout=WAIT_S_MAX)
        try:
            status, _, content = send(self.connections[member.name], method, path, body, headers or {})
        except (OSError, http.client.HTTPException):
            return 0, b""
        return status, content

    def is_answer(self, kind: str, status: int, content: bytes, answers: Container[int]) -> bool:
        """If it is none, the request may be repeated."""
        if status in answers:
            return True
        if 400 <= status < 500 and status != 429:
            raise AssertionError(f"{kind}: {status} {content[:300]!r}")
        if status not in (0, 307) and not PASSING.search(code_of(content)):
            self.record.error(f"{kind}: {status} {code_of(content)}")
        return False

    def request(self, kind: str, method: str, path: str, body: Any = None,
                answers: Container[int] = (200,)) -> tuple[int, bytes]:
        """Asks the leader. A write is applied once, however often it is sent. The wait counts for `kind`."""
        headers = {} if method == "GET" else {"Idempotency-Key": uuid.uuid4().hex}
        began = time.monotonic()
        while time.monotonic() < began + WAIT_S_MAX:
            self.record.pause()
            if self.member is None:
                self.member = self.random.choice(self.members.present)
            status, content = self.attempt(self.member, method, path, body, headers)
            if self.is_answer(kind, status, content, answers):
                self.record.waited(kind, began)
                return status, content
            self.member = None
            self.record.pause(RETRY_S / 10 if status == 307 else RETRY_S)
        raise AssertionError(f"{kind}: no answer to {method} {path} within {WAIT_S_MAX} s")

    def write(self, kind: str, method: str, path: str, body: Any = None) -> Any:
        return json.loads(self.request(kind, method, path, body)[1])

    def ask(self, kind: str, member: Member, path: str, answers: Container[int] = (200,)) -> bytes | None:
        """Asks one node. Returns None if the operator takes that node down first."""
        began, process = time.monotonic(), member.process
        while member.is_ready and member.process is process:
            self.record.pause()
            status, content = self.attempt(member, "GET", path)
            if self.is_answer(kind, status, content, answers):
                self.record.waited(kind, began)
                return content
            if time.monotonic() > began + WAIT_S_MAX:
                raise AssertionError(f"{kind}: {member.name} gave no answer to {path} within {WAIT_S_MAX} s")
            self.record.pause(RETRY_S)
        return None
