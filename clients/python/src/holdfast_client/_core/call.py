"""The state of one request, from the call to its final outcome. This module sends nothing."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import Callable, Optional

from ..errors import HoldfastError
from .platform import FOREVER, Fields

Done = Callable[[Optional[Fields], Optional[HoldfastError]], None]

_READS = frozenset(
    [
        "kv.get",
        "kv.range",
        "lease.get",
        "lease.list",
        "lock.check",
        "lock.inspect",
        "lock.list",
        "slot.list",
        "slot.jobs",
        "job.get",
        "job.list",
        "job.runs",
        "job.output",
        "job.preview",
        "election.leader",
        "election.list",
        "queue.inspect",
        "queue.list",
        "queue.groups",
        "queue.tenants",
        "queue.items",
        "queue.find",
        "sequence.get",
        "sequence.list",
        "namespace.inspect",
        "recovery.get",
        "cluster.releases",
        "diagnosis.mutes",
        "diagnosis.expectations",
        "auth.status",
        "auth.whoami",
        "user.get",
        "user.list",
        "role.get",
        "role.list",
        "token.list",
        "cluster.status",
        "cluster.members",
        "diagnosis.list",
        "diagnosis.explain",
        "diagnosis.find",
        "diagnosis.history",
        "client.list",
        "activity.lock",
        "activity.queue",
        "live.next",
        "watch.start",
        "election.observe",
        "partition.observe",
        "partition.list",
        "partition.inspect",
    ]
)
#: Nodes do not store the responses to these operations, so the client never resends them.
_ONCE = frozenset(
    [
        "cluster.add",
        "cluster.promote",
        "cluster.remove",
        "cluster.update",
        "cluster.transfer",
        "cluster.finalize",
        "namespace.clear",
        "auth.login",
        "auth.logout",
        "auth.configure",
        "user.add",
        "user.remove",
        "user.password",
        "user.grant",
        "user.revoke",
        "role.add",
        "role.remove",
        "role.grant",
        "role.revoke",
        "token.create",
        "token.revoke",
    ]
)
#: A response to one of these operations does not prove that the cluster has a quorum.
_LOCAL = frozenset(
    [
        "activity.lock",
        "activity.queue",
        "client.list",
        "election.list",
        "live.next",
        "diagnosis.explain",
        "diagnosis.find",
        "diagnosis.history",
        "diagnosis.list",
        "cluster.status",
        "cluster.members",
        "cluster.add",
        "cluster.promote",
        "cluster.remove",
        "cluster.update",
        "cluster.transfer",
    ]
)
#: These operations can wait for other clients.
_WAITING = frozenset(
    ["lock.acquire", "lock.wait", "lock.break", "election.campaign", "queue.claim", "job.claim"]
)


@dataclass(frozen=True, eq=False)
class Policy:
    """How a request is sent."""

    #: The request is held back while too many other requests are in flight.
    is_limited: bool = False
    #: The request waits in the cluster, so its response may take arbitrarily long.
    is_queued: bool = False
    #: The request continues after its caller has given up.
    until_answered: bool = False
    #: The request does not wait behind large requests.
    overtakes: bool = False
    #: The request fails when its connection closes. The client sends a new request on the next
    #: connection.
    per_connection: bool = False


ORDINARY = Policy(is_limited=True)
#: The policy for requests that wait for a lock, for an item, or for the release of a grant.
QUEUED = Policy(is_queued=True)
#: The policy for a waiting request from `Client.call`. The request is admitted in order with the
#: ordinary calls, but then stops counting towards their limit.
GENERIC_WAIT = Policy(is_limited=True, is_queued=True)
#: The policy for releases, which other clients may be waiting for.
RELEASE = Policy(until_answered=True, overtakes=True)
#: The policy for `ack` and `nack`. These requests count towards the in-flight limit, so that a node
#: still has the stored response when a request is retried.
SETTLE = Policy(is_limited=True, until_answered=True)
#: The policy for requesting a session's lease. All other requests of the session wait for that
#: lease.
GRANT = Policy(overtakes=True)
KEEPALIVE = Policy(overtakes=True, per_connection=True)
#: The policy for requests that start a stream or verify a grant on the current connection.
STREAM = Policy(per_connection=True)


def generic_policy(op: str, params: Fields) -> Policy:
    """Returns the policy for a request from `Client.call`."""
    if op not in _WAITING or params.get("force") is True:
        return ORDINARY
    wait_ms = params.get("waitMs")
    waits = op in ("lock.wait", "lock.break") if wait_ms is None else wait_ms != 0
    return GENERIC_WAIT if waits else ORDINARY


class State(Enum):
    IDLE = 0
    HELD_BACK = 1
    QUEUED = 2
    IN_FLIGHT = 3
    PARKED = 4
    DONE = 5


def _ignore(_ok: Fields | None, _error: HoldfastError | None) -> None:
    return None


class Call:
    __slots__ = (
        "attempts",
        "bytes",
        "deadline",
        "denied_at",
        "done",
        "doubt",
        "id",
        "is_denial_final",
        "is_rejected_alone",
        "is_write",
        "last_failure",
        "lease",
        "limit",
        "on_late_rejection",
        "on_position",
        "on_removed",
        "on_retry",
        "on_unknown",
        "op",
        "params",
        "pointless_at",
        "policy",
        "retry_at",
        "retry_until",
        "settled",
        "state",
        "streams_before",
        "undo",
        "wait_end",
        "was_renumbered",
    )

    def __init__(self, op: str, params: Fields, done: Done, policy: Policy = ORDINARY) -> None:
        self.op = op
        #: A keep-alive adds nothing to the log, so its success does not show that writes succeed.
        self.is_write = op not in _READS and op != "lease.keepalive"
        self.params = params
        #: Called once, with the result or the error.
        self.done = done
        self.policy = policy
        #: The id is 0 until the request is admitted. A retry keeps the same id.
        self.id = 0
        self.state = State.IDLE
        #: True if the request may have taken effect, because a connection was lost or a node
        #: reported an unknown outcome.
        self.doubt = False
        self.was_renumbered = False
        #: True if a ready node rejects this request, so that other writes do not wait for it.
        self.is_rejected_alone = False
        #: True if a new token cannot help, because the call was rejected with a valid token.
        self.is_denial_final = False
        #: How many streams the client had started before this call; see starting_streams.py.
        self.streams_before = 0
        self.attempts = 0
        self.denied_at = FOREVER
        self.retry_at = 0.0
        #: After this time, a temporary error fails the request instead of causing a retry.
        self.retry_until = FOREVER
        #: The caller's deadline, and the timeout that it was computed from.
        self.deadline = FOREVER
        self.limit = FOREVER
        #: The time at which the wait in the cluster times out.
        self.wait_end = FOREVER
        #: The size of the request while it is in flight.
        self.bytes = 0
        self.settled = False
        self.lease = ""
        #: The time after which the request is dropped, because it no longer benefits any client.
        self.pointless_at = FOREVER
        #: Undoes a result that arrived after the caller gave up, for example by releasing the lock.
        self.undo: Callable[[Fields], None] | None = None
        #: Called if the final response leaves the outcome unknown, even if the caller has given up.
        self.on_unknown: Callable[[], None] | None = None
        #: Called if the cluster rejects the request after the caller has given up.
        self.on_late_rejection: Callable[[HoldfastError], None] | None = None
        #: Called for each rejection after which the request is retried.
        self.on_retry: Callable[[HoldfastError], None] | None = None
        self.on_removed: Callable[[], None] | None = None
        self.on_position: Callable[[Fields], None] | None = None
        self.last_failure: HoldfastError | None = None

    @property
    def goes_once(self) -> bool:
        return self.op in _ONCE

    @property
    def may_have_effect(self) -> bool:
        return self.is_write and (self.doubt or self.state is State.IN_FLIGHT)

    @property
    def is_local(self) -> bool:
        """Whether a node that is cut off from its cluster can still answer the request."""
        return self.op in _LOCAL or "consistency" in self.params

    @property
    def needs_quorum(self) -> bool:
        return not self.is_local and not self.policy.per_connection

    def settle(self, ok: Fields | None, error: HoldfastError | None) -> None:
        if self.settled:
            return
        self.settled = True
        # The callback usually refers to this call, and such a cycle is slow to collect.
        done, self.done = self.done, _ignore
        done(ok, error)

    @property
    def times_out_at(self) -> float:
        """The cluster cannot end the wait of a call that is held back, so the client does."""
        return min(self.deadline, self.wait_end) if self.state is State.HELD_BACK else self.deadline

    def shorten_wait(self, now: float) -> None:
        """Reduces the wait of a delayed request to the remaining time, but not to 0.

        A lock request that may already be queued is not changed, because the cluster measures the
        wait from the request's first attempt.
        """
        if self.wait_end < FOREVER and (not self.doubt or self.op == "queue.claim"):
            self.params = {**self.params, "waitMs": max(int(self.wait_end - now), 1)}
