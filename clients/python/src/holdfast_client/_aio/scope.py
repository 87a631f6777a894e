"""Cancels the task inside an `async with` block when the block's lock is lost.

The task is cancelled before another client can acquire the lock.
"""

from __future__ import annotations

import asyncio
from typing import Any

from ..errors import LockLost
from .tenancy import Tenancy


class Scope:
    """A cancellation scope like `asyncio.timeout`. Cancellations from other sources propagate."""

    def __init__(self, tenancy: Tenancy) -> None:
        self._task: asyncio.Task[Any] | None = asyncio.current_task()
        self._has_cancelled = False
        # Python 3.11 and newer count the requests to cancel a task.
        self._cancelling = self._count("cancelling")
        tenancy.on_lost(self._lose)

    def _count(self, method: str) -> int:
        counted = getattr(self._task, method, None)
        return int(counted()) if counted is not None else 0

    def _lose(self, _error: LockLost) -> None:
        if self._task is not None:
            self._has_cancelled = True
            self._task.cancel()

    def leave(self, error: BaseException | None) -> bool:
        """Returns True if `error` is a cancellation that only this scope requested."""
        self._task, task = None, self._task
        if not self._has_cancelled:
            return False
        self._task = task
        is_alone = self._count("uncancel") <= self._cancelling
        self._task = None
        return is_alone and isinstance(error, asyncio.CancelledError)
