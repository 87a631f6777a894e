"""Finds a node, either because the client has no connection or because its connection is suspect.

The search dials the endpoints in rounds, at the pace that dialling.py sets. A handshake that a host
has accepted stays open even when it is overdue, because a new handshake would join the end of the
same queue. The kernel of a frozen node accepts connections too, so the search still dials other
endpoints, but more slowly with each handshake that is pending.
"""

from __future__ import annotations

from typing import Any, Protocol

from ..errors import HoldfastError
from .attempt import Attempt
from .candidate import Candidate, CandidateOwner
from .dialling import Circumstances, next_after, round_pause
from .platform import FOREVER, Cancel, Fields, Platform

#: The interval at which a search with overdue attempts checks that it is still needed.
NEED_CHECK_MS = 2500


class SearchOwner(CandidateOwner, Protocol):
    urls: list[str]

    def is_needed(self) -> bool: ...
    def order(self) -> list[int]: ...
    def circumstances(self) -> Circumstances: ...
    def start(self, attempt: Attempt) -> None: ...
    def note_failure(self, attempt: Attempt, reason: str) -> None: ...
    def on_round_failed(self, refusals: list[HoldfastError]) -> None:
        """Called when no endpoint has responded in time, with the permanent rejections."""

    def on_found(self, attempt: Attempt, welcome: Fields, rest: list[dict[str, Any]]) -> None:
        """The owner takes over the connection of `attempt`. The search has stopped."""


class Search:
    def __init__(self, platform: Platform, owner: SearchOwner) -> None:
        self._platform = platform
        self._owner = owner
        self._attempts: list[Attempt] = []
        #: The pending attempts that were welcomed while the suspect connection was still in use.
        self._candidates: dict[Attempt, Candidate] = {}
        self._refusals: dict[int, HoldfastError] = {}
        #: The endpoints that remain to be dialled in this round.
        self._round: list[int] = []
        self.failed_rounds = 0
        self._timer: Cancel | None = None
        self._need_timer: Cancel | None = None
        #: True if no connection has been needed since the last check.
        self._is_unneeded = False
        #: False if no further endpoint will be dialled. Attempts may still be pending.
        self._is_dialling = False
        #: True if a connection was in use during this search, and may have obtained further leases.
        self._had_connection = False

    @property
    def is_active(self) -> bool:
        return self._is_dialling or bool(self._attempts)

    @property
    def endpoints(self) -> set[int]:
        """The endpoints of the pending attempts."""
        return {attempt.at for attempt in self._attempts}

    def start(self) -> None:
        """Begins a new round, unless the search is already dialling."""
        self._is_unneeded = False
        if not self._is_dialling:
            self.restart(0)

    def restart(self, delay_ms: float) -> None:
        """Begins a new round after a delay, unless a pending attempt may still succeed in time."""
        if self._is_dialling and not self._are_all_overdue:
            return
        self._is_dialling, self._round = True, []
        self._cancel_timer()
        if delay_ms > 0:
            self._dial_after(delay_ms)
        else:
            self._dial_next()

    def resume(self) -> None:
        """Continues the previous round, because the connection that it found has not lasted."""
        if not self._is_dialling:
            self._is_dialling = True
            self._after_failure()

    def take_candidate(self) -> None:
        """Uses a candidate without its proof, because the suspect connection is of no more use."""
        if self._candidates:
            attempt, candidate = list(self._candidates.items())[-1]
            self._found(attempt, candidate.welcome, [])

    def stop(self) -> None:
        """Closes all pending attempts. No further events are delivered."""
        self._is_dialling = self._had_connection = self._is_unneeded = False
        self._cancel_timer()
        if self._need_timer is not None:
            self._need_timer()
            self._need_timer = None
        self._refusals.clear()
        for attempt in list(self._attempts):
            self._forget(attempt)
            attempt.drop()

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
        self._timer = self._platform.after(delay_ms, self._on_timer)

    def _on_timer(self) -> None:
        self._timer = None
        if self._round or self._owner.is_needed():
            self._dial_next()
        else:
            self._is_dialling = False

    def _dial_next(self) -> None:
        self._round = self._round or self._next_round()
        # Otherwise, the search continues when an attempt fails or becomes overdue.
        if self._round:
            self._dial(self._round.pop(0))

    def _next_round(self) -> list[int]:
        """An endpoint gets a second handshake only if all endpoints have an overdue handshake.

        The endpoint may be a load balancer, where only a new connection can reach another node.
        """
        if not self._attempts:
            self._refusals.clear()
        order, taken = self._owner.order(), self.endpoints
        free = [at for at in order if at not in taken]
        return order if not free and self._are_all_overdue else free

    def _dial(self, at: int) -> None:
        circumstances = self._owner.circumstances()
        attempt = Attempt(self._platform, self, at, self._owner.urls[at])
        self._had_connection = self._had_connection or circumstances.is_replacing
        self._attempts.append(attempt)
        self._dial_after(next_after(circumstances, attempt.stage, self._accepted))
        self._owner.start(attempt)

    def _check_need(self) -> None:
        """Stops a search that has not been needed for a whole interval, which closes its sockets.

        A caller that retries sooner keeps its place in the node's queue.
        """
        self._need_timer = None
        was_unneeded, self._is_unneeded = self._is_unneeded, not self._owner.is_needed()
        if was_unneeded and self._is_unneeded:
            self.stop()
        elif self._attempts:
            self._need_timer = self._platform.after(NEED_CHECK_MS, self._check_need)

    # Called by Attempt.

    def on_progress(self, attempt: Attempt) -> None:
        if self._is_dialling:
            self._dial_after(next_after(self._owner.circumstances(), attempt.stage, self._accepted))

    def on_overdue(self, attempt: Attempt, reason: str) -> None:
        if self._need_timer is None:
            self._need_timer = self._platform.after(NEED_CHECK_MS, self._check_need)
        self._owner.patience.failed()
        self._refusals.pop(attempt.at, None)
        self._owner.note_failure(attempt, reason)
        if not self._round and self._are_all_overdue:
            self._owner.on_round_failed([])
        if self._is_dialling and self._timer is None:
            self._dial_after(0)

    def on_failed(self, attempt: Attempt, reason: str, refusal: HoldfastError | None) -> None:
        self._forget(attempt)
        if refusal is None:
            self._refusals.pop(attempt.at, None)
        else:
            self._refusals[attempt.at] = refusal
        self._owner.note_failure(attempt, reason)
        if self._is_dialling:
            self._after_failure()

    def _after_failure(self) -> None:
        if self._round:
            self._dial_next()
            return
        self.failed_rounds += 1
        if self._are_all_overdue:
            self._owner.on_round_failed(list(self._refusals.values()))
        if not self._is_dialling:  # A callback has closed the client.
            return
        self._cancel_timer()
        if self._owner.is_needed():
            longest = round_pause(self._owner.circumstances(), self.failed_rounds, self._accepted)
            self._dial_after(longest * (1 + self._platform.random()) / 2)
        else:
            self._is_dialling = False

    def on_welcome(self, attempt: Attempt, welcome: Fields, rest: list[dict[str, Any]]) -> None:
        now = self._owner.circumstances()
        if not now.is_replacing or now.lease_left == FOREVER:
            self._found(attempt, welcome, rest)
            return
        candidate = self._candidates[attempt] = Candidate(
            self._platform, self._owner, attempt, welcome, lambda: self._found(attempt, welcome, [])
        )
        candidate.start(rest)

    def _found(self, attempt: Attempt, welcome: Fields, rest: list[dict[str, Any]]) -> None:
        if attempt in self._candidates:
            # The candidate has discarded its events, so the leases must be checked again.
            attempt.renewal = None
        self._forget(attempt)
        if self._had_connection and not attempt.covers_all_leases:
            # A lease was granted on the old connection after this attempt sent its hello, so the
            # node would not report the lost locks of that lease on this connection.
            attempt.drop()
            self._is_dialling = True
            self._dial(attempt.at)
            return
        self.stop()
        self._owner.on_found(attempt, welcome, rest)

    def _forget(self, attempt: Attempt) -> None:
        self._attempts.remove(attempt)
        if attempt in self._candidates:
            self._candidates.pop(attempt).stop()
