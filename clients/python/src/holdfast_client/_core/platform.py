"""The interfaces through which the core uses its environment. Times are in milliseconds."""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any, Callable, Protocol

Fields = Mapping[str, Any]
Cancel = Callable[[], None]
#: The clocks of two machines may differ in rate by 1 %.
CLOCK_RATE = 0.99
FOREVER = math.inf


class Wire(Protocol):
    """A connection to a node. Its events go to the :class:`WireEvents` that dialled it."""

    def send(self, frame: bytes) -> None: ...
    def close(self) -> None: ...
    @property
    def partial_bytes(self) -> int:
        """The number of bytes of an incomplete frame that have arrived."""


class WireEvents(Protocol):
    @property
    def sends_token(self) -> bool:
        """Whether the hello message will contain a token or password."""

    def on_lookup(self) -> None:
        """Called before a name is resolved. `choose` follows if the lookup succeeds."""

    def on_late_lookup(self, known: list[str], waited_ms: float) -> list[str]:
        """Returns which of the name's earlier addresses may replace a pending or failed lookup."""

    def choose(self, addresses: list[str]) -> str | None:
        """Returns which of the name's addresses to dial, or None to try them in turn."""

    def on_reached(self) -> None:
        """Called when the node's host has accepted the TCP connection."""

    def on_open(self) -> None: ...
    def on_frame(self, frame: bytes) -> None: ...
    def on_close(self, reason: str, refusal: Fields | None) -> None:
        """Called when the connection closes. `refusal` is set for a permanent rejection."""


class Platform(Protocol):
    def now(self) -> float:
        """Reads a monotonic clock that keeps running during system suspend."""

    def after(self, delay_ms: float, callback: Callable[[], None]) -> Cancel: ...
    def soon(self, callback: Callable[[], None]) -> None:
        """Runs `callback` after the current callback, so that requests can be batched."""

    def random(self) -> float: ...
    def dial(self, url: str, events: WireEvents) -> Wire: ...
    def token(self, callback: Callable[[str | None, str | None], None]) -> None:
        """Calls `callback` with the token (None if there is none) and an error message, if any."""

    has_new_tokens: bool
    """True if another call of `token` may produce a different token."""


class DeadlineTimer:
    """A single timer that serves many deadlines.

    `look` handles the expired deadlines and returns the next deadline.
    """

    def __init__(self, platform: Platform, look: Callable[[float], float]) -> None:
        self._platform = platform
        self._look = look
        self._at = FOREVER
        self._cancel: Cancel | None = None

    def add(self, at: float) -> None:
        if at >= self._at:
            return
        self.stop()
        self._at = at
        self._cancel = self._platform.after(max(at - self._platform.now(), 0), self._fire)

    def stop(self) -> None:
        self._at = FOREVER
        if self._cancel is not None:
            self._cancel()
            self._cancel = None

    def _fire(self) -> None:
        self._cancel = None
        self._at = FOREVER
        self.add(self._look(self._platform.now()))
