"""Finds a node, because the client has no connection or because its connection is in doubt.

The search dials all addresses in rounds, at the pace that policy.py sets. A handshake that a host
has accepted stays open even when it is overdue, because a new handshake would join the end of the
same queue. The kernel of a frozen node accepts connections too, so the search still dials other
addresses, but more slowly with each handshake that is pending.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..errors import HoldfastError
from .addresses import Addresses
from .attempt import Attempt
from .platform import Cancel, Fields, Platform
from .policy import BALANCER_ATTEMPTS, Progress

if TYPE_CHECKING:
    from .link import Link

NOT_SERVING = "the node has no quorum or makes no progress"
#: The interval at which a search with overdue attempts checks that it is still needed.
NEED_CHECK_MS = 2500


class Search:
    def __init__(self, platform: Platform, link: Link) -> None:
        self._platform = platform
        self._link = link
        self._addresses = Addresses(platform)
        self._attempts: list[Attempt] = []
        self._refusals: dict[int, HoldfastError] = {}
        #: The addresses that have accepted a connection during this search.
        self._reached: set[str | None] = set()
        #: The endpoints of this round in order, with the number of addresses that were dialled.
        self._round: dict[int, int] = {}
        self.failed_rounds = 0
        self._timer: Cancel | None = None
        self._need_timer: Cancel | None = None
        #: True if no connection has been needed since the last check.
        self._is_unneeded = False
        #: False if no further address will be dialled. Attempts may still be pending.
        self._is_dialling = False
        #: True if a connection was in use during this search, and may have obtained further leases.
        self._had_connection = False

    @property
    def is_active(self) -> bool:
        return self._is_dialling or bool(self._attempts)

    @property
    def is_logging_in(self) -> bool:
        """True if a node may be verifying the client's password."""
        return self._link.has_password and any(one.stage == "open" for one in self._attempts)

    def start(self) -> None:
        """Begins a new round, unless the search is already dialling."""
        self._is_unneeded = False
        if not self._is_dialling:
            self.restart(0)

    def restart(self, delay_ms: float) -> None:
        """Begins a new round after a delay, unless a pending attempt may still succeed in time."""
        if self._is_dialling and not self._are_all_overdue:
            return
        self._is_dialling, self._round = True, {}
        self._dial_after(delay_ms)

    def resume(self) -> None:
        """Continues the previous round, because the connection that it found has not lasted."""
        if not self._is_dialling:
            self._is_dialling = True
            self._after_failure(0)

    def take_welcomed(self) -> None:
        """Uses any node that has sent its welcome, because the old connection has closed."""
        for attempt in reversed(self._attempts):
            if attempt.welcome is not None:
                self._found(attempt, attempt.welcome)
                return

    def stop(self) -> None:
        """Closes all pending attempts. No further events are delivered."""
        self._is_dialling = self._had_connection = self._is_unneeded = False
        self._cancel_timer()
        if self._need_timer is not None:
            self._need_timer()
            self._need_timer = None
        self._refusals.clear()
        self._reached.clear()
        while self._attempts:
            self._attempts.pop().drop()

    @property
    def _are_all_overdue(self) -> bool:
        return all(attempt.is_overdue for attempt in self._attempts)

    @property
    def _accepted(self) -> int:
        return sum(attempt.stage != "dialled" for attempt in self._attempts)

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer()
            self._timer = None

    def _dial_after(self, delay_ms: float) -> None:
        self._cancel_timer()
        if delay_ms > 0:
            self._timer = self._platform.after(delay_ms, self._on_timer)
        else:
            self._dial_next()

    def _on_timer(self) -> None:
        self._timer = None
        if self._untried or self._link.owner.is_needed():
            self._dial_next()
        else:
            self._is_dialling = False

    def _dial_next(self) -> None:
        """If nothing may be dialled, the search continues when an attempt fails or is overdue."""
        if not self._untried:
            if not self._attempts:
                self._refusals.clear()
            pending = [attempt.at for attempt in self._attempts]
            self._round = {at: pending.count(at) for at in self._link.order()}
        is_early = self._may_be_balancer and self._accepted < BALANCER_ATTEMPTS
        if self._untried:
            self._dial(self._untried[0])
        elif any(one.preparing and not one.is_overdue for one in self._attempts):
            self._dial_after(self._gap)  # Another attempt would wait for the same lookup or token.
        elif is_early or self._are_all_overdue:
            # An address may be a load balancer, where only a new connection can reach another node.
            self._dial(min(self._round, key=lambda at: self._round[at]))

    @property
    def _untried(self) -> list[int]:
        """The endpoints that have an address which this round has not dialled."""
        return [at for at, dialled in self._round.items() if dialled < self._addresses.count_of(at)]

    @property
    def _has_one_address(self) -> bool:
        return sum(self._addresses.count_of(at) for at in self._round) == 1

    @property
    def _may_be_balancer(self) -> bool:
        """A balancer's name may have further addresses at which nothing listens, such as `::1`."""
        return self._has_one_address or len(self._round) == len(self._reached) == 1

    @property
    def _gap(self) -> float:
        link = self._link
        progress = Progress(
            pending=len(self._attempts),
            accepted=self._accepted,
            is_logging_in=self.is_logging_in,
            is_starting=link.at is None and bool(self._untried),
            lease_left=link.owner.lease_left(),
        )
        return link.policy.gap(progress)

    def _dial(self, at: int) -> None:
        # Otherwise all attempts that have waited for a slow lookup or token would dial at once.
        for old in [one for one in self._attempts if one.at == at and one.preparing]:
            if old.is_overdue:
                self._attempts.remove(old)
                old.drop()
        attempt = Attempt(self._platform, self._link, self, at)
        self._had_connection |= self._link.is_open
        self._round[at] = self._round.get(at, 0) + 1
        self._attempts.append(attempt)
        self._dial_after(self._gap)
        attempt.start()

    def _check_need(self) -> None:
        """Stops a search that has not been needed for a whole interval, which closes its sockets.

        A caller that retries sooner keeps its place in the node's queue.
        """
        self._need_timer = None
        was_unneeded, self._is_unneeded = self._is_unneeded, not self._link.owner.is_needed()
        if was_unneeded and self._is_unneeded:
            self.stop()
        elif self._attempts:
            self._need_timer = self._platform.after(NEED_CHECK_MS, self._check_need)

    # Called by Attempt.

    def choose(self, attempt: Attempt, addresses: list[str]) -> str:
        busy = [one.address for one in self._attempts if one.at == attempt.at]
        return self._addresses.choose(attempt.at, addresses, [] if self._may_be_balancer else busy)

    def on_progress(self, attempt: Attempt) -> None:
        self._reached.add(attempt.address)
        if self._is_dialling:
            self._dial_after(self._gap)

    def on_overdue(self, attempt: Attempt, reason: str) -> None:
        if self._need_timer is None:
            self._need_timer = self._platform.after(NEED_CHECK_MS, self._check_need)
        self._refusals.pop(attempt.at, None)
        self._link.on_failed(attempt, reason)
        if not self._untried and self._are_all_overdue:
            self._link.on_round_failed(None)
        if self._is_dialling and self._timer is None:
            self._dial_after(self._gap)

    def on_failed(self, attempt: Attempt, reason: str, refusal: HoldfastError | None) -> None:
        # A completed handshake has cost the cluster time, so it still counts for the next gap.
        cost = 0 if attempt.welcome is None else self._gap
        self._attempts.remove(attempt)
        # A rejection explains more than another address of the same name at which nothing listens.
        if attempt.at not in self._refusals:
            self._link.on_failed(attempt, reason)
        if refusal is not None:
            self._refusals[attempt.at] = refusal
        if self._is_dialling:
            self._after_failure(cost)

    def _after_failure(self, cost: float) -> None:
        # The next dial must not follow at once if several nodes are already slow.
        least = self._gap if self._accepted > 1 and not self._may_be_balancer else 0
        if self._untried:
            self._dial_after(max(least, cost))
            return
        self.failed_rounds += 1
        refusals = self._refusals.values() if len(self._refusals) == len(self._round) else ()
        if self._are_all_overdue or self._has_one_address:
            self._link.on_round_failed(next(iter(refusals), None))
        self._cancel_timer()
        # A callback may have closed the client.
        self._is_dialling = self._is_dialling and self._link.owner.is_needed()
        if self._is_dialling:
            longest = self._link.policy.backoff(self.failed_rounds, self._link.owner.lease_left())
            self._dial_after(max(least, cost + longest * (1 + self._platform.random()) / 2))

    def on_welcome(self, attempt: Attempt, welcome: Fields) -> None:
        """Any node is better than no connection.

        To replace a connection, a node must be serving, and must have answered the keep-alive in
        the hello, because it may be just as slow as the old node.
        """
        renewal = None if attempt.renewal is None else attempt.renewal.state
        if not self._link.is_open:
            self._found(attempt, welcome)
        elif welcome.get("serving") is False or renewal == "retry":
            attempt.fail(NOT_SERVING)
        elif renewal != "pending":
            self._found(attempt, welcome)

    def _found(self, attempt: Attempt, welcome: Fields) -> None:
        self._attempts.remove(attempt)
        if self._had_connection and not attempt.covers_all_leases:
            # A lease was granted on the old connection after this attempt sent its hello, so the
            # node would not report the lost locks of that lease on this connection.
            attempt.drop()
            self._is_dialling = True
            self._dial(attempt.at)
            return
        self.stop()
        self._link.use(attempt, welcome)
