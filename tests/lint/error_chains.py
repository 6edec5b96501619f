#!/usr/bin/python3
"""Finds error chains: a ?: that lets an earlier result decide whether work happens. Prints one line for each.

Write one call and then one `if` instead. CHAINS has examples, and ALLOWED what may stay.

usage: tests/lint/error_chains.py [FILE...]
"""
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from c_tokens import DIRECTIVE_END, tokens_of

FOLDERS = ("bench", "include", "src", "tiers")
RESULT = r"(?:error|status|result|rv|code)"
TESTS_RESULT = re.compile(rf"(?:^|&& |\|\| )(?:! )?{RESULT}(?: (?:==|!=|<|>=) (?:0|\w+_OK))?(?:$| &&| \|\|)")
CALL = re.compile(r"\b(?!sizeof)[a-z]\w* \(")
OPENING, CLOSING = {"(", "[", "{"}, {")", "]", "}"}
BEFORE_CONDITION = {";", ",", "?", ":", "=", "+=", "-=", "|=", "return", DIRECTIVE_END}

CHAINS = (
    "error = error ? error : step();",
    "status = status == NOT_FOUND ? 0 : status;",
    "return error == 0 ? step(a, b) : error;",
    "int next = error != 0 || is_done(a) ? error : step();",
    "call->fault = call->fault != 0 ? call->fault : step();",
)
ALLOWED = (
    "return error == NOT_FOUND ? 0 : error;",
    "print(error ? 1 : 0, step());",
    "size = size < limit ? size : limit;",
    '/* error = error ? error : step(); */ print("error ? error : step()");',
)


class Conditional(NamedTuple):
    """A ?: expression. Each text has its tokens with one space between them."""
    line: int
    target: str  # The name that the result is assigned to, or empty
    condition: str
    branches: str


def condition_start(words: list[str], question: int) -> int:
    depth = 0
    for at in range(question - 1, -1, -1):
        if depth == 0 and (words[at] in BEFORE_CONDITION or words[at] in OPENING):
            return at + 1
        depth += (words[at] in CLOSING) - (words[at] in OPENING)
    return 0


def branches_end(words: list[str], question: int) -> int:
    depth = 0
    for at in range(question, len(words)):
        if depth == 0 and (words[at] in (";", ",", DIRECTIVE_END) or words[at] in CLOSING):
            return at
        depth += (words[at] in OPENING) - (words[at] in CLOSING)
    return len(words)


def conditionals_of(source: str) -> Iterator[Conditional]:
    tokens = tokens_of(source)
    words = [token.text for token in tokens]
    for question, word in enumerate(words):
        if word != "?":
            continue
        start = condition_start(words, question)
        yield Conditional(line=tokens[start].line,
                          target=words[start - 2] if words[start - 1] == "=" else "",
                          condition=" ".join(words[start:question]),
                          branches=" ".join(words[question + 1:branches_end(words, question)]))


def is_chain(found: Conditional) -> bool:
    if re.fullmatch(RESULT, found.target) and re.match(rf"(! )?{found.target}\b", found.condition):
        return True
    if not CALL.search(found.branches):
        return False
    tests_target = re.fullmatch(rf"(\w+ (->|\.) )*{re.escape(found.target)}( [=!]= 0)?", found.condition)
    return bool(tests_target or TESTS_RESULT.search(found.condition))


def chains_of(source: str) -> list[Conditional]:
    return [found for found in conditionals_of(source) if is_chain(found)]


def main() -> int:
    assert all(chains_of(example) for example in CHAINS)
    assert not any(chains_of(example) for example in ALLOWED)
    root = Path(__file__).resolve().parents[2]
    paths = [Path(name) for name in sys.argv[1:]]
    if not paths:
        paths = sorted(path for folder in FOLDERS for path in (root / folder).rglob("*.[ch]"))
    faults = 0
    for path in paths:
        for chain in chains_of(path.read_text()):
            print(f"{path}:{chain.line}: an error chain; write an if")
            faults += 1
    return int(faults > 0)


if __name__ == "__main__":
    sys.exit(main())
