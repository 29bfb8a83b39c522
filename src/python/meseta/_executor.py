"""An executor as its scheduler names it: what it holds of an agent, and how it starts there."""

import hashlib
import itertools
import json
import math
import os
import re
import shlex
import sys
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from ._messages import Document
from ._task_info import Command, Uri, command_of

# The program travels in a variable, and Linux allows 128 KiB for one.
PROGRAM_BYTES_MAX = 100_000
KEEP_LINKS = "--preserve-symlinks --preserve-symlinks-main"
# Node looks for packages only above the program, which is in the sandbox.
LINK_IMAGE_MODULES = """for each in "$first" /usr/local/lib /usr/lib; do
  [ -e node_modules ] || [ ! -e "$each/node_modules/meseta" ] || ln -s "$each/node_modules" .
done"""
# The most that the copies of an executor may add to one launch.
COPIES_BYTES_MAX = 256 * 1024


class Executor:
    """Runs tasks in one process on each agent. Its program calls `serve_tasks`.

    `program` is a file of this machine, which is sent to the agents. Its ending says how it starts,
    unless there is a `command`. The amounts are what it needs besides its tasks.
    """

    def __init__(
        self,
        program: str | os.PathLike[str] | None = None,
        *,
        command: Command | None = None,
        name: str | None = None,
        cpus: float = 0.1,
        mem: float = 256,
        disk: float = 0,
        gpus: int = 0,
        env: Mapping[str, str] | None = None,
        uris: Uri | Iterable[Uri] | None = None,
        user: str | None = None,
        container: Document | None = None,
    ) -> None:
        self.amounts: Mapping[str, Any] = {"cpus": cpus, "mem": mem, "disk": disk, "gpus": gpus}
        for key, value in self.amounts.items():
            kind = "a whole number" if key == "gpus" else "a number"
            is_number = isinstance(value, int if key == "gpus" else int | float)
            if not is_number or not 0 <= value < math.inf:
                raise ValueError(
                    f"the {key} of an executor must be {kind} from 0 up, not {value!r}"
                )
        if program is not None:
            path = Path(program)
            command = _start_of(path.name, command, container or {})
            env = {**(env or {}), "MESETA_EXECUTOR_PROGRAM": _read_program(path)}
            name = name or path.stem
        if command is None:
            raise TypeError("an executor needs a program or a command")
        info: Document = {
            "name": name or "executor",
            "command": command_of(command, env=env, uris=uris, user=user),
        }
        if container is not None:
            info["container"] = container
        text = json.dumps([info, self.amounts], default=repr)
        version = hashlib.sha256(text.encode()).hexdigest()[:12]
        self.id = f"{re.sub(r'[^\w-]', '-', info['name'], flags=re.ASCII)[:64]}-{version}"
        """It changes with the program and the options, so a new version starts beside the old."""
        self._info = {**info, "executor_id": {"value": self.id}, "reuse": True}
        self._bytes = len(text)

    def __repr__(self) -> str:
        return f"<Executor {self.id}>"

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Executor) and self.id == other.id

    def __hash__(self) -> int:
        return hash(self.id)

    def _infos(self, resources: list[Document] | None) -> Iterator[Document]:
        """Its ExecutorInfo for each task of one offer. Without resources, it runs there already."""
        if resources is not None:
            # Several tasks can start it, in case the first is refused.
            whole = {**self._info, "resources": resources}
            yield from itertools.repeat(whole, math.ceil(COPIES_BYTES_MAX / self._bytes))
        reference: Document = {"executor_id": {"value": self.id}, "reuse": True}
        if (user := self._info["command"].get("user")) is not None:
            reference["command"] = {"user": user}
        yield from itertools.repeat(reference)


def check_executor_task(**options: object) -> None:
    for name, value in options.items():
        if value is not None:
            advice = f"give {name} to the executor"
            raise TypeError(f"the tasks of an executor share its process, so {advice}")


def _read_program(path: Path) -> str:
    data = path.read_bytes()
    if len(data) <= PROGRAM_BYTES_MAX and 0 not in data:
        return data.decode()
    limit = f"a text of at most {PROGRAM_BYTES_MAX} bytes"
    raise ValueError(f"the program {path} must be {limit}. Fetch others with uris")


def _start_of(file: str, command: Command | None, container: Document) -> str:
    """A script that writes the program into the sandbox, and starts it."""
    has_image = container.get("type") == "DOCKER" or "image" in container.get("mesos", {})
    path = f"$here/{shlex.quote(file)}"
    lines = [
        # An image may start elsewhere. Without one, the folders above may be closed to the user.
        "here=. links= first=$PWD",
        f'cd "$MESOS_SANDBOX" 2>/dev/null || here=/proc/self/cwd links="{KEEP_LINKS}"',
        f'printf %s "$MESETA_EXECUTOR_PROGRAM" > {path} || exit',
        "unset MESETA_EXECUTOR_PROGRAM",
    ]
    usual = None
    # The agent lends its own Node and SDKs, which an image hides.
    if file.endswith(".py"):
        usual = f"exec python3 -u {path}"
        if not has_image:
            # An agent that has the scheduler's Python has its libraries too.
            own = shlex.quote(str(Path(sys.executable).parent))
            usual = f'export PATH={own}:"$PATH"\n{usual}'
            lines.append(
                'export PYTHONPATH="${PYTHONPATH:+$PYTHONPATH:}$MESETA_EXECUTOR_PYTHONPATH"'
            )
    elif re.search(r"\.[cm]?[jt]s$", file):
        usual = f"exec node {path}" if has_image else f'exec "$MESETA_EXECUTOR_NODE" $links {path}'
        if has_image:
            lines.append(LINK_IMAGE_MODULES)
        else:
            link = 'ln -s "$MESETA_EXECUTOR_PACKAGE" node_modules/meseta'
            lines += ["mkdir -p node_modules", f"[ -e node_modules/meseta ] || {link}"]
    if command is not None and not isinstance(command, str):
        command = f"exec {shlex.join(map(str, command))}"
    if (start := command or usual) is None:
        raise ValueError(
            f"{file} is neither Python nor JavaScript, so the executor needs a command"
        )
    return "\n".join([*lines, start])
