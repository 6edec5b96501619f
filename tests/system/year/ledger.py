"""The acknowledged writes and deletes, and the comparison of each member with them."""
import json
import random
import threading
from collections.abc import Iterable, Iterator
from typing import NamedTuple
from urllib.parse import quote

from client import Client
from harness import wait
from members import Member

# The ledger has all keys with these prefixes.
PREFIXES = ("devices/", "docs/", "leased/")


class Version(NamedTuple):
    """The value is a slice of the ledger's text, so it costs neither time to make nor memory to keep."""
    revision: int
    offset: int
    length: int


class Ledger:
    def __init__(self, seed: int) -> None:
        choices = random.Random(seed)
        words = [choices.randbytes(3).hex() for _ in range(400)]
        # It compresses about as well as configuration does, and needs no escapes in JSON.
        self.text = "".join(f"{choices.choice(words)}.{choices.choice(words)}={choices.getrandbits(24)};"
                            for _ in range(400000))
        self.lock = threading.Lock()
        self.versions: dict[str, Version] = {}

    def value(self, offset: int, length: int) -> str:
        return self.text[offset:offset + length]

    def any_value(self, client: Client, length: int) -> str:
        return self.value(client.random.randrange(len(self.text) - length), length)

    def put(self, client: Client, lengths: Iterable[tuple[str, int]], lease: str = "") -> None:
        """Writes values of these lengths in one request."""
        rows = [(key, int(client.random.random() * (len(self.text) - length)), length)
                for key, length in lengths]
        if lease:
            puts = [{"put": key, "value": self.value(offset, length), "lease": lease}
                    for key, offset, length in rows]
            revision = client.write("batch", "POST", "/txn", {"then": puts})["revision"]
        else:
            fields = ",".join(f'"{key}":"{self.value(offset, length)}"' for key, offset, length in rows)
            revision = client.write("batch", "POST", "/key", f"{{{fields}}}".encode())["revision"]
        with self.lock:
            for key, offset, length in rows:
                if key not in self.versions or self.versions[key].revision < revision:
                    self.versions[key] = Version(revision, offset, length)

    def forget(self, *prefixes: str) -> None:
        """Notes an acknowledged delete. Nobody may have written these keys while it ran."""
        with self.lock:
            for key in [key for key in self.versions if key.startswith(prefixes)]:
                del self.versions[key]

    def live_bytes(self) -> int:
        with self.lock:
            return sum(len(key) + version.length for key, version in self.versions.items())

    def expect(self, where: str, key: str, value: str | None) -> None:
        version = self.versions.get(key)
        if version is None:
            raise AssertionError(f"LOST WRITE: {where} has {key}, whose delete was acknowledged")
        if value != self.value(version.offset, version.length):
            found = "lacks it" if value is None else "has another value"
            raise AssertionError(f"LOST WRITE: {key} got revision {version.revision}, and {where} {found}")

    def rows(self, client: Client, member: Member, query: str) -> Iterator[dict[str, str]]:
        while query:
            page = json.loads(client.ask("list", member, f"/key?level=stale&peek&limit=10000&{query}") or b"")
            yield from page["keys"]
            query = f"next={quote(page['next'])}" if "next" in page else ""

    def compare(self, client: Client, member: Member) -> None:
        """Reads all of the member's own keys. Nobody may write them meanwhile."""
        revision: int = client.write("put", "PUT", "/key/mark", b"")["revision"]
        wait(lambda: int(member.node.api("GET", "/status")["revision"]) >= revision,
             lambda: f"{member.name} applies revision {revision}")
        unseen = set(self.versions)
        for prefix in PREFIXES:
            for row in self.rows(client, member, f"prefix={prefix}"):
                self.expect(member.name, row["key"], row["value"])
                unseen.discard(row["key"])
        for key in unseen:
            self.expect(member.name, key, None)
