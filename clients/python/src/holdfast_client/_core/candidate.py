"""A connection that may replace a suspect connection.

A welcome message does not prove that the candidate is better, because its node may be just as slow
or have no quorum. A candidate therefore sends only keep-alives, until one of them gets a response.
"""

from __future__ import annotations

from typing import Any, Callable, Protocol

from .attempt import Attempt
from .patience import Patience
from .platform import Cancel, Fields, Platform
from .renewal import Renewal
from .wire import frame_of, messages_of

#: The pause before a keep-alive that failed temporarily is retried.
RETRY_MS = 100
#: The time after which a candidate without proof is overdue. Its endpoint may be a load balancer,
#: which the search dials again only beside overdue attempts.
PROOF_WITHIN_MS = 4000


class CandidateOwner(Protocol):
    patience: Patience

    def renewal(self) -> Renewal | None:
        """Returns a keep-alive for testing a candidate, or None if no lease is valid any more."""


class Candidate:
    """Calls `on_proven` when the candidate is ready to replace the suspect connection."""

    def __init__(
        self,
        platform: Platform,
        owner: CandidateOwner,
        attempt: Attempt,
        welcome: Fields,
        on_proven: Callable[[], None],
    ) -> None:
        self.welcome = welcome
        self._platform = platform
        self._owner = owner
        self._attempt = attempt
        self._on_proven = on_proven
        #: The keep-alive in flight.
        self._renewal: Renewal | None = None
        self._cancel: Cancel = lambda: None
        self._cancel_proof: Cancel = lambda: None
        self._is_stopped = False

    def start(self, rest: list[dict[str, Any]]) -> None:
        """`rest` contains the messages that arrived with the welcome."""
        self._attempt.listener = self
        self._cancel_proof = self._platform.after(
            PROOF_WITHIN_MS, lambda: self._attempt.mark_overdue(PROOF_WITHIN_MS)
        )
        if self._attempt.renewal is not None:
            self._attempt.renewal.receive(rest)
        self._proceed(self._attempt.renewal)

    def stop(self) -> None:
        """Stops sending keep-alives, but does not close the connection."""
        self._is_stopped = True
        self._cancel()
        self._cancel_proof()

    def _proceed(self, renewal: Renewal | None) -> None:
        """Takes the next step, depending on the state of the latest keep-alive."""
        self._renewal = None
        # If the response reported that a lease has ended, a callback of that lease may have stopped
        # the search.
        if self._is_stopped:
            return
        if renewal is not None and renewal.state == "pending":
            self._renewal = renewal
        elif renewal is not None and renewal.state == "retry":
            self._cancel = self._platform.after(self._owner.patience.pace(RETRY_MS), self._retry)
        else:
            # A permanent error, such as an expired token, is handled once the connection is in use.
            self._on_proven()

    def _retry(self) -> None:
        renewal = self._owner.renewal()
        if renewal is not None and self._attempt.wire is not None:
            self._attempt.wire.send(frame_of([renewal.request]))
        self._proceed(renewal)

    def on_frame(self, frame: bytes) -> None:
        """Ignores events, because the client rechecks its grants after every reconnect."""
        try:
            messages = messages_of(frame)
        except ValueError as error:
            self.on_lost(f"the node sent a malformed frame: {error}")
            return
        if self._renewal is not None:
            self._renewal.receive(messages)
            self._proceed(self._renewal)

    def on_lost(self, reason: str) -> None:
        self._attempt.fail(reason)
