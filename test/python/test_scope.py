"""A lost lock cancels its block, but never swallows a cancellation from another source.

Python 3.9 and 3.10 use their own code for this, which every version can run.
"""

from __future__ import annotations

import asyncio
from contextlib import contextmanager, suppress

import pytest

from holdfast_client import LockLost, aio
from holdfast_client._aio import cancellations, scope
from holdfast_client._aio.waiting import finish_within


@pytest.fixture(autouse=True, params=sorted({False, cancellations.TASKS_COUNT}))
def tasks_count(request, monkeypatch):
    for module in (cancellations, scope):
        monkeypatch.setattr(module, "TASKS_COUNT", request.param)


class Grant:
    """Stands in for a held lock."""

    calls_close = False

    def on_lost(self, callback):
        self.lose = lambda: callback(None)

    @contextmanager
    def block(self):
        guard = scope.Scope(self)
        try:
            yield
        except asyncio.CancelledError as error:
            if guard.leave(error):
                raise LockLost("lost") from error
            raise


async def forever():
    await asyncio.Event().wait()


async def clean_up_slowly():
    try:
        await forever()
    finally:
        await forever()


async def in_a_child():
    await asyncio.ensure_future(clean_up_slowly())


async def after_a_timeout():
    """Handles a cancellation as the libraries for timeouts do."""
    with suppress(asyncio.CancelledError):
        await forever()
    getattr(asyncio.current_task(), "uncancel", lambda: None)()
    await asyncio.gather(forever())


@pytest.mark.parametrize(
    ("work", "steps", "is_cancelled"),
    [
        (forever, "lose", False),
        (forever, "lose cancel", True),
        (forever, "cancel lose", True),
        (clean_up_slowly, "lose wait cancel", True),
        (clean_up_slowly, "cancel wait lose", True),
        (in_a_child, "lose wait cancel", True),
        (in_a_child, "cancel wait lose", True),
        (after_a_timeout, "cancel wait lose", False),
    ],
)
def test_a_cancellation_propagates_whenever_it_meets_a_loss(work, steps, is_cancelled):
    async def main():
        grant = Grant()

        async def hold():
            with grant.block():
                await work()

        task = asyncio.ensure_future(hold())
        for step in ["wait", *steps.split()]:
            if step == "wait":
                for _ in range(5):
                    await asyncio.sleep(0)
            else:
                (task.cancel if step == "cancel" else grant.lose)()
        with pytest.raises(asyncio.CancelledError if is_cancelled else LockLost):
            await task
        assert not isinstance(task.cancel, cancellations.Cancellations)

    asyncio.run(main())


def test_an_inner_block_does_not_consume_the_loss_of_an_outer_block():
    async def main():
        outer, inner = Grant(), Grant()
        with pytest.raises(LockLost), outer.block(), suppress(LockLost), inner.block():
            asyncio.get_running_loop().call_soon(lambda: (outer.lose(), inner.lose()))
            await forever()

    asyncio.run(main())


def test_a_leader_that_is_cancelled_during_its_cleanup_does_not_campaign_again(holdfast):
    async def main():
        terms = []

        async def lead(leadership):
            terms.append(leadership.token)
            if len(terms) > 1:
                return
            try:
                await hf.lock("e").break_(leadership.token, "a test", force=True)
                await forever()
            finally:
                asyncio.get_running_loop().call_soon(cancel)
                await forever()

        async with aio.connect() as hf:
            task = asyncio.ensure_future(hf.election("e").run_while_leading("me", lead))
            cancel = task.cancel  # A signal handler also binds the method in advance.
            await asyncio.wait([task])
            assert task.cancelled()

    asyncio.run(main())


def test_a_wait_on_a_live_map_is_cancelled_even_as_its_condition_comes_true(holdfast):
    async def main():
        async with aio.connect() as hf:
            live = await hf.kv.live("conf/")
            task = asyncio.ensure_future(live.until(lambda one: "a" in one and task.cancel(), 30))
            await hf.kv.put("conf/a", "1")
            await asyncio.wait([task])
            assert task.cancelled()

    asyncio.run(main())


def test_a_recipe_that_is_cancelled_as_it_succeeds_gives_its_result_back():
    given_back = []

    class Round:
        def give_back_unused(self):
            given_back.append(self)

    async def main():
        async def enter():
            task.cancel()
            return Round()

        task = asyncio.ensure_future(finish_within(enter(), 30))
        await asyncio.wait([task])
        assert task.cancelled()

    asyncio.run(main())
    assert len(given_back) == 1
