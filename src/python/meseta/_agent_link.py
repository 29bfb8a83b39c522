"""An executor's side of the protocol with its agent (docs/reference/executor-api.md).

It subscribes again whenever messages may have been lost, and repeats each status until the agent
has stored it. `agent-link.ts` is its twin.
"""

import os
import time
from collections.abc import Callable, Sequence

from ._messages import Document, encode

SUBSCRIBE_AGAIN_SECONDS = 1
UPDATE_AGAIN_SECONDS = 5

type Send = Callable[[bytes, bool], None]
"""Publishes a call, or drops it. If it wants an answer, that goes to the subject of events."""


class AgentLink:
    def __init__(self, framework_id: str, executor_id: str, send: Send) -> None:
        self._ids = {"framework_id": {"value": framework_id}, "executor_id": {"value": executor_id}}
        self._send = send
        self._tasks: dict[str, Document] = {}
        """Those without an acknowledged status, by their id."""
        self._updates: dict[bytes, Document] = {}
        """Unacknowledged statuses by their uuid, the oldest first."""
        self._mark: str | None = None
        self._is_subscribed = False
        self._repeat_at = 0.0
        """When to repeat the subscription or the statuses."""
        self._heard_at = time.monotonic()
        self._asked_at = 0.0

    @property
    def is_settled(self) -> bool:
        """Whether the agent has stored every status."""
        return not self._updates

    @property
    def silence(self) -> float:
        return time.monotonic() - self._heard_at

    def subscribe(self) -> None:
        """The statuses follow SUBSCRIBED one by one, because together they may be too large."""
        self._is_subscribed = False
        self._repeat_at = time.monotonic() + SUBSCRIBE_AGAIN_SECONDS
        body: Document = {"unacknowledged_tasks": list(self._tasks.values())}
        if self._mark is not None:
            body["mark"] = self._mark
        self._call({"type": "SUBSCRIBE", "subscribe": body})

    def receive(self, event: Document) -> Sequence[Document]:
        """Takes an event, or the answer to a heartbeat. Returns the tasks to start."""
        self._heard_at = time.monotonic()
        self._mark = event.get("mark", self._mark)
        match event.get("type"):
            case "ACKNOWLEDGED":
                self._updates.pop(event["acknowledged"]["uuid"], None)
                self._tasks.pop(event["acknowledged"]["task_id"]["value"], None)
            case "LAUNCH":
                return self._admit([event["launch"]["task"]])
            case "LAUNCH_GROUP":
                return self._admit(event["launch_group"]["task_group"].get("tasks", ()))
            case "SUBSCRIBED" | "SHUTDOWN" if not self._is_subscribed:
                self._is_subscribed = True
                self._repeat_updates()
            case "HEARTBEAT" if event.get("resubscribe"):
                self.subscribe()
        return ()

    def update(self, task_id: str, outcome: Document) -> None:
        status = {
            "task_id": {"value": task_id},
            **outcome,
            "uuid": os.urandom(16),
            "timestamp": time.time(),
            "source": "SOURCE_EXECUTOR",
        }
        if self._is_subscribed and self.is_settled:
            self._repeat_at = time.monotonic() + UPDATE_AGAIN_SECONDS
        self._updates[status["uuid"]] = status
        if self._is_subscribed:
            self._call({"type": "UPDATE", "update": {"status": status}})

    def message(self, data: bytes) -> None:
        self._call({"type": "MESSAGE", "message": {"data": data}})

    def ask_to_leave(self) -> None:
        """The agent answers with SHUTDOWN, unless a task is on its way."""
        if self._is_subscribed:
            self._call({"type": "HEARTBEAT", "idle": True})

    def tick(self, patience: float) -> None:
        """Repeats what is due, and asks an agent that has been silent for `patience` seconds."""
        now = time.monotonic()
        if now - max(self._heard_at, self._asked_at) >= patience:
            self._asked_at = now
            self._call({"type": "HEARTBEAT"}, wants_answer=True)
        if now < self._repeat_at:
            return
        if self._is_subscribed:
            self._repeat_updates()
        else:
            self.subscribe()

    def _admit(self, tasks: Sequence[Document]) -> Sequence[Document]:
        """The agent may already have dropped a task that the pending SUBSCRIBE does not list."""
        if not self._is_subscribed:
            return ()
        for task in tasks:
            ids = {"task_id": task["task_id"], "agent_id": task["agent_id"]}
            self._tasks[task["task_id"]["value"]] = {"name": "", **ids}
        return tasks

    def _repeat_updates(self) -> None:
        self._repeat_at = time.monotonic() + UPDATE_AGAIN_SECONDS
        for status in self._updates.values():
            self._call({"type": "UPDATE", "update": {"status": status}})

    def _call(self, body: Document, *, wants_answer: bool = False) -> None:
        self._send(encode({**self._ids, **body}), wants_answer)
