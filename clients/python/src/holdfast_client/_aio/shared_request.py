"""Lets connection attempts share a pending name lookup or request for a token."""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from typing import Any, Callable, Generic, TypeVar

from .waiting import ignore_outcome

T = TypeVar("T")
#: A request may hang forever, so a new caller starts another request after this many seconds. The
#: time doubles, because threads cannot be cancelled and would pile up.
FIRST_PATIENCE = 1.0
LONGEST_PATIENCE = 60.0


class SharedRequest(Generic[T]):
    """The first request that finishes serves all callers that are waiting. Nothing is cached."""

    def __init__(self, request: Callable[[], Coroutine[Any, Any, T]]) -> None:
        self._request = request
        self._result: asyncio.Future[T] | None = None
        self._tasks: set[asyncio.Task[T]] = set()
        self._patience = self._repeat_at = 0.0

    def join(self, loop: asyncio.AbstractEventLoop) -> asyncio.Future[T]:
        """Returns the shared future, which the caller must not cancel."""
        if self._result is None or self._result.done():
            self._result = loop.create_future()
            ignore_outcome(self._result)
            self._patience, self._repeat_at = FIRST_PATIENCE, loop.time()
        result = self._result
        if loop.time() >= self._repeat_at:
            self._repeat_at = loop.time() + self._patience
            self._patience = min(2 * self._patience, LONGEST_PATIENCE)
            task = loop.create_task(self._request())
            self._tasks.add(task)
            task.add_done_callback(lambda _task: self._finished(task, result))
        return result

    def _finished(self, task: asyncio.Task[T], result: asyncio.Future[T]) -> None:
        self._tasks.discard(task)
        error = OSError("the request was cancelled") if task.cancelled() else task.exception()
        if result.done():
            return
        if error is None:
            result.set_result(task.result())
        else:
            result.set_exception(error)

    def cancel(self) -> None:
        for task in self._tasks:
            task.cancel()
