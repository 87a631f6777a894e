"""One lease as the client knows it, and the rule for trusting it.

What is held on it is held until ``newest echoed stamp + 0.99 * ttl - margin``, by a clock that goes
on while the machine is suspended. Only responses to the lease's grant and to keep-alives move that.
"""

from __future__ import annotations

from typing import Any, Callable, Protocol

from ..errors import HoldfastError, LockLost
from .platform import FOREVER, Fields, Platform

#: The clocks of two machines may differ in rate by 1 %.
CLOCK_RATE = 0.99
#: A keep-alive is due every third of the TTL. A gap above this share means that no timer ran.
STALLED = 0.45


class Tenant(Protocol):
    """A grant or a claimed item, which ends with its lease."""

    @property
    def is_over(self) -> bool:
        """It is lost, or was given back."""

    def lose(self, error: LockLost) -> None: ...
    def on_yield(self, request: Fields) -> None: ...
    def abandon(self) -> None:
        """Gives it back, without its holder."""


class Lease:
    def __init__(
        self, platform: Platform, number: str, ttl: float, margin: float, stamp: float
    ) -> None:
        self._platform = platform
        self.id = number
        self.ttl = ttl
        self.margin = margin
        #: When the newest keep-alive that was answered was first sent.
        self.stamp = stamp
        self.kept_alive_at = stamp
        #: Grants by key. One of several names is there under each of its keys.
        self.grants: dict[str, Tenant] = {}
        #: Claimed items by the tokens of their claims, with their queues.
        self.items: dict[int, tuple[str, Any]] = {}
        #: Requests that need it: they wait at the cluster, or settle an item.
        self.waits = 0
        self.on_idle: Callable[[], None] = lambda: None
        #: Its session does not use it any more: it ends with its last tenant or wait.
        self.is_orphan = False
        self.refusal = ""
        self.loss: LockLost | None = None
        self.has_ended = False
        #: Called once, when what is on it may be others' soon.
        self.on_lost: Callable[[LockLost], None] = lambda _error: None
        #: From then on others may have what was lost with it: its holders had time to stop.
        self.passes_on_at = FOREVER
        self._is_proven = True
        self._waiting: list[Callable[[HoldfastError | None], None]] = []

    @property
    def deadline(self) -> float:
        return self.stamp + self.ttl * CLOCK_RATE - self.margin

    @property
    def is_proven(self) -> bool:
        """Reads the clock only, so that any thread may ask."""
        return self._is_proven and not self.has_ended and self._platform.now() < self.deadline

    @property
    def remaining(self) -> float:
        return max(self.deadline - self._platform.now(), 0) if self.is_proven else 0

    @property
    def is_kept(self) -> bool:
        """Whether it is worth renewing."""
        return not self.has_ended and (self._is_proven or self.waits > 0)

    def tenants(self) -> list[Any]:
        return [*dict.fromkeys(self.grants.values()), *(item for _, item in self.items.values())]

    @property
    def is_vacant(self) -> bool:
        return self.waits == 0 and all(tenant.is_over for tenant in self.tenants())

    def leave(self) -> None:
        """One of `waits` is over."""
        self.waits -= 1
        if self.waits == 0:
            self.on_idle()

    def check(self) -> None:
        """Reads the clock: if it cannot be proven any more, what is on it is lost now."""
        if not self._is_proven or self.has_ended or self._platform.now() < self.deadline:
            return
        self._is_proven = False
        self.passes_on_at = self._platform.now() + self.margin
        self._lose("unproven", self.why_unproven())

    def why_unproven(self) -> str:
        """Says whether the cluster or this process is at fault. Safe to call from any thread."""
        if self.refusal:
            return f"not renewed: {self.refusal}"
        idle = self._platform.now() - self.kept_alive_at
        if idle > self.ttl * STALLED:
            return (
                f"this process could not send a keep-alive for {idle:.0f} ms, because it was "
                "paused or because a call held the GIL or blocked the event loop"
            )
        silence = self.ttl * CLOCK_RATE - self.margin
        return f"no keep-alive was answered for {silence:.0f} ms, so its time may be over"

    def prove(self, stamp: float, ttl: float) -> None:
        """A keep-alive first sent at `stamp` was answered."""
        if self.has_ended:
            return
        # A loss that is due must not be hidden by a late answer: some thread may have seen it.
        self.check()
        self.refusal = ""
        if stamp > self.stamp:
            self.stamp = stamp
            self.ttl = ttl
        if not self._is_proven and self._platform.now() < self.deadline:
            self._is_proven = True
            self._tell(None)

    def end(self, reason: str, cause: str, for_waiting: HoldfastError | None = None) -> None:
        """The cluster says that it has ended, or the client has given it up."""
        if self.has_ended:
            return
        self.has_ended = True
        self._lose(reason, cause)
        self._tell(for_waiting or self.loss)

    def when_proven(self, callback: Callable[[HoldfastError | None], None]) -> None:
        """Calls back when it is proven (again), or with what ended it."""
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
        for tenant in self.tenants():
            tenant.lose(self.loss)
