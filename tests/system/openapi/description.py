"""Holds answers against docs/openapi.json. As a program, those that tests/system/up has recorded."""
import json
import re
import sys
from pathlib import Path
from typing import Any

from jsonschema import Draft202012Validator  # type: ignore

ROOT = Path(__file__).resolve().parents[3]
TEXT = (ROOT / "docs/openapi.json").read_text()
# Clients must bear new fields. Here a field that is not described is a fault.
FILE = json.loads(TEXT, object_hook=lambda part: (
    {"additionalProperties": False, **part} if "properties" in part else part))
OPERATIONS = {(method.upper(), path): operation for path, item in FILE["paths"].items()
              for method, operation in item.items() if method != "parameters"}


def resolve(part: Any) -> Any:
    if "$ref" not in part:
        return part
    _, components, kind, name = part["$ref"].split("/")
    return FILE[components][kind][name]


def query_of(operation: Any) -> dict[str, Any]:
    return {one["name"]: one for one in map(resolve, operation.get("parameters", [])) if one["in"] == "query"}


def operation_of(method: str, target: str) -> Any:
    for (known, path), operation in OPERATIONS.items():
        pattern = re.sub(r"{\w+}", "[^/]+", path.replace("{key}", ".+"))
        if known == method and re.fullmatch(pattern, target.partition("?")[0]):
            return operation
    raise AssertionError(f"not described: {method} {target}")


def validate(schema: Any, value: Any) -> None:
    Draft202012Validator({**schema, "components": FILE["components"]}).validate(value)


def check(method: str, target: str, status: int, content_type: str, body: bytes) -> None:
    operation = operation_of(method, target)
    responses = operation["responses"]
    response = resolve(responses[str(status) if status < 307 else "default"])
    assert set(re.findall(r"[?&](\w+)", target)) <= set(query_of(operation)), target
    if "content" in response:
        schema = response["content"][content_type.partition(";")[0]]["schema"]
        if content_type == "application/json" and "pointer=" not in target:  # That JSON is the user's
            validate(schema, json.loads(body))


def check_recording(head: Path) -> None:
    """`head` has what curl -v has printed. Only the last exchange has left its body."""
    method, target, rest = re.split(r"(?m)^> (\w+) (\S+) HTTP/", head.read_text("latin-1"))[-3:]
    status = int(re.findall(r"(?m)^< HTTP/\S+ (\d+)", rest)[-1])
    body = re.sub(rb"(?s)^(HTTP/.*?\r\n\r\n)*", b"", head.with_suffix(".body").read_bytes())  # Of curl -i
    check(method, target, status, "".join(re.findall(r"(?mi)^< content-type: (\S+)", rest)), body)


if __name__ == "__main__":
    recordings = list(Path(sys.argv[1]).glob("*.head"))
    assert recordings
    for recording in recordings:
        check_recording(recording)
