"""Functions that fail, drop a cancellation or ignore an order to stop."""

from __future__ import annotations

import asyncio
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from queue import SimpleQueue

import anyio
import pytest
from until import PATIENCE, soon, until

from holdfast_client import LockLost, Stuck, Unavailable, aio, connect
from holdfast_client._aio import held_partition, tenancy
from holdfast_client._aio.election import ends_only_term


@pytest.fixture
def short_stop_time(monkeypatch):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", 0.05)


def in_another_thread(read):
    with ThreadPoolExecutor() as helper:
        return helper.submit(read).result()


def test_a_failed_block_has_released_its_lock_and_has_not_lost_it(holdfast):
    losses = []
    with pytest.raises(KeyError), holdfast.lock("x", on_lost=losses.append) as held:
        held.on_lost(losses.append)
        raise KeyError
    assert in_another_thread(lambda: (held.lost, held.is_held, held.loss)) == (True, False, None)
    with pytest.raises(LockLost, match="has failed"):
        in_another_thread(held.check)
    assert (losses, holdfast.lock("x").locked()) == ([], False)


def test_a_failed_leader_tells_only_its_helpers_to_stop(holdfast):
    terms = []
    with pytest.raises(ZeroDivisionError):
        holdfast.election("e").run_while_leading("v", lambda term: terms.append(term) or 1 / 0)
    assert (terms[0].lost, in_another_thread(lambda: terms[0].lost)) == (False, True)
    with pytest.raises(LockLost) as order:
        in_another_thread(terms[0].check)
    assert (order.value.details, terms[0].loss) == ({"failed": True}, None)


def test_a_failed_handler_is_told_to_stop_but_has_not_lost_its_item(holdfast):
    queue, items, losses, seen = holdfast.queue("fails"), [], [], SimpleQueue()
    queue.configure(maxAttempts=1)
    queue.push(1)

    def handle(item):
        items.append(item)
        item.on_lost(losses.append)
        raise KeyError("boom")

    queue.work(handle, until_empty=True, on_error=lambda _error, item: seen.put(item.lost))
    assert [item["state"] for item in queue.items()] == ["dead"]
    assert (items[0].lost, seen.get(timeout=PATIENCE), losses) == (True, False, [])


def test_each_call_for_a_partition_is_stopped_on_its_own(holdfast, monkeypatch):
    monkeypatch.setattr(held_partition, "FIRST_BACKOFF", 0.01)
    stop, calls, seen, helpers = threading.Event(), [], [], []

    def handle(partition):
        calls.append(partition)
        if len(calls) == 1:
            helpers.append(threading.Thread(target=partition.wait, daemon=True))
            helpers[0].start()
            raise KeyError
        if len(calls) == 3:
            helpers[0].join(PATIENCE)
            assert not helpers[0].is_alive()
            seen.extend((call.wait(0), call.is_held) for call in calls)
            stop.set()

    holdfast.partitions("calls", count=1).work(handle, stop=stop)
    assert seen == [(True, False), (False, True), (False, True)]


def test_a_thread_that_outlasts_close_is_reported_once(holdfast, caplog, short_stop_time):
    holdfast.queue("outlasts").push(1)
    hf, errors, started, end = connect(), [], threading.Event(), threading.Event()
    worker = threading.Thread(
        target=hf.queue("outlasts").work,
        args=[lambda _item: started.set() or end.wait(PATIENCE)],
        kwargs={"on_error": lambda error, _item: errors.append(error)},
    )
    worker.start()
    try:
        assert started.wait(PATIENCE)
        hf.close()
        until(lambda: errors)
    finally:
        end.set()
        worker.join()
    assert [type(error) for error in errors] == [Stuck]
    assert caplog.text.count("is still running") == 1


def test_a_stopped_run_that_continues_is_reported(holdfast, caplog, short_stop_time):
    job, stop, errors = holdfast.job("ignores", every="1d"), threading.Event(), []
    job.define()
    job.run_now()

    def work(_run):
        stop.set()
        job.stop(reason="test")
        until(lambda: errors)

    job.work(work, stop=stop, on_error=lambda error, _run: errors.append(error))
    assert isinstance(errors[0], Stuck)
    assert caplog.text.count("is stuck") == 1


@pytest.mark.parametrize("call", [asyncio.to_thread, aio.run_blocking])
def test_a_thread_that_outlives_a_cancelled_block_is_reported(
    call, holdfast, caplog, short_stop_time
):
    started, end = threading.Event(), threading.Event()

    async def hold(hf):
        async with hf.lock("x"):
            await call(lambda: started.set() or end.wait(2 * PATIENCE))

    async def main():
        async with aio.connect() as hf:
            task = asyncio.ensure_future(hold(hf))
            await soon(started.is_set)
            task.cancel()
            try:
                await soon(lambda: "keeps the lock" in caplog.text)
            finally:
                end.set()
                await asyncio.wait([task])

    asyncio.run(main())


def test_only_a_dropped_cancellation_is_repeated(holdfast):
    events = []

    async def main():
        hf, stop, cleaned = aio.connect(margin=0.02), asyncio.Event(), asyncio.Event()
        running = []

        async def handle(partition):
            running.append(partition)
            try:
                await asyncio.Event().wait()
            except asyncio.CancelledError:
                if partition.index == 0:
                    events.append("cleaning")
                    await cleaned.wait()
                    events.append("cleaned")
                    return
            try:
                await asyncio.wait([asyncio.Future()], timeout=PATIENCE)
            except asyncio.CancelledError:
                events.append("cancelled again")
            stop.set()
            cleaned.set()

        work = asyncio.ensure_future(hf.partitions("drops", count=2).work(handle, stop=stop))
        await soon(lambda: len(running) == 2)
        for one in sorted(running, key=lambda one: one.index):
            await hf.lock(one.name).break_(one.token, "test", force=True)
        await work

    asyncio.run(main())
    assert events == ["cleaning", "cancelled again", "cleaned"]


def test_a_loop_around_wait_for_that_never_waits_is_stopped_after_a_loss(holdfast):
    async def main():
        hf, stop, running, cancelled = aio.connect(margin=0.02), asyncio.Event(), [], []

        async def read():
            return "entry"

        async def handle(partition):
            running.append(partition)
            try:
                while not stop.is_set():
                    await asyncio.wait_for(read(), PATIENCE)
                    if sys.version_info >= (3, 12):  # `wait_for` no longer yields.
                        await asyncio.sleep(0)
            except asyncio.CancelledError:
                cancelled.append(partition)
                stop.set()

        work = asyncio.ensure_future(hf.partitions("busy", count=1).work(handle, stop=stop))
        await soon(lambda: running)
        await hf.lock("busy/0").break_(running[0].token, "test", force=True)
        try:
            await soon(lambda: cancelled)
        finally:
            stop.set()
            await work

    asyncio.run(main())


def test_cancelling_an_anyio_task_group_waits_for_the_hand_over(holdfast):
    async def main():
        hf, started, saved = aio.connect(), [], []

        async def handle(partition):
            try:
                started.append(partition)
                await asyncio.Event().wait()
            finally:
                for position in "123":
                    saved.append(await hf.kv.put("position", position, held_by=partition))

        async with anyio.create_task_group() as group:
            group.start_soon(hf.partitions("anyio", count=1).work, handle)
            await soon(lambda: started)
            group.cancel_scope.cancel()
        assert len(saved) == 3

    asyncio.run(main())


def test_a_candidate_looks_through_causes_and_groups_for_an_outage():
    class Leadership:
        is_stopped, loss = False, None

    def group(*members):
        error = Exception()
        error.exceptions = members
        return error

    outage, wrapped, circular = Unavailable("", code="X", retryable=True), OSError(), OSError()
    wrapped.__cause__, circular.__cause__ = outage, circular
    errors = [wrapped, group(wrapped, outage), group(outage, KeyError()), circular]
    assert [ends_only_term(Leadership, error) for error in errors] == [True, True, False, False]
