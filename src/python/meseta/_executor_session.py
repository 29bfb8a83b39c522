"""The life of an executor and its tasks: what each event means for them, and when the process ends.

It runs no function itself. `executor/session.ts` is its twin.

A function may ignore its kill, or be in a call that nothing interrupts. The session abandons it
after the grace period, and ends the process as soon as no other task runs.
"""

import math
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol

from ._agent_link import AgentLink
from ._messages import Document, log

KILL_GRACE_SECONDS = 10
# The agent sends a heartbeat every 15 s by default, so it is rarely asked.
PATIENCE_SECONDS = 20
MOMENT_SECONDS = 1
MESSAGE_LENGTH_MAX = 16_384


@dataclass(eq=False, slots=True)
class Run:
    """One launch of a task. A task's id may be used again."""

    task: Document
    launched_at: float
    started_at: float | None = None
    ending: Document | None = None
    """After a kill: its final status, whatever its function does."""
    force_at: float = math.inf
    """When it is abandoned."""

    @property
    def task_id(self) -> str:
        return str(self.task["task_id"]["value"])


class Runner(Protocol):
    """Runs the author's functions, and reports to the session."""

    def begin(self) -> None: ...
    def launch(self, run: Run) -> None: ...
    def call_off(self, run: Run) -> bool:
        """Returns whether its function will never start."""

    def kill(self, run: Run) -> None: ...
    def deliver(self, data: bytes) -> None: ...
    def exit(self, code: int) -> None: ...


@dataclass(frozen=True, kw_only=True)
class Limits:
    idle_seconds: float
    shutdown_seconds: float
    """The time between SHUTDOWN and SIGKILL."""
    recovery_seconds: float
    """How long it waits for its agent."""
    max_payload: Callable[[], int]

    @property
    def data_bytes(self) -> int:
        """JSON takes a third more, and the way to the scheduler adds fields."""
        return self.max_payload() // 2


class ExecutorSession:
    def __init__(self, link: AgentLink, runner: Runner, limits: Limits) -> None:
        self._link = link
        self._runner = runner
        self._limits = limits
        self._runs: dict[str, Run] = {}
        self._abandoned: set[Run] = set()
        """They were reported as ended, but their functions go on."""
        self._capabilities: list[str | None] = []
        self._last_end_at = time.monotonic()
        self._asked_to_leave_at = -math.inf
        self._failure: Document | None = None
        """Why every task fails, after the author's setup has."""
        self._exit_code: int | None = None
        """Set once it stops."""

    def on_event(self, event: Document) -> None:
        for task in self._link.receive(event):
            self._launch(task)
        match event.get("type"):
            case "SUBSCRIBED":
                capabilities = event["subscribed"]["framework_info"].get("capabilities", ())
                self._capabilities = [each.get("type") for each in capabilities]
                self._runner.begin()
            case "KILL":
                if run := self._runs.get(event["kill"]["task_id"]["value"]):
                    outcome = {"state": "TASK_KILLED", "message": "the task was killed"}
                    self._kill(run, outcome, _grace_of(event["kill"], run.task))
            case "MESSAGE":
                self._runner.deliver(event["message"]["data"])
            case "SHUTDOWN":
                self.stop(0)
            case "ERROR":
                self.stop(1, event["error"]["message"])
        self._exit_if_done()

    def on_started(self, run: Run) -> None:
        run.started_at = time.monotonic()
        if run.ending is None:
            self._link.update(run.task_id, {"state": "TASK_RUNNING"})

    def on_ended(self, run: Run, outcome: Document) -> None:
        if run in self._abandoned:
            self._abandoned.remove(run)
            return
        if excess := self.excess(outcome.get("data", b"")):
            outcome = {"state": "TASK_FAILED", "message": f"the result has {excess}"}
        self._end(run, run.ending or outcome)

    def on_failed(self, message: str) -> None:
        self._failure = {"state": "TASK_FAILED", "message": _clipped(message)}
        for run in list(self._runs.values()):
            self._kill(run, self._failure, 0)

    def stop(self, code: int, problem: str | None = None) -> None:
        if self._exit_code is not None:
            return
        if problem is not None:
            log.warning("%s, so the executor exits", problem)
        self._exit_code = code
        # The statuses must leave before the agent's SIGKILL.
        whole = self._limits.shutdown_seconds
        grace = max(whole / 2, whole - MOMENT_SECONDS)
        outcome = {"state": "TASK_KILLED", "message": "the executor was shut down"}
        for run in list(self._runs.values()):
            self._kill(run, outcome, grace)

    def tick(self) -> None:
        """Call it several times a second."""
        now, recovery = time.monotonic(), self._limits.recovery_seconds
        self._link.tick(min(PATIENCE_SECONDS, recovery / 4))
        for run in list(self._runs.values()):
            self._enforce_times(run, now)
        if self._link.silence > recovery:
            self.stop(1, f"the agent has not answered for {recovery:g} s")
        if self._exit_code is None:
            self._leave_if_idle(now)
        self._exit_if_done()

    def excess(self, data: bytes) -> str | None:
        limit = self._limits.data_bytes
        return f"{len(data)} bytes; the limit is {limit}" if len(data) > limit else None

    def _launch(self, task: Document) -> None:
        run = Run(task, time.monotonic())
        if run.task_id in self._runs:
            return
        if refusal := self._failure if self._exit_code is None else self._dropped():
            self._link.update(run.task_id, refusal)
            return
        self._runs[run.task_id] = run
        self._runner.launch(run)

    def _end(self, run: Run, outcome: Document) -> None:
        del self._runs[run.task_id]
        self._last_end_at = time.monotonic()
        if "message" in outcome:
            outcome = {**outcome, "message": _clipped(outcome["message"])}
        self._link.update(run.task_id, outcome)

    def _kill(self, run: Run, outcome: Document, grace: float) -> None:
        """A repeated kill may shorten the grace period, but never extends it."""
        run.force_at = min(run.force_at, time.monotonic() + grace)
        if run.ending is not None:
            return
        run.ending = outcome
        if self._runner.call_off(run):
            self._end(run, outcome)
            return
        if "TASK_KILLING_STATE" in self._capabilities:
            self._link.update(run.task_id, {"state": "TASK_KILLING"})
        self._runner.kill(run)

    def _enforce_times(self, run: Run, now: float) -> None:
        limit = run.task.get("max_completion_time", {}).get("nanoseconds", math.inf) / 1e9
        if run.ending is None:
            if now - (run.started_at or now) > limit:
                outcome = {
                    "state": "TASK_FAILED",
                    "reason": "REASON_MAX_COMPLETION_TIME_REACHED",
                    "message": f"the task has run for more than {limit:g} s",
                }
                self._kill(run, outcome, _grace_of(run.task))
        elif now >= run.force_at:
            self._abandoned.add(run)
            rest = "but its function has not ended. It ends with the executor"
            self._end(run, {**run.ending, "message": f"{run.ending['message']}, {rest}"})

    def _dropped(self) -> Document:
        return {
            "state": "TASK_DROPPED" if "PARTITION_AWARE" in self._capabilities else "TASK_LOST",
            "reason": "REASON_EXECUTOR_TERMINATED",
            "message": "the executor is ending",
        }

    def _leave_if_idle(self, now: float) -> None:
        is_spoiled = bool(self._abandoned or self._failure)
        if is_spoiled and all(run.started_at is None for run in self._runs.values()):
            # An abandoned function may block those that wait.
            for run in list(self._runs.values()):
                if now - run.launched_at > MOMENT_SECONDS and self._runner.call_off(run):
                    self._end(run, self._dropped())
        if self._runs or not self._link.is_settled:
            return
        if not is_spoiled and now - self._last_end_at < self._limits.idle_seconds:
            return
        if now - self._asked_to_leave_at >= MOMENT_SECONDS:
            self._asked_to_leave_at = now
            self._link.ask_to_leave()

    def _exit_if_done(self) -> None:
        if self._exit_code is None or self._runs:
            return
        if self._link.is_settled or time.monotonic() - self._last_end_at >= MOMENT_SECONDS:
            self._runner.exit(self._exit_code)


def _grace_of(*documents: Document) -> float:
    """The first of them with a kill policy decides."""
    for document in documents:
        if period := document.get("kill_policy", {}).get("grace_period"):
            return float(period["nanoseconds"] / 1e9)
    return KILL_GRACE_SECONDS


def _clipped(text: str) -> str:
    """Without its middle if it is very long, and without what UTF-8 cannot hold."""
    if len(text) > MESSAGE_LENGTH_MAX:
        half = (MESSAGE_LENGTH_MAX - 3) // 2
        text = f"{text[:half]}...{text[-half:]}"
    return text.encode(errors="replace").decode()
