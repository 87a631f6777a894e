"""Runs blocking code so that its task, and therefore its lock or claim, lasts as long."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import threading
from concurrent.futures import Future
from contextvars import copy_context
from typing import Any, Callable, TypeVar

from .._threads import start_native
from ..errors import invalid
from .attempt import wait_for_thread

T = TypeVar("T")


class _CurrentCall(threading.local):
    cancelled: threading.Event | None = None


_current = _CurrentCall()


def is_in_cancelled_call() -> bool:
    """Whether the calling thread belongs to a call of `run_blocking` that has been cancelled."""
    return _current.cancelled is not None and _current.cancelled.is_set()


async def run_blocking(function: Callable[..., T], /, *args: Any, **kwargs: Any) -> T:
    """Calls `function` in a new thread, and returns its result.

    Unlike with `asyncio.to_thread`, a cancellation takes effect only when the thread has finished.
    The client therefore does not release a lock or item while the thread works, and reports a
    thread that hangs. To stop early, `function` should call ``check()`` on its lock, run or item.
    """
    loop, variables, finished = asyncio.get_running_loop(), copy_context(), asyncio.Event()
    outcome: Future[T] = Future()
    cancelled = threading.Event()

    def call() -> None:
        _current.cancelled = cancelled
        try:
            outcome.set_result(variables.run(function, *args, **kwargs))
        except BaseException as error:
            outcome.set_exception(error)
        with contextlib.suppress(RuntimeError):  # The loop is closed.
            loop.call_soon_threadsafe(finished.set)

    # In an executor, a hanging thread would delay other calls and prevent the process's exit.
    start_native(call, "holdfast-blocking")
    cancellation = await wait_for_thread(finished, cancelled.set)
    if cancellation is not None:
        raise cancellation from outcome.exception()
    result = outcome.result()
    if inspect.iscoroutine(result):
        result.close()
        raise invalid("function", "an ordinary function; await an `async def` function directly")
    return result
