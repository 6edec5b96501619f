#!/usr/bin/python3
"""Checks that the names in a header lead to it. Prints one line for each name that does not.

A function, type, variable or constant must begin with the first word of its header's name, or with that of a
folder on the header's path. So src/cluster/peer/tls_channel.h may declare tls_channel_new and PEER_PORT, but
not channel_new. Endings do not count: batch.h may declare a batcher, and patches.h a patch.

usage: tests/lint/module_names.py [ROOT]
"""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

from c_tokens import DIRECTIVE_END, Token, tokens_of

FOLDERS = ("src", "tiers")
# Names that a library asks for or that replace its own, the row of a table that is a macro, and the type
# behind a public handle.
EXEMPT_NAMES = {"H2O_USE_LIBUV", "XXH_INLINE_ALL", "fprintf", "vfprintf", "X", "tierkv_client"}
# It stands in for a header of libh2o, and so has that header's names.
EXEMPT_HEADER = Path("src/front/http/h2o/internal/khash.h")
NAME = re.compile(r"[A-Za-z]\w*")
TAGS = ("struct", "union", "enum")


def macros_of(tokens: list[Token]) -> Iterator[Token]:
    """The macros that are defined, except the include guard."""
    for at in range(2, len(tokens)):
        is_defined = (tokens[at - 2].text, tokens[at - 1].text) == ("#", "define")
        if is_defined and not tokens[at].text.endswith("_H"):
            yield tokens[at]


def without_directives(tokens: list[Token]) -> Iterator[Token]:
    in_directive = False
    for token in tokens:
        if token.text in ("#", DIRECTIVE_END):
            in_directive = token.text == "#"
        elif not in_directive:
            yield token


def declarations_of(tokens: list[Token]) -> Iterator[Token]:
    """The names of functions, variables, types and enumerators. Members and parameters are left out."""
    words = [token.text for token in tokens] + ["", ""]
    brackets: list[str] = []  # The open brackets; "enum" stands for the brace of an enum
    for at, token in enumerate(tokens):
        word, before, after = token.text, words[at - 1], words[at + 1]
        if word in ("(", "[", "{"):
            brackets.append("enum" if word == "{" and "enum" in (before, words[at - 2]) else word)
        elif word in (")", "]", "}"):
            brackets.pop()
        if not NAME.fullmatch(word) or word in TAGS:
            continue
        if before in TAGS:
            is_declared = after == "{"
        elif brackets[-1:] == ["enum"]:
            is_declared = before in ("{", ",") and after != "("
        elif brackets == ["("]:
            is_declared = (words[at - 2], before, after) == ("(", "*", ")")  # A pointer to a function
        elif brackets:
            is_declared = False
        elif after == "(":
            # Nothing precedes the call of a macro, and "(*" follows the result type of a pointer's function.
            is_declared = before not in ("", ";", "}", ")") and words[at + 2] != "*"
        else:
            is_declared = after in (";", ",", "[", "=")
        if is_declared:
            yield token


def forms_of(word: str) -> set[str]:
    return {word + ending for ending in ("", "s", "es", "r", "er")} | {re.sub("y$", "ies", word)}


def begin_alike(name: str, module: str) -> bool:
    one, other = name.lower().split("_")[0], module.split("_")[0]
    return one in forms_of(other) or other in forms_of(one)


def strays_of(header: Path, source: str) -> list[Token]:
    """The names in `source` that do not lead to `header`, which is relative to the root."""
    tokens = tokens_of(source)
    names = [*macros_of(tokens), *declarations_of(list(without_directives(tokens)))]
    modules = [header.stem, *header.parent.parts]
    strays = [name for name in names if not any(begin_alike(name.text, module) for module in modules)]
    return [name for name in strays if name.text not in EXEMPT_NAMES]


def main() -> int:
    root = Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).resolve().parents[2]
    headers = {path.relative_to(root) for folder in FOLDERS for path in (root / folder).rglob("*.h")}
    faults = 0
    for header in sorted(headers - {EXEMPT_HEADER}):
        for name in strays_of(header, (root / header).read_text()):
            print(f"{header}:{name.line}: {name.text} begins neither like its file nor like a folder")
            faults += 1
    return int(faults > 0)


if __name__ == "__main__":
    sys.exit(main())
