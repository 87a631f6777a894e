"""A release whose response is late continues in the background, and its caller stops waiting."""

from __future__ import annotations

import asyncio
from contextlib import contextmanager

import pytest
from fake_platform import FakePlatform
from until import until
from work_forms import TTL, AsyncioWork

from holdfast_client import HoldfastError, aio
from holdfast_client._aio import held as held_module
from holdfast_client._core.timeouts import Timeouts
from holdfast_client._sync.pending import LoopTask
from holdfast_client._sync.runner import Runner


@contextmanager
def responses_delayed(held):
    """Holds back everything that the client of `held` receives until the block exits."""
    context = held._context
    requests, late = context.engine.requests, []
    requests.receive = late.extend

    def deliver():
        del requests.receive
        requests.receive(late)

    try:
        yield
    finally:
        context.loop.call_soon_threadsafe(deliver)


def test_a_release_that_timed_out_reports_its_outcome_to_the_next_call(holdfast):
    held = holdfast.lock("x").acquire()
    with responses_delayed(held.inner), pytest.raises(HoldfastError, match="in the background"):
        held.release(timeout=0.01)
    assert held.release() is True


def test_a_block_exits_although_its_release_has_no_response(holdfast, monkeypatch, caplog):
    monkeypatch.setattr(held_module, "RELEASE_WITHIN_MS", 10)
    held = holdfast.lock("x").acquire()
    with responses_delayed(held.inner):
        held.finish()
    assert "the release has no response yet" in caplog.text
    until(lambda: not holdfast.lock("x").locked())


def release_without_response(work):
    work.node.unanswered = {"lock.release"}
    work.start("block")
    work.finish()


def cancel_too_late(work, form, claim):
    """Cancels a claim that the node is about to grant. Returns the request."""
    work.node.unanswered = {claim, "cancel", "lock.release", "queue.nack"}
    work.start(form)
    assert work.cancel()
    return work.node.of(claim)[0]


def end_lease(work):
    work.node.tell({"event": "leaseEnded", "lease": "1", "reason": "expired"})
    work.time.settle()


def is_resent(work, op):
    before = len(work.node.of(op))
    assert before > 0
    work.node.disconnect()
    work.time.advance(5)
    return len(work.node.of(op)) > before


def assert_retried_until_the_lease_ends(work, op):
    work.time.advance(10 * TTL)
    assert is_resent(work, op)
    end_lease(work)
    assert not is_resent(work, op)


def test_a_release_is_retried_for_as_long_as_its_lease_is_renewed(work):
    release_without_response(work)
    assert_retried_until_the_lease_ends(work, "lock.release")


@pytest.mark.parametrize("work", [AsyncioWork], indirect=True)
@pytest.mark.parametrize(
    ("form", "claim", "op"),
    [("lock", "lock.acquire", "lock.release"), ("claimed item", "queue.claim", "queue.nack")],
)
def test_an_unwanted_grant_is_given_back_for_as_long_as_its_lease_is_renewed(work, form, claim, op):
    work.node.answer(cancel_too_late(work, form, claim))
    assert_retried_until_the_lease_ends(work, op)


def test_a_release_is_dropped_at_its_timeout_if_its_lease_has_ended_by_then(work):
    release_without_response(work)
    end_lease(work)
    work.time.advance(TTL + 1)
    assert not is_resent(work, "lock.release")


@pytest.mark.parametrize("work", [AsyncioWork], indirect=True)
def test_an_unwanted_grant_on_an_ended_lease_is_given_back_for_one_ttl(work):
    request = cancel_too_late(work, "lock", "lock.acquire")
    end_lease(work)
    work.node.answer(request)
    work.time.advance(TTL + 1)
    assert not is_resent(work, "lock.release")


def ack_without_response(work):
    """Lets an `ack` of the current item time out."""
    work.node.unanswered = {"queue.ack"}
    acked = work.call(lambda: work.held.ack(timeout=1))
    work.time.advance(2)
    assert isinstance(acked.exception(0), HoldfastError)
    work.node.sent()


def reject_ack(work, code="NO_SUCH_LEASE", at=-1):
    work.node.reject(work.node.of("queue.ack")[at], code)
    work.time.settle()


def nacks(work):
    return len(work.node.of("queue.nack"))


def test_the_caller_of_claim_can_correct_an_ack_that_was_rejected_after_its_timeout(work):
    work.start("claimed item")
    ack_without_response(work)
    reject_ack(work)
    work.node.unanswered = set()
    work.finish()
    assert (work.node.sent(), work.result) == ("queue.ack", None)


def test_an_ack_that_was_rejected_after_its_timeout_fails_the_attempt_when_the_handler_ends(work):
    work.start("item")
    ack_without_response(work)
    reject_ack(work)
    assert nacks(work) == 0
    work.finish()
    assert "queue.nack retry" in work.node.sent()


@pytest.mark.parametrize(("code", "count"), [("NO_SUCH_LEASE", 1), ("NOT_CLAIMED", 0)])
def test_an_ack_that_is_rejected_after_the_handler_has_ended_fails_the_attempt(work, code, count):
    work.start("item")
    ack_without_response(work)
    work.finish()
    reject_ack(work, code)
    assert nacks(work) == count


@pytest.mark.parametrize("is_rejected_first", [True, False])
def test_a_corrected_ack_replaces_an_ack_that_was_rejected_late(work, is_rejected_first):
    work.start("item")
    ack_without_response(work)
    if is_rejected_first:
        reject_ack(work)
    ack_without_response(work)
    if not is_rejected_first:
        reject_ack(work, at=0)
    work.finish()
    assert nacks(work) == 0


@pytest.mark.parametrize("is_corrected", [True, False])
def test_a_rejected_ack_that_the_handler_left_behind_fails_the_attempt_after_one_ttl(
    work, is_corrected
):
    work.start("item")
    work.node.unanswered = {"queue.ack"}
    work.call(lambda: work.held.ack(timeout=60))
    work.finish()
    reject_ack(work)
    work.time.advance(TTL - 1)
    assert nacks(work) == 0
    if is_corrected:
        work.call(work.held.ack)
    work.time.advance(2)
    assert nacks(work) == (0 if is_corrected else 1)


@pytest.mark.parametrize("work", [AsyncioWork], ids=["asyncio"], indirect=True)
@pytest.mark.parametrize("is_cancelled_first", [True, False])
def test_an_ack_that_is_cancelled_and_rejected_at_once_fails_the_attempt(work, is_cancelled_first):
    work.start("item")
    work.node.unanswered = {"queue.ack"}

    async def cancel_and_reject():
        task = asyncio.ensure_future(work.held.ack())
        await asyncio.sleep(0.1)
        rejection = {"code": "NO_SUCH_LEASE", "outcome": "not-applied"}
        response = {"id": work.node.of("queue.ack")[-1]["id"], "error": rejection}
        steps = [task.cancel, lambda: work.held._context.engine.requests.receive([response])]
        for step in steps if is_cancelled_first else reversed(steps):
            step()

    done = work.call(cancel_and_reject)
    work.time.advance(1)
    done.result(0)
    work.finish()
    assert nacks(work) == 1


@pytest.mark.parametrize("work", [AsyncioWork], ids=["asyncio"], indirect=True)
def test_an_ack_that_is_only_cancelled_does_not_fail_the_attempt(work, caplog):
    work.start("item")
    work.node.unanswered = {"queue.ack"}
    work.call(lambda: asyncio.wait_for(work.held.ack(), 0.1))
    work.time.advance(1)
    work.finish()
    work.time.advance(TTL + 1)
    assert (nacks(work), caplog.text) == (0, "")


@pytest.mark.parametrize("is_late", [True, False])
@pytest.mark.parametrize("is_own", [True, False])
@pytest.mark.parametrize("failure", [None, KeyError()])
def test_an_item_is_retried_if_a_step_in_also_is_not_claimed(work, is_late, is_own, failure):
    work.start("item")
    work.node.unanswered = {"kv.txn"}
    other = {"name": "q", "token": work.held.token + (0 if is_own else 1)}
    work.call(lambda: work.held.ack(also=[{"ack": other}], timeout=1))
    work.time.advance(2 if is_late else 0)
    error = {"code": "NOT_CLAIMED", "outcome": "not-applied", "details": other}
    work.node.tell({"id": work.node.of("kv.txn")[-1]["id"], "error": error})
    work.time.settle()
    work.finish(failure)
    assert (nacks(work), work.node.of("queue.ack")) == (1, [])


def test_a_tick_is_released_if_its_outcome_is_not_recorded(work):
    work.node.unanswered = {"slot.finish"}
    work.start("tick")
    work.finish()
    work.time.advance(31)
    assert work.node.sent() == "slot.finish done, lock.release"


def test_cancelling_one_release_does_not_affect_another(holdfast):
    async def main():
        async with aio.connect() as hf:
            held = await hf.lock("x").acquire()
            with responses_delayed(held):
                first, second = (asyncio.ensure_future(held.release()) for _ in range(2))
                await asyncio.sleep(0)
                first.cancel()
            assert await second is True
            assert first.cancelled()

    asyncio.run(main())


@pytest.mark.parametrize("is_own", [True, False])
def test_a_run_is_not_lost_through_its_own_finish(holdfast, is_own):
    async def main():
        async with aio.connect() as hf:
            run = await hf.schedule(f"finishing-{is_own}").claim(1000)
            if not is_own:
                await hf.call("lock.release", {"key": run.key})
            with responses_delayed(run):
                finishing = asyncio.ensure_future(run.done())
                await asyncio.sleep(0)
                event = {"event": "lost", "lease": run._lease.id, "key": run.key}
                hf.context.engine.keepalive.on_event({**event, "reason": "released"})
            await asyncio.gather(finishing, return_exceptions=True)
            assert (run.outcome, run.lost) == (("done", False) if is_own else (None, True))

    asyncio.run(main())


def test_work_that_is_abandoned_before_its_task_starts_still_ends():
    runner = Runner()
    task = LoopTask(runner.loop, asyncio.sleep(3600))
    runner.soon(lambda: (task.begin(), task.abandon()))
    assert task.wakeup.wait(30)
    runner.stop()


def test_timeouts_that_share_a_timer_expire_at_their_own_times():
    platform, fired = FakePlatform(), []
    timeouts = Timeouts(platform)
    late, discarded, early = (lambda: fired.append(platform.now() - 1000) for _ in range(3))
    timeouts.add(late, 300)
    timeouts.add(discarded, 50)
    timeouts.add(early, 100)
    assert timeouts.discard(discarded)
    platform.pass_time(1000)
    assert fired == [100, 300]
    assert not timeouts.discard(late)


@pytest.mark.parametrize("is_corrected", [True, False])
def test_a_task_has_one_ttl_to_correct_a_step_that_is_not_claimed(work, is_corrected, caplog):
    work.start("item")
    work.node.unanswered = {"kv.txn", "queue.ack"}
    work.call(lambda: work.held.ack({"a": "1"}, timeout=60))
    work.finish()
    work.node.reject(work.node.of("kv.txn")[-1], "NOT_CLAIMED")
    work.time.advance(TTL - 1)
    assert nacks(work) == 0
    if is_corrected:
        work.call(work.held.ack)
    work.time.advance(2)
    assert (nacks(work), caplog.text) == (0 if is_corrected else 1, "")
