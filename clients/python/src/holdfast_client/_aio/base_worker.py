"""Stopping, retrying and draining, which the workers of queues and jobs have in common."""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from typing import Any, Callable, Generic, TypeVar

from ..errors import HoldfastError, LockLost
from .context import Context
from .waiting import ignore_outcome, wait_for

Work = TypeVar("Work")

BACKOFF = 1.0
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


class BaseWorker(ABC, Generic[Work]):
    def __init__(self, context: Context, stopped: asyncio.Event, drain: float) -> None:
        #: How many seconds handlers may continue after the worker has stopped.
        self.drain = drain
        #: Reads the application's own stop event, which a handler can see before the worker does.
        self.is_told_to_stop: Callable[[], bool] = lambda: False
        self._serial = next(context.serials)
        self._has_drained = False
        self._context = context
        self._stopped = stopped
        #: The request or wait that is cancelled when the worker stops.
        self._step: asyncio.Task[Any] | None = None
        self._running: dict[asyncio.Task[None], Work] = {}
        #: The running tasks whose handlers have outlived their claims. No drain waits for them.
        self._stuck: set[asyncio.Task[None]] = set()
        self._drained = asyncio.Event()
        self._is_over = asyncio.Event()

    @abstractmethod
    async def _next_step(self) -> bool:
        """Makes a request, and starts the work that it obtains. Returns False to end the worker."""

    @abstractmethod
    def _warn_of_retry(self, error: HoldfastError) -> None: ...

    @abstractmethod
    def _interrupt(self, work: Work) -> None: ...

    @abstractmethod
    async def _leave(self) -> None:
        """Gives up the worker's session after the drain."""

    def _on_stopping(self, *, is_cancelled: bool) -> None:
        """Called before the drain. `is_cancelled` refers to the task that has called `run`."""

    def stop(self, drain: float) -> None:
        """Claims nothing more, and lets the handlers continue for up to `drain` seconds."""
        self.drain = drain
        self._stopped.set()

    def _is_past_drain(self) -> bool:
        """A drain time of 0 is over as soon as the worker is stopped, even before it reacts."""
        if self._has_drained:
            return True
        if self._context.is_closing:  # `close` stops the worker without setting a thread's event.
            return self.drain <= 0 and self.is_told_to_stop()
        return self.drain <= 0 and (self._stopped.is_set() or self.is_told_to_stop())

    async def _close(self) -> None:
        self._context.note_interrupted(self._serial)
        self.stop(self.drain)
        self._drained.set()
        await self._is_over.wait()

    def _cancel_step(self, _cause: object = None) -> None:
        if self._step is not None:
            self._step.cancel()

    async def run(self) -> None:
        """Works until the worker is stopped, or until the cluster rejects it permanently."""
        self._context.closing.add(self._close)
        stopping = asyncio.ensure_future(self._stopped.wait())
        stopping.add_done_callback(self._cancel_step)
        is_cancelled = False
        try:
            while not self._stopped.is_set() and not self._context.is_closing:
                if not await self._try_step():
                    break
        except asyncio.CancelledError:
            is_cancelled = True
            raise
        finally:
            stopping.cancel()
            self._cancel_step()
            self._on_stopping(is_cancelled=is_cancelled)
            try:
                await self._finish_work()
            finally:
                try:
                    await self._leave()
                finally:
                    self._context.closing.discard(self._close)
                    self._is_over.set()

    async def _try_step(self) -> bool:
        """Runs one step. The step may be cancelled, and a temporary failure is only logged."""
        step = self._step = asyncio.ensure_future(self._next_step())
        ignore_outcome(step)  # The worker may be cancelled just as the step fails.
        await asyncio.wait([step])
        try:
            return step.cancelled() or step.result()
        except HoldfastError as error:
            if self._context.is_closing:
                return False
            if not is_temporary(error):
                raise
            self._warn_of_retry(error)
            await wait_for(self._stopped, BACKOFF)
            return True

    async def _finish_work(self) -> None:
        """Lets the handlers finish, and interrupts them after the drain time."""
        working = self._running.keys() - self._stuck
        if not working:
            return
        finished = self._context.spawn(asyncio.wait(working))
        finished.add_done_callback(lambda _task: self._drained.set())
        try:
            await wait_for(self._drained, self.drain)
        except asyncio.CancelledError:
            # At a shutdown of the loop, the attempts must first see that they are cancelled too.
            await asyncio.sleep(0)
            raise
        finally:
            self._has_drained = not self._context.is_closing
            for work in self._running.values():
                self._interrupt(work)
            await asyncio.wait(working, timeout=STOP_WITHIN)
