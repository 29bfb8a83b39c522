"""When to ask the master about tasks and operations, because their updates may be lost."""

from dataclasses import dataclass

from ._messages import Document

# Seconds until the next question: about a running task, about anything else, and at most while
# the master gives no answer.
RUNNING_SECONDS, PASSING_SECONDS, UNANSWERED_SECONDS_MAX = 900, 15, 60
QUESTIONS_MAX = 8000


@dataclass(slots=True)
class _Question:
    agent_id: str | None
    ask_at: float
    pause: float = 1


class Questions:
    def __init__(self, field: str) -> None:
        """`field` is task_id or operation_id."""
        self._field = field
        self._all: dict[str, _Question] = {}

    def plan(self, subject: str, agent_id: str | None, ask_at: float) -> None:
        former = self._all.get(subject)
        self._all[subject] = _Question((former and former.agent_id) or agent_id, ask_at)

    def cancel(self, subject: str) -> None:
        self._all.pop(subject, None)

    def doubt_all(self) -> None:
        for question in self._all.values():
            question.ask_at, question.pause = 0, 1

    def doubt_agent(self, agent_id: str) -> None:
        """For a lost agent. A new master answers questions about it only now.

        No master reports the loss of a task that had ended, even if its final status is lost too.
        """
        for question in self._all.values():
            if question.agent_id in (agent_id, None):
                question.ask_at, question.pause = 0, 1

    def due(self, now: float) -> list[Document]:
        """What to reconcile now. Each is due again until it has an answer."""
        due: list[Document] = []
        for subject, question in self._all.items():
            if question.ask_at <= now and len(due) < QUESTIONS_MAX:
                question.ask_at = now + question.pause
                question.pause = min(2 * question.pause, UNANSWERED_SECONDS_MAX)
                agent = {"agent_id": {"value": question.agent_id}} if question.agent_id else {}
                due.append({self._field: {"value": subject}, **agent})
        return due
