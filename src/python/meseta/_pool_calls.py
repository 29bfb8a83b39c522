"""The calls of a pool, and the rules that group them into the tasks of runs. No I/O."""

import math
import threading
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import CancelledError, Future
from dataclasses import dataclass, field
from typing import Any, Literal, override

# A task costs a fraction of a second, so it gets about this much work.
TASK_SECONDS = 5
# A call that takes this long gets a task of its own.
LONG_SECONDS = 1
# So many calls run alone, to show how long a function takes. If none returns in time, it is long.
TRIALS, TRIAL_SECONDS = 8, 3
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
    """The calls of one kind that wait for a run."""

    def __init__(self) -> None:
        self.calls: deque[Call] = deque()
        self.tasks: set[Task] = set()
        """Those that have not ended."""
        self._seconds = self._count = 0.0

    def note(self, seconds: float, count: int) -> None:
        """Takes the time that the calls of a task have used. The latest count most."""
        self._seconds, self._count = self._seconds / 2 + seconds, self._count / 2 + count

    def take(self, slots: int, now: float) -> list[list[Call]]:
        """The calls of each task of the next run. `slots` is how many tasks can run at a time."""
        count, size = self._plan(slots, now)
        calls: list[Call] = []
        functions: set[Function] = set()
        used = 0
        while self.calls and len(calls) < min(count, size * RUN_TASKS):
            call = self.calls[0]
            if calls and call.function not in functions:
                used += len(call.function.pickled)
            used += len(call.arguments)
            if calls and used > RUN_BYTES:
                break
            functions.add(call.function)
            calls.append(self.calls.popleft())
        tasks = math.ceil(round(len(calls) / size, 6))
        return [
            calls[i * len(calls) // tasks : (i + 1) * len(calls) // tasks] for i in range(tasks)
        ]

    def _plan(self, slots: int, now: float) -> tuple[int, float]:
        """How many calls may go now, and how many of them belong into one task."""
        waiting = len(self.calls)
        if self._count == 0:
            starts = [task.started_at for task in self.tasks if task.started_at is not None]
            is_long = now - min(starts, default=now) > TRIAL_SECONDS
            if is_long or waiting + len(self.tasks) <= 2 * slots:
                return waiting, 1
            return min(slots, TRIALS) - len(self.tasks), 1
        seconds = self._seconds / self._count
        if seconds >= LONG_SECONDS:
            return waiting, 1
        # While its tasks wait anyway, more calls may come to share the next ones.
        if sum(task.started_at is None for task in self.tasks) >= slots:
            return 0, 1
        rounds = max(1, math.ceil(waiting * seconds / TASK_SECONDS / slots))
        return waiting, max(1, waiting / (rounds * slots))
