"""Splits C source into tokens, for the checks in this folder."""
import re
from typing import NamedTuple

TOKEN = re.compile(r"""(?P<ignored>/\*.*?\*/|//[^\n]*|\\\n)
                       |"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'
                       |\w+|->|\+\+|--|&&|\|\||<<=?|>>=?|[-+*/%&|^=!<>]=|\#\#|\S|\n""",
                   re.DOTALL | re.VERBOSE)
DIRECTIVE_END = "\n"


class Token(NamedTuple):
    text: str
    line: int


def tokens_of(source: str) -> list[Token]:
    """The tokens without comments and white space. The end of a preprocessor directive is a token too."""
    tokens = []
    line = 1
    in_directive = False
    for match in TOKEN.finditer(source):
        text = match[0]
        if text == "\n":
            if in_directive:
                tokens.append(Token(DIRECTIVE_END, line))
            in_directive = False
        elif not match["ignored"]:
            tokens.append(Token(text, line))
            in_directive = in_directive or text == "#"
        line += text.count("\n")
    return tokens
