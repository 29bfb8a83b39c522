"""Lets a login follow the servers of `meseta init`, through the same file as known-brokers.ts."""

import asyncio
import base64
import contextlib
import hashlib
import http.client
import json
import os
import random
import re
import ssl
import uuid
from collections.abc import Iterable
from pathlib import Path

from ._addresses import Address, split_addresses, valid_addresses
from ._failures import AttemptError, Stage
from ._login import Login
from ._messages import Document

ABSENT_MAX = 6
ANSWER_SECONDS = 3
# Of a server's broker, unless `--port` has moved it.
USUAL_PORT = 4323


class KnownBrokers:
    def __init__(self, login: Login, credentials: Path) -> None:
        self._login = login
        self._credentials = credentials
        beside = Path(f"{str(credentials).removesuffix('.creds')}.servers.json")
        # A unit of systemd or a person may read a login in /etc, but not write there.
        state = _state_directory()
        self._files = [beside, state / beside.name] if state else [beside]
        self._given = sorted(map(str, login.addresses))
        found = [each for each in map(_read, self._files) if each.get("authority") == self._digest]
        self._known: Document = max(reversed(found), key=lambda it: it["generation"], default={})

    @property
    def addresses(self) -> list[Address]:
        """All that are worth a try, the most likely first."""
        groups = (self._followed.get("present", ()), self._followed.get("absent", ()), self._given)
        texts = [text for group in groups for text in random.sample(group, len(group))]
        return list(dict.fromkeys(valid_addresses(texts)))

    def admit(self, greeting: Document) -> None:
        if (_generation_of(greeting) or 0) < self._generation:
            file = next(filter(_read, self._files), self._files[0])
            why = f"a restore from a backup has replaced it, according to {file}"
            raise AttemptError(Stage.UNREACHABLE, why)

    async def learn(self, info: Document) -> None:
        """Takes note of what the connected broker announces."""
        if (generation := _generation_of(info)) is None:
            return
        own = valid_addresses([str(Address(info["host"], info["port"]))])
        announced = own + valid_addresses(info.get("connect_urls") or ())
        # A client behind a tunnel or a balancer may not reach the brokers in any other way.
        if not self._followed and set(announced).isdisjoint(self._login.addresses):
            return
        # A greeting comes before TLS, so it is too weak a reason to give up a generation for good.
        if generation > self._generation:
            await self._ask(own)
        if generation >= self._generation:
            self._note(announced, self._generation)

    async def search(self) -> bool:
        """Asks the servers where the brokers are. Returns whether there is something new to try.

        An old server knows its successors, and in a task so does its agent.
        """
        before = self.addresses
        own = [each for each in before if self._followed or each.port == USUAL_PORT]
        await self._ask({*own, *_brokers_of_agent()})
        return not set(self.addresses) <= set(before)

    async def _ask(self, brokers: Iterable[Address]) -> None:
        async def ask(broker: Address) -> None:
            with contextlib.suppress(OSError, ValueError, KeyError, http.client.HTTPException):
                listed = await asyncio.to_thread(_list_at, broker, self._login.authorities)
                found = [Address(each["address"], each["port"] + 1) for each in listed["servers"]]
                if (generation := listed.get("generation", 0)) >= self._generation:
                    self._note(valid_addresses(map(str, found)), generation)

        await asyncio.gather(*map(ask, brokers))

    def _note(self, brokers: Iterable[Address], generation: int) -> None:
        present, before = sorted(set(map(str, brokers))), self._followed
        is_same = before.get("generation") == generation
        if is_same and before["present"] == present:
            return
        others = before["present"] + before["absent"] if is_same else []
        self._known = {
            "authority": self._digest,
            "generation": generation,
            "given": self._given,
            "present": present,
            "absent": [each for each in others if each not in present][:ABSENT_MAX],
        }
        # If no file can be written, this process still follows the servers.
        is_written = _write(self._files[0], self._known, like=self._credentials)
        for file in self._files[1:]:
            if not is_written or os.path.exists(file):  # noqa: PTH110 - never raises
                _write(file, self._known, like=None)

    @property
    def _digest(self) -> str:
        """A login of another cluster starts afresh."""
        digest = hashlib.sha256(self._login.authorities.encode()).digest()
        return base64.urlsafe_b64encode(digest).decode().rstrip("=")

    @property
    def _generation(self) -> int:
        return int(self._known["generation"]) if self._known.get("authority") == self._digest else 0

    @property
    def _followed(self) -> Document:
        """Empty once the user has changed the addresses in the settings."""
        return self._known if self._known.get("given") == self._given else {}


def _generation_of(greeting: Document) -> int | None:
    """None for a broker without a server beside it."""
    found = re.search(r"\.generation\.(\d+)$", str(greeting.get("server_name")))
    return int(found[1]) if found else None


def _state_directory() -> Path | None:
    env = os.environ
    if of_unit := env.get("STATE_DIRECTORY", "").split(":")[0]:
        return Path(of_unit)
    of_user = env.get("XDG_STATE_HOME") or (env.get("HOME") and f"{env['HOME']}/.local/state")
    return Path(of_user, "meseta/logins") if of_user else None


def _brokers_of_agent() -> list[Address]:
    """Empty outside a task."""
    with contextlib.suppress(OSError, KeyError):
        listed = Path(f"{os.environ['MESETA_COMMAND']}.brokers").read_text()
        return valid_addresses(split_addresses(listed))
    return []


def _list_at(broker: Address, authorities: str) -> Document:
    """A server listens on the port before its broker's port."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=authorities)
    # The authority certifies only servers.
    context.check_hostname = False
    server = http.client.HTTPSConnection(
        broker.host, broker.port - 1, timeout=ANSWER_SECONDS, context=context
    )
    with contextlib.closing(server):
        server.request("GET", "/v1/servers")
        listed: Document = json.load(server.getresponse())
        return listed


def _read(file: Path) -> Document:
    with contextlib.suppress(OSError, ValueError):
        known: Document = json.loads(file.read_text())
        match known:
            case {"generation": int(), "given": list(), "present": list(), "absent": list()}:
                return known
    return {}


def _write(file: Path, known: Document, like: Path | None) -> bool:
    """All who use the login must read it, also if root has written it. So it is `like` that."""
    # Several programs may write at once.
    own = file.with_name(f"{file.name}.{uuid.uuid4().hex}")
    try:
        file.parent.mkdir(0o700, parents=True, exist_ok=True)
        own.touch(0o600, exist_ok=False)
        own.write_text(f"{json.dumps(known, indent=2)}\n")
        if like is not None:
            model = like.stat()
            own.chmod(model.st_mode & 0o666)
            with contextlib.suppress(PermissionError):
                os.chown(own, model.st_uid, model.st_gid)
        own.replace(file)
    except OSError:
        with contextlib.suppress(OSError):
            own.unlink()
        return False
    return True
