"""One login at one broker. It opens the socket as nats-socket.ts does, and nats-py does the rest.

On its own, nats-py must be told whether a broker expects the TLS handshake first, hides what a
broker announces, and waits for a dead one to accept unsent data. No option changes this, so the
client overrides three of its methods, and its minor version is pinned.
"""

import asyncio
import contextlib
import json
import re
import ssl
import uuid
from collections.abc import Callable, Iterable, Sequence
from typing import Any, override

import nats.aio.client
import nats.errors
from nats.aio.transport import TcpTransport

from ._addresses import Address
from ._failures import WRONG_NAME, AttemptError, Stage, failure_of
from ._login import Login
from ._messages import Document, log

ACCEPT_SECONDS, GREETING_SECONDS, LOGIN_SECONDS = 2, 2, 20
# How long a broker that is known to use TLS has for its greeting.
TLS_GREETING_SECONDS = 0.3
# It gives up a silent broker after the third.
PING_SECONDS = 2
LINE_BYTES_MAX = 1_048_576
FAILURES = (OSError, ValueError, nats.errors.Error)
# OpenSSL's errors, by version, for bytes that are not TLS.
PLAIN_TEXT = ("WRONG_VERSION_NUMBER", "PACKET_LENGTH_TOO_LONG", "RECORD_LAYER_FAILURE")

_handshake_first: set[Address] = set()


class Socket(TcpTransport):
    """A stream to a broker, up to its greeting and the TLS handshake."""

    _io_reader: asyncio.StreamReader
    _io_writer: asyncio.StreamWriter

    def __init__(self, address: Address, login: Login) -> None:
        super().__init__()  # type: ignore[no-untyped-call]
        self.address = self.peer = address
        self.greeting: Document = {}
        self.is_encrypted = False
        self.is_greeting_exposed = False
        """Whether the greeting came before TLS, so that anybody may have changed it."""
        self._login = login
        self._stage = Stage.UNREACHABLE
        self._unread = self._held = b""

    async def open(self, names: Sequence[str], greeting_seconds: float) -> None:
        """The certificate must be valid for one of the names. Raises AttemptError."""
        for name in names:
            try:
                await self._open(name, greeting_seconds)
                break
            except FAILURES as error:
                self.abort()
                failure = failure_of(error, self._stage)
                if failure.verify_code not in WRONG_NAME or name == names[-1]:
                    raise failure from error

    def abort(self) -> None:
        if self._io_writer:
            self._io_writer.transport.abort()

    async def _open(self, name: str, greeting_seconds: float) -> None:
        self.is_encrypted = False
        await self._dial()
        async with asyncio.timeout(greeting_seconds):
            line = await self._await_greeting(name, greeting_seconds)
        self._stage = Stage.NO_LOGIN
        first, _, rest = line.partition(b"\n")
        if not re.fullmatch(rb"INFO\s+\{.*\}\s*", first):
            why = "it does not greet like a NATS server; check the port"
            raise AttemptError(Stage.REFUSED, why)
        if rest.startswith(b"-ERR "):
            raise AttemptError(Stage.REFUSED, rest[5:].decode().strip("'\r\n"))
        self.greeting, self._unread = json.loads(first[4:]), first
        if not self.is_encrypted and self._wants_tls():
            self.is_greeting_exposed = True
            await self._secure(name)

    async def _await_greeting(self, name: str, seconds: float) -> bytes:
        """With `handshake_first`, or behind a proxy, a broker is silent until TLS has begun."""
        if self.address not in _handshake_first:
            # Without a sign of TLS, a handshake is the last resort: it spoils a slow attempt.
            patience = TLS_GREETING_SECONDS if self._login.requires_tls else 0.75 * seconds
            with contextlib.suppress(TimeoutError):
                return await asyncio.wait_for(self._read_line(), patience)
        _handshake_first.discard(self.address)
        try:
            await self._secure(name)
            _handshake_first.add(self.address)
        except ssl.SSLError as error:
            if error.reason not in PLAIN_TEXT:
                raise
            # Its greeting was only late.
            self.abort()
            await self._dial()
        return await self._read_line()

    async def _dial(self) -> None:
        self._stage = Stage.UNREACHABLE
        opening = asyncio.open_connection(*self.address, happy_eyeballs_delay=0.25)
        self._io_reader, self._io_writer = await asyncio.wait_for(opening, ACCEPT_SECONDS)
        self._stage = Stage.NO_GREETING
        self.peer = Address(*(self._io_writer.get_extra_info("peername") or self.address)[:2])

    async def _read_line(self) -> bytes:
        """Also takes what came with the line, which must not pass for a part of the TLS stream."""
        data = b""
        while b"\n" not in data and len(data) < LINE_BYTES_MAX:
            if not (more := await self._io_reader.read(LINE_BYTES_MAX)):
                raise ConnectionResetError
            data += more
        return data

    def _wants_tls(self) -> bool:
        is_required = bool(self.greeting.get("tls_required"))
        has_tls = is_required or bool(self.greeting.get("tls_available"))
        if self._login.requires_tls and not has_tls:
            raise AttemptError(Stage.REFUSED, "it does not offer TLS")
        if is_required and self.greeting.get("tls_verify") and not self._login.has_certificate:
            raise AttemptError(Stage.REFUSED, "it requires a client certificate")
        return has_tls

    async def _secure(self, name: str) -> None:
        await self._io_writer.start_tls(self._login.tls_context(), server_hostname=name)
        self.is_encrypted = True

    @override
    async def readline(self) -> bytes:
        line, self._unread = self._unread, b""
        return line or await self._io_reader.readline()

    @override
    def write(self, payload: bytes) -> None:
        # A separate write of the ping that follows could fail, and hide the reason of a refusal.
        if payload.startswith(b"CONNECT "):
            self._held = payload
        else:
            self.writelines([self._held + payload])
            self._held = b""

    @override
    def writelines(self, payload: Iterable[bytes]) -> None:
        if not self._io_writer.is_closing():
            self._io_writer.writelines(payload)

    @override
    async def drain(self) -> None:
        """The reader reports the end of the connection."""
        with contextlib.suppress(OSError):
            await self._io_writer.drain()


class Client(nats.aio.client.Client):
    def __init__(self, socket: Socket) -> None:
        super().__init__()
        self.socket = socket
        self.inbox = ""
        """A new subject for answers, which may get one more token."""
        self.info: Document = {}
        """What the broker has last announced."""
        self.changed = asyncio.Event()
        """Set when `info` changes."""
        self.ended = asyncio.Event()
        self.on_denied: Callable[[str], None] = self._note_denial
        self._denial: str | None = None
        self._is_leaving = False

    async def log_in(self, login: Login, name: str) -> None:
        """Raises AttemptError."""
        is_private = "private-inbox" in login.tags
        prefix = f"_REPLY.{login.token['name']}" if is_private else "_INBOX"
        self.inbox = f"{prefix}.{uuid.uuid4().hex}"
        await self.connect(
            **login.options_for(self.socket.peer),
            name=name,
            inbox_prefix=prefix,
            allow_reconnect=False,
            connect_timeout=LOGIN_SECONDS,
            ping_interval=PING_SECONDS,
            error_cb=self._on_error,
        )
        if not self.is_connected:
            raise AttemptError(Stage.NO_LOGIN, "it hung up")

    async def is_denied(self) -> bool:
        """Whether the broker has refused a subscription, which it reports only later."""
        # The library sends the first ping ahead of the subscriptions.
        await self.flush()
        await self.flush()
        denial, self._denial = self._denial, None
        return denial is not None

    async def leave(self) -> None:
        """Sends what the library has buffered, and closes."""
        self._is_leaving = True
        with contextlib.suppress(*FAILURES):
            await asyncio.wait_for(self.close(), 1)
        self.socket.abort()

    def _note_denial(self, text: str) -> None:
        self._denial = text

    async def _on_error(self, error: Exception) -> None:
        log.debug("broker: %r", error)
        if "permissions violation" in str(error).lower():
            self.on_denied(str(error).removeprefix("nats: "))

    @override
    async def _connect_to_server(self, s: nats.aio.client.Srv) -> None:
        self._transport, self._transport_encrypted = self.socket, self.socket.is_encrypted

    @override
    async def _process_info(self, info: dict[str, Any], initial_connection: bool = False) -> None:
        self.info = info
        self.changed.set()

    @override
    async def _close(self, status: int, do_cbs: bool = True) -> None:
        self.ended.set()
        if not self._is_leaving:
            self.socket.abort()
        await super()._close(status, do_cbs)
