"""What the author has been told about each task, and which statuses are news.

reported-tasks.ts in the JavaScript SDK has the same rules:

- A task ends once. Only after its loss does the real end follow.
- A task without a volume is lost if the master still cannot reach it after `lost_after_seconds`.
- A task that runs after its reported end must be killed, because nobody else would stop it.
- The master's copy of a final status has no `data`, so the author waits for the executor's own.
"""

import math
from collections import OrderedDict
from dataclasses import dataclass, replace
from typing import Any

from ._messages import Document
from ._questions import PASSING_SECONDS, RUNNING_SECONDS, Questions
from ._values import decode_value

LOST = frozenset({"TASK_DROPPED", "TASK_GONE", "TASK_GONE_BY_OPERATOR", "TASK_LOST"})
REPORTED_ENDS = frozenset({"TASK_FINISHED", "TASK_FAILED", "TASK_KILLED"})
TERMINAL = LOST | REPORTED_ENDS | {"TASK_ERROR"}
ALIVE = frozenset({"TASK_STAGING", "TASK_STARTING", "TASK_RUNNING"})
MISSING = frozenset({"TASK_UNREACHABLE", "TASK_UNKNOWN"})
VOLUME_LABEL = "persistent_volume"
ENDS_MAX = 100_000


@dataclass(frozen=True, slots=True)
class Status:
    """The state of a task."""

    task_id: str
    state: str
    agent_id: str | None
    reason: str | None
    message: str
    document: Document
    """All fields of the TaskStatus."""
    was_lost: bool = False
    """Whether this is the real end of a task that was reported as lost before."""

    @property
    def result(self) -> Any:
        """What the function of an executor has returned, in TASK_FINISHED."""
        return decode_value(self.document)

    @property
    def is_terminal(self) -> bool:
        return self.state in TERMINAL

    @property
    def is_lost(self) -> bool:
        """Whether the task has ended through no fault of its own, so that a new one may succeed.

        It is true at most once for a task.
        """
        is_preempted = self.is_terminal and self.reason == "REASON_CONTAINER_PREEMPTED"
        return (self.state in LOST or is_preempted) and not self.was_lost


def status_of(document: Document) -> Status:
    agent_id = document.get("agent_id", {}).get("value")
    reason, message = document.get("reason"), document.get("message", "")
    return Status(
        document["task_id"]["value"], document["state"], agent_id, reason, message, document
    )


@dataclass(slots=True)
class _Live:
    has_volume: bool
    is_reported: bool = False
    uuid: bytes | None = None
    """Of its last status that had one."""
    missing_since: float = math.inf
    kill: Document | None = None


@dataclass(slots=True)
class _End:
    state: str
    uuid: bytes | None
    """None while only the master or the driver has reported it."""


class KnownTasks:
    def __init__(self, lost_after_seconds: float) -> None:
        self.states: dict[str, str] = {}
        """Of the tasks that have not ended."""
        self.questions = Questions("task_id")
        self._lost_after_seconds = lost_after_seconds
        self._live: dict[str, _Live] = {}
        self._copies: dict[str, Status] = {}
        """The master's copies of final statuses that have yet to arrive."""
        self._given_up: set[str] = set()
        """Tasks that count as lost, but may return with their agents."""
        self._ends: OrderedDict[str, _End] = OrderedDict()

    @property
    def awaits_end(self) -> bool:
        """Whether a final status is on its way from an agent."""
        return bool(self._copies)

    def is_taken(self, task_id: str) -> bool:
        """Whether a task with this id may still run."""
        return task_id in self._live or task_id in self._given_up

    def add(self, task_id: str, agent_id: str | None, now: float, has_volume: bool = False) -> None:
        self.states[task_id] = "TASK_STAGING"
        self._live[task_id] = _Live(has_volume)
        self.questions.cancel(task_id)
        self.questions.plan(task_id, agent_id, now + PASSING_SECONDS)

    def note_asked(self) -> None:
        """The author has asked for the states of all tasks, so each answer is news."""
        for task in self._live.values():
            task.is_reported = False

    def note_kill(self, task_id: str, kill: Document, now: float) -> None:
        if task := self._live.get(task_id):
            task.kill = kill
            self.questions.plan(task_id, None, min(now + PASSING_SECONDS, self._deadline(task)))

    def kill_of(self, task_id: str) -> Document | None:
        """The author's KILL of a task that has not ended."""
        task = self._live.get(task_id)
        return task.kill if task else None

    def kill_for(self, status: Status) -> Document | None:
        """The KILL that a recorded status calls for, if any."""
        # The master keeps the kill for the agent's return, which a later instance could not do.
        is_given_up = status.state == "TASK_LOST" and status.task_id in self._given_up
        if not is_given_up and status.state not in ALIVE:
            return None
        if status.task_id not in self._live:
            named = ("task_id", "agent_id")
            return {key: status.document[key] for key in named if key in status.document}
        # If the master itself reports a killed task as alive, the kill may have been lost.
        is_of_master = status.document.get("source") == "SOURCE_MASTER"
        return self.kill_of(status.task_id) if is_of_master else None

    def record(self, status: Status, now: float) -> Status | None:
        """Returns what to tell the author, if anything."""
        task_id, uuid = status.task_id, status.document.get("uuid")
        end = _End("TASK_LOST", None) if task_id in self._given_up else self._ends.get(task_id)
        if end is not None:
            # The id may belong to a new task by now.
            if uuid is not None and uuid == end.uuid:
                return None
            # The master may have refused a task because an older one has its id.
            is_older = end.state == "TASK_ERROR" and not status.is_terminal
            if task_id not in self._live and not is_older:
                return self._after_end(status, end, now)
        copy = self._copies.pop(task_id, None)
        if status.is_terminal and not _is_copy(status):
            # An earlier instance has acknowledged the real end in the meantime.
            is_forgotten = status.state == "TASK_GONE" and status.reason == "REASON_RECONCILIATION"
            return self._end((copy or status) if is_forgotten else status)
        if task_id not in self._live:
            self.add(task_id, status.agent_id, now)
        return self._progress(self._live[task_id], status, now)

    def _progress(self, task: _Live, status: Status, now: float) -> Status | None:
        task_id, uuid = status.task_id, status.document.get("uuid")
        labels = status.document.get("labels", {}).get("labels", ())
        task.has_volume |= any(label["key"] == VOLUME_LABEL for label in labels)
        task.missing_since = min(task.missing_since, now) if status.state in MISSING else math.inf
        if now >= self._deadline(task):
            return self._give_up(status, now)
        is_settled = status.state == "TASK_RUNNING" and task.kill is None
        ask_at = now + (RUNNING_SECONDS if is_settled else PASSING_SECONDS)
        # Only the master's answer makes a task lost, because the news of its return may be lost.
        self.questions.plan(task_id, status.agent_id, min(ask_at, self._deadline(task)))
        if _is_copy(status):
            self._copies[task_id] = status
            return None
        is_same_state = task.is_reported and status.state == self.states[task_id]
        if is_same_state if uuid is None else uuid == task.uuid:
            return None
        self.states[task_id] = status.state
        task.uuid, task.is_reported = uuid or task.uuid, True
        return status

    def _deadline(self, task: _Live) -> float:
        return math.inf if task.has_volume else task.missing_since + self._lost_after_seconds

    def _give_up(self, status: Status, now: float) -> Status:
        is_unreachable = status.state == "TASK_UNREACHABLE"
        what = "its agent has been unreachable" if is_unreachable else "the master has not known it"
        loss = {
            "state": "TASK_LOST",
            "reason": "REASON_AGENT_REMOVED" if is_unreachable else "REASON_TASK_UNKNOWN",
            "message": f"{what} for {self._lost_after_seconds:g} s",
        }
        lost = self._end(status_of({**status.document, **loss}))
        if is_unreachable:
            self._given_up.add(status.task_id)
            self.questions.plan(status.task_id, status.agent_id, now + PASSING_SECONDS)
        return lost

    def _end(self, status: Status) -> Status:
        task_id = status.task_id
        self._live.pop(task_id, None)
        self.states.pop(task_id, None)
        self._forget(task_id)
        self._ends[task_id] = _End(status.state, status.document.get("uuid"))
        self._ends.move_to_end(task_id)
        if len(self._ends) > ENDS_MAX:
            self._ends.popitem(last=False)
        return status

    def _forget(self, task_id: str) -> None:
        self._given_up.discard(task_id)
        self.questions.cancel(task_id)

    def _after_end(self, status: Status, end: _End, now: float) -> Status | None:
        task_id, uuid = status.task_id, status.document.get("uuid")
        is_given_up = task_id in self._given_up
        if not status.is_terminal or _is_copy(status):
            # The questions go on while it may run, so that a lost kill is repeated.
            if status.state != "TASK_UNKNOWN" and (is_given_up or status.state in ALIVE):
                self.questions.plan(task_id, status.agent_id, now + PASSING_SECONDS)
            else:
                self._forget(task_id)
            return None
        self._forget(task_id)
        is_real = uuid is not None and end.uuid is None
        is_other_end = status.state != end.state and status.state not in LOST
        if is_given_up or (is_real and (is_other_end or "data" in status.document)):
            return self._end(replace(status, was_lost=end.state in LOST))
        end.uuid = end.uuid or uuid
        return None


def _is_copy(status: Status) -> bool:
    """Whether the master repeats an end that an executor has reported. A command has no data."""
    document = status.document
    return status.state in REPORTED_ENDS and "uuid" not in document and "executor_id" in document
