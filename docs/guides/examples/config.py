"""Loads, follows and edits keys with Python's standard library. See ../app-config.md."""
import json
import os
import sys
import time
import uuid
from collections import deque
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from typing import Callable, Iterator
from urllib.parse import quote

nodes = deque(os.environ.get("TIERKV_ENDPOINTS", "127.0.0.1:8091").split(","))


def request(method: str, path: str, body: str = "", if_match: str = "") -> tuple[int, str, str]:
    """Returns status, ETag and body. Tries the nodes in turn for a minute."""
    headers = {"tierkv-forward": "true"}
    if if_match:  # All attempts share one Idempotency-Key, so the cluster applies at most one
        headers |= {"If-Match": if_match, "Idempotency-Key": str(uuid.uuid4())}
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        try:
            with closing(HTTPConnection(nodes[0], timeout=15)) as connection:
                connection.request(method, path, body.encode() or None, headers)
                response = connection.getresponse()
                text = response.read().decode()
            if response.status in (200, 410, 412):
                return response.status, response.getheader("ETag", ""), text
            if response.status not in (429, 503):
                raise RuntimeError(f"{method} {path}: {text}")
        except (OSError, HTTPException) as error:
            text = str(error)
        nodes.rotate(-1)
        time.sleep(0.2)
    raise TimeoutError(f"{method} {path}: {text}")


def follow(prefix: str) -> Iterator[dict[str, str]]:
    """Yields all keys of the prefix, now and after changes."""
    path = f"/watch?prefix={quote(prefix)}&wait=10s"
    while True:
        keys: dict[str, str] = {}
        status, _, text = request("GET", f"{path}&initial=true")
        loading = True
        while status != 410:  # The history has lost our revision: load again
            answer = json.loads(text)
            for event in answer["events"]:
                if event["type"] == "put":
                    keys[event["key"]] = event["value"]
                else:
                    keys.pop(event["key"], None)
            if loading or answer["events"]:
                yield dict(keys)
            loading = False
            status, _, text = request("GET", f"{path}&after={answer['revision']}")


def edit(key: str, change: Callable[[str], str]) -> str:
    """Returns the new value. Starts over if another client writes the key first."""
    path = f"/key/{quote(key, safe='')}"
    while True:
        _, etag, old = request("GET", f"{path}?raw")
        if request("PUT", path, new := change(old), etag)[0] == 200:
            return new


match sys.argv[1:]:
    case ["follow", prefix]:
        for state in follow(prefix):
            print(json.dumps(state), flush=True)
    case ["increment", key]:
        print(edit(key, lambda value: str(int(value) + 1)))
    case _:
        sys.exit("usage: config.py follow PREFIX | increment KEY")
