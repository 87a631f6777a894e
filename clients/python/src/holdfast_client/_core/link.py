"""Manages the client's single connection.

The client looks for a node (search.py) only when a request needs a connection, and placement.py may
move it later. A connection that is in doubt (prober.py) stays in use until the search has found a
better connection.
"""

from __future__ import annotations

import secrets
from collections.abc import Sequence
from functools import cached_property
from typing import Any, Callable, Protocol

from ..errors import HoldfastError
from .address_book import AddressBook
from .attempt import Attempt
from .endpoints import shown
from .platform import Fields, Platform
from .policy import Doubt, Policy
from .prober import Prober
from .renewal import Renewal
from .search import NOT_SERVING, Search

#: A connection that breaks within this time counts as a failed connection attempt.
LASTING_MS = 1000
#: Rejections within this time of a token refresh are assumed to refer to the old token.
RENEWED_MS = 400
_REASONS: dict[Doubt, str] = {
    "silent": "a request got no response",
    "not_serving": NOT_SERVING,
    "not_renewing": "a keep-alive got no response",
}


class LinkOwner(Protocol):
    def is_needed(self) -> bool: ...
    def leases(self) -> list[str]: ...
    def lease_left(self) -> float: ...
    def shortest_ttl(self) -> float: ...
    def is_busy(self) -> bool: ...
    def bytes_ahead(self) -> int: ...
    def renewal(self) -> Renewal | None: ...
    def next_request_id(self) -> int: ...
    def on_open(self, welcome: Fields, renewal: Renewal | None) -> None: ...
    def on_messages(self, messages: list[dict[str, Any]]) -> None: ...
    def on_down(self, reason: str) -> None: ...
    def on_state(self, state: str) -> None: ...
    def on_stay(self) -> None: ...
    def on_moving(self) -> None: ...
    def on_unreachable(self, for_ms: float, refusal: HoldfastError | None) -> None: ...


class Link:
    def __init__(
        self,
        platform: Platform,
        urls: list[str],
        has_password: bool,
        preferred: Sequence[str],
    ) -> None:
        self._platform = platform
        self.urls = urls
        self.has_password = has_password
        self.owner: LinkOwner
        self.policy = Policy()
        self._search = Search(platform, self)
        #: In the state "changing", the owner is being told of a lost connection and must not dial.
        self._state = "down"
        self._preferred = [urls.index(url) for url in preferred]
        # A random start spreads clients with the same list over the nodes.
        homes = self._preferred or range(len(urls))
        self._home = homes[int(platform.random() * len(homes))]
        #: Set if the client discovers members. `urls` is then the book's list, which grows.
        self.book: AddressBook | None = None
        #: The endpoint of the current or most recent connection.
        self.at: int | None = None
        self._since = 0.0
        self._opened_at = 0.0
        self._renewed_at = float("-inf")
        self.cluster: object = None
        #: Until the next connection, these addresses are dialled only if a lookup returns them.
        self.suspects: set[str | None] = set()
        self.prober: Prober | None = None
        #: The attempt that has become the open connection.
        self.current: Attempt | None = None
        self._failures: dict[str, str] = {}
        #: Cancels the move that is in progress. None at all other times.
        self.stop_move: Callable[[], None] | None = None
        #: True while new requests must wait, because the connection is about to change.
        self.is_holding = False

    @cached_property
    def client(self) -> str:
        """The first attempt generates the ID, so that clones of an unused client differ."""
        return secrets.token_hex(8)

    @property
    def home(self) -> int:
        return self._home if self.book is None or self._preferred else self.book.home

    def prefers(self, at: int | None) -> bool:
        """Whether the user prefers this endpoint, or has no preference."""
        return not self._preferred or at in self._preferred

    @property
    def is_open(self) -> bool:
        return self._state == "open"

    @property
    def has_new_tokens(self) -> bool:
        return self._platform.has_new_tokens

    @property
    def is_logging_in(self) -> bool:
        return not self.is_open and self._search.is_logging_in

    @property
    def last_failure(self) -> str:
        """A readable explanation of why there is no connection, or "" if no reason is known."""
        if self.is_logging_in:
            return (
                "a node accepted the connection but has not verified the password yet; "
                "it may be busy or have no quorum (increase the timeout, or use a token)"
            )
        reasons: dict[str, list[str]] = {}
        for url, reason in self._failures.items():
            reasons.setdefault(reason, []).append(url)
        return "; ".join(f"{', '.join(urls)}: {reason}" for reason, urls in reasons.items())

    def want(self) -> None:
        """Starts connecting, because a request needs a connection."""
        if self._state != "down":
            return
        if not self._failures and not self._search.is_active:
            self._since = self._platform.now()
        self._search.start()

    def send(self, frame: bytes) -> None:
        if self.is_open and self.current is not None and self.current.wire is not None:
            self.current.wire.send(frame)

    def renew_token(self, reason: str) -> None:
        """Reconnects with a new token after the node has rejected the current token."""
        now = self._platform.now()
        if self.has_new_tokens and now - self._renewed_at >= RENEWED_MS:
            self._renewed_at = now
            if self.is_open:
                self._search.stop()  # Pending attempts have obtained the old token.
            self.rotate(reason)

    @property
    def doubt(self) -> Doubt | None:
        return None if self.prober is None else self.prober.doubt

    @property
    def may_move(self) -> bool:
        is_settled = self.is_open and not self.doubt and self.stop_move is None
        return is_settled and len(self.urls) > 1 and not self.has_password

    def stay(self) -> None:
        """Cancels the move that is in progress, if any. The caller must flush the requests."""
        if self.stop_move is not None:
            self.stop_move()
        self.stop_move = None
        self.is_holding = False

    def close(self) -> None:
        self._state = "closed"
        self._search.stop()
        self._drop()

    def _drop(self) -> None:
        self.stay()
        if self.prober is not None:
            self.prober.stop()
            self.prober = None
        if self.current is not None:
            self.current.drop()
            self.current = None

    # Called by Search.

    def order(self) -> list[int]:
        """After a failure, the order starts at another endpoint and ends with the failed one."""
        count, home = len(self.urls), self.home
        if self.book is not None:
            order = self.book.order_after(self.at)
        elif self.at is None:
            order = [(home + n) % count for n in range(count)]
        else:
            others = [(self.at + n) % count for n in range(1, count)]
            start = int(self._platform.random() * len(others))
            order = [*others[start:], *others[:start], self.at]
        # Homes are spread evenly, so a fleet that dials them first also fills a restarted node.
        first = [home, *(at for at in order if at in self._preferred)]
        return list(dict.fromkeys([*(at for at in first if at != self.at and at in order), *order]))

    def on_failed(self, attempt: Attempt, reason: str) -> None:
        """Called when an attempt has failed or is overdue."""
        self._failures[shown(attempt.url)] = reason
        if self.doubt:
            self.owner.on_state("connecting" if self.doubt == "silent" else "no-quorum")

    def on_round_failed(self, refusal: HoldfastError | None) -> None:
        """Called when no endpoint has responded in time. `refusal` is set if all have refused."""
        for_ms = self._platform.now() - self._since
        self.owner.on_unreachable(for_ms, None if self.is_open else refusal)

    def use(self, attempt: Attempt, welcome: Fields, is_move: bool = False) -> None:
        """Takes over the connection of `attempt`, which replaces the open connection, if any."""
        now, doubt = self._platform.now(), self.doubt
        if self.is_open:
            self.policy.replaced(now)
            self._drop()
            self._state = "changing"
            if is_move:
                self.owner.on_moving()
            else:
                self.owner.on_down(_REASONS[doubt or "silent"])
        if self._state == "closed" or attempt.wire is None:  # A callback has closed the client.
            attempt.drop()
            return
        early = attempt.use()
        self.current, self.at, self.cluster = attempt, attempt.at, welcome.get("clusterId")
        self._state, self._opened_at = "open", now
        self._failures.clear()
        self.suspects.clear()
        self.policy.paced(welcome.get("paceMs"))
        self.policy.connected(now, attempt.round_trip, welcome.get("serving") is not False)
        self.prober = Prober(self._platform, self, attempt.wire)
        self.owner.on_open(welcome, attempt.renewal)
        if self.is_open and early:
            self.owner.on_messages(early)
        if self.prober is not None:
            self.prober.review(now)

    # The following methods handle the open connection.

    def receive(self, messages: list[dict[str, Any]]) -> None:
        if self.prober is not None:
            self.prober.received(messages)
        renewal = None if self.current is None else self.current.renewal
        if renewal is not None and renewal.receive(messages):
            self.policy.renewed()
        self.owner.on_messages(messages)
        if self.prober is not None and self.prober.doubt:
            self.prober.review(self._platform.now())

    def on_verdict(self, doubt: Doubt | None, is_new: bool) -> None:
        """Called repeatedly while the connection is in doubt, and once when the doubt is over."""
        if doubt is None:
            self._search.stop()
            self._failures.clear()
            self.owner.on_state("ready")
            return
        if not self._failures:
            self._since = self._platform.now()
            self._search.failed_rounds = 0
        if is_new and self.current is not None:
            self._failures[shown(self.current.url)] = _REASONS[doubt]
        if self.owner.is_needed():
            self._search.start()
        if self.stop_move is not None:
            self.stay()
            self.owner.on_stay()
        if is_new and doubt == "not_serving":
            self.owner.on_state("no-quorum")

    def on_dead(self) -> None:
        self.rotate(_REASONS["silent"])

    def rotate(self, reason: str) -> None:
        """Gives up the open connection, which may have closed already, and dials the next node."""
        if not self.is_open:
            return
        if self.current is not None:
            self._failures[shown(self.current.url)] = reason
        self._drop()
        self._state = "changing"
        self._since = self._platform.now()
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
        else:
            left, ttl = self.owner.lease_left(), self.owner.shortest_ttl()
            self._search.restart(self.policy.reconnect_delay(left, ttl))
        self._search.take_welcomed()
