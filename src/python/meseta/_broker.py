"""A framework's use of its connection. It sends calls in order, and queues all that arrives."""

import asyncio
import itertools
import os
import uuid
from typing import Literal, NamedTuple

from nats.aio.msg import Msg

from ._client import Client
from ._connection import Connection, subject_token
from ._login import Login
from ._messages import MesetaError


class Arrival(NamedTuple):
    kind: Literal["event", "answer", "denied", "connected", "interrupted", "tick", "wake"]
    data: bytes = b""
    number: int = 0
    """Of the call that is answered."""


class Broker:
    def __init__(self, login: Login, cluster: str, framework_id: str | None) -> None:
        self.framework_id = framework_id
        self.is_id_new = False
        """Whether it has made the id up, so that no earlier instance can have tasks."""
        self.arrivals: asyncio.Queue[Arrival] = asyncio.Queue()
        self._login = login
        self._cluster = cluster
        self._connection = Connection(login, "framework", self._subscribe)
        self._inbox = self._call_subject = ""
        self._requests: dict[int, asyncio.Future[bytes]] = {}
        self._request_numbers = itertools.count(-1, -1)

    @property
    def max_payload(self) -> int:
        """The most bytes that a call may have, according to the last broker."""
        return self._connection.max_payload

    async def connect(self) -> None:
        await self._connection.connect()

    async def stay_connected(self) -> None:
        """Runs until it is cancelled."""

        def on_change(is_connected: bool) -> None:
            self.arrivals.put_nowait(Arrival("connected" if is_connected else "interrupted"))

        await self._connection.stay_connected(on_change)

    def send(self, data: bytes, number: int | None = None) -> None:
        """With a number, the master answers."""
        if len(data) > (limit := self.max_payload) and self._connection.client is not None:
            raise ValueError(f"the call has {len(data)} bytes, but the broker's limit is {limit}")
        reply = "" if number is None else f"{self._inbox}.{number}"
        self._connection.publish(self._call_subject, data, reply)

    def request(self, data: bytes) -> asyncio.Future[bytes]:
        """Sends a call whose answer bypasses `arrivals`. Cancel the result if none comes."""
        number = next(self._request_numbers)
        self.send(data, number)
        answer = self._requests[number] = asyncio.get_running_loop().create_future()
        answer.add_done_callback(lambda _: self._requests.pop(number))
        return answer

    async def flush(self) -> None:
        await self._connection.flush()

    async def close(self) -> None:
        await self._connection.close()

    async def _subscribe(self, client: Client) -> None:
        if "member" in self._login.tags:
            problem = f"the member {self._login.token['name']} needs a login for her framework"
            advice = 'start it with "meseta framework run NAME -- COMMAND"'
            raise MesetaError("DENIED", f"{problem}: {advice}")
        self.framework_id = self.framework_id or await self._choose_id(client)
        allowed = os.environ.get("MESETA_FRAMEWORK_ID") or self.framework_id
        # The broker would drop its calls without a word, which looks like a missing master.
        if allowed != self.framework_id and self._login.token.get("name", "").startswith("task:"):
            problem = f"the login is only for the framework {allowed}, not for {self.framework_id}"
            advice = "leave out framework_id. The login's id stays the same after a restart"
            raise MesetaError("DENIED", f"{problem}: {advice}")
        self._inbox = client.inbox
        self._call_subject = self._subject(self.framework_id, "call")
        await client.subscribe(f"{self._inbox}.*", cb=self._on_answer)
        await client.subscribe(self._subject(self.framework_id, "event"), cb=self._on_event)
        await client.subscribe(f"{self._cluster}.events.leader.*", cb=self._on_event)
        if await client.is_denied():
            whose = f"the framework {self.framework_id} of the cluster {self._cluster}"
            advice = "Check MESETA_CLUSTER, and leave out framework_id to use the login's own."
            raise MesetaError("DENIED", f"the login is not for {whose}. {advice}")
        client.on_denied = self._on_denied
        self._connection.leader_subject = self._call_subject

    async def _choose_id(self, client: Client) -> str:
        """A framework's login allows only its name. Only the broker knows the kind of a login."""
        own, name = str(uuid.uuid4()), self._login.token.get("name")
        if name:
            trial = await client.subscribe(self._subject(own, "event"))
            is_denied = await client.is_denied()
            await trial.unsubscribe()
            if is_denied:
                return str(name)
        self.is_id_new = True
        return own

    def _subject(self, framework_id: str, end: str) -> str:
        return f"{self._cluster}.framework.{subject_token(framework_id)}.{end}"

    def _on_denied(self, text: str) -> None:
        self.arrivals.put_nowait(Arrival("denied", text.encode()))
        # The broker has ended the subscription, because it has new permissions.
        if "subscription" in text.lower():
            self._connection.interrupt()

    async def _on_event(self, message: Msg) -> None:
        self.arrivals.put_nowait(Arrival("event", message.data))

    async def _on_answer(self, message: Msg) -> None:
        number = int(message.subject.rpartition(".")[2])
        if number >= 0:
            self.arrivals.put_nowait(Arrival("answer", message.data, number))
        elif (answer := self._requests.get(number)) and not answer.done():
            answer.set_result(message.data)
