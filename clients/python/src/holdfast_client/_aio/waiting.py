"""Waits for an event with a timeout."""

from __future__ import annotations

import asyncio

from .._core.platform import FOREVER


async def wait_for(event: asyncio.Event, seconds: float) -> bool:
    """Returns True if `event` was set before the timeout."""
    waiting = asyncio.ensure_future(event.wait())
    try:
        done, _ = await asyncio.wait([waiting], timeout=None if seconds == FOREVER else seconds)
        return bool(done)
    finally:
        waiting.cancel()
