"""Resolves a host name, and falls back to its earlier addresses while DNS is failing.

Operators move clients to another cluster by changing a name, so a connection to an earlier address
lasts only until a lookup contradicts it.

Resolvers also report some outages as a missing name, for example if a search domain does not
answer. A missing name therefore counts as a failed lookup, except where the next owner of the
address could read the client's token.
"""

from __future__ import annotations

import asyncio
import socket
import time
from collections.abc import Awaitable
from typing import Any, Callable

from .._core.platform import FOREVER, WireEvents

Resolve = Callable[[str, int], Awaitable[Any]]
#: The socket address for each IP address.
Targets = dict[str, tuple[Any, ...]]
#: The last successful result for each host and port.
Known = dict[tuple[str, int], Targets]

OFFER_EVERY = 0.1
REPEAT_AFTER = 2.0
#: This time covers the longest wait before a reconnect.
CORRECTION_LASTS = 3.0
_NO_SUCH_NAME = (socket.EAI_NONAME, getattr(socket, "EAI_NODATA", socket.EAI_NONAME))


class _Correction(Targets):
    """A result that has just closed a connection, and that the reconnect therefore uses.

    With another lookup, a slow resolver with rotating addresses would close every connection.
    """

    def __init__(self, targets: Targets) -> None:
        super().__init__(targets)
        self.until = time.monotonic() + CORRECTION_LASTS


class Lookup:
    """`exposes_token` is true if any server at the address would receive a token or password."""

    def __init__(
        self, host: str, port: int, resolve: Resolve, known: Known, exposes_token: bool = False
    ) -> None:
        self._name = (host, port)
        self._resolve = resolve
        self._known = known
        self._exposes_token = exposes_token
        #: False if `targets` has returned earlier addresses.
        self.is_confirmed = True

    def _ends_fallback(self, error: Exception) -> bool:
        is_unknown_name = isinstance(error, socket.gaierror) and error.errno in _NO_SUCH_NAME
        return is_unknown_name and self._exposes_token

    async def _current(self) -> Targets:
        try:
            resolved = await self._resolve(*self._name)
        except OSError as error:
            if self._ends_fallback(error):
                self._known.pop(self._name, None)
            raise
        targets = self._known[self._name] = {str(target[0]): target for *_, target in resolved}
        return targets

    async def targets(self, events: WireEvents) -> Targets:
        last = self._known.get(self._name)
        if last is None:
            return await self._current()
        if isinstance(last, _Correction) and time.monotonic() < last.until:
            return last
        loop = asyncio.get_running_loop()
        lookup, began = loop.create_task(self._current()), loop.time()
        # A late lookup continues, because the next attempt needs its answer if the node has moved.
        lookup.add_done_callback(lambda task: task.cancelled() or task.exception())
        while True:
            await asyncio.wait([lookup], timeout=OFFER_EVERY)
            if lookup.done() and lookup.exception() is None:
                return lookup.result()
            earlier = self._known.get(self._name, {})
            waited_ms = FOREVER if lookup.done() else (loop.time() - began) * 1000
            if usable := events.on_late_lookup(list(earlier), waited_ms):
                self.is_confirmed = False
                return {address: earlier[address] for address in usable}
            if lookup.done():
                return lookup.result()

    async def contradicts(self, address: str) -> bool:
        """Repeats the lookup until DNS answers, and returns whether the name has lost `address`."""
        while True:
            try:
                current = await asyncio.wait_for(self._current(), REPEAT_AFTER)
                if address not in current:
                    self._known[self._name] = _Correction(current)
                return address not in current
            except asyncio.TimeoutError:
                # The next lookup joins the pending lookup, so a slow answer still counts.
                await asyncio.sleep(OFFER_EVERY)
            except Exception as error:
                if self._ends_fallback(error):
                    return True
                await asyncio.sleep(REPEAT_AFTER)
