"""Loads of the commands of tierkv that work on single keys, their changes and their locks."""
import inputs
from harness import expect
from native import add_lease_keys, add_locks, add_rules, add_versions, displace_recent_changes, team
from rig import PAGE, Rig, Run, document, documents, key


def edit(rig: Rig, size: int) -> None:
    """Every second line changes."""
    rig.put({"app/text": inputs.env(size)})
    rig.environment["EDITOR"] = "sed -i 1~2s/one/two/"
    rig.timed_tierkv("edit", "app/text")
    expect("changed lines", rig.values()["app/text"].count("two"), size // 2)


def patch(rig: Rig, size: int) -> None:
    rig.put({"app/doc": inputs.flat_json(size)})
    rig.timed_tierkv("patch", "app/doc", '{"field0":"two"}')
    expect("fields that stay", rig.values()["app/doc"].count("one"), size - 1)


def check(rig: Rig, size: int) -> None:
    add_rules(rig, 1, format="yaml", schema={"additionalProperties": {"required": ["field"]}})
    path = rig.write("app.yaml", inputs.yaml(size) + "last: {}\n")
    rig.timed_tierkv("check", f"{team(0)}app.yaml", path, status=4)


def transaction(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    path = rig.write("request", {"if": [{"key": key(i), "value": document(i)} for i in range(size)],
                                 "then": [{"put": key(i), "value": document(i, 2)} for i in range(size)]})
    rig.timed_tierkv("txn", path)
    expect("values", rig.values(), documents(size, version=2))


def watch(*words: str) -> Run:
    """The output must name each key. BEFORE stands for the revision before the keys."""
    def run(rig: Rig, size: int) -> None:
        before = str(rig.put({"other": "1"}))
        rig.put(documents(size))
        displace_recent_changes(rig)
        options = [before if word == "BEFORE" else word for word in words]
        with rig.timed():
            rig.start("watch", *rig.command("watch", "app/", "--prefix", *options))
            rig.wait("all keys are printed", lambda: rig.read("watch.log").count("app/k") >= size)
        expect("keys", rig.read("watch.log").count("app/k"), size)

    return run


def history_page(rig: Rig, size: int) -> None:
    add_versions(rig, size)
    rig.repeat(lambda _: expect("versions", rig.tierkv("history", key(0), f"--limit={PAGE}").count("number"),
                                PAGE), 2)


def history_of_prefix(rig: Rig, size: int) -> None:
    add_versions(rig, size)
    expect("changes", rig.timed_tierkv("history", "--prefix", "app/", f"--limit={size}").count(key(0)), size)


def history_of_author(rig: Rig, size: int) -> None:
    """Only the oldest version matches."""
    rig.tierkv("put", key(0), "needle", "--by", "job")
    add_versions(rig, size)
    expect("versions", rig.timed_tierkv("history", key(0), "--author", "job").count("needle"), 1)


def lock_among_locks(rig: Rig, size: int) -> None:
    add_locks(rig, size)
    rig.repeat(lambda _: expect("output", rig.tierkv("lock", "app/job", "echo", "held"), "held\n"), 2)


def lock_queue(rig: Rig, size: int) -> None:
    """All commands start at once. mkdir fails if two hold the lock."""
    holder = rig.command("lock", "job", "sh", "-c", "mkdir held && rmdir held && echo done")
    with rig.timed():
        said = rig.output(["sh", "-c", f'for i in $(seq {size}); do "$@" & done; wait', "sh", *holder])
    expect("holders", said.count("done"), size)


def lease_keys(rig: Rig, size: int) -> None:
    """The answer names at most 1,000 keys."""
    add_lease_keys(rig, size)
    rig.repeat(lambda _: expect("keys", rig.tierkv("lease", "get", "1").count("app/k"), min(size, 1000)), 2)
