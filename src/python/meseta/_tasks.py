"""The tasks of a framework: which statuses are news, and when to ask the master about a task."""

from collections import OrderedDict
from dataclasses import dataclass

from ._messages import Document

LOST = frozenset({"TASK_DROPPED", "TASK_GONE", "TASK_GONE_BY_OPERATOR", "TASK_LOST"})
TERMINAL = LOST | {"TASK_FINISHED", "TASK_FAILED", "TASK_KILLED", "TASK_ERROR"}
# Seconds until the next question about a task: while it runs, in other states, and at most
# while the master gives no answer.
RUNNING_SECONDS, PASSING_SECONDS, UNANSWERED_SECONDS_MAX = 900, 15, 60
QUESTIONS_MAX = 8000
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

    @property
    def is_terminal(self) -> bool:
        return self.state in TERMINAL

    @property
    def is_lost(self) -> bool:
        """Whether the task has ended through no fault of its own, so that a new one may succeed."""
        return self.state in LOST or (
            self.is_terminal and self.reason == "REASON_CONTAINER_PREEMPTED"
        )


def status_of(document: Document) -> Status:
    agent_id = document.get("agent_id", {}).get("value")
    reason, message = document.get("reason"), document.get("message", "")
    return Status(
        document["task_id"]["value"], document["state"], agent_id, reason, message, document
    )


@dataclass(slots=True)
class _Known:
    agent_id: str | None
    ask_at: float
    pause: float = 1
    uuid: bytes | None = None
    """Of its last status."""
    is_reported: bool = False
    kill: Document | None = None


class KnownTasks:
    def __init__(self) -> None:
        self.states: dict[str, str] = {}
        """Of the tasks that have not ended."""
        self._known: dict[str, _Known] = {}
        self._ends: OrderedDict[str, bytes | None] = OrderedDict()
        """The latest tasks that have ended, with the uuid of the final status."""

    def add(self, task_id: str, agent_id: str | None, now: float) -> None:
        self.states[task_id] = "TASK_STAGING"
        self._known[task_id] = _Known(agent_id, now + PASSING_SECONDS)

    def note_kill(self, task_id: str, kill: Document, now: float) -> None:
        if known := self._known.get(task_id):
            known.kill, known.ask_at = kill, now + PASSING_SECONDS

    def kill_for(self, status: Status) -> Document | None:
        """The KILL that a recorded status calls for, if any."""
        if status.state not in ("TASK_STAGING", "TASK_STARTING", "TASK_RUNNING"):
            return None
        known = self._known.get(status.task_id)
        if known is None:
            # The author was told that it has ended, so nobody else would ever stop it.
            return {"task_id": {"value": status.task_id}}
        # If the master itself reports a killed task as alive, the kill may have been lost.
        return known.kill if status.document.get("source") == "SOURCE_MASTER" else None

    def record(self, status: Status, now: float) -> bool:
        """Returns whether the status is news. A task ends only once."""
        task_id, uuid = status.task_id, status.document.get("uuid")
        if task_id in self._ends:
            # The id may belong to a new task by now.
            repeats_end = uuid is not None and uuid == self._ends[task_id]
            if repeats_end or task_id not in self._known:
                self._ends[task_id] = uuid or self._ends[task_id]
                return False
        if status.is_terminal:
            self._known.pop(task_id, None)
            self.states.pop(task_id, None)
            self._ends[task_id] = uuid
            self._ends.move_to_end(task_id)
            if len(self._ends) > ENDS_MAX:
                self._ends.popitem(last=False)
            return True
        if task_id not in self._known:
            self.add(task_id, status.agent_id, now)
        known = self._known[task_id]
        is_same_state = known.is_reported and status.state == self.states[task_id]
        is_news = not is_same_state if uuid is None else uuid != known.uuid
        if is_news:
            self.states[task_id] = status.state
        is_settled = status.state == "TASK_RUNNING" and known.kill is None
        known.ask_at = now + (RUNNING_SECONDS if is_settled else PASSING_SECONDS)
        known.pause, known.uuid, known.is_reported = 1, uuid or known.uuid, True
        return is_news

    def doubt_all(self) -> None:
        for known in self._known.values():
            known.ask_at, known.pause = 0, 1

    def questions(self, now: float) -> list[Document]:
        """The tasks to reconcile now. Each is due again until it has an answer."""
        due: list[Document] = []
        for task_id, known in self._known.items():
            if known.ask_at <= now and len(due) < QUESTIONS_MAX:
                known.ask_at = now + known.pause
                known.pause = min(2 * known.pause, UNANSWERED_SECONDS_MAX)
                agent = {"agent_id": {"value": known.agent_id}} if known.agent_id else {}
                due.append({"task_id": {"value": task_id}, **agent})
        return due
