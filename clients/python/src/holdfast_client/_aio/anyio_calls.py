"""Finds the calls that AnyIO's threads are running, such as FastAPI's synchronous endpoints.

AnyIO shields these calls only from its own cancel scopes, and not from `Task.cancel`. This module
reads the variables of AnyIO's worker threads, and finds nothing if they are missing.
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Iterator
from concurrent.futures import Future
from contextvars import Context
from types import FrameType
from typing import Any, NamedTuple

_BACKEND = "anyio._backends._asyncio"
_POLL_EVERY = 0.02


class AnyioCall(NamedTuple):
    #: The frame of the worker thread's main loop.
    frame: FrameType
    awaited: asyncio.Future[Any]
    context: Context

    def watch(self) -> Future[None]:
        """Polls for the end of the call, because AnyIO does not report it after a cancellation."""
        finished: Future[None] = Future()

        def poll() -> None:
            current = _call_in(self.frame)
            if current is not None and current.awaited is self.awaited:
                self.awaited.get_loop().call_later(_POLL_EVERY, poll)
            else:
                finished.set_result(None)

        poll()
        return finished


def anyio_calls() -> Iterator[AnyioCall]:
    if _BACKEND not in sys.modules:
        return
    for innermost in sys._current_frames().values():
        frame: FrameType | None = innermost
        while frame is not None:
            if (call := _call_in(frame)) is not None:
                yield call
            frame = frame.f_back


def _call_in(frame: FrameType) -> AnyioCall | None:
    if frame.f_code.co_name != "run" or frame.f_globals.get("__name__") != _BACKEND:
        return None
    variables = frame.f_locals
    awaited, context = variables.get("future"), variables.get("context")
    if not isinstance(awaited, asyncio.Future) or not isinstance(context, Context):
        return None
    # Older versions keep these variables while the thread is idle, and after it has exited.
    queue = getattr(variables.get("self"), "queue", None)
    is_busy = variables.get("item") is not None and getattr(queue, "unfinished_tasks", 0) > 0
    return AnyioCall(frame, awaited, context) if is_busy else None
