"""A watch or an observer closes when the program can no longer read it, and only then."""

from __future__ import annotations

import asyncio
import gc
import threading
import weakref

import pytest
from until import soon

from holdfast_client import HoldfastError, aio

STREAMS = {
    "watch": lambda hf: hf.kv.watch(prefix="lead/", start=1),
    "observer": lambda hf: hf.election("lead").observe(),
}


@pytest.fixture(params=STREAMS.values(), ids=STREAMS.keys())
def open_stream(request):
    return request.param


@pytest.fixture
def run(holdfast_cluster, holdfast):
    def run(work):
        async def main():
            async with aio.connect(holdfast_cluster.endpoints) as hf:
                return await asyncio.wait_for(work(hf), 30)

        # In debug mode, the loop rejects unsafe calls from other threads.
        return asyncio.run(main(), debug=True)

    return run


def open_streams(hf) -> int:
    return len(hf.context.engine.streams)


async def collect(hf) -> None:
    """Collects garbage, and lets the resulting calls finish."""
    gc.collect()
    await hf.kv.get("any")


def test_leaving_the_loop_closes_the_stream(run, open_stream):
    async def work(hf):
        await hf.election("lead").campaign("a")
        async for _ in open_stream(hf):
            assert open_streams(hf) == 1
            break
        await soon(lambda: open_streams(hf) == 0)

    run(work)


def test_a_wait_that_times_out_closes_the_stream(run):
    async def wait(hf):
        async for _ in hf.kv.watch("never"):
            pass

    async def work(hf):
        task = asyncio.ensure_future(wait(hf))
        await soon(lambda: open_streams(hf) == 1)
        task.cancel()
        await asyncio.wait([task])
        del task
        await soon(lambda: gc.collect() >= 0 and open_streams(hf) == 0)

    run(work)


def test_a_stream_that_the_program_holds_continues_after_a_break(run):
    async def work(hf):
        changes = hf.kv.watch("k")
        await changes.started()
        for value in ["a", "b"]:
            await hf.kv.put("k", value)
            await collect(hf)
            async for change in changes:
                assert change.value == value
                break
            else:
                pytest.fail("the watch has stopped")

    run(work)


def test_a_stream_stays_open_for_a_task_that_nothing_else_refers_to(run):
    seen = []

    async def follow(hf, start):
        async for change in hf.kv.watch("k", start=start):
            seen.append(change.value)

    async def work(hf):
        start = (await hf.kv.put("k", "a")).revision
        asyncio.ensure_future(follow(hf, start))
        await soon(lambda: seen == ["a"])
        await collect(hf)
        await hf.kv.put("k", "b")
        await soon(lambda: seen == ["a", "b"])

    run(work)


def test_another_thread_may_drop_the_last_reference(run, open_stream):
    async def work(hf):
        holder = [open_stream(hf)]
        await holder[0].started()
        thread = threading.Thread(target=holder.clear)
        thread.start()
        thread.join()
        assert open_streams(hf) == 1, "only the loop's thread changes the client"
        await soon(lambda: open_streams(hf) == 0)

    run(work)


@pytest.mark.filterwarnings("error::pytest.PytestUnraisableExceptionWarning")
def test_a_stream_may_outlive_its_event_loop(run, open_stream):
    async def work(hf):
        return [open_stream(hf)]

    holder = run(work)
    holder.clear()
    gc.collect()


def test_a_watch_that_has_raised_an_error_is_collected(run):
    async def work(hf):
        rejected = hf.kv.watch("k" * 100_000)
        with pytest.raises(HoldfastError):
            await rejected.__anext__()
        reference = weakref.ref(rejected)
        del rejected
        await collect(hf)
        assert reference() is None

    run(work)


def test_a_client_that_was_closed_during_a_watch_is_collected(holdfast_cluster, holdfast):
    async def follow(hf):
        async for _ in hf.kv.watch("k"):
            pass

    async def main():
        async with aio.connect(holdfast_cluster.endpoints) as hf:
            task = asyncio.ensure_future(follow(hf))
            await soon(lambda: open_streams(hf) == 1)
            reference = weakref.ref(hf.context)
        with pytest.raises(HoldfastError):
            await task
        return reference

    reference = asyncio.run(main())
    gc.collect()
    assert reference() is None
