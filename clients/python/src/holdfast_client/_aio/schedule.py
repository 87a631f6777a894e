"""Scheduled jobs.

With `work`, or with a decorator that has a definition, the cluster decides when a run is due.
Otherwise each process computes the run from its own clock, and the cluster lets only one process at
a time claim that run.
"""

from __future__ import annotations

import asyncio
import functools
import inspect
import time
from collections.abc import Awaitable
from contextlib import suppress
from datetime import datetime
from typing import Any, Callable, TypeVar, Union

from .._core.platform import FOREVER
from .._durations import Duration, ms_of
from .._job_settings import JobSettings
from .._private import HidesInternals
from .._ticks import Ticks
from ..errors import HoldfastError, invalid
from .attempt import Attempt, as_failure, reject_generator
from .cancellations import observably
from .context import log
from .held import Run
from .job_control import JobControl
from .job_run import JobRun
from .job_worker import JobWorker, Workers, warn_of_schedule
from .platform import clock
from .scope import Scope
from .session import Session
from .waiting import wait_for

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
#: The pause after a failed claim, in seconds.
_AGAIN = 5.0
#: The longest pause before a process claims a run again that it could not complete itself.
_MAX_BACKOFF = 3600.0


class Schedule(HidesInternals, JobControl):
    _internal = "keep needs_definition regular settings ticks worker workers"

    def __init__(self, session: Session, workers: Workers, settings: JobSettings) -> None:
        super().__init__(session.context, settings.job)
        self._session = session
        self.workers = workers
        self.settings = settings
        self.ticks = settings.ticks

    @property
    def needs_definition(self) -> bool:
        return self.settings.needs_definition

    async def define(self, timeout: Duration | None = None) -> bool:
        """Stores the definition without starting a worker. Returns False if it was unchanged."""
        definition = {**self.settings.definition(), "by": self._owner}
        ok = await self._call("job.define", definition, timeout)
        warn_of_schedule(definition, ok)
        if self.settings.described is not None:
            with suppress(HoldfastError):  # An older node does not know the operation.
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
        if self.needs_definition:
            expected = "used with work() or as a decorator; run() and claim() cannot apply them"
            raise invalid("cron, overlap, retries and max_run", expected)
        number = await self._current_tick() if slot is None else self._number(slot)
        try:
            return await self._claim(number, timeout)
        except HoldfastError as error:
            if error.code in _NOT_OURS:
                return None
            raise

    async def _claim(self, slot: int, timeout: Duration | None = None) -> Run:
        params = {"job": self.job, "slot": slot, **self.settings.for_claim}
        limit = self._session.context.timeout_ms(timeout)
        return await self._session.acquire("slot.claim", params, 0, limit, Run)

    async def run(self, work: Callable[[Run], Awaitable[T]], slot: Slot | None = None) -> T | None:
        """Claims a run and calls `work`. Returns None if the run cannot be claimed."""

        async def claim_and_perform() -> T | None:
            claim = await self.claim(slot)
            return None if claim is None else await perform(claim, work, cancels=True)

        return await observably(claim_and_perform())

    def __call__(self, work: R) -> R:
        """Decorates `work`, so that it is called for each run while the client is open."""
        reject_generator("work", work)
        context = self._context
        if self.needs_definition:
            self.settings.definition()  # Reports wrong options even if no event loop is running.
            context.when_running(lambda: self.workers.start(self.worker(work, cancels=True)))
            return work
        self.regular()

        async def perform_one(claim: Run) -> None:
            await perform_logged(claim, work, cancels=True)

        def start() -> None:
            stop = asyncio.Event()

            async def close() -> None:
                stop.set()

            context.closing.add(close)
            context.spawn(self.keep(perform_one, stop))

        context.when_running(start)
        return work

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

    def regular(self) -> Ticks:
        if self.ticks is None:
            raise invalid("cron or every", "given to run a job periodically")
        return self.ticks

    async def keep(self, perform_one: Callable[[Run], Awaitable[Any]], stop: asyncio.Event) -> None:
        """Performs the run of each tick until `stop` is set.

        If every process missed the start of the current tick, the run for that tick starts late. A
        job that has never run before waits for the next tick instead. Until the run of the current
        tick is finished, the process keeps claiming it, so that it takes over an abandoned run.
        """
        ticks = self.regular()
        retries_failures = self.settings.for_claim["retry"]
        finished = tried = attempts = 0
        not_before = 0.0
        while not stop.is_set():
            now = time.time() * 1000
            tick = ticks.at(now)
            if tick != tried:
                tried, attempts, not_before = tick, 0, 0.0
            try:
                if finished == 0:
                    finished = -1 if await self._has_run() else tick
                if tick > finished and clock() >= not_before:
                    claim = await self._claim(tick)
                    await perform_one(claim)
                    if claim.outcome == "done" or (claim.outcome and not retries_failures):
                        finished = tick
                    not_before = clock() + min(2 ** min(attempts, 12), _MAX_BACKOFF)
                    attempts += 1
            except HoldfastError as error:
                if self._session.context.is_closing:
                    return
                if error.code in ("SLOT_CLOSED", "SLOT_LATE"):
                    finished = tick
                elif error.code != "SLOT_TAKEN":
                    log.warning("could not start a run of %s: %s", self.job, error)
                not_before = clock() + min(self._session.ttl / 3000, _AGAIN)
            pause = (ticks.after(now) - time.time() * 1000) / 1000
            if tick > finished:
                pause = min(pause, not_before - clock())
            # Sleep in short steps, because the wall clock may be adjusted.
            await wait_for(stop, min(max(pause, 0.001), 30))

    async def _has_run(self) -> bool:
        params = {"job": self.job, "limit": 1}
        return bool((await self._session.context.request("slot.list", params))["runs"])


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


async def perform_logged(
    claim: Run, work: Callable[[Run], Awaitable[Any]], *, cancels: bool
) -> None:
    """Like `perform`, but logs failures because no caller waits for the outcome."""
    kind, error = await Attempt(claim, cancels=cancels).run(work)
    if kind == "interrupted":
        claim.abandon()
    elif error is not None:
        log.error("%r has failed", claim, exc_info=error)
        if kind == "failed":
            await _fail(claim, error)
    elif kind == "done":
        try:
            await claim.done()
        except HoldfastError as problem:
            log.warning("%s: its outcome could not be recorded: %s", claim, problem)
            claim.abandon()


async def _fail(claim: Run, error: Exception) -> None:
    try:
        await claim.fail(f"{type(error).__name__}: {error}")
    except HoldfastError as problem:
        log.warning("%s: its failure could not be recorded: %s", claim, problem)
        claim.abandon()
