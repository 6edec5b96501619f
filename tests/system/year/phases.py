"""What happens in the year. Each phase is a method, and the everyday work goes on beside it."""
import signal
import time

from client import Client
from growth import Growth
from harness import wait
from ledger import Ledger
from members import MIB, Members
from probes import Probes
from users import DEVICE_BYTES, DEVICES, LASTING_TEAMS, TEAMS, Users, device_key, document_key
from watchers import Watchers

# The mean size of a document in each month. The allocator keeps such sizes apart.
DOCUMENT_BYTES = (1500, 1500, 2300, 3400, 700, 5000, 9000, 20000, 1100, 30000)
MONTH_BYTES = 170 * MIB
BATCH_BYTES = 400000
BATCH_EVERY_S = 0.045
BATCH_KEYS = 1000
LEASED_KEYS = 100000
YEAR = ("month month backup month month month month month rest sweep rolling month kill replace month erase "
        "purge revoke rolling rest").split()


class Year:
    """Making it founds the cluster, and fills all tiers and the history."""

    def __init__(self, members: Members, seed: int) -> None:
        self.members, self.record = members, members.record
        self.growth = Growth(members)
        for _ in range(3):
            members.add()
        self.client, self.ledger = Client(members, f"{seed} main"), Ledger(seed)
        self.documents: list[int] = []
        Probes(members, seed)
        self.devices_write(DEVICES, 0)
        self.documents_write(BATCH_EVERY_S / 2)
        self.users = Users(members, self.ledger, seed, self.documents)
        self.watchers = self.growth.watchers = Watchers(members, seed)

    def devices_write(self, n: int, pause_s: float) -> None:
        for first in range(0, n, BATCH_KEYS):
            keys = map(device_key, range(first, first + BATCH_KEYS))
            self.ledger.put(self.client, ((key, DEVICE_BYTES) for key in keys))
            self.record.pause(pause_s)

    def documents_write(self, batch_every_s: float) -> None:
        month = len(self.documents)
        mean_bytes, vary = DOCUMENT_BYTES[month % len(DOCUMENT_BYTES)], self.client.random.uniform
        batch = BATCH_BYTES // mean_bytes
        self.documents.append(0)
        for first in range(0, MONTH_BYTES // mean_bytes, batch):
            began = time.monotonic()
            self.ledger.put(self.client, ((document_key(month, i), int(mean_bytes * vary(0.85, 1.15)))
                                          for i in range(first, first + batch)))
            self.documents[month] = first + batch
            self.record.pause(began + batch_every_s - time.monotonic())

    def delete(self, *prefixes: str) -> None:
        for prefix in prefixes:
            self.members.command("del", "--prefix", "--force", prefix)
        self.ledger.forget(*prefixes)

    def month(self) -> None:
        """most of the last month's documents are deleted, and new ones of another size are written"""
        self.delete(*(f"docs/{len(self.documents) - 1}/team{team}/" for team in range(LASTING_TEAMS, TEAMS)))
        self.documents_write(BATCH_EVERY_S)

    def backup(self) -> None:
        """tierkv backup"""
        self.members.command("backup", "backup.tierkv")
        (self.members.stage.folder / "backup.tierkv").unlink()

    def rest(self) -> None:
        """only the everyday work; the log, the history, kept versions and the disk must shrink"""
        self.record.pause(15)
        self.growth.await_rest(self.ledger.live_bytes(), len(self.ledger.versions))

    def sweep(self) -> None:
        """half of the small keys, which are older than the history, are overwritten"""
        self.devices_write(DEVICES // 2, 0.05)

    def rolling(self) -> None:
        """each node stops and starts, as soon as the one before is ready"""
        for member in self.members.present:
            member.stop(signal.SIGTERM)
            self.record.pause(2)
            member.start()
            self.record.pause(3)
        self.record.pause(10)

    def kill(self) -> None:
        """the leader is killed, and starts again"""
        leader = self.members.leader()
        leader.stop(signal.SIGKILL)
        self.record.pause(3)
        leader.start()
        self.record.pause(10)

    def replace(self) -> None:
        """a follower loses its disk, and a new node takes its place"""
        leader = self.members.leader()
        self.members.remove(next(member for member in self.members.present if member is not leader))
        self.members.add()
        self.record.pause(15)

    def erase(self) -> None:
        """a deleted secret is erased from all files"""
        self.client.write("put", "PUT", "/key/secret", b"x")
        self.client.write("put", "DELETE", "/key/secret")
        self.members.command("erase", "secret", "--wait")

    def purge(self) -> None:
        """half of the small keys are deleted by one prefix"""
        self.users.spare("devices/1")
        self.delete("devices/1")
        self.users.spare()
        self.record.pause(5)

    def revoke(self) -> None:
        """a lease with more keys than one command can delete is revoked"""
        lease = self.client.write("batch", "POST", "/lease", {"ttl": "24h"})["lease"]
        for first in range(0, LEASED_KEYS, BATCH_KEYS):
            lengths = ((f"leased/{i}", DEVICE_BYTES) for i in range(first, first + BATCH_KEYS))
            self.ledger.put(self.client, lengths, lease)
        self.client.write("revoke", "DELETE", f"/lease/{lease}")
        path = "/key?prefix=leased/&limit=1&values=false&level=consistent"
        wait(lambda: b'"keys":[]' in self.client.request("folder", "GET", path)[1],
             lambda: "LOST WRITE: the keys of a revoked lease stay")
        self.ledger.forget("leased/")

    def finish(self) -> None:
        """Ends the everyday work, and compares each member with what was acknowledged."""
        self.users.stop()
        self.watchers.finish()
        for member in self.members.present:
            self.ledger.compare(self.client, member)
