"""Waits for an event or a future with a timeout."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from typing import Any, TypeVar

from .._core.platform import FOREVER

T = TypeVar("T")


async def wait_for(event: asyncio.Event, seconds: float) -> bool:
    """Returns True if `event` was set before the timeout."""
    waiting = asyncio.ensure_future(event.wait())
    try:
        done, _ = await asyncio.wait([waiting], timeout=None if seconds == FOREVER else seconds)
        return bool(done)
    finally:
        waiting.cancel()


async def result_within(future: asyncio.Future[T], seconds: float | None) -> T:
    """Like `asyncio.wait_for`, but never loses a cancellation of the calling task.

    Before Python 3.12, `asyncio.wait_for` ignores a cancellation that coincides with the result.
    """
    try:
        done, _ = await asyncio.wait([future], timeout=seconds)
    finally:
        future.cancel()  # This also prevents a warning about an exception that is never retrieved.
    if not done:
        raise asyncio.TimeoutError
    return future.result()


async def finish_within(work: Awaitable[T], seconds: float | None) -> T:
    """Like `result_within`, but runs `work`, and waits for its cleanup after cancelling it."""
    if seconds is None:
        return await work
    task = asyncio.ensure_future(work)
    ignore_outcome(task)
    try:
        await asyncio.wait([task], timeout=seconds)
    except asyncio.CancelledError:
        task.add_done_callback(_give_back_result)
        raise
    finally:
        if task.cancel():
            await asyncio.wait([task])
    if task.cancelled():
        raise asyncio.TimeoutError
    return task.result()


def _give_back_result(task: asyncio.Future[Any]) -> None:
    if not task.cancelled() and task.exception() is None:
        getattr(task.result(), "give_back_unused", lambda: None)()


def ignore_outcome(task: asyncio.Future[Any]) -> None:
    """Keeps asyncio from logging the exception of a task whose result may never be read."""
    task.add_done_callback(lambda done: done.cancelled() or done.exception())
