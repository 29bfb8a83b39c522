"""Offers, and placing tasks on them."""

import itertools
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from ._executor import Executor, check_executor_task
from ._messages import Document
from ._needs import SCALARS, Need, Volume, millis, with_executor
from ._patterns import matches, value_of
from ._task_info import Command, Uri, check_fields, command_of, new_task_id, with_ports
from ._values import encode_input

RANGE_OFFERS_MAX = 1000
DECLINE_PARTS_MAX = 5000
EXECUTOR_ADVICE = (
    ". The executor needs room too: ask fits(need, executor=executor), or name it in the need"
)
SERVICE_INSTANCE = re.compile(r".+-\d+-[0-9a-f]{8}")


class Offer:
    """Resources of one agent. `take` and `task` subtract from them."""

    __slots__ = ("_agent", "_allocation", "_stock", "id")

    def __init__(self, offer_id: str, agent: Document, allocation: Document) -> None:
        self.id = offer_id
        # Compact offers share these parts.
        self._agent = agent
        self._allocation = allocation
        self._stock: _Stock | None = None

    def __repr__(self) -> str:
        amounts = " ".join(f"{name}={self.left(name):g}" for name in SCALARS)
        return f"<Offer {self.id} on {self.hostname}: {amounts}>"

    @property
    def agent_id(self) -> str:
        return str(self._agent["agent_id"]["value"])

    @property
    def hostname(self) -> str:
        return str(self._agent["hostname"])

    @property
    def attributes(self) -> dict[str, str | float]:
        """Ranges are texts, as in `[1-5]`. Of two attributes with one name, the first counts."""
        attributes: dict[str, str | float] = {}
        for each in self._agent.get("attributes", ()):
            attributes.setdefault(each["name"], value_of(each))
        return attributes

    @property
    def document(self) -> Document:
        """All fields, as offered. Do not change them: offers share their parts."""
        return {**self._agent, **self._allocation, "id": {"value": self.id}}

    def left(self, name: str) -> float:
        """The remaining amount that any task may use, or the number of remaining ports."""
        if name == "ports":
            return sum(1 for _ in self._rest.free_ports())
        return _total(self._rest.own[name]) / 1000

    def fits(self, need: Need, *, executor: Executor | None = None) -> bool:
        """Whether the rest has room for a task and its executor, on an agent that suits it."""
        return not self.lacks(need, executor=executor)

    def lacks(self, need: Need, *, executor: Executor | None = None) -> list[str]:
        """The names of missing or insufficient resources, and of attributes that do not match."""
        if not isinstance(need, Need):
            raise TypeError(f"expected a Need, not {need!r}")
        if executor is not None and executor != need.executor:
            need = replace(need, executor=executor)
        if need.executor and not self._runs(need.executor):
            need = with_executor(need)
        rest, missing = self._rest, self._mismatches(need)
        for name in SCALARS:
            if (value := getattr(need, name)) and millis(value) > _total(rest.pieces(need, name)):
                missing.append(name)
        missing += (f"volume {each.id}" for each in need.volumes if each.id not in rest.volumes)
        for at, port in enumerate(rest.chosen_ports(need)):
            host = need.publish[at].host if at < len(need.publish) else None
            if port is None and (name := f"port {host}" if host else "ports") not in missing:
                missing.append(name)
        return missing

    def take(self, need: Need) -> list[Document]:
        """Returns the resources for one task. Raises ValueError unless it fits."""
        if missing := self.lacks(need):
            raise ValueError(self._misfit(missing))
        return self._take(need)

    def _take(self, need: Need) -> list[Document]:
        taken, role = self._rest.take(need), self._role
        return [each | {"allocation_info": {"role": role}} for each in taken] if role else taken

    def task(
        self,
        need: Need,
        command: Command | None = None,
        *,
        executor: Executor | Document | None = None,
        input: Any = None,
        name: str = "task",
        task_id: str | None = None,
        env: Mapping[str, str] | None = None,
        uris: Uri | Iterable[Uri] | None = None,
        user: str | None = None,
        **fields: Any,
    ) -> Document:
        """Takes resources, and returns a TaskInfo with them and with any further `fields`.

        A text runs in a shell, and a list without one. The ports are in PORT0, PORT1 and so on.
        The agent first fetches `uris` into the sandbox, and unpacks archives.

        In place of a command, an executor may run the task, and its function gets the `input`.
        Name the executor in the need, so that `fits` and `want` count it too.
        """
        check_fields(fields)
        executor = executor or need.executor
        if (command is None) == (executor is None):
            raise TypeError("a task needs either a command or an executor")
        if executor is None and input is not None:
            raise TypeError("only a task with an executor has an input")
        if executor is not None:
            check_executor_task(env=env, uris=uris, user=user)
            fields |= encode_input(input, fields.get("labels"))
            fields["executor"] = executor
        if isinstance(executor, Executor):
            if missing := self.lacks(need, executor=executor):
                advice = "" if need.executor == executor else EXECUTOR_ADVICE
                raise ValueError(f"{self._misfit(missing)}{advice}")
            fields["executor"] = self._executor_info(executor)
            resources = self._take(need)
        else:
            resources = self.take(need)
        ports = [each["ranges"]["range"][0]["begin"] for each in resources if "ranges" in each]
        if need.publish and "container" in fields:
            mappings = [
                {"host_port": port, "container_port": each.container}
                | ({"protocol": each.protocol} if each.protocol else {})
                for each, port in zip(need.publish, ports, strict=False)
            ]
            fields["container"] = with_ports(fields["container"], mappings)
        variables = {f"PORT{at}": str(port) for at, port in enumerate(ports[len(need.publish) :])}
        if command is not None:
            env = {**variables, **(env or {})}
            fields["command"] = command_of(command, env=env, uris=uris, user=user)
        return {
            "name": name,
            "task_id": {"value": new_task_id(name) if task_id is None else task_id},
            "agent_id": {"value": self.agent_id},
            "resources": resources,
            **fields,
        }

    def _misfit(self, missing: list[str]) -> str:
        where = f"the offer of {self.hostname}, which lacks {', '.join(missing)}"
        return f"the need does not fit into {where}"

    def _executor_info(self, executor: Executor) -> Document:
        """Takes the executor's resources, unless it runs on the agent."""
        infos = self._rest.executors
        if executor.id not in infos:
            own = None if self._runs(executor) else self._take_amounts(executor.amounts)
            infos[executor.id] = executor._infos(own)
        return next(infos[executor.id])

    def _take_amounts(self, amounts: Mapping[str, Any]) -> list[Document]:
        return self._take(Need(**amounts)) if any(map(millis, amounts.values())) else []

    def _runs(self, executor: Executor) -> bool:
        running = self._agent.get("executor_ids", ())
        return executor.id in self._rest.executors or {"value": executor.id} in running

    def _mismatches(self, need: Need) -> list[str]:
        """The master compares only attributes that are texts, so each offer is judged again."""
        missing = []
        if need.agent_id is not None and need.agent_id != self.agent_id:
            missing.append(f"agent {need.agent_id}")
        if need.role is not None and self._role not in (None, need.role):
            missing.append(f"role {need.role}")
        for condition in need._conditions:
            name = condition.name
            value = self.hostname if name == "host" else self.attributes.get(name)
            if (value is not None and matches(condition.regex, value)) != condition.must_match:
                missing.append(f"attribute {name}")
        return missing

    @property
    def _role(self) -> str | None:
        role: str | None = self._allocation.get("allocation_info", {}).get("role")
        return role

    @property
    def _rest(self) -> _Stock:
        # Most offers are declined unread.
        if self._stock is None:
            self._stock = _Stock(self._allocation.get("resources", ()))
        return self._stock


@dataclass(slots=True)
class _Piece:
    resource: Document
    left: int
    """In thousandths."""


class _Stock:
    """The remaining resources of an offer, in the order of their use."""

    def __init__(self, resources: Iterable[Document]) -> None:
        self.own: defaultdict[str, list[_Piece]] = defaultdict(list)
        self.volumes: dict[str, Document] = {}
        self._lent: defaultdict[str, list[_Piece]] = defaultdict(list)
        self._taken_ports: set[int] = set()
        self.executors: dict[str, Iterator[Document]] = {}
        """What the next tasks say of each executor that they have named."""
        # The reservations of services come last, because the rules may forbid them.
        for resource in sorted(resources, key=_is_of_service):
            piece = _Piece(resource, millis(resource.get("scalar", {}).get("value", 0)))
            if "disk" in resource:
                if persistence := resource["disk"].get("persistence"):
                    self.volumes[persistence["id"]] = resource
            elif "revocable" in resource:
                self._lent[resource["name"]].append(piece)
            elif _is_reserved(resource) and not _is_of_service(resource):
                self.own[resource["name"]].insert(0, piece)
            else:
                self.own[resource["name"]].append(piece)

    def pieces(self, need: Need, name: str) -> list[_Piece]:
        """A task has either revocable or non-revocable resources of a name, never both."""
        is_lent = need.revocable and _total(self._lent[name]) >= millis(getattr(need, name))
        return self._lent[name] if is_lent else self.own[name]

    def free_ports(self) -> Iterator[int]:
        for piece in self.own["ports"]:
            for ports in _ranges_of(piece.resource):
                yield from (port for port in ports if port not in self._taken_ports)

    def chosen_ports(self, need: Need) -> list[int | None]:
        """The ports of `publish`, and then the others. A port that is missing is None."""
        if not need.ports and not need.publish:
            return []
        hosts = [each.host for each in need.publish]
        free = (port for port in self.free_ports() if port not in hosts)
        published = [
            next(free, None) if host is None else (host if self._ports_with(host) else None)
            for host in hosts
        ]
        others = list(itertools.islice(free, need.ports))
        return [*published, *others, *([None] if len(others) < need.ports else [])]

    def take(self, need: Need) -> list[Document]:
        taken = []
        for name in SCALARS:
            wanted = millis(getattr(need, name))
            for piece in self.pieces(need, name):
                if amount := min(wanted, piece.left):
                    wanted -= amount
                    piece.left -= amount
                    taken.append({**piece.resource, "scalar": {"value": amount / 1000}})
        for port in self.chosen_ports(need):
            if port is not None and (resource := self._ports_with(port)):
                self._taken_ports.add(port)
                taken.append({**resource, "ranges": {"range": [{"begin": port, "end": port}]}})
        for volume in need.volumes:
            if resource := self.volumes.get(volume.id):
                if "shared" not in resource:
                    del self.volumes[volume.id]
                taken.append(_seen_as(resource, volume))
        return taken

    def _ports_with(self, port: int) -> Document | None:
        offered = () if port in self._taken_ports else self.own["ports"]
        resources = (piece.resource for piece in offered)
        return next((r for r in resources if any(port in each for each in _ranges_of(r))), None)


def _total(pieces: Iterable[_Piece]) -> int:
    return sum(piece.left for piece in pieces)


def _ranges_of(resource: Document) -> list[range]:
    ranges = resource.get("ranges", {}).get("range", ())
    return [range(each["begin"], each["end"] + 1) for each in ranges]


def _is_reserved(resource: Document) -> bool:
    return bool(resource.get("reservations")) or resource.get("role", "*") != "*"


def _is_of_service(resource: Document) -> bool:
    return any(
        label["key"] == "instance" and SERVICE_INSTANCE.fullmatch(label.get("value", ""))
        for reservation in resource.get("reservations") or [resource.get("reservation", {})]
        for label in reservation.get("labels", {}).get("labels", ())
    )


def _seen_as(resource: Document, volume: Volume) -> Document:
    if volume.path is None and not volume.read_only:
        return resource
    own = resource["disk"].get("volume", {})
    mode = "RO" if volume.read_only else own.get("mode", "RW")
    path = own.get("container_path", "") if volume.path is None else volume.path
    mount = {"mode": mode, "container_path": path}
    return {**resource, "disk": {**resource["disk"], "volume": mount}}


class OfferReader:
    """Reads the OFFERS events of one subscription, whole or compact."""

    def __init__(self) -> None:
        self._agents: dict[int, Document] = {}
        self._allocations: dict[int, Document] = {}
        self._sequence = 0
        self._id_prefix: str | None = None

    def read(self, body: Document) -> list[Offer] | None:
        """Returns None if an earlier event is missing."""
        compact = body.get("compact")
        if compact is None:
            return [Offer(each["id"]["value"], each, each) for each in body.get("offers", ())]
        if compact["sequence"] != self._sequence + 1:
            return [] if compact["sequence"] <= self._sequence else None
        self._sequence += 1
        prefix = self._id_prefix = compact["id_prefix"]
        first, agents, allocations = int(compact["first"]), self._agents, self._allocations
        changes = {change["index"]: change for change in compact.get("changes", ())}
        offers = []
        numbers = zip(compact["agents"], compact["allocations"], strict=True)
        for at, (agent, allocation) in enumerate(numbers):
            if change := changes.get(at):
                if "agent" in change:
                    agents[agent] = change["agent"]
                if "allocation" in change:
                    allocations[allocation] = change["allocation"]
            offers.append(Offer(f"{prefix}{first + at}", agents[agent], allocations[allocation]))
        return offers

    def declines(self, offer_ids: Iterable[str]) -> Iterator[Document]:
        """The bodies of DECLINE calls. Only a master that sends compact offers knows ranges."""
        prefix, ids = self._id_prefix, []
        ranges: list[list[int]] = []
        for offer_id in offer_ids:
            if prefix is None or not offer_id.startswith(prefix):
                ids.append({"value": offer_id})
                continue
            serial = int(offer_id[len(prefix) :])
            if ranges and sum(last := ranges[-1]) == serial and last[1] < RANGE_OFFERS_MAX:
                last[1] += 1
            else:
                ranges.append([serial, 1])
        named = [{"id_prefix": prefix, "first": first, "count": count} for first, count in ranges]
        for name, parts in (("offer_ids", ids), ("offer_ranges", named)):
            for at in range(0, len(parts), DECLINE_PARTS_MAX):
                yield {name: parts[at : at + DECLINE_PARTS_MAX]}
