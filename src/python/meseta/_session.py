"""Keeps a framework subscribed, and yields the events of its current subscription.

Beside the master's events, it yields DISCONNECTED, ANSWER and TICK. Its clock advances only with
the ticks that it handles, so a slow callback does not look like a silent master.
"""

import asyncio
import itertools
import random
from collections import deque
from collections.abc import Callable
from enum import Enum, auto

from ._broker import Arrival, Broker
from ._messages import Document, MesetaError, decode, encode, log

TICK_SECONDS = 0.25
ANSWER_SECONDS = 5
RETRY_SECONDS_MAX = 5
TEARDOWN_SECONDS = 60
HEARTBEATS_MISSED = 3
EARLY_MAX = 10_000
# SUBSCRIBE would fail again after these errors.
FINAL_ERRORS = {"DENIED", "INVALID_FRAMEWORK", "INVALID_MESSAGE", "UNSUPPORTED_CALL"}
NO_LEADER = {"error": {"code": "NO_LEADER", "message": "no master answers"}}


class Phase(Enum):
    OFFLINE = auto()  # without a broker
    WAITING = auto()  # for the next attempt to subscribe
    SUBSCRIBING = auto()  # SUBSCRIBE has no answer yet
    ADMITTED = auto()  # it has, but the event SUBSCRIBED has not arrived
    SUBSCRIBED = auto()
    ENDED = auto()


class Session:
    def __init__(self, broker: Broker, subscription: Callable[[], Document]) -> None:
        self.now = 0.0
        self._broker = broker
        self._subscription = subscription
        self._phase = Phase.OFFLINE
        self._stream_id: str | None = None
        self._epoch = 0
        self._failures = 0
        self._retry_at = self._heard_at = self._patience = 0.0
        self._teardown_until: float | None = None
        self._numbers = itertools.count()
        self._unanswered: dict[int, tuple[float, Document]] = {}
        self._early: deque[Document] = deque(maxlen=EARLY_MAX)
        self._ready: deque[Document] = deque()
        self._timer: asyncio.TimerHandle | None = None

    @property
    def is_ending(self) -> bool:
        return self._phase is Phase.ENDED or self._teardown_until is not None

    def send(self, kind: str, body: Document | None, *, wants_answer: bool = True) -> bool:
        """Returns False without a subscription. The call is then dropped."""
        call: Document = {"type": kind, "framework_id": {"value": self._broker.framework_id}}
        if self._stream_id is not None:
            call["stream_id"] = self._stream_id
        if body is not None:
            call[kind.lower()] = body
        data = encode(call)
        if self._stream_id is None and kind != "SUBSCRIBE":
            return False
        number = next(self._numbers) if wants_answer else None
        self._broker.send(data, number)
        if number is not None:
            self._unanswered[number] = (self.now + ANSWER_SECONDS, call)
        return True

    def lose(self, reason: str, then: Phase = Phase.WAITING) -> None:
        """Gives up the subscription. Forgets its id first, because the next one ends its stream."""
        if self._phase is Phase.ENDED:
            return
        if self._phase is Phase.SUBSCRIBED:
            log.warning("subscribing again: %s", reason)
            self._ready.append({"type": "DISCONNECTED", "reason": reason})
        self._phase, self._stream_id = then, None
        self._unanswered.clear()
        # Random, so that a thousand frameworks do not return at the same moment.
        ceiling = min(RETRY_SECONDS_MAX, 0.1 * 2 ** min(self._failures, 8))
        self._retry_at = self.now + ceiling * random.uniform(0.5, 1)
        self._failures += 1

    def tear_down(self) -> None:
        if not self.is_ending:
            self._teardown_until = self.now + TEARDOWN_SECONDS
            self._broker.arrivals.put_nowait(Arrival("wake"))

    def end(self) -> None:
        self._phase = Phase.ENDED
        self._broker.arrivals.put_nowait(Arrival("wake"))

    def disconnect(self) -> None:
        """Starts the failover time-out at once."""
        self.end()
        if self._timer is not None:
            self._timer.cancel()
        self.send("DISCONNECT", None, wants_answer=False)
        self._stream_id = None

    async def next(self) -> Document | None:
        """Returns None at the end. Raises MesetaError if the master ends the framework."""
        if self._timer is None:
            self._tick()
        while self._phase is not Phase.ENDED:
            if not self._ready:
                self._handle(await self._broker.arrivals.get())
            elif self.is_ending:
                self._ready.clear()
            else:
                return self._ready.popleft()
        return None

    def _handle(self, arrival: Arrival) -> None:
        match arrival.kind:
            case _ if self._phase is Phase.ENDED:
                pass
            case "event":
                try:
                    event = decode(arrival.data)
                except ValueError as error:
                    log.warning("dropped a malformed event: %s", error)
                else:
                    self._on_event(event)
            case "answer" if arrival.number in self._unanswered:
                _, call = self._unanswered.pop(arrival.number)
                # The broker answers with an empty message if no master listens.
                self._on_answer(call, decode(arrival.data) if arrival.data else NO_LEADER)
            # Permissions that were right once may be wrong for a moment.
            case "denied" if self._epoch == 0:
                self._fail("DENIED", f"the broker reports a {arrival.data.decode()}")
            case "denied" if self._phase is not Phase.OFFLINE:
                self.lose(arrival.data.decode())
            case "connected":
                self._subscribe()
            case "interrupted":
                self.lose("the connection to the broker was interrupted", Phase.OFFLINE)
            case "tick":
                self._tick()
            case "wake":
                self._ask_for_teardown()

    def _tick(self) -> None:
        queue = self._broker.arrivals.put_nowait
        self._timer = asyncio.get_running_loop().call_later(TICK_SECONDS, queue, Arrival("tick"))
        self.now += TICK_SECONDS
        for number in [number for number, (due, _) in self._unanswered.items() if due <= self.now]:
            if number in self._unanswered:
                self._on_answer(self._unanswered.pop(number)[1], NO_LEADER)
        if self._phase is Phase.WAITING and self.now >= self._retry_at:
            self._subscribe()
        elif self._stream_id is not None and self.now - self._heard_at > self._patience:
            self.lose("the master is silent")
        elif self._phase is Phase.SUBSCRIBED:
            self._ready.append({"type": "TICK"})
        self._ask_for_teardown()

    def _subscribe(self) -> None:
        self._phase = Phase.SUBSCRIBING
        self._early.clear()
        # Later, reuse_id would undo a teardown by an operator.
        body = {"reuse_id": True, **self._subscription()}
        self.send("SUBSCRIBE", body if self._epoch == 0 else {**body, "reuse_id": False})

    def _ask_for_teardown(self) -> None:
        if self._teardown_until is None:
            return
        # A new framework that no master has admitted has no task to wait for.
        if self._broker.is_id_new and self._epoch == 0 and self._phase is not Phase.SUBSCRIBING:
            self._phase = Phase.ENDED
        elif self.now > self._teardown_until:
            message = "no master has confirmed the teardown, so the tasks may still run"
            raise MesetaError("NO_LEADER", message)
        elif not any(call["type"] == "TEARDOWN" for _, call in self._unanswered.values()):
            self.send("TEARDOWN", None)

    def _on_answer(self, call: Document, answer: Document) -> None:
        error = answer.get("error", {})
        code, kind = error.get("code"), call["type"]
        if kind == "SUBSCRIBE" and not error:
            self._admit(answer)
        elif kind == "TEARDOWN" and not error:
            self._phase, self._stream_id = Phase.ENDED, None
        elif code in ("FRAMEWORK_REMOVED", "FRAMEWORK_FAILED_OVER") or (
            kind in ("SUBSCRIBE", "TEARDOWN") and code in FINAL_ERRORS
        ):
            self._fail(code, error["message"])
        elif kind == "SUBSCRIBE" or code in ("NOT_SUBSCRIBED", "UNKNOWN_FRAMEWORK"):
            if self._failures == 5:
                log.warning("cannot subscribe yet: %s", error["message"])
            self.lose(error["message"])
        elif answer:
            self._ready.append({"type": "ANSWER", "call": call, "answer": answer})

    def _admit(self, answer: Document) -> None:
        self._phase = Phase.ADMITTED
        self._stream_id, self._epoch = answer["stream_id"], answer["epoch"]
        self._patience = HEARTBEATS_MISSED * answer["subscribed"]["heartbeat_interval_seconds"]
        self._heard_at = self.now
        while self._early and self._stream_id is not None:
            self._on_event(self._early.popleft())

    def _on_event(self, event: Document) -> None:
        kind = event.get("type")
        if kind == "LEADER_ELECTED":
            if event["epoch"] > self._epoch and self._phase is not Phase.OFFLINE:
                self.lose("another master leads")
                self._subscribe()
        elif self._phase is Phase.SUBSCRIBING:
            self._early.append(event)
        # Other streams belong to a former subscription, or to another instance.
        elif self._stream_id is not None and event.get("stream_id") == self._stream_id:
            self._heard_at = self.now
            if kind == "ERROR":
                self._on_error(event["error"])
            elif (kind == "SUBSCRIBED") != (self._phase is Phase.ADMITTED):
                self.lose("messages were lost")
            elif kind != "HEARTBEAT":
                self._phase, self._failures = Phase.SUBSCRIBED, 0
                self._ready.append(event)

    def _on_error(self, error: Document) -> None:
        if error.get("code") == "RATE_LIMITED":
            self._failures += 4
            self.lose(error["message"])
        else:
            self._fail(error.get("code", "FRAMEWORK_FAILED_OVER"), error["message"])

    def _fail(self, code: str, message: str) -> None:
        self._phase, self._stream_id = Phase.ENDED, None
        if code != "FRAMEWORK_REMOVED" or self._teardown_until is None:
            raise MesetaError(code, message)
