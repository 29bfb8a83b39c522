"""What a pool's tasks run: an archive with the worker, cloudpickle and the caller's modules."""

import hashlib
import importlib.util
import inspect
import io
import marshal
import os
import shlex
import sys
import threading
import zipfile
from collections.abc import Iterable, Iterator
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

import cloudpickle

from . import _pool_worker

VERSION = f"{sys.version_info.major}.{sys.version_info.minor}"
# The command does not let a task with this exit code wait for a retry.
NO_PYTHON = 127
MAIN = b"from meseta._pool_worker import main\nif __name__ == '__main__':\n    main()\n"
# The module that has the function often imports this package too.
PACKAGE = b"""def __getattr__(name):
    if not name[0].isalpha():
        raise AttributeError(name)
    def refuse(*arguments, **keywords):
        raise RuntimeError(
            f"meseta.{name} does not work in a task of a pool. "
            "In a module that the task imports, use it only inside a function"
        )
    return type(name, (Exception,), {"__new__": refuse})
"""


def command_for(python: str | None) -> str:
    """By default it prefers the caller's own Python, which has the caller's packages."""
    candidates = [python] if python else [sys.executable, f"python{VERSION}", "python3"]
    check = f"import sys; sys.exit(sys.version_info[:2] != {sys.version_info[:2]})"
    for_each = f"for python in {shlex.join(candidates)}; do"
    return (
        f'{for_each} "$python" -S -c "{check}" 2>/dev/null && '
        f'exec "$python" "$MESOS_SANDBOX/{_pool_worker.PROGRAM}"; done; '
        f'{for_each} echo "$python: $("$python" -V 2>/dev/null || echo does not run)"; done; '
        f"exit {NO_PYTHON}"
    )


class Archive(NamedTuple):
    data: bytes
    digest: bytes
    """Of the caller's modules."""


class Program:
    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._seen: set[str] = set()
        self._module_count = 0
        self._sources: dict[str, bytes] = {}
        """Each is read once, because the caller goes on with the version that it has imported."""
        self._archive: Archive | None = None

    def archive(self) -> Archive:
        """With the modules that the caller has imported by now."""
        with self._lock:
            if len(sys.modules) != self._module_count:
                self._add_modules()
            self._archive = self._archive or _pack(self._sources)
            return self._archive

    def _add_modules(self) -> None:
        modules = sys.modules.copy()
        self._module_count = len(modules)
        for name in modules.keys() - self._seen:
            if sources := _own_sources(name, modules[name]):
                self._sources |= sources
                self._archive = None
        self._seen.update(modules)


def digest_of_files(paths: Iterable[str]) -> bytes:
    digest = hashlib.sha256()
    for path in map(Path, paths):
        for file in sorted(path.rglob("*", recurse_symlinks=True)) if path.is_dir() else [path]:
            if file.is_file() and "__pycache__" not in file.parts:
                with file.open("rb") as content:
                    digest.update(os.fsencode(file.relative_to(path.parent)))
                    digest.update(hashlib.file_digest(content, "sha256").digest())
    return digest.digest()


def _own_sources(name: str, module: ModuleType) -> dict[str, bytes]:
    """The files of a top-level module or package, unless it is installed."""
    if "." in name or name in ("__main__", "meseta", "cloudpickle", "sitecustomize"):
        return {}
    # An ordinary look at an attribute would load a module that is imported lazily.
    spec = inspect.getattr_static(module, "__spec__", None)
    if spec is None or spec.name != name:
        return {}
    places = spec.submodule_search_locations or ([spec.origin] if spec.has_location else [])
    sources = {}
    for place in map(Path, places):
        if _has_installed_modules(place.parent):
            continue
        files = list(place.rglob("*")) if place.is_dir() else [place]
        # Python loads no extension from an archive, and half a package would hide a whole one.
        if any(file.suffix == ".so" for file in files):
            return {}
        for file in files:
            if file.suffix == ".py" and file.is_file():
                sources[str(file.relative_to(place.parent))] = file.read_bytes()
    return sources


def _has_installed_modules(folder: Path) -> bool:
    return (
        folder.is_relative_to(Path(os.__file__).parent)
        or folder.name in ("site-packages", "dist-packages")
        or any(folder.glob("*.dist-info"))
    )


def _pack(own: dict[str, bytes]) -> Archive:
    files = {**own, "__main__.py": MAIN, "meseta/__init__.py": PACKAGE}
    for module in (_pool_worker, cloudpickle, cloudpickle.cloudpickle):
        files.update(_source_and_code(module))
    # Python finds a package without `__init__.py` only by the entry of its folder.
    folders = {f"{folder}/": b"" for name in own for folder in Path(name).parents[:-1]}
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for name, content in sorted((files | folders).items()):
            # Without a time, so that the cluster stores equal archives once.
            archive.writestr(zipfile.ZipInfo(name), content, zipfile.ZIP_DEFLATED, 1)
    digest = hashlib.sha256(repr(sorted(own.items())).encode())
    return Archive(data.getvalue(), digest.digest())


def _source_and_code(module: ModuleType) -> Iterator[tuple[str, bytes]]:
    """Compiling would take as long as the rest of a task's start."""
    name = module.__name__
    path = name.replace(".", "/") + ("/__init__" if hasattr(module, "__path__") else "")
    loader = module.__spec__.loader  # type: ignore[union-attr]
    source = loader.get_source(name).encode()  # type: ignore[union-attr]
    code = marshal.dumps(loader.get_code(name))  # type: ignore[union-attr]
    # PEP 552: the flag 1 means that Python does not compare it with the source.
    header = importlib.util.MAGIC_NUMBER + (1).to_bytes(4, "little")
    yield f"{path}.py", source
    yield f"{path}.pyc", header + importlib.util.source_hash(source) + code
