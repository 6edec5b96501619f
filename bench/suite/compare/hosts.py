"""Simulated hosts for bench/delivery: each has the two polls of `render --follow --rollout`.

usage: hosts.py HOST:PORT PREFIX N
"""
import asyncio
import hashlib
import json
import resource
import sys
from typing import Any

ADDRESS, PREFIX, N = sys.argv[1], sys.argv[2], int(sys.argv[3])
PLAN = f".rollout/{PREFIX}"


async def poll(number: int, is_plan: bool) -> None:
    await asyncio.sleep(3 * number / N)  # Real hosts do not start at one instant
    host, port = ADDRESS.rsplit(":", 1)
    reader, writer = await asyncio.open_connection(host, int(port))
    watched = f"key={PLAN}" if is_plan else f"prefix={PREFIX}"
    name, candidate, after = f"host{number}", "", ""
    while True:
        writer.write(f"GET /watch?{watched}&wait=3s{after} HTTP/1.1\r\nHost: {ADDRESS}\r\n"
                     f"tierkv-delivery: command=render&run={number + 1}&host={name}&applied=1&rollout=1"
                     f"&candidate={candidate}&previewed={candidate}\r\n\r\n".encode())
        head = (await reader.readuntil(b"\r\n\r\n")).lower()
        length = int(head.split(b"content-length:")[1].split()[0])
        answer: dict[str, Any] = json.loads(await reader.readexactly(length))
        after = f"&after={answer['revision']}"
        for event in answer["events"] if is_plan else []:
            plan = json.loads(event.get("value", "{}"))
            rank = hashlib.sha256((plan.get("id", "") + name).encode()).hexdigest()
            candidate = plan["id"] if rank <= plan.get("threshold", "") or name in plan.get("hosts",
                                                                                            []) else ""


async def main() -> None:
    await asyncio.gather(*(poll(number, is_plan) for number in range(N) for is_plan in (False, True)))


resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
asyncio.run(main())
