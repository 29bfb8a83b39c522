"""What all parts share: documents, their encoding, errors and the log."""

import json
import logging
from typing import Any

import msgpack

type Document = dict[str, Any]
"""A call, an event or a part of one, with the fields of the scheduler API."""

log = logging.getLogger("meseta")


class MesetaError(Exception):
    """Why a framework or a call has failed. Decide by `code`, because the wording may change."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


def encode(document: Document) -> bytes:
    data: bytes = msgpack.packb(document)
    return data


def decode(data: bytes) -> Document:
    """Leaders announce themselves in JSON. Raises ValueError for anything but a document."""
    document = json.loads(data) if data.startswith(b"{") else msgpack.unpackb(data)
    if not isinstance(document, dict):
        raise ValueError("the message is not a map")
    return document
