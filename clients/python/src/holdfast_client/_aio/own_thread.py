"""Runs the blocking steps of a connection attempt outside the application's thread pool.

That pool may have minutes of work queued, and a lease must be renewed within seconds.
"""

from __future__ import annotations

import asyncio
from concurrent.futures import Executor, Future
from contextvars import copy_context
from typing import Any, Callable, TypeVar

from .._threads import has_green_threads, starter

T = TypeVar("T")


class _ThreadPerCall(Executor):
    """Its threads do not delay the exit. `SharedRequest` keeps their number small."""

    def submit(self, function: Callable[..., T], /, *args: Any, **kwargs: Any) -> Future[T]:
        outcome: Future[T] = Future()

        def call() -> None:
            if outcome.set_running_or_notify_cancel():
                try:
                    outcome.set_result(function(*args, **kwargs))
                except BaseException as error:
                    outcome.set_exception(error)

        starter()(call, "holdfast-connect")
        return outcome


def can_use_own_threads() -> bool:
    """A greenlet never starts beside uvloop, or beside a loop that predates gevent's patches."""
    selector = getattr(asyncio.get_running_loop(), "_selector", None)
    return not has_green_threads() or type(selector).__module__.startswith("gevent.")


def in_own_thread(function: Callable[[], T]) -> asyncio.Future[T]:
    """Calls `function` with the current context variables."""
    loop, variables = asyncio.get_running_loop(), copy_context()
    executor = _ThreadPerCall() if can_use_own_threads() else None
    try:
        # The threaded client's loop substitutes its own threads for any executor.
        return loop.run_in_executor(executor, variables.run, function)
    except RuntimeError:  # No thread can be started, but the pool may have an idle thread.
        return loop.run_in_executor(None, variables.run, function)
