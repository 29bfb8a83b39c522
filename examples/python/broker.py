"""The connection to the cluster's NATS brokers: login, TLS and JSON."""

import asyncio
import json
import logging
import os
import ssl
from pathlib import Path

import nats


class Failure(Exception):  # noqa: N818
    """Ends the program with a message."""


class Broker:
    """Sends the calls of one framework, and puts its events into one queue."""

    def __init__(self, framework_id):
        self.framework_id = framework_id
        self.cluster = os.environ.get("MESETA_CLUSTER") or "meseta"
        self.call_subject = f"{self.cluster}.framework.{framework_id}.call"
        self.events = asyncio.Queue()
        self.client = nats.NATS()
        self.last_error = None
        self.unanswered = 0  # requests in a row

    async def connect(self):
        url = os.environ.get("MESETA_NATS_URL") or "nats://127.0.0.1:4222"
        credentials = os.environ.get("MESETA_NATS_CREDENTIALS") or None
        try:
            await self.client.connect(
                url.split(","),
                user_credentials=credentials,
                tls=trust_authority_in(credentials) if credentials else None,
                connect_timeout=10,
                # By default, it takes minutes to notice that a broker's host is dead.
                ping_interval=5,
                # So that it tries the brokers in turn.
                dont_randomize=True,
                max_reconnect_attempts=1,
                reconnect_time_wait=1,
                reconnected_cb=self.on_reconnected,
                error_cb=self.on_error,
            )
        except (OSError, ValueError, nats.errors.Error) as error:
            cause = self.last_error or error
            # The library may still be writing when it is refused, and then misses the reason.
            if isinstance(cause, (BrokenPipeError, ConnectionResetError)):
                cause = "the broker closed the connection, as it does when it refuses a login"
            raise Failure(
                f"cannot log in at {url}: {cause}\n"
                "Check MESETA_NATS_URL and MESETA_NATS_CREDENTIALS."
            ) from error
        # The first login had to fail quickly. From now on, wait as long as it takes.
        self.client.options["max_reconnect_attempts"] = -1
        for subject in (f"framework.{self.framework_id}.event", "events.leader.*"):
            await self.client.subscribe(f"{self.cluster}.{subject}", cb=self.on_message)
        # A broker reports a forbidden subject only later. The round trip waits for that.
        # It takes two, because the library sends the first one ahead of the subscriptions.
        await self.client.flush()
        await self.client.flush()
        if "permissions violation" in str(self.last_error).lower():
            raise Failure(
                f"the login is not for the framework {self.framework_id} of {self.cluster}"
            )

    async def send(self, call):
        await self.client.publish(self.call_subject, json.dumps(call).encode())

    async def request(self, call):
        """Returns the master's answer, or an error in the same form."""
        try:
            data = json.dumps(call).encode()
            answer = await self.client.request(self.call_subject, data, timeout=5)
        except nats.errors.Error:
            self.unanswered += 1
            # A broker that is cut off from the others still answers pings.
            if self.unanswered % 3 == 0:
                await self.client.force_reconnect()
            return {"error": {"code": "NO_LEADER", "message": "no master answers"}}
        self.unanswered = 0
        return json.loads(answer.data)

    async def next_event(self):
        """Returns None after a second without events."""
        if self.client.is_closed:
            raise Failure(f"the broker closed the connection: {self.client.last_error}")
        try:
            async with asyncio.timeout(1):
                return await self.events.get()
        except TimeoutError:
            return None

    async def close(self):
        # Otherwise asyncio prints a harmless warning when a TLS connection ends.
        logging.getLogger("asyncio").setLevel(logging.ERROR)
        await self.client.close()

    async def on_message(self, message):
        self.events.put_nowait(json.loads(message.data))

    async def on_reconnected(self):
        self.events.put_nowait({"type": "RECONNECTED"})

    async def on_error(self, error):
        self.last_error = error


def trust_authority_in(credentials):
    """A credentials file ends with the certificate of the cluster's authority."""
    text = Path(credentials).read_text()
    if "BEGIN NATS USER JWT" not in text:
        raise ValueError(f"{credentials} is not a credentials file")
    start = text.find("-----BEGIN CERTIFICATE-----")
    return ssl.create_default_context(cadata=text[start:]) if start >= 0 else None
