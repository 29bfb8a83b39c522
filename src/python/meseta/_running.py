"""Runs a coroutine for a caller that is not asynchronous, and cancels it on a signal."""

import asyncio
import contextlib
import contextvars
import signal
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

type Serve = Callable[[], Coroutine[Any, Any, None]]


def run(serve: Serve) -> None:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        is_in_loop = False
    else:
        is_in_loop = True
    # Outside the handler, or each exception would name that error as its context.
    (_run_in_thread if is_in_loop else _run_here)(serve)


def _run_here(serve: Serve) -> None:
    received = []

    async def main() -> None:
        serving = asyncio.create_task(serve())

        def stop(number: int) -> None:
            received.append(number)
            serving.cancel()

        if threading.current_thread() is threading.main_thread():
            for number in (signal.SIGINT, signal.SIGTERM):
                asyncio.get_running_loop().add_signal_handler(number, stop, number)
        await serving

    try:
        asyncio.run(main())
    except asyncio.CancelledError:
        if not received:
            raise
        raise SystemExit(128 + received[0]) from None


def _run_in_thread(serve: Serve) -> None:
    """A notebook has an event loop already, and a thread can run only one."""
    started: Future[asyncio.Task[None]] = Future()

    async def main() -> None:
        serving = asyncio.create_task(serve())
        started.set_result(serving)
        await serving

    with ThreadPoolExecutor(1, "meseta") as pool:
        # A notebook finds the cell for printed text by the context.
        ended = pool.submit(contextvars.copy_context().run, asyncio.run, main())
        try:
            ended.result()
        except BaseException:
            serving = started.result()
            # The loop is closed if the exception is the coroutine's own.
            with contextlib.suppress(RuntimeError):
                serving.get_loop().call_soon_threadsafe(serving.cancel)
            raise
