"""Loads of tierbench. A trace has a key for every ten requests."""
import json
import random
import re

from harness import expect
from rig import Rig, Run

LINES = {"plain": "key{key} 100 r\n", "twitter": "{time},key{key},10,100,1,get,0\n",
         "redis": '{time}.000000 [0 127.0.0.1:5000] "GET" "key{key}"\n'}


def trace(rig: Rig, requests: int, form: str = "plain") -> str:
    keys = random.Random(requests)
    lines = (LINES[form].format(time=1 + i // 1000, key=keys.randrange(requests // 10))
             for i in range(requests))
    return rig.write("trace", "".join(lines))


def timed_results(rig: Rig, requests: int, *words: str) -> None:
    with rig.timed():
        said = rig.output(["tierbench", *words, "--threads=1", "--format=json", "--report=page.html"])
    counted = re.search(rf'requests": {requests},|\b{requests} requests', json.dumps(json.loads(said)))
    expect("the results name the requests", counted is not None, True)
    expect("the page is whole", "</html>" in rig.read("page.html"), True)


def simulate(policies: str, form: str = "plain") -> Run:
    options = ["--policies", policies, "--capacities", "20%", "--trace-format", form]
    return lambda rig, size: timed_results(rig, size, "simulate", *options, trace(rig, size, form))


def tiers(rig: Rig, size: int) -> None:
    timed_results(rig, size, "tiers", "--placement", "default", "--dir", ".", trace(rig, size))


def run(rig: Rig, size: int) -> None:
    timed_results(rig, size, "run", "--requests", str(size), "--dir", ".", trace(rig, size))


def replay(rig: Rig, size: int) -> None:
    timed_results(rig, size, "replay", "--http", rig.node.url, "--requests", str(size), trace(rig, size))


def compare(rig: Rig, size: int) -> None:
    capacities = ",".join(str(i + 1) for i in range(size))
    for policy in "lru", "fifo":
        rig.output(["tierbench", "simulate", "--policies", policy, "--capacities", capacities,
                    "--format", "json", "--output", f"{policy}.json", trace(rig, 1000)])
    with rig.timed():
        said = rig.output(["tierbench", "compare", "lru.json", "fifo.json"])
    expect("a line for each capacity", len(said.splitlines()) >= size, True)
