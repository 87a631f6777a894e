"""Manages the client's single connection.

The client looks for a node (search.py) only when a request needs a connection, and placement.py may
move it later. While a lease is valid, a suspect connection stays in use until the search has found
a better connection.
"""

from __future__ import annotations

from typing import Any, Callable, Protocol

from ..errors import HoldfastError
from .address_book import AddressBook
from .attempt import Attempt
from .dialling import Circumstances, reconnect_delay, welcome_within
from .endpoints import shown
from .patience import Patience
from .platform import FOREVER, Fields, Platform
from .renewal import Probe, Renewal
from .search import Search
from .wire import messages_of

#: A connection that breaks within this time counts as a failed connection attempt.
LASTING_MS = 1000
#: Rejections within this time of a token refresh are assumed to refer to the old token.
RENEWED_MS = 400
#: An incomplete frame that makes no progress for this long is considered stalled.
STALLED_MS = 2000
SMALL_BYTES = 1024


class LinkOwner(Protocol):
    def is_needed(self) -> bool: ...
    def leases(self) -> list[str]: ...
    def lease_left(self) -> float: ...
    def shortest_ttl(self) -> float: ...
    def probe(self) -> Probe | None: ...
    def next_request_id(self) -> int: ...
    def on_open(self, welcome: Fields, renewal: Renewal | None) -> None: ...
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
        self.patience = Patience(platform)
        self._search = Search(platform, self)
        #: In the state "changing", the owner is being told of a lost connection and must not dial.
        self._state = "down"
        # A random start spreads clients with the same list over the nodes.
        self._home = int(platform.random() * len(urls))
        #: Set if the client discovers members. `urls` is then the book's list, which grows.
        self.book: AddressBook | None = None
        #: The endpoint of the current or most recent connection.
        self.at: int | None = None
        self._since = 0.0
        self._opened_at = 0.0
        self._renewed_at = float("-inf")
        self.heard_at = 0.0
        self._partial = (0, 0.0)
        self._current: Attempt | None = None
        self._failures: dict[str, str] = {}
        #: Cancels the move that is in progress. None at all other times.
        self.stop_move: Callable[[], None] | None = None
        #: True while new requests must wait, because the connection is about to change.
        self.is_holding = False

    @property
    def home(self) -> int:
        return self._home if self.book is None else self.book.home

    @property
    def is_open(self) -> bool:
        return self._state == "open"

    @property
    def has_valid_lease(self) -> bool:
        return self.owner.lease_left() < FOREVER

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
        if self._state != "down":
            return
        if not self._failures and not self._search.is_active:
            self._since = self._platform.now()
        self._search.start()

    def send(self, frame: bytes) -> None:
        if self.is_open and self._current is not None and self._current.wire is not None:
            self._current.wire.send(frame)

    def renew_token(self, reason: str) -> None:
        """Reconnects with a new token after the node has rejected the current token."""
        now = self._platform.now()
        if self.has_new_tokens and now - self._renewed_at >= RENEWED_MS:
            self._renewed_at = now
            if self.is_open:
                self._search.stop()  # Pending attempts have obtained the old token.
            self.rotate(reason)

    def rotate(self, reason: str) -> None:
        """Closes the current connection and dials the next endpoint."""
        if self.is_open:
            self._down(reason)

    @property
    def is_in_doubt(self) -> bool:
        """True while the client is searching for a replacement for the open connection."""
        return self.is_open and self._search.is_active

    def doubt(self, reason: str) -> None:
        """Reports that the open connection is dead or slow, or that its node cannot serve requests.

        If a lease is valid, a late response may still renew the lease, so the connection is kept
        until another connection has renewed the lease. If no lease is valid, the connection is
        closed immediately, or as soon as a pending handshake is complete. Call this method
        repeatedly for as long as the problem lasts.
        """
        if self._current is None:
            return
        if self.stop_move is not None:
            # The move may be waiting for a dead host, and the leases cannot wait that long.
            self.stay()
            self.owner.on_stay()
        has_lease = self.owner.probe() is not None
        if not self.is_open:  # The callback of a lost lease has closed the client.
            return
        if self.is_in_doubt:
            self._search.start()
            if not has_lease:
                self._search.take_candidate()
        elif has_lease:
            self.note_failure(self._current, reason)
            self._search.failed_rounds = 0
            self._search.start()
        else:
            self.patience.failed()
            self._down(reason)

    def trust(self) -> None:
        """Stops the search for a replacement, because the open connection delivered a response."""
        self._search.stop()
        self._failures.clear()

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
        self._state = "changing"
        self.owner.on_moving()
        if self._state == "changing":
            self._use(attempt, welcome, rest)
        else:
            attempt.drop()

    def close(self) -> None:
        self._state = "closed"
        self._search.stop()
        self._drop()

    def _drop(self) -> None:
        self.stay()
        if self._current is not None:
            self._current.drop()
            self._current = None

    # Called by Search.

    def is_needed(self) -> bool:
        return self.owner.is_needed()

    def order(self) -> list[int]:
        """After a failure, the order starts at another endpoint and ends with the failed one."""
        count, home = len(self.urls), self.home
        if self.book is not None:
            order = self.book.order_after(self.at)
        elif self.at is None:
            order = [(home + n) % count for n in range(count)]
        else:
            others = [(self.at + n) % count for n in range(1, count)]
            first = int(self._platform.random() * len(others))
            order = [*others[first:], *others[:first], self.at]
        # Homes are spread evenly, so a fleet that prefers them also fills a restarted node.
        if self.at != home and home in order and self.patience.is_crowded:
            order.sort(key=lambda at: at != home)
        return order

    def circumstances(self) -> Circumstances:
        count = len(self.book or self.urls)
        tried = self._search.endpoints
        if self._current is not None:
            tried.add(self._current.at)
        return Circumstances(
            self.patience,
            is_reconnect=self.at is not None,
            is_replacing=self.is_open,
            has_password=self._has_password,
            has_untried_node=count == 1 or len(tried) < count,
            lease_left=self.owner.lease_left(),
        )

    def start(self, attempt: Attempt) -> None:
        attempt.book = self.book
        is_slow = self._has_password or attempt.url.startswith("wss:")
        within_ms = welcome_within(is_slow, self.owner.lease_left(), len(self.urls))
        attempt.start(within_ms, self._client, lambda: self.owner.leases()[:10_000], self.renewal)

    def renewal(self) -> Renewal | None:
        probe = self.owner.probe()
        return None if probe is None else Renewal(self.owner.next_request_id(), probe)

    def note_failure(self, attempt: Attempt, reason: str) -> None:
        self._failures[shown(attempt.url)] = reason

    def on_round_failed(self, refusals: list[HoldfastError]) -> None:
        if not self.is_open:
            refusal = refusals[0] if len(refusals) == len(self.book or self.urls) else None
            self.owner.on_unreachable(self._platform.now() - self._since, refusal)

    def on_found(self, attempt: Attempt, welcome: Fields, rest: list[dict[str, Any]]) -> None:
        if self.is_open:
            self.patience.failed()
            self._drop()
            self._state = "changing"
            self.owner.on_down("another connection responded sooner")
        self._use(attempt, welcome, rest)

    def _use(self, attempt: Attempt, welcome: Fields, rest: list[dict[str, Any]]) -> None:
        if self._state != "closed" and attempt.renewal is not None:
            # The response may end a lease, whose callback must not start another search.
            self._state = "changing"
            attempt.renewal.receive(rest)
        if self._state == "closed":  # A callback has closed the client.
            attempt.drop()
            return
        attempt.use(self)
        self._current = attempt
        self.at = attempt.at
        self._state = "open"
        self._opened_at = self.heard_at = self._platform.now()
        self._failures.clear()
        self.patience.connected()
        self.owner.on_open(welcome, attempt.renewal)
        if self.is_open and rest:
            self.owner.on_messages(rest)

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
        self._state = "changing"
        self._since = self._platform.now()
        self.patience.disconnected()
        has_lasted = self._since - self._opened_at >= LASTING_MS
        if has_lasted:
            self._search.failed_rounds = 0
        self.owner.on_down(reason)
        if self._state != "changing":
            return
        self._state = "down"
        # A search for a replacement continues, so that its handshakes keep their places.
        if not self.owner.is_needed():
            self._search.stop()
        elif not has_lasted:
            self._search.resume()
        elif self.patience.is_crowded:
            left, ttl = self.owner.lease_left(), self.owner.shortest_ttl()
            self._search.restart(reconnect_delay(left, ttl))
        else:
            self._search.restart(0)
        self._search.take_candidate()
