"""A release ends the caller's own grant, whichever threads share the lock or interrupt it."""

from __future__ import annotations

import asyncio
import gc
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
from until import until

from holdfast_client import HoldfastError, LockLost, WaitTimeout, aio


@pytest.fixture
def elsewhere():
    """Calls a function in one other thread, which is the same for the whole test."""
    with ThreadPoolExecutor(1) as pool:
        yield lambda function, *args: pool.submit(function, *args).result()


def test_a_late_release_does_not_end_the_grant_of_another_thread(holdfast, elsewhere):
    lock = holdfast.lock("x")
    first = lock.acquire()
    lock.break_(first.token, "stuck", force=True)
    second = elsewhere(lock.acquire)
    until(lambda: first.lost)
    holdfast.runner.soon(first.inner.abandon)  # The client does this after an outage.
    until(lambda: first.is_released)
    assert lock.held is first
    assert lock.release() is False
    with pytest.raises(RuntimeError, match="another thread"):
        lock.release()
    second.confirm()
    assert (lock.owned(), elsewhere(lock.owned)) == (False, True)
    assert elsewhere(lock.release) is True


def test_a_late_release_does_not_end_the_grant_of_another_task(holdfast):
    async def main():
        async with aio.connect() as hf:
            lock = hf.lock("x")
            first = await lock.acquire()
            waiting = asyncio.ensure_future(lock.acquire())
            await lock.break_(first.token, "stuck", force=True)
            second = await waiting
            assert await lock.release() is False
            await second.confirm()

    asyncio.run(main())


def test_a_release_after_a_failed_acquire_is_rejected(holdfast, elsewhere):
    lock = holdfast.lock("x")
    held = elsewhere(lock.acquire)
    with pytest.raises(WaitTimeout):
        lock.acquire(timeout=0.01)
    with pytest.raises(RuntimeError, match="another thread"):
        lock.release()
    held.confirm()


def test_any_thread_may_release_and_the_holder_can_tell(holdfast, elsewhere):
    lock = holdfast.lock("x")
    held = lock.acquire()
    assert held.is_held
    assert elsewhere(lock.release) is True
    assert (held.is_held, held.lost, lock.owned()) == (False, False, False)
    for ask in (held.check, held.confirm):
        with pytest.raises(LockLost, match="was released"):
            ask()


def test_blocks_that_end_in_another_thread_release_their_own_permits(holdfast, elsewhere):
    semaphore = holdfast.semaphore("pool", 3)

    def dependency():
        with semaphore as held:
            yield held

    blocks = [dependency() for _ in range(3)]
    permits = [next(block) for block in blocks]
    elsewhere(next, blocks[1], None)
    assert [permit.is_held for permit in permits] == [True, False, True]
    next(blocks[0], None)
    assert [permit.is_held for permit in permits] == [False, False, True]
    blocks[2].close()
    assert not semaphore.locked()


def test_an_exit_stack_may_close_in_another_thread(holdfast, elsewhere):
    stack = ExitStack()
    stack.enter_context(holdfast.lock("x"))
    elsewhere(stack.close)
    assert not holdfast.lock("x").locked()


def test_a_wrapper_may_keep_and_reuse_the_methods_of_a_block(holdfast):
    lock = holdfast.lock("x", wait=0)
    enter, leave = lock.__enter__, lock.__exit__
    for _ in range(2):
        held = enter()
        leave(None, None, None)
        assert held.is_released


def test_a_block_may_release_early(holdfast):
    lock = holdfast.lock("x")
    with lock as held:
        held.release()
        assert lock.held is None


def test_threads_that_share_a_semaphore_keep_their_permits(holdfast):
    semaphore = holdfast.semaphore("pool", 8)

    def cycles(_):
        for _ in range(15):
            held = semaphore.acquire()
            assert semaphore.held is held
            assert semaphore.release()
            assert held.is_released

    interval = sys.getswitchinterval()
    sys.setswitchinterval(1e-6)
    try:
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(cycles, range(8)))
    finally:
        sys.setswitchinterval(interval)
    assert not semaphore.locked()


def test_a_grant_that_arrives_just_after_a_cancellation_is_released(holdfast):
    async def main():
        async with aio.connect() as hf:
            requests = hf.context.engine.requests
            receive = requests.receive

            def cancel_first(messages):
                if any("token" in message.get("ok", {}) for message in messages):
                    acquiring.cancel()
                receive(messages)

            requests.receive = cancel_first
            acquiring = asyncio.ensure_future(hf.lock("x").acquire())
            await asyncio.wait([acquiring])
            assert acquiring.cancelled()
            await hf.lock("x").acquire(timeout=10)

    asyncio.run(main())


class Interrupt(BaseException):
    pass


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_an_interrupt_at_any_call_in_a_block_leaves_nothing_held(holdfast):
    """Signal handlers run when a function is entered, so this raises at each entry in turn."""

    def is_interrupted_at(step):
        calls = 0

        def trace(frame, _event, _argument):
            nonlocal calls
            if "holdfast_client" in frame.f_code.co_filename:
                calls += 1
                if calls == step:
                    raise Interrupt

        lock = holdfast.lock(f"step/{step}")
        gc.disable()
        sys.settrace(trace)
        try:
            with lock:
                pass
        except Interrupt:
            return True
        finally:
            sys.settrace(None)
            gc.enable()
        return False

    gc.collect()
    holdfast.ready()
    steps = 1
    while is_interrupted_at(steps):
        steps += 1
    assert steps > 10
    gc.collect()
    until(lambda: not list(holdfast.locks("step/")))


@pytest.mark.parametrize(
    "name", [42, uuid.uuid4(), b"x", ["a", 1]], ids=lambda one: type(one).__name__
)
def test_a_name_that_is_not_a_string_is_rejected(holdfast, name):
    with pytest.raises(HoldfastError, match="name must be a string"):
        holdfast.lock(name)


def test_a_thread_that_once_missed_the_lock_can_release_a_later_grant(holdfast):
    lock = holdfast.lock("x")
    with ThreadPoolExecutor(1) as pool:
        with holdfast.lock("x"):
            assert not pool.submit(lock.acquire, blocking=False).result()
        lock.acquire()
        assert pool.submit(lock.release).result()
    assert not lock.locked()
