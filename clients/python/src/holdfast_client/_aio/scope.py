"""Cancels the task inside an `async with` block when the block's lock is lost.

The task is cancelled before another client can acquire the lock.
"""

from __future__ import annotations

import asyncio
import math
from typing import Any

from ..errors import LockLost
from .blocking import is_in_cancelled_call
from .cancellations import TASKS_COUNT, Cancellations, interrupts_a_cancellation
from .executor_calls import ExecutorCalls
from .tenancy import Tenancy


class Scope:
    """A cancellation scope like `asyncio.timeout`. Cancellations from other sources propagate."""

    def __init__(self, tenancy: Tenancy) -> None:
        #: None once the scope has been left. The type is `Any` because it depends on the version.
        self._task: Any = asyncio.current_task()
        self._has_cancelled = False
        self._tenancy = tenancy
        tenancy.runs_in = self._task
        #: Whether another source has cancelled the task. Valid after `leave`.
        self.is_cancelled_from_outside = False
        #: Whether a thread has outlived the cancelled block. Valid after `leave`. The scope then
        #: gives the hold back when that thread has finished.
        self.is_outlived = False
        #: When the threads that have outlived the block must stop, on the client's clock.
        self._stops_threads_at = math.inf
        self._observed: Cancellations | None = None
        if self._task is None:
            return
        self._calls = ExecutorCalls(tenancy)
        if TASKS_COUNT:
            self._at_entry: int = self._task.cancelling()
        else:
            self._observed = Cancellations.enter(self._task, self)
            self._at_entry = self._before_loss = self._observed.requested
        tenancy.on_lost(self._lose)

    def _lose(self, _error: LockLost) -> None:
        if self._task is None or self._tenancy.calls_close:
            return
        self._has_cancelled = True
        self._calls.search_threads()
        if self._observed is None:
            self._task.cancel()
        else:
            self._before_loss = self._observed.delivered
            self._observed.scopes[self] = True
            self._observed.uncounted()

    def leave(self, error: BaseException | None) -> bool:
        """Returns True if `error` is a cancellation that only this scope requested."""
        task, self._task = self._task, None
        self._tenancy.runs_in = None
        if task is None:
            return False
        if self._observed is None:
            pending = task.uncancel() if self._has_cancelled else task.cancelling()
            self.is_cancelled_from_outside = pending > self._at_entry
        else:
            self._observed.leave(self)
            self.is_cancelled_from_outside = self._has_observed_another(self._observed, error)
        is_cancellation = isinstance(error, asyncio.CancelledError)
        if self._calls.close(was_cancelled=self._has_cancelled or is_cancellation):
            # The block does not wait, because the code after it may be what stops the thread.
            context, grace = self._tenancy._context, self._time_to_finish()
            self._stops_threads_at = context.now() + grace * 1000
            self.is_outlived = True
            self._tenancy.runs_in = self._calls
            context.loop.call_later(grace, self._tenancy._expect_stop)
            self._calls.when_finished(self._give_back)
        return is_cancellation and self._has_cancelled and not self.is_cancelled_from_outside

    def _time_to_finish(self) -> float:
        """Returns the seconds until the threads of a lock's cancelled block are told to stop.

        Without `abort_on_failure`, a short function may finish, but an endless loop must stop.
        """
        tenancy = self._tenancy
        if tenancy._block is not self or tenancy._context.settings.aborts_on_failure:
            return 0
        return tenancy.stop_within

    @property
    def is_overdue(self) -> bool:
        """Whether the threads that have outlived the block have used up their time to finish."""
        return self._tenancy._context.now() >= self._stops_threads_at

    def is_delayed_by_caller(self) -> bool:
        """Whether the block is cancelled, and the calling thread must stop for that reason."""
        if self.is_outlived:
            return self.is_overdue and self._calls.is_in_abandoned_call()
        if not self._tenancy._context.settings.aborts_on_failure:
            return False
        if (task := self._task) is None or not is_in_cancelled_call():
            return False
        # The block may have cancelled only a subtask, whose thread may then finish its work.
        requested: int = task.cancelling() if self._observed is None else self._observed.requested
        return requested > self._at_entry

    def _give_back(self) -> None:
        self._tenancy.runs_in = None
        self._tenancy.abandon()

    def _has_observed_another(self, observed: Cancellations, error: BaseException | None) -> bool:
        if observed.requested > self._before_loss or any(observed.scopes.values()):
            return True
        # Libraries implement timeouts by cancelling the task, and cannot withdraw the request. A
        # request from before the loss therefore counts only if the task was still handling it.
        return observed.requested > self._at_entry and interrupts_a_cancellation(error)
