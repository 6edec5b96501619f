"""Clients that watch folders of settings, and resume at any node. Each must see every version of each key."""
import asyncio
import json
import random
import time
from contextlib import suppress

from client import PASSING, Client, code_of
from harness import HOST, wait
from members import Member, Members

WATCHERS = 300
FOLDERS = 50
FOLDER_KEYS = 5
PUT_EVERY_S = 0.05
# The history reaches back further than this, even while it turns over fastest.
RESUMABLE_S = 5


class Watcher:
    def __init__(self, members: Members, folder: str, revision: int) -> None:
        self.members, self.record, self.folder = members, members.record, folder
        self.member: Member | None = None
        self.after: int | None = revision
        self.heard = time.monotonic()
        # The last version that it has seen of each key. A key is missing if that is not known.
        self.versions = {f"{folder}{number}": 0 for number in range(FOLDER_KEYS)}

    def event_take(self, member: Member, event: dict[str, str]) -> None:
        kind = event.get("event")
        if kind == "put":
            row = json.loads(event["data"])
            before = self.versions.get(row["key"], row["version"] - 1)
            if row["version"] != before + 1:
                raise AssertionError(f"GAP: {member.name} sent version {row['version']} of {row['key']} "
                                     f"after version {before}")
            self.versions[row["key"]] = row["version"]
            self.heard = float(row["value"].split()[0])
        elif kind == "compacted":
            if time.monotonic() < self.heard + RESUMABLE_S:
                raise AssertionError(f"GAP: {member.name} cannot resume {self.folder} after {self.after}")
            self.record.error("watch: compacted")
            self.after, self.versions = None, {}
        elif kind == "error" and not PASSING.search(code := code_of(event["data"].encode())):
            self.record.error(f"watch: {code}")
        if "id" in event and kind in ("put", "progress"):
            self.after = int(event["id"])

    async def follow(self, member: Member) -> None:
        """Returns when the stream ends."""
        reader, writer = await asyncio.open_connection(HOST, member.address.rpartition(":")[2])
        self.member = member
        try:
            after = "" if self.after is None else f"&after={self.after}"
            writer.write(f"GET /watch?prefix={self.folder}{after} HTTP/1.0\r\n"
                         "Accept: text/event-stream\r\n\r\n".encode())
            await reader.readuntil(b"\r\n\r\n")
            while True:
                lines = (await reader.readuntil(b"\n\n")).decode().splitlines()
                self.event_take(member, dict(line.split(": ", 1) for line in lines if ": " in line))
        finally:
            self.member = None
            writer.close()

    async def watch(self, choices: random.Random) -> None:
        while True:
            with suppress(OSError, asyncio.IncompleteReadError):
                await self.follow(choices.choice(self.members.ready()))
            await asyncio.sleep(choices.uniform(0.2, 1))


class Watchers:
    """All watchers share one thread. Another one writes the keys in turns."""

    def __init__(self, members: Members, seed: int) -> None:
        self.record, self.seed = members.record, seed
        self.client = Client(members, f"{seed} settings")
        revision = self.client.write("put", "PUT", "/key/mark", b"")["revision"]
        self.all = [Watcher(members, f"settings/{i % FOLDERS}/", revision) for i in range(WATCHERS)]
        self.written: dict[str, int] = {}
        self.n_puts = 0
        self.record.every(0, lambda: asyncio.run(self.watch()))
        self.writer = self.record.every(PUT_EVERY_S, self.put)

    async def watch(self) -> None:
        choices = random.Random(self.seed)
        await asyncio.gather(*(watcher.watch(choices) for watcher in self.all))

    def put(self) -> None:
        key = f"settings/{self.n_puts % FOLDERS}/{self.n_puts // FOLDERS % FOLDER_KEYS}"
        self.client.write("put", "PUT", f"/key/{key}", f"{time.monotonic()} {'x' * 300}".encode())
        self.written[key] = self.written.get(key, 0) + 1
        self.n_puts += 1

    def connections(self, member: Member) -> int:
        return sum(watcher.member is member for watcher in self.all)

    def behind(self) -> list[str]:
        self.record.pause()
        return [f"version {self.written.get(key, 0)} of {key}" for watcher in self.all
                for key, version in list(watcher.versions.items()) if version != self.written.get(key, 0)]

    def finish(self) -> None:
        """Ends the writes, and waits until each watcher has seen the last ones."""
        self.writer.stop()
        wait(lambda: not self.behind(), lambda: f"GAP: watchers do not get {self.behind()[:3]}")
