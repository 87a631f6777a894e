"""The worker of a job whose schedule is stored in the cluster.

The worker declares the job and then keeps one claim waiting, even while it performs a run. The
cluster alone decides when a run is due and whether runs may overlap, so the worker follows a
definition that a newer worker has changed.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping
from functools import cached_property
from typing import Any, Callable

from .._core.open_calls import MAX_WAITS
from .._core.platform import FOREVER
from .._job_settings import JobSettings
from ..errors import HoldfastError, OutcomeUnknown
from .announcement import Announcement
from .base_worker import BaseWorker, is_temporary
from .context import Context, log
from .job_run import JobRun
from .session import Session

_WARN_EVERY_MS = 60_000


def warn_of_schedule(definition: Mapping[str, Any], defined: Mapping[str, Any]) -> None:
    """Logs the warnings in a response to `job.define`."""
    for warning in defined.get("warnings", ()):
        log.warning("the schedule of job %s: %s", definition["job"], warning)


class SharedSession:
    """A session that is closed when the last worker or run has stopped using it."""

    def __init__(self, context: Context) -> None:
        settings = context.settings
        self.session = Session(context, settings.ttl, settings.margin, renews=True)
        self.users = 0
        self.is_retired = False
        #: The claims that are waiting on this session.
        self.claims: set[asyncio.Task[Any]] = set()

    def retire(self) -> None:
        """Moves all workers to a new session.

        This is necessary after a claim with an unknown outcome, because the session may hold a run
        that no worker knows about. Closing the session frees that run.
        """
        self.is_retired = True
        for claim in self.claims:
            claim.cancel()

    async def leave(self) -> None:
        self.users -= 1
        if self.users == 0:
            self.is_retired = True
            await self.session.close()


class Workers:
    """The job workers of one client. They share a session, so a thousand jobs need one lease."""

    def __init__(self, context: Context) -> None:
        self.context = context
        #: The workers that decorators have started, and their tasks.
        self._background: dict[JobWorker, asyncio.Task[None]] = {}
        #: The worker of each function that `@hf.job` has registered, or None while those jobs are
        #: not started.
        self.registered: dict[str, JobWorker] | None = None
        #: The error that stopped a background worker. `run_forever` raises it.
        self.failure: Exception | None = None
        self._shared: SharedSession | None = None
        self._next_warning = -FOREVER
        self._stop_count = 0
        #: Reads the stop event of a `run_forever` whose drain time is 0.
        self.skips_drain: Callable[[], bool] | None = None

    @cached_property
    def has_failed(self) -> asyncio.Event:
        """Created on first use, because Python 3.9 binds a new event to the current event loop."""
        return asyncio.Event()

    def enter(self) -> SharedSession:
        """Returns the session for new claims. The caller must call `leave` on the result."""
        if self._shared is None or self._shared.is_retired:
            self._shared = SharedSession(self.context)
        self._shared.users += 1
        return self._shared

    def warn_of_retry(self, job: str, error: HoldfastError) -> None:
        """An outage affects all workers, so the number of warnings is limited."""
        if self.context.now() >= self._next_warning:
            self._next_warning = self.context.now() + _WARN_EVERY_MS
            log.warning("the worker of job %s cannot claim runs and keeps retrying: %s", job, error)

    def is_past_drain(self, worker: JobWorker) -> bool:
        return self.skips_drain is not None and self.skips_drain() and worker in self._background

    def start(self, worker: JobWorker) -> None:
        """Runs `worker` in the background."""

        async def run() -> None:
            try:
                await worker.run()
            except Exception as error:
                log.error("the worker of job %s has stopped: %s", worker.job, error)
                self.failure = self.failure or error
                self.has_failed.set()
            finally:
                del self._background[worker]

        self._background[worker] = self.context.spawn(run())

    def start_registered(self, workers: Iterable[JobWorker]) -> None:
        """Starts the workers of registered functions, except those that are already running."""
        if self.registered is None:
            self.registered = {}
        for worker in workers:
            if self.registered.get(worker.job) not in self._background:
                self.registered[worker.job] = worker
                self.start(worker)

    async def declare_and_start_registered(self, workers: Iterable[JobWorker]) -> None:
        """Like `start_registered`, but starts nothing if the cluster rejects a definition.

        If the cluster is unreachable, the workers declare their jobs later.
        """
        running, stop_count = self.registered or {}, self._stop_count
        new = [worker for worker in workers if running.get(worker.job) not in self._background]
        errors = await asyncio.gather(*(one.declare() for one in new), return_exceptions=True)
        for worker, error in zip(new, errors):
            if isinstance(error, HoldfastError) and is_temporary(error):
                self.warn_of_retry(worker.job, error)
            elif error is not None:
                raise error
        if self._stop_count == stop_count:  # A stop during the declarations cancels the start.
            self.start_registered(new)

    async def stop(self, drain: float) -> None:
        """Stops the background workers, and raises the error if one of them has failed."""
        self.registered = self.skips_drain = None
        self._stop_count += 1
        for worker in self._background:
            worker.stop(drain)
        if self._background:
            await asyncio.wait(list(self._background.values()))
        failure, self.failure = self.failure, None
        self.has_failed.clear()
        if failure is not None:
            raise failure


class JobWorker(BaseWorker[JobRun]):
    def __init__(
        self,
        workers: Workers,
        settings: JobSettings,
        work: Callable[[JobRun], Any],
        *,
        cancels: bool,
    ) -> None:
        """`cancels` is false for work in threads, which cannot be cancelled."""
        super().__init__(workers.context, asyncio.Event(), FOREVER)
        self.job = settings.job
        self._workers = workers
        self._definition = {**settings.definition(), "by": self._context.owner}
        self._settings = settings
        self._description = Announcement(self._context, "job.describe")
        self._report = Announcement(self._context, "job.report")
        #: The lease of the latest report.
        self._reported_lease = ""
        self._work = work
        self._cancels = cancels
        #: Receives the failures of runs, and the reports of stuck functions.
        self.on_error: Callable[[Exception, Any], Any] | None = None
        self._is_declared = self._is_described = False
        self._shared: SharedSession | None = None
        self._drain_timers: list[asyncio.TimerHandle] = []

    def stop(self, drain: float) -> None:
        """If the worker is stopped several times, the earliest deadline applies."""
        super().stop(drain)
        if drain == 0:
            self._drained.set()
        elif drain < FOREVER and self._running:
            self._drain_timers.append(self._context.loop.call_later(drain, self._drained.set))
        self._cancel_step()

    def _is_past_drain(self) -> bool:
        return super()._is_past_drain() or self._workers.is_past_drain(self)

    async def declare(self) -> None:
        await self._define(self._definition)
        self._is_declared = True

    async def _define(self, definition: Mapping[str, Any]) -> None:
        defined = await self._context.request("job.define", definition)
        warn_of_schedule(definition, defined)
        if definition.get("ifAbsent") and defined.get("changed"):
            log.warning(
                "job %s was forgotten, but this worker has declared it again; "
                "to remove the job, stop its workers and then forget it",
                self.job,
            )
        self._reported_lease = ""  # If the job was forgotten, so were its reports.
        self._is_described = False

    def _announce(self, lease: str) -> None:
        """Reports the definition once for each lease, and describes a job that was just declared.

        The report lets the cluster notice a stored definition that no live worker has declared.
        """
        if not self._is_described and self._settings.described is not None:
            self._is_described = True
            self._description.send(self._settings.described)
        if lease != self._reported_lease:
            self._reported_lease = lease
            self._report.send({**self._definition, "by": None, "lease": lease})

    async def _next_step(self) -> bool:
        await (self._claim() if self._is_declared else self.declare())
        return True

    def _warn_of_retry(self, error: HoldfastError) -> None:
        self._workers.warn_of_retry(self.job, error)

    async def _claim(self) -> None:
        while lost := self._lost_runs():
            await asyncio.wait(lost)
        is_first = self._shared is None
        if self._shared is None or self._shared.is_retired:
            if self._shared is not None:
                self._context.spawn(self._shared.leave())
            self._shared = self._workers.enter()
        shared, step = self._shared, self._step
        assert step is not None
        timeout = self._context.settings.timeout
        shared.claims.add(step)
        try:
            params = {"job": self.job}
            run = await shared.session.acquire(
                "job.claim", params, FOREVER, timeout, JobRun, on_lease=self._announce
            )
        except HoldfastError as error:
            shared.claims.discard(step)
            if is_first and error.code == "TOO_MANY_REQUESTS":
                message = (
                    f"a client can have {MAX_WAITS} waiting requests, and each worker needs one; "
                    "use an additional client for further jobs"
                )
                raise HoldfastError(message, code=error.code) from error
            if isinstance(error, OutcomeUnknown):
                shared.retire()
            if error.code != "NO_SUCH_JOB":
                raise
            # The job was forgotten. Another worker may already have declared a newer definition.
            await self._define({**self._definition, "ifAbsent": True})
            return
        finally:
            shared.claims.discard(step)
        shared.users += 1
        run.is_past_drain = self._is_past_drain
        run._on_error = self.on_error
        task = self._context.spawn(self._perform(run, shared))
        self._running[task] = run
        task.add_done_callback(self._running.pop)
        run.claim_lost.add_done_callback(self._on_lost)

    def _lost_runs(self) -> list[asyncio.Task[None]]:
        """Returns the tasks of lost runs whose work has not stopped yet.

        The cluster considers such a run abandoned, so a claim could start the same run a second
        time in this process.
        """
        if self._definition.get("overlap") == "allow":
            return []
        return [task for task, run in self._running.items() if run.loss and not task.done()]

    def _on_lost(self, _lost: object) -> None:
        if self._lost_runs():
            self._cancel_step()

    async def _perform(self, run: JobRun, shared: SharedSession) -> None:
        try:
            await run.perform(
                self._work, cancels=self._cancels, is_private=self._settings.is_private
            )
        finally:
            await shared.leave()

    def _on_stopping(self, *, is_cancelled: bool) -> None:
        if is_cancelled:
            self.stop(0)
        self._description.cancel()
        self._report.cancel()

    def _interrupt(self, work: JobRun) -> None:
        work.interrupt(f"the worker of job {self.job} is stopping; stop the work")

    async def _leave(self) -> None:
        """A run that has not stopped keeps its claim, so that no second attempt starts."""
        for timer in self._drain_timers:
            timer.cancel()
        if self._shared is not None:
            await self._shared.leave()
