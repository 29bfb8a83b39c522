"""Builds a TaskInfo from an author's arguments.

Values pass unchecked, so that a wrong one fails only its own task.
"""

import os
import re
import secrets
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ._messages import Document

type Command = str | Sequence[str | os.PathLike[str]]
"""A text runs in a shell. A list is a program and its arguments."""

type Uri = str | os.PathLike[str] | Document
"""The address of a file, or a document with further fields such as `cache`."""

TASK_FIELDS = frozenset(
    {
        "agent_id",
        "check",
        "container",
        "data",
        "discovery",
        "health_check",
        "kill_policy",
        "labels",
        "lifecycle",
        "limits",
        "max_completion_time",
        "resources",
        "time_warning",
    }
)
# Each character may take four of the 255 bytes of an id.
ID_PREFIX_MAX = 59


def check_fields(fields: Iterable[str]) -> None:
    for name in fields:
        if name not in TASK_FIELDS:
            raise TypeError(f"{name} is neither an option of a task nor a field of TaskInfo")


def command_of(
    command: Command,
    *,
    env: Mapping[str, str] | None = None,
    uris: Uri | Iterable[Uri] | None = None,
    user: str | None = None,
) -> Document:
    info: Document = {"value": _plain(command)}
    if isinstance(command, list | tuple):
        arguments = [_plain(each) for each in command]
        info = {"shell": False, "value": next(iter(arguments), ""), "arguments": arguments}
    if env:
        variables = [{"name": name, "value": _plain(value)} for name, value in env.items()]
        info["environment"] = {"variables": variables}
    if uris:
        is_list = isinstance(uris, Iterable) and not isinstance(uris, str | Mapping)
        files = map(_plain, uris if is_list else [uris])  # type: ignore[arg-type]
        info["uris"] = [{"value": each} if isinstance(each, str) else each for each in files]
    if user is not None:
        info["user"] = user
    return info


def with_ports(container: Document, mappings: list[Document]) -> Document:
    """The ports belong to the first of its networks."""
    first, *others = container.get("network_infos") or [{}]
    # An agent would skip an entry without a name, instead of saying that the ports need a network.
    usual = {"name": "host"} if container.get("type") == "MESOS" else {}
    return {**container, "network_infos": [{**usual, **first, "port_mappings": mappings}, *others]}


def new_task_id(name: str) -> str:
    """A name may have characters that an id must not have."""
    prefix = re.sub(r"[/\\\x00-\x1f\x7f-\x9f]", "-", str(name))[:ID_PREFIX_MAX]
    return f"{prefix}-{secrets.token_hex(8)}"


def _plain(value: Any) -> Any:
    return os.fspath(value) if isinstance(value, os.PathLike) else value
