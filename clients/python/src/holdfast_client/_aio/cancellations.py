"""Observes the requests to cancel a task on Python 3.9 and 3.10, which do not count them."""

from __future__ import annotations

import asyncio
import traceback
from collections.abc import Coroutine
from typing import Any, TypeVar

T = TypeVar("T")

#: True on Python 3.11 and newer.
TASKS_COUNT = hasattr(asyncio.Task, "uncancel")


class Cancellations:
    """Replaces the `cancel` method of one task for as long as the task is inside a scope."""

    def __init__(self, task: asyncio.Task[Any]) -> None:
        self._task = task
        #: Cancels the task without being counted.
        self.uncounted = task.cancel
        self.requested = 0
        #: The number of requests that the task has had a chance to react to.
        self.delivered = 0
        #: The open scopes, and whether each has cancelled the task.
        self.scopes: dict[object, bool] = {}

    @staticmethod
    def enter(task: asyncio.Task[Any], scope: object) -> Cancellations:
        found: object = task.cancel
        own = found if isinstance(found, Cancellations) else Cancellations(task)
        own.scopes[scope] = False
        task.cancel = own  # type: ignore[method-assign]
        return own

    def leave(self, scope: object) -> None:
        del self.scopes[scope]
        if not self.scopes:
            del self._task.cancel

    def __call__(self, *args: Any, **options: Any) -> bool:
        is_accepted = self.uncounted(*args, **options)
        if is_accepted:
            self.requested += 1
            self._task.get_loop().call_soon(self._deliver)  # This runs after the task's next step.
        return is_accepted

    def _deliver(self) -> None:
        self.delivered += 1


def interrupts_a_cancellation(error: BaseException | None) -> bool:
    """Whether `error` was raised in code that was handling an earlier `CancelledError`.

    A `CancelledError` is also the context of the error that repeats it in an awaiting task. Those
    two errors have no frame in common.
    """
    while error is not None:
        earlier = error.__context__
        if isinstance(earlier, asyncio.CancelledError) and earlier.__traceback__ is not None:
            handler = earlier.__traceback__.tb_frame
            if any(frame is handler for frame, _ in traceback.walk_tb(error.__traceback__)):
                return True
        error = earlier
    return False


async def observably(work: Coroutine[Any, Any, T]) -> T:
    """Awaits `work` so that its scopes see every request to cancel the calling task.

    A method that was bound earlier, as in ``loop.add_signal_handler(SIGTERM, task.cancel)``,
    bypasses :class:`Cancellations`. A task that awaits another task looks the method up again.
    """
    return await (work if TASKS_COUNT else asyncio.ensure_future(work))
