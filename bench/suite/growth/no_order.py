"""Loads whose keys are written in no order. So neighbouring keys lie in different entries of the history."""
import random

import inputs
from commands import times_stored
from harness import expect
from rig import Rig, Run, documents


def shuffled(load: Run) -> Run:
    """Runs another load, with the keys of each `put` in a random order."""
    def run(rig: Rig, size: int) -> None:
        rig.shuffler = random.Random(size)
        load(rig, size)

    return run


def all_past_pages(rig: Rig, size: int) -> None:
    revision = rig.put(documents(size))
    rig.put(documents(size, version=2))
    with rig.timed():
        pages = list(rig.pages("/key?limit=1000", f"prefix=app/&revision={revision}"))
    expect("values", {row["key"]: row["value"] for page in pages for row in page["keys"]}, documents(size))


def takes_back(*words: str) -> Run:
    """The last word is followed by the revision before the changes. No import makes them: it would sort."""
    def run(rig: Rig, size: int) -> None:
        revision = rig.put(documents(size))
        rig.put(documents(size, version=2))
        rig.timed_tierkv(*words, str(revision), "--in-steps")
        expect("values", rig.values(), documents(size))

    return run


def import_lines(rig: Rig, size: int) -> None:
    """The file's lines are in no order, and change every key."""
    rig.put({f"app/FIELD{i}": "one" for i in range(size)})
    lines = inputs.env(size, "two").splitlines(keepends=True)
    random.Random(size).shuffle(lines)
    rig.timed_tierkv("import", rig.write("app.env", "".join(lines)), "--into", "app/", "--in-steps")
    expect("keys", (rig.count(), times_stored(rig, "two")), (size, size))
