"""The tasks that a framework still wants to launch, and the calls that tell the master."""

import math
from collections.abc import Callable, Mapping, Sequence

from ._messages import Document
from ._needs import Need, requests_for

RENEW_GANG_SECONDS = 5


class Wants:
    def __init__(self, roles: Sequence[str], send: Callable[..., object]) -> None:
        self._roles = roles
        self._send = send
        self._counts: dict[Need, int | None] | None = None
        """None until the author has said what is wanted. A count of None: as many as fit."""
        self._has_whole_offers = False
        self._renew_at = 0.0

    def replace(self, needs: Mapping[Need, int | None], *, whole_offers: bool) -> None:
        """A count below 1 is allowed, because a difference may give it."""
        for need, count in needs.items():
            if not isinstance(need, Need):
                raise TypeError(f"expected a Need, not {need!r}")
            if count is not None and type(count) is not int:
                raise TypeError(f"the count of a need must be a whole number, not {count!r}")
            if need.role is not None and need.role not in self._roles:
                known = ", ".join(self._roles)
                raise ValueError(f"the role of a need must be one of {known}, not {need.role}")
        counts = {need: count for need, count in needs.items() if count is None or count > 0}
        if (counts, whole_offers) != (self._counts, self._has_whole_offers):
            before, self._counts = self._counts or {}, counts
            # Nothing else would lift the restriction of the last needs.
            if whole_offers and not self._has_whole_offers:
                self._send("REQUEST", {"requests": []})
            self._has_whole_offers = whole_offers
            self._tell(before)

    def subscription(self) -> Document:
        """Its fields of SUBSCRIBE."""
        requests = [] if self._has_whole_offers else self._requests()
        return {"suppressed_roles": self._idle_roles(), "requests": requests}

    def repeat(self) -> None:
        """The answer to SUBSCRIBE does not check the needs, and they may have changed since."""
        if self._counts is not None:
            self._tell({})

    def revive(self) -> None:
        if self._counts is None:
            self._send("REVIVE", {})
        else:
            self._revive_for(list(self._counts))

    def renew_gangs(self, now: float) -> None:
        """The master protects the offers of a gang only while its framework shows that it lives."""
        if now < self._renew_at:
            return
        self._renew_at = now + RENEW_GANG_SECONDS
        if any(need.together for need in self._counts or ()):
            body = {"requests": self._requests(), "dry_run": True, "waiting": True}
            self._send("REQUEST", body, wants_answer=False)

    def needs_behind(self, request: Document) -> list[Need]:
        """The wanted needs that such a request stands for, whatever their count is now."""
        return [
            need
            for need in self._counts or ()
            if request in requests_for(need, request.get("count"))
        ]

    def _tell(self, before: Mapping[Need, int | None]) -> None:
        counts = self._counts or {}
        # First, because a role without a request is offered everything.
        if idle := self._idle_roles():
            self._send("SUPPRESS", {"roles": idle})
        mode = {"dry_run": True, "waiting": True} if self._has_whole_offers else {}
        self._send("REQUEST", {"requests": self._requests(), **mode})
        # REVIVE clears the filters, so for the same needs it would only bring back declined offers.
        self._revive_for([n for n in counts if _amount(counts[n]) > _amount(before.get(n, 0))])

    def _revive_for(self, needs: list[Need]) -> None:
        if roles := self._roles_of(needs):
            self._send("REVIVE", {"roles": roles})

    def _requests(self) -> list[Document]:
        return [*requests_for(*each) for each in (self._counts or {}).items()]

    def _idle_roles(self) -> list[str]:
        busy = self._roles if self._counts is None else self._roles_of(list(self._counts))
        return [role for role in self._roles if role not in busy]

    def _roles_of(self, needs: list[Need]) -> list[str]:
        return [own for own in self._roles if any(need.role in (None, own) for need in needs)]


def _amount(count: int | None) -> float:
    return math.inf if count is None else count
