"""What differs with asyncio: tasks are cancelled when their lock is lost."""

from __future__ import annotations

import asyncio

import pytest
from until import soon

from holdfast_client import HoldfastError, LockLost, WaitTimeout, aio


@pytest.fixture
def run(holdfast_cluster, holdfast):
    def run(work):
        async def main():
            async with aio.connect(holdfast_cluster.endpoints) as hf:
                return await work(hf)

        return asyncio.run(main(), debug=True)

    return run


def test_the_task_is_cancelled_when_its_lock_is_lost(run):
    async def work(hf):
        with pytest.raises(LockLost) as lost:
            async with hf.lock("x") as held:
                await hf.lock("x").break_(held.token, "stuck", force=True)
                await asyncio.sleep(60)
        assert lost.value.reason == "broken"
        await asyncio.sleep(0)  # nothing of the cancellation is left

    run(work)


def test_a_cancelled_wait_leaves_the_queue(run):
    async def work(hf):
        async with hf.lock("x"):
            waiting = asyncio.ensure_future(hf.lock("x").acquire())
            while (await hf.lock("x").inspect())["waiterCount"] == 0:
                await asyncio.sleep(0.01)
            waiting.cancel()
            with pytest.raises(asyncio.CancelledError):
                await waiting
            while (await hf.lock("x").inspect())["waiterCount"] > 0:
                await asyncio.sleep(0.01)
        async with hf.lock("x", wait=10):
            pass

    run(work)


def test_hundreds_of_tasks_share_a_client(run):
    async def work(hf):
        holding, most = 0, 0
        full = asyncio.Event()

        async def one(i):
            nonlocal holding, most
            if i < 30:
                async with hf.semaphore("pool", 3):
                    holding += 1
                    most = max(most, holding)
                    if holding == 3:
                        full.set()
                    # The first three grants may arrive in separate frames.
                    await asyncio.wait_for(full.wait(), 60)
                    await asyncio.sleep(0)
                    holding -= 1
            return (await hf.kv.put(f"k/{i}", "1")).revision

        revisions = await asyncio.gather(*(one(i) for i in range(500)))
        assert len(set(revisions)) == 500
        assert most == 3

    run(work)


def test_a_worker_and_its_cancelled_handlers(run):
    async def work(hf):
        queue, stop, attempts = hf.queue("q"), asyncio.Event(), []
        await queue.configure(retryMs=10)
        await queue.push("x")

        async def handle(item):
            attempts.append(item.attempt)
            if len(attempts) == 1:
                await hf.call("queue.purge", {"name": "q", "ids": [item.id]})
                await asyncio.sleep(60)
            stop.set()

        working = asyncio.ensure_future(queue.work(handle, stop=stop))
        await soon(lambda: attempts)
        await queue.push("y")
        await working
        assert attempts == [1, 1]

    run(work)


def test_a_worker_that_is_cancelled_while_it_drains_gives_its_items_back(run):
    async def work(hf):
        queue, stop = hf.queue("q"), asyncio.Event()
        await queue.push("x")

        async def handle(_item):
            stop.set()
            await queue.inspect()  # The worker starts to drain during this request.
            working.cancel()
            await asyncio.sleep(60)

        working = asyncio.ensure_future(queue.work(handle, stop=stop))
        with pytest.raises(asyncio.CancelledError):
            await working
        assert [item.attempt for item in await queue.claim(wait=5)] == [1]

    run(work)


def test_a_decorated_coroutine_is_called_at_each_interval(run):
    async def work(hf):
        slots = []

        @hf.job("often", every=1)
        async def often(run):
            slots.append(run.slot)

        await hf.start_jobs()
        await soon(lambda: len(slots) == 2)
        assert slots[0] < slots[1]

    run(work)


def test_observers_see_each_leader(run):
    async def work(hf):
        async with hf.election("boss").observe() as leaders:
            await leaders.started()
            leadership = await hf.election("boss").campaign("a")
            await leadership.proclaim("b")
            await leadership.release()
            seen = []
            async for leader in leaders:
                seen.append(leader and leader.value)
                if leader is None and len(seen) > 1:
                    break
        assert [one for one in seen if one] in (["a", "b"], ["b"])

    run(work)


def test_a_timeout_around_a_lock_is_not_its_loss(run):
    async def work(hf):
        async with hf.lock("x"):
            with pytest.raises(WaitTimeout):
                await hf.lock("x").acquire(timeout=0.05)
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(hold(hf), 0.5)

    async def hold(hf):
        async with hf.lock("x"):
            await asyncio.sleep(60)

    run(work)


def test_a_worker_ends_when_its_queue_is_empty(run):
    async def work(hf):
        queue, done = hf.queue("orders"), []
        await queue.push_all(range(60), group=lambda value: str(value % 3))

        async def handle(item):
            done.append(item.value)

        # Items that end while the next ones are claimed make others of their groups claimable.
        await asyncio.wait_for(queue.work(handle, concurrency=8, until_empty=True), 30)
        assert sorted(done) == list(range(60))

    run(work)


def test_an_instance_is_registered_again_also_after_its_watch_has_ended(run):
    async def work(hf):
        async with await hf.registry("api").register({"url": "a"}, id="web1"):
            while not hf.context.engine.streams:
                await asyncio.sleep(0.01)
            gone = HoldfastError("compacted", code="HISTORY_GONE")
            hf.context.engine.streams.end_all(gone)
            await asyncio.sleep(2)
            await hf.kv.delete("api/web1")
            while await hf.kv.get("api/web1") is None:
                await asyncio.sleep(0.01)

    run(lambda hf: asyncio.wait_for(work(hf), 20))


def test_members_include_values_with_nan_and_infinity(run):
    async def work(hf):
        await hf.kv.put("loads/a", '{"load": NaN, "limit": Infinity}')
        members = await hf.registry("loads").members()
        assert [(one.id, one.value["limit"]) for one in members.list] == [("a", float("inf"))]

    run(work)


def test_who_waits_for_a_lost_cluster_learns_that_the_client_was_closed():
    async def main():
        refused = asyncio.Event()

        def refuse(_reader, writer):
            writer.close()
            refused.set()

        server = await asyncio.start_server(refuse, "127.0.0.1", 0)
        hf = aio.connect(f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}")
        waiting = asyncio.ensure_future(hf.lock("x").acquire())
        await refused.wait()
        await hf.close()
        server.close()
        with pytest.raises(HoldfastError, match="closed"):
            await waiting

    asyncio.run(main())
