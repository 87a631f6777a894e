"""Applies each event to every form of work, in both APIs. See test/endings/table.ts.

A row lists the requests that follow the return of the function, and the result of the form.
"""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from granting_node import CLAIMS, LAST_REQUESTS
from work_forms import (
    CONTINUES,
    FORMS,
    HANDLES,
    MARGIN,
    NOT_OFFERED,
    TTL,
    AsyncioWork,
    ThreadedWork,
    each_form,
    result_of,
)

from holdfast_client import HoldfastError, LockLost, Stuck, Unavailable
from holdfast_client._aio import platform

MOMENT = 0.05
TRUSTED_FOR = 0.99 * TTL - MARGIN
LIMIT = 10
#: When the holder of a grant with the time limit must stop.
TOLD_AT = 0.99 * LIMIT - LIMIT / 5
DRAIN = 4
#: The cluster enforces no time limit for a run or a tick.
WITHOUT_LIMIT = "claimed run, run, tick"

all_forms = pytest.mark.parametrize("form", FORMS)
only_threads = pytest.mark.parametrize("work", [ThreadedWork], ids=["threads"], indirect=True)
only_asyncio = pytest.mark.parametrize("work", [AsyncioWork], ids=["asyncio"], indirect=True)


def outcome(work):
    return work.node.sent(), work.result


def assert_held(work):
    work.held.check()
    assert (work.held.lost, work.told, work.cancellations) == (False, [], 0)
    assert work.held.remaining > 0


def assert_told(work, reason):
    # This comes first, because a check of the hold could itself make the client act.
    is_cancelled = not work.is_threaded and not work.is_one_of(HANDLES)
    assert (work.told, work.cancellations) == ([reason], int(is_cancelled))
    assert work.held.lost
    with pytest.raises(LockLost) as order:
        work.held.check()
    assert order.value.reason == reason


def assert_only_leaving(work):
    """The client must neither claim nor give up anything in the margin that has just begun."""
    work.time.advance(MARGIN - 3 * MOMENT)
    assert work.node.sent() == ("partition.leave" if work.form == "partition" else "")


def answer_last_request(work):
    work.node.answer([one for one in work.node.requests if one["op"] in LAST_REQUESTS][-1])
    work.time.advance(MOMENT)


@each_form(
    {
        "lock": ("lock.release", True),
        "leadership": ("election.resign", True),
        "claimed item": ("queue.ack", None),
        "claimed run, tick": ("slot.finish done", None),
        "block": ("lock.release", None),
        "leader": ("election.resign", None),
        "partition": ("", CONTINUES),
        "item": ("queue.ack, queue.claim", CONTINUES),
        "run": ("slot.finish done", CONTINUES),
    }
)
def test_work_that_returns(work, form, expected):
    work.start(form)
    work.time.advance(TTL)
    assert_held(work)
    assert outcome(work) == ("", CONTINUES)
    work.finish()
    assert outcome(work) == expected
    assert (work.held.lost, work.told) == (False, [])
    assert (work.held.remaining > 0) == (form == "partition")
    work.time.advance(1 + MOMENT)
    assert len(work.calls) == (2 if form == "partition" else 1)


@each_form(
    {
        HANDLES: NOT_OFFERED,
        "block": ("lock.release", KeyError),
        "leader": ("election.resign", KeyError),
        "partition": ("", CONTINUES),
        "item": ("queue.nack", CONTINUES),
        "run": ("job.attach, slot.finish failed", CONTINUES),
        "tick": ("slot.finish failed", KeyError),
    }
)
def test_work_that_fails(work, form, expected):
    # Without responses, the test sees the moment at which another client can take over.
    work.node.unanswered = LAST_REQUESTS
    work.start(form)
    work.finish(KeyError())
    assert outcome(work) == (expected[0], CONTINUES)
    assert (work.held.lost, work.told) == (True, [])
    assert len(work.errors) == work.is_one_of("partition, item, run")
    if form == "partition":
        work.time.advance(1 + MOMENT)
        assert [call.lost for call in work.calls] == [True, False]
    else:
        answer_last_request(work)
    assert work.result == expected[1]


def break_grant(work):
    if work.is_one_of("claimed item, item"):
        work.node.tell_holder(event="itemLost", name="q", token=7, reason="deleted")
    else:
        work.node.tell_holder(event="lost", key="k", reason="broken")
    work.time.settle()
    return "broken"


def break_grant_while_disconnected(work):
    work.node.is_broken = True
    work.node.disconnect()
    while work.node.connections == 1:
        work.time.advance(MOMENT)
    work.node.sent()  # A job's worker resends its waiting claim.
    return "expired" if work.is_one_of("claimed item, item") else "broken"


#: A program with a handle decides for itself, and the cluster rejects a result that comes too late.
AFTER_A_LOSS = {
    "lock": ("lock.release", False),
    "leadership": ("election.resign", False),
    "claimed item": ("queue.ack", None),
    "claimed run": ("slot.finish done", None),
    "block": ("lock.release", LockLost),
    "tick": ("lock.release", LockLost),
    "leader": ("election.resign, election.campaign", CONTINUES),
    "partition": ("lock.release, lock.acquire", CONTINUES),
    "item": ("queue.nack return, queue.claim", CONTINUES),
    "run": ("lock.release, job.claim", CONTINUES),
}


@pytest.mark.parametrize("lose", [break_grant, break_grant_while_disconnected])
@each_form(AFTER_A_LOSS)
def test_work_that_loses_its_grant(work, form, expected, lose):
    work.start(form)
    assert_told(work, lose(work))
    work.time.advance(MARGIN - 2 * MOMENT)
    assert (work.held.remaining, *outcome(work)) == (0, "", CONTINUES)
    work.finish()
    assert outcome(work) == expected


@each_form(
    {
        **{form: AFTER_A_LOSS[form] for form in ("leader", "partition", "item", "run")},
        HANDLES: NOT_OFFERED,
        "block, tick": ("lock.release", KeyError),
    }
)
def test_a_failure_after_a_loss_is_not_recorded(work, form, expected):
    work.start(form)
    break_grant(work)
    work.finish(KeyError())
    if form == "leader":
        work.time.advance(1 + MOMENT)
    assert outcome(work) == expected


@pytest.mark.parametrize("form", ["lock", "leadership", "block", "leader"])
def test_a_release_reveals_a_loss_that_the_client_has_missed(work, form):
    work.start(form)
    work.node.is_broken = True
    work.finish()
    assert outcome(work) == AFTER_A_LOSS[form]


def end_lease(work):
    work.node.tell_holder(event="leaseEnded", reason="expired")
    work.time.settle()


def end_lease_silently(work):
    work.node.ended_leases = {work.node.granted["params"]["lease"]}
    work.time.advance(TTL / 3 + MOMENT)


def restore_cluster(work):
    work.node.restore()
    while work.node.connections == 1:
        work.time.advance(MOMENT)
    if work.form == "run":
        assert work.node.sent() == "job.claim"  # The waiting claim is resent, and rejected.


@pytest.mark.parametrize("lose", [end_lease, end_lease_silently, restore_cluster])
@each_form(
    {
        "lock, leadership": ("", False),
        "claimed item": ("queue.ack", None),
        "claimed run": ("slot.finish done", None),
        "block, tick": ("", LockLost),
        "leader": ("election.campaign", CONTINUES),
        "partition": ("lock.acquire", CONTINUES),
        "item": ("queue.nack return, queue.claim", CONTINUES),
        "run": ("job.claim", CONTINUES),
    }
)
def test_work_that_loses_its_lease(work, form, expected, lose):
    work.start(form)
    lose(work)
    assert_told(work, "expired")
    assert_only_leaving(work)
    work.finish()
    work.time.advance(1 + MOMENT)
    assert outcome(work) == expected


def test_the_welcome_of_a_restored_cluster_ends_a_lease_without_a_keepalive(work):
    work.node.unanswered = {"lease.keepalive"}
    work.start("lock")
    restore_cluster(work)
    assert_told(work, "expired")


@all_forms
def test_a_restored_cluster_that_reports_no_loss_does_not_extend_a_hold(work, form):
    work.node.unanswered = {"lease.keepalive"}
    work.start(form)
    work.time.advance(TTL / 2)
    connections, work.node.cluster = work.node.connections, "restored"
    work.node.disconnect()
    work.time.advance(TRUSTED_FOR - TTL / 2 - MOMENT)
    assert work.node.connections > connections
    assert_held(work)
    work.time.advance(2 * MOMENT)
    assert_told(work, "unproven")


@all_forms
def test_work_whose_keepalives_are_not_answered(work, form):
    work.node.unanswered = {"lease.keepalive"}
    work.start(form)
    work.time.advance(TRUSTED_FOR - MOMENT)
    assert_held(work)
    work.time.advance(2 * MOMENT)
    assert_told(work, "unproven")
    work.time.advance(MARGIN - 2 * MOMENT)
    assert not [one for one in work.node.requests if one["op"] in (*LAST_REQUESTS, "lease.revoke")]
    work.time.advance(2 * MOMENT)
    assert len(work.node.of("lease.revoke")) == 1


@pytest.mark.parametrize(
    ("form", "finished", "given_back"),
    [
        ("item", "queue.ack", "queue.nack return"),
        ("run", "slot.finish done", "lock.release"),
    ],
)
def test_only_a_thread_that_never_looked_has_finished_after_a_loss(
    work, form, finished, given_back
):
    work.start(form, looks=False)
    break_grant(work)
    work.finish()
    sent = work.node.sent().split(", ")
    assert (finished in sent, given_back in sent) == (work.is_threaded, not work.is_threaded)


def test_a_stuck_partition_fails_its_worker(work):
    work.start("partition")
    break_grant(work)
    work.time.advance(MARGIN + 2 * TTL - MOMENT)
    assert outcome(work) == ("", CONTINUES)
    work.time.advance(2 * MOMENT)
    assert work.result == Stuck


@each_form(
    {
        **{form: AFTER_A_LOSS[form] for form in ("lock", "leadership", "claimed item")},
        **{form: AFTER_A_LOSS[form] for form in ("block", "leader", "partition")},
        "item": ("queue.nack retry, queue.claim", CONTINUES),
        WITHOUT_LIMIT: NOT_OFFERED,
    }
)
def test_work_that_reaches_its_time_limit(work, form, expected):
    work.node.limit = LIMIT
    work.start(form)
    work.time.advance(TOLD_AT - MOMENT)
    assert_held(work)
    assert work.held.remaining == pytest.approx(MOMENT, abs=0.01)
    work.time.advance(2 * MOMENT)
    assert_told(work, "expired")
    work.time.advance(LIMIT / 5)
    assert outcome(work) == ("", CONTINUES)
    work.finish()
    assert outcome(work) == expected


@pytest.mark.parametrize("looks", [True, False])
def test_a_run_that_reaches_max_run_stays_claimed_and_fails(work, looks):
    work.node.limit = LIMIT
    work.start("run", looks=looks)
    work.time.advance(LIMIT - MOMENT)
    assert work.told == []
    work.time.advance(2 * MOMENT)
    if looks:
        assert_told(work, "revoked")
    work.time.advance(TTL)
    assert work.node.sent() == ""
    work.finish()
    assert outcome(work) == ("slot.finish failed", CONTINUES)
    assert [type(error) for error in work.errors] == [Stuck, LockLost]
    assert "max_run" in work.node.of("slot.finish")[0]["params"]["note"]


def test_a_run_that_passes_max_run_in_a_suspension_stays_claimed(work):
    """Only the worker enforces `max_run`, so a late order to stop cannot cause an overlap."""
    work.node.limit = LIMIT
    work.start("run")
    work.time.advance(LIMIT - 1)
    work.time.suspend(2)
    work.time.advance(1 + MOMENT)
    assert_told(work, "revoked")
    assert work.node.sent() == ""
    work.finish()
    assert outcome(work) == ("slot.finish failed", CONTINUES)


def grant_late(work, form, let_time_pass):
    work.node.unanswered = {*CLAIMS, "lease.keepalive"}
    work.start(form)
    let_time_pass()
    work.node.answer([one for one in work.node.requests if one["op"] in CLAIMS][-1])
    work.time.advance(MOMENT)


@pytest.mark.parametrize("form", [one for one in FORMS if one not in WITHOUT_LIMIT.split(", ")])
def test_a_grant_that_arrives_after_its_time_limit_starts_no_work(work, form):
    work.node.limit = LIMIT
    grant_late(work, form, lambda: work.time.suspend(TOLD_AT + MOMENT))
    assert [call.lost for call in work.calls] == [True] * (form == "claimed item")


@all_forms
def test_a_grant_that_arrives_after_a_pause_starts_no_work(work, form):
    grant_late(work, form, lambda: work.time.suspend(TRUSTED_FOR + MOMENT))
    assert [call.lost for call in work.calls] == [True] * (form == "claimed item")


def reason_of_check(held):
    try:
        held.check()
    except LockLost as loss:
        return loss.reason


def assert_noticed_at_once(work, skip, seconds, reason):
    """No check may rely on an earlier check, so the clock goes back after each of them."""
    held, inner = work.held, getattr(work.held, "inner", work.held)
    checks = [lambda: held.lost, lambda: held.remaining == 0]
    if not work.is_one_of("claimed item, item"):
        checks.append(lambda: not held.is_held)
    for must_stop in checks:
        skip(seconds - MOMENT)
        assert not must_stop()
        skip(2 * MOMENT)
        assert must_stop()
        skip(-seconds - MOMENT)
        inner.stop_cause = None
    skip(seconds + MOMENT)
    assert reason_of_check(held) == reason


@all_forms
def test_frozen_work_notices_its_loss_before_any_timer(work, form):
    work.start(form)
    assert_noticed_at_once(work, work.time.freeze, TRUSTED_FOR, "unproven")


@pytest.mark.parametrize("form", ["lock", "item"])
def test_a_late_keepalive_response_does_not_undo_a_loss(work, form):
    work.node.unanswered = {"lease.keepalive"}
    work.start(form)
    work.time.advance(TTL / 3 + MOMENT)
    work.time.suspend(TRUSTED_FOR - TTL / 3)
    assert work.held.lost
    work.node.answer(work.node.of("lease.keepalive")[0])
    work.time.settle()
    assert_told(work, "unproven")


@each_form(
    {
        **{form: AFTER_A_LOSS[form] for form in ("lock", "leadership", "block", "tick")},
        "claimed item, claimed run": NOT_OFFERED,
        "leader": ("election.resign", CONTINUES),
        "partition": ("lock.release", CONTINUES),
        "item": ("queue.nack retry", CONTINUES),
        "run": ("lock.release", CONTINUES),
    }
)
def test_work_that_returns_right_after_a_pause(work, form, expected):
    work.start(form)
    # No timer of an asyncio loop is overdue after a suspension, so the function returns first.
    work.time.suspend(TRUSTED_FOR + MOMENT)
    if work.is_one_of("item, run"):
        assert work.held.lost  # A handler that has not seen the loss has finished its work.
    work.finish()
    given_up = [one for one in work.node.sent().split(", ") if one.split()[0] in LAST_REQUESTS]
    assert (", ".join(given_up), work.result) == expected
    work.time.advance(1 + MOMENT)
    assert len(work.calls) == 1


@all_forms
def test_suspended_work_notices_its_loss_before_any_timer(work, form):
    work.start(form)
    assert_noticed_at_once(work, work.time.suspend, TRUSTED_FOR, "unproven")


@pytest.mark.parametrize("form", [one for one in FORMS if one not in WITHOUT_LIMIT.split(", ")])
def test_suspended_work_notices_its_time_limit_before_any_timer(work, form):
    work.node.limit = LIMIT
    work.start(form)
    assert_noticed_at_once(work, work.time.suspend, TOLD_AT, "expired")


@all_forms
def test_blocked_work_is_told_within_a_second_of_a_suspension(work, form):
    work.start(form)
    work.time.advance(1 + MOMENT)
    work.time.suspend(TRUSTED_FOR)
    work.time.advance(1)
    assert_told(work, "unproven")


@pytest.mark.parametrize(("system", "name"), [("linux", "BOOTTIME"), ("darwin", "MONOTONIC")])
def test_the_clock_is_one_that_keeps_running_during_a_suspension(system, name, monkeypatch):
    clocks = SimpleNamespace(CLOCK_BOOTTIME="BOOTTIME", CLOCK_MONOTONIC="MONOTONIC")
    clocks.clock_gettime, clocks.monotonic = str, str
    monkeypatch.setattr(platform, "time", clocks)
    monkeypatch.setattr(platform, "sys", SimpleNamespace(platform=system))
    assert platform._clock()() == name


@each_form(
    {
        f"{HANDLES}, block, leader, tick": NOT_OFFERED,
        "partition": ("lock.release, lease.revoke", None),
        "item": ("queue.ack, lease.revoke", None),
        "run": ("slot.finish done, lease.revoke", None),
    }
)
def test_a_stopped_worker_waits_for_its_function(work, form, expected):
    work.start(form)
    work.drain()
    assert_only_leaving(work)
    work.time.advance(TTL)
    if form == "partition":
        assert_told(work, "revoked")
        assert work.held.is_held
    else:
        assert_held(work)
    assert outcome(work) == ("", CONTINUES)
    work.finish()
    assert outcome(work) == expected


GIVEN_BACK = [("item", "queue.nack return"), ("run", "lock.release")]


@pytest.mark.parametrize("failure", [None, KeyError], ids=["returns", "raises"])
@pytest.mark.parametrize(("form", "request_"), GIVEN_BACK)
def test_a_handler_that_outlasts_the_drain_time_keeps_its_claim(work, form, request_, failure):
    work.start(form, drain=DRAIN)
    work.drain()
    work.time.advance(DRAIN - 3 * MOMENT)
    assert_held(work)
    work.time.advance(4 * MOMENT)
    assert_told(work, "revoked")
    assert work.result == CONTINUES
    work.time.advance(TTL)
    assert outcome(work) == ("", None)
    work.finish(failure)
    assert work.node.sent() == f"{request_}, lease.revoke"


@pytest.mark.parametrize("drain", [0, DRAIN])
@pytest.mark.parametrize(("form", "request_"), GIVEN_BACK)
def test_a_handler_that_never_looked_is_given_back_after_the_drain(work, form, request_, drain):
    """The handler may have obeyed the worker's own stop event."""
    work.start(form, looks=False, drain=drain)
    if drain == 0 and work.is_threaded:
        work.stop.set()  # The handler sees the event before the worker does.
    else:
        work.drain()
        work.time.advance(drain + MOMENT)
    work.finish()
    assert work.node.sent().split(", ")[0] == request_


def move_partition(work):
    observer = work.node.of("partition.observe")[-1]
    work.node.tell({"id": observer["id"], "event": "share", "joined": True, "partitions": []})
    work.time.advance(0.1)


def stop_worker(work):
    work.drain()


@pytest.mark.parametrize("hand_over", [move_partition, stop_worker])
def test_a_partition_is_kept_after_its_grace(work, hand_over):
    work.start("partition", grace=DRAIN)
    hand_over(work)
    work.time.advance(DRAIN - 3 * MOMENT)
    assert_told(work, "revoked")
    assert work.errors == []
    work.time.advance(4 * MOMENT)
    assert [type(error) for error in work.errors] == [Stuck]
    work.time.advance(3 * TTL)
    assert (work.result, work.held.is_held) == (Stuck, True)
    assert work.node.of("lock.release") + work.node.of("lease.revoke") == []
    assert work.cancellations == (0 if work.is_threaded else 1)
    work.finish()
    assert (len(work.node.of("lock.release")), len(work.node.of("lease.revoke"))) == (1, 1)


def test_a_stuck_partition_that_is_lost_and_then_returns_does_not_fail_its_worker(work):
    work.start("partition", grace=DRAIN)
    move_partition(work)
    work.time.advance(DRAIN + MOMENT)
    break_grant(work)
    work.time.advance(MARGIN + MOMENT)
    work.finish()
    work.time.advance(3 * TTL)
    assert work.result == CONTINUES


@only_threads
@pytest.mark.parametrize("order", [break_grant, end_lease, move_partition, stop_worker])
def test_an_order_to_stop_wakes_a_thread_that_waits_for_its_partition(work, order):
    work.start("partition")
    waiting = work.call(work.held.wait)
    assert result_of(waiting) == CONTINUES
    order(work)
    assert result_of(waiting) is True


@each_form(
    {
        HANDLES: NOT_OFFERED,
        "block, tick": ("lock.release, lease.revoke", LockLost),
        "leader": ("election.resign, lease.revoke", None),
        "partition, run": ("lock.release, lease.revoke", None),
        "item": ("queue.nack return, lease.revoke", None),
    }
)
def test_close_keeps_the_hold_until_the_function_has_returned(work, form, expected):
    work.start(form)
    closed = work.close()
    assert_told(work, "revoked")
    assert_only_leaving(work)
    assert result_of(closed) == CONTINUES
    work.finish()
    work.time.advance(MOMENT)
    assert (*outcome(work), result_of(closed)) == (*expected, None)


@each_form(
    {
        "lock, block": ("lock.release, lease.revoke", ""),
        "leadership, leader": ("election.resign, lease.revoke", ""),
        "claimed item, item": ("queue.ack", "lease.revoke"),
        "claimed run, run, tick": ("slot.finish done", "lease.revoke"),
        "partition": NOT_OFFERED,
    }
)
def test_close_revokes_the_lease_after_the_result_of_finished_work(work, form, expected):
    """A row lists the requests before and after the response to the work's last request."""
    work.node.unanswered = LAST_REQUESTS
    work.start(form)
    work.finish()
    closed = work.close()
    work.time.advance(0.5)
    before = work.node.sent()
    if not closed.done():
        answer_last_request(work)
    assert (before, work.node.sent(), result_of(closed)) == (*expected, None)


@each_form(
    {
        "lock, leadership, block, leader, partition": NOT_OFFERED,
        "claimed item, item": "queue.ack",
        "claimed run, run, tick": "slot.finish",
    }
)
def test_close_does_not_overtake_the_retry_of_a_result(work, form, expected):
    work.node.unanswered = LAST_REQUESTS
    work.start(form)
    work.finish()
    closed = work.close()
    work.time.advance(MOMENT)
    work.node.reject(work.node.of(expected)[0], "UNAVAILABLE")
    work.time.advance(0.5)
    assert (len(work.node.of(expected)), work.node.of("lease.revoke")) == (2, [])
    work.time.advance(3)  # A cluster that stays silent must not keep the client open.
    assert (len(work.node.of("lease.revoke")), result_of(closed)) == (1, None)


@pytest.mark.parametrize("form", ["claimed item", "item", "claimed run", "run", "tick"])
def test_close_during_a_reconnect_waits_for_the_result_of_finished_work(work, form):
    work.node.unanswered = LAST_REQUESTS
    work.start(form)
    work.finish()
    work.node.disconnect()
    closed = work.close()
    assert work.node.connections == 1  # A reconnect is delayed after a short-lived connection.
    work.time.advance(0.9)
    results = [one for one in work.node.requests if one["op"] in LAST_REQUESTS]
    assert (work.node.connections, len(results)) == (2, 2)
    assert "lease.revoke" not in work.node.sent()
    answer_last_request(work)
    assert (work.node.sent(), result_of(closed)) == ("lease.revoke", None)


def cancel_during_the_result(work, form, failure=None):
    work.node.unanswered = LAST_REQUESTS
    work.start(form)
    work.finish(failure)
    work.node.sent()
    assert work.cancel(), "the caller must get its CancelledError without waiting for the cluster"


@only_asyncio
@pytest.mark.parametrize(
    ("form", "failure", "expected"),
    [
        ("lock", None, "lock.release"),
        ("claimed item", None, "queue.ack"),
        ("claimed run", None, "slot.finish done"),
        ("tick", None, "slot.finish done"),
        ("tick", KeyError(), "slot.finish failed"),
    ],
)
def test_a_result_is_retried_after_its_caller_is_cancelled(work, form, failure, expected):
    cancel_during_the_result(work, form, failure)
    work.node.reject(work.node.of(expected.split()[0])[0], "UNAVAILABLE")
    work.time.advance(0.5)
    assert work.node.sent() == expected
    answer_last_request(work)
    assert (work.node.sent(), work.held.is_released) == ("", True)


@only_asyncio
@pytest.mark.parametrize(("cleanup", "expected"), [("release", ""), ("close", "lease.revoke")])
def test_cleanup_does_not_overtake_the_outcome_of_a_cancelled_caller(work, cleanup, expected):
    cancel_during_the_result(work, "claimed run")
    cleaned = work.call(work.held.release) if cleanup == "release" else work.close()
    work.node.reject(work.node.of("slot.finish")[0], "UNAVAILABLE")
    work.time.advance(0.5)
    assert work.node.sent() == "slot.finish done"
    answer_last_request(work)
    assert (work.node.sent(), work.held.outcome) == (expected, "done")
    assert result_of(cleaned) is (True if cleanup == "release" else None)


@only_asyncio
@pytest.mark.parametrize(("method", "expected"), [("done", None), ("fail", HoldfastError)])
def test_a_cancelled_caller_can_retry_its_outcome_but_not_change_it(work, method, expected):
    cancel_during_the_result(work, "claimed run")
    retried = work.call(getattr(work.held, method))
    first, second = work.node.of("slot.finish")
    work.node.answer(first)
    work.node.reject(second, "SLOT_CLOSED")
    work.time.advance(MOMENT)
    assert (result_of(retried), work.held.outcome) == (expected, "done")


@only_asyncio
def test_a_run_is_released_if_the_outcome_of_a_cancelled_caller_is_rejected(work):
    cancel_during_the_result(work, "tick")
    work.node.reject(work.node.of("slot.finish")[0], "INVALID_PARAMETER")
    work.time.advance(MOMENT)
    assert work.node.sent() == "lock.release"


@each_form(
    {
        HANDLES: "lease.revoke",
        "block, partition, run, tick": "lock.release, lease.revoke",
        "leader": "election.resign, lease.revoke",
        "item": "queue.nack return, lease.revoke",
    }
)
def test_close_revokes_the_lease_of_work_that_continues(work, form, expected):
    work.start(form)
    closed = work.close()
    if not work.is_one_of(HANDLES):
        assert_only_leaving(work)
        work.time.advance(4 * MOMENT)
    assert (work.node.sent(), result_of(closed)) == (expected, None)
    assert (work.held.lost, work.held.remaining, work.told) == (True, 0, ["revoked"])


@all_forms
def test_close_ends_a_wait_at_once(work, form):
    work.node.unanswered = CLAIMS
    work.start(form)
    closed = work.close()
    work.time.advance(MOMENT)
    assert (result_of(closed), work.calls, len(work.node.of("lease.revoke"))) == (None, [], 1)
    returns = work.is_one_of("leader, partition, item, run")
    assert work.result == (None if returns else Unavailable)


@only_threads
@pytest.mark.parametrize(
    ("form", "finish_on_close", "request_"),
    [
        ("item", False, "queue.nack return"),
        ("item", True, "queue.ack"),
        ("run", False, "lock.release"),
        ("run", True, "slot.finish done"),
    ],
)
def test_a_thread_that_never_looked_finishes_during_close_only_with_the_option(
    work, form, finish_on_close, request_
):
    work.connect(finish_on_close=finish_on_close)
    work.start(form, looks=False)
    work.close()
    work.time.advance(1)
    work.finish()
    work.time.advance(MOMENT)
    assert work.node.sent() == f"{request_}, lease.revoke"
