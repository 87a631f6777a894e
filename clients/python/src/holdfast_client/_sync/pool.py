"""Threads that run blocking functions for the event loop."""

from __future__ import annotations

import asyncio
import math
from collections import deque
from contextlib import AbstractContextManager
from contextvars import copy_context
from functools import partial
from typing import Any, Callable, TypeVar

from .._threads import Mutex, Wakeup

T = TypeVar("T")


class Exited(Exception):
    """Wraps `SystemExit` and similar exceptions, so that they do not stop the event loop."""

    def __init__(self, error: BaseException) -> None:
        super().__init__(repr(error))
        self.error = error


def _within(around: AbstractContextManager[None], job: Callable[[], None]) -> None:
    with around:
        job()


class Pool:
    """A pool that starts up to `size` threads on demand.

    With `keeps_threads`, idle threads stay alive until `close` is called.
    """

    def __init__(
        self,
        start: Callable[[Callable[[], None], str], None],
        name: str,
        *,
        size: float = math.inf,
        keeps_threads: bool = False,
    ) -> None:
        self._start = start
        self._name = name
        self._size = size
        self._keeps_threads = keeps_threads
        self._mutex = Mutex()
        self._jobs: deque[Callable[[], None]] = deque()
        self._waiting: list[Wakeup] = []
        self._threads = 0

    def submit(self, job: Callable[[], None]) -> None:
        """Runs `job`, which must not raise, in a copy of the caller's context."""
        job = partial(copy_context().run, job)
        with self._mutex:
            self._jobs.append(job)
            if self._waiting:
                self._waiting.pop().set()
                return
        self.grow()

    def grow(self) -> None:
        """Starts one more thread, unless the pool is full."""
        with self._mutex:
            if self._threads >= self._size:
                return
            self._threads += 1
        try:
            self._start(self._serve, self._name)
        except RuntimeError:
            # No thread can be started. Either the system is out of threads, or the main thread has
            # returned under Python 3.12.0 to 3.12.2. An existing thread will run the job instead.
            with self._mutex:
                self._threads -= 1
                if self._threads == 0:
                    self._jobs.clear()
                    raise

    def call(
        self,
        loop: asyncio.AbstractEventLoop,
        work: Callable[..., T],
        *args: Any,
        around: AbstractContextManager[None] | None = None,
    ) -> asyncio.Future[T]:
        """Runs `work`. A `BaseException` that is not an `Exception` becomes :class:`Exited`.

        The thread enters `around` before `work`, and leaves it after passing on the result.
        """
        done: asyncio.Future[T] = loop.create_future()

        def settle(method: Callable[[Any], None], value: Any) -> None:
            if not done.done():
                method(value)

        def job() -> None:
            outcome: tuple[Callable[[Any], None], Any]
            try:
                outcome = done.set_result, work(*args)
            except StopIteration as error:  # A future cannot hold StopIteration.
                outcome = done.set_exception, RuntimeError(repr(error))
            except BaseException as error:
                carried = error if isinstance(error, Exception) else Exited(error)
                outcome = done.set_exception, carried
            try:
                loop.call_soon_threadsafe(settle, *outcome)
            except RuntimeError:
                pass  # The client was closed in the meantime.

        self.submit(job if around is None else partial(_within, around, job))
        return done

    def close(self) -> None:
        """Lets the threads exit as soon as no jobs are left."""
        with self._mutex:
            self._keeps_threads = False
            while self._waiting:
                self._waiting.pop().set()

    def _serve(self) -> None:
        while (job := self._next()) is not None:
            job()
            del job  # An idle thread must not keep a dropped client alive.

    def _next(self) -> Callable[[], None] | None:
        while True:
            with self._mutex:
                if self._jobs:
                    return self._jobs.popleft()
                if not self._keeps_threads:
                    self._threads -= 1
                    return None
                wakeup = Wakeup()
                self._waiting.append(wakeup)
            wakeup.wait()
