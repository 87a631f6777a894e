"""Finds the calls that AnyIO's threads are running, such as FastAPI's synchronous endpoints.

Before 4.17, AnyIO shields these calls only from its own cancel scopes, and not from `Task.cancel`.
Later versions make the calling task wait, but a block can still end before that task, as with
`gather`. This module reads the variables of AnyIO's threads, and finds nothing if they are missing.
"""

from __future__ import annotations

import asyncio
import gc
import inspect
import sys
from collections.abc import Iterator
from concurrent.futures import Future
from contextvars import Context
from types import FrameType
from typing import Any, Callable, NamedTuple

_BACKEND = "anyio._backends._asyncio"
_POLL_EVERY = 0.02


class AnyioCall(NamedTuple):
    #: The frame of the worker thread's main loop.
    frame: FrameType
    awaited: asyncio.Future[Any]
    context: Context
    scope: object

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


def cancelled_anyio_calls(
    is_own: Callable[[Context], bool],
) -> Iterator[tuple[Future[None], asyncio.Future[Any]]]:
    """Yields a future for the end of each cancelled call, and a future that is cancelled."""
    if (backend := sys.modules.get(_BACKEND)) is None:
        return
    if (pool := getattr(backend, "_threadpool", None)) is not None:
        yield from _cancelled_in_pool(pool, is_own)
        return
    for call in filter(None, map(_call_in, _frames())):
        if (call.awaited.cancelled() or _is_scope_cancelled(call.scope)) and is_own(call.context):
            yield call.watch(), _cancelled_future()


def _cancelled_future() -> asyncio.Future[Any]:
    future = asyncio.get_running_loop().create_future()
    future.cancel()
    return future


def _is_scope_cancelled(scope: object) -> bool:
    """AnyIO's task groups cancel only their scope, which does not reach a task in a thread call."""
    return bool(getattr(scope, "_effectively_cancelled", False))


def _frames() -> Iterator[FrameType]:
    for innermost in sys._current_frames().values():
        frame: FrameType | None = innermost
        while frame is not None:
            yield frame
            frame = frame.f_back


def _is_in(frame: FrameType, function: str) -> bool:
    return frame.f_code.co_name == function and frame.f_globals.get("__name__") == _BACKEND


def _call_in(frame: FrameType) -> AnyioCall | None:
    if not _is_in(frame, "run"):
        return None
    variables = frame.f_locals
    awaited, context = variables.get("future"), variables.get("context")
    if not isinstance(awaited, asyncio.Future) or not isinstance(context, Context):
        return None
    # Older versions keep these variables while the thread is idle, and after it has exited.
    queue = getattr(variables.get("self"), "queue", None)
    is_busy = variables.get("item") is not None and getattr(queue, "unfinished_tasks", 0) > 0
    return AnyioCall(frame, awaited, context, variables.get("cancel_scope")) if is_busy else None


def _cancelled_in_pool(
    pool: Any, is_own: Callable[[Context], bool]
) -> Iterator[tuple[Future[None], asyncio.Future[Any]]]:
    """Since 4.17, a call's future is never cancelled, so only its task shows a cancellation."""
    loop = asyncio.get_running_loop()
    # The queues come first, because a job moves from a queue to its thread's frame.
    queues = [getattr(worker, "queue", None) for worker in tuple(getattr(pool, "workers", ()))]
    jobs = [job for queue in queues for job in tuple(getattr(queue, "queue", ()))]
    jobs += [frame.f_locals.get("item") for frame in _frames() if _is_in(frame, "run")]
    futures = {
        part
        for job in jobs
        if isinstance(job, tuple) and is_own(job[0])
        for part in job
        if isinstance(part, asyncio.Future) and part.get_loop() is loop and not part.done()
    }
    if not futures:
        return
    futures -= {_awaited_call(task) for task in asyncio.all_tasks() if not _is_cancelled(task)}
    for future in futures:
        yield _end_of(future), _cancelled_future()


def _end_of(future: asyncio.Future[Any]) -> Future[None]:
    finished: Future[None] = Future()
    future.add_done_callback(lambda _done: finished.set_result(None))
    return finished


def _is_cancelled(task: Any) -> bool:
    """AnyIO 4.17 needs Python 3.11, whose tasks count their cancellations."""
    return bool(task.cancelling())


def _awaited_call(task: asyncio.Task[Any]) -> object:
    """Returns the future of the task's call, unless the call's scope is cancelled."""
    step: Any = task.get_coro()
    while step is not None:
        if inspect.isasyncgen(step):
            step = step.ag_await
        elif (frame := getattr(step, "cr_frame", None)) is None:
            # The awaitable of an asynchronous generator has no attribute for its generator.
            step = next(filter(inspect.isasyncgen, gc.get_referents(step)), None)
        elif _is_in(frame, "run_sync_in_worker_thread"):
            call = frame.f_locals
            return None if _is_scope_cancelled(call.get("worker_scope")) else call.get("future")
        else:
            step = step.cr_await
    return None
