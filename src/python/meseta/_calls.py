"""Calls an author's functions away from the session's thread, and interrupts them.

A plain function gets a thread. All coroutines share one event loop, which has a thread too. The
threads are daemons, so that a function cannot keep the process alive.
"""

import asyncio
import ctypes
import functools
import inspect
import queue
import signal
import threading
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

# Its default is to be ignored, and hardly any program uses it.
WAKE_SIGNAL = signal.SIGURG


class TaskKilled(BaseException):
    """Raised in a plain function whose task is killed. `except Exception` lets it pass."""


class Call:
    """One call of a function. It tells `on_end` the value or else the exception, in its thread."""

    def __init__(
        self,
        function: Callable[..., Any],
        arguments: tuple[Any, ...],
        *,
        on_start: Callable[[], None] = lambda: None,
        on_end: Callable[[Any, BaseException | None], None],
    ) -> None:
        self._function = function
        self._arguments = arguments
        self._on_start = on_start
        self._on_end = on_end
        self._claim = threading.Lock()
        """Taken by its start, or by calling it off."""
        self._lock = threading.Lock()
        self._thread: int | None = None
        """Set, under the lock, only while an exception may be raised there."""
        self._is_killed = False
        self._task: asyncio.Task[None] | None = None

    def start(self) -> None:
        function = self._function
        if any(map(inspect.iscoroutinefunction, (function, type(function).__call__))):
            _shared_loop().call_soon_threadsafe(self._create_task, self._await())
        else:
            _threads.run(self._call)

    def call_off(self) -> bool:
        """Returns whether the function will never start."""
        return self._claim.acquire(blocking=False)

    def kill(self) -> None:
        """Cancels a coroutine, and raises TaskKilled in a plain function. Call it once."""
        with self._lock:
            self._is_killed = True
            if self._task is not None:
                self._task.get_loop().call_soon_threadsafe(self._task.cancel)
            elif self._thread is not None:
                _raise_in(self._thread, TaskKilled)
        self.wake()

    def wake(self) -> None:
        """Interrupts a system call, such as a sleep or a read, so that the exception is raised."""
        if self._lock.acquire(blocking=False):
            if self._thread is not None:
                signal.pthread_kill(self._thread, WAKE_SIGNAL)
            self._lock.release()

    def _create_task(self, coroutine: Coroutine[Any, Any, None]) -> None:
        with self._lock:
            self._task = asyncio.create_task(coroutine)
            # After its first step, so that it reports its end.
            if self._is_killed:
                self._task.get_loop().call_soon(self._task.cancel)
        _tasks.add(self._task)
        self._task.add_done_callback(_tasks.discard)

    async def _await(self) -> None:
        if not self._claim.acquire(blocking=False):
            return
        self._on_start()
        await self._finish(lambda: self._function(*self._arguments))

    async def _finish(self, begin: Callable[[], Awaitable[Any]]) -> None:
        try:
            value = await begin()
        except BaseException as error:
            self._on_end(None, error)
        else:
            self._on_end(value, None)

    def _call(self) -> None:
        if not self._claim.acquire(blocking=False):
            return
        self._on_start()
        try:
            try:
                with self._lock:
                    if self._is_killed:
                        raise TaskKilled
                    self._thread = threading.get_ident()
                value = self._function(*self._arguments)
            finally:
                with self._lock:
                    self._thread = None
                # An exception that has come too late must not reach the thread's next call.
                if self._is_killed:
                    _raise_in(threading.get_ident(), None)
        except BaseException as error:
            self._thread = None
            self._on_end(None, error)
        else:
            # Such as that of a lambda around an async def.
            if inspect.iscoroutine(value):
                _shared_loop().call_soon_threadsafe(self._create_task, self._finish(lambda: value))
            else:
                self._on_end(value, None)


def _raise_in(thread: int, kind: type[BaseException] | None) -> None:
    """None withdraws an exception that has not been raised yet."""
    exception = ctypes.py_object() if kind is None else ctypes.py_object(kind)
    ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), exception)


class _Threads:
    """As many as run at once. The standard pool would wait for its threads at the exit."""

    def __init__(self) -> None:
        self._work: queue.SimpleQueue[Callable[[], None]] = queue.SimpleQueue()
        self._idle: queue.SimpleQueue[None] = queue.SimpleQueue()

    def run(self, work: Callable[[], None]) -> None:
        """Raises RuntimeError if the process may have no more threads."""
        try:
            self._idle.get_nowait()
        except queue.Empty:
            threading.Thread(target=self._serve, daemon=True).start()
        self._work.put(work)

    def _serve(self) -> None:
        while True:
            self._work.get()()
            self._idle.put(None)


_threads = _Threads()
_tasks: set[asyncio.Task[None]] = set()
"""An event loop holds its tasks only weakly."""


@functools.cache
def _shared_loop() -> asyncio.AbstractEventLoop:
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()
    return loop
