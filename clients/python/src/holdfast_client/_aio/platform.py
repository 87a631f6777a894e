"""Implements the core's clock, timers and connections with asyncio."""

from __future__ import annotations

import asyncio
import contextvars
import inspect
import os
import random
import sys
import time
from functools import cached_property, partial
from typing import Any, Callable

from .._core.endpoints import in_namespace
from .._core.platform import Cancel, WireEvents
from .._settings import Settings, authorization
from .lookup import Known
from .own_thread import in_own_thread
from .shared_request import SharedRequest
from .socket import Socket, look_up


def _clock() -> Callable[[], float]:
    """Returns a clock, in seconds, that keeps running while the system is suspended.

    The clock must keep running because leases continue to expire during a suspension. Test
    tools such as freezegun replace `time.monotonic` in every module, but not inside a `partial`.
    """
    if sys.platform == "linux":
        return partial(time.clock_gettime, time.CLOCK_BOOTTIME)
    if sys.platform == "darwin":
        # On macOS, time.monotonic stops during suspend.
        return partial(time.clock_gettime, time.CLOCK_MONOTONIC)
    return partial(time.monotonic)


clock = _clock()


class AsyncioPlatform:
    """Sockets and timers serve all callers, so they start without any context variables."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self.namespace = settings.namespace
        self.is_bound = False
        self.on_bound: list[Callable[[], None]] = []
        self.has_new_tokens = settings.has_new_tokens
        self._random = random.SystemRandom()
        self._sockets: set[Socket] = set()
        self._token = SharedRequest(self._ask_for_token)
        self._lookups: dict[tuple[str, int], SharedRequest[Any]] = {}
        self._known: Known = {}

    @cached_property
    def loop(self) -> asyncio.AbstractEventLoop:
        """The event loop. It is bound at first use, so locks can be created before a loop runs."""
        loop = asyncio.get_running_loop()
        self.is_bound = True
        for callback in self.on_bound:
            loop.call_soon(callback)
        return loop

    def bind(self) -> asyncio.AbstractEventLoop:
        return self.loop

    def now(self) -> float:
        return clock() * 1000

    def after(self, delay_ms: float, callback: Callable[[], None]) -> Cancel:
        is_cancelled = False

        def run() -> None:
            if not is_cancelled:
                callback()

        def cancel() -> None:
            nonlocal is_cancelled
            is_cancelled = True
            timer.cancel()

        # Run the callback one iteration later. Responses that arrived while the loop was blocked
        # are then read before the timer treats them as late.
        delay = min(delay_ms / 1000, 86_400)
        timer = self.loop.call_later(delay, self.loop.call_soon, run, context=contextvars.Context())
        return cancel

    def soon(self, callback: Callable[[], None]) -> None:
        self.loop.call_soon(callback, context=contextvars.Context())

    def random(self) -> float:
        return self._random.random()

    def dial(self, url: str, events: WireEvents) -> Socket:
        url, tls = in_namespace(url, self.namespace), self._settings.tls
        socket = contextvars.Context().run(
            Socket, url, events, tls, self._resolve, self._known, events.sends_token
        )
        self._sockets.add(socket)
        socket.ended.add_done_callback(lambda _: self._sockets.discard(socket))
        return socket

    def _resolve(self, host: str, port: int) -> asyncio.Future[Any]:
        lookup = self._lookups.setdefault((host, port), SharedRequest(partial(look_up, host, port)))
        return asyncio.shield(self._settings.variables.copy().run(lookup.join, self.loop))

    def token(self, callback: Callable[[str | None, str | None], None]) -> None:
        secret, user = self._settings.secret, self._settings.user
        if secret is None or isinstance(secret, str):
            callback(None if secret is None else authorization(user, secret), None)
            return

        def finished(result: asyncio.Future[str]) -> None:
            if (error := result.exception()) is None:
                callback(authorization(user, result.result()), None)
            else:
                callback(None, str(error) or type(error).__name__)

        result = self._settings.variables.copy().run(self._token.join, self.loop)
        result.add_done_callback(finished, context=contextvars.Context())

    async def _ask_for_token(self) -> str:
        source: Any = self._settings.secret
        if inspect.iscoroutinefunction(source):
            text = await source()
        else:
            # Call the user's token function in another thread, because it may block.
            found = await in_own_thread(source)
            text = await found if inspect.isawaitable(found) else found
        if not isinstance(text, str):
            raise TypeError("the token or password function must return a string")
        return text

    async def sockets_closed(self) -> None:
        """Waits for the sockets to close, so the last releases are sent before the loop stops."""
        for request in (self._token, *self._lookups.values()):
            request.cancel()
        ended = [socket.ended for socket in self._sockets]
        if ended:
            await asyncio.wait(ended, timeout=1)

    def forget_sockets(self) -> None:
        """Drops a forked process's copies of the sockets without sending anything to the nodes.

        The descriptors are redirected to the null device instead of being closed. The objects of
        the old event loop will eventually close these descriptors, and would close an unrelated
        file if a descriptor number had been reused.
        """
        nothing = os.open(os.devnull, os.O_RDWR)
        for socket in self._sockets:
            raw = socket.raw()
            if raw is not None and raw.fileno() >= 0:
                os.dup2(nothing, raw.fileno())
        os.close(nothing)
