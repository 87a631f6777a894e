"""Defines, inspects and controls a job with the threaded client."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from .._aio.job_control import Time
from .._aio.schedule import Schedule as AioSchedule
from .._durations import Duration
from .bridge import Bridge


class JobControl(Bridge[AioSchedule]):
    """The base class of `Schedule`."""

    def define(self, timeout: Duration | None = None) -> bool:
        """Stores the definition without starting a worker. Returns False if it was unchanged."""
        return self._run(lambda schedule: schedule.define(timeout))

    def inspect(
        self, timeout: Duration | None = None, *, runs: int | None = None
    ) -> dict[str, Any] | None:
        """Returns the definition, next run, workers and recent runs, or None for an unknown job."""
        return self._run(lambda schedule: schedule.inspect(timeout, runs=runs))

    def runs(self) -> Iterator[dict[str, Any]]:
        """Yields the record of every scheduled time, latest first."""
        return self.each(lambda schedule: schedule.runs())

    def logs(
        self, *, at: Time | None = None, failed: bool = False, timeout: Duration | None = None
    ) -> dict[str, Any]:
        """Returns a ``run`` with the output of its attempts, such as the traceback of a failure.

        The run is the one for the scheduled time `at`, or else the one whose attempt ended last.
        With `failed`, it is the one with the latest failed or abandoned attempt.
        """
        return self._run(lambda job: job.logs(at=at, failed=failed, timeout=timeout))

    def pause(
        self,
        *,
        duration: Duration | None = None,
        reason: str | None = None,
        timeout: Duration | None = None,
    ) -> bool:
        """Pauses the job on all hosts, for `duration` or until it is resumed.

        If the job is already paused, the call replaces the end of the pause, and returns False if
        that changes nothing. `timeout` limits only this call.
        """
        return self._run(lambda job: job.pause(duration=duration, reason=reason, timeout=timeout))

    def resume(self, timeout: Duration | None = None) -> bool:
        """Resumes the job. Paused runs are not made up for. Returns False if it was not paused."""
        return self._run(lambda schedule: schedule.resume(timeout))

    def run_now(self, timeout: Duration | None = None) -> dict[str, Any]:
        """Makes a run due now, even if the job is paused. Does not wait for the run.

        Returns the run's ``slot`` and its ``state``, which is ``skipped`` if the run would overlap
        a run in progress.
        """
        return self._run(lambda schedule: schedule.run_now(timeout))

    def repeat(
        self, times: Time | Iterable[Time], timeout: Duration | None = None
    ) -> dict[str, Any]:
        """Runs past scheduled times again, with their original ``scheduled_at``.

        Does not wait for the runs, which happen one at a time, oldest first, even during a pause. A
        single time that is done raises ``SLOT_CLOSED``. In a list, times that are done or in
        progress are left out. Returns how many times were ``added``, and how many are ``pending``.
        """
        return self._run(lambda job: job.repeat(times, timeout))

    def backfill(
        self,
        start: Time,
        end: Time | None = None,
        *,
        dry_run: bool = False,
        timeout: Duration | None = None,
    ) -> dict[str, Any]:
        """Repeats every failed, abandoned, missed or skipped time from `start` to `end` or now.

        Returns the ``times``, and how many of them were ``added``, which is 0 with `dry_run`.
        ``more``, ``restored`` and ``olderSchedule`` say that times were left out because too many
        would wait, because they may have run before a restore, or because they belong to an earlier
        schedule.
        """
        return self._run(lambda job: job.backfill(start, end, dry_run=dry_run, timeout=timeout))

    def stop(
        self,
        *,
        at: Time | None = None,
        reason: str | None = None,
        grace: Duration | None = None,
        timeout: Duration | None = None,
    ) -> dict[str, Any]:
        """Stops the runs in progress and those that wait for a retry, or only the run for `at`.

        A stopped run has failed unless it is done first, and is not retried or taken over. Its
        claim is broken after `grace`, by default the TTL of the worker's lease. The call does not
        wait for that. It returns the times that are ``stopping`` or already ``stopped``, and the
        number of ``cancelled`` requests.
        """
        return self._run(lambda job: job.stop(at=at, reason=reason, grace=grace, timeout=timeout))

    def cancel_requests(self, *, timeout: Duration | None = None) -> int:
        """Cancels the requested times that have not started, and returns their number."""
        return self._run(lambda job: job.cancel_requests(timeout=timeout))

    def forget(self, timeout: Duration | None = None) -> int:
        """Deletes the definition and the record of runs. Returns the number of forgotten runs.

        Stop the workers first, because a running worker declares the job again.
        """
        return self._run(lambda schedule: schedule.forget(timeout))
