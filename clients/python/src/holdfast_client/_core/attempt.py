"""One attempt to connect to one endpoint.

The attempt dials the endpoint, sends a hello message, and waits for the node's welcome message. A
keep-alive for the valid leases accompanies the hello.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Literal, Protocol

from ..errors import HoldfastError, error_from
from .address_book import AddressBook
from .platform import Cancel, Fields, Platform, Wire
from .renewal import Renewal
from .wire import frame_of, messages_of

#: How far an attempt has come. The stage "reached" means that the host has accepted it.
Stage = Literal["dialled", "reached", "open"]
#: The longest time for which an accepted handshake is kept.
KEPT_MS = 60_000


class AttemptOwner(Protocol):
    def on_progress(self, attempt: Attempt) -> None:
        """Called when the attempt has reached a new stage."""

    def on_overdue(self, attempt: Attempt, reason: str) -> None:
        """Called when an attempt that the host has accepted is overdue. The attempt continues."""

    def on_welcome(self, attempt: Attempt, welcome: Fields, rest: list[dict[str, Any]]) -> None: ...
    def on_failed(self, attempt: Attempt, reason: str, refusal: HoldfastError | None) -> None: ...


class Listener(Protocol):
    """Receives the events of a connection after its welcome message."""

    def on_frame(self, frame: bytes) -> None: ...
    def on_lost(self, reason: str) -> None: ...


class Attempt:
    def __init__(self, platform: Platform, owner: AttemptOwner, at: int, url: str) -> None:
        self._platform = platform
        self._owner = owner
        self.listener: Listener | None = None
        self.stage: Stage = "dialled"
        self.is_overdue = False
        #: If True, the hello message is not sent until the owner calls `greet`.
        self.defers_hello = False
        #: The index of this endpoint in the list of endpoints.
        self.at = at
        self.url = url
        #: If set, the book decides which clusters the client accepts.
        self.book: AddressBook | None = None
        self.wire: Wire | None = None
        #: The keep-alive that was sent with the hello message. The owner handles its response, so
        #: that the response has no effect if the owner rejects the node.
        self.renewal: Renewal | None = None
        self._timer: Cancel | None = None
        self._kept_until = platform.now() + KEPT_MS
        self._hello: dict[str, Any] = {}
        self._leases: Callable[[], list[str]] = list
        self._make_renewal: Callable[[], Renewal | None] = lambda: None
        self._leases_in_hello: list[str] = []
        #: The messages that arrived before the welcome message.
        self._early: list[dict[str, Any]] = []
        self._is_over = False

    def start(
        self,
        within_ms: float,
        client: str,
        leases: Callable[[], list[str]],
        make_renewal: Callable[[], Renewal | None],
    ) -> None:
        self._hello = {"v": 1, "client": client}
        self._leases = leases
        self._make_renewal = make_renewal
        self._timer = self._platform.after(within_ms, lambda: self.mark_overdue(within_ms))
        self._platform.token(self._dial)

    @property
    def covers_all_leases(self) -> bool:
        """Whether the hello message listed all of the client's current leases.

        The node sends events only for the listed leases.
        """
        return set(self._leases()) <= set(self._leases_in_hello)

    def mark_overdue(self, within_ms: float) -> None:
        """Reports that the node has not responded in time. Only the first report counts."""
        if self.is_overdue:
            return
        reason = f"no answer within {within_ms:.0f} ms"
        if self.stage == "dialled":
            self.fail(reason)
            return
        self.is_overdue = True
        self._cancel_timer()
        self._timer = self._platform.after(
            self._kept_until - self._platform.now(),
            lambda: self.fail(f"no answer within {KEPT_MS} ms"),
        )
        self._owner.on_overdue(self, reason)

    def use(self, listener: Listener) -> None:
        """Starts to use the connection, which ends the time limit of the attempt."""
        self.listener = listener
        self._cancel_timer()

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer()
            self._timer = None

    def drop(self) -> None:
        """Closes the connection. No further events are delivered."""
        self._is_over = True
        self._cancel_timer()
        if self.wire is not None:
            self.wire.close()
            self.wire = None

    def _dial(self, token: str | None, problem: str | None) -> None:
        if self._is_over:
            return
        if problem is not None:
            self.fail(f"could not get a token: {problem}")
            return
        if token:
            self._hello["token"] = token
        self.wire = self._platform.dial(self.url, self)

    def on_reached(self) -> None:
        if not self._is_over:
            self.stage = "reached"
            self._owner.on_progress(self)

    def on_open(self) -> None:
        if self._is_over or self.wire is None:
            return
        self.stage = "open"
        if not self.defers_hello:
            self.greet()
        if not self._is_over:
            self._owner.on_progress(self)

    def greet(self) -> None:
        """Sends the hello message on the open connection."""
        if self.wire is None:
            return
        leases = self._leases_in_hello = self._leases()
        hello = {**self._hello, "leases": leases} if leases else self._hello
        self.renewal = self._make_renewal()
        following = [] if self.renewal is None else [self.renewal.request]
        self.wire.send(frame_of([{"hello": hello}, *following]))

    def on_frame(self, frame: bytes) -> None:
        if self._is_over:
            return
        if self.listener is not None:
            self.listener.on_frame(frame)
            return
        try:
            messages = messages_of(frame)
        except ValueError as error:
            self.fail(f"the node sent a malformed frame: {error}")
            return
        if self.renewal is not None:
            # Nodes up to version 0.3.0 may answer the keep-alive before they send the welcome.
            while messages and "welcome" not in messages[0] and messages[0].get("id") != 0:
                self._early.append(messages.pop(0))
            if not messages:
                return
        first: Fields = messages[0] if messages else {}
        welcome = first.get("welcome")
        if not isinstance(welcome, dict):
            told = first.get("error")
            reason = error_from(told).message if isinstance(told, dict) else "not a Holdfast node"
            self.fail(reason)
            return
        objection = self.book.objection_to(self.at, welcome.get("clusterId")) if self.book else None
        if objection is not None:
            self.fail(objection)
            return
        rest, self._early = [*self._early, *messages[1:]], []
        self._owner.on_welcome(self, welcome, rest)

    def on_close(self, reason: str, refusal: Fields | None) -> None:
        if self._is_over:
            return
        if self.listener is not None:
            self.listener.on_lost(reason)
        else:
            self.fail(reason, None if refusal is None else error_from(refusal))

    def fail(self, reason: str, refusal: HoldfastError | None = None) -> None:
        """Closes the connection and reports the failure to the owner."""
        if self._is_over:
            return
        self.drop()
        self._owner.on_failed(self, reason, refusal)
