"""Renews a client's leases after a third of their TTL, with one keep-alive for all due leases.

A lease is reported as lost when it reaches its deadline, or when the cluster reports that it has
ended. A lease that missed its deadline is renewed only while requests are still waiting on it.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Callable

from ..errors import HoldfastError, LockLost, blame, loss_reason
from .call import KEEPALIVE, RELEASE, STREAM, Call
from .lease import Lease, Tenant
from .platform import FOREVER, DeadlineTimer, Fields, Platform
from .policy import Policy
from .renewal import Renewal
from .requests import Requests

#: The fraction of the TTL after which a failed keep-alive is retried.
SOON = 1 / 12
#: Timers may stop during system suspend, so the clock is also polled at this interval.
READ_CLOCK_MS = 1000
#: The longest time without a keep-alive while a request waits. The deadline of a grant counts from
#: the newest stamp, so the holder loses 1 % of that stamp's age.
STAMP_EVERY_MS = 10_000
MAX_LEASES = 10_000
_DENIED = ("NOT_AUTHENTICATED", "PERMISSION_DENIED")
_ITEM_LOSSES = {
    "deleted": "the item was purged",
    "denied": "the user no longer has permission to work on the queue",
}


class KeepAlive:
    def __init__(self, platform: Platform, requests: Requests, policy: Policy) -> None:
        self._platform = platform
        self._requests = requests
        self._policy = policy
        self._leases: dict[str, Lease] = {}
        self._timer = DeadlineTimer(platform, self._look)
        #: When the newest keep-alive for any lease was sent, or the first lease was requested.
        self._stamped_at = -FOREVER

    def __len__(self) -> int:
        return len(self._leases)

    def leases(self) -> list[Lease]:
        return list(self._leases.values())

    @property
    def shortest_ttl(self) -> float:
        return min((lease.ttl for lease in self._leases.values()), default=FOREVER)

    def add(self, lease: Lease) -> None:
        if not self._leases:
            self._stamped_at = lease.kept_alive_at
        self._leases[lease.id] = lease
        self._requests.earlier_leases.granted(lease.id)
        lease.deadlines.on_due = lambda at: None if lease.has_ended else self._timer.add(at)
        self._timer.add(self._platform.now() + READ_CLOCK_MS)
        self._timer.add(self._due(lease))

    def end(
        self, lease: Lease, ended: object, cause: str, for_waiting: HoldfastError | None = None
    ) -> None:
        """Marks the lease as ended in this client only."""
        if self._leases.pop(lease.id, None) is not None:
            self._requests.forget_lease(lease.id)
        lease.end(loss_reason(ended), cause, for_waiting)

    def revoke(
        self, lease: Lease, cause: str, done: Callable[[bool], None] = lambda _is_gone: None
    ) -> None:
        """Marks the lease as ended, and revokes it in the cluster in the background.

        `done` receives False if the cluster has not confirmed the revocation.
        """
        if lease.has_ended:
            done(True)
            return

        def answered(_ok: Fields | None, error: HoldfastError | None) -> None:
            done(error is None or error.code in ("NO_SUCH_LEASE", "LEASE_ENDED"))

        self.end(lease, "revoked", cause)
        call = Call("lease.revoke", {"lease": lease.id}, answered, RELEASE)
        # In another cluster, the call then stays behind the results that wait for a check.
        call.lease = lease.id
        # By then, the lease has expired anyway.
        call.pointless_at = self._platform.now() + lease.ttl
        self._requests.run(call, lease.ttl)

    def release(self, call: Call, lease: Lease) -> None:
        """Runs `call`, which gives back a grant or an item, until it is answered or `lease` ends.

        A lease can outlive an outage that is longer than its TTL, because a new leader restarts
        the TTL. Without the release, the lease would keep the grant for as long as it is renewed.
        """
        call.lease = lease.id
        if lease.has_ended:
            call.pointless_at = self._platform.now() + lease.ttl
        self._requests.run(call, lease.ttl)

    def tidy(self, lease: Lease) -> None:
        """Revokes an abandoned lease once no request, grant or item uses it."""
        if not lease.is_orphan or lease.has_ended or not lease.is_vacant:
            return
        # The holders of lost locks first get the safety margin to stop their work.
        if lease.passes_on_at != FOREVER:
            return
        now = self._platform.now()
        deadlines = [one.deadline for one in lease.tenants() if one.deadline is not None]
        if ends := [one.ends_at for one in deadlines if one.stop_at <= now < one.ends_at]:
            lease.passes_on_at = max(ends)
            lease.deadlines.on_due(lease.passes_on_at)
        else:
            self.revoke(lease, "its session no longer uses it")

    def stop(self) -> None:
        self._timer.stop()

    def for_hello(self) -> Renewal | None:
        """Builds a keep-alive for the most urgent leases, to be sent on a new connection.

        Returns None if no lease is valid.
        """
        valid = [lease for lease in self.leases() if lease.remaining > 0]
        valid.sort(key=lambda lease: lease.deadline)
        if not valid:
            return None
        params, on_answer = self._request(valid[:MAX_LEASES], int(self._platform.now()))
        return Renewal(self._requests.next_id(), params, on_answer)

    # Messages from the cluster.

    def connected(self, welcome: Fields, renewal: Renewal | None) -> None:
        """Renews the leases that `renewal` does not cover, and verifies all grants and items."""
        for status in welcome.get("leases") or []:
            self._ended_if(status)
        done = set() if renewal is None else self._covered_by(renewal)
        self._renew(lease for lease in self.leases() if lease.id not in done)
        for lease in self.leases():
            for key, grant in dict(lease.grants).items():
                if not grant.is_over:
                    self._confirm(lease, key, grant)
            for token, (queue, item) in dict(lease.items).items():
                self.confirm_item(queue, token, item)
            lease.unverified = lease.settled.copy()

    def _covered_by(self, renewal: Renewal) -> set[str]:
        """Returns the ids of the leases that need no further keep-alive on a new connection.

        The node gets a moment to answer the keep-alive that accompanied the hello, if the
        lease has time.
        """
        listed = set(renewal.leases)
        covered = set(listed) if renewal.state == "answered" else set()
        now = self._platform.now()
        for lease in (lease for lease in self.leases() if lease.id in listed):
            # A keep-alive that was due during the handshake has been skipped.
            lease.kept_alive_at = renewal.stamp
            if renewal.state == "pending" and lease.deadline - now >= lease.ttl / 4:
                covered.add(lease.id)
                lease.kept_alive_at = now - lease.ttl * (1 / 3 - SOON)
            self._timer.add(self._due(lease))
        return covered

    def on_event(self, event: Fields) -> None:
        """Handles the events `lost`, `leaseEnded`, `itemLost` and `yield`."""
        lease = self._leases.get(str(event.get("lease")))
        if lease is None:
            return
        kind = event["event"]
        if kind == "leaseEnded":
            self.end(lease, event.get("reason"), f"the cluster reports: {event.get('reason')}")
        elif kind == "itemLost":
            token = int(event.get("token") or 0)
            queue, item = lease.items.get(token, ("", None))
            if item is not None:
                _lose_item(queue, item, event.get("reason"))
            elif (item := lease.settled.get(token)) is not None:
                _lose_item(item.queue, item, event.get("reason"))
        else:
            grant = lease.grants.get(str(event.get("key")))
            if grant is not None and kind == "yield":
                grant.on_yield(event)
            elif grant is not None:
                _lose_grant(grant, event)

    def _confirm(self, lease: Lease, key: str, grant: Tenant) -> None:
        """Verifies a grant, because the client may have missed events while it was disconnected."""

        def done(ok: Fields | None, error: HoldfastError | None) -> None:
            if ok is not None and ok.get("asked"):
                grant.on_yield({**ok["asked"], "pending": True})
            if error is not None and error.code in ("NOT_HELD", "NO_SUCH_GRANT"):
                _lose_grant(grant, error.details)

        self._requests.run(Call("lock.check", {"key": key}, done, STREAM), FOREVER)

    def confirm_item(self, queue: str, token: int, item: Tenant) -> None:
        """Verifies a claimed item with an empty transaction that is conditional on the claim."""

        def done(_ok: Fields | None, error: HoldfastError | None) -> None:
            if error is not None and error.code == "NOT_CLAIMED":
                _lose_item(queue, item, "overdue")

        params = {"heldBy": {"queue": queue, "token": token}}
        self._requests.run(Call("kv.txn", params, done, STREAM), FOREVER)

    # Timers.

    def _due(self, lease: Lease) -> float:
        return min(lease.kept_alive_at + lease.ttl / 3, lease.deadline, lease.passes_on_at)

    def _look(self, now: float) -> float:
        due = []
        for lease in self.leases():
            lease.check()
            lease.deadlines.look(now)
            if now >= lease.passes_on_at:
                lease.passes_on_at = FOREVER
                self._past_its_time(lease)
            # When one lease is due, the same keep-alive also renews every lease that has used a
            # sixth of its TTL.
            if lease.is_kept and now >= lease.kept_alive_at + lease.ttl / 6:
                due.append(lease)
        if any(now >= lease.kept_alive_at + lease.ttl / 3 for lease in due):
            self._renew(due)
        if now >= self._stamped_at + STAMP_EVERY_MS and self._requests.is_connected:
            self._renew(lease for lease in self.leases() if lease.waits > 0)
        following = [now + READ_CLOCK_MS] if self._leases else []
        for lease in self._leases.values():
            times = (lease.kept_alive_at + lease.ttl / 3, lease.deadline, lease.passes_on_at)
            following += [at for at in times if at > now]
        return min(following, default=FOREVER)

    def _past_its_time(self, lease: Lease) -> None:
        """Releases the lost grants in the cluster, now that their holders have had time to stop."""
        if lease.is_vacant:
            self.revoke(lease, "it could not be renewed in time")
            return
        for tenant in lease.tenants():
            if tenant.is_over:
                tenant.abandon()

    def _renew(self, leases: Iterable[Lease]) -> None:
        kept = [lease for lease in leases if lease.is_kept]
        for start in range(0, len(kept), MAX_LEASES):
            self._send(kept[start : start + MAX_LEASES])

    def _send(self, leases: list[Lease]) -> None:
        stamp = self._stamped_at = int(self._platform.now())
        for lease in leases:
            lease.check()
            lease.kept_alive_at = stamp
        if not self._requests.is_connected:
            return  # The next connection renews the leases anyway.

        params, on_answer = self._request(leases, stamp)

        def done(ok: Fields | None, error: HoldfastError | None) -> None:
            if error is not None:
                self._again(leases, stamp, error)
            else:
                on_answer(ok or {})

        call = Call("lease.keepalive", params, done, KEEPALIVE)
        shortest = min(lease.ttl for lease in leases)
        left = min((lease.remaining for lease in leases if lease.remaining > 0), default=FOREVER)
        self._policy.renewing(stamp, left)
        # If a node keeps rejecting this keep-alive, stop retrying when the next keep-alive is due.
        # The next keep-alive extends the leases further.
        call.retry_until = stamp + shortest / 3
        # Accept the response for as long as it can renew a lease, even after the next keep-alive.
        self._requests.run(call, max(lease.ttl for lease in leases))

    def _request(self, leases: list[Lease], stamp: int) -> tuple[Fields, Callable[[Fields], None]]:
        def on_answer(ok: Fields) -> None:
            self._policy.paced(ok.get("paceMs"))
            for status in ok.get("leases") or []:
                self._kept(status, stamp)

        return {"leases": [lease.id for lease in leases], "stamp": stamp}, on_answer

    def _kept(self, status: Fields, stamp: float) -> None:
        lease = self._leases.get(str(status.get("lease")))
        if lease is None or self._ended_if(status):
            return
        if "remainingMs" not in status:
            # An entry that expires the lease is already in the log, and may or may not take effect.
            self._retry_soon(lease, stamp)
            return
        lease.kept_alive_at = max(lease.kept_alive_at, stamp)
        lease.prove(stamp, float(status.get("ttlMs") or lease.ttl), status.get("deadlines") or ())
        self._timer.add(self._due(lease))

    def _ended_if(self, status: Fields) -> bool:
        ended = status.get("ended")
        if not isinstance(ended, dict):
            return False
        lease = self._leases.get(str(status.get("lease")))
        if lease is not None:
            self.end(lease, ended.get("reason"), f"the cluster reports: {ended.get('reason')}")
        return True

    def _again(self, leases: list[Lease], stamp: float, error: HoldfastError) -> None:
        """Retries a failed keep-alive soon. A new connection sends its own keep-alive anyway."""
        for lease in leases:
            if lease.id not in self._leases:
                continue
            if error.code in _DENIED:
                lease.refusal = error.message
            self._retry_soon(lease, stamp)

    def _retry_soon(self, lease: Lease, failed_stamp: float) -> None:
        if lease.kept_alive_at > failed_stamp:
            return  # A later keep-alive has been sent already.
        soon = self._platform.now() - lease.ttl * (1 / 3 - SOON)
        lease.kept_alive_at = min(lease.kept_alive_at, soon)
        self._timer.add(self._due(lease))


def _lose_grant(grant: Tenant, ended: Fields) -> None:
    cause = f"the cluster reports: {ended.get('reason')}{blame(ended)}"
    message = f"the lock is no longer held: {cause}; stop the work and acquire again"
    grant.lose(LockLost(message, reason=loss_reason(ended.get("reason")), details=dict(ended)))


def _lose_item(queue: str, item: Tenant, ended: object) -> None:
    cause = _ITEM_LOSSES.get(str(ended), "maxRunMs has elapsed, or another worker has claimed it")
    message = f"an item of {queue} is lost: {cause}; stop the work"
    item.lose(LockLost(message, reason=loss_reason(ended), code="NOT_CLAIMED"))
