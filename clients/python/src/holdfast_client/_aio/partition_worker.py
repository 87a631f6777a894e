"""The worker of a set of partitions. The cluster decides the share, and the worker takes the locks.

A worker is a member under one lease at a time, and joins again only after all of its functions have
returned, so that a partition never has two functions in one worker.
"""

from __future__ import annotations

import asyncio
from functools import partial
from typing import Any, Callable

from .._core.call import Call
from .._core.platform import FOREVER, Fields
from ..errors import HoldfastError, LockLost, Stuck
from .anyio_shield import shielded_from_anyio
from .base_worker import BACKOFF, is_temporary
from .context import Context, call_safely, log
from .held_partition import Partition
from .reader import Reader
from .session import Session
from .waiting import wait_for
from .worker import STUCK_TTLS

WARN_EVERY_MS = 10_000


def _shares(event: Fields) -> list[Fields]:
    return [event] if event["event"] == "share" else []


async def _close_after(tenures: list[asyncio.Task[None]], session: Session) -> None:
    await asyncio.wait(tenures)
    await session.close()


class PartitionWorker:
    def __init__(
        self,
        context: Context,
        joining: Fields,
        new_session: Callable[[], Session],
        work: Callable[[Any], Any],
        grace: float,
    ) -> None:
        """`joining` contains the parameters of ``partition.join``, except for the lease."""
        self._context = context
        self._serial = next(context.serials)
        self._joining = joining
        self._name = joining["name"]
        self._new_session = new_session
        self._work = work
        self._grace = grace
        self.on_error: Callable[[Exception, Any], Any] | None = None
        #: False if the functions run in threads, which cannot be cancelled.
        self.cancels = True
        #: The task that joins and follows the share, or None once the membership is ending.
        self._following: asyncio.Task[None] | None = None
        #: The set's name and the lease, once the worker has joined.
        self._member: Fields | None = None
        self._share: frozenset[int] = frozenset()
        #: Each task makes one request for a partition's lock, and works under the grant.
        self._tenures: dict[int, asyncio.Task[None]] = {}
        self._held: dict[int, Partition] = {}
        #: The partitions whose functions are stuck, each with the timer that fails the worker.
        self._stuck: dict[int, asyncio.TimerHandle] = {}
        self._failure: Exception | None = None
        self._stopped = asyncio.Event()
        self._change = asyncio.Event()
        self._is_over = asyncio.Event()
        self._next_warning: dict[str, float] = {}

    async def run(self, stop: asyncio.Event) -> None:
        self._context.closing.add(self._close)
        stopping = asyncio.ensure_future(stop.wait())
        stopping.add_done_callback(lambda _task: self._stop())
        try:
            while not (stop.is_set() or self._stopped.is_set() or self._context.is_closing):
                await self._serve(self._new_session())
                await wait_for(self._stopped, BACKOFF)
        finally:
            stopping.cancel()
            for index, timer in self._stuck.items():
                timer.cancel()
                self._held[index].orphan()
            self._context.closing.discard(self._close)
            self._is_over.set()
        if self._failure is not None:
            raise self._failure
        if self._stuck and not self._context.is_closing:
            raise self._stuck_error()

    async def _close(self) -> None:
        self._context.note_interrupted(self._serial)
        self._stop()
        await self._is_over.wait()

    def _stop(self, failure: Exception | None = None) -> None:
        if not self._stopped.is_set() and not self._context.is_closing:
            self._failure = failure
        self._stopped.set()
        self._end_membership(None)

    def _end_membership(self, cause: HoldfastError | None) -> None:
        following, self._following = self._following, None
        if following is not None:
            following.cancel()
            if cause is not None:
                self._warn_of_retry("joining again", cause)
        self._change.set()

    async def _serve(self, session: Session) -> None:
        session.on_lost = self._end_membership
        # Even a cancelled request may hold a partition, which only the revocation then frees.
        replaced = LockLost("a request for a partition has an unknown outcome", reason="revoked")
        session.on_forsaken = partial(self._end_membership, replaced)
        following = self._following = asyncio.ensure_future(self._follow_share(session))
        try:
            await asyncio.wait([following])
        except asyncio.CancelledError:
            self._stop()
            raise
        finally:
            with shielded_from_anyio():
                await self._leave(session)

    async def _follow_share(self, session: Session) -> None:
        context = self._context
        try:
            lease = await session.obtain(context.settings.timeout)
            lease.is_member = True
            await context.request("partition.join", {**self._joining, "lease": lease.id})
            member = self._member = {"name": self._name, "lease": lease.id}
            shares = Reader(
                context, "partition.observe", member, _shares, begins_anew=True, has_history=False
            )
            async with shares:
                async for share in shares:
                    if not share["joined"]:
                        break
                    self._set_share(session, share["partitions"])
            self._end_membership(LockLost("the cluster has removed this worker", reason="revoked"))
        except Exception as error:
            if isinstance(error, HoldfastError) and is_temporary(error):
                self._end_membership(error)
            else:
                self._stop(error)

    def _set_share(self, session: Session, partitions: list[int]) -> None:
        before, self._share = self._share, frozenset(partitions)
        for index in before - self._share:
            if index in self._held:
                self._held[index].begin_hand_over(self._grace)
            elif index in self._tenures:
                self._tenures[index].cancel()
        for index in partitions:
            self._start_tenure(session, index)

    async def _leave(self, session: Session) -> None:
        member, self._member = self._member, None
        if member is not None:
            # The next owners can queue for the locks while the functions are stopping.
            leave = Call("partition.leave", member, lambda _ok, _error: None)
            self._context.engine.requests.run(leave, session.ttl)
        self._set_share(session, [])
        try:
            while len(self._tenures) > (len(self._stuck) if self._stopped.is_set() else 0):
                if self._context.is_closing and session.lease is None:
                    break
                self._change.clear()
                await self._change.wait()
        finally:
            session.on_lost, session.on_forsaken = lambda _error: None, lambda: None
            if self._held and not self._context.is_closing:
                # Revoking the lease now would pass on the partitions whose functions still run.
                self._context.spawn(_close_after(list(self._tenures.values()), session))
            else:
                await session.close()

    def _is_assigned(self, index: int) -> bool:
        return index in self._share and self._following is not None and not self._context.is_closing

    def _start_tenure(self, session: Session, index: int) -> None:
        def ended(task: asyncio.Task[None]) -> None:
            del self._tenures[index]
            self._change.set()
            if not task.cancelled() and isinstance(error := task.exception(), Exception):
                self._stop(error)
            self._start_tenure(session, index)

        if index not in self._tenures and self._is_assigned(index):
            self._tenures[index] = self._context.spawn(self._tenure(session, index))
            self._tenures[index].add_done_callback(ended)

    async def _tenure(self, session: Session, index: int) -> None:
        held = await self._acquire(session, index) if self._is_assigned(index) else None
        if held is None:
            return
        self._held[index] = held
        held.on_stuck = partial(self._report, held)
        held._on_outlived = partial(self._on_outlived, held, STUCK_TTLS * session.ttl / 1000)
        try:
            if self._is_assigned(index):
                report = partial(self._report, held)
                await held.keep_running(self._work, report, cancels=self.cancels)
        finally:
            held.abandon()
            del self._held[index]
            if index in self._stuck:
                self._stuck.pop(index).cancel()

    async def _acquire(self, session: Session, index: int) -> Partition | None:
        """Returns None after a temporary error."""
        lock, make = {"name": f"{self._name}/{index}"}, partial(Partition, self._joining["count"])
        try:
            return await session.acquire("lock.acquire", lock, FOREVER, FOREVER, make)
        except HoldfastError as error:
            if not self._is_assigned(index):
                return None
            if error.outcome == "unknown":
                # Only a revocation frees a grant whose response the cluster no longer stores.
                self._end_membership(error)
            elif is_temporary(error) or error.code == "TOO_MANY_REQUESTS":
                self._warn_of_retry("requesting a partition again", error)
                await asyncio.sleep(BACKOFF)
            else:
                raise
        return None

    def _on_outlived(self, held: Partition, patience: float) -> None:
        if held.index in self._stuck:  # The lock was lost after the grace period.
            return
        self._stuck[held.index] = self._context.loop.call_later(
            patience, lambda: self._stop(self._stuck_error())
        )
        self._change.set()

    def _stuck_error(self) -> Stuck:
        return Stuck(
            f"functions of {self._name} are stuck, although they were told to stop "
            f"(partitions {', '.join(map(str, sorted(self._stuck)))}); restart the process"
        )

    def _report(self, held: Partition, error: Exception) -> None:
        if self.on_error is not None:
            call_safely(self.on_error, error, held)
        elif not isinstance(error, Stuck) and self._may_warn("failure"):
            message = "the function for %r failed; pass on_error to work() to see every failure"
            log.warning(message, held, exc_info=error)

    def _warn_of_retry(self, what: str, error: HoldfastError) -> None:
        if not self._context.is_closing and self._may_warn(what):
            log.warning("partitions of %s: %s: %s", self._name, what, error)

    def _may_warn(self, kind: str) -> bool:
        """Thousands of partitions can fail for the same cause."""
        now = self._context.now()
        if now < self._next_warning.get(kind, now):
            return False
        self._next_warning[kind] = now + WARN_EVERY_MS
        return True
