"""Scheduled jobs for the threaded client."""

from __future__ import annotations

import asyncio
import signal
import traceback
from typing import Any, Callable, TypeVar, cast

from .._aio.client import Client as AioClient
from .._aio.held import Run as AioRun
from .._aio.schedule import Schedule as AioSchedule
from .._aio.schedule import Slot, perform, perform_logged
from .._durations import Duration
from .blocking import call_blocking, require_blocking
from .bridge import Bridge
from .held import Run
from .pool import Exited

T = TypeVar("T")
F = TypeVar("F", bound=Callable[[Run], Any])


class Schedule(Bridge[AioSchedule]):
    def claim(self, slot: Slot | None = None, timeout: Duration | None = None) -> Run | None:
        """Claims a run. Returns None if the run is taken, finished or too late to start.

        `slot` is the scheduled time of the run. With `every`, the call claims the tick that
        contains `slot`, or by default the current tick.
        """
        claimed = self._run(lambda schedule: schedule.claim(slot, timeout))
        return None if claimed is None else Run(self._client, claimed)

    def run(self, work: Callable[[Run], T], slot: Slot | None = None) -> T | None:
        """Claims a run and calls `work`. Returns None if the run cannot be claimed."""
        require_blocking("work", work)
        claim = self.claim(slot)
        if claim is None:
            return None
        # The work runs in the calling thread, so that it can use thread-local state.
        result: Any = None
        raised: BaseException | None = None

        async def worked(_run: AioRun) -> None:
            failure = None if raised is None else _as_failure(raised)
            if failure is not None:
                raise failure

        try:
            result = call_blocking("work", work, claim)
        except BaseException as error:
            if _is_interrupt(error):
                claim.release_soon()
                raise
            raised = error
        try:
            self._client.run(
                lambda _hf: perform(claim.inner, worked, cancels=False), cancellable=False
            )
        except Exception:
            if raised is None:
                raise
        if raised is not None:
            raise raised
        return cast("T", result)

    def __call__(self, work: F) -> F:
        """Decorates `work`, so that it is called at each tick in a separate thread."""
        require_blocking("work", work)
        job = self._run(_checked)
        if getattr(work, "__module__", None) == "__main__":
            self._client.unattended.add(job)
        self._client.keep(lambda hf: self._keep(hf, work))
        return work

    async def _keep(self, hf: AioClient, work: Callable[[Run], Any]) -> None:
        schedule = self._make(hf)
        runner = self._client.runner
        stop = asyncio.Event()

        async def close() -> None:
            stop.set()

        async def in_thread(run: AioRun) -> None:
            self._client.unattended.discard(schedule.job)
            try:
                await runner.loop.application.call(
                    runner.loop, call_blocking, "work", work, Run(self._client, run)
                )
            except Exited as exited:
                failure = _as_failure(exited.error)
                if failure is not None:
                    raise failure from exited.error

        async def perform_one(claim: AioRun) -> None:
            await perform_logged(claim, in_thread, cancels=False)

        hf.context.closing.add(close)
        await schedule.keep(perform_one, stop)


async def _checked(schedule: AioSchedule) -> str:
    schedule.regular()
    return schedule.job


def _as_failure(error: BaseException) -> Exception | None:
    """Returns the failure to record for the run, or None if the job exited with status 0."""
    if isinstance(error, Exception):
        return error
    is_success = isinstance(error, SystemExit) and error.code in (0, None)
    return None if is_success else Exited(error)


def _is_interrupt(error: BaseException) -> bool:
    """Whether the job was stopped from outside, so that its run counts as abandoned."""
    if not isinstance(error, SystemExit):
        return not isinstance(error, Exception)
    # If a signal handler calls sys.exit(0), that status does not mean that the interrupted job
    # succeeded.
    handlers = [signal.getsignal(number) for number in signal.valid_signals()]
    codes = {getattr(getattr(one, "func", one), "__code__", None) for one in handlers}
    return any(frame.f_code in codes for frame, _ in traceback.walk_tb(error.__traceback__))
