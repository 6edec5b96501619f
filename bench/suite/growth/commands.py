"""Loads of the commands of tierkv."""
import json
import os
from collections.abc import Callable

import inputs
from harness import expect
from native import add_rules, add_versions, await_watchers, team
from rig import Rig, Run, document, documents, key

Text = Callable[[int, str], str]
HUGE_MIB = 400
REFUSAL_MEMORY = f"--data={256 << 20}"


def import_file(rig: Rig, name: str, text: str, into: str = "app/") -> None:
    rig.tierkv("import", rig.write(name, text), "--into", into, "--in-steps")


def times_stored(rig: Rig, word: str) -> int:
    return sum(value.count(word) for value in rig.values().values())


def import_new(name: str, text: Text) -> Run:
    def run(rig: Rig, size: int) -> None:
        rig.timed_tierkv("import", rig.write(name, text(size, "one")), "--into", "app/", "--in-steps")
        expect("values", times_stored(rig, "one"), size)

    return run


def over_import(value: str, *words: str, status: int = 0) -> Run:
    """Imports a file, and times a command with a file that has this value in every field."""
    def run(rig: Rig, size: int) -> None:
        import_file(rig, "app.env", inputs.env(size, "one"))
        said = rig.timed_tierkv(*words, rig.write("app.env", inputs.env(size, value)), "--into", "app/",
                                status=status)
        only_shows = "diff" in words or "--dry-run" in words
        expect("values", said.count(value) if only_shows else times_stored(rig, value), size)

    return run


def import_deleting(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    path = rig.write("app.env", inputs.env(size))
    rig.timed_tierkv("import", path, "--into", "app/", "--delete", "--in-steps")
    expect("keys", (rig.count(), times_stored(rig, "one")), (size, size))


def write_folder(rig: Rig, values: dict[str, str]) -> None:
    for name, value in values.items():
        (rig.folder / name).parent.mkdir(parents=True, exist_ok=True)
        rig.write(name, value)


def team_files(count: int) -> dict[str, str]:
    return {key(j, team(i)) + ".json": document(j) for i in range(count) for j in range(5)}


def import_folder(ruled: bool) -> Run:
    def run(rig: Rig, size: int) -> None:
        add_rules(rig, size if ruled else 0)
        write_folder(rig, team_files(size))
        rig.timed_tierkv("import", "app", "--into", "app/", "--in-steps")
        expect("values", rig.values(), team_files(size))

    return run


def import_export(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    path = rig.write("dump", rig.tierkv("export", "app/"))
    rig.timed_tierkv("import", path, "--into", "copy/", "--in-steps")
    expect("values", rig.values("copy/"), documents(size, "copy/"))


def import_without_prefix(rig: Rig, size: int) -> None:
    rig.timed_tierkv("import", rig.write("app.env", inputs.env(size)), "--in-steps")
    expect("values", rig.values(""), {f"FIELD{i}": "one" for i in range(size)})


def import_among_keys(rig: Rig, size: int) -> None:
    """The file has two fields. The other keys of the store lie between them."""
    def change(turn: int) -> None:
        rig.tierkv("import", rig.write("app.env", f"a={turn}\nz={turn}\n"))
        expect("value", rig.get("/key/z"), {"z": str(turn)})

    rig.put(documents(size))
    rig.repeat(change, 1)


def render_under_rules(rig: Rig, size: int) -> None:
    rig.put(team_files(size))
    add_rules(rig, size)
    rig.timed_tierkv("render", "app/", "--to", "out.json")
    expect("teams", len(json.loads(rig.read("out.json"))), size)


def render_layers(name: str, text: Text) -> Run:
    def run(rig: Rig, size: int) -> None:
        import_file(rig, name, text(size, "lower"), "base/")
        import_file(rig, name, text(size, "upper"))
        rig.timed_tierkv("render", "base/", "app/", "--to", f"out-{name}")
        rendered = rig.read(f"out-{name}")
        expect("values of each layer", (rendered.count("lower"), rendered.count("upper")), (0, size))

    return run


def render_into_one_document(rig: Rig, size: int) -> None:
    """No document of the overlay has a condition, so all merge into the only document of the base."""
    import_file(rig, "app.yaml", inputs.SPRING_NAME + inputs.yaml(size, "lower"), "base/")
    import_file(rig, "app.yaml", inputs.yaml_documents(size, "upper"))
    rig.timed_tierkv("render", "base/", "app/", "--to", "out.yaml")
    rendered = rig.read("out.yaml")
    counts = [rendered.count(word) for word in ("lower", "upper", "---")]
    expect("values of each layer, and separators", counts, [0, size, 0])


def render_template(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    rig.write("template", "\n".join("{{" + key(i, "") + "}}" for i in range(size)))
    rig.timed_tierkv("render", "app/", "--template", "template", "--to", "out")
    expect("lines", rig.read("out").splitlines(), list(documents(size).values()))


def files(*words: str) -> Run:
    """Times a command that writes each key into the folder `out`."""
    def run(rig: Rig, size: int) -> None:
        rig.put(documents(size))
        rig.timed_tierkv(*words)
        expect("files", {f"app/{path.name}": path.read_text() for path in (rig.folder / "out").iterdir()},
               documents(size))

    return run


def follow(rig: Rig, size: int) -> None:
    def change(turn: int) -> None:
        rig.put({key(0): f"change{turn}."})
        rig.wait("the file changes", lambda: f"change{turn}." in rig.read("out.json"))

    rig.put(documents(size))
    rig.start("follower", *rig.command("render", "app/", "--to", "out.json", "--follow", "--settle", "0"))
    await_watchers(rig, 1)
    rig.repeat(change, 1)


def prints(word: str, *words: str, status: int = 0) -> Run:
    """Each key has two versions, and a copy below copy/. The output must have the word once for each key.

    FIRST stands for the revision of the first versions.
    """
    def run(rig: Rig, size: int) -> None:
        rig.put(documents(size, "copy/"))
        first = str(rig.put(documents(size)))
        rig.put(documents(size, version=2))
        said = rig.timed_tierkv(*(first if given == "FIRST" else given for given in words), status=status)
        expect(f"times of {word}", said.count(word), size)

    return run


def takes_back(*words: str) -> Run:
    """The last word is followed by the revision before the changes."""
    def run(rig: Rig, size: int) -> None:
        revision = rig.put(documents(size))
        path = rig.write("new.json", dict.fromkeys(documents(size, ""), "wrong"))
        rig.tierkv("import", path, "--into", "app/", "--in-steps", "--by", "job")
        rig.timed_tierkv(*words, str(revision), "--in-steps")
        expect("values", rig.values(), documents(size))

    return run


def revert_revisions(rig: Rig, size: int) -> None:
    revision = add_versions(rig, size)
    rig.timed_tierkv("revert", "--prefix", "app/", "--since", str(revision))
    expect("keys", rig.count(), 0)


def diff_lines(rig: Rig, size: int) -> None:
    rig.put({"app/text": inputs.env(size, "one"), "copy/text": inputs.env(size, "two")})
    expect("lines", rig.timed_tierkv("diff", "app/", "copy/", status=1).count("=two"), size)


def delete(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    rig.timed_tierkv("del", "--prefix", "app/")
    expect("keys", rig.count(), 0)


def erase(rig: Rig, size: int) -> None:
    revision = rig.put(documents(size))
    rig.put(documents(size, version=2))
    rig.timed_tierkv("erase", "--prefix", "app/")
    expect("status", rig.node.request("GET", f"/key/{key(0)}?revision={revision}")[0], 410)


def backup(rig: Rig, size: int) -> None:
    rig.put(documents(size))
    rig.timed_tierkv("backup", "backup")
    expect("the backup has the keys", (rig.folder / "backup").stat().st_size > size, True)


def names(word: str, prepare: Callable[[Rig, int], object], *words: str) -> Run:
    """The output must name what was prepared."""
    def run(rig: Rig, size: int) -> None:
        prepare(rig, size)
        expect(word, f"{word}{size - 1}" in rig.timed_tierkv(*words), True)

    return run


def roll_out(rig: Rig, keys: int, hosts: int) -> None:
    import_file(rig, "app.env", inputs.env(keys, "one"))
    for i in range(hosts):
        rig.start(f"host{i}", *rig.command("render", "app/", "--to", f"host{i}.env", "--follow", "--rollout",
                                           "--settle", "0", "--instance", f"host{i}"))
    await_watchers(rig, hosts, "key=.rollout/app/")
    said = rig.timed_tierkv("import", rig.write("app.env", inputs.env(keys, "two")), "--into", "app/",
                            "--rollout", "100%", "--bake", "0")
    expect(said, (f"{hosts} of {hosts} host" in said, times_stored(rig, "two")), (True, keys))


def rollout_keys(rig: Rig, size: int) -> None:
    roll_out(rig, size, 1)


def rollout_hosts(rig: Rig, size: int) -> None:
    roll_out(rig, 1, size)


def timed_refusal(rig: Rig, *words: str, stdin: str = "/dev/null") -> None:
    command = rig.command(*words)
    with rig.timed():
        result = rig.execute(command, [REFUSAL_MEMORY], stdin)
    is_refusal = result.returncode > 0 and "memory" not in result.stderr
    expect(f"refusal with {result.returncode} and {result.stderr[-200:]!r}", is_refusal, True)
    expect("keys", rig.count(""), 0)


def sparse_file(rig: Rig, name: str, mib: int) -> str:
    os.truncate(rig.write(name, ""), mib << 20)
    return name


def huge_file(name: str, *words: str) -> Run:
    """The file is also the standard input."""
    return lambda rig, size: timed_refusal(rig, *words, stdin=sparse_file(rig, name, size * HUGE_MIB))


def huge_folder(rig: Rig, size: int) -> None:
    (rig.folder / "app").mkdir()
    for i in range(size * HUGE_MIB):
        sparse_file(rig, key(i), 1)
    timed_refusal(rig, "import", "app", "--into", "app/")


def yaml_directives(rig: Rig, size: int) -> None:
    path = rig.write("app.yaml", inputs.yaml_directives(size * 60_000))
    timed_refusal(rig, "import", path, "--into", "app/")
