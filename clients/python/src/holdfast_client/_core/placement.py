"""Decides which node a client should be connected to, and moves the client there.

A busy client moves to the leader, which saves a network hop for each request. A quiet client stays
at its home endpoint, which it chose at random, or returns there. The failure of one node therefore
disconnects only that node's share of a fleet.

A move is optional, so any obstacle cancels it. Once the new socket is open, the client holds back
new requests and waits for the responses to its writes. The hello message is sent only then, so that
it lists every lease that those writes have created.
"""

from __future__ import annotations

from typing import Callable

from ..errors import HoldfastError
from .attempt import Attempt
from .call import KEEPALIVE, Call
from .endpoints import leader_among
from .link import Link
from .platform import FOREVER, Cancel, Fields, Platform
from .requests import Requests

#: A client is busy if this many requests succeed within `BUSY_WITHIN_MS`.
BUSY_REQUESTS = 50
BUSY_WITHIN_MS = 10_000
#: A client counts as quiet again after it has not been busy for this long.
QUIET_AFTER_MS = 60_000
SEEK_EVERY_MS = 10_000
#: A quiet client returns home after one to four times this delay. A fleet is then even again within
#: a minute, in time for the next restart of a rolling upgrade.
RETURN_AFTER_MS = 10_000
#: Each failed move doubles the delay before the next move of its kind.
MAX_DOUBLINGS = 4
#: The longest time for which a move holds back requests, except in a large fleet.
MAX_HOLD_MS = 250


class Placement:
    def __init__(
        self, platform: Platform, link: Link, requests: Requests, has_streams: Callable[[], bool]
    ) -> None:
        self.platform = platform
        self.link = link
        self.requests = requests
        #: A stream with a history prevents a move, because the history may have been compacted.
        self.has_streams = has_streams
        self._count = self._seeks = self._returns = 0
        self._counted_since = platform.now()
        self._busy_at = -FOREVER
        self._seek_at = self._return_at = 0.0

    def connected(self) -> None:
        now = self.platform.now()
        # Right after a failover, a large fleet has no time for optional handshakes.
        calm = self.link.policy.stretch(RETURN_AFTER_MS) - RETURN_AFTER_MS
        self._seek_at = now + calm * (1 / 3 + self.platform.random())
        if self.link.at == self.link.home:
            self._returns = 0
        else:
            self.plan_return(now)

    def served(self, call: Call) -> None:
        """Called for each successful response to a request that needs a quorum."""
        if call.policy.per_connection:
            if call.op == "lease.keepalive":
                self._return_if_due(self.platform.now())
            return
        self._count += 1
        if self._count < BUSY_REQUESTS:
            return
        now = self.platform.now()
        is_busy = now - self._counted_since <= BUSY_WITHIN_MS
        self._count, self._counted_since = 0, now
        if not is_busy or not self.link.prefers(self.link.at):
            self._return_if_due(now)
            return
        self._busy_at = now
        if now >= self._seek_at and self._may_move:
            self._seek_at = now + SEEK_EVERY_MS * 2 ** min(self._seeks, MAX_DOUBLINGS)
            self.requests.run(Call("cluster.status", {}, self._seek, KEEPALIVE), SEEK_EVERY_MS)

    @property
    def _may_move(self) -> bool:
        return self.link.may_move and not self.has_streams()

    def _seek(self, status: Fields | None, _error: HoldfastError | None) -> None:
        if status is None:
            return
        at = leader_among(self.link.urls, status)
        is_wanted = at >= 0 and self.link.prefers(at)
        self._seeks = self._seeks + 1 if is_wanted else 0
        if is_wanted and at != self.link.at and self._may_move:
            _Move(self, at, to_leader=True)

    def plan_return(self, now: float) -> None:
        after = RETURN_AFTER_MS * 2 ** min(self._returns, MAX_DOUBLINGS)
        self._return_at = now + after * (1 + 3 * self.platform.random())

    def _return_if_due(self, now: float) -> None:
        if self.link.at == self.link.home or now < self._return_at:
            return
        is_busy = now - self._busy_at < QUIET_AFTER_MS
        if (is_busy and self.link.prefers(self.link.at)) or not self._may_move:
            return
        self._returns += 1
        self.plan_return(now)
        _Move(self, self.link.home, to_leader=False)


class _Move:
    """One attempt to move. The old connection stays in use until the new node sends its welcome."""

    def __init__(self, placement: Placement, at: int, *, to_leader: bool) -> None:
        self._placement = placement
        self._link = placement.link
        self._to_leader = to_leader
        self._cancel_limit: Cancel = lambda: None
        self._cancel_check: Cancel = lambda: None
        self._attempt: Attempt | None = Attempt(
            placement.platform, self._link, self, at, is_move=True
        )
        self._link.stop_move = self._stop
        self._attempt.start()

    def _stop(self) -> None:
        self._cancel_limit()
        self._cancel_check()
        if self._attempt is not None:
            self._attempt.drop()

    def _cancel(self) -> None:
        self._placement.requests.flush()

    @property
    def _is_drained(self) -> bool:
        return self._placement.requests.is_drained and not self._placement.has_streams()

    def choose(self, attempt: Attempt, addresses: list[str]) -> None:
        return None

    def on_overdue(self, attempt: Attempt, reason: str) -> None:
        self._cancel()

    def on_progress(self, attempt: Attempt) -> None:
        if attempt.stage != "open":
            return
        self._link.is_holding = True
        limit = self._link.policy.stretch(MAX_HOLD_MS)
        self._cancel_limit = self._placement.platform.after(limit, self._cancel)
        self._greet_when_drained()

    def _greet_when_drained(self) -> None:
        if not self._is_drained:
            self._cancel_check = self._placement.platform.after(1, self._greet_when_drained)
        elif self._attempt is not None:
            self._attempt.greet()

    def on_welcome(self, attempt: Attempt, welcome: Fields) -> None:
        leader = welcome.get("leader")
        is_serving = leader is not None and welcome.get("serving") is not False
        is_wanted = leader == welcome.get("nodeId") if self._to_leader else is_serving
        # A node sends events only for the leases in the hello message.
        if is_wanted and attempt.covers_all_leases and self._is_drained:
            self._attempt = None
            self._link.use(attempt, welcome, is_move=True)
        else:
            self._cancel()

    def on_failed(self, attempt: Attempt, reason: str, refusal: HoldfastError | None) -> None:
        self._cancel()
