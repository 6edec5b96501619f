"""Requests that only measure how long they wait. Those for the history go to each node that is ready."""
from collections import deque
from functools import partial

from client import Client
from members import Members

PUT_EVERY_S = 0.1
# A watch resumes so many puts back.
RESUMED_PUTS = 30


class Probes:
    def __init__(self, members: Members, seed: int) -> None:
        self.members = members
        self.revisions: deque[int] = deque(maxlen=RESUMED_PUTS)
        writer, reader = Client(members, f"{seed} put"), Client(members, f"{seed} read")
        writer.write("put", "PUT", "/key/hot", b"1")
        self.put(writer)
        members.record.every(PUT_EVERY_S, partial(self.put, writer))
        members.record.every(0.2, partial(reader.request, "read", "GET", "/key/hot"))
        for place in range(len(members.present)):
            members.record.every(0.5, partial(self.past, Client(members, f"{seed} past"), place))

    def put(self, client: Client) -> None:
        self.revisions.append(client.write("put", "PUT", "/key/probe", b"1")["revision"])

    def past(self, client: Client, place: int) -> None:
        """The two requests take turns to be first, since the first one meets the start of a standstill."""
        requests = [("/history", "/history/probe?level=stale&limit=3"),
                    ("resumed watch", f"/watch?key=probe&after={self.revisions[0] - 1}&wait=20s")]
        client.random.shuffle(requests)
        for member in self.members.present[place:place + 1]:
            for kind, path in requests:
                # 410 is an answer. The watchers find out whether it is right.
                client.ask(kind, member, path, (200, 410))
