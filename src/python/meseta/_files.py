"""Reads the output and the files of a framework's tasks.

A call waits while the master or the agent restarts, and then goes on where it was. It bypasses the
driver's queue of events, so that a callback can wait for it.
"""

import asyncio
import contextlib
import os
import time
from collections import OrderedDict
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Literal

from ._broker import Broker
from ._messages import Document, MesetaError, decode, encode
from ._tasks import Status

type TaskReference = str | Status | Document
"""A task's id, or one of its statuses. A status also finds a task that the master has forgotten."""

type FilePath = str | os.PathLike[str]

TIMEOUT_SECONDS = 30
ANSWER_SECONDS = 5
PAUSE_SECONDS = 0.25
# How long one call waits at the end of a followed file, and the most that it brings.
FOLLOW_MS, FOLLOW_BYTES = 5000, 65_536
# Each brings up to 1 MB, and a broker drops a client that falls too far behind.
CALLS_MAX = 16
PLACES_MAX = 10_000
BYTES_MAX = 2**53 - 1
# Errors that pass when a restart or a launch is over.
PASSING = {"AGENT_DISCONNECTED", "NO_LEADER", "RATE_LIMITED", "TASK_NOT_STARTED", "TIMEOUT"}


@dataclass(frozen=True, slots=True)
class TaskFileEntry:
    name: str
    kind: Literal["file", "directory", "symlink", "other"]
    size: int
    """In bytes."""
    modified: float
    """In seconds since the Unix epoch."""


@dataclass(slots=True)
class _Visit:
    """The calls for one file or directory."""

    task_id: str
    path: str
    timeout: float
    place: Document
    """The first answer sets it, so that all parts come from one sandbox."""


class TaskFiles:
    """The files in the sandboxes of the framework's own tasks. Its methods raise MesetaError."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._places: OrderedDict[str, Document] = OrderedDict()
        """Where the latest tasks ran, because a new master does not know those that have ended."""
        self._calls = asyncio.Semaphore(CALLS_MAX)
        self._requests: set[asyncio.Future[bytes]] = set()
        self._is_closed = False

    async def read(
        self,
        task: TaskReference,
        path: FilePath = "stdout",
        *,
        offset: int = 0,
        length: int | None = None,
        timeout_seconds: float = TIMEOUT_SECONDS,
    ) -> bytes:
        """The content of a file, as it is now. `path` is relative to the task's sandbox.

        A negative offset counts from the end. The time-out is for a master or agent that is away.
        """
        parts = self.stream(
            task, path, offset=offset, length=length, timeout_seconds=timeout_seconds
        )
        return b"".join([part async for part in parts])

    async def stream(
        self,
        task: TaskReference,
        path: FilePath = "stdout",
        *,
        offset: int = 0,
        length: int | None = None,
        follow: bool = False,
        timeout_seconds: float = TIMEOUT_SECONDS,
    ) -> AsyncIterator[bytes]:
        """The same in parts. With `follow`, it waits for more until the task has ended."""
        start, left = offset, BYTES_MAX if length is None else length
        if type(start) is not int:
            raise ValueError(f"the offset must be a whole number, not {start!r}")
        if type(left) is not int or left < 0:
            raise ValueError(f"the length must be a whole number from 0 up, not {left!r}")
        visit = _visit_of(task, path, timeout_seconds)
        if start < 0:
            offset = max(0, (await self._part_at(visit, 0, 0))["size"] + start)
        end, waits = BYTES_MAX, follow
        while True:
            part = await self._part_at(visit, offset, min(left, end - offset), waits=waits)
            data, size = part["data"], part["size"]
            # Otherwise, reading a file that grows fast would never end.
            if not follow:
                end = min(end, size)
            if data:
                yield data
            left -= len(data)
            offset = part["offset"] + len(data)
            # A followed file that was truncated starts anew.
            if follow and size < offset and offset > start:
                offset = 0
            waits = follow and offset >= size
            if left == 0 or offset >= end or (offset >= size and part["ended"]):
                return

    async def list(
        self, task: TaskReference, path: FilePath = ".", *, timeout_seconds: float = TIMEOUT_SECONDS
    ) -> list[TaskFileEntry]:
        """The entries of a directory, by name."""
        visit = _visit_of(task, path, timeout_seconds)
        entries: list[TaskFileEntry] = []
        fields: Document = {}
        while True:
            page = await self._ask("LIST_TASK_FILES", visit, fields)
            entries += (
                TaskFileEntry(each["name"], each["kind"], each["size"], each["modified"])
                for each in page["entries"]
            )
            if "next" not in page:
                return entries
            fields = {"after": page["next"]}

    def _note(self, status: Status) -> None:
        place, known = _place_of(status.document), self._places.get(status.task_id, {})
        # A status from the master may lack the container.
        says_less = "container_id" not in place and known.get("agent_id") == place.get("agent_id")
        if "agent_id" in place and not says_less:
            self._places[status.task_id] = place
            self._places.move_to_end(status.task_id)
            if len(self._places) > PLACES_MAX:
                self._places.popitem(last=False)

    def _close(self) -> None:
        self._is_closed = True
        for request in self._requests:
            if not request.done():
                request.set_exception(_closed())

    async def _part_at(
        self, visit: _Visit, offset: int, length: int, *, waits: bool = False
    ) -> Document:
        most = min(length, FOLLOW_BYTES) if waits else length
        fields = {"offset": offset, "length": most, "wait_ms": FOLLOW_MS if waits else 0}
        return await self._ask("READ_TASK_FILE", visit, fields)

    async def _ask(self, kind: str, visit: _Visit, fields: Document) -> Document:
        wait, deadline = fields.get("wait_ms", 0) / 1000, None
        while True:
            body = {"task_id": {"value": visit.task_id}, **visit.place, "path": visit.path}
            async with contextlib.nullcontext() if wait else self._calls:
                deadline = deadline or time.monotonic() + wait + visit.timeout
                patience = wait + min(ANSWER_SECONDS, visit.timeout)
                answer = await self._request(kind, body | fields, patience)
            if "error" not in answer:
                visit.place = answer["place"]
                return answer
            code, known = answer["error"]["code"], self._places.get(visit.task_id)
            if code == "UNKNOWN_TASK" and known is not None and visit.place is not known:
                visit.place = known
            elif code in PASSING and time.monotonic() < deadline:
                await asyncio.sleep(PAUSE_SECONDS)
            else:
                raise MesetaError(code, answer["error"]["message"])

    async def _request(self, kind: str, body: Document, seconds: float) -> Document:
        if self._is_closed:
            raise _closed()
        no_leader = {"error": {"code": "NO_LEADER", "message": "No master answers."}}
        if self._broker.framework_id is None:
            return no_leader
        framework_id = {"value": self._broker.framework_id}
        call = {"type": kind, "framework_id": framework_id, kind.lower(): body}
        request = self._broker.request(encode(call))
        self._requests.add(request)
        try:
            # The broker answers with an empty message if no master listens.
            return decode(data) if (data := await asyncio.wait_for(request, seconds)) else no_leader
        except TimeoutError:
            return {"error": {"code": "TIMEOUT", "message": "The task's agent does not answer."}}
        finally:
            self._requests.discard(request)


def _visit_of(task: TaskReference, path: FilePath, timeout: float) -> _Visit:
    if not timeout > 0:
        raise ValueError(f"the timeout_seconds must be above 0, not {timeout!r}")
    match task:
        case str():
            return _Visit(task, os.fspath(path), timeout, {})
        case Status():
            return _Visit(task.task_id, os.fspath(path), timeout, _place_of(task.document))
        case {"task_id": {"value": str(task_id)}}:
            return _Visit(task_id, os.fspath(path), timeout, _place_of(task))
    raise TypeError(f"expected the id or a status of a task, not {task!r}")


def _place_of(status: Document) -> Document:
    place: Document = {name: status[name] for name in ("agent_id", "executor_id") if name in status}
    if container_id := status.get("container_status", {}).get("container_id"):
        place["container_id"] = container_id
    return place


def _closed() -> MesetaError:
    return MesetaError("CONNECTION_CLOSED", "The framework has ended.")
