"""The input and the result of a task, in the field `data` of its TaskInfo and of its status.

A value is JSON, which every language reads. Bytes stay as they are, and a label says so.
"""

import dataclasses
import json
from typing import Any

from ._messages import Document

BYTES = {"key": "meseta.data", "value": "bytes"}
SCALARS = frozenset({str, int, float, bool, type(None)})


def encode_value(value: Any, labels: Document | None = None) -> Document:
    """Returns the fields that hold it. `labels` are those that the task has anyway.

    Raises TypeError for a value that JSON cannot hold.
    """
    if value is None:
        return {}
    if isinstance(value, bytes | bytearray | memoryview):
        others = (labels or {}).get("labels", ())
        return {"data": bytes(value), "labels": {"labels": [*others, BYTES]}}
    try:
        text = _encoder.encode(value)
        _check_keys(value)
        return {"data": text.encode()}
    except (ValueError, RecursionError) as error:
        raise TypeError(str(error)) from None


def encode_input(value: Any, labels: Document | None = None) -> Document:
    """A wrong input must fail only its own task, so its error travels to the driver as the data."""
    try:
        return encode_value(value, labels)
    except TypeError as error:
        return {"data": TypeError(f"the input cannot be encoded: {error}")}


def input_problem(task: Any) -> str | None:
    data = task.get("data") if isinstance(task, dict) else None
    return str(data) if isinstance(data, TypeError) else None


def decode_value(document: Document) -> Any:
    """None without data. Data that is not JSON, from a program without an SDK, stays bytes."""
    data = document.get("data")
    if data is None or BYTES in document.get("labels", {}).get("labels", ()):
        return data
    try:
        return json.loads(data.decode())
    except ValueError, RecursionError:
        return data


def _check_keys(value: Any) -> Any:
    """The encoder would turn numbers and None into texts. Returns the value."""
    items = value if isinstance(value, list | tuple) else ()
    if isinstance(value, dict):
        for key in value:
            if not isinstance(key, str):
                raise TypeError(f"JSON cannot hold the key {key!r}, which is not a text")
        items = list(value.values())
    # Long lists of numbers are common, and this passes them without a loop in Python.
    if not SCALARS.issuperset(map(type, items)):
        for item in items:
            _check_keys(item)
    return value


def _plain(value: Any) -> Any:
    if isinstance(value, bytes | bytearray | memoryview):
        raise TypeError("JSON cannot hold bytes")
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return _check_keys(dataclasses.asdict(value))
    # The arrays and numbers of NumPy, PyTorch and others.
    if hasattr(value, "tolist"):
        return _check_keys(value.tolist())
    raise TypeError(f"JSON cannot hold a {type(value).__name__}")


_encoder = json.JSONEncoder(
    ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_plain
)
