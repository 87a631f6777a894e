"""A session manages one lease, which is granted on first use, and the locks acquired on it."""

from __future__ import annotations

import asyncio
import math
import os
from collections.abc import Mapping
from functools import cached_property, partial
from typing import Any, Callable, TypeVar

from .._core.call import GRANT, ORDINARY, QUEUED, RELEASE, Call
from .._core.failures import closed, nobody_here, wait_over
from .._core.lease import Lease
from .._core.platform import FOREVER, Fields
from .._private import HidesInternals
from ..errors import HoldfastError, LockLost, OutcomeUnknown, Unavailable, invalid
from .context import Context, log
from .held import Held
from .stopping import exempt, stop_functions, wait_for_others
from .waiting import result_within, wait_for

H = TypeVar("H", bound=Held)
CLOSE_WITHIN = 2.0
LONGEST_WAIT_MS = 2_147_483_647


def margin_of(ttl: float, margin: float | None) -> float:
    """Returns the time that the work has to stop after a lock is reported as lost."""
    return ttl / 5 if margin is None else margin


class Session(HidesInternals):
    """A lease and the locks acquired on it.

    If `renews` is true, a lost lease is replaced. Otherwise the session is lost when its lease is
    lost.
    """

    _internal = (
        "acquire attach close_from context forsake has_ended lease obtain on_forsaken on_lost "
        "renews"
    )

    def __init__(self, context: Context, ttl: float, margin: float | None, *, renews: bool) -> None:
        if not 1000 <= ttl <= 86_400_000:
            raise invalid("ttl", "from 1 to 86,400 seconds")
        self.context = context
        self.ttl = int(ttl)
        self.margin = margin_of(ttl, margin)
        if not 0 <= self.margin <= ttl / 2:
            raise invalid("margin", "from 0 to half of ttl")
        self.renews = renews
        self.loss: LockLost | None = None
        self.is_closed = False
        #: Finishes a `close` that one of the session's own functions has called.
        self._closing: asyncio.Task[None] | None = None
        self._revoking: list[asyncio.Task[None]] = []
        self._lease: Lease | None = None
        self._leases: set[Lease] = set()
        self._granting: asyncio.Task[Lease] | None = None
        #: The pending lease request, and the longest timeout and latest deadline of its callers.
        self._request: Call | None = None
        self._patience = self._patience_end = 0.0
        self.on_lost: Callable[[LockLost], None] = lambda _error: None
        self.on_forsaken: Callable[[], None] = lambda: None
        context.sessions.add(self)

    @cached_property
    def _id(self) -> str:
        """Outlasts a replaced lease. It is generated late, so that a snapshot does not copy it."""
        return os.urandom(8).hex()

    @property
    def lease(self) -> Lease | None:
        return self._lease if self._lease is not None and self._lease.is_proven else None

    async def obtain(self, within_ms: float) -> Lease:
        """Returns the lease. Concurrent callers share one request, each with its own timeout."""
        if self.is_closed or self.context.is_closing:
            raise closed("session")
        if (lease := self.lease) is not None:
            return lease
        if self.loss is not None and not self.renews:
            raise self.loss
        self._wait_longer(within_ms)
        if self._granting is None:
            self._granting = self.context.spawn(self._grant())
            self._granting.add_done_callback(self._granted)
        granting = self._granting
        timeout = None if within_ms == FOREVER else within_ms / 1000
        await asyncio.wait([granting], timeout=timeout)  # Cancelling the caller spares the request.
        if granting.cancelled():
            raise closed("session")
        if not granting.done():
            engine = self.context.engine
            if engine.has_found_no_cluster:
                raise nobody_here(engine.link.last_failure)
            why = engine.link.last_failure or "no node answered in time"
            message = f"no session could be opened: {why}; nothing was applied, try again later"
            raise Unavailable(message, code="UNAVAILABLE", retryable=True)
        return granting.result()

    def _wait_longer(self, within_ms: float) -> None:
        """Extends the shared lease request so that it outlasts all its callers.

        Each caller then fails with its own timeout instead of the shared request's timeout.
        """
        self._patience = max(self._patience, within_ms)
        end = self.context.now() + within_ms + 1000
        self._patience_end = max(self._patience_end, end)
        if self._request is not None:
            self._request.limit = self._patience
            self._request.deadline = self._patience_end

    def _granted(self, task: asyncio.Task[Lease]) -> None:
        self._granting = self._request = None
        self._patience = self._patience_end = 0.0
        if not task.cancelled():
            # Marks the exception as retrieved. Each caller receives it separately.
            task.exception()

    async def _grant(self) -> Lease:
        context = self.context
        while True:
            stamp = int(context.now())
            params = {"ttlMs": self.ttl, "stamp": stamp, **context.settings.shown()}
            call = Call("lease.grant", params, lambda _ok, _error: None, GRANT)

            def decode(ok: Fields, stamp: int = stamp) -> Lease:
                ttl = float(ok.get("ttlMs") or self.ttl)
                return Lease(context.platform, str(ok["lease"]), ttl, self.margin, stamp)

            call.undo = lambda ok: self._revoke(str(ok["lease"]))
            self._request = call
            call.limit = self._patience
            lease = await context.run(call, self._patience_end - context.now(), decode)
            if self.is_closed:
                self._revoke(lease.id)
                raise closed("session")
            if lease.is_proven:
                self._adopt(lease)
                return lease
            self._revoke(lease.id)  # The response arrived too late to trust the lease.

    def _adopt(self, lease: Lease) -> None:
        self._leases = {old for old in self._leases if not old.has_ended}
        self._leases.add(lease)
        self._lease = lease
        self.loss = None
        lease.on_lost = lambda error: self._lost(lease, error)
        self.context.engine.keepalive.add(lease)

    def _lost(self, lease: Lease, error: LockLost) -> None:
        lease.is_orphan = True
        if self._lease is lease:
            self._lease = None
            self.loss = error
        self.on_lost(error)

    def forsake(self, lease: Lease) -> None:
        """Stops using `lease`, because a request with an unknown outcome may hold a lock on it.

        The lease is revoked once its known grants and waiting requests have finished. The
        revocation releases any lock that the request with the unknown outcome acquired.
        """
        lease.is_orphan = True
        if self._lease is lease:
            self._lease = None
            self.on_forsaken()
        self.context.loop.call_soon(self.context.engine.keepalive.tidy, lease)

    def _revoke(self, lease: str) -> None:
        call = Call("lease.revoke", {"lease": lease}, lambda _ok, _error: None, RELEASE)
        call.pointless_at = self.context.now() + self.ttl
        self.context.engine.requests.run(call, self.ttl)

    async def close(self) -> None:
        """Cancels all waits, stops running functions and releases all locks. Never raises."""
        await self.close_from(asyncio.current_task())

    async def close_from(self, caller: object) -> None:
        """Like `close`, on behalf of the task or thread `caller`."""
        leases = [one for one in self._leases if not one.has_ended]
        is_inside = exempt(leases, caller)
        if self.is_closed:
            if self._closing is not None and not is_inside:
                await asyncio.wait([self._closing])
            if not all(task.done() for task in self._revoking):
                # The client must not disconnect before the revocations have reached the cluster.
                await asyncio.wait(self._revoking)
            return
        self.is_closed = True
        if self._granting is not None:
            self._granting.cancel()
        for lease in leases:
            self.context.engine.requests.end_waits(lease.id, closed("session"))
        if is_inside:
            self._closing = self.context.spawn(self._stop_and_end(leases))
            await wait_for_others(leases, self._closing)
        else:
            await self._stop_and_end(leases)

    async def _stop_and_end(self, leases: list[Lease]) -> None:
        try:
            await stop_functions(self.context, leases, "the session was closed")
        finally:
            self._revoking = [self.context.spawn(self._end(lease)) for lease in leases]
        if self._revoking:
            await asyncio.wait(self._revoking)

    async def _end(self, lease: Lease) -> None:
        """Revokes `lease`, and waits up to `CLOSE_WITHIN` for the confirmation."""
        end = self.context.loop.time() + CLOSE_WITHIN
        # A cancelled claim may still have received items. Return those items to the queue first,
        # because revoking the lease would count a failed attempt for each item. Finished work would
        # be repeated if the revocation overtook the retry of its result.
        if not lease.is_idle:
            idle = asyncio.Event()
            lease.on_idle = idle.set
            await wait_for(idle, CLOSE_WITHIN / 2)
        may_hold = lease.may_hold
        revoked: asyncio.Future[bool] = self.context.loop.create_future()
        self.context.engine.keepalive.revoke(lease, "the session was closed", revoked.set_result)
        try:
            await asyncio.wait([revoked], timeout=end - self.context.loop.time())
        finally:
            if may_hold and not (revoked.done() and revoked.result()):
                log.warning(
                    "the release of lease %s was not confirmed while closing; "
                    "its locks and items may stay held until it expires (TTL %g s)",
                    lease.id,
                    lease.ttl / 1000,
                )

    # The following methods acquire locks.

    async def acquire(
        self,
        op: str,
        base: Mapping[str, Any],
        wait_ms: float,
        timeout_ms: float,
        make: Callable[[Context, Lease, Fields], H],
        on_waiting: Callable[[Fields], None] | None = None,
        on_lease: Callable[[str], None] | None = None,
    ) -> H:
        """Acquires a grant. If the lease expires, the wait restarts on a new lease.

        `wait_ms` may be infinite. `on_lease` is called with the lease of each request.
        """
        if wait_ms < 0 or (wait_ms < FOREVER and wait_ms > LONGEST_WAIT_MS):
            raise invalid("wait", "from 0 to 24 days, or None for no limit")
        end = self.context.now() + wait_ms
        # A caller that is willing to wait `wait_ms` for a lock also waits that long for the cluster
        # to become available.
        patience = max(timeout_ms, wait_ms if wait_ms < FOREVER else 0)
        while True:
            lease = await self.obtain(patience)
            if on_lease is not None:
                on_lease(lease.id)
            left = wait_ms if wait_ms in (0, FOREVER) else max(end - self.context.now(), 1)
            call = Call(op, _params(op, base, lease, left, on_waiting), _ignore, _policy(left))
            if 0 < left < FOREVER:
                call.wait_end = self.context.now() + left
            if on_waiting is not None:
                call.on_position = on_waiting
            call.undo = partial(self._give_back, op, lease)
            self.attach(call, lease)
            sent_at = self.context.now()

            def decode(ok: Fields, lease: Lease = lease, sent_at: float = sent_at) -> H:
                held = make(self.context, lease, ok)
                if "deadline" in ok:
                    lease.deadlines.granted(held, ok["deadline"], sent_at)
                return held

            try:
                held = await self.context.run(call, left + timeout_ms, decode)
            except HoldfastError as error:
                if not self.has_ended(lease, error):
                    raise
                if self.context.now() >= end and wait_ms > 0:
                    raise wait_over(call) from error
                patience = end - self.context.now() if wait_ms > 0 else timeout_ms
                continue
            await self._proven(held, lease, left + timeout_ms)
            return held

    def attach(self, call: Call, lease: Lease) -> None:
        """Registers `call` as waiting on `lease`."""
        call.lease = lease.id
        lease.waits += 1

        def removed() -> None:
            lease.leave()
            # Defer the cleanup, so that a new grant is attached to the lease first.
            if lease.is_orphan:
                self.context.loop.call_soon(self.context.engine.keepalive.tidy, lease)

        call.on_removed = removed
        call.on_unknown = lambda: self.forsake(lease)

    def has_ended(self, lease: Lease, error: HoldfastError) -> bool:
        """Returns True if `error` means that the lease is gone and a retry can use a new lease."""
        reason = error.details.get("reason")
        is_lost = error.code == "NOT_HELD" and reason in ("expired", "revoked")
        if is_lost or error.code in ("LEASE_ENDED", "NO_SUCH_LEASE"):
            cause = f"the cluster reports: {reason or error.code}"
            self.context.engine.keepalive.end(lease, reason, cause)
            return self.renews and not self.is_closed and not self.context.is_closing
        if isinstance(error, OutcomeUnknown):
            self.forsake(lease)
        return False

    async def _proven(self, held: Held, lease: Lease, within_ms: float) -> None:
        """If the lease is past its deadline, holds the grant back until a keep-alive succeeds."""
        if not held.lost:
            return
        proven: asyncio.Future[None] = self.context.loop.create_future()

        def tell(error: HoldfastError | None) -> None:
            if not proven.done():
                if error is None:
                    proven.set_result(None)
                else:
                    proven.set_exception(error)

        # A lease that is past its deadline is renewed only while something waits on it.
        lease.waits += 1
        lease.when_proven(tell)
        try:
            await result_within(proven, None if within_ms == FOREVER else within_ms / 1000)
            held.check()
            held.stop_cause = None  # Only this method has seen the missed deadline.
        except asyncio.TimeoutError:
            held.give_back_unused()
            message = "the lock was granted, but released because no keep-alive succeeded in time"
            raise Unavailable(message, code="UNAVAILABLE", retryable=True) from None
        except BaseException:
            held.give_back_unused()
            raise
        finally:
            lease.leave()
            self.context.engine.keepalive.tidy(lease)

    def _give_back(self, op: str, lease: Lease, ok: Fields) -> None:
        """Releases a grant whose caller is no longer waiting."""
        if "key" not in ok:
            return
        params: dict[str, Any] = {"key": ok["key"]}
        releasing = "election.resign" if op == "election.campaign" else "lock.release"
        if op in ("slot.claim", "job.claim"):
            releasing, params = "slot.finish", {**params, "outcome": "unused"}
        self.context.engine.keepalive.release(Call(releasing, params, _ignore, RELEASE), lease)


def _policy(wait_ms: float) -> Any:
    return ORDINARY if wait_ms == 0 else QUEUED


def _params(
    op: str, base: Mapping[str, Any], lease: Lease, wait_ms: float, on_waiting: object
) -> dict[str, Any]:
    params = {"lease": lease.id, **base}
    if op != "slot.claim":  # A slot claim never waits.
        params["waitMs"] = -1 if wait_ms == FOREVER else math.ceil(wait_ms)
    if on_waiting is not None:
        params["position"] = True
    return params


def _ignore(_ok: Fields | None, _error: HoldfastError | None) -> None:
    return None
