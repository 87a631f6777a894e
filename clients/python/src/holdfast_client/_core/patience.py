"""Decides how long a client waits before it tries something else.

An overloaded node is slow for all of its clients at once. If they reacted with more handshakes and
retries, they would keep the node overloaded. A client therefore waits longer after each failure,
and in a crowded cluster.

Patience never changes the deadline of a lease, or the time at which its keep-alive is overdue.
"""

from __future__ import annotations

from .call import Call
from .platform import FOREVER, Platform

#: A node that has just restarted has few clients, so an earlier report of a crowd still counts.
CROWDED_FOR_MS = 300_000
#: A crowded cluster counts as this many failures.
CROWDED_DOUBLINGS = 2
GRACE_UNIT_MS = 4000
MAX_GRACE_DOUBLINGS = 4
MAX_STRETCH_DOUBLINGS = 2
#: Rejections that are further apart than this belong to separate outages.
MAX_REJECTION_GAP_MS = 10_000
#: A stall that begins this soon after a lost connection is attributed to a failover.
FAILOVER_MS = 60_000

#: What a request needs from its node. A response shows that the node can serve requests of the same
#: or a lower demand. For example, a node whose disk hangs may still answer keep-alives and reads.
PROBE, READ, WRITE = range(3)


def demand_of(call: Call) -> int:
    if call.op == "lease.keepalive" or call.is_local:
        return PROBE
    return WRITE if call.is_write else READ


class Patience:
    def __init__(self, platform: Platform) -> None:
        self._platform = platform
        self._crowded_until = self._renewed_at = self._failover_until = -FOREVER
        #: The number of slow connections and handshakes since the last timely response.
        self.failures = 0
        self._failed_demand = PROBE
        #: When a request on this connection first became overdue. The stall outlasts the request,
        #: because callers may give up sooner than the client leaves a node.
        self._stalled_at = FOREVER
        self._stalled_demand = PROBE
        #: The current series of temporary errors for writes.
        self._rejecting_since = self._rejected_at = FOREVER

    @property
    def is_crowded(self) -> bool:
        """Whether a node has recently reported that it serves a large fleet."""
        return self._platform.now() < self._crowded_until

    @property
    def _doublings(self) -> int:
        return self.failures + (CROWDED_DOUBLINGS if self.is_crowded else 0)

    def pace(self, ms: float) -> float:
        """Returns the pause before a retry, which is longer in a crowded cluster."""
        return ms * (1 << CROWDED_DOUBLINGS) if self.is_crowded else ms

    def stretch(self, ms: float) -> float:
        """Returns how long to wait for a node. The time also grows with each failure."""
        return ms * (1 << min(self._doublings, MAX_STRETCH_DOUBLINGS))

    def renewed(self, is_crowded: bool) -> None:
        """Called for each response to a keep-alive."""
        self._renewed_at = self._platform.now()
        if is_crowded:
            self._crowded_until = self._renewed_at + CROWDED_FOR_MS

    def failed(self) -> None:
        """Called when a handshake is overdue, or when the client leaves a suspect connection."""
        self.failures += 1
        self._failed_demand = max(self._failed_demand, self._stalled_demand)

    def disconnected(self) -> None:
        """Called when the connection is lost."""
        self._failover_until = self._platform.now() + FAILOVER_MS

    def connected(self) -> None:
        """Forgets the trouble of the previous connection."""
        self._stalled_at, self._stalled_demand, self._rejecting_since = FOREVER, PROBE, FOREVER

    def answered(self, call: Call) -> None:
        """Called for a final response from the cluster."""
        if not self.failures and self._stalled_at == FOREVER == self._rejecting_since:
            return
        demand = demand_of(call)
        if demand == WRITE:
            self._rejecting_since = FOREVER
        if demand >= self._stalled_demand:
            self._stalled_at, self._stalled_demand = FOREVER, PROBE
        is_timely = call.policy.is_queued or self._platform.now() < call.answer_by
        if is_timely and not call.is_local and demand >= self._failed_demand:
            self.failures, self._failed_demand = 0, PROBE

    def suspect_at(self, call: Call, has_lease: bool) -> float:
        """Records that `call` is overdue, and returns when its connection becomes suspect.

        A node that answers keep-alives is busy rather than dead, so it gets more time. That time is
        limited, because the node may never be able to commit a write.
        """
        if has_lease and call.op == "lease.keepalive":
            return call.answer_by
        self._stalled_at = min(self._stalled_at, call.answer_by)
        self._stalled_demand = max(self._stalled_demand, demand_of(call))
        # A crowded client leaves it to its next keep-alive to detect a dead node.
        is_answering = self.is_crowded or self._renewed_at > call.answer_by - call.answer_within
        if has_lease and not is_answering:
            return call.answer_by
        # Without keep-alives, a crowded node looks like a frozen node, unless there was other
        # trouble.
        if not has_lease and not self.failures and self._stalled_at >= self._failover_until:
            return self._stalled_at
        doublings = min(self._doublings + has_lease, MAX_GRACE_DOUBLINGS)
        return self._stalled_at + GRACE_UNIT_MS * ((1 << doublings) - 1)

    def rejected_write(self) -> bool:
        """Records a temporary error for a write.

        Returns True if the node has served no write for so long that it is suspect, whatever else
        it answers.
        """
        now = self._platform.now()
        if self._rejecting_since == FOREVER or now - self._rejected_at > MAX_REJECTION_GAP_MS:
            self._rejecting_since = now
        self._rejected_at = now
        limit = GRACE_UNIT_MS << min(self._doublings + 1, MAX_GRACE_DOUBLINGS)
        if now - self._rejecting_since < limit:
            return False
        self._failed_demand = WRITE
        return True
