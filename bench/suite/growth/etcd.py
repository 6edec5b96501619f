"""Loads of etcd's API, through its JSON gateway."""
import base64
import json
from typing import Any

from harness import expect
from native import add_leases, displace_recent_changes, team
from rig import PAGE, Rig, Run, document, documents, key, page_start


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def prefix_range(prefix: str = "app/") -> dict[str, Any]:
    return {"key": encoded(prefix), "range_end": encoded(prefix[:-1] + "0")}


def call(rig: Rig, name: str, body: dict[str, Any]) -> Any:
    return rig.ask("POST", f"/v3/{name}", body)


def pages(rig: Rig, size: int, reverse: bool, writes: bool) -> None:
    """With writes, each page is read at the newest revision. Without, all are read at that of the first."""
    revision = rig.put(documents(size))
    request: dict[str, Any] = {**prefix_range(), "limit": 100, "revision": 0 if writes else revision}
    if reverse:
        request |= {"sort_order": "DESCEND", "sort_target": "KEY"}
    found: list[str] = []
    with rig.timed():
        while len(found) < size:
            answer = call(rig, "kv/range", request)
            expect("count", int(answer["count"]), size - len(found))
            found += [base64.b64decode(row["key"]).decode() for row in answer["kvs"]]
            request |= {"range_end": encoded(found[-1])} if reverse else {"key": encoded(found[-1] + "\0")}
            if writes:
                rig.put({key(size // 2): document(len(found))})
    expect("keys", found, sorted(documents(size), reverse=reverse))


def all_pages(reverse: bool = False, writes: bool = False) -> Run:
    return lambda rig, size: pages(rig, size, reverse, writes)


def short_range(rig: Rig, size: int) -> None:
    def read(turn: int) -> None:
        first = page_start(turn, size)
        rows = call(rig, "kv/range", {"key": encoded(key(first)), "range_end": encoded(key(first + PAGE))})
        expect("keys", [row["key"] for row in rows["kvs"]], [encoded(key(first + i)) for i in range(PAGE)])

    rig.put(documents(size))
    rig.repeat(read)


def sorted_range(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    with rig.timed():
        rows = call(rig, "kv/range", {**prefix_range(), "sort_target": "VALUE", "sort_order": "DESCEND"})
    expect("values", [row["value"] for row in rows["kvs"]],
           [encoded(value) for value in sorted(documents(size).values(), reverse=True)])


def transaction(rig: Rig, size: int) -> None:
    def change(turn: int) -> None:
        body = {"compare": [{"key": encoded(key(i)), "target": "VERSION", "version": turn + 1}
                            for i in range(size)],
                "success": [{"request_put": {"key": encoded(key(i)), "value": encoded("new")}}
                            for i in range(size)]}
        expect("succeeded", call(rig, "kv/txn", body).get("succeeded"), True)

    rig.put(documents(size))
    rig.repeat(change, 1)


def replace_prefixes(rig: Rig, size: int) -> None:
    rig.put({key(j, team(i)): "1" for i in range(size) for j in range(2)})
    deletes = [{"request_delete_range": prefix_range(team(i))} for i in range(size)]
    puts = [{"request_put": {"key": encoded(key(i, "new/"))}} for i in range(size)]
    with rig.timed():
        call(rig, "kv/txn", {"success": deletes + puts})
    expect("keys", (rig.count(), rig.count("new/")), (0, size))


def delete_range(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    with rig.timed():
        answer = call(rig, "kv/deleterange", {**prefix_range(), "prev_kv": True})
    expect("earlier values", len(answer["prev_kvs"]), size)


def catch_up(rig: Rig, size: int) -> None:
    first = rig.put(documents(size)) + 1
    rig.put(documents(size, version=2))
    displace_recent_changes(rig)
    request, events = {**prefix_range(), "start_revision": first, "prev_kv": True}, 0
    with rig.timed():
        stream = rig.begin("POST", "/v3/watch", {"create_request": request}).getresponse()
        while events < size:
            message = json.loads(stream.readline())["result"]
            events += sum("prev_kv" in event for event in message.get("events", []))
    expect("events", events, size)


def list_leases(rig: Rig, size: int) -> None:
    add_leases(rig, size)
    rig.repeat(lambda _: expect("leases", len(call(rig, "lease/leases", {})["leases"]), size), 3)


def queue(rig: Rig, service: str, leases: range) -> list[Any]:
    """Returns when all have their place."""
    waiters = [rig.begin("POST", f"/v3/{service}", {"name": encoded("job"), "lease": i}) for i in leases]
    rig.wait("all wait", lambda: rig.count("job/") == leases.stop - 1)
    return waiters


def lock_queue(rig: Rig, size: int) -> None:
    add_leases(rig, size)
    with rig.timed():
        for held in rig.in_turn(queue(rig, "lock/lock", range(1, size + 1))):
            call(rig, "lock/unlock", {"key": held["key"]})
    expect("keys", rig.count("job/"), 0)


def further_waiter(rig: Rig, size: int) -> None:
    further = 50
    add_leases(rig, size + further)
    queue(rig, "lock/lock", range(1, size + 1))
    with rig.timed():
        queue(rig, "lock/lock", range(size + 1, size + further + 1))
        rig.settle()
    rig.spent_ms /= further


def leader(rig: Rig, size: int) -> None:
    add_leases(rig, size)
    queue(rig, "election/campaign", range(1, 2))
    queue(rig, "election/campaign", range(2, size + 1))
    election = {"name": encoded("job")}
    rig.repeat(lambda _: expect("lease", call(rig, "election/leader", election)["kv"]["lease"], "1"), 10)
