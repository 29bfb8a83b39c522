"""What tasks need, in the author's and in the master's format."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from ._executor import Executor
from ._messages import Document
from ._patterns import Pattern, regex_of

SCALARS = ("cpus", "mem", "disk", "gpus")
KINDS = {
    "cpus": "a number",
    "mem": "a number of MB",
    "disk": "a number of MB",
    "gpus": "a whole number",
    "ports": "a whole number",
}


@dataclass(frozen=True, kw_only=True)
class Volume:
    """A persistent volume that a task uses."""

    id: str
    path: str | None = None
    """Below the task's sandbox. By default, the volume's own path."""
    read_only: bool = False


@dataclass(frozen=True, kw_only=True)
class Port:
    """A port of the host that is mapped to one in the task's own network."""

    container: int
    host: int | None = None
    """By default, any offered port."""
    protocol: str | None = None


@dataclass(frozen=True)
class Condition:
    name: str
    regex: str
    must_match: bool


@dataclass(frozen=True, kw_only=True)
class Need:
    """What one task needs. `mem` and `disk` are in MB, and `ports` is their number."""

    cpus: float
    mem: float
    disk: float = 0
    gpus: int = 0
    ports: int = 0
    revocable: bool = False
    """Prefers revocable resources, for which the task may be killed at any time."""
    volumes: Sequence[Volume] = ()
    publish: Sequence[Port] = ()
    on: Mapping[str, Pattern] = field(default_factory=dict, compare=False)
    """Only agents whose attributes match these patterns. `host` stands for the host name."""
    not_on: Mapping[str, Pattern | Sequence[Pattern]] = field(default_factory=dict, compare=False)
    """No agents with an attribute that matches one of its patterns."""
    agent_id: str | None = None
    role: str | None = None
    """By default, each role of the framework."""
    together: bool = False
    """The wanted tasks are useful only if all run at the same time."""
    room_per_agent: int | None = None
    """Room for a gang is kept for at most this many of its tasks on one agent."""
    room_priority: int | None = None
    """It may take room that is kept for needs with a lower priority."""
    room_self_ordered: bool = False
    """The framework orders its own tasks, so the master keeps room only against others."""
    never_preempts: bool = False
    """The master may keep room for it, but kills no task for it."""
    executor: Executor | None = None
    """Runs the task. Its own resources count once on each agent."""
    _conditions: tuple[Condition, ...] = field(init=False, repr=False)

    def __post_init__(self) -> None:
        for name, kind in KINDS.items():
            value = getattr(self, name)
            is_number = isinstance(value, int | float) and not isinstance(value, bool)
            if not is_number or not 0 <= value < math.inf or ("whole" in kind and value % 1):
                raise ValueError(f"the {name} of a need must be {kind} from 0 up, not {value!r}")
        for name, part in (("volumes", Volume), ("publish", Port)):
            parts = getattr(self, name)
            if not isinstance(parts, Sequence) or not all(isinstance(p, part) for p in parts):
                raise ValueError(f"the {name} of a need must be a list of {part.__name__}")
            object.__setattr__(self, name, tuple(parts))
        if not any([self.volumes, self.publish, *(millis(getattr(self, name)) for name in KINDS)]):
            raise ValueError("a need must ask for at least 0.001 of a resource")
        if not isinstance(self.agent_id, str | None):
            raise ValueError(f"the agent_id of a need must be a text, not {self.agent_id!r}")
        if not isinstance(self.executor, Executor | None):
            raise ValueError(f"the executor of a need must be an Executor, not {self.executor!r}")
        if self.executor and self.revocable:
            raise ValueError("a need with an executor cannot be revocable")
        object.__setattr__(self, "ports", int(self.ports))
        object.__setattr__(self, "_conditions", _conditions_of(self))


def _conditions_of(need: Need) -> tuple[Condition, ...]:
    for name in ("on", "not_on"):
        if not isinstance(given := getattr(need, name), Mapping):
            raise ValueError(f"the {name} of a need must map attributes to patterns, not {given!r}")
    wanted = [(name, pattern, True) for name, pattern in sorted(need.on.items())]
    unwanted = [
        (name, pattern, False)
        for name, patterns in sorted(need.not_on.items())
        for pattern in (patterns if isinstance(patterns, list | tuple) else [patterns])
    ]
    return tuple(
        Condition(name, regex_of(name, pattern), must_match)
        for name, pattern, must_match in wanted + unwanted
    )


def millis(amount: float) -> int:
    """Amounts are compared and added in thousandths, so that sums are exact."""
    return math.floor(amount * 1000 + 0.5)


def with_executor(need: Need) -> Need:
    """The need of the first task on an agent, which also starts its executor."""
    amounts = need.executor.amounts if need.executor else {}
    sums: dict[str, Any] = {
        name: (millis(getattr(need, name)) + millis(value)) / 1000
        for name, value in amounts.items()
    }
    return replace(need, **sums, executor=None)


def requests_for(need: Need, count: int | None) -> list[Document]:
    """Offers must also have room to start an executor."""
    # Each member of a gang may be the first on its agent.
    if need.together:
        return [request_for(with_executor(need), count)]
    first = [request_for(with_executor(need), count and 1)] if need.executor else []
    return [request_for(need, count), *first]


def request_for(need: Need, count: int | None) -> Document:
    fields = {
        "resources": _resources_of(need),
        "count": count,
        "attribute_constraints": [_constraint_of(each) for each in need._conditions] or None,
        "agent_id": None if need.agent_id is None else {"value": need.agent_id},
        "role": need.role,
        "together": need.together or None,
        "max_per_agent": need.room_per_agent,
        "priority": need.room_priority,
        "self_ordered": need.room_self_ordered or None,
        "never_preempts": need.never_preempts or None,
    }
    return {name: value for name, value in fields.items() if value is not None}


def _resources_of(need: Need) -> list[Document]:
    lent: Document = {"revocable": {}} if need.revocable else {}
    resources = [_scalar(name, value) | lent for name in SCALARS if (value := getattr(need, name))]
    hosts = [port.host for port in need.publish if port.host is not None]
    if others := need.ports + len(need.publish) - len(hosts):
        resources.append(_scalar("ports", others))
    for port in hosts:
        ranges = {"range": [{"begin": port, "end": port}]}
        resources.append({"name": "ports", "type": "RANGES", "ranges": ranges})
    for volume in need.volumes:
        resources.append(_scalar("disk", 0) | {"disk": {"persistence": {"id": volume.id}}})
    return resources


def _scalar(name: str, value: float) -> Document:
    return {"name": name, "type": "SCALAR", "scalar": {"value": value}}


def _constraint_of(condition: Condition) -> Document:
    name, test = condition.name, "text_matches" if condition.must_match else "text_not_matches"
    selector = {"pseudoattribute_type": "HOSTNAME"} if name == "host" else {"attribute_name": name}
    return {"selector": selector, "predicate": {test: {"regex": condition.regex}}}
