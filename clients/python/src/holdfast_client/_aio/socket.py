"""One WebSocket connection over asyncio, built on the `websockets` package's sans-I/O protocol."""

from __future__ import annotations

import asyncio
import ipaddress
import json
import logging
import os
import socket as sockets
import ssl
from contextlib import suppress
from typing import Any, Union, cast

from websockets.client import ClientProtocol
from websockets.exceptions import InvalidStatus
from websockets.frames import Frame, Opcode
from websockets.protocol import State
from websockets.typing import Subprotocol
from websockets.uri import parse_uri

from .._core.endpoints import namespace_in
from .._core.platform import Fields, WireEvents
from .._files import tls_context
from .._settings import Tls
from .lookup import Known, Lookup, Resolve
from .own_thread import can_use_own_threads, in_own_thread

MAX_BYTES = 64 * 1024 * 1024
CLOSE_WITHIN = 1.0
#: The time for each address but the last, if a name's addresses are tried in turn.
NEXT_ADDRESS_AFTER = 0.25
BUFFER_BYTES = 65_536
#: Timeouts and rate limits are temporary. Other 4xx responses are permanent.
_PASSING = (408, 425, 429)
#: The start of the message with which a node of 0.12.0 rejects the path of a namespace.
_UNKNOWN_PATH = "this path does not accept WebSockets"
_DATA = (Opcode.TEXT, Opcode.BINARY, Opcode.CONT)
#: The loops of these modules resolve names in a thread pool that the application can fill.
_POOLED_RESOLVERS = ("asyncio.base_events", "uvloop.loop")
_quiet = logging.getLogger("holdfast.websocket")
_quiet.setLevel(logging.ERROR)

_UNTRUSTED = (
    "its certificate is not signed by a trusted CA; provide the CA's certificate "
    "(HOLDFAST_CACERT, or tls=Tls(ca_file=…))"
)


async def look_up(host: str, port: int) -> Any:
    """Uses a thread of its own if it can, unless the loop has been given another resolver."""
    resolve = asyncio.get_running_loop().getaddrinfo
    if not can_use_own_threads() or getattr(resolve, "__module__", None) not in _POOLED_RESOLVERS:
        return await resolve(host, port, type=sockets.SOCK_STREAM)
    return await in_own_thread(
        lambda: sockets.getaddrinfo(host, port, 0, sockets.SOCK_STREAM, 0, 0)
    )


class Socket(asyncio.BufferedProtocol):
    def __init__(
        self,
        url: str,
        events: WireEvents,
        tls: Union[Tls, ssl.SSLContext, None],
        resolve: Resolve = look_up,
        known: Known | None = None,
        sends_token: bool = False,
    ) -> None:
        self._loop = asyncio.get_running_loop()
        self._uri = parse_uri(url)
        known = {} if known is None else known
        exposes_token = sends_token and not (self._uri.secure and _verifies(tls))
        self._lookup = Lookup(self._uri.host, self._uri.port, resolve, known, exposes_token)
        self._events = events
        self._tls = tls
        self._protocol = ClientProtocol(
            self._uri,
            subprotocols=[Subprotocol("holdfast.v1.json")],
            max_size=MAX_BYTES,
            logger=_quiet,
        )
        self._transport: asyncio.Transport | None = None
        # Without a buffer of its own, asyncio would allocate and shrink 256 KiB for every read.
        self._buffer = memoryview(bytearray(BUFFER_BYTES))
        self._fragments: list[bytes] = []
        self._is_closed = False
        self.partial_bytes = 0
        self.ended = self._loop.create_future()
        self._dialling = self._loop.create_task(self._dial())
        self._dialling.add_done_callback(self._dialled)

    async def _dial(self) -> None:
        raw = None
        try:
            context = _context(self._tls) if self._uri.secure else None
            name = self._tls.server_name if isinstance(self._tls, Tls) else None
            raw = await self._reach()
            self._events.on_reached()
            await self._loop.create_connection(
                lambda: self,
                sock=raw,
                ssl=context,
                server_hostname=(name or self._uri.host) if context is not None else None,
            )
        except asyncio.CancelledError:
            # uvloop 0.21 closes the descriptor without telling `raw`, which would close it again.
            if raw is not None and not isinstance(self._loop, asyncio.BaseEventLoop):
                raw.detach()
            raise
        except Exception as error:
            # An unreported error would look like a node that does not answer.
            reason, is_final = _explained(error)
            self._end(reason, {"code": "UNAVAILABLE", "message": reason} if is_final else None)

    async def _reach(self) -> sockets.socket:
        """Opens a TCP connection to the address that the core chooses."""
        host, port = self._uri.host, self._uri.port
        if _is_address(host):
            return await self._connect((host, port))
        self._events.on_lookup()
        targets = await self._lookup.targets(self._events)
        chosen = self._events.choose(list(targets))
        if chosen is not None and not self._lookup.is_confirmed:
            confirmation = self._loop.create_task(self._confirm(chosen))
            self.ended.add_done_callback(lambda _: confirmation.cancel())
        *others, last = targets.values() if chosen is None else [targets[chosen]]
        for target in others:
            with suppress(OSError, asyncio.TimeoutError):
                return await asyncio.wait_for(self._connect(target), NEXT_ADDRESS_AFTER)
        return await self._connect(last)

    async def _confirm(self, address: str) -> None:
        if await self._lookup.contradicts(address) and not self._is_closed:
            self._events.on_close("the name no longer resolves to this address", None)

    async def _connect(self, target: tuple[Any, ...]) -> sockets.socket:
        family = sockets.AF_INET6 if ":" in target[0] else sockets.AF_INET
        # asyncio sets TCP_NODELAY only if the socket names its protocol.
        raw = sockets.socket(family, sockets.SOCK_STREAM, sockets.IPPROTO_TCP)
        try:
            raw.setblocking(False)
            if getattr(self._loop.sock_connect, "__module__", None) == "uvloop.loop":
                await _connect_directly(raw, target)
            else:
                await self._loop.sock_connect(raw, target)
        except BaseException:
            raw.close()
            raise
        return raw

    def _dialled(self, task: asyncio.Task[None]) -> None:
        """Handles the end of the dialling task.

        This code runs outside the task, because a task that is cancelled before it starts runs none
        of its own code.
        """
        if task.cancelled():
            self._end("cancelled", None)

    # Called by the core.

    def send(self, frame: bytes) -> None:
        if not self._is_closed and self._protocol.state is State.OPEN:
            self._protocol.send_text(frame)
            self._flush()

    def close(self) -> None:
        """Closes the connection after flushing the frames that were already sent."""
        if self._is_closed:
            return
        self._is_closed = True
        if self._transport is None:
            self._dialling.cancel()
            return
        # A node that is shutting down has already started the closing handshake.
        if self._protocol.state is State.OPEN:
            self._protocol.send_close(1000)
            self._flush()
        self._transport.close()
        self._loop.call_later(CLOSE_WITHIN, self._transport.abort)

    def raw(self) -> Any:
        """Returns the underlying socket, which a forked process must drop."""
        return None if self._transport is None else self._transport.get_extra_info("socket")

    # Called by asyncio.

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        # The transports of uvloop have the same methods but do not inherit from this class.
        self._transport = cast("asyncio.Transport", transport)
        if self._is_closed:
            self._transport.abort()
            return
        self._protocol.send_request(self._protocol.connect())
        self._flush()

    def get_buffer(self, _size_hint: int) -> memoryview:
        return self._buffer

    def buffer_updated(self, size: int) -> None:
        self.partial_bytes += size
        self._protocol.receive_data(bytes(self._buffer[:size]))
        self._flush()
        for event in self._protocol.events_received():
            if self._is_closed:
                return
            if isinstance(event, Frame):
                self._take(event)
            elif self._protocol.handshake_exc is None:
                self.partial_bytes = 0
                self._events.on_open()
        if self._protocol.handshake_exc is not None:
            self._end(*_refused(self._protocol.handshake_exc, self._uri.path))
            self.close()

    def eof_received(self) -> None:
        self._protocol.receive_eof()
        if self._protocol.handshake_exc is not None:
            self._end(*_refused(self._protocol.handshake_exc, self._uri.path))

    def connection_lost(self, _error: Exception | None) -> None:
        self._end(self._protocol.close_reason or "the connection was closed", None)

    def _take(self, frame: Frame) -> None:
        if frame.opcode in _DATA:
            self._fragments.append(bytes(frame.data))
            if frame.fin:
                whole, self._fragments = b"".join(self._fragments), []
                self.partial_bytes = 0
                self._events.on_frame(whole)

    def _flush(self) -> None:
        # uvloop raises on a write to a closed transport, whereas asyncio drops the data.
        if self._transport is not None and not self._transport.is_closing():
            chunks = self._protocol.data_to_send()
            data = b"".join(chunks)
            if data:
                self._transport.write(data)

    def _end(self, reason: str, refusal: Fields | None) -> None:
        if self.ended.done():
            return
        self.ended.set_result(None)
        if not self._is_closed:
            self._is_closed = True
            self._events.on_close(reason, refusal)


async def _connect_directly(raw: sockets.socket, target: tuple[Any, ...]) -> None:
    """Replaces uvloop's `sock_connect`, which resolves even an IP address in libuv's pool."""
    loop, writable = asyncio.get_running_loop(), asyncio.Event()
    with suppress(BlockingIOError, InterruptedError):
        raw.connect(target)
    loop.add_writer(raw.fileno(), writable.set)
    try:
        await writable.wait()
    finally:
        loop.remove_writer(raw.fileno())
    if code := raw.getsockopt(sockets.SOL_SOCKET, sockets.SO_ERROR):
        raise OSError(code, os.strerror(code))


def _is_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def _verifies(tls: Union[Tls, ssl.SSLContext, None]) -> bool:
    return not isinstance(tls, ssl.SSLContext) or tls.verify_mode != ssl.CERT_NONE


def _context(tls: Union[Tls, ssl.SSLContext, None]) -> ssl.SSLContext:
    if isinstance(tls, ssl.SSLContext):
        return tls
    tls = tls or Tls()
    return tls_context(tls.ca_file, tls.cert_file, tls.key_file)


def _explained(error: Exception) -> tuple[str, bool]:
    """Returns the reason for a connection failure, and whether the failure is permanent."""
    if isinstance(error, ssl.SSLCertVerificationError):
        if "self-signed" in str(error) or "self signed" in str(error) or "issuer" in str(error):
            return _UNTRUSTED, True
        return f"its certificate is not accepted: {error.verify_message}", True
    if isinstance(error, ssl.SSLError):
        if "WRONG_VERSION" in str(error) or "RECORD_LAYER" in str(error):
            return "the node does not use TLS on this port; use http:// in its URL", True
        return f"TLS: {error.reason or error}", False
    if isinstance(error, ConnectionRefusedError) or "Connect call failed" in str(error):
        return "connection refused", False
    if isinstance(error, sockets.gaierror):
        return "no such host name, or the name server does not answer", False
    return str(error) or type(error).__name__, False


def _refused(error: Exception, path: str) -> tuple[str, Fields | None]:
    """Interprets the response of a server that did not accept the WebSocket upgrade."""
    if not isinstance(error, InvalidStatus):
        return f"it is not a Holdfast node, or a proxy in front of it failed: {error}", None
    status = error.response.status_code
    told: Any = None
    try:
        told = json.loads(error.response.body or b"").get("error")
    except (ValueError, AttributeError):
        pass
    if isinstance(told, dict) and "message" in told:
        reason = str(told["message"])
        if reason.startswith(_UNKNOWN_PATH) and (namespace := namespace_in(path)):
            reason = f'the namespace "{namespace}" needs nodes of 0.13.0 or later; upgrade the node'
    else:
        reason = f"HTTP {status} instead of a WebSocket upgrade; check the endpoint and any proxy"
        told = {"code": "UNAVAILABLE"}
    is_final = 400 <= status < 500 and status not in _PASSING
    return reason, {**told, "message": reason} if is_final else None
