"""What `close` and a worker do with functions in threads, and with the caller of `close`."""

from __future__ import annotations

import asyncio
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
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


def test_a_handler_in_a_thread_closes_its_client(holdfast, holdfast_cluster):
    hf, queue = connect(holdfast_cluster.endpoints), holdfast.queue("closes")
    queue.configure(maxAttempts=1)
    queue.push(1)
    hf.queue("closes").work(lambda _item: hf.close(), ttl=LONG_TTL)
    assert [item.attempt for item in queue.claim(wait=PATIENCE)] == [1]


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
        until(lambda: item.inner.is_stopped)

    queue.work(handle, stop=stop, drain=0)
    assert len(list(queue.items())) == (0 if look is None else 1)
