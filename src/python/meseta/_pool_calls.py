"""The calls of a pool, and the rules that group them into the tasks of runs. No I/O."""

import math
import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import CancelledError, Future
from dataclasses import dataclass, field
from typing import Any, Literal, override

# A task costs a fraction of a second, so it gets about this much work.
TASK_SECONDS = 5
# After this time, a task starts no further call.
TASK_SECONDS_MAX = 3 * TASK_SECONDS
# A call that takes this long gets a task of its own.
LONG_SECONDS = 1
# So many calls run alone, to show how long a function takes. If none returns in time, more do.
TRIALS, TRIAL_SECONDS = 8, 3
# A small cluster also gets this many tasks ahead, because each run has a cost too.
BACKLOG_MIN = 16
# Each task gets a copy of the whole input of its run.
RUN_BYTES, RUN_TASKS = 8 * 2**20, 1000


@dataclass(eq=False)
class Function:
    pickled: bytes
    digest: bytes
    kind: object
    """The same for functions that probably take equally long, such as closures of one code."""


class _Placed:
    """What the dispatcher knows of a call. Once it has the call, only its thread uses this."""

    function: Function
    arguments: bytes
    on_cancel: Callable[[Call], None]
    digest = b""
    task: Task | None = None
    losses = 0
    """How often its result was lost."""


class Submitted(_Placed, Future[Any]):
    _is_wanted: bool | None = None

    @override
    def cancel(self) -> bool:
        was_done = self.done()
        is_cancelled = super().cancel()
        if is_cancelled and not was_done:
            self.on_cancel(self)
        return is_cancelled

    def begin(self) -> bool:
        """False if it was cancelled. From now on, it cannot be."""
        if self._is_wanted is None:
            self._is_wanted = self.set_running_or_notify_cancel()
        return self._is_wanted


class Item(_Placed):
    """A call of `map`. Nobody sees its future, which would cost five times as much as this.

    Only the dispatcher's thread changes it, so it needs no lock.
    """

    def __init__(self, news: threading.Event) -> None:
        self._news = news
        """Shared by the items of one map."""
        self._state: Literal["waiting", "running", "returned", "raised", "cancelled"] = "waiting"
        self._outcome: Any = None

    def cancel(self) -> None:
        if self._state == "waiting":
            self._end("cancelled", CancelledError())
            self.on_cancel(self)

    def cancelled(self) -> bool:
        return self._state == "cancelled"

    def done(self) -> bool:
        return self._state not in ("waiting", "running")

    def begin(self) -> bool:
        if self._state == "waiting":
            self._state = "running"
        return self._state != "cancelled"

    def set_result(self, value: Any) -> None:
        self._end("returned", value)

    def set_exception(self, error: BaseException) -> None:
        self._end("raised", error)

    def result(self, deadline: float | None) -> Any:
        """For one thread, which is any but the dispatcher's."""
        while not self.done():
            self._news.clear()
            left = None if deadline is None else deadline - time.monotonic()
            if not self.done() and not self._news.wait(left):
                raise TimeoutError
        if self._state != "returned":
            raise self._outcome
        return self._outcome

    def _end(self, state: Literal["returned", "raised", "cancelled"], outcome: Any) -> None:
        self._outcome = outcome
        self._state = state
        if not self._news.is_set():
            self._news.set()


type Call = Submitted | Item


@dataclass(eq=False)
class Task:
    run: Run
    index: int
    calls: list[Call | None]
    """In a run of an earlier program, None stands for a call that this one has not made."""
    queue: Queue | None = None
    started_at: float | None = None
    is_stopped: bool = False
    """By the pool, which then repeats the calls that it still wants."""
    results: bytearray = field(default_factory=bytearray)


@dataclass(eq=False)
class Run:
    key: str
    size: int
    """Of its input, in bytes."""
    parallelism: float = math.inf
    is_earlier: bool = False
    is_followed: bool = True
    tasks: dict[int, Task] = field(default_factory=dict)
    """Those that have not ended."""


class Queue:
    """The calls of one kind that wait for a run.

    Only the times that tasks have measured decide how many calls share a task. Calls stay here
    until the cluster is about to need them, so that the latest times apply to them.
    """

    def __init__(self, *, has_time_limit: bool = False) -> None:
        self.calls: deque[Call] = deque()
        self.tasks: set[Task] = set()
        """Those that have not ended."""
        self._seconds = self._count = 0.0
        self._setup_seconds = 0.0
        """What the first call of a task takes more than the others, such as for its imports."""
        self._may_try_pair = not has_time_limit
        """Only a task with several calls shows the setup. Two long ones could exceed a limit."""
        self._trials = 0

    def note(self, times: Sequence[float]) -> None:
        """Takes the seconds of each call of a task. The latest tasks count most."""
        first, *others = times
        if others:
            self._setup_seconds = max(0, first - sum(others) / len(others))
        counted = others or [max(0, first - self._setup_seconds)]
        self._seconds = self._seconds / 2 + sum(counted)
        self._count = self._count / 2 + len(counted)

    def take(self, slots: int, now: float) -> list[list[Call]]:
        """The calls of each task of the next run. `slots` is how many tasks can run at a time."""
        room, size = self._plan(slots, now)
        calls: list[Call] = []
        functions: set[Function] = set()
        used = 0
        while self.calls and len(calls) < round(size * min(room, RUN_TASKS)):
            call = self.calls[0]
            if calls and call.function not in functions:
                used += len(call.function.pickled)
            used += len(call.arguments)
            if calls and used > RUN_BYTES:
                break
            functions.add(call.function)
            calls.append(self.calls.popleft())
        tasks = min(math.ceil(round(len(calls) / size, 6)), room)
        self._may_try_pair &= len(calls) == tasks
        return [
            calls[i * len(calls) // tasks : (i + 1) * len(calls) // tasks] for i in range(tasks)
        ]

    def _plan(self, slots: int, now: float) -> tuple[int, float]:
        """How many tasks may go now, and how many calls belong into one."""
        starts = [task.started_at for task in self.tasks if task.started_at is not None]
        if self._count == 0:
            return self._room_for_trials(slots, starts, now), 1
        unstarted = len(self.tasks) - len(starts)
        if unstarted >= slots:
            return 0, 1
        # `slots` may be a guess that is too low.
        room = max(2 * slots, len(starts), BACKLOG_MIN) - unstarted
        waiting, seconds = len(self.calls), self._seconds / self._count
        if seconds < LONG_SECONDS:
            rounds = max(1, math.ceil(waiting * seconds / TASK_SECONDS / slots))
            return room, max(1, waiting / (rounds * slots))
        if self._may_try_pair and seconds < TASK_SECONDS_MAX and waiting > 5 * room:
            return 1, 2
        return room, 1

    def _room_for_trials(self, slots: int, starts: list[float], now: float) -> int:
        """Silence may come from long calls or from a busy host, so it only fills the cluster."""
        if len(self.calls) + len(self.tasks) <= 2 * slots:
            return len(self.calls)
        if len(starts) == len(self.tasks) and now > max(starts, default=now) + TRIAL_SECONDS:
            self._trials = len(starts) + max(slots, len(starts))
        return max(0, max(self._trials, min(slots, TRIALS)) - len(self.tasks))
