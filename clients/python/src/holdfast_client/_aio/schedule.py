"""Scheduled jobs.

With `work` or `@hf.job`, the cluster decides when a run is due. With `run` and `claim`, each
process computes the run from its own clock, and the cluster lets only one process at a time claim
that run.
"""

from __future__ import annotations

import asyncio
import functools
import inspect
import time
from collections.abc import Awaitable
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING, Any, Callable, TypeVar, Union

from .._core.platform import FOREVER
from .._durations import Duration, ms_of
from .._job_settings import JobSettings
from .._private import HidesInternals
from ..errors import HoldfastError, invalid
from .attempt import as_failure, reject_generator
from .cancellations import observably
from .context import log
from .held import Run
from .job_control import JobControl
from .job_run import JobRun
from .job_worker import JobWorker, Workers, warn_of_schedule
from .scope import Scope
from .session import Session

T = TypeVar("T")
R = TypeVar("R", bound=Callable[[Any], Awaitable[Any]])
Slot = Union[datetime, int]
#: These codes mean that another client has the run, the run is finished, or it is too late to start
#: it.
_NOT_OURS = ("SLOT_TAKEN", "SLOT_CLOSED", "SLOT_LATE")
#: The start of the year 2000. A smaller slot is a plain number and not a time.
_EARLIEST_SLOT_TIME_MS = 946_684_800_000
_SCHEDULED_TIME = (
    "the scheduled time in whole seconds, not the current time, or each process would run the job; "
    'pass the same time in all processes, or use schedule(job, every="1d").run(work)'
)
NO_DECORATOR = (
    "a schedule is not a decorator; write @hf.job(...), and call hf.run_forever() or "
    "hf.start_jobs()"
)


class Schedule(HidesInternals, JobControl):
    _internal = "settings ticks worker workers"

    def __init__(self, session: Session, workers: Workers, settings: JobSettings) -> None:
        super().__init__(session.context, settings.job)
        self._session = session
        self.workers = workers
        self.settings = settings
        self.ticks = settings.ticks

    async def define(self, timeout: Duration | None = None) -> bool:
        """Stores the definition without starting a worker. Returns False if it was unchanged."""
        definition = {**self.settings.definition(), "by": self._owner}
        ok = await self._call("job.define", definition, timeout)
        warn_of_schedule(definition, ok)
        if self.settings.described is not None:
            # The description only serves operators, so its failure does not fail the definition.
            with suppress(HoldfastError):
                await self._call("job.describe", self.settings.described, timeout)
        return bool(ok["changed"])

    async def work(
        self,
        work: Callable[[JobRun], Awaitable[Any]],
        *,
        stop: asyncio.Event | None = None,
        drain: Duration | None = None,
        on_error: Callable[[Exception, JobRun], Any] | None = None,
    ) -> None:
        """Stores the definition, and calls `work` for each run that this worker gets.

        The run is done when `work` returns, and has failed when `work` raises. `work` is cancelled
        if the claim is lost, `max_run` has passed, or an operator stops the run. After that, a
        return no longer means success, so work that did finish must call ``run.done()``. The worker
        outlasts outages of any length, and raises if the definition is invalid or access is denied.

        After `stop` is set, runs may continue for `drain`, by default without a limit. They are
        then cancelled and abandoned, as they are if this call is cancelled or the client is closed.

        `on_error` receives the failures of runs, which are otherwise logged. It also receives
        :class:`Stuck` if `work` continues after it was told to stop.
        """
        reject_generator("work", work)
        worker = self.worker(work, cancels=True)
        worker.on_error = on_error
        await work_until(worker, stop, drain_of(drain))

    def worker(self, work: Callable[[JobRun], Any], *, cancels: bool) -> JobWorker:
        return JobWorker(self.workers, self.settings, work, cancels=cancels)

    async def claim(self, slot: Slot | None = None, timeout: Duration | None = None) -> Run | None:
        """Claims a run. Returns None if the run is taken, finished or too late to start.

        `slot` is the scheduled time of the run. With `every`, the call claims the tick that
        contains `slot`, or by default the current tick. Without `every`, `slot` must be the same in
        all processes, and a time with a fraction of a second is rejected.
        """
        if self.settings.needs_definition:
            expected = "used with work() or @hf.job; run() and claim() cannot apply them"
            raise invalid("cron, overlap, retries and max_run", expected)
        number = await self._current_tick() if slot is None else self._number(slot)
        params = {"job": self.job, "slot": number, **self.settings.for_claim}
        limit = self._session.context.timeout_ms(timeout)
        try:
            return await self._session.acquire("slot.claim", params, 0, limit, Run)
        except HoldfastError as error:
            if error.code in _NOT_OURS:
                return None
            raise

    async def run(self, work: Callable[[Run], Awaitable[T]], slot: Slot | None = None) -> T | None:
        """Claims a run and calls `work`. Returns None if the run cannot be claimed."""

        async def claim_and_perform() -> T | None:
            claim = await self.claim(slot)
            return None if claim is None else await perform(claim, work, cancels=True)

        return await observably(claim_and_perform())

    if not TYPE_CHECKING:  # Type checkers must report that a schedule is not callable.

        def __call__(self, work):
            raise TypeError(NO_DECORATOR)

    async def _current_tick(self) -> int:
        if self.ticks is None:
            raise invalid("slot", "given if the schedule has no `every`")
        now = time.time() * 1000
        tick = self.ticks.of_call(now)
        if tick > now:
            await asyncio.sleep((tick - now) / 1000)
        return tick

    def _number(self, slot: Slot) -> int:
        number = round(slot.timestamp() * 1000) if isinstance(slot, datetime) else slot
        if self.ticks is not None:
            return self.ticks.at(number)
        fraction = slot.microsecond if isinstance(slot, datetime) else slot % 1000
        if fraction and number >= _EARLIEST_SLOT_TIME_MS:
            # Such a time usually comes from the process's own clock.
            raise invalid("slot", _SCHEDULED_TIME)
        return number


class Job(Schedule):
    """A job whose definition is always stored in the cluster. Created by ``hf.job``."""

    def __init__(
        self,
        session: Session,
        workers: Workers,
        settings: JobSettings,
        register: Callable[[JobSettings, Callable[[Any], Any]], None],
    ) -> None:
        super().__init__(session, workers, settings)
        self._register = register

    def __call__(self, work: R) -> R:
        """Registers `work`, which is called for each run once the client's jobs are started."""
        reject_generator("work", work)
        if not _is_async(work):
            # While the loop is blocked, the claim expires and another worker repeats the run.
            expected = "an `async def` function; call blocking code with aio.run_blocking()"
            raise invalid("work", expected)
        self._register(self.settings, work)
        return work


def drain_of(drain: Duration | None) -> float:
    """Converts a drain time to seconds. The default is no limit."""
    return FOREVER if drain is None else ms_of("drain", drain) / 1000


async def work_until(
    worker: JobWorker,
    stop: asyncio.Event | None,
    drain: float,
    is_stopped: Callable[[], bool] | None = None,
) -> None:
    """Runs `worker` until `stop` is set. `is_stopped` reads the threading event behind `stop`."""
    if stop is not None and stop.is_set():
        return
    worker.drain = drain
    if stop is not None:
        worker.is_told_to_stop = is_stopped or stop.is_set

    async def watch() -> None:
        await (stop or asyncio.Event()).wait()
        worker.stop(drain)

    watching = asyncio.ensure_future(watch())
    try:
        await worker.run()
    finally:
        watching.cancel()


def _is_async(work: Any) -> bool:
    """Also looks behind partial functions, decorators and callable objects."""
    if any(inspect.iscoroutinefunction(one) for one in (work, type(work).__call__)):
        return True
    if isinstance(work, functools.partial):
        return _is_async(work.func)
    return hasattr(work, "__wrapped__") and _is_async(work.__wrapped__)


async def perform(claim: Run, work: Callable[[Run], Awaitable[T]], *, cancels: bool) -> T:
    """Performs a claimed run and records its outcome."""
    scope = Scope(claim) if cancels else None
    try:
        result = await work(claim)
        if claim.loss is None:  # The caller must receive the loss instead.
            claim._check_own_result()
    except BaseException as error:
        is_own = scope is not None and scope.leave(error)
        # A `CancelledError` that nobody has requested comes from the work's own code.
        is_stray = scope is not None and not scope.is_cancelled_from_outside
        is_stray = is_stray and isinstance(error, asyncio.CancelledError)
        claim._abort()
        if scope is not None and scope.is_outlived:
            pass  # The scope abandons the run.
        elif claim._is_interrupted or not (isinstance(error, Exception) or is_stray):
            claim.abandon()  # Being asked to stop is not a failure.
        elif not claim.is_released:
            await _fail(claim, as_failure(error))
        if is_own and claim.loss is not None:
            raise claim.loss from error
        raise
    if scope is not None:
        scope.leave(None)
    if claim.is_released:  # The job has already called `done` or `fail` itself.
        return result
    if scope is not None and scope.is_outlived:
        claim.check()
    if claim.lost:
        await claim.finish()  # Abandons the run, and raises the loss.
    try:
        await claim.done()
    except HoldfastError:
        claim.abandon()  # The caller has no handle with which to end the claim.
        raise
    return result


async def _fail(claim: Run, error: Exception) -> None:
    try:
        await claim.fail(f"{type(error).__name__}: {error}")
    except HoldfastError as problem:
        log.warning("%s: its failure could not be recorded: %s", claim, problem)
        claim.abandon()
