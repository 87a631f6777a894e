"""Detects that a cancelled task has continued as if it had never been cancelled.

Before Python 3.12, `asyncio.wait_for` drops a cancellation that coincides with its result. The task
must then be cancelled again, but another cancellation would abort a task that is cleaning up.
"""

from __future__ import annotations

import asyncio
import gc
from typing import Any


def has_dropped_cancellation(task: asyncio.Future[Any]) -> bool:
    """Returns False if the task, or a task that it awaits, may be handling a `CancelledError`."""
    return not task.done() and not _may_be_cleaning_up(task)


def cancel_ready_argument(task: Any) -> None:
    """Cancels the argument of the task's `wait_for` if that argument is ready to run.

    Such an argument, for example a read from a full buffer, would otherwise finish before the task
    wakes up, so that `wait_for` would drop every cancellation.
    """
    awaited = task.get_coro()
    while (frame := getattr(awaited, "cr_frame", None)) is not None:
        if frame.f_code.co_name == "wait_for" and frame.f_globals is vars(asyncio.tasks):
            inner = frame.f_locals.get("fut")
            if isinstance(inner, asyncio.Task) and getattr(inner, "_fut_waiter", True) is None:
                inner.cancel()
            return
        awaited = awaited.cr_await


def _may_be_cleaning_up(future: Any) -> bool:
    if future is None or future.done():
        return False
    if not isinstance(future, asyncio.Task):
        # The children are the arguments of `gather`.
        return any(map(_may_be_cleaning_up, getattr(future, "_children", ())))
    awaited: Any = future.get_coro()
    while hasattr(awaited, "cr_await"):
        # Only the garbage collector reveals the exception that a suspended coroutine is handling.
        if any(isinstance(one, BaseException) for one in gc.get_referents(awaited)):
            return True
        awaited = awaited.cr_await
    # An awaitable of any other kind, such as an asynchronous generator, cannot be examined.
    if awaited is not None and type(awaited).__name__ != "FutureIter":
        return True
    return _may_be_cleaning_up(getattr(future, "_fut_waiter", None))
