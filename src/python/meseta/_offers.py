"""Offers, and what tasks need of them. Amounts are kept in thousandths, so that sums are exact."""

import itertools
import math
import re
import uuid
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ._messages import Document

SCALARS = ("cpus", "mem", "disk", "gpus")
RANGE_OFFERS_MAX = 1000
DECLINE_PARTS_MAX = 5000


@dataclass(frozen=True, kw_only=True)
class Need:
    """What one task needs. `mem` and `disk` are in MB, and `ports` is their number."""

    cpus: float
    mem: float
    disk: float = 0
    gpus: int = 0
    ports: int = 0
    on: Mapping[str, str] = field(default_factory=dict, hash=False)
    """Only agents whose attributes match these patterns. `host` stands for the host name."""

    def __post_init__(self) -> None:
        for name in (*SCALARS, "ports"):
            value = getattr(self, name)
            kinds = int if name in ("gpus", "ports") else (int, float)
            if not isinstance(value, kinds) or not 0 <= value < math.inf:
                kind = "a whole number" if kinds is int else "a number"
                raise ValueError(f"the {name} of a need must be {kind} from 0 up, not {value!r}")
        if all(_millis(getattr(self, name)) == 0 for name in SCALARS):
            raise ValueError("a need must ask for at least 0.001 of a resource")


def request_for(need: Need, count: int) -> Document:
    amounts = {name: getattr(need, name) for name in (*SCALARS, "ports")}
    resources = [
        {"name": name, "type": "SCALAR", "scalar": {"value": value}}
        for name, value in amounts.items()
        if value > 0
    ]
    constraints = [
        {
            "selector": {"pseudoattribute_type": "HOSTNAME"}
            if name == "host"
            else {"attribute_name": name},
            "predicate": {"text_matches": {"regex": pattern}},
        }
        for name, pattern in need.on.items()
    ]
    return {"resources": resources, "count": count, "attribute_constraints": constraints}


class Offer:
    """Resources of one agent. `take` and `task` subtract from them."""

    __slots__ = ("_agent", "_allocation", "_pieces", "_ports_taken", "id")

    def __init__(self, offer_id: str, agent: Document, allocation: Document) -> None:
        self.id = offer_id
        # Compact offers share these parts.
        self._agent = agent
        self._allocation = allocation
        self._pieces: dict[str, list[_Piece]] | None = None
        self._ports_taken = 0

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
        """The agent's attributes that are texts or numbers."""
        return {
            each["name"]: value["value"]
            for each in self._agent.get("attributes", ())
            if (value := each.get("text") or each.get("scalar"))
        }

    @property
    def document(self) -> Document:
        """All fields, as offered. Do not change them: offers share their parts."""
        return {**self._agent, **self._allocation, "id": {"value": self.id}}

    def left(self, name: str) -> float:
        """The remaining amount of a resource, or the number of remaining ports."""
        if name == "ports":
            return sum(1 for _ in self._free_ports())
        return self._millis_left(name) / 1000

    def fits(self, need: Need) -> bool:
        for name in SCALARS:
            if (value := getattr(need, name)) and _millis(value) > self._millis_left(name):
                return False
        if need.ports and len(list(itertools.islice(self._free_ports(), need.ports))) < need.ports:
            return False
        return all(self._matches(name, pattern) for name, pattern in need.on.items())

    def take(self, need: Need) -> list[Document]:
        """Returns the resources for one task. Raises ValueError unless it fits."""
        if not self.fits(need):
            raise ValueError(f"{need} does not fit into {self}")
        taken = []
        for name in SCALARS:
            wanted = _millis(getattr(need, name))
            for piece in self._pieces_of(name):
                if amount := min(wanted, piece.left):
                    wanted -= amount
                    piece.left -= amount
                    taken.append({**piece.resource, "scalar": {"value": amount / 1000}})
        for resource, port in list(itertools.islice(self._free_ports(), need.ports)):
            taken.append({**resource, "ranges": {"range": [{"begin": port, "end": port}]}})
        self._ports_taken += need.ports
        return taken

    def task(
        self,
        need: Need,
        command: str | Sequence[str],
        *,
        name: str = "task",
        task_id: str | None = None,
        env: Mapping[str, str] | None = None,
        **fields: Any,
    ) -> Document:
        """Takes resources, and returns a TaskInfo with them and with any further `fields`.

        A text runs in a shell, and a list without one. The ports are in PORT0, PORT1 and so on.
        """
        resources = self.take(need)
        ports = [each["ranges"]["range"][0]["begin"] for each in resources if "ranges" in each]
        variables = {**{f"PORT{at}": str(port) for at, port in enumerate(ports)}, **(env or {})}
        info: Document = (
            {"value": command}
            if isinstance(command, str)
            else {"shell": False, "value": command[0], "arguments": list(command)}
        )
        if variables:
            listed = [{"name": key, "value": value} for key, value in variables.items()]
            info["environment"] = {"variables": listed}
        return {
            "name": name,
            "task_id": {"value": f"{name}-{uuid.uuid4().hex[:16]}" if task_id is None else task_id},
            "agent_id": {"value": self.agent_id},
            "resources": resources,
            "command": info,
            **fields,
        }

    def _matches(self, name: str, pattern: str) -> bool:
        value = self.hostname if name == "host" else self.attributes.get(name)
        text = f"{value:g}" if isinstance(value, (int, float)) else value
        return text is not None and re.fullmatch(pattern, text) is not None

    def _millis_left(self, name: str) -> int:
        return sum(piece.left for piece in self._pieces_of(name))

    def _pieces_of(self, name: str) -> Sequence[_Piece]:
        if self._pieces is None:
            self._pieces = {}
            for resource in sorted(self._allocation.get("resources", ()), key=_order_of_use):
                # Volumes and revocable resources are not for just any task.
                if "disk" not in resource and "revocable" not in resource:
                    left = _millis(resource.get("scalar", {}).get("value", 0))
                    self._pieces.setdefault(resource["name"], []).append(_Piece(resource, left))
        return self._pieces.get(name, ())

    def _free_ports(self) -> Iterator[tuple[Document, int]]:
        ports = (
            (piece.resource, port)
            for piece in self._pieces_of("ports")
            for each in piece.resource["ranges"].get("range", ())
            for port in range(each["begin"], each["end"] + 1)
        )
        return itertools.islice(ports, self._ports_taken, None)


@dataclass(slots=True)
class _Piece:
    resource: Document
    left: int


def _millis(amount: float) -> int:
    return math.floor(amount * 1000 + 0.5)


def _order_of_use(resource: Document) -> int:
    """The role's reservations come first. Those of services come last: rules may forbid them."""
    reservations = resource.get("reservations") or [resource.get("reservation", {})]
    labels = reservations[-1].get("labels", {}).get("labels", ())
    if any(label["key"] == "instance" for label in labels):
        return 2
    return 0 if "reservations" in resource or resource.get("role", "*") != "*" else 1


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
