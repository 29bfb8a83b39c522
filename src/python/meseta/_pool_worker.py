"""The program of a pool's tasks, and the formats of its input and its results.

It runs on agents, where it has only the standard library and the cloudpickle that was sent with it.
It writes each outcome at once, so the first call without one is the call that a crash has hit.
"""

import contextlib
import io
import os
import pickle
import struct
import sys
import threading
import time
import zlib
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import cloudpickle

# The command has these names too (src/submit/pool/messages.ts).
PROGRAM, CALLS, RESULTS = "meseta-pool.pyz", "meseta-calls", "meseta-results"
# Whether the call raised, its seconds, and the length of the pickle that follows.
HEADER = struct.Struct("<?dQ")
SCALARS = frozenset({type(None), bool, int, float, str, bytes})
# Results arrive when their task ends, so what its calls have left running gets only this long.
EXIT_SECONDS = 2


class Batch(NamedTuple):
    """The input of one run."""

    functions: list[bytes]
    groups: list[list[tuple[int, bytes]]]
    """For each task, the number of the function and the arguments of each call."""
    seconds_max: float
    """After this time, a task leaves its other calls to the pool."""
    digests: list[list[bytes]]
    """Like `groups`. By these, a named pool knows the calls again."""
    settings: bytes
    """A digest of the pool's fields."""

    def encode(self) -> bytes:
        return zlib.compress(pickle.dumps(tuple(self)), 1)

    @classmethod
    def decode(cls, data: bytes) -> Batch:
        return cls(*pickle.loads(zlib.decompress(data)))


class Raised(NamedTuple):
    traceback: str
    summary: str
    pickles: list[bytes]
    """Forms of the exception, the most faithful first."""


def outcomes_in(results: bytes | bytearray) -> Iterator[tuple[bool, float, memoryview]]:
    """Leaves out one that a kill has cut short."""
    view, offset = memoryview(results), 0
    while (start := offset + HEADER.size) <= len(view):
        has_raised, seconds, length = HEADER.unpack_from(view, offset)
        if (offset := start + length) <= len(view):
            yield has_raised, seconds, view[start:offset]


# The classes that travel by value. They return by name, because cloudpickle would overwrite the
# caller's class with the copy, and would not know it in a program that has started again.
classes: dict[str, type] = {}
class_names: dict[int, str] = {}


def name_class(name: str, cls: type) -> type:
    classes[name], class_names[id(cls)] = cls, name
    return cls


def make_class(name: str, make: Callable[..., type], arguments: tuple[Any, ...]) -> type:
    return name_class(name, make(*arguments))


def class_named(name: str) -> type:
    return classes[name]


def make_exception(
    cls: type[BaseException], arguments: tuple[Any, ...], attributes: dict[str, Any]
) -> BaseException:
    """Bypasses `__init__`, whose parameters often differ from `args`."""
    if issubclass(cls, BaseExceptionGroup):
        error: BaseException = BaseExceptionGroup.__new__(cls, *arguments)
    else:
        error = cls.__new__(cls)
    built_in = next(each for each in cls.__mro__ if each.__module__ == "builtins")
    built_in.__init__(error, *arguments)  # type: ignore[misc]
    vars(error).update(attributes)
    return error


class _Pickler(cloudpickle.Pickler):  # type: ignore[misc]
    def reducer_override(self, value: Any) -> Any:
        if name := class_names.get(id(value)):
            return class_named, (name,)
        return super().reducer_override(value)


def _dumps(value: Any) -> bytes:
    if type(value) in SCALARS:
        return pickle.dumps(value)
    file = io.BytesIO()
    _Pickler(file).dump(value)
    return file.getvalue()


class _Parts:
    """An exception, with a text in place of each value that cannot be pickled."""

    def __init__(self, error: BaseException) -> None:
        self._error = error

    def __reduce__(self) -> tuple[Any, ...]:
        error = self._error
        attributes = {name: _portable(value) for name, value in vars(error).items()}
        if isinstance(error, BaseExceptionGroup):
            members = [each if _survives(each) else _Parts(each) for each in error.exceptions]
            return make_exception, (type(error), (error.message, members), attributes)
        return make_exception, (type(error), tuple(map(_portable, error.args)), attributes)


def _survives(error: BaseException) -> bool:
    """Whether its own pickle gives it back. The text of a group says nothing about its members."""
    if isinstance(error, BaseExceptionGroup):
        return False
    try:
        return str(pickle.loads(_dumps(error))) == str(error)
    except Exception:
        return False


def _portable(value: Any) -> Any:
    try:
        pickle.loads(_dumps(value))
    except Exception:
        return repr(value)
    return value


def _describe(error: BaseException) -> bytes:
    import traceback

    pickles = [_dumps(error)] if _survives(error) else []
    with contextlib.suppress(Exception):
        pickles.append(_dumps(_Parts(error)))
    frames = error.__traceback__ and error.__traceback__.tb_next
    text = "".join(traceback.format_exception(type(error), error, frames))
    summary = "".join(traceback.format_exception_only(error)).strip()
    return pickle.dumps(Raised(text, summary, pickles))


def _exit_now() -> None:
    try:
        note = "the pool ends a thread, a process or an exit handler that a call has left running"
        os.write(2, f"[{note}]\n".encode())
    finally:
        os._exit(0)


def _limit_exit() -> None:
    """Python waits for threads and for the children of `multiprocessing` before it exits."""
    timer = threading.Timer(EXIT_SECONDS, _exit_now)
    timer.daemon = True
    # A call may have used up the threads, or closed the stream.
    with contextlib.suppress(Exception):
        timer.start()
        sys.stdout.flush()


def main() -> None:
    # `pathlib` would add to the start of every task.
    sandbox = os.path.dirname(os.path.abspath(sys.argv[0]))  # noqa: PTH100, PTH120
    sys.path.insert(1, sandbox)
    sys.stdout.reconfigure(line_buffering=True)  # type: ignore[union-attr]
    with open(f"{sandbox}/{CALLS}", "rb") as file:  # noqa: PTH123
        batch = Batch.decode(file.read())
    functions: dict[int, Callable[..., Any]] = {}
    deadline, process = time.monotonic() + batch.seconds_max, os.getpid()
    with open(f"{sandbox}/{RESULTS}", "wb") as results:  # noqa: PTH123
        for number, pickled in batch.groups[int(os.environ["MESETA_INDEX"])]:
            began = time.monotonic()
            try:
                if number not in functions:
                    functions[number] = pickle.loads(batch.functions[number])
                    # Imports do not say how long a call takes.
                    began = time.monotonic()
                arguments, keywords = pickle.loads(pickled)
                has_raised, data = False, _dumps(functions[number](*arguments, **keywords))
            except BaseException as error:
                if os.getpid() != process:
                    raise
                has_raised, data = True, _describe(error)
            # A child that the function has forked must neither answer nor run the other calls.
            if os.getpid() != process:
                return
            ended = time.monotonic()
            results.write(HEADER.pack(has_raised, ended - began, len(data)))
            results.write(data)
            results.flush()
            if ended > deadline:
                break
    _limit_exit()
