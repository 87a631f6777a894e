"""Manages the client's single connection and the search for a node.

Endpoints are dialled in turn. If an endpoint is slow, the next endpoint is dialled in parallel. The
client uses the first node that sends a welcome message; placement.py may move it later. It dials
only when a request needs a connection. While a lease is valid, a slow connection stays in use until
replacement.py has found a better connection.
"""

from __future__ import annotations

from typing import Any, Callable, Protocol

from ..errors import HoldfastError
from .address_book import AddressBook
from .attempt import Attempt, AttemptOwner
from .endpoints import shown
from .platform import FOREVER, Cancel, Fields, Platform
from .renewal import Probe, Renewal
from .replacement import Replacement
from .wire import messages_of

#: The timeout for a node's welcome message. Nodes up to version 0.3.0 delay the welcome by up to a
#: second in order to report the state of leases.
WELCOME_WITHIN_MS = 3000
#: The longer welcome timeout that applies with TLS or a password. After a node restarts, the
#: handshakes and logins of all its clients queue up.
SLOW_WELCOME_WITHIN_MS = 10_000
#: A host that is powered off never responds, so after this time the next host is dialled in
#: parallel.
NEXT_BESIDE_MS = 300
NEXT_BESIDE_OPEN_MS = 1200
#: All clients of a failed node reconnect at once. They wait longer before they dial in parallel, so
#: that they do not multiply the load on the other nodes.
MAX_NEXT_BESIDE_MS = 3000
NEXT_BESIDE_WITHOUT_LEASE_MS = 1000
MAX_NEXT_BESIDE_REACHED_MS = 5000
#: A connection that breaks within this time counts as a failed connection attempt.
LASTING_MS = 1000
#: Rejections within this time of a token refresh are assumed to refer to the old token.
RENEWED_MS = 400
FIRST_PAUSE_MS = 50
LONGEST_PAUSE_MS = 2000
#: An incomplete frame that makes no progress for this long is considered stalled.
STALLED_MS = 2000
SMALL_BYTES = 1024


class LinkOwner(Protocol):
    def is_needed(self) -> bool: ...
    def leases(self) -> list[str]: ...
    def lease_left(self) -> float: ...
    def probe(self) -> Probe | None: ...
    def next_request_id(self) -> int: ...
    def on_open(self, welcome: Fields, renewed: list[str]) -> None: ...
    def on_messages(self, messages: list[dict[str, Any]]) -> None: ...
    def on_down(self, reason: str) -> None: ...
    def on_stay(self) -> None: ...
    def on_moving(self) -> None: ...
    def on_unreachable(self, for_ms: float, refusal: HoldfastError | None) -> None: ...


class Link:
    def __init__(
        self, platform: Platform, urls: list[str], client: str, has_password: bool
    ) -> None:
        self._platform = platform
        self.urls = urls
        self._client = client
        self._has_password = has_password
        self.owner: LinkOwner
        self._state = "idle"
        # A random start spreads clients with the same list over the nodes.
        self._home = int(platform.random() * len(urls))
        #: Set if the client discovers members. `urls` is then the book's list, which grows.
        self.book: AddressBook | None = None
        #: The endpoint of the current or most recent connection.
        self.at: int | None = None
        #: The endpoints that remain to be dialled in this round.
        self._round: list[int] = []
        self._failed_rounds = 0
        self._since = 0.0
        self._opened_at = 0.0
        self._renewed_at = float("-inf")
        self.heard_at = 0.0
        self._partial = (0, 0.0)
        self._attempts: list[Attempt] = []
        self._current: Attempt | None = None
        self._refusals: list[HoldfastError] = []
        self._failures: dict[str, str] = {}
        self._timer: Cancel | None = None
        #: Cancels the move that is in progress. None at all other times.
        self.stop_move: Callable[[], None] | None = None
        #: True while new requests must wait, because the connection is about to change.
        self.is_holding = False
        self._replacement: Replacement | None = None

    @property
    def home(self) -> int:
        return self._home if self.book is None else self.book.home

    @property
    def is_open(self) -> bool:
        return self._state == "open"

    @property
    def has_new_tokens(self) -> bool:
        return self._platform.has_new_tokens

    @property
    def last_failure(self) -> str:
        """A readable explanation of why there is no connection, or "" if no attempt has failed."""
        reasons: dict[str, list[str]] = {}
        for url, reason in self._failures.items():
            reasons.setdefault(reason, []).append(url)
        return "; ".join(f"{', '.join(urls)}: {reason}" for reason, urls in reasons.items())

    def is_receiving(self, now: float) -> bool:
        """Returns True if an incomplete frame is still making progress."""
        wire = self._current.wire if self._current is not None else None
        size = wire.partial_bytes if wire is not None else 0
        if size != self._partial[0]:
            self._partial = (size, now)
        return size > SMALL_BYTES and now - self._partial[1] < STALLED_MS

    def want(self) -> None:
        """Starts connecting, because a request needs a connection."""
        if self._state == "idle":
            self._begin_round()

    def send(self, frame: bytes) -> None:
        if self.is_open and self._current is not None and self._current.wire is not None:
            self._current.wire.send(frame)

    def renew_token(self, reason: str) -> None:
        """Reconnects with a new token after the node has rejected the current token."""
        now = self._platform.now()
        if self.has_new_tokens and now - self._renewed_at >= RENEWED_MS:
            self._renewed_at = now
            self.rotate(reason)

    def rotate(self, reason: str) -> None:
        """Closes the current connection and dials the next endpoint."""
        if self.is_open:
            self._down(reason)

    @property
    def is_in_doubt(self) -> bool:
        """True while the client is searching for a replacement for the open connection."""
        return self._replacement is not None

    def doubt(self, reason: str) -> None:
        """Reports that the open connection is dead or slow, or that its node cannot serve requests.

        If a lease is valid, a late response may still renew the lease, so the connection is kept
        until another connection has renewed the lease. If no lease is valid, the connection is
        closed immediately. Call this method repeatedly for as long as the problem lasts.
        """
        if self._current is None:
            return
        if self.stop_move is not None:
            # The move may be waiting for a dead host, and the leases cannot wait that long.
            self.stay()
            self.owner.on_stay()
        if self.owner.probe() is None:
            self._down(reason)
        elif self._current is not None and self._replacement is None:
            self.note_failure(self._current, reason)
            least = NEXT_BESIDE_OPEN_MS if self._has_password else 0
            self._replacement = Replacement(
                self._platform, self, self._order(), lambda: max(self._patience, least)
            )
            self._replacement.dial_next()

    def trust(self) -> None:
        """Stops the search for a replacement, because the open connection delivered a response."""
        self._stop_replacement()
        self._failures.clear()

    def _stop_replacement(self) -> None:
        if self._replacement is not None:
            self._replacement.stop()
            self._replacement = None

    @property
    def may_move(self) -> bool:
        is_settled = self.is_open and not self.is_in_doubt and self.stop_move is None
        return is_settled and len(self.urls) > 1 and not self._has_password

    def stay(self) -> None:
        """Cancels the move that is in progress, if any. The caller must flush the requests."""
        if self.stop_move is not None:
            self.stop_move()
        self.stop_move = None
        self.is_holding = False

    def move_to(self, attempt: Attempt, welcome: Fields, rest: list[dict[str, Any]]) -> None:
        self._drop()
        self._state = "pausing"
        self.owner.on_moving()
        if self._state == "pausing":
            self._use(attempt, welcome, rest)
        else:
            attempt.drop()

    def close(self) -> None:
        self._state = "closed"
        self._drop()

    def _drop(self) -> None:
        self._plan(None, 0)
        for attempt in self._attempts:
            attempt.drop()
        self._attempts = []
        self.stay()
        self._stop_replacement()
        if self._current is not None:
            self._current.drop()
            self._current = None

    def _plan(self, callback: Callable[[], None] | None, after_ms: float) -> None:
        if self._timer is not None:
            self._timer()
        self._timer = None if callback is None else self._platform.after(after_ms, callback)

    # The following methods search for a node.

    def _order(self) -> list[int]:
        """After a failure, the order starts at a random other endpoint and ends with the same."""
        if self.book is not None:
            return self.book.order_after(self.at)
        count = len(self.urls)
        if self.at is None:
            return [(self.home + n) % count for n in range(count)]
        others = [(self.at + n) % count for n in range(1, count)]
        first = int(self._platform.random() * len(others))
        return [*others[first:], *others[:first], self.at]

    @property
    def _patience(self) -> float:
        """How long to wait for an endpoint before the next endpoint is dialled in parallel."""
        left = self.owner.lease_left()
        if self.at is None:
            return NEXT_BESIDE_MS
        if left == FOREVER:
            return NEXT_BESIDE_WITHOUT_LEASE_MS
        return min(max(left / 4, NEXT_BESIDE_MS), MAX_NEXT_BESIDE_MS)

    def _begin_round(self) -> None:
        self._round = self._order()
        self._refusals = []
        if not self._failures:
            self._since = self._platform.now()
        self._dial_next()

    def _dial_next(self) -> None:
        self._state = "dialling"
        at = self._round.pop(0)
        attempt = Attempt(self._platform, self, at, self.urls[at])
        self._attempts.append(attempt)
        self._plan_next(NEXT_BESIDE_MS)
        self.start(attempt)

    def start(self, attempt: Attempt) -> None:
        attempt.book = self.book
        is_slow = self._has_password or attempt.url.startswith("wss:")
        usual = SLOW_WELCOME_WITHIN_MS if is_slow else WELCOME_WITHIN_MS
        # An abandoned handshake loses its place in the node's queue, so wait if the leases allow.
        left = self.owner.lease_left()
        # A single endpoint may be a load balancer, where only a new attempt can reach another node.
        affordable = 0 if left == FOREVER else left * (0.75 if len(self.urls) > 1 else 0.5)
        within_ms = min(max(usual, affordable), SLOW_WELCOME_WITHIN_MS)
        attempt.start(within_ms, self._client, lambda: self.owner.leases()[:10_000], self.renewal)

    def _plan_next(self, after_ms: float) -> None:
        self._plan(self._dial_next if self._round else None, max(after_ms, self._patience))

    def on_reached(self) -> None:
        """Waits longer for a host that has accepted the connection.

        Its node is more likely to be busy with other handshakes than to be frozen, and the next
        node is just as busy. Half of the lease's time remains for another endpoint.
        """
        left = self.owner.lease_left()
        if left < FOREVER:
            self._plan_next(min(left / 2, MAX_NEXT_BESIDE_REACHED_MS))

    def on_connected(self) -> None:
        """Allows extra time for the welcome, since the node may check leases or a password."""
        self._plan_next(NEXT_BESIDE_OPEN_MS * (3 if self._has_password else 1))

    def on_failed(self, attempt: Attempt, reason: str, refusal: HoldfastError | None) -> None:
        self._attempts.remove(attempt)
        self.note_failure(attempt, reason)
        if refusal is not None:
            self._refusals.append(refusal)
        if self._round:
            self._dial_next()
        elif not self._attempts:
            self._round_failed()

    def _round_failed(self) -> None:
        self._failed_rounds += 1
        self._state = "pausing"
        is_refused = len(self._refusals) == len(self.book or self.urls)
        refusal = self._refusals[0] if is_refused else None
        self.owner.on_unreachable(self._platform.now() - self._since, refusal)
        if self._state != "pausing":
            return
        if not self.owner.is_needed():
            self._state = "idle"
            return
        longest = min(FIRST_PAUSE_MS * 2 ** min(self._failed_rounds - 1, 10), LONGEST_PAUSE_MS)
        self._plan(self._after_pause, longest * (1 + self._platform.random()) / 2)

    def _after_pause(self) -> None:
        self._state = "idle"
        if self.owner.is_needed():
            self._begin_round()

    def on_welcome(self, attempt: Attempt, welcome: Fields, rest: list[dict[str, Any]]) -> None:
        self._attempts.remove(attempt)
        self._drop()
        self._use(attempt, welcome, rest)

    def _use(self, attempt: Attempt, welcome: Fields, rest: list[dict[str, Any]]) -> None:
        renewed: list[str] = []
        if attempt.renewal is not None:
            attempt.renewal.receive(rest)
            renewed = attempt.renewal.answered_leases
        if self._state == "closed":  # The callback of an ended lease has closed the client.
            attempt.drop()
            return
        attempt.owner = self
        self._current = attempt
        self.at = attempt.at
        self._state = "open"
        self._opened_at = self.heard_at = self._platform.now()
        self._failures.clear()
        self.owner.on_open(welcome, renewed)
        if self.is_open and rest:
            self.owner.on_messages(rest)

    # Called by Replacement.

    def dial(self, at: int, owner: AttemptOwner) -> Attempt:
        attempt = Attempt(self._platform, owner, at, self.urls[at])
        self.start(attempt)
        return attempt

    def renewal(self) -> Renewal | None:
        probe = self.owner.probe()
        return None if probe is None else Renewal(self.owner.next_request_id(), probe)

    def note_failure(self, attempt: Attempt, reason: str) -> None:
        self._failures[shown(attempt.url)] = reason

    def replace(self, attempt: Attempt, welcome: Fields) -> None:
        # The candidate has discarded its events, so the leases must be checked again.
        attempt.renewal = None
        self._drop()
        self._state = "pausing"
        self.owner.on_down("another connection responded sooner")
        if self._state == "pausing":
            self._use(attempt, welcome, [])
        else:
            attempt.drop()

    # The following methods handle the open connection.

    def on_frame(self, frame: bytes) -> None:
        self.heard_at = self._platform.now()
        try:
            messages = messages_of(frame)
        except ValueError as error:
            self._down(f"the node sent a malformed frame: {error}")
            return
        if self._current is not None and self._current.renewal is not None:
            self._current.renewal.receive(messages)
        self.owner.on_messages(messages)

    def on_lost(self, reason: str) -> None:
        self._down(reason)

    def _down(self, reason: str) -> None:
        if not self.is_open:
            return
        if self._current is not None:
            self._failures[shown(self._current.url)] = reason
        self._drop()
        # This state prevents new connection attempts until the code below has decided what to do
        # next.
        self._state = "pausing"
        self._since = self._platform.now()
        has_lasted = self._since - self._opened_at >= LASTING_MS
        if has_lasted:
            self._failed_rounds = 0
        self.owner.on_down(reason)
        if self._state != "pausing":
            return
        if not self.owner.is_needed():
            self._state = "idle"
        elif has_lasted:
            self._begin_round()
        elif self._round:
            self._dial_next()
        else:
            self._round_failed()
