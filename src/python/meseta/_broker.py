"""The connection to the cluster's brokers. It sends calls in order, and queues all that arrives.

It replaces a lost connection itself. nats-py gives up after some errors that pass, such as a
refused login during a broker's reload, and would send the calls of a former subscription.
"""

import asyncio
import contextlib
import logging
import random
import uuid
from collections import deque
from typing import Literal, NamedTuple

import nats.errors
from nats.aio.client import Client
from nats.aio.msg import Msg

from ._login import Login, without_password
from ._messages import MesetaError, log

FIRST_ATTEMPTS = 4
PAUSE_SECONDS = 0.5
FAILURES = (OSError, ValueError, nats.errors.Error)

# nats-py upgrades a plain stream to TLS, so asyncio warns needlessly whenever one ends.
logging.getLogger("asyncio").addFilter(lambda record: "eof_received()" not in str(record.msg))


class Arrival(NamedTuple):
    kind: Literal["event", "answer", "connected", "interrupted", "tick", "wake"]
    data: bytes = b""
    number: int = 0
    """Of the call that is answered."""


class Broker:
    def __init__(self, login: Login, cluster: str, framework_id: str | None) -> None:
        self.framework_id = framework_id
        self.arrivals: asyncio.Queue[Arrival] = asyncio.Queue()
        self._login = login
        self._cluster = cluster
        self._servers = deque(random.sample(login.servers, len(login.servers)))
        self._client = Client()
        self._error: Exception | None = None
        self._inbox = f"_INBOX.{uuid.uuid4().hex}"
        self._outbox: asyncio.Queue[tuple[bytes, str]] = asyncio.Queue()
        self._closed = asyncio.Event()
        self._was_admitted = False
        self._max_payload = 1_048_576

    @property
    def max_payload(self) -> int:
        """The most bytes that a call may have, according to the last broker."""
        return self._max_payload

    async def connect(self) -> None:
        """Gives up soon, because a first failure usually means wrong settings."""
        for attempt in range(FIRST_ATTEMPTS):
            await asyncio.sleep(PAUSE_SECONDS if attempt else 0)
            if (problem := await self._try_all()) is None:
                return
        advice = "Check MESETA_NATS_URL and MESETA_NATS_CREDENTIALS."
        raise MesetaError("CONNECT_FAILED", f"{problem}. {advice}")

    async def stay_connected(self) -> None:
        """Runs until it is cancelled."""
        while True:
            self.arrivals.put_nowait(Arrival("connected"))
            writer = asyncio.create_task(self._write())
            try:
                # The library reports a dead TLS connection only after it has tried to shut it down.
                while self._client.is_connected:
                    with contextlib.suppress(TimeoutError):
                        await asyncio.wait_for(self._closed.wait(), 1)
            finally:
                writer.cancel()
            self.arrivals.put_nowait(Arrival("interrupted"))
            reported = None
            while problem := await self._try_all():
                if problem != reported:
                    log.warning("%s; trying again", problem)
                reported = problem
                await asyncio.sleep(PAUSE_SECONDS * (0.5 + random.random()))

    def send(self, data: bytes, number: int | None = None) -> None:
        """With a number, the master answers."""
        if len(data) > (limit := self._client.max_payload) and self._client.is_connected:
            raise ValueError(f"the call has {len(data)} bytes, but the broker's limit is {limit}")
        self._outbox.put_nowait((data, "" if number is None else f"{self._inbox}.{number}"))

    async def flush(self) -> None:
        if self._client.is_connected:
            with contextlib.suppress(*FAILURES):
                await asyncio.wait_for(self._outbox.join(), 2)

    async def close(self) -> None:
        """Also sends what the library has buffered."""
        with contextlib.suppress(*FAILURES):
            await asyncio.wait_for(self._client.close(), 2)

    async def _write(self) -> None:
        subject = self._subject(self.framework_id or "", "call")
        while True:
            data, reply = await self._outbox.get()
            try:
                await self._client.publish(subject, data, reply)
            except FAILURES as error:
                log.debug("dropped a call: %s", error)
            self._outbox.task_done()

    async def _try_all(self) -> str | None:
        """Returns the problems if no broker admits the client."""
        problems = []
        for _ in range(len(self._servers)):
            self._servers.rotate()
            try:
                await self._log_in(self._servers[0])
                return None
            except (*FAILURES, MesetaError) as error:
                cause = self._error if isinstance(error, nats.errors.NoServersError) else error
                await self.close()
                # Permissions that were right once may be wrong for a moment.
                if isinstance(error, MesetaError) and not self._was_admitted:
                    raise
                # The library may still be writing when it is refused, and then misses the reason.
                is_refused = isinstance(cause, (BrokenPipeError, ConnectionResetError))
                text = "the broker closed the connection" if is_refused else str(cause)
                address = without_password(self._servers[0])
                problems.append(f"cannot log in at {address}: {text or 'no answer'}")
        return "; ".join(sorted(problems))

    async def _log_in(self, server: str) -> None:
        client = self._client = Client()
        closed = self._closed = asyncio.Event()

        async def on_closed() -> None:
            closed.set()

        await client.connect(
            **self._login.options(server),
            name="framework",
            allow_reconnect=False,
            max_reconnect_attempts=1,
            reconnect_time_wait=0,
            connect_timeout=5,
            # By default, it takes minutes to notice that a broker's host is dead.
            ping_interval=5,
            error_cb=self._on_error,
            closed_cb=on_closed,
        )
        self.framework_id = self.framework_id or await self._choose_id()
        await client.subscribe(f"{self._inbox}.*", cb=self._on_answer)
        await client.subscribe(self._subject(self.framework_id, "event"), cb=self._on_event)
        await client.subscribe(f"{self._cluster}.events.leader.*", cb=self._on_event)
        if await self._is_denied():
            whose = f"the framework {self.framework_id} of the cluster {self._cluster}"
            advice = "Check MESETA_CLUSTER, and leave out framework_id to use the login's own."
            raise MesetaError("DENIED", f"the login is not for {whose}. {advice}")
        known = {without_password(each) for each in self._servers}
        self._servers.extend({url.geturl() for url in client.discovered_servers} - known)
        self._outbox = asyncio.Queue()
        self._was_admitted = True
        self._max_payload = client.max_payload

    async def _choose_id(self) -> str:
        """A framework's login allows only its name. Only the broker knows the kind of a login."""
        own, token = str(uuid.uuid4()), self._login.token
        if "member" in token.get("nats", {}).get("tags", ()):
            advice = 'start it with "meseta framework run NAME -- COMMAND"'
            raise MesetaError("DENIED", f"a member's framework needs its own login: {advice}")
        if not token:
            return own
        trial = await self._client.subscribe(self._subject(own, "event"))
        is_denied = await self._is_denied()
        await trial.unsubscribe()
        return str(token["name"]) if is_denied else own

    async def _is_denied(self) -> bool:
        """Whether the broker has refused a subscription, which it reports only later."""
        # The library sends the first ping ahead of the subscriptions.
        await self._client.flush()
        await self._client.flush()
        error, self._error = self._error, None
        return "permissions violation" in str(error).lower()

    def _subject(self, framework_id: str, end: str) -> str:
        return f"{self._cluster}.framework.{framework_id}.{end}"

    async def _on_event(self, message: Msg) -> None:
        self.arrivals.put_nowait(Arrival("event", message.data))

    async def _on_answer(self, message: Msg) -> None:
        number = int(message.subject.rpartition(".")[2])
        self.arrivals.put_nowait(Arrival("answer", message.data, number))

    async def _on_error(self, error: Exception) -> None:
        self._error = error
        log.debug("broker: %r", error)
