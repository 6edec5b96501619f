"""Loads whose keys have other shapes: long, deep, lopsided, deleted, or with large values."""
import random

from etcd import call, prefix_range
from harness import expect
from native import displace_recent_changes, team
from rig import PAGE, Rig, documents, key


def add_deleted_keys(rig: Rig, count: int) -> None:
    """They come before the only page of keys that stay."""
    rig.put(documents(count, "app/gone/") | documents(PAGE, "app/kept/"))
    rig.tierkv("del", "--prefix", "app/gone/")


def page_after_deleted(rig: Rig, size: int) -> None:
    add_deleted_keys(rig, size)
    # The varying limit keeps the cache of lists from answering.
    rig.repeat(lambda i: expect("keys", len(rig.get(f"/key?prefix=app/&limit={PAGE + i}")["keys"]), PAGE), 10)


def range_after_deleted(rig: Rig, size: int) -> None:
    add_deleted_keys(rig, size)
    rig.repeat(lambda i: expect("count", call(rig, "kv/range", {**prefix_range(), "limit": 1 + i})["count"],
                                str(PAGE)), 10)


def drain_queue(rig: Rig, size: int) -> None:
    """Reads the first keys and deletes them, until none is left."""
    rig.put(documents(size))
    taken = []
    with rig.timed():
        while rows := rig.get(f"/key?prefix=app/&limit={PAGE}")["keys"]:
            taken += [row["key"] for row in rows]
            rig.ask("POST", "/txn", {"then": [{"delete": row["key"]} for row in rows]})
    expect("keys", taken, list(documents(size)))


def history_of_large_revision(rig: Rig, size: int) -> None:
    def read(_: int) -> None:
        newest, = rig.get("/history?prefix=app/&limit=1")["revisions"]
        expect("changes", len(newest["changes"]) + newest.get("more", 0), size)

    rig.put(documents(size))
    rig.ask("DELETE", "/key?prefix=app/")
    rig.repeat(read, 5)


def history_without_values(rig: Rig, size: int) -> None:
    values = random.Random(size)
    for i in range(10):
        rig.ask("PUT", f"/key/{key(i)}", values.randbytes(size * 1000))
    path = "/history?prefix=app/&values=false"
    rig.repeat(lambda _: expect("revisions", len(rig.get(path)["revisions"]), 10), 5)


def watch_among_changes(rig: Rig, size: int) -> None:
    """The watched key changes once, after all others."""
    after = rig.put({"other": "1"})
    rig.put(documents(size))
    displace_recent_changes(rig)
    rig.put({"app/watched": "1"})
    path = f"/watch?key=app/watched&after={after}"
    rig.repeat(lambda _: expect("events", len(rig.get(path)["events"]), 1), 5)


def past_folders(rig: Rig, size: int) -> None:
    """One folder is huge, and all its keys have changed since."""
    def read(turn: int) -> None:
        found = rig.get(f"/key?prefix=app/&delimiter=/&revision={revision}&limit={PAGE + turn}")["prefixes"]
        expect("folders", found, [team(i) for i in range(10)])

    revision = rig.put(documents(size, team(0)) | {key(0, team(i)): "1" for i in range(1, 10)})
    rig.put(documents(size, team(0), version=2))
    rig.repeat(read, 5)


def past_page_after_created(rig: Rig, size: int) -> None:
    """The keys that were created since come before the only page of that time."""
    revision = rig.put(documents(PAGE, "app/old/"))
    rig.put(documents(size, "app/new/"))
    path = f"/key?prefix=app/&revision={revision}"
    rig.repeat(lambda i: expect("keys", len(rig.get(f"{path}&limit={PAGE + i}")["keys"]), PAGE), 5)


def export_long_keys(rig: Rig, size: int) -> None:
    rig.put(documents(1000, "app/" + "x" * size))
    expect("values", rig.timed_tierkv("export", "app/", "--format", "yaml").count("number"), 1000)


def render_deep_folders(rig: Rig, size: int) -> None:
    rig.put({team(i) + "d/" * size + "field": "one" for i in range(200)})
    rig.timed_tierkv("render", "app/", "--to", "out.properties")
    expect("values", rig.read("out.properties").count("=one"), 200)


def import_large_values(rig: Rig, size: int) -> None:
    source = random.Random(size)
    values = {f"field{i}": "x" + source.randbytes(size * 500).hex() for i in range(20)}
    rig.timed_tierkv("import", rig.write("app.json", values), "--into", "app/", "--in-steps")
    expect("values", rig.values(), {f"app/{name}": value for name, value in values.items()})
