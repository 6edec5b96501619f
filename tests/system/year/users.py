"""The keys of the year, and the everyday work on them: overwrites, reads, TTLs and leases."""
import threading
from collections.abc import Callable
from functools import partial

from client import Client
from ledger import Ledger
from members import Members

DEVICES = 600000
DEVICE_FOLDERS = 2000
DEVICE_BYTES = 130
TEAMS = 8
# The documents of the first teams stay for ever. Those of the others go after a month.
LASTING_TEAMS = 2


def device_key(number: int) -> str:
    scattered = number * 2654435761 % 2**32
    return f"devices/{scattered % DEVICE_FOLDERS:04}/{scattered:08x}"


def document_key(month: int, number: int) -> str:
    return f"docs/{month}/team{number % TEAMS}/{number // 400}/{number}"


class Users:
    def __init__(self, members: Members, ledger: Ledger, seed: int, documents: list[int]) -> None:
        """`documents` has the number of documents that each month has written so far."""
        self.members, self.ledger, self.documents = members, ledger, documents
        self.overwriting = threading.Lock()
        self.spared: tuple[str, ...] = ()
        actions: list[tuple[float, Callable[[Client], None]]] = [
            (0.1, self.devices_overwrite), (0.02, self.document_read), (0.5, self.folder_list),
            (0.2, self.sessions_put), (0.5, self.lease_grant)]
        self.routines = [members.record.every(seconds, partial(action, Client(members, f"{seed} user {i}")))
                         for i, (seconds, action) in enumerate(actions)]

    def stop(self) -> None:
        for routine in self.routines:
            routine.stop()

    def spare(self, *prefixes: str) -> None:
        """From its return on, the users write no key with one of these prefixes."""
        self.spared = prefixes
        with self.overwriting:
            pass

    def devices_overwrite(self, client: Client) -> None:
        with self.overwriting:
            keys = map(device_key, client.random.sample(range(DEVICES), 100))
            self.ledger.put(client, ((key, DEVICE_BYTES) for key in keys if not key.startswith(self.spared)))

    def lasting_document(self, client: Client) -> str:
        """The first documents of each month are the most popular."""
        month = client.random.choice([month for month, n in enumerate(self.documents) if n >= TEAMS])
        row = int(self.documents[month] // TEAMS * client.random.random() ** 3)
        return document_key(month, row * TEAMS + client.random.randrange(LASTING_TEAMS))

    def document_read(self, client: Client) -> None:
        key = self.lasting_document(client)
        path = f"/key/{key}?raw&level=consistent"
        status, content = client.request("document", "GET", path, answers=(200, 404))
        self.ledger.expect("the leader", key, content.decode() if status == 200 else None)

    def folder_list(self, client: Client) -> None:
        folders = (self.lasting_document(client).rpartition("/")[0],
                   f"devices/{client.random.randrange(DEVICE_FOLDERS):04}")
        member = client.random.choice(self.members.present)
        client.ask("folder", member, f"/key?level=stale&prefix={client.random.choice(folders)}/")

    def sessions_put(self, client: Client) -> None:
        client.write("batch", "POST", "/txn", {"then": [
            {"put": f"sessions/{client.random.getrandbits(64):x}",
             "value": self.ledger.any_value(client, 200),
             "ttl": f"{client.random.randrange(10, 90)}s"} for _ in range(20)]})

    def lease_grant(self, client: Client) -> None:
        lease = client.write("batch", "POST", "/lease", {"ttl": "15s"})["lease"]
        puts = [{"put": f"alive/{lease}/{i}", "value": "up", "lease": lease} for i in range(5)]
        # On a busy machine the lease may end first.
        client.request("batch", "POST", "/txn", {"then": puts}, (200, 404))
