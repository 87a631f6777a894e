"""What both APIs resend when their endpoints belong to another cluster, as after a restore.

test_endings.py shows that work in progress is lost.
"""

from __future__ import annotations

import pytest
from granting_node import LAST_REQUESTS
from work_forms import CONTINUES, NOT_OFFERED, TTL, each_form, result_of

from holdfast_client import OutcomeUnknown


def reconnect(work, cause):
    before = work.node.connections
    cause()
    while work.node.connections == before:
        work.time.advance(0.1)
    work.time.advance(0.5)


@pytest.mark.parametrize(
    ("op", "params", "is_resent"),
    [
        ("kv.get", {"key": "a"}, True),
        ("kv.put", {"key": "a", "value": "1"}, False),
        ("queue.push", {"name": "q", "value": "1"}, False),
        ("sequence.next", {"name": "s"}, False),
        ("lock.acquire", {"name": "a", "ttlMs": 9000, "waitMs": -1}, False),
    ],
)
def test_only_a_request_without_an_effect_is_resent(work, op, params, is_resent):
    work.node.unanswered = {op}
    call = work.call(lambda: work.hf.call(op, params, 60))
    reconnect(work, work.node.disconnect)
    assert (len(work.node.of(op)), result_of(call)) == (2, CONTINUES)
    reconnect(work, work.node.restore)
    expected = (3, CONTINUES) if is_resent else (2, OutcomeUnknown)
    assert (len(work.node.of(op)), result_of(call)) == expected


def test_a_restored_cluster_gets_retries_until_it_is_restored_again(work):
    work.node.unanswered = {"kv.put"}
    work.call(work.hf.ready)
    work.node.restore()
    work.time.settle()
    call = work.call(lambda: work.hf.call("kv.put", {"key": "a", "value": "1"}, 60))
    work.time.advance(2)
    assert len(work.node.of("kv.put")) == 1  # The first cluster has never seen this write.
    reconnect(work, work.node.disconnect)
    assert (len(work.node.of("kv.put")), result_of(call)) == (2, CONTINUES)
    reconnect(work, work.node.restore)
    assert (len(work.node.of("kv.put")), result_of(call)) == (2, OutcomeUnknown)


def test_a_waiting_request_without_a_lease_is_not_resent(work):
    work.node.unanswered = {"lock.break"}
    call = work.call(lambda: work.hf.lock("a").break_(7, "stuck"))
    reconnect(work, work.node.restore)
    assert (len(work.node.of("lock.break")), result_of(call)) == (1, OutcomeUnknown)


@each_form(
    {
        "lock": ("lock.release", True),
        "leadership": ("election.resign", True),
        "claimed item": ("queue.ack", OutcomeUnknown),
        "claimed run, tick": ("slot.finish", OutcomeUnknown),
        "block": ("lock.release", None),
        "leader": ("election.resign", None),
        "item": ("queue.ack", CONTINUES),
        "run": ("slot.finish", CONTINUES),
        "partition": NOT_OFFERED,
    }
)
def test_the_last_request_of_work_is_not_resent(work, form, expected):
    work.node.unanswered = LAST_REQUESTS
    work.start(form)
    work.finish()
    reconnect(work, work.node.restore)
    op, result = expected
    assert (len(work.node.of(op)), work.result) == (1, result)


@each_form(
    {
        "lock, block, partition": "lock.acquire",
        "leadership, leader": "election.campaign",
        "claimed item, item": "queue.claim",
        "run": "job.claim",
        "claimed run, tick": NOT_OFFERED,
    }
)
def test_a_wait_starts_again_on_a_new_lease(work, form, expected):
    work.node.unanswered = {expected}
    work.start(form)
    work.node.unanswered = set()
    reconnect(work, work.node.restore)
    work.time.advance(2)
    assert (len(work.calls), work.held.lost) == (1, False)
    assert work.node.granted["params"]["lease"] not in work.node.ended_leases


@pytest.mark.parametrize(
    "stream",
    [lambda hf: hf.kv.watch("a"), lambda hf: hf.election("e").observe(start=5)],
    ids=["watch", "observe"],
)
def test_a_stream_that_must_miss_nothing_fails(work, stream):
    _events, reading = work.follow(lambda: stream(work.hf))
    reconnect(work, work.node.disconnect)
    assert result_of(reading) == CONTINUES
    reconnect(work, work.node.restore)
    assert reading.exception(0).code == "HISTORY_GONE"


def test_an_observer_starts_again_with_the_current_leader(work):
    def announce(revision, value):
        request = work.node.of("election.observe")[-1]
        assert "from" not in request["params"]
        event = {"event": "leader", "revision": revision, "leader": {"value": value}}
        work.node.tell({"id": request["id"], **event})
        work.time.settle()

    leaders, _reading = work.follow(work.hf.election("e").observe)
    announce(900, "old")
    reconnect(work, work.node.restore)
    announce(5, "new")
    assert [leader.value for leader in leaders] == ["old", "new"]


@pytest.mark.parametrize(("reason", "is_sent"), [("expired", True), ("forgotten", False)])
@pytest.mark.parametrize("form", ["lock", "claimed item", "claimed run"])
def test_unsent_results_go_only_to_a_cluster_that_knows_the_lease(work, form, reason, is_sent):
    work.start(form)
    work.node.end_reason, work.node.is_silent = reason, True
    work.node.disconnect()
    work.time.advance(0.1)
    work.finish()
    work.node.is_silent = False
    work.node.restore()
    work.time.advance(5)
    assert any(one["op"] in LAST_REQUESTS for one in work.node.requests) == is_sent


def test_the_leases_of_the_new_cluster_need_no_check(work):
    work.call(work.hf.ready)
    work.node.restore()
    work.time.advance(1)
    work.start("lock")
    work.finish()
    assert (work.result, work.node.of("lease.get")) == (True, [])


def test_a_revocation_does_not_overtake_a_result_that_waits_for_the_check_of_its_lease(work):
    work.start("claimed run")
    work.node.is_silent = True
    work.node.disconnect()
    work.time.advance(0.1)
    work.finish()
    work.time.advance(TTL + 1)
    work.node.is_silent = False
    work.node.restore()
    work.time.advance(5)
    sent = work.node.sent()
    assert sent.startswith("slot.finish done")
    assert "lease.revoke" in sent


def test_a_leaders_value_does_not_go_to_a_cluster_that_does_not_know_the_lease(work):
    work.start("leadership")
    work.node.end_reason = "forgotten"
    work.node.restore()
    work.time.advance(1)
    proclaimed = work.call(lambda: work.held.proclaim("new"))
    assert proclaimed.exception(0).code == "NOT_HELD"
    assert work.node.of("election.proclaim") == []


@pytest.mark.parametrize(
    "write",
    [
        lambda hf, item: hf.kv.put("a", "1", held_by=item),
        lambda hf, item: hf.kv.delete("a", held_by=item),
        lambda hf, item: hf.kv.append("a", "1", held_by=item),
        lambda hf, item: hf.kv.txn([], held_by=item),
        lambda hf, item: hf.queue("q").push(1, held_by=item),
        lambda hf, item: hf.sequence("s").next(item=item),
    ],
)
def test_a_guarded_write_does_not_go_to_a_cluster_that_does_not_know_the_lease(work, write):
    work.start("claimed item")
    assert type(work.held.guard) is dict
    work.node.end_reason = "forgotten"
    work.node.restore()
    work.time.advance(1)
    assert work.call(lambda: write(work.hf, work.held)).exception(0).code == "NOT_CLAIMED"


def test_a_hand_over_does_not_go_to_a_cluster_that_does_not_know_the_lease(work):
    work.start("leadership")
    work.node.end_reason, work.node.is_silent = "forgotten", True
    work.node.disconnect()
    work.time.advance(0.1)
    handed_over = work.call(lambda: work.held.hand_over("other"))
    work.node.is_silent = False
    work.node.restore()
    work.time.advance(5)
    assert work.node.of("election.resign") == []
    assert handed_over.exception(0).code == "NO_SUCH_GRANT"
