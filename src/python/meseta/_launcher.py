"""Sends the ACCEPT calls of a driver, and records their tasks.

One wrong task would make the whole call fail, so such tasks are taken out, and get their final
status from here.
"""

from collections import deque

from . import _launches
from ._broker import Broker
from ._launches import UNENCODABLE, Launch, Refusal, id_of, launches_in
from ._messages import Document, log
from ._session import Session
from ._tasks import KnownTasks, Status, status_of


class Launcher:
    def __init__(self, broker: Broker, session: Session, tasks: KnownTasks) -> None:
        self.refused: deque[tuple[Status, bool]] = deque()
        """Statuses for the author, and whether the task is known: its id may belong to another."""
        self._broker = broker
        self._session = session
        self._tasks = tasks

    def accept(self, body: Document) -> None:
        namesakes = [
            Refusal(launch, problem)
            for launch in launches_in(body)
            if (problem := self._record(launch))
        ]
        body = self._refuse(body, namesakes, are_known=False)
        body = self._refuse(body, _launches.mistaken(body))
        # If the call is lost, reconciliation reports the tasks as gone.
        try:
            self._session.send("ACCEPT", body)
        except UNENCODABLE:
            self._send_part(body)

    def repeat(self, body: Document, error: Document) -> None:
        """A malformed call has no effect, so its offers are still good for its correct tasks."""
        refusals = _launches.malformed(body, error)
        if not refusals:
            self._drop(body, error["message"])
            return
        body = self._refuse(body, refusals)
        self._session.send("ACCEPT", body)
        # A kill that followed the first call has found no task.
        for launch in launches_in(body):
            for task in launch.tasks:
                if kill := self._tasks.kill_of(id_of(task, "task_id")):
                    self._session.send("KILL", kill)

    def _record(self, launch: Launch) -> str | None:
        """Records the tasks of a launch, or returns why their ids cannot be used."""
        ids = [id_of(task, "task_id") for task in launch.tasks]
        for at, task_id in enumerate(ids):
            if self._tasks.is_taken(task_id) or task_id in ids[:at]:
                advice = "choose a new id"
                return f"task.task_id: '{task_id}' belongs to a task that may still run; {advice}"
        for task_id, task in zip(ids, launch.tasks, strict=True):
            agent_id = id_of(task, "agent_id")
            self._tasks.add(task_id, agent_id, self._session.now, launch.has_volume(task))
        return None

    def _send_part(self, body: Document) -> None:
        try:
            refusals = list(_launches.unsendable(body, self._broker.max_payload))
            body = self._refuse(body, refusals)
            # The dropped tasks need the rest of the offer again.
            if any(each.state == "TASK_DROPPED" for each in refusals):
                body = {**body, "filters": {"refuse_seconds": 0}}
            self._session.send("ACCEPT", body)
        except UNENCODABLE as error:
            self._drop(body, str(error))

    def _drop(self, body: Document, message: str) -> None:
        """Gives the offers back, and fails all tasks."""
        log.error("failed to accept offers: %s", message)
        self._session.send("DECLINE", {"offer_ids": body.get("offer_ids", [])}, wants_answer=False)
        self._refuse(body, [Refusal(each, message) for each in launches_in(body)])

    def _refuse(
        self, body: Document, refusals: list[Refusal], *, are_known: bool = True
    ) -> Document:
        """Returns the call without these launches."""
        for refusal in refusals:
            self.refused.extend((status_of(each), are_known) for each in refusal.statuses())
        return _launches.without(body, (each.launch for each in refusals))
