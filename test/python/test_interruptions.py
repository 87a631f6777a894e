"""Work that was told to stop has not finished, and a stray `CancelledError` is a failure."""

from __future__ import annotations

import asyncio
import gc
import threading
from contextlib import suppress

import pytest
from until import until

from holdfast_client import HoldfastError, LockLost, aio, connect
from holdfast_client._aio.job_worker import JobWorker


async def await_a_cancelled_task(_held):
    child = asyncio.ensure_future(asyncio.Event().wait())
    child.cancel()
    await child


async def cancel_the_own_task(_held):
    asyncio.current_task().cancel()
    await asyncio.Event().wait()


async def eventually(find):
    async def poll():
        while not (found := await find()):
            await asyncio.sleep(0.02)
        return found

    return await asyncio.wait_for(poll(), 20)


def stored(queue):
    return [(item["state"], item["attempt"]) for item in queue.items()]


def test_a_thread_that_returns_when_told_to_stop_gives_its_item_back(holdfast):
    queue, stop = holdfast.queue("orders"), threading.Event()
    queue.push_all(["unfinished", "finished"])
    both = threading.Barrier(2, stop.set)

    def handle(item):
        both.wait()
        until(lambda: item.lost)
        if item.value == "finished":
            item.ack()

    queue.work(handle, concurrency=2, stop=stop, drain=0)
    assert [(item.value, item.attempt) for item in queue.claim(2)] == [("unfinished", 1)]


@pytest.mark.parametrize("looks", [True, False])
def test_a_deadline_that_passes_in_a_blocked_loop_counts_if_the_handler_saw_it(holdfast, looks):
    holdfast.queue("orders").push(1)

    async def main():
        stop = asyncio.Event()

        async def handle(item):
            stop.set()
            item._lease.stamp -= item._lease.ttl
            assert not looks or item.lost

        async with aio.connect() as hf:
            await hf.queue("orders").work(handle, stop=stop)

    asyncio.run(main())
    assert [state for state, _ in stored(holdfast.queue("orders"))] == ["ready"] * looks


def test_a_handler_that_returns_after_a_loss_is_reported_and_its_attempt_counts(holdfast):
    queue, errors = holdfast.queue("orders"), []
    queue.configure(maxAttempts=1)
    queue.push(1)

    async def main():
        stop = asyncio.Event()

        async def handle(item):
            stop.set()
            item._lease.stamp -= item._lease.ttl
            assert item.lost

        async with aio.connect() as hf:
            await hf.queue("orders").work(handle, stop=stop, on_error=lambda e, _: errors.append(e))

    asyncio.run(main())
    assert [(type(error), error.reason) for error in errors] == [(LockLost, "unproven")]
    assert stored(queue) == [("dead", 1)]


def test_a_handler_that_swallows_the_shutdown_of_its_loop_gives_its_item_back(holdfast):
    holdfast.queue("orders").push(1)
    cleaned = []

    async def main():
        started = asyncio.Event()

        async def handle(_item):
            started.set()
            try:
                await asyncio.Event().wait()
            except asyncio.CancelledError:
                await asyncio.sleep(0.01)
                cleaned.append(True)

        asyncio.ensure_future(aio.connect().queue("orders").work(handle))
        await started.wait()

    asyncio.run(main())
    assert cleaned
    assert [item.attempt for item in holdfast.queue("orders").claim(wait=10)] == [1]


@pytest.mark.parametrize("stray", [await_a_cancelled_task, cancel_the_own_task])
def test_a_stray_cancellation_in_a_handler_is_a_failed_attempt(holdfast, stray):
    queue, attempts, errors = holdfast.queue("orders"), [], []
    queue.configure(maxAttempts=2, retryMs=0)
    queue.push(1)

    async def main():
        stop = asyncio.Event()

        async def handle(item):
            attempts.append(item.attempt)
            if len(attempts) == 2:
                stop.set()
            await stray(item)

        async with aio.connect() as hf:
            await hf.queue("orders").work(handle, stop=stop, on_error=lambda e, _: errors.append(e))

    asyncio.run(main())
    assert (attempts, stored(queue)) == ([1, 2], [("dead", 2)])
    assert [type(error.__cause__) for error in errors] == [asyncio.CancelledError] * 2


def test_a_stray_cancellation_fails_a_run_and_does_not_stop_its_job(holdfast):
    async def main():
        async with aio.connect() as hf:
            hf.job("stored", every=1)(await_a_cancelled_task)
            await hf.start_jobs()
            with pytest.raises(asyncio.CancelledError):
                await hf.schedule("once").run(await_a_cancelled_task, 1)

            async def have_failed():
                for job, count in {"once": 1, "stored": 2}.items():
                    runs = (await hf.call("slot.list", {"job": job}))["runs"]
                    states = [run["state"] for run in runs]
                    assert "abandoned" not in states
                    if states.count("failed") < count:
                        return False
                return True

            await eventually(have_failed)

    asyncio.run(main())


def test_a_run_whose_caller_is_cancelled_is_abandoned(holdfast):
    async def main():
        async def work(_run):
            cancel()
            await asyncio.Event().wait()

        async with aio.connect() as hf:
            task = asyncio.ensure_future(hf.schedule("once").run(work, 1))
            cancel = task.cancel
            await asyncio.wait([task])
            assert await eventually(lambda: hf.schedule("once").claim(1))

    asyncio.run(main())


def test_a_job_worker_that_is_cancelled_as_a_request_fails_logs_nothing(holdfast, monkeypatch):
    problems = []

    async def main():
        asyncio.get_running_loop().set_exception_handler(lambda _, what: problems.append(what))

        async def declare(_worker):
            task.cancel()
            with suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            raise HoldfastError("the request failed", code="UNAVAILABLE")

        monkeypatch.setattr(JobWorker, "declare", declare)
        async with aio.connect() as hf:
            task = asyncio.ensure_future(hf.schedule("job", every=1).work(cancel_the_own_task))
            await asyncio.wait([task])

    asyncio.run(main())
    monkeypatch.undo()  # The patch refers to the tasks, which are logged when they are collected.
    gc.collect()
    assert problems == []


def test_a_block_whose_client_was_closed_has_lost_its_lock(holdfast):
    hf = connect()
    with pytest.raises(LockLost), hf.lock("x"):
        hf.close()
    hf = connect()
    with pytest.raises(KeyError), hf.lock("x"):
        hf.close()
        raise KeyError
    hf = connect()
    with hf.lock("x") as held:
        held.release()
        hf.close()
