"""docs/openapi.json and the server agree, in both directions. See `run`."""
import http.client
import json
import re
import sys
import unittest
from contextlib import closing
from typing import Any, Iterator
from urllib.parse import urlencode

from description import FILE, OPERATIONS, ROOT, TEXT, check, operation_of, query_of, resolve, validate
from harness import PATIENT, ROOT_TOKEN, WAIT_S_MAX, Cluster, Stage, send, wait

FOLDERS = "api/native api/ops api/access front document/json".split()
SOURCES = "".join(file.read_text() for folder in FOLDERS for file in (ROOT / "src" / folder).rglob("*.c"))
METHODS = {"GET", "PUT", "PATCH", "POST", "DELETE"}
CONSOLE = {"/", "/ui", "/ui/"}
# Release 0.1 took these everywhere, also where they have no effect.
TOLERATED = {"level", "max_stale", "raw", "force"}
# These fields of an example differ from run to run, in all but their type.
VARYING = set("revision created oldest next token version erasure time oldest_time left "
              "httpAddr raftAddr".split())


def parts(whole: Any) -> Iterator[dict[str, Any]]:
    if isinstance(whole, dict):
        yield whole
    for part in whole.values() if isinstance(whole, dict) else whole if isinstance(whole, list) else []:
        yield from parts(part)


def outline(value: Any) -> Any:
    if isinstance(value, dict):
        if isinstance(value.get("left"), int):  # Whole seconds are written without a fraction
            value = {**value, "left": float(value["left"])}
        return {name: type(part) if name in VARYING else outline(part) for name, part in value.items()}
    return [outline(part) for part in value] if isinstance(value, list) else value


def routes() -> list[tuple[str, set[str], set[str]]]:
    """Returns the server's table: a regular expression for the path, methods and rights."""
    text = (ROOT / "src/api/routes.c").read_text() + (ROOT / "src/core/kv/lease/lease_rule.h").read_text()
    for name, value in re.findall(r"#define (READS|\w+_RIGHTS) +(.*)", text):
        text = re.sub(rf"\b{name}\b", value, text)
    rows = re.findall(r'ROUTE_(AT|BELOW|LIKE)\("(.*?)"(?:, "(.*?)")?\)(.*)', text)
    return [(path + (".*" if kind == "BELOW" else pattern.replace("*", "[^/]+")),
             METHODS & set(re.findall(r"\w+", rest)),
             {right.lower() for right in re.findall(r"RIGHT_(\w+)", rest)} or {"none"})
            for kind, path, pattern, rest in rows if path not in CONSOLE]


class OpenApi(unittest.TestCase):
    cluster: Cluster
    answered: set[str] = set()
    seen: list[tuple[Any, Any]] = []  # Bodies that were taken or answered, each after its description

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster(cls.enterClassContext(Stage("openapi")), sys.argv[1], *PATIENT)
        cls.cluster.add_root()

    def probe(self, method: str, path: str, query: str = "") -> tuple[int, bytes]:
        """Sends a request whose body no change of members or rights would take."""
        target = re.sub(r"{\w+}", "1", path) + query
        return self.cluster.nodes[0].request(method, target, b"" if method in ("GET", "DELETE") else b"?")

    def call(self, request: str, body: Any = None, token: str = ROOT_TOKEN, status: int = 200) -> Any:
        method, target = request.split()
        operation = operation_of(method, target)
        headers = {"authorization": f"Bearer {token}"}
        if body is not None:
            [(headers["content-type"], content)] = operation["requestBody"]["content"].items()
            validate(content["schema"], body)
            self.seen.append((content, body))
            if headers["content-type"] == "application/x-www-form-urlencoded":
                body = urlencode(body, doseq=True)

        def attempt() -> Any:
            with closing(http.client.HTTPConnection(self.cluster.nodes[0].address, None, WAIT_S_MAX)) as link:
                answer = send(link, method, target, body.encode() if isinstance(body, str) else body, headers)
            check(method, target, *answer)
            return answer[0] != 503 and answer

        got, kind, answer = wait(attempt, lambda: request)
        self.assertIn(got, (status, 202), f"{request}: {answer!r}")
        self.answered.add(operation["operationId"])
        if kind != "application/json":
            return answer
        response = resolve(operation["responses"][str(got) if got < 307 else "default"])
        self.seen.append((response["content"][kind], json.loads(answer)))
        return json.loads(answer)

    def test_integers_have_64_bits(self) -> None:
        """Generators make int32 of an integer without a format."""
        integers = [part for part in parts(FILE) if "integer" in part.get("type", ())]
        self.assertGreater(len(integers), 100)
        self.assertEqual([part for part in integers if part.get("format") != "int64"], [])

    def test_each_read_has_a_type(self) -> None:
        """reads.ts shows what a generated client makes of these types."""
        for (method, path), operation in OPERATIONS.items():
            if set(operation["tags"]) & {"keys", "watches", "history"}:
                content = resolve(operation["responses"]["200"])["content"]
                schema = resolve(content["application/json"]["schema"])
                for kind in map(resolve, schema.get("anyOf", [schema])):
                    self.assertEqual(kind.get("type"), "object", f"{method} {path}")

    def test_each_operation_has_one_tag(self) -> None:
        self.assertEqual({tuple(operation["tags"]) for operation in OPERATIONS.values()},
                         {(tag["name"],) for tag in FILE["tags"]})

    def test_examples_fit_their_schemas(self) -> None:
        for part in parts(FILE):
            if "example" in part:
                validate(part["schema"], part["example"])
        for request, operation in OPERATIONS.items():
            for content in operation.get("requestBody", {}).get("content", {}).values():
                self.assertIn("example", content, request)

    def test_examples_of_parameters_are_taken(self) -> None:
        for (method, path), operation in OPERATIONS.items():
            for name, parameter in query_of(operation).items():
                if "example" in parameter:
                    query = f"?{name}={parameter['example']}&made_up"  # So nothing is written or awaited
                    self.assertNotRegex(self.probe(method, path, query)[1].decode("latin-1"),
                                        f'"{name} must', f"{method} {path}")

    def test_routes_and_rights(self) -> None:
        table, used = routes(), set()
        for (method, path), operation in OPERATIONS.items():
            row = next(i for i, (paths, methods, _) in enumerate(table)
                       if method in methods and re.fullmatch(paths, path))
            used.add(row)
            # The table has one of two rights that are both needed.
            self.assertIn(table[row][2], [set(either.split(" or "))
                                          for either in operation["x-right"].split(" and ")], path)
        self.assertEqual([row for i, row in enumerate(table) if i not in used], [])

    def test_other_methods_are_refused(self) -> None:
        self.assertEqual([(method, path) for path in FILE["paths"] for method in METHODS
                          if (method, path) not in OPERATIONS and self.probe(method, path)[0] != 405], [])

    def test_query_parameters(self) -> None:
        """The server knows a name if it treats it unlike a made-up one."""
        names = re.findall(r'{(?:\.name = )?"(\w+)",\s+(?:\.kind = )?(?:PARAMETER_|offsetof)', SOURCES)
        values = dict.fromkeys(names, "!") | {"by": "key", "exclude": "no_space"}
        values |= dict.fromkeys(("key", "prefix"), "!" * 3000)  # Too long, so that no watch waits
        values = {name: "!" for operation in OPERATIONS.values() for name in query_of(operation)} | values

        def refusal(method: str, path: str, name: str) -> bytes:
            status, body = self.probe(method, path, f"?{name}={values.get(name, '!')}")
            return b"unknown" if b"unknown parameter" in body else body if status in (400, 404) else b""

        for (method, path), operation in OPERATIONS.items():
            unknown = refusal(method, path, "made_up")
            known = {name for name in values if refusal(method, path, name) != unknown}
            described = set(query_of(operation))
            with self.subTest(f"{method} {path}"):
                self.assertEqual(known - (TOLERATED - described), described)

    def test_error_codes(self) -> None:
        before = (r'\b[345]\d\d(?: [\w ]+")?,|respond_unavailable\([^"]*|send_error\(req,|\\"code\\":\\'
                  r'|\? "(?:shutting_down|invalid_query)" :')
        self.assertEqual(set(re.findall(rf'(?:{before})\s*"([a-z_]+)(?=\\?"[,}}])', SOURCES)),
                         set(FILE["components"]["schemas"]["Cause"]["properties"]["code"]["enum"]))

    def use_keys(self) -> None:
        self.call("POST /lease", {"ttl": "1h", "lease": "7"})
        self.call("POST /lock/l", {"lease": "7", "value": "web-1"})
        self.call("POST /lock/l", {}, status=409)
        self.call("POST /key", {"app/db": {"port": 5432}})
        self.call("PUT /key/%FF%2Fx?ttl=1h&flags=18446744073709551615", "")
        self.call("PUT /key/app/color", "blue")
        self.call("PATCH /key/app%2Fdb", {"port": 5433})
        self.call("POST /txn", {"if": [{"key": "app/color", "value": "blue"}],
                                "then": [{"put": "app/color", "value": "green"}],
                                "else": [{"get": "app/color"}]})
        for target in ("key/app/color", "key?prefix=app/", "history/app/color?limit=1",
                       "watch?key=app/color&after=1"):
            self.call(f"GET /{target}")
        self.call("POST /watch?after=1", {"prefix": ["app/", "web/"]})
        self.call("GET /revision?at=0s")
        self.call("POST /undo?prefix=app/&since=1&dry_run&values", {"keys": ["app/color"]})
        self.call("POST /check/schemas?strict", {"keys": [{"key": "app/color", "value": "red"}]})
        self.call("POST /check/quotas?more", {"keys": [{"key": "app/color", "size": 3}]})
        self.call("GET /key/never", status=404)
        self.call("GET /key/l?meta")
        self.call("GET /key?prefix=app/&start=app/d&count")
        self.call("POST /txn?level=stale", {"if": [{"key": "no/", "prefix": True, "unchanged_since": 1}],
                                            "then": [{"get": "app/", "prefix": True, "limit": 1}]})
        self.call("POST /txn", {"if": [{"key": "app/db", "exists": True}], "then": [
            {"put": "t", "value": 1}, {"get": "l"}, {"get": "no"}, {"delete": "u"},
            {"delete": "v", "prefix": True}]})
        for _ in range(200):  # Enough for /tiers/top to have a sample
            self.assertEqual(self.call("GET /key/app%2Fdb?pointer=/port"), 5433)
        self.call("DELETE /key/t")
        self.call("GET /history/never", status=404)
        for target in ("key/l?raw key?prefix=&details&limit=2 key?prefix=&delimiter=/ watch?prefix=&after=1 "
                       "key?prefix=&contains=port&in=values watchers?prefix= history?prefix= history/t lease "
                       "lease/7 lock tiers/usage?prefix=").split():
            self.call(f"GET /{target}")
        plan = {"id": "a", "into": "app/", "changes": [{"name": "db", "base": 1}, {"name": "new", "base": 0}]}
        self.call("PUT /key/.rollout%2Fapp%2F?lease=7", json.dumps(plan))
        self.call("GET /rollouts")
        self.call("DELETE /rollouts?prefix=app/&lease=7")
        for request in ("POST /lease/7", "DELETE /lock/l?lease=7", "DELETE /lease/7", "DELETE /key?prefix=a",
                        "DELETE /history/t", "DELETE /history?prefix=a"):
            self.call(request)

    def use_rights(self) -> None:
        role = {"allow": ["monitor"], "grants": [{"prefix": "app/", "allow": ["read", "watch"]},
                                                 {"from": "a", "to": "c", "allow": ["read"]}]}
        for request in ("PUT /roles/r", "POST /roles/r/revoke", "POST /roles/r/grant"):
            self.call(request, role)
        self.call("PUT /auth", {"enabled": True})
        self.call("PUT /users/u", {"password": "a password"})
        self.call("PUT /users/u/roles/r")
        token = self.call("POST /users/u/tokens", {"label": "ci"})["id"]
        login = self.call("POST /login", {"user": "u", "password": "a password"})["token"]
        self.call("GET /whoami", token=login)
        self.call("PUT /whoami/password", {"password": "another one"}, login)
        login = self.call("POST /login", {"user": "u", "password": "another one"})["token"]
        self.call("POST /logout", token=login)
        self.call("PUT /issuers/ci", {"url": "https://ci.example", "audience": "tierkv"})
        trust = {"issuer": "ci", "claims": {"groups": "shop"}}
        for request in ("POST /roles/root/trust", "POST /roles/root/distrust", "POST /roles/root/trust"):
            self.call(request, trust)
        for target in "auth users users/u roles roles/r issuers issuers/ci login".split():
            self.call(f"GET /{target}")
        for target in f"users/u/tokens/{token} users/u/roles/r users/u roles/r issuers/ci".split():
            self.call(f"DELETE /{target}")

    def use_rules(self) -> None:
        rule = {"prefix": "app/", "suffix": ".json", "format": "json", "keys": 1000, "secret": True}
        self.call("PUT /rules/r?dry_run", rule)
        self.call("PUT /rules/r", rule)
        for request in ("GET /rules", "GET /rules?schemas=false", "GET /rules/r", "DELETE /rules/r"):
            self.call(request)

    def use_members(self) -> None:
        token = self.cluster.stage.write("token", ROOT_TOKEN)
        self.cluster.add("node4", "--observer", f"--join-token-file={token}")
        self.call("POST /members/node4/promote")
        self.call("POST /members/node4/demote")
        [node] = [{name: member[name] for name in ("id", "httpAddr", "raftAddr")}
                  for member in self.call("GET /members")["members"] if member["id"] == "node4"]
        self.call("POST /observers", node)
        self.call("DELETE /members/node4")
        self.call("POST /leave", node)
        self.call("POST /members/node3/replace?force", node)
        self.call("POST /join", node)

    def test_the_answers_of_each_operation(self) -> None:
        self.assertEqual(self.call("GET /openapi.json", token=""), json.loads(TEXT))
        self.assertEqual(self.call("GET /status")["version"], FILE["info"]["version"])
        self.use_keys()
        self.use_rights()
        self.use_rules()
        self.call("POST /transfer", {"id": "node1"})
        self.call("POST /defragment")
        self.call("POST /import", {"step": "abort"})
        for target in ("leader livez readyz metrics backup status/series status/events status/health "
                       "tiers tiers/curve tiers/cost?quantile=0.9&hot_bytes=9999999 tiers/top "
                       "status/identity backup/history?revision=1").split():
            self.call(f"GET /{target}")
        self.use_members()
        self.assertEqual(self.answered, {operation["operationId"] for operation in OPERATIONS.values()})
        for content in parts(FILE):
            if "example" in content and "in" not in content:
                self.assertIn(outline(content["example"]),
                              [outline(body) for described, body in self.seen if described is content])


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "-v", *sys.argv[2:]])
