"""Holds back offers until the master has reported the tasks of an earlier instance.

The master does not mark the end of its answers, but it answers in order. So a question about a
task that never existed follows the one about all tasks. A new leader answers that only when all
agents are back, so offers are held for a limited time, while the questions go on.
"""

import uuid

from ._messages import Document
from ._offers import Offer

HOLD_SECONDS = 30
PAUSE_SECONDS_MAX = 8


class OldTasks:
    def __init__(self, *, may_exist: bool) -> None:
        self.last_id = f"are-all-tasks-told-{uuid.uuid4()}"
        self.are_known = not may_exist
        self.held: dict[str, Offer] = {}
        self._hold_until = self._ask_at = self._pause = 0.0

    def begin(self, now: float) -> None:
        """For each subscription, which voids earlier offers."""
        self.held.clear()
        self._hold_until, self._ask_at, self._pause = now + HOLD_SECONDS, now, 1

    def questions(self, now: float) -> list[list[Document]]:
        if self.are_known or now < self._ask_at:
            return []
        self._ask_at = now + self._pause
        self._pause = min(2 * self._pause, PAUSE_SECONDS_MAX)
        return [[], [{"task_id": {"value": self.last_id}}]]

    def admit(self, offers: list[Offer], now: float) -> list[Offer]:
        """Returns the offers that the author may see now, including those that were held."""
        if not self.are_known and now < self._hold_until:
            self.held.update((offer.id, offer) for offer in offers)
            return []
        offers = [*self.held.values(), *offers] if self.held else offers
        self.held.clear()
        return offers
