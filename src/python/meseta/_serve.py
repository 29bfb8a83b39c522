"""What the author of an executor calls: it joins the author's functions, a session and a broker."""

import asyncio
import contextlib
import io
import math
import os
import re
import signal
import sys
import threading
import time
import traceback
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

from nats.aio.msg import Msg

from ._agent_link import AgentLink
from ._calls import WAKE_SIGNAL, Call
from ._client import Client
from ._connection import Connection
from ._executor_session import PATIENCE_SECONDS, ExecutorSession, Limits, Run
from ._login import Login
from ._messages import Document, MesetaError, decode, log
from ._values import decode_value, encode_value

TICK_SECONDS = 0.2
# Less than the minute after which the agent gives up, so that the cause is in the output.
FIRST_LOGIN_SECONDS = 45
# How long the program has to exit, since it may wait for threads of its own.
EXIT_SECONDS = 3
# By then, the agent has left a heartbeat unanswered.
MOVE_SECONDS = PATIENCE_SECONDS + 3
UNIT_SECONDS = {"ms": 0.001, "secs": 1, "mins": 60}

type SendMessage = Callable[[bytes | str], None]
"""Sends bytes, or a text in UTF-8, to the scheduler, at most once. Any thread may call it.

Raises ValueError for more than half of the broker's limit.
"""


@dataclass(frozen=True, slots=True)
class ExecutorTask:
    """A task, as the function of its executor gets it."""

    id: str
    input: Any
    """The `input` that the scheduler has given it."""
    send: SendMessage
    document: Document
    """All fields of the TaskInfo."""


def serve_tasks(
    run: Callable[[ExecutorTask], Any],
    *,
    setup: Callable[[], Any] | None = None,
    on_message: Callable[[bytes, SendMessage], Any] | None = None,
    idle_seconds: float = 60,
) -> None:
    """Makes this program an executor: calls `run` for each task, and exits when it is shut down.

    The function's value is the task's result, and its exception fails the task. `setup` runs once
    before the first task, for as long as it needs. `on_message` gets each message of the scheduler.
    Each may be a `def` or an `async def`. The executor stays for `idle_seconds` without a task.
    """
    if not callable(run):
        raise TypeError(f"expected a function, not {run!r}")
    if not isinstance(idle_seconds, int | float) or not 0 <= idle_seconds <= math.inf:
        raise ValueError(f"idle_seconds must be a number from 0 up, not {idle_seconds!r}")
    # A child of multiprocessing runs the program again under this name, to get its functions.
    if getattr(sys.modules.get("__mp_main__"), "__name__", None) == "__mp_main__":
        return
    if not os.environ.get("MESETA_EXECUTOR_CALL"):
        raise RuntimeError(
            "only an agent can start an executor: name it in a task of your framework"
        )
    # The output is a file, so Python would keep it back until the executor exits.
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)

    async def main() -> int:
        return await _Server(run, setup, on_message, idle_seconds).serve()

    try:
        raise SystemExit(asyncio.run(main()))
    finally:
        last_resort = threading.Timer(EXIT_SECONDS, os.kill, (os.getpid(), signal.SIGKILL))
        last_resort.daemon = True
        last_resort.start()


class _Server:
    """The session's runner. Functions report from their threads, all else is in the event loop."""

    def __init__(
        self,
        run: Callable[[ExecutorTask], Any],
        setup: Callable[[], Any] | None,
        on_message: Callable[[bytes, SendMessage], Any] | None,
        idle_seconds: float,
    ) -> None:
        self._run, self._setup, self._on_message = run, setup, on_message
        env = os.environ
        # A child that runs this program again must not take the same tasks.
        self._call_subject = env.pop("MESETA_EXECUTOR_CALL")
        self._event_subject = env["MESETA_EXECUTOR_EVENT"]
        self._connection = Connection(Login(None, None), "executor", self._on_open)
        self._link = AgentLink(env["MESOS_FRAMEWORK_ID"], env["MESOS_EXECUTOR_ID"], self._publish)
        limits = Limits(
            idle_seconds=idle_seconds,
            shutdown_seconds=_seconds_in("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", 10),
            recovery_seconds=_seconds_in("MESOS_RECOVERY_TIMEOUT", 900),
            max_payload=lambda: self._connection.max_payload,
        )
        self._session = ExecutorSession(self._link, self, limits)
        self._loop = asyncio.get_running_loop()
        self._exited: asyncio.Future[int] = self._loop.create_future()
        self._calls: dict[Run, Call] = {}
        self._killed: set[Call] = set()
        self._messages: deque[bytes] = deque()
        """The first is being handled, once the setup is done."""
        self._has_begun = False
        self._is_ready = False

    async def serve(self) -> int:
        if threading.current_thread() is threading.main_thread():
            signal.signal(WAKE_SIGNAL, lambda *_: None)
            self._loop.add_signal_handler(signal.SIGTERM, self._session.stop, 0)
        await self._connect()
        try:
            async with asyncio.TaskGroup() as group:
                connected = self._connection.stay_connected(self._on_change)
                running = [group.create_task(connected), group.create_task(self._tick())]
                code = await self._exited
                await self._connection.flush()
                for task in running:
                    task.cancel()
            return code
        finally:
            await self._connection.close()

    def begin(self) -> None:
        if self._has_begun:
            return
        self._has_begun = True
        if self._setup is None:
            self._on_set_up(None, None)
        else:
            Call(self._setup, (), on_end=partial(self._report, self._on_set_up)).start()

    def launch(self, run: Run) -> None:
        task = ExecutorTask(run.task_id, decode_value(run.task), self._send, run.task)
        self._calls[run] = Call(
            self._run,
            (task,),
            on_start=partial(self._report, self._session.on_started, run),
            on_end=lambda value, error: self._report(self._on_end, run, _outcome(value, error)),
        )
        if self._is_ready:
            self._start(run)

    def call_off(self, run: Run) -> bool:
        if is_called_off := self._calls[run].call_off():
            del self._calls[run]
        return is_called_off

    def kill(self, run: Run) -> None:
        self._killed.add(self._calls[run])
        self._calls[run].kill()

    def deliver(self, data: bytes) -> None:
        if self._on_message is not None:
            self._messages.append(data)
            if self._is_ready and len(self._messages) == 1:
                self._handle_message()

    def exit(self, code: int) -> None:
        if not self._exited.done():
            self._exited.set_result(code)

    async def _connect(self) -> None:
        give_up_at = time.monotonic() + FIRST_LOGIN_SECONDS
        while True:
            try:
                return await self._connection.connect()
            except MesetaError as error:
                if time.monotonic() > give_up_at:
                    raise
                log.warning("%s; trying again", error.message)
                await asyncio.sleep(1)

    async def _on_open(self, client: Client) -> None:
        await client.subscribe(self._event_subject, cb=self._on_event)

    def _on_change(self, is_connected: bool) -> None:
        if is_connected:
            self._link.subscribe()

    async def _on_event(self, message: Msg) -> None:
        # The broker's notice that nobody has heard a heartbeat is empty.
        if message.data:
            self._session.on_event(decode(message.data))

    async def _tick(self) -> None:
        moved_at = time.monotonic()
        while True:
            await asyncio.sleep(TICK_SECONDS)
            self._session.tick()
            # Its broker may be cut off from the agent's. The next login tries another one first.
            if min(self._link.silence, time.monotonic() - moved_at) > MOVE_SECONDS:
                moved_at = time.monotonic()
                self._connection.interrupt()
            # A signal is lost if it comes just before the system call.
            for call in self._killed:
                call.wake()

    def _publish(self, call: bytes, wants_answer: bool) -> None:
        if len(call) > self._connection.max_payload:
            log.warning("dropped a call of %d bytes, which is too large for the broker", len(call))
        else:
            reply = self._event_subject if wants_answer else ""
            self._connection.publish(self._call_subject, call, reply)

    def _report(self, handler: Callable[..., None], *arguments: Any) -> None:
        # An abandoned function may outlive the event loop.
        with contextlib.suppress(RuntimeError):
            self._loop.call_soon_threadsafe(handler, *arguments)

    def _send(self, data: bytes | str) -> None:
        if not isinstance(data, bytes | bytearray | memoryview | str):
            raise TypeError(f"a message must be bytes or a text, not {data!r}")
        message = data.encode() if isinstance(data, str) else bytes(data)
        if excess := self._session.excess(message):
            raise ValueError(f"the message has {excess}")
        self._report(self._link.message, message)

    def _on_set_up(self, _: Any, error: BaseException | None) -> None:
        if error is not None:
            self._session.on_failed(f"the setup has failed: {_describe(error)}")
            return
        self._is_ready = True
        for run in list(self._calls):
            self._start(run)
        self._handle_message()

    def _start(self, run: Run) -> None:
        try:
            self._calls[run].start()
        except RuntimeError as error:
            self._on_end(run, _outcome(None, error))

    def _on_end(self, run: Run, outcome: Document) -> None:
        # The scheduler may read the output as soon as it has the status.
        with contextlib.suppress(OSError, ValueError):
            sys.stdout.flush()
        self._killed.discard(self._calls.pop(run))
        self._session.on_ended(run, outcome)

    def _handle_message(self) -> None:
        if self._messages and self._on_message is not None:
            on_end = partial(self._report, self._on_handled)
            Call(self._on_message, (self._messages[0], self._send), on_end=on_end).start()

    def _on_handled(self, _: Any, error: BaseException | None) -> None:
        if error is not None:
            log.error("on_message has failed", exc_info=error)
        self._messages.popleft()
        self._handle_message()


def _outcome(value: Any, error: BaseException | None) -> Document:
    if error is not None:
        return {"state": "TASK_FAILED", "message": _describe(error)}
    try:
        return {"state": "TASK_FINISHED", **encode_value(value)}
    except Exception as cause:
        return {"state": "TASK_FAILED", "message": f"the result cannot be encoded: {cause}"}


def _describe(error: BaseException) -> str:
    """The exception comes first, because lists show only the start of a message."""
    summary = traceback.format_exception_only(error)[-1].strip()
    frames = error.__traceback__ and error.__traceback__.tb_next
    return f"{summary}\n{''.join(traceback.format_exception(type(error), error, frames))}".strip()


def _seconds_in(variable: str, default: float) -> float:
    """Reads Mesos' format, as far as agents write it."""
    found = re.fullmatch(r"([\d.]+)(ms|secs|mins)", os.environ.get(variable, ""))
    return float(found[1]) * UNIT_SECONDS[found[2]] if found else default
