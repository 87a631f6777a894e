"""Finds the calls of `asyncio.to_thread` and `run_in_executor` that outlive a cancelled function.

Cancelling such a call does not stop its thread, so the function's lock or claim must last longer
than its task. asyncio has no public way to find the thread. This module reads private attributes,
and finds nothing if they are missing. It searches from both ends:

- It follows the futures that the function's task awaits. A cancellation erases a future's link to
  its executor, and the application can cancel the task at any time.
- It examines the busy threads of all executors. Their contexts reveal the calls of subtasks that
  the task awaits only indirectly, as in a `TaskGroup`.
"""

from __future__ import annotations

import asyncio
import contextlib
import socket
import sys
from collections.abc import Iterator
from concurrent.futures import Future
from contextvars import Context, ContextVar
from types import FrameType
from typing import Any, Callable
from weakref import WeakSet

from .anyio_calls import cancelled_anyio_calls
from .tenancy import Tenancy

_owners: ContextVar[tuple[ExecutorCalls, ...]] = ContextVar("holdfast_executor_calls", default=())


class ExecutorCalls:
    """The executor calls of the current task and its subtasks, from now until `close`."""

    def __init__(self, hold: Tenancy) -> None:
        self.hold: Tenancy | None = hold
        self._loop = asyncio.get_running_loop()
        #: Maps each executor's future to the asyncio future that wraps it.
        self._calls: dict[Future[Any], asyncio.Future[Any]] = {}
        self._followed: set[asyncio.Task[Any]] = set()
        #: The futures that were cancelled before they could be examined.
        self._missed: WeakSet[asyncio.Future[Any]] = WeakSet()
        self._is_open = True
        self._has_examined = False
        _owners.set((*(one for one in _owners.get() if one._is_open), self))
        # Unlike a cancelled `call_soon`, a cancelled timer costs no event-loop iteration.
        self._start = self._loop.call_at(0, self._examine, asyncio.current_task())

    def _examine(self, awaited: Any) -> None:
        self._has_examined = True
        if isinstance(awaited, asyncio.Task):
            if awaited not in self._followed:
                self._followed.add(awaited)
                self._follow(awaited)
            return
        if isinstance(awaited, asyncio.Future) and awaited.cancelled():
            self._missed.add(awaited)
        for child in getattr(awaited, "_children", ()):  # The arguments of `gather`.
            self._examine(child)
        for callback, _context in getattr(awaited, "_callbacks", None) or ():
            if isinstance(call := _chained(callback, "source"), Future):
                self._add(call, awaited)

    def _follow(self, task: Any) -> None:
        if not self._is_open or task.done() or not hasattr(task, "_fut_waiter"):
            self._followed.discard(task)
        elif (awaited := task._fut_waiter) is None:
            self._loop.call_soon(self._follow, task)
        else:
            self._examine(awaited)
            # The task's own callback comes first, so this callback sees the task's next wait.
            awaited.add_done_callback(lambda _done: self._follow(task))

    def _add(self, call: Future[Any], wrapper: asyncio.Future[Any]) -> None:
        self._calls[call] = wrapper
        self._after(call, lambda: self._calls.pop(call, None))

    def _after(self, call: Future[Any], callback: Callable[[], object]) -> None:
        def done(_call: object) -> None:
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                self._loop.call_soon_threadsafe(callback)

        call.add_done_callback(done)

    def search_threads(self) -> None:
        """Must be called before the client cancels the task."""
        for call, wrapper, function in _running_calls():
            contexts = [context for _, context in getattr(wrapper, "_callbacks", None) or ()]
            # `to_thread` submits `partial(context.run, …)`.
            contexts.append(getattr(getattr(function, "func", None), "__self__", None))
            if function is socket.getaddrinfo:
                self._calls.pop(call, None)  # A lookup can hang in an outage, but changes nothing.
            elif self._may_have_missed(wrapper) or any(map(self._owns, contexts)):
                self._add(call, wrapper)

    def _may_have_missed(self, wrapper: asyncio.Future[Any]) -> bool:
        if self._has_examined:
            return wrapper in self._missed
        # The function was cancelled in its first iteration, so any cancelled call may be its own.
        return wrapper.cancelled() and wrapper.get_loop() is self._loop

    def _owns(self, context: object) -> bool:
        return isinstance(context, Context) and self in context.get(_owners, ())

    def close(self, *, was_cancelled: bool) -> bool:
        """Called when the function has stopped. Returns True if a cancelled call is running."""
        self._is_open = False
        self.hold = None  # This object stays in the task's context.
        self._start.cancel()
        if not was_cancelled:
            self._calls.clear()
            return False
        self.search_threads()
        for call, wrapper in cancelled_anyio_calls(self._owns):
            self._add(call, wrapper)
        return self._next_abandoned() is not None

    def _next_abandoned(self) -> Future[Any] | None:
        # A call that was not cancelled belongs to a background task, which may run forever.
        calls = self._calls.items()
        return next((call for call, one in calls if one.cancelled() and not call.done()), None)

    def is_in_abandoned_call(self) -> bool:
        """Whether the calling thread is an executor's thread that `when_finished` waits for."""
        call: Any = getattr(_work_item(sys._getframe()), "future", None)
        wrapper = self._calls.get(call)
        return wrapper is not None and wrapper.cancelled()

    def when_finished(self, callback: Callable[[], None]) -> None:
        """Calls `callback` once no cancelled call is running."""
        if (call := self._next_abandoned()) is None:
            callback()
        else:
            self._after(call, lambda: self.when_finished(callback))

    def finished(self) -> asyncio.Event:
        event = asyncio.Event()
        self.when_finished(event.set)
        return event


def holds_of_task() -> list[Tenancy]:
    """Returns the holds whose function or `async with` block the current task is running."""
    task = asyncio.current_task()
    return [one.hold for one in _owners.get() if one.hold and one.hold.runs_in is task]


def _chained(callback: Any, end: str) -> object:
    """Returns one of two futures if `asyncio.wrap_future` has linked them with `callback`."""
    if getattr(callback, "__module__", None) != "asyncio.futures":
        return None
    try:
        return callback.__closure__[callback.__code__.co_freevars.index(end)].cell_contents
    except (AttributeError, TypeError, ValueError):
        return None


def _running_calls() -> Iterator[tuple[Future[Any], asyncio.Future[Any], object]]:
    """Yields both futures and the function of each asyncio call that a thread pool is running."""
    for item in map(_work_item, sys._current_frames().values()):
        call: Any = getattr(item, "future", None)
        # Python 3.14 has replaced `fn` with `task`.
        task = getattr(item, "task", None)
        function = task[0] if isinstance(task, tuple) else getattr(item, "fn", None)
        for callback in tuple(getattr(call, "_done_callbacks", ())):
            if isinstance(wrapper := _chained(callback, "destination"), asyncio.Future):
                yield call, wrapper, function


def _work_item(frame: FrameType | None) -> object:
    while frame is not None:
        is_pool = frame.f_globals.get("__name__") == "concurrent.futures.thread"
        if is_pool and frame.f_code.co_name == "run":
            item = frame.f_locals.get("self")
            if hasattr(item, "future"):
                return item
        frame = frame.f_back
    return None
