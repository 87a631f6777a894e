"""Sends requests. Concurrent requests share a frame, and large requests are sent one at a time."""

from __future__ import annotations

from typing import Any, Callable

from ..errors import HoldfastError
from .call import KEEPALIVE, Call, State
from .failures import too_large
from .link import Link
from .platform import Platform
from .wire import FRAME_BYTES, frame_of, size_of

#: The limit on bytes in flight, which equals the maximum size of a value. A single request may
#: always be sent, whatever its size.
MAX_BYTES = 1_572_864
MAX_MESSAGES = 10_000
#: Requests below this size do not noticeably delay others.
LARGE_BYTES = 65_536


class Outbox:
    def __init__(
        self,
        platform: Platform,
        link: Link,
        lowest: Callable[[], int],
        on_unsendable: Callable[[Call, HoldfastError], None],
    ) -> None:
        self._platform = platform
        self._link = link
        self._lowest = lowest
        self._on_unsendable = on_unsendable
        self._queue: list[Call] = []
        self._cancels: list[int] = []
        self._is_planned = False
        #: True if the last frame contained one request, so the caller is probably not concurrent.
        self._is_sequential = False
        self.bytes = 0

    def add(self, call: Call, is_alone: bool = False) -> None:
        """`is_alone` means that the client has no other open request."""
        self._queue.append(call)
        if is_alone and self._is_sequential and not self._is_planned:
            self.flush()  # Waiting for more requests would only cost a loop iteration.
        else:
            self._plan()

    def cancel(self, number: int) -> None:
        self._cancels.append(number)
        self._plan()

    def clear(self) -> None:
        """Discards all unsent requests. Called when the connection has closed."""
        self._queue.clear()
        self._cancels.clear()
        self.bytes = 0

    def settled(self, call: Call) -> None:
        """Stops counting `call` as in flight on this connection."""
        if call.bytes:
            self.bytes = max(self.bytes - call.bytes, 0)
            call.bytes = 0
            if self._queue:
                self._plan()

    def _plan(self) -> None:
        if not self._is_planned:
            self._is_planned = True
            self._platform.soon(self.flush)

    def flush(self) -> None:
        self._is_planned = False
        if not self._link.is_open or not (self._queue or self._cancels):
            return
        now, before = self._platform.now(), self.bytes
        ready = self._ready(now)
        self._is_sequential = len(ready) == 1
        cancels, self._cancels = self._cancels, []
        # The caller has given up, so cancel the request. Only its outcome still matters.
        cancels += [one.id for one in ready if one.settled and one.undo is not None]
        if self.bytes - before >= LARGE_BYTES:
            # A node processes only complete frames, so a keep-alive must not share a frame with a
            # large value.
            self._send([one for one in ready if one.policy is KEEPALIVE], [])
            ready = [one for one in ready if one.policy is not KEEPALIVE]
        self._send(ready, cancels)
        if self._link.prober is not None:
            self._link.prober.review(now)

    def _ready(self, now: float) -> list[Call]:
        """Removes and returns the calls that may be sent now, in order."""
        ready: list[Call] = []
        rest: list[Call] = []
        for call in self._queue:
            if call.state is not State.QUEUED:
                continue
            is_counted = call.policy.is_limited and not call.policy.is_queued
            size = size_of(call.params) if is_counted else 0
            is_full = self.bytes > 0 and self.bytes + size > MAX_BYTES
            # Releases and keep-alives are always sent. Requests that wait in the cluster do not
            # count towards the limit while they wait.
            is_held = self._link.is_holding and call.policy is not KEEPALIVE
            if is_held or ((rest or is_full) and not call.policy.overtakes):
                rest.append(call)
                continue
            call.bytes = size
            self.bytes += size
            call.state = State.IN_FLIGHT
            if call.op != "lease.keepalive":
                self._link.policy.requested(now)
            ready.append(call)
        self._queue = rest
        return ready

    def _send(self, calls: list[Call], cancels: list[int]) -> None:
        messages: list[dict[str, Any]] = [
            {"id": call.id, "op": call.op, "params": call.params} for call in calls
        ]
        if messages:
            messages[0]["low"] = self._lowest()
        messages += [{"cancel": number} for number in cancels]
        self._send_all(calls, messages)

    def _send_all(self, calls: list[Call], messages: list[dict[str, Any]]) -> None:
        """Sends the messages, splitting them over several frames if a node's limits require it."""
        if not messages:
            return
        if len(messages) <= MAX_MESSAGES:
            frame = frame_of(messages)
            if len(frame) <= FRAME_BYTES:
                self._link.send(frame)
                return
            if len(messages) == 1:
                self._on_unsendable(calls[0], too_large(len(frame), FRAME_BYTES))
                return
        middle = len(messages) // 2
        self._send_all(calls[:middle], messages[:middle])
        self._send_all(calls[middle:], messages[middle:])
