"""Loads of Consul's API, and of DNS."""
import struct
from typing import Any

from etcd import encoded
from harness import expect
from native import await_watchers, team
from rig import Rig, Run, documents, key

TYPE_A, TYPE_SRV = 1, 33
REGISTER = "/v1/catalog/register"
SESSION = {"TTL": "600s", "LockDelay": "0s"}


def registration(number: int, name: str, port: int = 80) -> dict[str, Any]:
    return {"Node": f"host{number}", "Address": f"10.1.{number // 250}.{number % 250 + 1}",
            "Service": {"ID": name, "Service": name, "Port": port, "Tags": [f"tag{number}"]},
            "Check": {"CheckID": "alive", "Name": "alive", "Status": "passing", "ServiceID": name}}


def register(rig: Rig, count: int, shape: str) -> None:
    """In the shape `instances` all hosts run one service. In `services` each host runs its own."""
    names = ["web" if shape == "instances" or i == 0 else f"web{i}" for i in range(count)]
    rig.ask_all("PUT", [(REGISTER, registration(i, name)) for i, name in enumerate(names)])


def register_all(rig: Rig, size: int) -> None:
    with rig.timed():
        register(rig, size, "instances")
    expect("instances", len(rig.get("/v1/catalog/service/web")), size)


def catalog(path: str, shape: str, rows: int | None = None) -> Run:
    """The answer has so many rows, or else at least one for each host."""
    def run(rig: Rig, size: int) -> None:
        def read(turn: int) -> None:
            # The change keeps the node's cache from answering.
            rig.ask("PUT", REGISTER, registration(0, "web", 1000 + turn))
            found = len(rig.get(path))
            expect(f"{found} rows are right", found == rows if rows else found >= size, True)

        register(rig, size, shape)
        rig.repeat(read, 5 if rows else 1)

    return run


def dns(name: str, kind: int, shape: str) -> Run:
    def run(rig: Rig, size: int) -> None:
        def ask(turn: int) -> None:
            answer = rig.datagram(struct.pack("!6H", turn, 0, 1, 0, 0, 0) + question)
            number, flags, _, records = struct.unpack_from("!4H", answer)
            expect("id, code and records", (number, flags & 15, records > 0), (turn, 0, True))

        labels = [bytes([len(label)]) + label.encode() for label in f"{name}.".split(".")]
        question = b"".join(labels) + struct.pack("!2H", kind, 1)
        register(rig, size, shape)
        rig.repeat(ask, 50)

    return run


def add_agent_services(rig: Rig, count: int) -> None:
    services = [{"ID": f"web{i}", "Name": "web", "Check": {"TTL": "10m"}} for i in range(count)]
    rig.ask_all("PUT", [("/v1/agent/service/register", service) for service in services])


def heartbeat(rig: Rig, size: int) -> None:
    add_agent_services(rig, size)
    rig.repeat(lambda i: rig.ask("PUT", f"/v1/agent/check/pass/service:web0?note={i}"), 10)
    expect("passing instances", len(rig.get("/v1/health/service/web?passing")), 1)


def deregister_node(rig: Rig, size: int) -> None:
    rig.ask_all("PUT", [(REGISTER, {
        "Node": "host", "Address": "10.1.0.1", "Service": {"ID": f"web{i}", "Service": "web"},
        "Check": {"CheckID": f"alive{i}", "Name": "alive", "ServiceID": f"web{i}"}}) for i in range(size)])
    with rig.timed():
        rig.ask("PUT", "/v1/catalog/deregister", {"Node": "host"})
    expect("instances", rig.get("/v1/catalog/service/web"), [])


def recurse(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    with rig.timed():
        rows = rig.get("/v1/kv/app/?recurse")
    expect("values", [row["Value"] for row in rows], [encoded(value) for value in documents(size).values()])


def delete_tree(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    with rig.timed():
        rig.ask("DELETE", "/v1/kv/app/?recurse")
    expect("keys", rig.count(), 0)


def folders(rig: Rig, size: int) -> None:
    def read(turn: int) -> None:
        # The write keeps the cache of lists from answering.
        rig.put({key(0, team(0)): str(turn)})
        expect("folders", rig.get("/v1/kv/app/?keys&separator=/"), [team(i) for i in range(10)])

    rig.put({key(i, team(i % 10)): "1" for i in range(size)})
    rig.repeat(read, 10)


def transaction(rig: Rig, size: int) -> None:
    body = [{"KV": {"Verb": verb, "Key": key(i), "Value": encoded("1")}}
            for i in range(size // 2) for verb in ("set", "get")]
    rig.repeat(lambda _: expect("results", len(rig.ask("PUT", "/v1/txn", body)["Results"]), len(body)), 1)


def blocking_queries(rig: Rig, size: int) -> None:
    index = rig.put(documents(size))
    with rig.timed():
        polls = [rig.begin("GET", f"/v1/kv/{key(i)}?index={index}&wait=5m") for i in range(size)]
        await_watchers(rig, size)
        rig.put(dict.fromkeys(documents(size), "new"))
        expect("values", {rig.finish(poll)[0]["Value"] for poll in polls}, {encoded("new")})


def list_sessions(rig: Rig, size: int) -> None:
    rig.ask_all("PUT", [("/v1/session/create", SESSION)] * size)
    rig.repeat(lambda _: expect("sessions", len(rig.get("/v1/session/list")), size), 2)


def destroy_session(rig: Rig, size: int) -> None:
    holder = rig.ask("PUT", "/v1/session/create", SESSION)["ID"]
    locks = [{"KV": {"Verb": "lock", "Key": key(i), "Session": holder}} for i in range(size)]
    rig.ask("PUT", "/v1/txn", locks)
    with rig.timed():
        rig.ask("PUT", f"/v1/session/destroy/{holder}")
    expect("held keys", [row for row in rig.get("/v1/kv/app/?recurse") if row.get("Session")], [])
