"""Waits for an event or a future with a timeout."""

from __future__ import annotations

import asyncio
from typing import TypeVar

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
