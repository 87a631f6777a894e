"""A queue worker. It never claims more items than it can process concurrently."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Coroutine, Iterator, Sized
from functools import partial
from typing import Any, Callable, Protocol

from .._core.failures import closed
from .._core.platform import FOREVER
from .._hook import Operation
from ..errors import HoldfastError, LockLost, Stuck
from .attempt import Attempt
from .base_worker import STOP_WITHIN, BaseWorker
from .claim_backoff import ClaimBackoff
from .context import Context, call_safely, log
from .error_details import error_details
from .held import note_of
from .item import Item
from .observed import ObservedAttempt
from .session import Session
from .waiting import wait_for

MAX_ITEMS = 100
#: While a rate limit holds items back, other workers may empty the queue, or the limit may change.
MAX_LIMITED = 5
#: The worker fails once all of its handlers have been stuck beyond ``maxRunMs`` for this many
#: TTLs.
STUCK_TTLS = 2


class Taken(Protocol):
    """The items of one claim."""

    #: If only the queue's rate limit prevented a claim, the seconds until it allows one.
    limited_for: float
    #: Whether this worker keeps failing while other workers succeed.
    is_failing: bool

    @property
    def undecodable(self) -> Sized: ...

    def __iter__(self) -> Iterator[Item]: ...

    def __len__(self) -> int: ...


class Source(Protocol):
    name: str

    async def take(
        self,
        session: Session,
        limit: int,
        wait_ms: float,
        timeout_ms: float,
        on_undecodable: Callable[[Exception, Item], None],
    ) -> Taken: ...


class Worker(BaseWorker[tuple[Item, Attempt]]):
    """A worker has its own session, so closing that session releases all remaining claims."""

    def __init__(
        self,
        context: Context,
        queue: Source,
        new_session: Callable[[], Session],
        handle: Callable[[Any], Awaitable[Any]],
        concurrency: int,
        stop: asyncio.Event,
        drain: float,
        max_pause_ms: float,
    ) -> None:
        super().__init__(context, stop, drain)
        self._queue = queue
        self._new_session = new_session
        self._handle = handle
        self._concurrency = concurrency
        self._backoff = ClaimBackoff(max_pause_ms)
        self.until_empty = False
        self.error_details = False
        #: Receives failures of handlers and acknowledgements, which are otherwise logged.
        self.on_error: Callable[[Exception, Any], Any] | None = None
        #: True if handlers are tasks, which are cancelled when their item is lost. Handlers that
        #: run in threads cannot be cancelled.
        self.cancels = True
        #: The number of handlers that have finished.
        self._ended = 0
        self._change = asyncio.Event()

    async def run(self) -> None:
        self._session = self._new_session()
        await super().run()

    async def _next_step(self) -> bool:
        while len(self._running) == self._concurrency:
            await self._changed()
        await self._wait_for_backoff()
        if self._stopped.is_set():
            return False
        running, ended = len(self._running), self._ended
        limit = min(self._concurrency - running, MAX_ITEMS)
        wait_ms = 0 if self.until_empty else FOREVER
        # If the step is cancelled, any items that still arrive are returned to the queue.
        items = await self._queue.take(self._session, limit, wait_ms, 10_000, self._failed)
        if self._backoff.claimed(self._context.now(), is_failing=items.is_failing):
            log.warning(
                "this worker keeps failing items of queue %s while other workers succeed, so this "
                "worker gives way to other workers until an item succeeds (see max_pause); "
                "the cause can be this host or a run of bad items",
                self._queue.name,
            )
        for item in items:
            attempt = Attempt(item, cancels=self.cancels)
            task = asyncio.ensure_future(self._observed(item, attempt))
            self._running[task] = item, attempt
            item.is_past_drain = self._is_past_drain
            item.on_stuck = partial(self._on_stuck, item)
            item._on_outlived = partial(self._on_outlived, task)
            task.add_done_callback(self._done)
        if items or items.undecodable or not self.until_empty:
            return True
        if items.limited_for > 0:
            # The rate may be that of one tenant, and a finished item can free another tenant.
            if ended == self._ended:
                self._change.clear()
                await wait_for(self._change, min(items.limited_for, MAX_LIMITED))
            return True
        # A finished item may make the next item of its group claimable, even during this claim.
        if running > 0 and ended == self._ended:
            await self._changed()
        return running > 0

    async def _wait_for_backoff(self) -> None:
        while (left := self._backoff.until - self._context.now()) > 0:
            self._change.clear()
            await wait_for(self._change, left / 1000)

    def _done(self, task: asyncio.Task[None]) -> None:
        self._running.pop(task, None)
        self._ended += 1
        self._change.set()

    def _on_stuck(self, item: Item, error: Stuck) -> None:
        item.note_failure(error)
        if self.on_error is not None:
            call_safely(self.on_error, error, item)

    def _on_outlived(self, task: asyncio.Task[None]) -> None:
        self._stuck.add(task)
        self._change.set()

    def _warn_of_retry(self, error: HoldfastError) -> None:
        log.warning("could not claim items from queue %s: %s", self._queue.name, error)

    async def _changed(self) -> None:
        """Waits until a handler finishes or gets stuck.

        Raises if all handlers stay stuck beyond ``maxRunMs``. Without that limit, a stuck handler
        may merely be slow.
        """
        self._change.clear()
        if len(self._stuck) < len(self._running):
            await self._change.wait()
            return
        limit_at = max((item._limit_at for item, _ in self._running.values()), default=0)
        patience = max(limit_at - self._context.now(), 0) + STUCK_TTLS * self._session.ttl
        if not await wait_for(self._change, patience / 1000):
            ids = ", ".join(dict.fromkeys(str(item.id) for item, _ in self._running.values()))
            error = Stuck(
                f"all handlers of queue {self._queue.name} are stuck, and have exceeded the "
                f"queue's maxRunMs (items {ids}); restart the process"
            )
            # `asyncio.run` waits for hanging executor threads before it lets the error escape.
            log.error("%s", error)
            raise error

    async def _start(self, item: Item) -> None:
        # The response may have arrived so late that another worker already has the item.
        item.is_started = not item.lost and not self._context.is_closing
        if not item.is_started:
            item.note_failure(item.stop_error or closed("client"))
        await (self._handle(item) if item.is_started else item.give_back())

    def _observed(self, item: Item, attempt: Attempt) -> Coroutine[Any, Any, None]:
        if (hook := self._context.settings.hook) is None:
            return self._work(item, attempt)
        operation = Operation("process", item.queue, dict(item.labels), item.id, item.attempt)
        work = partial(self._work, item, attempt)
        return ObservedAttempt(hook, operation, item).run(work, in_thread=not self.cancels)

    async def _work(self, item: Item, attempt: Attempt) -> None:
        attempt.defers_abort = True
        kind, error = await attempt.run(self._start)
        if attempt.has_returned and item.is_started and self._backoff.succeeded():
            self._change.set()
        if (task := asyncio.current_task()) in self._stuck:
            self._stuck.remove(task)
            self._change.set()
        if item.is_settled:
            item.handler_ended()
            if error is not None:
                self._report(error, item, "the handler failed after settling the item")
        elif kind == "done":
            await self._settle(item, item.ack(timeout=self._patience))
        elif kind == "failed" and error is not None:
            self._failed(error, item)
            item._abort()  # Until now, `on_error` could tell a failure from a loss by `lost`.
            note = error_details(error) if self.error_details else note_of(error)
            await self._settle(item, item.nack(note, timeout=self._patience))
        else:
            item.note_failure(error or item.stop_error)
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

    def _failed(self, error: Exception, item: Item) -> None:
        self._report(error, item, f"attempt {item.attempt} has failed")

    def _report(self, error: Exception, item: Item, what: str) -> None:
        item.note_failure(error)
        if self.on_error is None:
            log.warning("%r: %s", item, what, exc_info=error)
        else:
            call_safely(self.on_error, error, item)

    def _interrupt(self, work: tuple[Item, Attempt]) -> None:
        item, attempt = work
        if not item.is_over:
            why = f"{item.queue}: the worker is stopping; stop the work"
            item.stop(LockLost(why, reason="revoked"))
        elif not item.is_stopped:  # A second cancellation would abort the handler's cleanup.
            attempt.cancel()

    async def _leave(self) -> None:
        """A handler that has not stopped keeps its claim, so that no second attempt starts."""
        for task, (_, attempt) in self._running.items():
            attempt.is_orphaned = task in self._stuck
        left = {task: item for task, (item, _) in self._running.items() if not item.is_settled}
        if left and self._context.is_closing:
            return  # The client returns the items once the handlers' margin has passed.
        lost = [item for task, item in left.items() if task in self._stuck]
        working = left.keys() - self._stuck
        for task in working:
            left[task].report_if_running()
        if lost:
            returns = [asyncio.ensure_future(item.give_back()) for item in lost]
            await asyncio.wait(returns, timeout=STOP_WITHIN)
        if working:
            self._context.spawn(self._close_after(working))
        else:
            await self._session.close()

    async def _close_after(self, handlers: set[asyncio.Task[None]]) -> None:
        await asyncio.wait(handlers)
        await self._session.close()
