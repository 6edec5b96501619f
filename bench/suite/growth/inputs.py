"""Generates the files that users bring. Each function returns a text with `count` fields."""
import json

SPRING_NAME = "spring:\n  application:\n    name: app\n"


def env(count: int, value: str = "one") -> str:
    return "".join(f"FIELD{i}={value}\n" for i in range(count))


def properties(count: int, value: str = "one") -> str:
    return "".join(f"group{i // 10}.field{i}={value}\n" for i in range(count))


def flat_json(count: int, value: str = "one") -> str:
    return json.dumps({f"field{i}": value for i in range(count)})


def json_array(count: int, value: str = "one") -> str:
    return json.dumps({"items": [{"name": f"{value}{i}"} for i in range(count)]})


def yaml(count: int, value: str = "one") -> str:
    return "".join(f"group{i}:\n  field: {value}\n" for i in range(count))


def yaml_documents(count: int, value: str = "one") -> str:
    return "---\n".join(f"group{i}:\n  field: {value}\n" for i in range(count))


def yaml_anchors(count: int, value: str = "one") -> str:
    return "".join(f"first{i}: &anchor{i} {value}\nsecond{i}: *anchor{i}\n" for i in range(count // 2))


def spring_profiles(count: int, value: str = "one") -> str:
    head = "spring:\n  config:\n    activate:\n      on-profile: "
    return "---\n".join(f"{head}profile{i}\nfield{i}: {value}\n" for i in range(count))


def kubernetes_objects(count: int, value: str = "one") -> str:
    head = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: "
    return "---\n".join(f"{head}map{i}\ndata:\n  field: {value}\n" for i in range(count))


def yaml_directives(count: int) -> str:
    return "".join(f"%TAG !t{i}! tag:example.com,2027:{i}\n" for i in range(count)) + "---\nfield: one\n"
