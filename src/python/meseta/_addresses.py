"""Reads the addresses of brokers as people type them, as address.ts does."""

import contextlib
import ipaddress
import json
import re
from collections.abc import Iterable
from typing import NamedTuple
from urllib.parse import unquote

DEFAULT_PORT = 4222
# Any other scheme might be meant to ask for TLS, and would not get it.
SCHEMES = ("nats", "tls", "tcp", "http")
PARTS = re.compile(r"(?:([\w+.-]+)://)?(?:(.*)@)?(.*)", re.DOTALL)
HOST_AND_PORT = re.compile(r"(\[[^\]]+\]|[\w.-]+)(?::([0-9]{1,5})(?:[/?#].*)?|:?/?)")


class Address(NamedTuple):
    host: str
    """In one spelling, so that addresses can be compared. IPv6 has no brackets."""
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def is_name(self) -> bool:
        return _ip_in(self.host) is None


def split_addresses(lists: str | Iterable[str]) -> list[str]:
    texts = (lists if isinstance(lists, str) else ",".join(lists)).split(",")
    return [text.strip() for text in texts if text.strip()]


def parse_address(text: str) -> Address:
    """Raises ValueError with a sentence that has no password."""
    scheme, _, rest = _parts_of(text)
    # The text in place of the port may be part of a password.
    shown = json.dumps(re.sub(r":(?!//|\d+/?$)[^\]]*$", ":...", without_login(text)))
    if scheme in ("ws", "wss"):
        advice = "give the server's client port, as in nats://host:4222"
        raise ValueError(f"{shown} is a WebSocket address: {advice}")
    if scheme not in SCHEMES:
        advice = "it begins with nats:// or tls://"
    elif address := _host_and_port(rest):
        return address
    else:
        advice = "write host:port, as in nats://host:4222"
        advice += ' (in a password, write "," as %2C and "@" as %40)'
    raise ValueError(f"{shown} is not the address of a NATS server: {advice}")


def valid_addresses(texts: Iterable[str]) -> list[Address]:
    addresses = []
    for text in texts:
        with contextlib.suppress(ValueError):
            addresses.append(parse_address(text))
    return addresses


def demands_tls(text: str) -> bool:
    return _parts_of(text)[0] == "tls"


def login_in(text: str) -> dict[str, str]:
    """The `user` and `password`, or the `token`, if the address has any."""
    login = _parts_of(text)[1]
    if login is None:
        return {}
    user, colon, password = login.partition(":")
    if not colon:
        return {"token": _decoded(login)}
    return {"user": _decoded(user), "password": _decoded(password)}


def without_login(text: str) -> str:
    return PARTS.sub(lambda parts: f"{parts[1]}://{parts[3]}" if parts[1] else parts[3], text, 1)


def _parts_of(text: str) -> tuple[str, str | None, str]:
    parts = PARTS.fullmatch(text)
    assert parts, "the pattern matches every text"
    return (parts[1] or "nats").lower(), parts[2], parts[3]


def _host_and_port(text: str) -> Address | None:
    if ip := _ip_in(text):
        return Address(ip, DEFAULT_PORT)
    parts = HOST_AND_PORT.fullmatch(text)
    if parts is None or text.isdigit():
        return None
    host, port = parts[1].lower(), int(parts[2] or DEFAULT_PORT)
    found = _ip_in(host[1:-1]) if host.startswith("[") else host
    return Address(found, port) if found and port <= 65535 else None


def _ip_in(text: str) -> str | None:
    try:
        return str(ipaddress.ip_address(text))
    except ValueError:
        return None


def _decoded(text: str) -> str:
    """If a `%` does not begin an escape, the text stands for itself."""
    if re.search(r"%(?![0-9a-fA-F]{2})", text):
        return text
    try:
        return unquote(text, errors="strict")
    except UnicodeDecodeError:
        return text
