"""`Pool`: a `concurrent.futures.Executor` whose calls run as the tasks of job arrays."""

import atexit
import concurrent.futures
import contextlib
import functools
import hashlib
import itertools
import math
import os
import sys
import threading
import time
import weakref
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import BrokenExecutor, Future
from types import TracebackType
from typing import Any, override

from ._pool_calls import Call, Function, Item, Submitted
from ._pool_command import PROTOCOL, Command
from ._pool_console import Console

# These need cloudpickle, which a framework or an executor does not have to load.
lazy from ._pool_dispatcher import Dispatcher, Settings
lazy from ._pool_pickling import digest_of, dumps, dumps_arguments
lazy from ._pool_program import VERSION, Program, command_for, digest_of_files

type FilePath = str | os.PathLike[str]

# The pool decides what its tasks run, and how many there are.
OWN_FIELDS = {"command", "args", "module", "count", "each", "together", "parallelism"}
# Other fields say where and how long a call runs, but not what it returns.
FIELDS_OF_RESULT = ("image", "env", "secrets", "files", "fetch", "inputs", "volumes", "workdir")

_dispatchers: weakref.WeakSet[Dispatcher] = weakref.WeakSet()


class Pool(concurrent.futures.Executor):
    """Runs functions on the cluster that the command `meseta` uses.

        with meseta.Pool(cpus=1, mem=512) as pool:
            stems = list(pool.map(analyse, texts))

    `cpus` and `mem`, in MB, are for each task. Any other field of a job is a keyword too, such as
    `gpus`, `image` or `env`. Raises MesetaError if a field is wrong or the cluster cannot be used.
    """

    def __init__(
        self,
        max_workers: int | None = None,
        *,
        cpus: float = 1,
        mem: float | str = 512,
        name: str | None = None,
        send: FilePath | Sequence[FilePath] = (),
        python: FilePath | None = None,
        role: str | None = None,
        progress: bool | None = None,
        **fields: Any,
    ) -> None:
        if max_workers is not None and (type(max_workers) is not int or max_workers < 1):
            raise ValueError(f"max_workers must be a whole number above 0, not {max_workers!r}")
        if own := sorted(OWN_FIELDS & fields.keys()):
            advice = "To limit the calls that run at a time, give max_workers"
            raise TypeError(f"a pool sets {own[0]} itself. {advice}")
        if timed := sorted({"schedule", "after"} & fields.keys()):
            raise TypeError(f"a pool runs its calls now: leave out {timed[0]}")
        paths = [os.fspath(each) for each in ([send] if _is_path(send) else send)]  # type: ignore[union-attr, arg-type]
        python = None if python is None else os.fspath(python)
        given = {"cpus": cpus, "mem": mem, **fields}
        # `class` is a keyword of Python.
        given = {key.removesuffix("_"): each for key, each in given.items() if each is not None}
        self._is_named = name is not None
        self._functions: weakref.WeakValueDictionary[bytes, Function] = (
            weakref.WeakValueDictionary()
        )
        self._lock = threading.Lock()
        self._is_shut_down = False
        self._process = os.getpid()
        command = Command(role)
        try:
            # The command starts meanwhile.
            self._program = Program()
            self._program.archive()
            document = {**given, "command": command_for(python)}
            command.send("open", protocol=PROTOCOL, name=name, fields=document, send=paths)
            opened = command.receive()
            of_result = [given.get(each) for each in FIELDS_OF_RESULT]
            files = digest_of_files(paths) if self._is_named else b""
            self._context = digest_of((VERSION, python, of_result, files))
            digest = digest_of((sorted(given.items()), python))
            has_time_limit = "task_time_limit" in given
            settings = Settings(self._is_named, max_workers or math.inf, has_time_limit, digest)
            console = Console(progress)
            self._dispatcher = Dispatcher(command, opened, self._program, console, settings)
        except BaseException:
            command.close()
            raise
        _dispatchers.add(self._dispatcher)
        weakref.finalize(self, self._dispatcher.close, keeps_runs=True).atexit = False

    @override
    def submit[**P, T](self, fn: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]:
        """Pickles the function and its arguments now. If that fails, the future has the error."""
        future = Submitted()
        self._add(future, fn, args, kwargs)
        return future

    @override
    def map[T](
        self,
        fn: Callable[..., T],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        buffersize: int | None = None,
    ) -> Iterator[T]:
        """The pool groups short calls by itself. A `chunksize` makes so many items one call."""
        if chunksize < 1:
            raise ValueError("chunksize must be >= 1.")
        if buffersize is not None and not isinstance(buffersize, int):
            raise TypeError("buffersize must be an integer or None")
        if buffersize is not None and buffersize < 1:
            raise ValueError("buffersize must be None or > 0")
        self._check_open()
        deadline = None if timeout is None else time.monotonic() + timeout
        function: Callable[..., Any] | Function = fn
        inputs: Iterator[tuple[Any, ...]] = zip(*iterables, strict=False)
        if chunksize > 1:
            function, inputs = _for_chunks(fn), itertools.batched(inputs, chunksize, strict=False)
        # Otherwise each call gets the error.
        with contextlib.suppress(Exception):
            function = self._prepare(function, (_kind_of(fn), chunksize))
        news = threading.Event()
        later = (self._add(Item(news), function, arguments, {}) for arguments in inputs)
        items = deque(itertools.islice(later, buffersize))
        return _results(self._dispatcher, items, later, deadline, is_chunked=chunksize > 1)

    @override
    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """A named pool then forgets its results. Ctrl-C during the wait stops the runs."""
        with self._lock:
            self._is_shut_down = True
        self._dispatcher.close(cancels=cancel_futures)
        if wait:
            _join(self._dispatcher)

    @override
    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        with self._lock:
            self._is_shut_down = True
        _end(self._dispatcher, error)

    def _check_open(self) -> None:
        if self._dispatcher.broken is not None:
            raise BrokenExecutor(f"the pool has lost its cluster: {self._dispatcher.broken}")
        if self._is_shut_down or self._dispatcher.has_ended:
            raise RuntimeError("cannot schedule new futures after shutdown")
        if os.getpid() != self._process:
            raise RuntimeError("a forked process needs a pool of its own")

    def _add[C: Call](
        self,
        call: C,
        function: Callable[..., Any] | Function,
        arguments: tuple[Any, ...],
        keywords: dict[str, Any],
    ) -> C:
        try:
            call.function = self._prepare(function)
            call.arguments = dumps_arguments(arguments, keywords)
            if self._is_named:
                both = call.function.digest + digest_of((arguments, keywords))
                call.digest = hashlib.sha256(both).digest()[:16]
        except Exception as error:
            self._check_open()
            call.set_exception(error)
            return call
        with self._lock:
            self._check_open()
            self._dispatcher.add(call)
        return call

    def _prepare(self, function: Callable[..., Any] | Function, kind: object = None) -> Function:
        if isinstance(function, Function):
            return function
        pickled = dumps(function)
        if (known := self._functions.get(pickled)) is not None:
            return known
        modules = self._program.archive().digest
        digest = digest_of((self._context, modules, function)) if self._is_named else b""
        prepared = Function(pickled, digest, kind or (_kind_of(function), 1))
        self._functions[pickled] = prepared
        return prepared


def _is_path(value: object) -> bool:
    return isinstance(value, str | os.PathLike)


def _kind_of(function: Callable[..., Any]) -> object:
    while isinstance(function, functools.partial):
        function = function.func
    code = getattr(function, "__code__", None)
    return getattr(function, "__qualname__", type(function).__qualname__), code


def _for_chunks[T](function: Callable[..., T]) -> Callable[..., list[T]]:
    """A closure travels by value, so the tasks do not need this module."""
    return lambda *chunk: [function(*arguments) for arguments in chunk]


def _results(
    dispatcher: Dispatcher,
    items: deque[Item],
    later: Iterator[Item],
    deadline: float | None,
    *,
    is_chunked: bool,
) -> Iterator[Any]:
    try:
        while items:
            if (item := next(later, None)) is not None:
                items.append(item)
            value = items[0].result(deadline)
            items.popleft()
            yield from value if is_chunked else (value,)
    finally:
        dispatcher.cancel(items)


def _end(dispatcher: Dispatcher, error: BaseException | None) -> None:
    """After an error, a named pool keeps its results for the program's next start."""
    if isinstance(error, KeyboardInterrupt):
        dispatcher.abort()
    else:
        is_success = error is None or (isinstance(error, SystemExit) and not error.code)
        dispatcher.close(keeps_runs=not is_success)
    _join(dispatcher)


def _join(dispatcher: Dispatcher) -> None:
    try:
        dispatcher.join()
    except KeyboardInterrupt:
        dispatcher.abort()
        dispatcher.join()
        raise


@atexit.register
def _end_all() -> None:
    """As with the standard executors, a program does not exit before its calls have ended."""
    error = None if hasattr(sys, "ps1") else getattr(sys, "last_exc", None)
    for dispatcher in list(_dispatchers):
        _end(dispatcher, error)


os.register_at_fork(after_in_child=_dispatchers.clear)
