"""The client's view of a lease, and the rule for trusting the lease.

Each lease request and keep-alive carries a stamp from the client's clock, and the node echoes the
stamp in its response. Locks on the lease count as held until ``newest echoed stamp + 0.99 * ttl -
margin``, measured by a clock that keeps running during system suspend. Only the responses to the
lease request and to keep-alives extend that deadline. A lease is called "proven" until the deadline
passes.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Callable, Protocol
from weakref import WeakValueDictionary

from ..errors import HoldfastError, LockLost
from .hold_deadlines import HoldDeadlines, TimedHold
from .platform import CLOCK_RATE, FOREVER, Fields, Platform

#: A keep-alive is due every third of the TTL. If the gap between keep-alives exceeds this fraction
#: of the TTL, the process's timers have not been running.
STALLED = 0.45


class Tenant(TimedHold, Protocol):
    """A grant or a claimed item, which is lost with its lease."""

    #: True if the holder was told to stop, but keeps its claim until it has stopped.
    is_stopped: bool

    @property
    def is_over(self) -> bool:
        """True if the grant or item is lost or released."""

    def lose(self, error: LockLost) -> None: ...
    def on_yield(self, request: Fields) -> None: ...


class Lease:
    def __init__(
        self, platform: Platform, number: str, ttl: float, margin: float, stamp: float
    ) -> None:
        self._platform = platform
        self.id = number
        self.ttl = ttl
        self.margin = margin
        #: True if the cluster may assign partitions to this lease, even while it holds no lock.
        self.is_member = False
        #: The time at which the newest acknowledged keep-alive was first sent.
        self.stamp = stamp
        self.kept_alive_at = stamp
        #: The grants, by key. A grant that covers several lock names appears under each of its
        #: keys.
        self.grants: dict[str, Tenant] = {}
        #: Claimed items and their queue names, by claim token.
        self.items: dict[int, tuple[str, Any]] = {}
        #: Items that have left `items` with an `ack` or `nack`, and return if it is rejected.
        self.settled: WeakValueDictionary[int, Any] = WeakValueDictionary()
        #: The settled items that the last reconnect did not verify.
        self.unverified = self.settled.copy()
        #: The deadlines that end grants and items although the lease is renewed.
        self.deadlines = HoldDeadlines(platform, ttl, margin)
        #: The number of pending requests that need the lease: waiting requests, and `ack` or `nack`
        #: requests.
        self.waits = 0
        #: The number of pending `slot.finish` requests. Unlike `waits`, they do not keep a lease
        #: alive after a missed deadline.
        self.finishes = 0
        self.on_idle: Callable[[], None] = lambda: None
        #: True if the session no longer uses the lease. The lease is then revoked after its last
        #: grant, item or waiting request has finished.
        self.is_orphan = False
        self.refusal = ""
        self.loss: LockLost | None = None
        self.has_ended = False
        #: Called once, when other clients may soon acquire the locks on this lease.
        self.on_lost: Callable[[LockLost], None] = lambda _error: None
        #: The time at which the safety margin ends. Holders must have stopped by then, so lost
        #: grants can be released.
        self.passes_on_at = FOREVER
        self._is_proven = True
        self._waiting: list[Callable[[HoldfastError | None], None]] = []

    @property
    def deadline(self) -> float:
        return self.stamp + self.ttl * CLOCK_RATE - self.margin

    @property
    def is_proven(self) -> bool:
        """Whether the lease is guaranteed to be valid.

        This check only reads the clock, so it is safe in any thread.
        """
        return self._is_proven and not self.has_ended and self._platform.now() < self.deadline

    @property
    def remaining(self) -> float:
        return max(self.deadline - self._platform.now(), 0) if self.is_proven else 0

    @property
    def is_kept(self) -> bool:
        """True if the lease should still be renewed."""
        return not self.has_ended and (self._is_proven or self.waits > 0)

    def tenants(self) -> list[Any]:
        return [*dict.fromkeys(self.grants.values()), *(item for _, item in self.items.values())]

    @property
    def is_vacant(self) -> bool:
        return self.waits == 0 and all(one.is_over and not one.is_stopped for one in self.tenants())

    @property
    def is_idle(self) -> bool:
        """True if a revocation cannot overtake a request that needs the lease."""
        return self.waits == 0 and self.finishes == 0

    @property
    def may_hold(self) -> bool:
        """True if the cluster may count a grant, item or partition as held on this valid lease."""
        has_holds = bool(self.grants or self.items)
        return self.is_proven and (has_holds or self.is_member or not self.is_idle)

    def leave(self) -> None:
        """Records that one of the requests counted in `waits` has finished."""
        self.waits -= 1
        if self.is_idle:
            self.on_idle()

    def finished(self) -> None:
        """Records that one of the requests counted in `finishes` has finished."""
        self.finishes -= 1
        if self.is_idle:
            self.on_idle()

    def check(self) -> None:
        """Reports the lease and its grants and items as lost if the deadline has passed."""
        if not self._is_proven or self.has_ended or self._platform.now() < self.deadline:
            return
        self._is_proven = False
        self.passes_on_at = self._platform.now() + self.margin
        self._lose("unproven", self.why_unproven())

    def why_unproven(self) -> str:
        """Explains whether the cluster or this process caused the missed deadline.

        Safe to call from any thread.
        """
        if self.refusal:
            return f"not renewed: {self.refusal}"
        idle = self._platform.now() - self.kept_alive_at
        if idle > self.ttl * STALLED:
            return (
                f"this process could not send a keep-alive for {idle:.0f} ms, because it was "
                "paused or because a call held the GIL or blocked the event loop"
            )
        silence = self.ttl * CLOCK_RATE - self.margin
        return f"no keep-alive was answered for {silence:.0f} ms, so it may have expired"

    def prove(self, stamp: float, ttl: float, notices: Iterable[Fields] = ()) -> None:
        """Records the response to a keep-alive that was first sent at `stamp`."""
        if self.has_ended:
            return
        # A late response must not hide a missed deadline, because another thread may already have
        # seen the lease as lost.
        self.check()
        self.refusal = ""
        if stamp > self.stamp:
            self.deadlines.renewed(notices, stamp, self._hold_of, self.waits > 0)
            self.stamp = stamp
            self.ttl = ttl
        if not self._is_proven and self._platform.now() < self.deadline:
            self._is_proven = True
            self._tell(None)

    def _hold_of(self, notice: Fields) -> Tenant | None:
        if "key" in notice:
            return self.grants.get(str(notice["key"]))
        token = int(notice.get("token") or 0)
        item: Tenant | None = self.items.get(token, ("", None))[1]
        # Each keep-alive replaces this deadline, which an item needs if its `ack` is rejected.
        if item is None and notice["reason"] == "denied":
            item = self.settled.get(token)
        return item

    def end(self, reason: str, cause: str, for_waiting: HoldfastError | None = None) -> None:
        """Marks the lease as ended, because the cluster reported so or the client abandoned it."""
        if self.has_ended:
            return
        self.has_ended = True
        self._lose(reason, cause)
        self._tell(for_waiting or self.loss)

    def when_proven(self, callback: Callable[[HoldfastError | None], None]) -> None:
        """Calls `callback` as soon as the lease is guaranteed to be valid or has ended.

        The argument is None for a valid lease, and otherwise the error that ended the lease.
        """
        if self.has_ended:
            callback(self.loss)
        elif self.is_proven:
            callback(None)
        else:
            self._waiting.append(callback)

    def _tell(self, error: HoldfastError | None) -> None:
        waiting, self._waiting = self._waiting, []
        for callback in waiting:
            callback(error)

    def _lose(self, reason: str, cause: str) -> None:
        self.loss = LockLost(
            f"the lease of this lock is lost: {cause}; stop the work and acquire again",
            reason=reason,
            details={"lease": self.id, "cause": cause},
        )
        on_lost, self.on_lost = self.on_lost, lambda _error: None
        on_lost(self.loss)
        for tenant in (*self.tenants(), *self.settled.values()):
            tenant.lose(self.loss)
