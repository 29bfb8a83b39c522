"""Pickles the calls of a pool, gives them digests, and reads their outcomes."""

import hashlib
import io
import itertools
import linecache
import marshal
import pickle
import re
import threading
import types
from typing import Any

import cloudpickle

from ._messages import MesetaError
from ._pool_worker import SCALARS, Raised, class_names, classes, make_class, name_class

# A frame for which the agent had no source.
BARE_FRAME = re.compile(r'^([ |]*)File "(.+)", line (\d+), in .+\n(?!\1  )', re.MULTILINE)

_naming = threading.Lock()


class RemoteTraceback(Exception):  # noqa: N818
    """The `__cause__` of an exception that a call has raised."""


def dumps(value: Any) -> bytes:
    file = io.BytesIO()
    _Pickler(file).dump(value)
    return file.getvalue()


def dumps_arguments(arguments: tuple[Any, ...], keywords: dict[str, Any]) -> bytes:
    is_plain = not keywords and SCALARS.issuperset(map(type, arguments))
    return (pickle.dumps if is_plain else dumps)((arguments, keywords))


def digest_of(value: Any) -> bytes:
    """Unlike its pickle, this is the same in each process."""
    file = io.BytesIO()
    _Describer(file).dump(value)
    return hashlib.sha256(file.getbuffer()).digest()[:16]


def exception_in(data: memoryview, host: str) -> BaseException:
    raised: Raised = pickle.loads(data)
    error: BaseException = MesetaError("TASK_FAILED", f"the call raised {raised.summary}")
    for form in raised.pickles:
        try:
            error = pickle.loads(form)
            break
        except Exception as problem:
            error.add_note(f"This program cannot load the exception: {problem!r}")
    if isinstance(error, ModuleNotFoundError):
        error.add_note(
            f"Install it on {host}, or give the Pool another python= or an image=. "
            "For a file of your own, give send=."
        )
    text = BARE_FRAME.sub(_with_source, raised.traceback).rstrip()
    # This also works for a frozen dataclass.
    BaseException.__setattr__(error, "__cause__", RemoteTraceback(f"on {host}\n{text}"))
    return error


def _with_source(frame: re.Match[str]) -> str:
    line = linecache.getline(frame[2], int(frame[3])).strip()
    return f"{frame[0]}{frame[1]}  {line}\n" if line else frame[0]


def _is_by_value(reduced: Any) -> bool:
    """cloudpickle makes an empty function or class first, and then fills it."""
    return isinstance(reduced, tuple) and len(reduced) == 6


def _name_of(cls: type) -> str:
    with _naming:
        if id(cls) not in class_names:
            names = (f"{cls.__module__}.{cls.__qualname__} {each}" for each in itertools.count())
            name_class(next(name for name in names if name not in classes), cls)
        return class_names[id(cls)]


class _Pickler(cloudpickle.Pickler):  # type: ignore[misc]
    def reducer_override(self, value: Any) -> Any:
        if type(value) is types.LazyImportType:
            return next, (iter([value.resolve()]),)
        if type(value) is types.CodeType:
            # cloudpickle would drop the name of its file, which a traceback needs.
            return marshal.loads, (marshal.dumps(value),)
        reduced = super().reducer_override(value)
        if isinstance(value, type) and _is_by_value(reduced):
            return make_class, (_name_of(value), *reduced[:2]), *reduced[2:]
        return reduced


class _Describer(_Pickler):
    """Nobody loads its output. It has no paths, line numbers, random ids or order of sets."""

    def __init__(self, file: io.BytesIO, sets: tuple[int, ...] = ()) -> None:
        super().__init__(file)
        self._sets = sets
        """Those that contain the value, which may refer to them."""

    def persistent_id(self, value: Any) -> Any:
        if type(value) is str:
            # Whether equal texts are one object depends on where they came from.
            return value.encode(errors="surrogatepass")
        if type(value) not in (set, frozenset):
            return None
        if id(value) in self._sets:
            return self._sets.index(id(value))
        return sorted(map(self._describe_member, value, itertools.repeat(id(value))))

    def _describe_member(self, member: Any, owner: int) -> bytes:
        file = io.BytesIO()
        _Describer(file, (*self._sets, owner)).dump(member)
        return file.getvalue()

    def reducer_override(self, value: Any) -> Any:
        if type(value) is types.CodeType:
            counts = (value.co_argcount, value.co_posonlyargcount, value.co_kwonlyargcount)
            names = (value.co_names, value.co_varnames, value.co_freevars)
            body = (value.co_code, value.co_consts, value.co_exceptiontable, value.co_flags)
            return tuple, (counts, names, body)
        reduced = super().reducer_override(value)
        if not _is_by_value(reduced):
            return reduced
        if isinstance(value, types.FunctionType):
            return tuple, (value.__code__,), *reduced[2:]
        if isinstance(value, type):
            members = {
                name: each for name, each in reduced[2][0].items() if name != "__firstlineno__"
            }
            return tuple, (_name_of(value), value.__bases__), members, *reduced[3:]
        return reduced
