"""Defines, inspects, controls and lists the jobs whose schedule is stored in the cluster."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterable, Mapping
from datetime import datetime
from typing import Any, Union

from .._durations import Duration, ms_of
from ..errors import HoldfastError, invalid
from .context import Context

#: A datetime with a time zone, or milliseconds since 1970.
Time = Union[datetime, int]


class JobControl:
    """The base class of `Schedule`."""

    def __init__(self, context: Context, job: str) -> None:
        self.job = job
        self._context = context

    async def inspect(
        self, timeout: Duration | None = None, *, runs: int | None = None
    ) -> dict[str, Any] | None:
        """Returns the definition, next run, workers and recent runs, or None for an unknown job."""
        try:
            return await self._call("job.get", {"runs": runs}, timeout)
        except HoldfastError as error:
            if error.code == "NO_SUCH_JOB":
                return None
            raise

    async def runs(self) -> AsyncIterator[dict[str, Any]]:
        """Yields the record of every scheduled time, latest first."""
        before = None
        while True:
            ok = await self._call("job.runs", {"before": before}, None)
            for run in ok["runs"]:
                yield run
                before = run["slot"]
            if not ok["more"] or not ok["runs"]:
                return

    async def logs(
        self, *, at: Time | None = None, failed: bool = False, timeout: Duration | None = None
    ) -> dict[str, Any]:
        """Returns a ``run`` with the output of its attempts, such as the traceback of a failure.

        The run is the one for the scheduled time `at`, or else the one whose attempt ended last.
        With `failed`, it is the one with the latest failed or abandoned attempt.
        """
        params = {"slot": _optional_time("at", at), "failed": failed or None}
        return await self._call("job.output", params, timeout)

    async def pause(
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
        for_ms = _optional_duration("duration", duration)
        params = {"by": self._owner, "why": reason, "forMs": for_ms}
        return bool((await self._call("job.pause", params, timeout))["changed"])

    async def resume(self, timeout: Duration | None = None) -> bool:
        """Resumes the job. Paused runs are not made up for. Returns False if it was not paused."""
        return bool((await self._call("job.resume", {}, timeout))["changed"])

    async def run_now(self, timeout: Duration | None = None) -> dict[str, Any]:
        """Makes a run due now, even if the job is paused. Does not wait for the run.

        Returns the run's ``slot`` and its ``state``, which is ``skipped`` if the run would overlap
        a run in progress.
        """
        return await self._call("job.run", {}, timeout)

    async def repeat(
        self, times: Time | Iterable[Time], timeout: Duration | None = None
    ) -> dict[str, Any]:
        """Runs past scheduled times again, with their original ``scheduled_at``.

        Does not wait for the runs, which happen one at a time, oldest first, even during a pause. A
        single time that is done raises ``SLOT_CLOSED``. In a list, times that are done or in
        progress are left out. Returns how many times were ``added``, and how many are ``pending``.
        """
        params: dict[str, Any] = {"by": self._owner}
        if isinstance(times, Iterable):
            params["slots"] = [_time("time", time) for time in times]
        else:
            params["slot"] = _time("time", times)
        return await self._call("job.request", params, timeout)

    async def backfill(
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
        params = {"fromMs": _time("start", start), "toMs": _optional_time("end", end)}
        deadline = self._context.now() + self._context.timeout_ms(timeout)
        ok = await self._call("job.preview", params, timeout)
        slots = [time["slot"] for time in ok["times"]]
        result = {name: ok[name] for name in ("times", "more", "restored", "olderSchedule")}
        if dry_run or not slots:
            return {**result, "added": 0}
        left = max(deadline - self._context.now(), 1) / 1000
        return {**result, "added": (await self.repeat(slots, left))["added"]}

    async def stop(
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
        params = {"slot": _optional_time("at", at), "graceMs": _optional_duration("grace", grace)}
        return await self._call("job.stop", {**params, "by": self._owner, "why": reason}, timeout)

    async def cancel_requests(self, *, timeout: Duration | None = None) -> int:
        """Cancels the requested times that have not started, and returns their number."""
        params = {"requested": True, "by": self._owner}
        return int((await self._call("job.stop", params, timeout))["cancelled"])

    async def forget(self, timeout: Duration | None = None) -> int:
        """Deletes the definition and the record of runs. Returns the number of forgotten runs.

        Stop the workers first, because a running worker declares the job again.
        """
        return int((await self._call("job.forget", {}, timeout))["forgotten"])

    @property
    def _owner(self) -> Any:
        return self._context.owner

    async def _call(
        self, op: str, params: Mapping[str, Any], timeout: Duration | None
    ) -> dict[str, Any]:
        return await self._context.request(op, {"job": self.job, **params}, timeout)


def _time(parameter: str, time: Time) -> int:
    # A datetime without a zone would be read in this machine's zone, which may not be the job's.
    if isinstance(time, datetime) and time.utcoffset() is not None:
        return round(time.timestamp() * 1000)
    if isinstance(time, int) and not isinstance(time, bool) and time >= 0:
        return time
    raise invalid(parameter, "a datetime with a time zone, or an integer of milliseconds")


def _optional_time(parameter: str, time: Time | None) -> int | None:
    return None if time is None else _time(parameter, time)


def _optional_duration(parameter: str, value: Duration | None) -> int | None:
    return None if value is None else round(ms_of(parameter, value))


async def list_jobs(
    context: Context, prefix: str, runs: int | None
) -> AsyncIterator[dict[str, Any]]:
    params: dict[str, Any] = {"prefix": prefix or None, "runs": runs}
    while True:
        ok = await context.request("job.list", params)
        for job in ok["jobs"]:
            yield job
        following = ok.get("next") or (ok["jobs"][-1].get("job") if ok["jobs"] else None)
        if not ok["more"] or following is None:
            return
        params["after"] = following
