"""One request, from the call to its final outcome. It sends nothing itself."""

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
        "election.leader",
        "election.list",
        "queue.inspect",
        "queue.list",
        "queue.items",
        "sequence.get",
        "sequence.list",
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
        "client.list",
        "live.next",
        "watch.start",
        "election.observe",
    ]
)
#: A node stores no response to these, so they are never sent twice.
_ONCE = frozenset(
    [
        "cluster.add",
        "cluster.promote",
        "cluster.remove",
        "cluster.update",
        "cluster.transfer",
        "auth.login",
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
#: A response to these does not prove that the cluster has a quorum.
_LOCAL = frozenset(
    [
        "cluster.status",
        "cluster.members",
        "cluster.add",
        "cluster.promote",
        "cluster.remove",
        "cluster.update",
        "cluster.transfer",
    ]
)


@dataclass(frozen=True, eq=False)
class Policy:
    """How a request is sent."""

    #: It waits while too many others are in flight.
    is_limited: bool = False
    #: It waits at the cluster: its response may take any time.
    is_queued: bool = False
    #: It goes on after its caller has given up.
    until_answered: bool = False
    #: It does not wait behind large requests.
    overtakes: bool = False
    #: It ends with its connection, since each connection makes its own.
    per_connection: bool = False


ORDINARY = Policy(is_limited=True)
#: Waits for a lock, an item, or the end of a grant.
QUEUED = Policy(is_queued=True)
#: Gives something back, for which others may wait.
RELEASE = Policy(until_answered=True, overtakes=True)
#: Ends the claim of an item. Limited, so that a node still has its response when it is repeated.
SETTLE = Policy(is_limited=True, until_answered=True)
#: A session's lease, for which all its other requests wait.
GRANT = Policy(overtakes=True)
KEEPALIVE = Policy(overtakes=True, per_connection=True)
#: Starts a stream, or checks what is held, on this connection.
STREAM = Policy(per_connection=True)


class State(Enum):
    IDLE = 0
    HELD_BACK = 1
    QUEUED = 2
    IN_FLIGHT = 3
    PARKED = 4
    DONE = 5


class Call:
    __slots__ = (
        "answer_by",
        "answer_within",
        "attempts",
        "bytes",
        "deadline",
        "denied_at",
        "done",
        "doubt",
        "id",
        "last_failure",
        "lease",
        "limit",
        "longest_answer",
        "on_position",
        "on_removed",
        "op",
        "params",
        "pointless_at",
        "policy",
        "retry_at",
        "retry_until",
        "settled",
        "state",
        "undo",
        "wait_end",
        "was_renumbered",
    )

    def __init__(self, op: str, params: Fields, done: Done, policy: Policy = ORDINARY) -> None:
        self.op = op
        self.params = params
        #: Called once, with the result or the error.
        self.done = done
        self.policy = policy
        #: 0 until it is first sent. Kept when it is sent again.
        self.id = 0
        self.state = State.IDLE
        #: It may have taken effect: a connection was lost, or a node said so.
        self.doubt = False
        self.was_renumbered = False
        self.attempts = 0
        self.denied_at = FOREVER
        self.retry_at = 0.0
        #: From then on a temporary error fails it, and it is not retried.
        self.retry_until = FOREVER
        #: When the caller's patience ends, and how long it was at most.
        self.deadline = FOREVER
        self.limit = FOREVER
        #: When the wait at the cluster ends.
        self.wait_end = FOREVER
        #: Without a response after this time the connection is in doubt.
        self.answer_within = 4000.0
        #: The same when large requests are sent before it.
        self.longest_answer = FOREVER
        self.answer_by = FOREVER
        #: Its size while it is in flight.
        self.bytes = 0
        self.settled = False
        self.lease = ""
        #: From then on it is of no use, even to others.
        self.pointless_at = FOREVER
        #: Gives back what came too late for the caller.
        self.undo: Callable[[Fields], None] | None = None
        self.on_removed: Callable[[], None] | None = None
        self.on_position: Callable[[Fields], None] | None = None
        self.last_failure: HoldfastError | None = None

    @property
    def is_write(self) -> bool:
        return self.op not in _READS

    @property
    def goes_once(self) -> bool:
        return self.op in _ONCE

    @property
    def may_have_effect(self) -> bool:
        return self.is_write and (self.doubt or self.state is State.IN_FLIGHT)

    @property
    def needs_quorum(self) -> bool:
        is_local = self.op in _LOCAL or "consistency" in self.params
        return not is_local and not self.policy.per_connection

    def settle(self, ok: Fields | None, error: HoldfastError | None) -> None:
        if self.settled:
            return
        self.settled = True
        self.done(ok, error)

    def shorten_wait(self, now: float) -> None:
        """A wait that is sent later than it was made gets the rest of its time, above 0.

        Not a lock request that may be queued: its place there remembers the time.
        """
        if self.wait_end < FOREVER and (not self.doubt or self.op == "queue.claim"):
            self.params = {**self.params, "waitMs": max(int(self.wait_end - now), 1)}
