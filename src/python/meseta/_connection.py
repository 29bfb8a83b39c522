"""A connection to the cluster's brokers that replaces itself, as the transport in nats.ts does.

- It publishes in order. What it cannot send before a broker is lost, it drops.
- After the first success it reconnects forever, even if the brokers refuse the login, because
  their list of users may be wrong for a moment.
- It remembers the brokers that were announced, also when its own has lost touch with them.
- A broker that is cut off from others still answers pings. So while one is missing, the connection
  asks for the leader, and moves if that answers only through another.
"""

import asyncio
import contextlib
import random
import re
import time
from collections.abc import Awaitable, Callable
from urllib.parse import quote

import nats.errors

from ._addresses import Address, valid_addresses
from ._client import FAILURES, GREETING_SECONDS, LOGIN_SECONDS, Client, Socket
from ._failures import AttemptError, Stage, failure_of
from ._known_brokers import KnownBrokers
from ._login import Login
from ._messages import MesetaError, log

PAUSE_SECONDS = 0.25
BUSY_GREETING_SECONDS = 10
# The brokers of `meseta init` reload whenever a task with a login starts or ends.
RETRIES_AFTER_RELOAD = 3
# Each may cost the time-out of an attempt while no other broker answers.
FORMER_BROKERS_MAX = 8
# Pauses between the questions to the servers while no broker answers. Thousands may ask.
SEARCH_SECONDS, SEARCH_SECONDS_MAX = 2, 15
ANSWER_SECONDS = 2
# Pauses between the questions for the leader: soon after a change, later, and while there is none.
HURRIED_SECONDS, CHECK_SECONDS, CHECK_SECONDS_MAX = 1.25, 5, 30
# After a change, the brokers may need this long for an election.
HURRY_SECONDS = 20


def subject_token(text: str) -> str:
    """Any text as one token of a subject, as `token` in subjects.ts writes it."""
    reserved = r"[.*>%\s\x00-\x1f\x7f-\x9f\ufeff]"
    return re.sub(reserved, lambda it: quote(it[0]).replace(".", "%2E"), text) or "%"


class Connection:
    def __init__(
        self, login: Login, name: str, on_open: Callable[[Client], Awaitable[None]]
    ) -> None:
        """`on_open` subscribes after each login. Its MesetaError ends only the first one."""
        self.max_payload = 1_048_576
        """The most bytes that a message may have, according to the last broker."""
        self.leader_subject: str | None = None
        """Only the leader answers on it. Without one, the connection stays with its broker."""
        self.client: Client | None = None
        """None while no broker has admitted it."""
        self._login = login
        self._name = name
        self._on_open = on_open
        self._known: KnownBrokers | None = None
        self._queue: list[Address] = []
        """All brokers, in the order in which it would try them."""
        self._vouched: set[Address] = set()
        """Those that a broker has announced in a way that nobody could change."""
        self._outbox: asyncio.Queue[tuple[str, bytes, str]] = asyncio.Queue()
        self._was_admitted = False

    async def connect(self) -> None:
        """Gives up soon, because a first failure usually means wrong settings."""
        login = self._login
        try:
            login.load()
        except ValueError as error:
            raise MesetaError("CONNECT_FAILED", str(error)) from None
        self._queue = random.sample(login.addresses, len(login.addresses))
        if login.credentials and login.authorities:
            self._known = KnownBrokers(login, login.credentials)
            self._queue = self._known.addresses
        retries, patience = RETRIES_AFTER_RELOAD if login.credentials else 0, GREETING_SECONDS
        while failure := await self._try_all(patience):
            if failure.stage is Stage.UNREACHABLE and await self._search():
                continue
            if failure.may_be_reload and retries > 0:
                retries -= 1
            elif failure.may_be_busy and patience == GREETING_SECONDS:
                patience = BUSY_GREETING_SECONDS
            else:
                raise MesetaError("CONNECT_FAILED", self._explain(failure))
            await asyncio.sleep(PAUSE_SECONDS)

    async def stay_connected(self, on_change: Callable[[bool], None] = lambda _: None) -> None:
        """Runs until it is cancelled. `on_change` hears of each login and each loss."""
        while client := self.client:
            on_change(True)
            async with asyncio.TaskGroup() as group:
                helpers = [group.create_task(each(client)) for each in (self._write, self._watch)]
                await client.ended.wait()
                for task in helpers:
                    task.cancel()
            self.client = None
            on_change(False)
            await self._reconnect()

    def publish(self, subject: str, data: bytes, reply: str = "") -> None:
        if self.client is not None:
            self._outbox.put_nowait((subject, data, reply))

    def interrupt(self) -> None:
        """Makes it log in and subscribe again."""
        if self.client is not None:
            self.client.socket.abort()

    async def flush(self) -> None:
        if self.client is not None:
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._outbox.join(), 2)

    async def close(self) -> None:
        """Also sends what the library has buffered."""
        if self.client is not None:
            await self.client.leave()

    async def _write(self, client: Client) -> None:
        while True:
            message = await self._outbox.get()
            try:
                await client.publish(*message)
            except FAILURES as error:
                log.debug("dropped a message: %s", error)
            self._outbox.task_done()

    async def _reconnect(self) -> None:
        reported = None
        search_pause: float = SEARCH_SECONDS
        search_at = time.monotonic() + search_pause
        while failure := await self._try_all(GREETING_SECONDS):
            if (problem := self._explain(failure)) != reported:
                log.warning("%s. Trying again", problem)
            reported = problem
            if time.monotonic() > search_at:
                await self._search()
                search_pause = min(1.5 * search_pause, SEARCH_SECONDS_MAX)
                search_at = time.monotonic() + _spread(search_pause)
            await asyncio.sleep(_spread(PAUSE_SECONDS))

    async def _search(self) -> bool:
        """Returns whether it has heard of further brokers."""
        if self._known is None or not await self._known.search():
            return False
        self._queue = list(dict.fromkeys(self._known.addresses + self._queue))
        return True

    def _explain(self, failure: AttemptError) -> str:
        login = self._login
        if login.has_expired and failure.stage is not Stage.UNREACHABLE:
            return f"the credentials in {login.credentials} have expired: get new ones"
        return failure.explain(str(login), is_secured=bool(login.authorities))

    async def _try_all(self, greeting_seconds: float) -> AttemptError | None:
        """If no broker admits it, returns the failure that says most."""
        failures = []
        for address in list(self._queue):
            # The one in use is the last.
            self._queue = [*(each for each in self._queue if each != address), address]
            try:
                self.client = await self._log_in(address, greeting_seconds, self._adopt)
            except AttemptError as failure:
                failures.append(failure)
            else:
                self._outbox, self._was_admitted = asyncio.Queue(), True
                return None
        return max(failures, key=lambda failure: failure.stage)

    async def _adopt(self, client: Client) -> None:
        # A short program would end before it has noted a new generation.
        await self._learn(client)
        try:
            await self._on_open(client)
        except MesetaError as error:
            # Permissions that were right once may be wrong for a moment.
            if self._was_admitted:
                raise AttemptError(Stage.REFUSED, error.message) from error
            raise
        self.max_payload = client.max_payload

    async def _log_in(
        self, address: Address, greeting_seconds: float, then: Callable[[Client], Awaitable[None]]
    ) -> Client:
        self._login.renew()
        client = Client(Socket(address, self._login))
        try:
            async with asyncio.timeout(LOGIN_SECONDS):
                await client.socket.open(self._names_of(address), greeting_seconds)
                if self._known is not None:
                    self._known.admit(client.socket.greeting)
                await client.log_in(self._login, self._name)
                await then(client)
        except BaseException as error:
            client.socket.abort()
            await client.leave()
            if isinstance(error, FAILURES):
                raise failure_of(error, Stage.NO_LOGIN) from error
            raise
        return client

    def _names_of(self, address: Address) -> list[str]:
        """The names that its certificate may have. The brokers of a cluster often share one."""
        given = self._login.addresses
        if address in given:
            return [address.host]
        shared = [each.host for each in given if each.is_name]
        # Anybody can get a public certificate for an address that they have put into a greeting.
        if self._login.has_own_authority or address in self._vouched:
            return list(dict.fromkeys([address.host, *shared]))
        return shared or [given[0].host]

    async def _learn(self, client: Client) -> None:
        client.changed.clear()
        announced = _announced_by(client)
        if not client.socket.is_greeting_exposed or client.info != client.socket.greeting:
            self._vouched.update(announced)
        if self._known is not None:
            await self._known.learn(client.info)
        own, given = client.socket.address, self._login.addresses
        former = [each for each in self._queue if each not in announced]
        surplus = [each for each in former if each not in given][FORMER_BROKERS_MAX:]
        ordered = [*random.sample(announced, len(announced)), *former]
        self._queue = [*(each for each in ordered if each not in (own, *surplus)), own]
        self._vouched.intersection_update(self._queue)

    async def _watch(self, client: Client) -> None:
        """Follows the broker's announcements, and leaves it if it is cut off from the leader."""
        pause, changed_at, has_changed = HURRIED_SECONDS, time.monotonic(), False
        while True:
            others = self._queue[:-1]
            is_fine = set(others) <= set(_announced_by(client)) or await self._has_leader(client)
            if not is_fine:
                better = await self._find_leader(others)
                # An election may have ended meanwhile.
                if better and not await self._has_leader(client):
                    log.warning("no leader answers through this broker: moving to %s", better)
                    self._queue = list(dict.fromkeys([better, *self._queue]))
                    client.socket.abort()
                    return
            if (has_changed or not is_fine) and time.monotonic() - changed_at < HURRY_SECONDS:
                pause = HURRIED_SECONDS
            else:
                pause = CHECK_SECONDS if is_fine else min(1.5 * pause, CHECK_SECONDS_MAX)
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(client.changed.wait(), _spread(pause))
                changed_at, has_changed = time.monotonic(), True
                await self._learn(client)

    async def _has_leader(self, client: Client) -> bool:
        """True for a client that needs none."""
        try:
            if self.leader_subject is not None:
                await client.request(self.leader_subject, b"{}", ANSWER_SECONDS)
        except nats.errors.Error:
            return False
        return True

    async def _find_leader(self, addresses: list[Address]) -> Address | None:
        """The first broker through which the leader answers."""

        async def check(visitor: Client) -> None:
            if not await self._has_leader(visitor):
                raise AttemptError(Stage.REFUSED, "no leader answers")

        async def visit(address: Address) -> Address:
            visitor = await self._log_in(address, GREETING_SECONDS, check)
            await visitor.leave()
            return address

        visits = [asyncio.create_task(visit(address)) for address in addresses]
        try:
            for visited in asyncio.as_completed(visits):
                with contextlib.suppress(AttemptError):
                    return await visited
            return None
        finally:
            for task in visits:
                task.cancel()
            await asyncio.gather(*visits, return_exceptions=True)


def _announced_by(client: Client) -> list[Address]:
    return list(dict.fromkeys(valid_addresses(client.info.get("connect_urls") or ())))


def _spread(seconds: float) -> float:
    """So that a thousand clients do not act at the same moment."""
    return seconds * (1 + random.random())
