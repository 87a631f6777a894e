"""Work in the event loop, with another thread waiting for its outcome."""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from typing import Any, Callable, Generic, TypeVar

from .._aio.context import Report, log
from .._core.failures import closed
from .._threads import Wakeup

T = TypeVar("T")


class Pending(Generic[T]):
    """`begin` and `abandon` run in the event loop. The other methods can run in any thread."""

    def __init__(self) -> None:
        self.wakeup = Wakeup()
        self.is_done = False
        self.on_done: Callable[[Pending[T]], None] | None = None
        self._has_begun = False
        self._outcome: tuple[T, BaseException | None] | None = None

    def begin(self) -> None:
        """Starts the work.

        Calling this method twice is safe, because an interrupted thread cannot know whether it has
        already made the call.
        """
        if not self._has_begun and not self.is_done:
            self._has_begun = True
            self._begin()

    def _begin(self) -> None:
        raise NotImplementedError

    def abandon(self) -> None:
        """Called if the caller was interrupted. By default, the work continues."""

    def _report(self, result: Any, error: BaseException | None) -> None:
        self._outcome = result, error
        self.end()

    def end(self) -> None:
        """Wakes the caller, because the work has finished or will never run."""
        self.is_done = True
        if self.on_done is not None:
            self.on_done(self)
        self.wakeup.set()

    def result(self) -> T:
        if self._outcome is None:
            raise closed("client")
        result, error = self._outcome
        if error is not None:
            raise error
        return result


class LoopCall(Pending[Any]):
    """An operation that reports to a callback, and therefore needs no task."""

    def __init__(self, start: Callable[[Report], None]) -> None:
        super().__init__()
        self._start = start

    def _begin(self) -> None:
        try:
            self._start(self._report)
        except BaseException as error:
            self._report(None, error)


class LoopTask(Pending[T]):
    """A coroutine that runs as a task."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        work: Coroutine[Any, Any, T],
        *,
        is_awaited: bool = True,
    ) -> None:
        super().__init__()
        self._loop = loop
        self._work = work
        self._is_awaited = is_awaited
        self._task: asyncio.Task[None] | None = None
        self._is_abandoned = False

    def _begin(self) -> None:
        self._task = self._loop.create_task(self._perform())

    async def _perform(self) -> None:
        """Wakes the caller from within the task, because a done callback costs a loop iteration."""
        try:
            result = await self._work
        except asyncio.CancelledError:
            self.end()
            raise
        except BaseException as error:
            # This includes a SystemExit from application code, such as a codec.
            if not self._is_awaited:
                log.exception("a background task raised an exception")
            self._report(None, error)
        else:
            self._report(result, None)
            if self._is_abandoned:
                self._give_back()

    def abandon(self) -> None:
        """Cancels the work of an interrupted caller, or releases what the work just acquired."""
        self._is_abandoned = True
        if self._task is None:
            self.end()
        elif self.is_done:
            self._give_back()
        else:
            self._task.cancel()
            # A task that is cancelled before it starts runs none of its own code.
            self._task.add_done_callback(lambda _task: self.end())

    def _give_back(self) -> None:
        result = None if self._outcome is None else self._outcome[0]
        give_back = getattr(result, "give_back_unused", None)
        if give_back is not None:
            give_back()

    def end(self) -> None:
        self._work.close()  # This prevents a warning if the work has never started.
        super().end()
