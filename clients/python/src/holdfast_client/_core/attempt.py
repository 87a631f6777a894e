"""One attempt to connect to one endpoint.

The attempt dials the endpoint, sends a hello message, and waits for the node's welcome message. A
keep-alive for the valid leases accompanies the hello.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Literal, Protocol

from ..errors import HoldfastError, error_from
from .platform import Cancel, Fields, Platform, Wire
from .policy import LONGEST_WAIT_MS
from .renewal import Renewal
from .wire import frame_of, messages_of

if TYPE_CHECKING:
    from .link import Link

#: How far an attempt has come. The stage "reached" means that the host has accepted it.
Stage = Literal["dialled", "reached", "open"]
MAX_LEASES_IN_HELLO = 10_000
#: The least time for several attempts, of which the first may reach a frozen node.
ATTEMPTS_MS = 5000


class AttemptOwner(Protocol):
    def choose(self, attempt: Attempt, addresses: list[str]) -> str | None:
        """Returns which of the name's addresses to dial, or None to try them in turn."""

    def on_progress(self, attempt: Attempt) -> None:
        """Called when the attempt has reached a new stage."""

    def on_overdue(self, attempt: Attempt, reason: str) -> None:
        """Called when a preparation or an accepted handshake is overdue. The attempt continues."""

    def on_welcome(self, attempt: Attempt, welcome: Fields) -> None:
        """Called when the node's welcome arrives, and after each further frame until `use`."""

    def on_failed(self, attempt: Attempt, reason: str, refusal: HoldfastError | None) -> None: ...


class Attempt:
    """The attempt of a move sends no hello until its owner calls `greet`."""

    def __init__(
        self, platform: Platform, link: Link, owner: AttemptOwner, at: int, is_move: bool = False
    ) -> None:
        self._platform = platform
        self._link = link
        self._owner = owner
        self._is_move = is_move
        #: The index of this endpoint in the list of endpoints.
        self.at = at
        self.url = link.urls[at]
        self.address: str | None = None
        #: All addresses of the endpoint's name.
        self.resolved: list[str] = []
        self.stage: Stage = "dialled"
        self.is_overdue = self._is_used = self._is_over = False
        #: The local step that the attempt is waiting for. Its time does not count against the node.
        self.preparing: str | None = None
        self.wire: Wire | None = None
        #: The keep-alive that was sent with the hello message.
        self.renewal: Renewal | None = None
        self.welcome: Fields | None = None
        #: The time from the hello to the welcome.
        self.round_trip = self._greeted_at = 0.0
        self._timer: Cancel | None = None
        self._hello: dict[str, Any] = {"v": 1, "client": link.client}
        self._leases_in_hello: list[str] = []
        #: The messages other than the welcome that have arrived before `use`.
        self._early: list[dict[str, Any]] = []
        #: True if the attempt dials an earlier address, which may have passed to another server.
        self._is_unconfirmed = False

    def start(self) -> None:
        self._begin_step("the request for a token")
        self._platform.token(self._dial)

    def _begin_step(self, preparing: str | None) -> None:
        self.preparing, self.is_overdue = preparing, False
        self._cancel_timer()
        within = self._link.policy.handshake(self._link.has_password or self.url.startswith("wss:"))
        self._timer = self._platform.after(within, lambda: self._overdue(within))

    def _leases(self) -> list[str]:
        return self._link.owner.leases()[:MAX_LEASES_IN_HELLO]

    @property
    def covers_all_leases(self) -> bool:
        """Whether the hello message listed all of the client's current leases.

        The node sends events only for the listed leases.
        """
        return set(self._leases()) <= set(self._leases_in_hello)

    def _overdue(self, within_ms: float) -> None:
        if self.preparing is None and self.stage == "dialled":
            self.fail(self._lateness(within_ms))
            return
        self.is_overdue = True
        self._timer = self._platform.after(
            LONGEST_WAIT_MS - within_ms, lambda: self.fail(self._lateness(LONGEST_WAIT_MS))
        )
        self._owner.on_overdue(self, self._lateness(within_ms))

    def _lateness(self, ms: float) -> str:
        if self.preparing is None:
            return f"no answer within {ms:.0f} ms"
        return f"{self.preparing} has not finished within {ms:.0f} ms"

    def use(self) -> list[dict[str, Any]]:
        """Hands the connection to the link, and returns the messages that have arrived so far."""
        self._is_used = True
        self._cancel_timer()
        early, self._early = self._early, []
        return early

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
        self._begin_step(None)
        self.wire = self._platform.dial(self.url, self)

    @property
    def sends_token(self) -> bool:
        return "token" in self._hello

    def on_lookup(self) -> None:
        if not self._is_over:
            self._begin_step("the name lookup")

    def on_late_lookup(self, known: list[str], waited_ms: float) -> list[str]:
        link = self._link
        left = link.owner.lease_left()
        # Without a lease, both sides are infinite.
        is_urgent = left < max(link.policy.stretch(ATTEMPTS_MS), link.owner.shortest_ttl() / 3)
        # A working resolver should win, because its result is current.
        is_late = waited_ms >= min(left / 10, 1000)
        if self._is_over or self._is_move or not (is_urgent and is_late):
            return []
        usable = [address for address in known if address not in link.suspects]
        self._is_unconfirmed = bool(usable)
        return usable

    def _fail_unconfirmed(self, reason: str) -> None:
        """The failure is never permanent, because the name may have other addresses by now."""
        self._link.suspects.add(self.address)
        self.fail(f"the name was not resolved, and its earlier address failed: {reason}")

    def choose(self, addresses: list[str]) -> str | None:
        if self.preparing is not None and not self._is_over:
            self._begin_step(None)
        self.resolved = addresses
        self.address = self._owner.choose(self, addresses)
        return self.address

    def on_reached(self) -> None:
        if not self._is_over:
            self.stage = "reached"
            self._owner.on_progress(self)

    def on_open(self) -> None:
        if self._is_over or self.wire is None:
            return
        self.stage = "open"
        if not self._is_move:
            self.greet()
        if not self._is_over:
            self._owner.on_progress(self)

    def greet(self) -> None:
        """Sends the hello message on the open connection."""
        if self.wire is None:
            return
        leases = self._leases_in_hello = self._leases()
        hello = {**self._hello, "leases": leases} if leases else self._hello
        self._greeted_at = self._platform.now()
        self.renewal = self._link.owner.renewal()
        following = [] if self.renewal is None else [self.renewal.request]
        self.wire.send(frame_of([{"hello": hello}, *following]))

    def on_frame(self, frame: bytes) -> None:
        if self._is_over:
            return
        try:
            messages = messages_of(frame)
        except ValueError as error:
            self.on_close(f"the node sent a malformed frame: {error}", None)
            return
        if self._is_used:
            self._link.receive(messages)
            return
        if self.welcome is None and messages:
            self._greeted(messages[0])
            messages = messages[1:]
        self._early += messages
        # Another cluster would report that the leases have ended, so its welcome is checked first.
        if self.welcome is None or self._is_over:
            return
        if self.renewal is not None:
            self.renewal.receive(self._early)
        if not self._is_over:  # The callback of a lost lease may have closed the client.
            self._owner.on_welcome(self, self.welcome)

    def _greeted(self, message: Fields) -> None:
        welcome, told, book = message.get("welcome"), message.get("error"), self._link.book
        if not isinstance(welcome, dict):
            self.fail(error_from(told).message if isinstance(told, dict) else "not a Holdfast node")
        elif self._is_move and welcome.get("clusterId") != self._link.cluster:
            self.fail("the node belongs to another cluster")
        elif self._is_unconfirmed and welcome.get("clusterId") != self._link.cluster:
            self._fail_unconfirmed("the node belongs to another cluster")
        elif book and (
            objection := book.objection_to(self.at, welcome.get("clusterId"), welcome.get("nodeId"))
        ):
            self.fail(objection)
        elif "paceMs" not in welcome:  # Such a node would close the connection at every probe.
            self.fail("the node is too old for this client; upgrade the nodes first")
        else:
            self.welcome = welcome
            self.round_trip = self._platform.now() - self._greeted_at

    def on_close(self, reason: str, refusal: Fields | None) -> None:
        if self._is_over:
            return
        if self._is_used:
            self._link.rotate(reason)
        elif self._is_unconfirmed and refusal is not None:
            self._fail_unconfirmed(reason)
        else:
            self.fail(reason, None if refusal is None else error_from(refusal))

    def fail(self, reason: str, refusal: HoldfastError | None = None) -> None:
        """Closes the connection and reports the failure to the owner."""
        if self._is_over:
            return
        self.drop()
        self._owner.on_failed(self, reason, refusal)
