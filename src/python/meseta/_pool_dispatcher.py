"""Turns the calls of a pool into runs, and the ends of their tasks into the results of futures.

One thread owns all state, and takes its work from a queue. The scheduler places and retries the
tasks. A call returns to its queue here only if its task has ended without reaching it, or if its
result can no longer be read.
"""

import functools
import math
import pickle
import queue
import threading
import time
import uuid
from collections import defaultdict, deque
from collections.abc import Callable, Iterable
from concurrent.futures import BrokenExecutor, CancelledError
from dataclasses import dataclass

from ._messages import Document, MesetaError, log
from ._pool_calls import TASK_SECONDS_MAX, Call, Queue, Run, Task
from ._pool_command import Command
from ._pool_console import Console
from ._pool_pickling import exception_in
from ._pool_program import NO_PYTHON, VERSION, Program
from ._pool_worker import Batch, outcomes_in

# Calls share a run if they follow each other this closely, for up to the second time.
GAP_SECONDS, GATHER_SECONDS = 0.01, 0.5
TICK_SECONDS = 0.25
# The cluster has room for few files, and each run is followed on its own.
SENT_BYTES_MAX, RUNS_MAX = 64 * 2**20, 500
LOSSES_MAX = 3
# After its first new call, a program has this long to ask for the running calls of an earlier one.
CLAIM_SECONDS = 3
# Other reasons to wait pass by themselves.
LASTING_REASONS = {"FITS_NOWHERE", "ROLE_REFUSED", "NO_SCHEDULER"}


@dataclass(frozen=True)
class Settings:
    is_named: bool
    max_workers: float
    has_time_limit: bool
    digest: bytes
    """Of the fields of the job."""


class Dispatcher:
    def __init__(
        self, command: Command, opened: Document, program: Program, console: Console, of: Settings
    ) -> None:
        self.broken: BaseException | None = None
        self._command, self._program, self._console, self._settings = command, program, console, of
        self._slots: int = opened["slots"]
        self._work: queue.SimpleQueue[Callable[[], None]] = queue.SimpleQueue()
        self._new: deque[Call] = deque()
        self._is_woken = False
        self._first_at = self._last_at = -math.inf
        """When the calls arrived that may still get company."""
        self._open: set[Call] = set()
        self._done = 0
        new_queue = functools.partial(Queue, has_time_limit=of.has_time_limit)
        self._queues: defaultdict[object, Queue] = defaultdict(new_queue)
        self._runs: dict[str, Run] = {}
        """Those with tasks that have not ended, the oldest first."""
        self._kept: list[str] = []
        """The keys of a named pool's runs."""
        self._earlier: dict[bytes, deque[tuple[Task, int]]] = {}
        """By their digests, the places of the calls of an earlier program."""
        self._ends: dict[Task, tuple[Document, list[tuple[bool, float, memoryview]]]] = {}
        """Of the tasks of an earlier program."""
        self._to_stop: defaultdict[Run, list[int]] = defaultdict(list)
        self._first_new_at = math.inf
        """When the first call came that no earlier run has."""
        self._has_diverged = self._is_closing = self._keeps_runs = False
        self._reasons: dict[str, str] = {}
        self._warned: set[str] = set()
        self._ended = threading.Event()
        self._oldest_at: float | None = min(
            (earlier["submitted"] for earlier in opened["earlier"]), default=None
        )
        """When the first earlier run was submitted. None once the user has been told."""
        for earlier in opened["earlier"]:
            self._add_earlier(earlier["key"], earlier["calls"])
        self._thread = threading.Thread(target=self._run, name="meseta.Pool", daemon=True)
        self._thread.start()
        threading.Thread(target=self._listen, name="meseta.Pool reader", daemon=True).start()

    def add(self, call: Call) -> None:
        call.on_cancel = self._post_cancel
        self._new.append(call)
        if not self._is_woken:
            self._is_woken = True
            self._work.put(self._take_new)
        if self.broken is not None:
            self._fail_new()

    def cancel(self, calls: Iterable[Call]) -> None:
        self._work.put(functools.partial(_cancel, calls))

    def close(self, *, cancels: bool = False, keeps_runs: bool = False) -> None:
        """It ends when all calls have."""
        self._work.put(functools.partial(self._close, cancels, keeps_runs))

    def abort(self) -> None:
        self._work.put(self._abort)

    def join(self) -> None:
        if threading.current_thread() is self._thread:
            raise RuntimeError("a callback cannot wait for its own pool: use wait=False")
        self._ended.wait()

    @property
    def has_ended(self) -> bool:
        return self._ended.is_set()

    def _post_cancel(self, call: Call) -> None:
        self._work.put(functools.partial(self._cancelled, call))

    def _listen(self) -> None:
        try:
            while True:
                self._work.put(functools.partial(self._handle, self._command.receive()))
        except Exception as error:
            self._work.put(functools.partial(_raise, error))

    def _run(self) -> None:
        try:
            while self._open or not self._is_closing:
                self._step()
            self._send_stops()
            if not self._keeps_runs:
                for key in self._kept:
                    self._command.send("release", key=key)
        except BaseException as error:
            self.broken = error
            self._fail_new()
            for call in list(self._open):
                self._fail(call, self._broken_error())
        finally:
            self._console.clear()
            self._command.close()
            self._ended.set()

    def _step(self) -> None:
        pause = GAP_SECONDS if self._is_gathering() else TICK_SECONDS if self._open else None
        try:
            self._work.get(timeout=pause)()
            for _ in range(self._work.qsize()):
                self._work.get()()
        except queue.Empty:
            pass
        self._send_stops()
        if not self._is_gathering():
            self._first_at = -math.inf
            self._dispatch()
        if not self._open:
            self._console.clear()
        elif self._console.shows_progress:
            self._console.show(self._progress())

    def _is_gathering(self) -> bool:
        now = time.monotonic()
        is_early = now < self._last_at + GAP_SECONDS and now < self._first_at + GATHER_SECONDS
        return is_early and not self._is_closing

    def _take_new(self) -> None:
        self._is_woken = False
        for _ in range(len(self._new)):
            call = self._new.popleft()
            self._open.add(call)
            if call.cancelled():
                self._cancelled(call)
            elif not (self._earlier and self._take_over(call)):
                self._queues[call.function.kind].calls.append(call)
        self._last_at = time.monotonic()
        if self._first_at == -math.inf:
            self._first_at = self._last_at

    def _close(self, cancels: bool, keeps_runs: bool) -> None:
        self._take_new()
        self._is_closing = True
        self._keeps_runs |= keeps_runs
        if cancels:
            _cancel(list(self._open))

    def _abort(self) -> None:
        self._close(cancels=True, keeps_runs=True)
        for run in self._runs.values():
            for task in run.tasks.values():
                self._stop(task)
        for call in list(self._open):
            self._fail(call, CancelledError("the pool was interrupted"))

    def _cancelled(self, call: Call) -> None:
        call.begin()
        self._open.discard(call)
        if call.task is not None:
            self._stop(call.task)

    def _stop(self, task: Task) -> None:
        if not task.is_stopped and task.index in task.run.tasks:
            task.is_stopped = True
            self._to_stop[task.run].append(task.index)

    def _send_stops(self) -> None:
        while self._to_stop:
            run, indexes = self._to_stop.popitem()
            self._command.send("stop", key=run.key, indexes=indexes)

    def _dispatch(self) -> None:
        if not self._has_diverged and time.monotonic() > self._first_new_at + CLAIM_SECONDS:
            self._stop_unclaimed()
        slots = int(min(self._slots, self._settings.max_workers))
        for waiting in self._queues.values():
            if waiting.calls and self._earlier:
                self._first_new_at = min(self._first_new_at, time.monotonic())
            while waiting.calls and self._has_room():
                groups = waiting.take(slots, time.monotonic())
                if not groups:
                    break
                groups = [[call for call in group if not call.cancelled()] for group in groups]
                if any(groups):
                    self._submit(waiting, [group for group in groups if group])
        self._share_workers()

    def _has_room(self) -> bool:
        runs = [run for run in self._runs.values() if run.is_followed]
        size = sum(run.size for run in runs)
        return len(runs) < RUNS_MAX and size < SENT_BYTES_MAX and self._share_workers() > 0

    def _share_workers(self) -> float:
        """Gives `max_workers` to the oldest runs first. Returns how many are left."""
        left = self._settings.max_workers
        if left == math.inf:
            return left
        runs = [run for run in self._runs.values() if run.is_followed]
        left -= sum(min(run.parallelism, len(run.tasks)) for run in runs)
        for run in runs:
            if (more := min(left, len(run.tasks) - run.parallelism)) > 0:
                run.parallelism += more
                left -= more
                self._command.send("resize", key=run.key, parallelism=run.parallelism)
        return left

    def _submit(self, waiting: Queue, groups: list[list[Call]]) -> None:
        functions = dict.fromkeys(call.function for group in groups for call in group)
        numbers = {function: number for number, function in enumerate(functions)}
        is_named = self._settings.is_named
        data = Batch(
            functions=[function.pickled for function in functions],
            groups=[[(numbers[call.function], call.arguments) for call in each] for each in groups],
            # The work of a named pool goes on without its program.
            seconds_max=math.inf if is_named else TASK_SECONDS_MAX,
            digests=[[call.digest for call in group] for group in groups] if is_named else [],
            settings=self._settings.digest,
        ).encode()
        run = Run(uuid.uuid4().hex, len(data), min(len(groups), self._share_workers()))
        for index, group in enumerate(groups):
            run.tasks[index] = task = Task(run, index, list(group), waiting)
            waiting.tasks.add(task)
            for call in group:
                call.task = task
        self._runs[run.key] = run
        if is_named:
            self._kept.append(run.key)
        self._command.send(
            "submit",
            key=run.key,
            program=self._program.archive().data,
            calls=data,
            count=len(groups),
            parallelism=run.parallelism,
        )

    def _add_earlier(self, key: str, data: bytes) -> None:
        self._kept.append(key)
        batch = Batch.decode(data)
        self._runs[key] = run = Run(key, 0, is_earlier=True, is_followed=False)
        for index, digests in enumerate(batch.digests):
            run.tasks[index] = task = Task(run, index, [None] * len(digests))
            # Its tasks may wait or fail for the very setting that the program has corrected.
            if batch.settings != self._settings.digest:
                self._stop(task)
            for position, digest in enumerate(digests):
                self._earlier.setdefault(digest, deque()).append((task, position))

    def _take_over(self, call: Call) -> bool:
        """Gives a call the next place that it had in an earlier run, if there is one."""
        places = self._earlier.get(call.digest)
        if not places:
            return False
        task, position = places.popleft()
        task.calls[position], call.task = call, task
        if task in self._ends:
            end, outcomes = self._ends[task]
            self._settle_earlier(call, outcomes[position : position + 1], end)
        elif task.started_at is not None:
            call.begin()
        if not task.run.is_followed:
            task.run.is_followed = True
            self._command.send("follow", key=task.run.key)
        return True

    def _stop_unclaimed(self) -> None:
        """The program has changed, so the new calls must not wait for those that it has dropped."""
        self._has_diverged = True
        for run in self._runs.values():
            for task in run.tasks.values():
                if run.is_earlier and not any(task.calls):
                    self._stop(task)
        self._send_stops()

    def _handle(self, event: Document) -> None:
        if event["type"] == "slots":
            self._slots = event["slots"]
            return
        if (run := self._runs.get(event["key"])) is None:
            return
        match event["type"]:
            case "waiting":
                self._note_reason(run, event["code"], event["message"])
            case "started":
                for task in filter(None, map(run.tasks.get, event["indexes"])):
                    task.started_at = time.monotonic()
                    for call in filter(None, task.calls) if not task.is_stopped else ():
                        call.begin()
            case "results":
                run.tasks[event["index"]].results[event["offset"] :] = event["data"]
            case "ended":
                self._end(run.tasks[event["index"]], event)
            case "refused":
                for task in list(run.tasks.values()):
                    self._forget(task)
                    if task.queue is not None:
                        task.queue.note([0])
                    for call in filter(None, task.calls):
                        self._fail(call, MesetaError(event["code"], event["message"]))

    def _note_reason(self, run: Run, code: str, message: str) -> None:
        self._reasons[run.key] = message
        if code in LASTING_REASONS and code not in self._warned:
            self._warned.add(code)
            self._console.clear()
            log.warning("the pool waits: %s", message)

    def _forget(self, task: Task) -> None:
        run = task.run
        del run.tasks[task.index]
        if task.queue is not None:
            task.queue.tasks.discard(task)
        if not run.tasks:
            del self._runs[run.key]
            self._reasons.pop(run.key, None)
            if not self._settings.is_named:
                self._command.send("release", key=run.key)

    def _end(self, task: Task, end: Document) -> None:
        self._forget(task)
        outcomes = list(outcomes_in(task.results))
        if any(task.calls) and not _lacks_python(end):
            self._console.relay(end["stdout"], end["stderr"])
        if task.run.is_earlier:
            self._ends[task] = end, outcomes
            for position, call in enumerate(task.calls):
                if call is not None:
                    self._settle_earlier(call, outcomes[position : position + 1], end)
            return
        assert task.queue is not None
        calls = [call for call in task.calls if call is not None]
        task.calls, task.results = [], bytearray()
        if outcomes:
            task.queue.note([seconds for _, seconds, _ in outcomes])
        elif end["state"] == "failed" and not end["has_begun"]:
            # The other calls will fail alike, and must not do so one by one.
            task.queue.note([0])
        for call, (has_raised, _, data) in zip(calls, outcomes, strict=False):
            self._settle(call, has_raised, data, end["host"])
        rest = calls[len(outcomes) :]
        failed = _to_blame(rest, end, has_results=bool(outcomes)) if not task.is_stopped else []
        for call in failed:
            self._fail(call, _error_of(end))
        self._repeat(call for call in rest if not call.done())

    def _settle_earlier(
        self, call: Call, outcomes: list[tuple[bool, float, memoryview]], end: Document
    ) -> None:
        """Only a result counts. The cause of a failure may have been removed since."""
        if outcomes and not outcomes[0][0]:
            if self._oldest_at is not None:
                self._console.note_reuse(time.time() - self._oldest_at)
                self._oldest_at = None
            self._settle(call, False, outcomes[0][2], end["host"])
        elif not call.cancelled() and not self._take_over(call):
            self._repeat([call])

    def _repeat(self, calls: Iterable[Call]) -> None:
        for call in reversed(list(calls)):
            call.task = None
            self._queues[call.function.kind].calls.appendleft(call)

    def _settle(self, call: Call, has_raised: bool, data: memoryview, host: str) -> None:
        if not self._finish(call):
            return
        try:
            value = exception_in(data, host) if has_raised else pickle.loads(data)
        except Exception as error:
            error.add_note("The call has returned, but this program cannot load its result.")
            has_raised, value = True, error
        (call.set_exception if has_raised else call.set_result)(value)

    def _fail(self, call: Call, error: BaseException) -> None:
        if self._finish(call):
            call.set_exception(error)

    def _finish(self, call: Call) -> bool:
        """Returns whether it still wants an outcome."""
        self._open.discard(call)
        call.task, call.arguments = None, b""
        is_wanted = call.begin() and not call.done()
        self._done += is_wanted
        return is_wanted

    def _fail_new(self) -> None:
        """Any thread may call it once the pool is broken."""
        while True:
            try:
                call = self._new.popleft()
            except IndexError:
                return
            if call.begin():
                call.set_exception(self._broken_error())

    def _broken_error(self) -> BrokenExecutor:
        error = BrokenExecutor(f"the pool has lost its cluster: {self.broken}")
        error.__cause__ = self.broken
        return error

    def _progress(self) -> str:
        tasks = (task for run in self._runs.values() for task in run.tasks.values())
        running = sum(task.started_at is not None for task in tasks)
        reason = next(filter(None, self._reasons.values()), "waiting")
        state = f"{running} {'task runs' if running == 1 else 'tasks run'}" if running else reason
        return f"{self._done:,} of {self._done + len(self._open):,} calls done; {state}"


def _cancel(calls: Iterable[Call]) -> None:
    for call in calls:
        call.cancel()


def _raise(error: Exception) -> None:
    raise error


def _to_blame(calls: list[Call], end: Document, *, has_results: bool) -> list[Call]:
    """Of the calls that a task has left without an outcome, those that must not run again."""
    match end["state"]:
        case "lost":
            for call in calls:
                call.losses += 1
            return [call for call in calls if call.losses >= LOSSES_MAX]
        case "finished":
            # It was out of time, or else its first call has ended the process.
            return [] if has_results else calls[:1]
        case "failed" if end["has_begun"]:
            return calls[:1]
    return calls


def _lacks_python(end: Document) -> bool:
    """The task's output then says what it has found at each path."""
    return end["exit_code"] == NO_PYTHON and not end["has_begun"]


def _error_of(end: Document) -> MesetaError:
    host, reason = end["host"], end["reason"]
    if end["out_of_memory"]:
        problem = f"the call was killed on {host} for using too much memory ({reason})"
        return MesetaError("OUT_OF_MEMORY", f"{problem}. Give the Pool a larger mem=")
    if _lacks_python(end):
        found = "; ".join(end["stdout"].decode(errors="replace").splitlines())
        problem = f"tasks on {host} find no Python {VERSION}{f' ({found})' if found else ''}"
        advice = (
            "Install it there, or give the Pool a python= that has this version, an image=, "
            "or a place= without that host"
        )
        return MesetaError("NO_PYTHON", f"{problem}. {advice}")
    match end["state"]:
        case "stopped":
            return MesetaError("TASK_FAILED", f"the call's task was stopped: {reason}")
        case "lost":
            return MesetaError("TASK_FAILED", f"the call's result cannot be read: {reason}")
        case "finished":
            reason = "the call has ended its process"
    return MesetaError("TASK_FAILED", f"the call's task failed on {host}: {reason}")
