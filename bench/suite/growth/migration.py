"""Loads that copy keys between stores. A second node is the other store, and its processor time counts."""
import http.client
import json
import random
import threading
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness import HOST, Node, expect
from rig import Rig, Run, documents, key


def import_from(store: str) -> Run:
    def run(rig: Rig, size: int) -> None:
        source = rig.start_node("source")
        rig.put(documents(size), source)
        rig.timed_tierkv("import", f"--from-{store}", source.url)
        expect("values", rig.values(), documents(size))

    return run


def export_to_etcd(rig: Rig, size: int) -> None:
    target = rig.start_node("target")
    rig.put(documents(size))
    rig.timed_tierkv("export", "--to-etcd", target.url, "--no-raise")
    expect("keys", target.api("GET", "/key?prefix=app/&count")["count"], size)


def as_etcd_3_7(rig: Rig, node: Node) -> str:
    """Returns the URL of a relay to the node. Like etcd 3.7, it omits leases from a range of keys only."""
    class Relay(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"] or 0))
            link = http.client.HTTPConnection(node.address)
            with closing(link), suppress(OSError, http.client.HTTPException):
                link.request(self.command, self.path, body)
                response = link.getresponse()
                self.send_response_only(response.status)
                self.end_headers()
                request = json.loads(body) if self.path == "/v3/kv/range" else {}
                if request.get("keys_only") and request.get("sort_target") not in ("VALUE", 4):
                    answer = json.load(response, object_hook=lambda fields: {
                        name: value for name, value in fields.items() if name != "lease"})
                    self.wfile.write(json.dumps(answer).encode())
                for part in iter(response.read1, b""):
                    self.wfile.write(part)

        do_GET = do_POST

    server = rig.ports.enter_context(ThreadingHTTPServer((HOST, 0), Relay))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    rig.ports.callback(server.shutdown)
    return f"http://{HOST}:{server.server_port}"


def last_step(rig: Rig, size: int) -> None:
    """Clients pause their writes during this step."""
    source, values = rig.start_node("source"), random.Random(size)
    source.api("POST", "/lease", {"ttl": "10m", "lease": "1"})
    source.api("PUT", "/key/leased?lease=1")
    for i in range(40):
        source.api("PUT", f"/key/{key(i)}", values.randbytes(size * 1000))
    rig.start("import", *rig.command("import", "--from-etcd", as_etcd_3_7(rig, source), "--follow",
                                     "--revisions", "keep"))
    rig.wait("the import catches up", lambda: "caught up" in rig.read("import.log"))
    with rig.timed():
        rig.processes["import"].terminate()
        status = rig.processes["import"].wait(60)
        del rig.processes["import"]
    expect("status and keys", (status, rig.count()), (0, 40))
    expect("lease", rig.get("/key/leased?meta")["lease"], "1")
