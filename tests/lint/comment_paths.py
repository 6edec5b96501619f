#!/usr/bin/python3
"""Checks that the files and folders which comments in C name exist. Prints one line for each that does not.

A name may be any end of a path from one of its slashes on. A file of a library follows the library's name
in the possessive, as in "libraft's recv.c".

usage: tests/lint/comment_paths.py [ROOT]
"""
import re
import sys
from pathlib import Path

TOP_FOLDERS = ("bench", "cmake", "deploy", "docs", "include", "src", "tests", "tiers")
# A string is matched only so that nothing in it counts as a comment.
TOKEN = re.compile(r"""/\*.*?\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.DOTALL)
NAME = re.compile(r"(?P<library>\w's[\s*]+)?(?<![\w./<*-])"
                  r"(?P<path>[a-z][\w./-]*\.(?:c|h|md|py)\b"
                  r"|(?:" + "|".join(TOP_FOLDERS) + r")/[\w./-]*[\w/])")


def ends_of(root: Path) -> set[str]:
    paths = [*root.glob("*.md"), *(path for top in TOP_FOLDERS for path in (root / top).rglob("*"))]
    parts = [path.relative_to(root).parts for path in paths]
    ends = {"/".join(names[i:]) for names in parts for i in range(len(names))}
    return ends | {end.removesuffix(".c") for end in ends}  # Tests are named without it


def main() -> int:
    root = Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).resolve().parents[2]
    ends = ends_of(root)
    faults = 0
    for source in sorted(path for top in TOP_FOLDERS for path in (root / top).rglob("*.[ch]")):
        text = source.read_text(errors="replace")
        for comment in (token for token in TOKEN.finditer(text) if token[0].startswith("/*")):
            for name in NAME.finditer(comment[0]):
                if not name["library"] and name["path"].rstrip("/") not in ends:
                    line = text.count("\n", 0, comment.start() + name.start("path")) + 1
                    print(f"{source.relative_to(root)}:{line}: there is no {name['path']}")
                    faults += 1
    return int(faults > 0)


if __name__ == "__main__":
    sys.exit(main())
