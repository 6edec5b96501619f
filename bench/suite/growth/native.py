"""Loads of the native API, and of the metrics."""
import json
import random
from collections.abc import Callable
from typing import Any

from harness import expect
from rig import PAGE, Rig, Run, document, documents, key, page_start


def team(number: int) -> str:
    return f"app/team{number:05}/"


def add_rules(rig: Rig, count: int, **fields: Any) -> None:
    """Each team gets one. The default is a schema."""
    fields = fields or {"format": "json", "schema": {"type": "object"}}
    rig.ask_all("PUT", [(f"/rules/team{i}", {"prefix": team(i), **fields}) for i in range(count)])


def add_leases(rig: Rig, count: int) -> None:
    """Their ids begin with 1."""
    rig.ask_all("POST", [("/lease", {"ttl": "10m", "lease": str(i + 1)}) for i in range(count)])


def add_lease_keys(rig: Rig, count: int) -> None:
    """All belong to the lease 1."""
    add_leases(rig, 1)
    for first in range(0, count, 2000):
        numbers = range(first, min(count, first + 2000))
        rig.ask("POST", "/txn", {"then": [{"put": key(i), "value": "1", "lease": "1"} for i in numbers]})


def add_locks(rig: Rig, count: int) -> None:
    rig.ask_all("POST", [(f"/lock/{key(i)}", {"ttl": "10m"}) for i in range(count)])


def add_versions(rig: Rig, count: int) -> int:
    """Writes the first key so many times. Returns the revision before that."""
    before = rig.put({"other": "1"})
    rig.ask_all("POST", [("/key", {key(0): document(i)}) for i in range(count)])
    return before


def add_users(rig: Rig, count: int) -> list[str]:
    """Returns their tokens."""
    rig.ask("PUT", "/roles/reader", {"grants": [{"prefix": "app/", "allow": ["read"]}]})
    rig.ask_all("PUT", [(f"/users/user{i}", {"roles": ["reader"]}) for i in range(count)])
    answers = rig.ask_all("POST", [(f"/users/user{i}/tokens", {}) for i in range(count)])
    return [answer["token"] for answer in answers]


def displace_recent_changes(rig: Rig) -> None:
    """A node has its last 4,096 changes in memory. After this, watches of both sizes read the history."""
    rig.put(documents(5000, "later/"))


def await_watchers(rig: Rig, count: int, query: str = "prefix=app/") -> None:
    rig.wait("all watch", lambda: rig.get(f"/watchers?{query}")["total"] >= count)


def put_all(rig: Rig, size: int) -> None:
    with rig.timed():
        rig.put(documents(size))
    expect("keys", rig.count(), size)


def get_one(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    rig.repeat(lambda i: expect("value", rig.get(f"/key/{key(i % size)}"),
                                {key(i % size): document(i % size)}))


def check_pages(rig: Rig, size: int, query: str) -> None:
    def read(turn: int) -> None:
        first = page_start(turn, size)
        rows = rig.get(f"/key?prefix=app/&start={key(first)}&limit={PAGE}{query}")["keys"]
        expect("page", [row["value"] for row in rows], [document(first + i) for i in range(PAGE)])

    rig.repeat(read)


def page(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    check_pages(rig, size, "")


def past_page(rig: Rig, size: int) -> None:
    revision = rig.put(documents(size))
    rig.put(documents(size, version=2))
    check_pages(rig, size, f"&revision={revision}")


def all_pages(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    found = 0
    with rig.timed():
        for number, part in enumerate(rig.pages("/key?limit=100", "prefix=app/")):
            found += len(part["keys"])
            rig.put({key(size - 1 - number): "changed"})
    expect("keys", found, size)


def folders(rig: Rig, size: int) -> None:
    def read(turn: int) -> None:
        # The varying limit keeps the cache of lists from answering.
        found = rig.get(f"/key?prefix=app/&delimiter=/&limit={PAGE + turn}")["prefixes"]
        expect("folders", found, [team(i) for i in range(10)])

    rig.put({key(i, team(i % 10)): "1" for i in range(size)})
    rig.repeat(read)


def count_keys(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    rig.repeat(lambda i: expect("count", rig.get(f"/key?prefix=app/&start={key(i)}&count")["count"],
                                size - i), 3)


def search(rig: Rig, size: int) -> None:
    rig.put({**documents(size), "app/last": "a needle"})
    with rig.timed():
        parts = list(rig.pages("/key?prefix=app/&contains=needle&in=values", "limit=10"))
    expect("matches", [row["key"] for part in parts for row in part["keys"]], ["app/last"])


def delete_prefix(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    with rig.timed():
        expect("deleted", rig.ask("DELETE", "/key?prefix=app/")["deleted"], size)


def without_body(method: str, status: int) -> Run:
    def run(rig: Rig, size: int) -> None:
        def ask(turn: int) -> None:
            name, revision = cold[turn % len(cold)]
            headers = {"If-None-Match": f'"{revision}"'} if status == 304 else {}
            expect("response", rig.node.request(method, f"/key/{name}?raw", headers=headers), (status, b""))

        def cold_keys() -> list[tuple[str, int]]:
            rows = rig.get("/key?prefix=app/&values=false&details")["keys"]
            return [(row["key"], row["revision"]) for row in rows if row["tier"] == "cold"]

        rig.node.kill()
        rig.node.start("--hot-bytes=4MiB", "--warm-bytes=8MiB", "--max-value-bytes=4MiB")
        source = random.Random(size)
        # The same total at each size, so that the warm tier overflows.
        for i in range(24_000 // size):
            rig.ask("PUT", f"/key/{key(i)}", source.randbytes(size * 1000))
        cold = rig.wait("values are cold", cold_keys)
        rig.repeat(ask)

    return run


def patch(rig: Rig, size: int) -> None:
    rig.put({"app/doc": json.dumps({f"field{i}": 1 for i in range(size)})})
    change = {f"field{i}": 2 for i in reversed(range(size))}
    with rig.timed():
        rig.ask("PATCH", "/key/app/doc", change, {"Content-Type": "application/merge-patch+json"})
    expect("document", json.loads(rig.values()["app/doc"]), change)


def transaction(rig: Rig, size: int) -> None:
    def change(turn: int) -> None:
        body = {"if": [{"key": key(i), "value": document(i, turn + 1)} for i in range(size)],
                "then": [{"put": key(i), "value": document(i, turn + 2)} for i in range(size)]}
        expect("succeeded", rig.ask("POST", "/txn", body)["succeeded"], True)

    rig.put(documents(size))
    rig.repeat(change, 1)


def read_prefixes(rig: Rig, size: int) -> None:
    def read(_: int) -> None:
        results = rig.ask("POST", "/txn", {"then": [{"get": team(i), "prefix": True} for i in range(size)]})
        expect("counts", [result["count"] for result in results["results"]], [2] * size)

    rig.put({key(j, team(i)): "1" for i in range(size) for j in range(2)})
    rig.repeat(read, 1)


def compare_prefixes(rig: Rig, size: int) -> None:
    revision = rig.put({key(j, team(i)): "1" for i in range(size) for j in range(2)})
    body = {"if": [{"key": team(i), "prefix": True, "unchanged_since": revision} for i in range(size)],
            "then": [{"put": "other", "value": "1"}]}
    rig.repeat(lambda _: expect("succeeded", rig.ask("POST", "/txn", body)["succeeded"], True), 1)


def delete_prefixes(rig: Rig, size: int) -> None:
    rig.put({key(j, team(i)): "1" for i in range(size) for j in range(2)})
    with rig.timed():
        rig.ask("POST", "/txn", {"then": [{"delete": team(i), "prefix": True} for i in range(size)]})
    expect("keys", rig.count(), 0)


def history_page(path: str, field: str) -> Run:
    def run(rig: Rig, size: int) -> None:
        before = add_versions(rig, size) + PAGE + 1
        rig.repeat(lambda i: expect(field, len(
            rig.get(f"{path}&limit={PAGE}&before={before + page_start(i, size)}")[field]), PAGE))

    return run


def past_value(rig: Rig, size: int) -> None:
    def read(turn: int) -> None:
        version = turn % size + 1
        expect("version", rig.get(f"/key/{key(0)}?meta&revision={before + version}")["version"], version)

    before = add_versions(rig, size)
    rig.repeat(read)


def catch_up(rig: Rig, size: int) -> None:
    after = rig.put({"other": "1"})
    last, events = rig.put(documents(size)), 0
    displace_recent_changes(rig)
    with rig.timed():
        while after < last:
            answer = rig.get(f"/watch?prefix=app/&after={after}")
            after, events = answer["revision"], events + len(answer["events"])
    expect("events", events, size)


def revision_at(rig: Rig, size: int) -> None:
    last = add_versions(rig, size) + size
    rig.repeat(lambda _: expect("revision", rig.get("/revision?at=0s")["revision"], last), 10)


def watch_prefixes(rig: Rig, size: int) -> None:
    after = rig.put({"other": "1"})
    rig.put({key(0, team(i)): "1" for i in range(size)})
    form, events = "&".join(f"prefix={team(i)}" for i in range(size)), 0
    with rig.timed():
        while events < size:
            answer = rig.ask("POST", "/watch", f"{form}&after={after}".encode(),
                             {"Content-Type": "application/x-www-form-urlencoded"})
            after, events = answer["revision"], events + len(answer["events"])
    expect("events", events, size)


def wake_watchers(rig: Rig, size: int) -> None:
    after = rig.put({"other": "1"})
    with rig.timed():
        polls = [rig.begin("GET", f"/watch?prefix={team(i)}&after={after}&wait=5m") for i in range(size)]
        await_watchers(rig, size)
        rig.put({key(0, team(i)): "1" for i in range(size)})
        expect("events", [len(rig.finish(poll)["events"]) for poll in polls], [1] * size)


def put_beside(prepare: Callable[[Rig, int], object]) -> Run:
    def run(rig: Rig, size: int) -> None:
        prepare(rig, size)
        rig.repeat(lambda i: rig.put({key(0, team(0)): document(i)}), 10)
        expect("keys", rig.count(team(0)), 1)

    return run


def add_watchers(rig: Rig, count: int) -> None:
    for i in range(count):
        rig.begin("GET", f"/watch?prefix={team(i + 1)}&wait=5m")
    await_watchers(rig, count)


def add_quotas(rig: Rig, count: int) -> None:
    add_rules(rig, count, keys=1000, bytes=1 << 30, write_bytes_per_second=1 << 20)


def undo(query: str) -> Run:
    def run(rig: Rig, size: int) -> None:
        revision = rig.put(documents(size))
        rig.put(documents(size, version=2))
        with rig.timed():
            list(rig.pages(f"/undo?prefix=app/&{query}={revision}&in_steps", "", "POST"))
        expect("values", rig.values(), documents(size))

    return run


def revert_one(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    revision = rig.put({key(0): "wrong"})
    rig.put(documents(size, "later/"))
    path = f"/undo?revert={revision}&dry_run"
    rig.repeat(lambda _: expect("changed", rig.ask("POST", path)["changed"], 1), 5)


def lease_page(rig: Rig, size: int) -> None:
    add_leases(rig, size)
    rig.repeat(lambda _: expect("leases", len(rig.get(f"/lease?limit={PAGE}")["leases"]), PAGE))


def renew(rig: Rig, size: int) -> None:
    add_leases(rig, size)
    rig.repeat(lambda i: expect("TTL", rig.ask("POST", f"/lease/{i % size + 1}")["ttl"], 600))


def revoke(rig: Rig, size: int) -> None:
    add_lease_keys(rig, size)
    with rig.timed():
        rig.ask("DELETE", "/lease/1")
    expect("keys", rig.count(), 0)


def expire(rig: Rig, size: int) -> None:
    """The time includes the puts. A watch does the waiting, because it costs nothing meanwhile."""
    after, deletes = rig.put({"other": "1"}), 0
    with rig.timed():
        rig.ask_all("PUT", [(f"/key/{key(i)}?ttl=1s", 1) for i in range(size)])
        while deletes < size:
            answer = rig.get(f"/watch?prefix=app/&after={after}")
            after = answer["revision"]
            deletes += sum(event["type"] == "delete" for event in answer["events"])
    expect("keys", rig.count(), 0)


def lock_page(rig: Rig, size: int) -> None:
    add_locks(rig, size)
    rig.repeat(lambda _: expect("locks", len(rig.get(f"/lock?prefix=app/&limit={PAGE}")["locks"]), PAGE))


def lock_queue(rig: Rig, size: int) -> None:
    add_leases(rig, size)
    with rig.timed():
        waiters = [rig.begin("POST", "/lock/job", {"lease": str(i + 1), "wait": "5m"}) for i in range(size)]
        for held in rig.in_turn(waiters):
            rig.ask("DELETE", f"/lock/job?lease={held['lease']}")
    expect("keys", rig.count("job"), 0)


def all_rules(rig: Rig, size: int) -> None:
    with rig.timed():
        add_rules(rig, size)
    expect("rules", len(rig.get("/rules")["rules"]), size)


def list_quotas(rig: Rig, size: int) -> None:
    add_quotas(rig, size)
    rig.repeat(lambda _: expect("rules", len(rig.get("/rules")["rules"]), size), 2)


def checked_value(form: str, text: Callable[[int], str]) -> Run:
    def run(rig: Rig, size: int) -> None:
        add_rules(rig, 1, format=form)
        value = {key(0, team(0)): text(size)}
        rig.repeat(lambda _: rig.put(value), 1)
        expect("value", rig.values(), value)

    return run


def unique_items(rig: Rig, size: int) -> None:
    add_rules(rig, 1, format="json", schema={"type": "array", "uniqueItems": True})
    value = {key(0, team(0)): json.dumps([{"id": i} for i in range(size)])}
    rig.repeat(lambda _: rig.put(value), 1)
    expect("value", rig.values(), value)


def all_users(rig: Rig, size: int) -> None:
    with rig.timed():
        add_users(rig, size)
    expect("users", len(rig.get("/users")["users"]), size)


def all_roles(rig: Rig, size: int) -> None:
    before = len(rig.get("/roles")["roles"])
    grants = [[{"prefix": key(j, team(i)), "allow": ["read"]} for j in range(10)] for i in range(size)]
    with rig.timed():
        rig.ask_all("PUT", [(f"/roles/team{i}", {"grants": grants[i]}) for i in range(size)])
    expect("roles", len(rig.get("/roles")["roles"]), before + size)


def get_with_token(rig: Rig, size: int) -> None:
    rig.put(documents(1))
    tokens = add_users(rig, size)
    rig.ask("PUT", "/users/root", {"password": "the password of root", "roles": ["root"]})
    rig.repeat(lambda i: expect("value", rig.node.api("GET", f"/key/{key(0)}", token=tokens[i % size]),
                                documents(1)))


def report(path: str, word: str, prepare: Callable[[Rig, int], object]) -> Run:
    """Times a request whose answer must have the word."""
    def run(rig: Rig, size: int) -> None:
        prepare(rig, size)
        rig.repeat(lambda _: expect(word, word.encode() in rig.node.request("GET", path)[1], True), 3)

    return run


def add_keys(rig: Rig, count: int) -> None:
    rig.put({key(i, team(i // 10)): document(i) for i in range(count)})
