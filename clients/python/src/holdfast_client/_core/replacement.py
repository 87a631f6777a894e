"""Searches for a replacement for a slow or unresponsive connection.

The old connection stays in use during the search. A welcome message does not prove that a candidate
connection is better, because its node may be just as slow or have no quorum. Each candidate
therefore sends only a keep-alive, and the first candidate to get a response replaces the old
connection.
"""

from __future__ import annotations

from typing import Any, Callable, Protocol

from ..errors import HoldfastError
from .attempt import Attempt, AttemptOwner
from .platform import Cancel, Fields, Platform
from .renewal import Renewal
from .wire import frame_of, messages_of

#: The pause before a keep-alive that failed temporarily is retried.
RETRY_MS = 100
#: If a candidate gets no response to its keep-alive within this time, its endpoint is dialled
#: again.
MAX_SILENCE_MS = 4000
FIRST_PAUSE_MS = 100
MAX_PAUSE_MS = 2000


class ReplacementOwner(Protocol):
    def dial(self, at: int, owner: AttemptOwner) -> Attempt:
        """Starts an attempt for the endpoint with this index."""

    def renewal(self) -> Renewal | None:
        """Returns a keep-alive for testing a candidate, or None if no lease is valid any more."""

    def note_failure(self, attempt: Attempt, reason: str) -> None: ...

    def replace(self, attempt: Attempt, welcome: Fields) -> None:
        """Called when the search succeeds.

        The owner takes over the connection of `attempt`, which has no request in flight.
        """


class Replacement:
    """Dials `endpoints` in order.

    The next endpoint is dialled after `next_after_ms()`, or as soon as a candidate fails.
    """

    def __init__(
        self,
        platform: Platform,
        owner: ReplacementOwner,
        endpoints: list[int],
        next_after_ms: Callable[[], float],
    ) -> None:
        self.platform = platform
        self.owner = owner
        self.is_stopped = False
        self._endpoints = endpoints
        self._next_after_ms = next_after_ms
        self._candidates: list[_Candidate] = []
        self._cancel: Cancel = lambda: None

    def dial_next(self) -> None:
        if len(self._candidates) == len(self._endpoints):
            return
        self._cancel()
        self._cancel = self.platform.after(self._next_after_ms(), self.dial_next)
        candidate = _Candidate(self, self._endpoints[len(self._candidates)])
        self._candidates.append(candidate)
        candidate.dial()

    def stop(self) -> None:
        """Closes all candidate connections. No further events are delivered."""
        self.is_stopped = True
        self._cancel()
        for candidate in self._candidates:
            candidate.stop()


class _Candidate:
    """Keeps trying one endpoint until the node answers a keep-alive or the search is stopped."""

    def __init__(self, search: Replacement, at: int) -> None:
        self._search = search
        self._at = at
        self._attempt: Attempt | None = None
        self._welcome: Fields = {}
        #: The keep-alive in flight.
        self._renewal: Renewal | None = None
        self._cancel: Cancel = lambda: None
        self._pause_ms = FIRST_PAUSE_MS

    def dial(self) -> None:
        self._attempt = self._search.owner.dial(self._at, self)

    def stop(self) -> None:
        self._cancel()
        if self._attempt is not None:
            self._attempt.drop()

    def _after(self, delay_ms: float, callback: Callable[[], None]) -> None:
        self._cancel()
        self._cancel = self._search.platform.after(delay_ms, callback)

    def on_reached(self) -> None:
        pass

    def on_connected(self) -> None:
        pass

    def on_welcome(self, attempt: Attempt, welcome: Fields, rest: list[dict[str, Any]]) -> None:
        self._welcome = welcome
        if attempt.renewal is not None:
            attempt.renewal.receive(rest)
        self._proceed(attempt.renewal)

    def _proceed(self, renewal: Renewal | None) -> None:
        """Takes the next step, depending on the state of the latest keep-alive."""
        self._renewal = None
        # If the response reported that a lease has ended, a callback of that lease may have stopped
        # the search.
        if self._search.is_stopped:
            return
        if renewal is not None and renewal.state == "pending":
            self._renewal = renewal
            self._after(MAX_SILENCE_MS, lambda: self.on_lost("a keep-alive got no response"))
        elif renewal is not None and renewal.state == "retry":
            self._after(RETRY_MS, self._retry)
        else:
            # A permanent error, such as an expired token, is handled once the connection is in use.
            self._found()

    def _retry(self) -> None:
        renewal = self._search.owner.renewal()
        if renewal is not None and self._attempt is not None and self._attempt.wire is not None:
            self._attempt.wire.send(frame_of([renewal.request]))
        self._proceed(renewal)

    def on_frame(self, frame: bytes) -> None:
        """Handles a frame on the candidate connection.

        Events are ignored, because the client rechecks its grants after every reconnect.
        """
        try:
            messages = messages_of(frame)
        except ValueError as error:
            self.on_lost(f"the node sent a malformed frame: {error}")
            return
        if self._renewal is not None:
            self._renewal.receive(messages)
            if self._renewal.state != "pending":
                self._proceed(self._renewal)

    def _found(self) -> None:
        if self._attempt is None:
            return
        self._cancel()
        if not self._attempt.covers_all_leases:
            # A lease was granted on the old connection in the meantime. The candidate's hello did
            # not list that lease, so the node would not report its lost locks on this connection.
            self._attempt.drop()
            self.dial()
            return
        attempt, self._attempt = self._attempt, None
        self._search.owner.replace(attempt, self._welcome)

    def on_lost(self, reason: str) -> None:
        if self._attempt is not None:
            self.on_failed(self._attempt, reason, None)

    def on_failed(self, attempt: Attempt, reason: str, refusal: HoldfastError | None) -> None:
        attempt.drop()
        self._after(self._pause_ms * (1 + self._search.platform.random()) / 2, self.dial)
        self._pause_ms = min(self._pause_ms * 2, MAX_PAUSE_MS)
        self._search.owner.note_failure(attempt, reason)
        self._search.dial_next()
