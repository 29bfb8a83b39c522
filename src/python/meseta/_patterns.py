"""The attributes of agents, and patterns for them.

The master reads patterns in RE2's syntax. Here they are translated, so that both mean the same.
"""

import functools
import math
import re
import sys
import unicodedata
import warnings

from ._messages import Document

type Pattern = str | float
"""A regular expression for the whole value, or a number."""

LENGTH_MAX = 500
REPEATS_MAX = 1000
SPACE = r"\t\n\f\r "
POSIX_CLASSES = {
    "alnum": "0-9A-Za-z",
    "alpha": "A-Za-z",
    "ascii": r"\x00-\x7f",
    "blank": r"\t ",
    "cntrl": r"\x00-\x1f\x7f",
    "digit": "0-9",
    "graph": "!-~",
    "lower": "a-z",
    "print": " -~",
    "punct": r"!-/:-@\[-`{-~",
    "space": rf"\v{SPACE}",
    "upper": "A-Z",
    "word": "0-9A-Za-z_",
    "xdigit": "0-9A-Fa-f",
}
PERL_CLASSES = {"d": "0-9", "s": SPACE, "w": POSIX_CLASSES["word"]}
DECIMAL = re.compile(r"\+?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?", re.ASCII)
ESCAPE = r"\\[pPx]\{[^}]*\}|\\[pP]\w|\\."
TOKEN = re.compile(
    rf"""(?P<quoted>\\Q.*?(?:\\E|\z))
    | (?P<missing>\(\?(?:<?[=!]|[>#(]|P=)|\\[1-9](?![0-7])|\\[NUuZ])
    | (?P<repeat>(?:[*+?]|\{{\d+(?:,\d*)?\}})\+?)
    | (?P<set>\[\^?\]?(?:\[:\w+:\]|{ESCAPE}|[^\]])*\])
    | (?P<flags>\(\?[ims]+\))
    | \(\?<? | {ESCAPE} | .""",
    re.VERBOSE | re.DOTALL,
)
SET_TOKEN = re.compile(rf"\[:\w+:\]|{ESCAPE}|.", re.DOTALL)


def value_of(attribute: Document) -> str | float:
    """Ranges and sets are texts, as in `[1-5]`."""
    match attribute.get("type"):
        case "SCALAR":
            text = text_of(attribute.get("scalar", {}).get("value", 0))
            return float(text) if "." in text else int(text)
        case "RANGES":
            ranges = attribute.get("ranges", {}).get("range", ())
            return f"[{', '.join(f'{each["begin"]}-{each["end"]}' for each in ranges)}]"
        case "SET":
            return f"{{{', '.join(attribute.get('set', {}).get('item', ()))}}}"
        case _:
            return str(attribute.get("text", {}).get("value", ""))


def text_of(value: str | float) -> str:
    """A number has at most three decimals, and never an exponent."""
    if isinstance(value, str):
        return value
    return f"{math.floor(value * 1000 + 0.5) / 1000:.3f}".rstrip("0").removesuffix(".")


def regex_of(name: str, pattern: object) -> str:
    """Raises ValueError for a pattern that the master would refuse."""
    if isinstance(pattern, str):
        try:
            _compiled(pattern)
        except (ValueError, re.PatternError) as error:
            raise ValueError(f"the pattern for {name} is invalid: {error}") from None
        return pattern
    if isinstance(pattern, int | float) and type(pattern) is not bool and math.isfinite(pattern):
        return text_of(pattern).replace(".", r"\.")
    raise ValueError(f"the pattern for {name} must be a text or a number, not {pattern!r}")


def matches(regex: str, value: str | float) -> bool:
    """An agent's `version:1.10` is a number, whose text is `1.1`. So `1.10` also matches that."""
    text, plain = text_of(value), regex.replace(r"\.", ".", 1).strip()
    if DECIMAL.fullmatch(plain) and math.isfinite(float(plain) * 1000):
        return text == text_of(float(plain)) or bool(_compiled(regex).fullmatch(text))
    return bool(_compiled(regex).fullmatch(text))


@functools.lru_cache(1000)
def _compiled(regex: str) -> re.Pattern[str]:
    if len(regex) > LENGTH_MAX:
        raise ValueError(f"the pattern has {len(regex)} characters; the limit is {LENGTH_MAX}")
    translated = "".join(_translated(token) for token in TOKEN.finditer(regex))
    # Python warns of sets such as [a||b], which RE2 allows.
    with warnings.catch_warnings(action="ignore", category=FutureWarning):
        return re.compile(translated)


def _translated(token: re.Match[str]) -> str:
    text = token[0]
    match token.lastgroup:
        case "quoted":
            return re.escape(text[2:].removesuffix(r"\E"))
        case "missing":
            raise ValueError(f"RE2 does not support `{text}`")
        case "repeat":
            is_possessive = len(text) > 1 and text.endswith("+")
            if is_possessive or any(int(n) > REPEATS_MAX for n in re.findall(r"\d+", text)):
                raise ValueError(f"RE2 does not support `{text}`")
            return text
        case "set":
            return f"[{''.join(_in_set(each) for each in SET_TOKEN.findall(text[1:-1]))}]"
    if re.match(r"\\([dswp]|x\{)", text, re.IGNORECASE):
        return f"[{_in_set(text)}]"
    return {"(?<": "(?P<", "{": r"\{"}.get(text, text)


def _in_set(token: str) -> str:
    """The characters that a token stands for between brackets."""
    if token.startswith("[:"):
        if token[2:-2] not in POSIX_CLASSES:
            raise ValueError(f"unknown class `{token}`")
        return POSIX_CLASSES[token[2:-2]]
    if token.startswith(r"\x{"):
        return re.escape(chr(int(token[3:-1], 16)))
    if token.startswith((r"\p", r"\P")):
        return _category(token[2:].strip("{}"), is_wanted=token[1] == "p")
    if token.startswith("\\") and (members := PERL_CLASSES.get(token[1:].lower())):
        return members if token.islower() else _complement(members)
    return token


def _complement(members: str) -> str:
    others = (chr(code) for code in range(128) if not re.match(f"[{members}]", chr(code)))
    return "".join(map(re.escape, others)) + rf"\x80-{chr(sys.maxunicode)}"


@functools.cache
def _category(name: str, *, is_wanted: bool) -> str:
    if not re.fullmatch("[CLMNPSZ][a-z]?", name):
        raise ValueError(f"Python knows only categories such as \\pL and \\p{{Lu}}, not {name}")
    characters = map(chr, range(sys.maxunicode + 1))
    members = (c for c in characters if unicodedata.category(c).startswith(name) == is_wanted)
    return "".join(map(re.escape, members))
