"""Workers of jobs whose schedule is stored in the cluster, with threads and with asyncio."""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import datetime, timezone

import pytest
from until import PATIENCE, kill_leader, soon, until

from holdfast_client import HoldfastError, RunStopped, aio, connect

EVERY_SECOND = "* * * * * *"
#: A schedule that is not due during a test, so that only `run_now` starts a run.
RARELY = "0 3 29 2 *"


@contextmanager
def working(job, work, **options):
    """Runs a worker in a thread, and stops it at the end of the block."""
    stop = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        worker = pool.submit(job.work, work, stop=stop, **options)
        try:
            until(lambda: worker.done() or (job.inspect() or {}).get("workers"))
            yield stop
        finally:
            stop.set()
            worker.result(PATIENCE)


def attempts(job):
    """Returns the states of the attempts at the latest run."""
    latest = next(iter(job.runs()), {"attempts": []})
    return [attempt["state"] for attempt in latest["attempts"]]


def test_two_workers_perform_each_run_once(holdfast, holdfast_cluster):
    runs = []
    with connect(holdfast_cluster.endpoints) as other:
        one, two = (hf.schedule("report", cron=EVERY_SECOND) for hf in (holdfast, other))
        with working(one, runs.append), working(two, runs.append):
            until(lambda: len(runs) >= 3 and len(one.inspect()["workers"]) == 2)
    slots = sorted(round(run.scheduled_at.timestamp() * 1000) for run in runs)
    assert slots == sorted(run["slot"] for run in one.runs() if run["state"] == "done")
    assert {(run.job, run.attempt) for run in runs} == {("report", 1)}
    assert one.inspect()["workers"] == []


def test_a_decorated_function_runs_until_run_forever_returns(holdfast):
    stop = threading.Event()

    @holdfast.job("report", cron=EVERY_SECOND, tz="Europe/Berlin")
    def report(_run):
        stop.set()

    holdfast.run_forever(stop)
    (job,) = holdfast.jobs()
    assert job["definition"]["tz"] == "Europe/Berlin"
    assert "lastSuccessAtMs" in job
    assert job["workers"] == []


def test_a_wrong_definition_is_raised_at_once(holdfast):
    job = holdfast.schedule("report", cron="0 25 * * *")
    with pytest.raises(HoldfastError, match="25") as rejected:
        job.work(print)
    assert rejected.value.code == "INVALID_PARAMETER"
    assert job.inspect() is None


def test_a_failed_run_is_retried(holdfast):
    def work(run):
        if run.attempt == 1:
            raise ValueError("not yet")

    job = holdfast.schedule("report", cron=RARELY, retries=1)
    with working(job, work):
        job.run_now()
        until(lambda: attempts(job) == ["failed", "done"])
    assert next(job.runs())["attempts"][0]["note"] == "ValueError: not yet"


def test_a_worker_declares_a_forgotten_job_again(holdfast):
    job = holdfast.schedule("report", cron=RARELY)
    with working(job, lambda _run: None):
        assert job.pause(reason="maintenance")
        assert job.forget() == 0
        assert "paused" not in until(job.inspect)
        assert not job.resume()
        job.run_now()
        until(lambda: attempts(job) == ["done"])


def test_a_failed_time_has_a_traceback_and_can_be_repeated(holdfast):
    def work(run):
        if run.attempt == 1:
            raise ValueError("not yet")

    job = holdfast.job("report", cron=RARELY, description="the report")
    with working(job, work):
        # A new cluster stores nothing of this until its members have agreed on an entry format.
        until(lambda: "description" in job.inspect())
        slot = job.run_now()["slot"]
        until(lambda: attempts(job) == ["failed"])
        logs = job.logs(at=slot)
        assert logs["description"] == "the report"
        assert 'raise ValueError("not yet")' in logs["run"]["attempts"][0]["output"]
        assert job.backfill(slot, dry_run=True)["times"] == []  # A range omits manual runs.
        with pytest.raises(HoldfastError, match="with a time zone"):
            job.repeat(datetime.fromtimestamp(slot / 1000))
        assert job.repeat(datetime.fromtimestamp(slot / 1000, timezone.utc))["added"] == 1
        until(lambda: attempts(job) == ["failed", "done"])
        assert job.cancel_requests() == 0


def test_a_stopped_thread_learns_the_reason(holdfast):
    seen = []

    def work(run):
        until(lambda: run.lost)
        with pytest.raises(RunStopped):
            run.check()
        seen.append(run.stopped.why)

    job = holdfast.job("report", cron=RARELY)
    with working(job, work):
        job.run_now()
        until(lambda: attempts(job) == ["running"])
        job.stop(reason="wrong data", grace="1h")
        until(lambda: attempts(job) == ["failed"])
    assert seen == ["wrong data"]


def test_a_worker_outlasts_a_leader_change(holdfast, holdfast_cluster):
    job = holdfast.schedule("report", cron=RARELY)
    with working(job, lambda _run: None):
        kill_leader(holdfast, holdfast_cluster)
        job.run_now(timeout=PATIENCE)
        until(lambda: attempts(job) == ["done"])


@pytest.fixture
def run_async(holdfast_cluster, holdfast):
    def run(work):
        async def main():
            async with aio.connect(holdfast_cluster.endpoints) as hf:
                await asyncio.wait_for(work(hf), 2 * PATIENCE)

        asyncio.run(main(), debug=True)

    return run


def test_a_stopped_async_worker_lets_its_run_finish(holdfast, run_async):
    async def main(hf):
        stop = asyncio.Event()

        async def work(run):
            stop.set()
            await hf.kv.put("report", "42 pages", held_by=run)

        await hf.schedule("report", cron=EVERY_SECOND).work(work, stop=stop)

    run_async(main)
    assert "lastSuccessAtMs" in holdfast.schedule("report").inspect()


def test_async_work_is_cancelled_after_max_run(holdfast, run_async):
    job = holdfast.schedule("report", cron=RARELY, max_run=0.05)
    job.define()
    job.run_now()

    async def main(hf):
        @hf.job("report", cron=RARELY, max_run=0.05)
        async def report(_run):
            await asyncio.Event().wait()

        await hf.start_jobs()
        await soon(lambda: attempts(job) == ["failed"])

    run_async(main)


def test_cancelling_an_async_worker_abandons_its_run(holdfast, run_async):
    async def main(hf):
        started = asyncio.Event()

        async def work(_run):
            started.set()
            await asyncio.Event().wait()

        job = hf.schedule("report", cron=RARELY)
        await job.define()
        await job.run_now()
        worker = asyncio.ensure_future(job.work(work))
        await started.wait()
        worker.cancel()
        with pytest.raises(asyncio.CancelledError):
            await worker

    run_async(main)
    until(lambda: attempts(holdfast.schedule("report")) == ["abandoned"])


def test_a_duration_that_could_mean_months_is_rejected(holdfast):
    for every in ["1m", "1H30M", "5 MIN", "1M30S", "2000MS", 60]:
        holdfast.job("report", every=every)
    for every in ["1M", "3 M", "1M15d"]:
        with pytest.raises(HoldfastError, match=r'"M" could mean months.*use cron'):
            holdfast.job("report", every=every)
    with pytest.raises(HoldfastError, match='"M" could mean months'):
        holdfast.queue("mail").push("x", delay="12M")
    with pytest.raises(HoldfastError, match="for months, years or a day of the week, use cron"):
        holdfast.job("report", every="1month")
