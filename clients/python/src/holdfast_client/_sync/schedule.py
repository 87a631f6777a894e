"""Scheduled jobs for the threaded client."""

from __future__ import annotations

import asyncio
import signal
import traceback
from typing import TYPE_CHECKING, Any, Callable, TypeVar, cast

from .._aio.client import Client as AioClient
from .._aio.held import Run as AioRun
from .._aio.job_run import JobRun as AioJobRun
from .._aio.job_worker import JobWorker
from .._aio.schedule import NO_DECORATOR, Slot, drain_of, perform, work_until
from .._aio.schedule import Schedule as AioSchedule
from .._durations import Duration
from .._job_settings import JobSettings
from ..errors import Unavailable
from .blocking import call_blocking, require_blocking
from .connection import Connection
from .held import JobRun, Run
from .job_control import JobControl
from .pool import Exited
from .queue import Event

T = TypeVar("T")
F = TypeVar("F", bound=Callable[[Any], Any])


class Schedule(JobControl):
    def claim(self, slot: Slot | None = None, timeout: Duration | None = None) -> Run | None:
        """Claims a run. Returns None if the run is taken, finished or too late to start.

        `slot` is the scheduled time of the run. With `every`, the call claims the tick that
        contains `slot`, or by default the current tick. Without `every`, `slot` must be the same in
        all processes, and a time with a fraction of a second is rejected.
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
                claim._abort()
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

    def work(
        self,
        work: Callable[[JobRun], Any],
        *,
        stop: Event | None = None,
        drain: Duration | None = None,
        on_error: Callable[[Exception, JobRun], Any] | None = None,
    ) -> None:
        """Stores the definition, and calls `work` in a thread for each run that this worker gets.

        The run is done when `work` returns, and has failed when `work` raises. The worker outlasts
        outages of any length, and raises if the definition is invalid or access is denied.

        After `stop` is set or Ctrl-C is pressed, runs may continue for `drain`, by default without
        a limit. ``run.lost`` then becomes true, and a run whose `work` checks it is abandoned
        unless `work` calls ``run.done()``.

        `on_error` receives the failures of runs, which are otherwise logged. It also receives
        :class:`Stuck` if `work` continues after it was told to stop.
        """
        require_blocking("on_error", on_error)
        require_blocking("work", work)
        within = drain_of(drain)
        stopping: list[asyncio.Event] = []

        def is_stopped() -> bool:
            return stop is not None and stop.is_set()

        def tell() -> None:
            stopping[0].set()  # The loop creates the event before this function can be called.

        async def run(hf: AioClient) -> None:
            client, runner = self._client, self._client.runner

            def report(error: Exception, inner: AioJobRun) -> None:
                if on_error is not None:
                    runner.notify(on_error, error, JobRun(client, inner))

            stopping.append(asyncio.Event())
            worker = self._worker(self._make(hf), work)
            worker.on_error = None if on_error is None else report
            await work_until(worker, stopping[0], within, is_stopped)

        was_open = self._client.is_open
        try:
            if not is_stopped():
                self._client.run_until(run, is_stopped, tell)
        except Unavailable:
            if self._client.is_open or not was_open:
                raise

    if not TYPE_CHECKING:  # Type checkers must report that a schedule is not callable.

        def __call__(self, work):
            raise TypeError(NO_DECORATOR)

    def _worker(self, schedule: AioSchedule, work: Callable[[JobRun], Any]) -> JobWorker:
        return schedule.worker(
            lambda run: self._in_thread(run.job, work, JobRun(self._client, run)), cancels=False
        )

    async def _in_thread(self, job: str, work: Callable[[Any], Any], run: Run) -> None:
        self._client.unattended.discard(job)
        loop = self._client.runner.loop
        try:
            await loop.application.call(
                loop, call_blocking, "work", work, run, around=run.inner.around
            )
        except Exited as exited:
            failure = _as_failure(exited.error)
            if failure is not None:
                raise failure from exited.error


class Job(Schedule):
    """A job whose definition is always stored in the cluster. Created by ``hf.job``."""

    def __init__(self, client: Connection, settings: JobSettings) -> None:
        super().__init__(client, lambda hf: hf.schedule_of(settings))
        self._settings = settings

    def __call__(self, work: F) -> F:
        """Registers `work`, which is called for each run once the client's jobs are started."""
        require_blocking("work", work)
        client = self._client
        client.job_table.add(self._settings, work)

        async def start(hf: AioClient) -> None:
            if client.workers is not None and client.workers.registered is not None:
                client.workers.start_registered([self._worker(self._make(hf), work)])

        if client.workers is not None:
            client.run(start)
        if getattr(work, "__module__", None) == "__main__":
            client.unattended.add(self._settings.job)
        return work


def registered_workers(client: Connection, hf: AioClient) -> list[JobWorker]:
    """Creates a worker for each function that `@hf.job` has registered."""
    return [
        Job(client, settings)._worker(hf.schedule_of(settings), work)
        for settings, work in list(client.job_table.jobs.values())
    ]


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
