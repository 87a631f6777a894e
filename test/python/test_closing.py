"""What `close` and a worker do with functions in threads, and with the caller of `close`."""

from __future__ import annotations

import asyncio
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from granting_node import ENDPOINT, GrantingNode
from until import PATIENCE, until

from holdfast_client import HoldfastError, LockLost, aio, connect

#: A test that waited for the margin of this TTL would time out.
LONG_TTL = 3600


@pytest.mark.parametrize("form", ["leader", "block"])
def test_close_keeps_the_lock_until_a_thread_has_stopped(holdfast, holdfast_cluster, form):
    hf, started = connect(holdfast_cluster.endpoints, ttl=LONG_TTL), threading.Event()

    def work(held):
        started.set()
        until(lambda: held.lost)
        hf.kv.put(f"flushed-{form}", "yes", held_by=held)

    def run():
        if form == "leader":
            assert hf.election(form).run_while_leading("me", work) is None
        else:
            with pytest.raises(LockLost), hf.lock(form) as held:
                work(held)

    with ThreadPoolExecutor() as pool:
        running = pool.submit(run)
        assert started.wait(PATIENCE)
        hf.close()
        running.result()
    assert holdfast.kv.get(f"flushed-{form}") is not None


def test_close_in_a_signal_handler_keeps_the_interrupted_leadership(holdfast, holdfast_cluster):
    hf, leaders = connect(holdfast_cluster.endpoints, ttl=LONG_TTL), []
    election = holdfast.election("signalled")

    def work(leadership):
        signal.raise_signal(signal.SIGTERM)
        until(lambda: leadership.lost)
        leaders.append(election.leader())

    previous = signal.signal(signal.SIGTERM, lambda *_: hf.close())
    try:
        assert hf.election("signalled").run_while_leading("me", work) is None
    finally:
        signal.signal(signal.SIGTERM, previous)
    assert leaders[0] is not None
    hf.close()
    assert election.leader() is None


@pytest.mark.parametrize("closes", ["client", "session"])
def test_the_caller_of_close_keeps_its_lock_until_it_returns(holdfast, holdfast_cluster, closes):
    with connect(holdfast_cluster.endpoints, ttl=LONG_TTL) as hf:
        owner = hf if closes == "client" else hf.session()
        owner.lock("other").acquire()
        with pytest.raises(LockLost), owner.lock("own") as held:
            owner.close()
            assert held.lost
            assert holdfast.lock("own").locked()
        until(lambda: not holdfast.lock("other").locked())


@pytest.mark.parametrize("kind", ["threads", "asyncio"])
def test_a_handler_that_closes_is_not_acknowledged(holdfast, holdfast_cluster, kind):
    """Closing also stops the handler's own locks and waits, so it may have returned early."""
    name = f"closes-{kind}"
    queue = holdfast.queue(name)
    queue.configure(maxAttempts=1)
    queue.push(1)

    async def main():
        async def handle(_item):
            await client.close()

        client = aio.connect(holdfast_cluster.endpoints)
        await client.queue(name).work(handle, ttl=LONG_TTL)

    if kind == "asyncio":
        asyncio.run(main())
    else:
        hf = connect(holdfast_cluster.endpoints)
        hf.queue(name).work(lambda _item: hf.close(), ttl=LONG_TTL)
    assert [item["state"] for item in queue.items()] == ["ready"]


def test_a_loop_shutdown_during_the_drain_lets_a_handler_clean_up(holdfast, caplog):
    holdfast.queue("drains").push(1)

    async def main():
        hf, started = aio.connect(), asyncio.Event()

        async def handle(item):
            started.set()
            try:
                await asyncio.Event().wait()
            finally:
                await hf.ready()
                await hf.kv.put("cleaned", "yes", held_by=item)

        worker = asyncio.ensure_future(hf.queue("drains").work(handle))
        await started.wait()
        worker.cancel()
        await hf.ready()

    asyncio.run(main())
    assert holdfast.kv.get("cleaned") is not None
    assert "stuck" not in caplog.text
    assert [item.attempt for item in holdfast.queue("drains").claim(wait=PATIENCE)] == [1]


def test_close_does_not_cancel_its_caller(holdfast, holdfast_cluster):
    async def main():
        hf = aio.connect(holdfast_cluster.endpoints, ttl=LONG_TTL)
        with pytest.raises(LockLost):
            async with hf.lock("closes"):
                await hf.close()
                returned.append(True)

    returned = []
    asyncio.run(main())
    assert returned
    until(lambda: not holdfast.lock("closes").locked())


@pytest.mark.parametrize("look", ["lost", "loss", "remaining", "check", "on_lost", "extend", None])
def test_only_a_thread_that_has_looked_is_interrupted(holdfast, look):
    queue, stop = holdfast.queue(f"looks-{look}"), threading.Event()
    queue.push(1)

    def handle(item):
        if look == "on_lost":
            item.on_lost(lambda _loss: None)
        elif look == "check":
            item.check()
        elif look == "extend":
            with pytest.raises(HoldfastError):
                item.extend(timeout=-1)
        elif look is not None:
            getattr(item, look)
        stop.set()
        holdfast.runner.soon(lambda: item.inner.stop(LockLost("stop the work", reason="revoked")))
        until(lambda: item.inner.is_stopped)

    queue.work(handle, stop=stop)
    assert len(list(queue.items())) == (0 if look is None else 1)


def test_a_loop_shutdown_finishes_a_close_in_the_background(holdfast):
    async def main(name, turns):
        hf = aio.connect(ttl=LONG_TTL)
        context = hf.context
        await hf.lock(name).acquire()
        with pytest.raises(LockLost):
            async with hf.lock("own"):
                await hf.close()
        while not context.is_closed or (turns := turns - 1) >= 0:
            await asyncio.sleep(0)

    for turns in range(4):
        asyncio.run(main(f"other-{turns}", turns))
    until(lambda: not list(holdfast.locks("other-")))


def test_close_waits_for_the_revocation_of_a_session_that_is_already_closing(monkeypatch, caplog):
    node = GrantingNode(monkeypatch)
    node.unanswered.add("lease.revoke")

    async def main():
        hf = aio.connect(ENDPOINT, ttl=LONG_TTL)
        session = hf.session()
        await session.lock("a").acquire()
        first = asyncio.ensure_future(session.close())
        while not node.of("lease.revoke"):
            await asyncio.sleep(0)
        second = asyncio.ensure_future(hf.close())
        for _ in range(100):
            await asyncio.sleep(0)
        assert not second.done()
        node.answer(node.of("lease.revoke")[0])
        await asyncio.gather(first, second)

    asyncio.run(main())
    assert "was not confirmed" not in caplog.text
