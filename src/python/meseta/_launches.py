"""Finds the launches of an ACCEPT that cannot be sent. Any part of the call may be malformed."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from ._messages import Document, encode
from ._values import input_problem

# Room for the ids of the framework and its stream, and for the lengths of lists.
RESERVE_BYTES = 512
# For one argument or variable of a process.
PART_BYTES_MAX = 128 * 1024 - 1
UNENCODABLE = (TypeError, ValueError, OverflowError)


@dataclass(frozen=True, slots=True)
class Launch:
    """A task, or a group of tasks. It starts or fails as a whole."""

    operation: int
    task: int | None
    """Its index in `task_infos`. None for a group."""
    document: Any
    """The task, or the whole operation of a group."""
    tasks: list[Any]

    def has_volume(self, task: Any) -> bool:
        executor = _field(self.document, "executor") or _field(
            self.document, "launch_group", "executor"
        )
        resources = (each for user in (task, executor) for each in _list(user, "resources"))
        return any(_field(each, "disk", "persistence") for each in resources)


@dataclass(frozen=True, slots=True)
class Refusal:
    launch: Launch
    message: str
    state: str = "TASK_ERROR"
    """TASK_DROPPED if the same launch may succeed in another call."""

    def statuses(self) -> Iterator[Document]:
        """What the master would report."""
        reason = "REASON_TASK_GROUP_INVALID" if self.launch.task is None else "REASON_TASK_INVALID"
        for task in self.launch.tasks:
            yield {
                "task_id": {"value": id_of(task, "task_id")},
                "agent_id": {"value": id_of(task, "agent_id")},
                "state": self.state,
                "source": "SOURCE_MASTER",
                "message": self.message,
                **({"reason": reason} if self.state == "TASK_ERROR" else {}),
            }


def id_of(task: Any, name: str) -> str:
    """A status must name the task, whatever form its id has."""
    given = _field(task, name)
    value = given.get("value") if isinstance(given, dict) else given
    return "" if value is None else str(value)


def launches_in(accept: Document) -> Iterator[Launch]:
    for at, operation in enumerate(_list(accept, "operations")):
        for index, task in enumerate(_list(operation, "launch", "task_infos")):
            yield Launch(at, index, task, [task])
        if tasks := _list(operation, "launch_group", "task_group", "tasks"):
            yield Launch(at, None, operation, tasks)


def without(accept: Document, launches: Iterable[Launch]) -> Document:
    gone = {(each.operation, each.task) for each in launches}
    if not gone:
        return accept
    operations = []
    for at, operation in enumerate(accept["operations"]):
        if tasks := _list(operation, "launch", "task_infos"):
            kept = [task for index, task in enumerate(tasks) if (at, index) not in gone]
            operations.append({**operation, "launch": {"task_infos": kept}})
        elif (at, None) not in gone:
            operations.append(operation)
    return {**accept, "operations": operations}


def mistaken(accept: Document) -> list[Refusal]:
    """The launches with a mistake that the master would not report for their tasks."""
    refusals = []
    for launch in launches_in(accept):
        kind = "LAUNCH_GROUP" if launch.task is None else "LAUNCH"
        if accept["operations"][launch.operation].get("type") != kind:
            refusals.append(Refusal(launch, f"operation.type: must be {kind}"))
        elif problem := next(filter(None, map(_problem_of, launch.tasks)), None):
            refusals.append(Refusal(launch, problem))
    return refusals


def _problem_of(task: Any) -> str | None:
    return input_problem(task) or _length_problem(task)


def _length_problem(task: Any) -> str | None:
    """The agent would report only the exit status 126."""
    command = _field(task, "command") or _field(task, "executor", "command")
    parts = [("the command", _field(command, "value"))]
    parts += (("an argument", word) for word in _list(command, "arguments"))
    for each in _list(command, "environment", "variables"):
        name = _field(each, "name")
        parts.append((f"the variable {name}", f"{name}={_field(each, 'value')}"))
    for what, text in parts:
        size = len(text.encode(errors="replace")) if isinstance(text, str) else 0
        if size > PART_BYTES_MAX:
            advice = "Pass a file in uris, or an input to an executor"
            return f"{what} has {size} bytes, but Linux allows {PART_BYTES_MAX}. {advice}"
    return None


def unsendable(accept: Document, bytes_max: int) -> Iterator[Refusal]:
    """The launches that must go, so that the call can be sent. An offer is accepted only once."""
    launches = list(launches_in(accept))
    room = left = bytes_max - RESERVE_BYTES - len(encode(without(accept, launches)))
    limit = f"the broker's limit of {bytes_max} bytes for a call"
    for launch in launches:
        what = "group" if launch.task is None else "task"
        try:
            size = len(encode(launch.document))
        except UNENCODABLE as error:
            yield Refusal(launch, f"the {what} has a value that cannot be sent: {error}")
            continue
        if size > room:
            advice = "put its data into a file"
            yield Refusal(launch, f"the {what} has {size} bytes, which exceeds {limit}; {advice}")
        elif size > left:
            message = f"the tasks of this launch together exceed {limit}; launch this one again"
            yield Refusal(launch, message, "TASK_DROPPED")
        else:
            left -= size


def malformed(accept: Document, error: Document) -> list[Refusal]:
    """The launches that the master has named in its refusal of the call."""
    named = error.get("details", {}).get("malformed_launches", ())
    problems = {(each["operation"], each.get("task")): each["problem"] for each in named}
    return [
        Refusal(launch, problem)
        for launch in launches_in(accept)
        if (problem := problems.get((launch.operation, launch.task)))
    ]


def _field(value: Any, *path: str) -> Any:
    for name in path:
        value = value.get(name) if isinstance(value, dict) else None
    return value


def _list(value: Any, *path: str) -> list[Any]:
    found = _field(value, *path)
    return list(found) if isinstance(found, list | tuple) else []
