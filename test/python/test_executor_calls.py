"""Threads of `asyncio.to_thread`, `run_in_executor` and AnyIO, which outlive a cancelled task."""

from __future__ import annotations

import asyncio
import socket
import threading

import anyio
import pytest
import uvloop
from fastapi import Depends, FastAPI
from fastapi.concurrency import iterate_in_threadpool, run_in_threadpool
from until import PATIENCE, soon

from holdfast_client import LockLost, Stuck, aio
from holdfast_client._aio import tenancy, worker


class Blocking:
    def __init__(self):
        self.calls = 0
        self.finish = threading.Event()

    def __call__(self, *_args):
        self.calls += 1
        self.finish.wait(PATIENCE)

    async def started_by(self, work):
        task = asyncio.ensure_future(work)
        await soon(lambda: self.calls)
        return task


@pytest.fixture(params=[asyncio.run, uvloop.run], ids=["asyncio", "uvloop"])
def run(request, holdfast):
    async def guarded(main):
        blocking = Blocking()
        try:
            await main(aio.connect(), blocking)
        finally:
            blocking.finish.set()

    return lambda main: request.param(guarded(main))


async def in_executor(function):
    await asyncio.sleep(0)
    await asyncio.get_running_loop().run_in_executor(None, function)


def gathered(function):
    return asyncio.gather(asyncio.sleep(PATIENCE), in_executor(function))


def gathered_in_threadpool(function):
    return asyncio.gather(asyncio.sleep(PATIENCE), run_in_threadpool(function))


def gathered_in_task_group(function):
    async def in_group():
        async with anyio.create_task_group() as group:
            group.start_soon(run_in_threadpool, function)

    return asyncio.gather(asyncio.sleep(PATIENCE), in_group())


async def in_generator(function):
    async for _ in iterate_in_threadpool(iter(function, None)):
        pass


def abandoned_in_anyio(function):
    return anyio.to_thread.run_sync(function, abandon_on_cancel=True)


def limited(call):
    return lambda function: asyncio.wait_for(call(function), PATIENCE)


async def hold(hf, work):
    async with hf.lock("x"):
        await work()


async def cancel(task):
    task.cancel()
    await asyncio.wait([task])
    assert task.cancelled()


async def expect_lock_until_thread_has_finished(hf, blocking, task):
    """Since AnyIO 4.17, a cancelled task waits for its thread, so this cannot await the task."""
    task.cancel()
    assert await is_locked(hf)
    assert await is_locked(hf)  # The first round trip has let the cancellation reach the block.
    blocking.finish.set()
    await asyncio.wait([task])
    assert task.cancelled()
    await hf.lock("x").acquire(timeout=PATIENCE)


async def is_locked(hf):
    await hf.kv.put("after-any-release", "")
    return await hf.lock("x").locked()


@pytest.mark.parametrize(
    "call",
    [
        asyncio.to_thread,
        in_executor,
        gathered,
        limited(asyncio.to_thread),
        gathered_in_threadpool,
        gathered_in_task_group,
        abandoned_in_anyio,
    ],
)
def test_a_cancelled_block_keeps_its_lock_until_the_thread_has_finished(run, call):
    async def main(hf, blocking):
        await cancel(await blocking.started_by(hold(hf, lambda: call(blocking))))
        assert await is_locked(hf)
        blocking.finish.set()
        await hf.lock("x").acquire(timeout=PATIENCE)

    run(main)


@pytest.mark.parametrize("call", [run_in_threadpool, limited(run_in_threadpool)])
def test_a_cancelled_block_keeps_its_lock_for_the_thread_of_anyio(run, call):
    async def main(hf, blocking):
        task = await blocking.started_by(hold(hf, lambda: call(blocking)))
        await expect_lock_until_thread_has_finished(hf, blocking, task)

    run(main)


@pytest.mark.parametrize("is_immediate", [False, True])
def test_a_block_that_is_cancelled_as_its_thread_starts_keeps_its_lock(run, is_immediate):
    async def main(hf, blocking):
        def work():
            loop, started = asyncio.get_running_loop(), threading.Event()
            call = loop.run_in_executor(None, lambda: (started.set(), blocking()))
            started.wait(PATIENCE)
            if is_immediate:
                task.cancel()
            else:
                loop.call_soon(task.cancel)
            return call

        task = asyncio.ensure_future(hold(hf, work))
        await asyncio.wait([task])
        assert await is_locked(hf)

    run(main)


def test_a_fastapi_dependency_keeps_its_lock_for_a_cancelled_synchronous_endpoint(run):
    async def main(hf, blocking):
        async def locked():
            async with hf.lock("x"):
                yield

        app = FastAPI()

        @app.get("/", dependencies=[Depends(locked)])
        def endpoint():
            blocking()

        request = {"type": "http", "method": "GET", "path": "/", "query_string": b"", "headers": []}
        task = await blocking.started_by(app(request, None, None))
        await expect_lock_until_thread_has_finished(hf, blocking, task)

    run(main)


@pytest.mark.parametrize("call", [asyncio.to_thread, run_in_threadpool, in_generator])
def test_the_thread_of_another_task_and_a_name_lookup_keep_no_lock(run, monkeypatch, call):
    async def main(hf, blocking):
        async def work():
            others.append(asyncio.ensure_future(call(blocking)))
            monkeypatch.setattr(socket, "getaddrinfo", blocking)
            await in_executor(socket.getaddrinfo)

        others = [asyncio.ensure_future(call(blocking))]
        task = asyncio.ensure_future(hold(hf, work))
        await soon(lambda: blocking.calls == 3)
        others[0].cancel()
        await cancel(task)
        monkeypatch.undo()
        assert not await is_locked(hf)

    run(main)


def test_closing_waits_for_the_thread_but_the_block_fails_at_once(run, monkeypatch):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", PATIENCE)

    async def main(hf, blocking):
        task = await blocking.started_by(hold(hf, lambda: limited(in_executor)(blocking)))
        closing = asyncio.ensure_future(hf.close())
        with pytest.raises(LockLost):
            await task
        assert await is_locked(aio.connect())
        blocking.finish.set()
        await closing

    run(main)


def test_a_deposed_leader_campaigns_only_after_its_thread(run, monkeypatch, caplog):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", 0.05)

    async def main(hf, blocking):
        tokens = []

        async def lead(leadership):
            tokens.append(leadership.token)
            await asyncio.to_thread(blocking)

        task = await blocking.started_by(hf.election("x").run_while_leading("", lead))
        await aio.connect().lock("x").break_(tokens[0], "test", force=True)
        await soon(lambda: "is stuck" in caplog.text or len(tokens) > 1)
        assert not await is_locked(hf)
        blocking.finish.set()
        await task
        assert len(tokens) == 2

    run(main)


@pytest.mark.parametrize("call", [limited(in_executor), run_in_threadpool])
def test_a_hanging_thread_keeps_its_slot_and_fails_the_worker(run, monkeypatch, caplog, call):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", 0.05)
    monkeypatch.setattr(worker, "STUCK_TTLS", 0.001)

    async def main(hf, blocking):
        queue = hf.queue("hangs")
        await queue.configure(maxRunMs=1000)
        await queue.push(1)
        with pytest.raises(Stuck):
            await queue.work(lambda _item: call(blocking), until_empty=True)
        assert blocking.calls == 1
        assert "restart the process" in caplog.text

    run(main)
