"""Blocking code in the functions of the asyncio client."""

from __future__ import annotations

import asyncio
import contextvars
import threading

import pytest
from until import PATIENCE, soon

from holdfast_client import Stuck, aio
from holdfast_client._aio import tenancy, worker


def test_passes_arguments_context_results_and_errors():
    async def main():
        variable = contextvars.ContextVar("variable")
        variable.set(1)
        assert await aio.run_blocking(variable.get) == 1
        assert await aio.run_blocking(int, "ff", base=16) == 255
        with pytest.raises(ValueError, match="ff"):
            await aio.run_blocking(int, "ff")
        with pytest.raises(aio.HoldfastError, match="ordinary function"):
            await aio.run_blocking(asyncio.sleep, 0)

    asyncio.run(main())


def test_a_cancelled_task_keeps_its_lock_until_the_thread_has_finished(holdfast):
    started, finish = threading.Event(), threading.Event()

    async def hold(lock):
        async with lock:
            await aio.run_blocking(lambda: (started.set(), finish.wait(PATIENCE)))

    async def main():
        hf = aio.connect()
        task = asyncio.ensure_future(hold(hf.lock("x")))
        await soon(started.is_set)
        try:
            for _ in range(3):
                task.cancel()
                await hf.kv.put("round-trip", "")
                assert await hf.lock("x").locked()
        finally:
            finish.set()
        await asyncio.wait([task])
        assert task.cancelled()

    asyncio.run(main())


def test_a_hanging_thread_fails_the_worker_and_does_not_delay_the_exit(holdfast, monkeypatch):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", 0.05)
    monkeypatch.setattr(worker, "STUCK_TTLS", 0.001)
    holdfast.queue("hangs").configure(maxRunMs=1000)
    holdfast.queue("hangs").push(1)
    finish, threads = threading.Event(), []

    def hang():
        threads.append(threading.current_thread())
        finish.wait(PATIENCE)

    queue = aio.connect().queue("hangs")
    with pytest.raises(Stuck):
        asyncio.run(queue.work(lambda _item: aio.run_blocking(hang), until_empty=True))
    assert [one.is_alive() and one.daemon for one in threads] == [True]
    finish.set()
