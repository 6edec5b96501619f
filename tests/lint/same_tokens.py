#!/usr/bin/python3
"""Proves that commits change only comments and white space of C files. Prints each other changed file.

usage: tests/lint/same_tokens.py COMMIT...
"""
import subprocess
import sys

from c_tokens import tokens_of


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], check=True, text=True, stdout=subprocess.PIPE).stdout


def code_of(commit: str, path: str) -> list[str]:
    return [token.text for token in tokens_of(git("show", f"{commit}:{path}"))]


def main() -> int:
    if len(sys.argv) < 2:
        print(__doc__, file=sys.stderr)
        return 2
    faults = 0
    for commit in sys.argv[1:]:
        for change in git("diff", "--name-status", "--no-renames", f"{commit}~", commit).splitlines():
            kind, path = change.split("\t")
            is_edited_c = kind == "M" and path.endswith((".c", ".h"))
            if not is_edited_c or code_of(f"{commit}~", path) != code_of(commit, path):
                print(f"{commit}: {path} differs in more than C comments")
                faults += 1
    return int(faults > 0)


if __name__ == "__main__":
    sys.exit(main())
