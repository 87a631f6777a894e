"""A queue worker. It never claims more items than it can process concurrently."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Iterator
from typing import Any, Callable, Protocol

from .._core.platform import FOREVER
from ..errors import HoldfastError, LockLost
from .attempt import Attempt
from .context import call_safely, log
from .item import Item
from .session import Session
from .waiting import ignore_outcome

MAX_ITEMS = 100
#: While a rate limit holds items back, other workers may empty the queue, or the limit may change.
MAX_LIMITED = 5
PAUSE = 1.0
#: How long handlers get to return after they are asked to stop.
STOP_WITHIN = 5.0
#: These errors are temporary, because the lease is being replaced or because the cluster will have
#: free space again.
_PASSING = frozenset(
    [
        "STATE_FULL",
        "NOT_HELD",
        "LEASE_ENDED",
        "NO_SUCH_LEASE",
        "LEASE_FULL",
        "OUTCOME_UNKNOWN",
        "REQUEST_EXPIRED",
    ]
)


def is_temporary(error: HoldfastError) -> bool:
    """Whether a worker should retry after this error."""
    return error.retryable or error.code in _PASSING or isinstance(error, LockLost)


class Taken(Protocol):
    """The items of one claim."""

    #: If only the queue's rate limit prevented a claim, the seconds until it allows one.
    limited_for: float

    def __iter__(self) -> Iterator[Item]: ...

    def __len__(self) -> int: ...


class Source(Protocol):
    name: str

    async def take(
        self, session: Session, limit: int, wait_ms: float, timeout_ms: float
    ) -> Taken: ...


class Worker:
    """A worker has its own session, so closing that session releases all remaining claims."""

    def __init__(
        self,
        queue: Source,
        new_session: Callable[[], Session],
        handle: Callable[[Any], Awaitable[Any]],
        concurrency: int,
        stop: asyncio.Event,
        drain: float,
    ) -> None:
        self._queue = queue
        self._new_session = new_session
        self._handle = handle
        self._concurrency = concurrency
        self._stop = stop
        self._drain = drain
        self.until_empty = False
        #: Receives failures of handlers and acknowledgements, which are otherwise logged.
        self.on_error: Callable[[Exception, Any], Any] | None = None
        #: True if handlers are tasks, which are cancelled when their item is lost. Handlers that
        #: run in threads cannot be cancelled.
        self.cancels = True
        self._running: dict[asyncio.Task[None], tuple[Item, Attempt]] = {}
        #: The number of handlers that have finished.
        self._ended = 0
        self._is_over = asyncio.Event()

    async def close(self) -> None:
        """Stops the worker without draining, and returns the items in progress to the queue.

        Called when the client closes.
        """
        self._drain = 0
        self._stop.set()
        await self._is_over.wait()

    async def run(self) -> None:
        session = self._new_session()
        closing = session.context.closing
        closing.add(self.close)
        stopping = asyncio.ensure_future(self._stop.wait())
        try:
            while not self._stop.is_set():
                session = await self._round(session, stopping)
                if session is None:
                    break
        finally:
            stopping.cancel()
            await self._end()
            if session is not None:
                await session.close()
            closing.discard(self.close)
            self._is_over.set()

    async def _round(self, session: Session, stopping: asyncio.Future[Any]) -> Any:
        """Makes one claim. Returns the session for the next round, or None to stop."""
        free = self._concurrency - len(self._running)
        if free == 0:
            await self._changed(stopping)
            return session
        running, ended = len(self._running), self._ended
        claiming = asyncio.ensure_future(
            self._queue.take(
                session, min(free, MAX_ITEMS), 0 if self.until_empty else FOREVER, 10_000
            )
        )
        try:
            await asyncio.wait([claiming, stopping], return_when=asyncio.FIRST_COMPLETED)
            if not claiming.done():
                claiming.cancel()  # Any items that still arrive are returned to the queue.
                return session
            items = claiming.result()
        except asyncio.CancelledError:
            claiming.cancel()
            ignore_outcome(claiming)
            raise
        except HoldfastError as error:
            return await self._after(error, session, stopping)
        for item in items:
            attempt = Attempt(item, cancels=self.cancels)
            task = asyncio.ensure_future(self._work(item, attempt))
            self._running[task] = item, attempt
            task.add_done_callback(self._done)
        if items or not self.until_empty:
            return session
        if items.limited_for > 0:
            await asyncio.wait([stopping], timeout=min(items.limited_for, MAX_LIMITED))
            return session
        if running == 0:
            await session.close()
            return None
        # A finished item may make the next item of its group claimable, even during this claim.
        if ended == self._ended:
            await self._changed(stopping)
        return session

    def _done(self, task: asyncio.Task[None]) -> None:
        self._running.pop(task, None)
        self._ended += 1

    async def _after(
        self, error: HoldfastError, session: Session, stopping: asyncio.Future[Any]
    ) -> Any:
        """Handles a failed claim."""
        if session.context.is_closing:
            return None
        if not is_temporary(error):
            raise error
        log.warning("could not claim items from queue %s: %s", self._queue.name, error)
        await asyncio.wait([stopping], timeout=PAUSE)
        return session

    async def _changed(self, stopping: asyncio.Future[Any]) -> None:
        """Waits until a handler finishes or the worker is asked to stop."""
        await asyncio.wait([*self._running, stopping], return_when=asyncio.FIRST_COMPLETED)

    async def _start(self, item: Item) -> None:
        # The response may have arrived so late that another worker already has the item.
        item.is_started = not item.lost
        await (self._handle(item) if item.is_started else item.give_back())

    async def _work(self, item: Item, attempt: Attempt) -> None:
        kind, error = await attempt.run(self._start)
        if item.is_settled:
            if error is not None:
                self._report(error, item, "the handler failed after settling the item")
        elif kind == "done":
            await self._settle(item, item.ack(timeout=self._patience))
        elif kind == "failed" and error is not None:
            self._report(error, item, f"attempt {item.attempt} has failed")
            why = f"{type(error).__name__}: {error}"
            await self._settle(item, item.nack(why, timeout=self._patience))
        else:
            # Without `on_error`, the log already contains the loss.
            loss = None if item.is_stopped else item.stop_error
            if loss is not None and self.on_error is not None:
                call_safely(self.on_error, error or loss, item)
            await item.give_back()

    @property
    def _patience(self) -> float:
        """The timeout for an `ack` or `nack`.

        The timeout is long enough to outlast an outage. If the worker gave up, another worker could
        process the finished item again.
        """
        return 3600.0

    async def _settle(self, item: Item, settling: Awaitable[None]) -> None:
        try:
            await settling
        except HoldfastError as error:
            self._report(error, item, "the item could not be settled")
            if error.code != "NOT_CLAIMED":
                # Otherwise the item could stay claimed for as long as the worker runs.
                await item.give_back()

    def _report(self, error: Exception, item: Item, what: str) -> None:
        if self.on_error is None:
            log.warning("%r: %s", item, what, exc_info=error)
        else:
            call_safely(self.on_error, error, item)

    async def _end(self) -> None:
        """Lets running handlers finish for up to `drain`.

        Then stops the remaining handlers and returns their items to the queue.
        """
        if self._running:
            await asyncio.wait(list(self._running), timeout=self._drain)
        for item, attempt in self._running.values():
            if item.is_over:
                attempt.cancel()
            else:
                item.stop()
        if self._running:
            await asyncio.wait(list(self._running), timeout=STOP_WITHIN)
        left = [item.give_back() for item, _ in self._running.values() if not item.is_settled]
        if left:
            await asyncio.wait([asyncio.ensure_future(one) for one in left], timeout=STOP_WITHIN)
