"""Barriers, latches, counters and the other features shared with the TypeScript client."""

from __future__ import annotations

import asyncio
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from until import until

from holdfast_client import HoldfastError, WaitTimeout, aio, connect
from holdfast_client._aio.kv import Kv

TYPESCRIPT = Path(__file__).parents[2] / "clients/typescript"


def test_a_barrier_opens_explicitly_or_with_its_session(holdfast):
    barrier = holdfast.barrier("deploy")
    barrier.wait()
    with ThreadPoolExecutor(1) as pool:
        with holdfast.session() as session:
            barrier.close(session=session)
            waiting = pool.submit(barrier.wait, 30)
            with pytest.raises(WaitTimeout):
                barrier.wait(0.05)
            assert not waiting.done()
        waiting.result()
    barrier.close()
    with holdfast.session() as session:
        barrier.close(session=session)
    assert holdfast.kv.get("deploy").value == "closed"
    barrier.open()
    barrier.wait(30)


def test_only_one_session_at_a_time_closes_a_barrier(holdfast):
    barrier = holdfast.barrier("gate")
    with holdfast.session() as first:
        barrier.close(session=first)
        barrier.close(session=first)
        with holdfast.session() as second, pytest.raises(HoldfastError) as raised:
            barrier.close(session=second)
        assert raised.value.code == "CONDITION_FAILED"
        assert "already closed by another session" in raised.value.message
        assert holdfast.kv.get("gate") is not None
    with holdfast.session() as third:
        barrier.close(session=third)


def test_a_barrier_waits_idly_if_it_was_closed_before_the_history_begins(holdfast, monkeypatch):
    barrier = holdfast.barrier("old")
    barrier.close()
    holdfast.kv.put("other", "")
    holdfast.call("kv.compact", {"revision": holdfast.kv.put("other", "").revision})
    watch, watches = Kv.watch, []
    monkeypatch.setattr(Kv, "watch", lambda *a, **k: watches.append(a) or watch(*a, **k))
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(barrier.wait, 30)
        with pytest.raises(WaitTimeout):
            barrier.wait(0.3)
        barrier.open()
        waiting.result()
    assert len(watches) <= 4


@pytest.mark.parametrize("name", ["loaded", "loaded/"])
def test_a_latch_counts_each_name_once(holdfast, name):
    latch = holdfast.latch(name, 2)
    latch.count_down("a")
    latch.count_down("a")
    with pytest.raises(WaitTimeout):
        latch.wait(0.05)
    latch.count_down()
    latch.wait(30)
    latch.reset()
    assert list(holdfast.kv.list("loaded/")) == []


def test_a_counter_loses_no_concurrent_addition(holdfast):
    async def main():
        async with aio.connect() as hf:
            return await asyncio.gather(*(hf.counter("hits").add() for _ in range(6)))

    assert sorted(asyncio.run(main())) == [1, 2, 3, 4, 5, 6]
    assert holdfast.counter("hits").add(0.5) == holdfast.counter("hits").get() == 6.5
    holdfast.kv.put("hits", "many")
    with pytest.raises(HoldfastError, match="contains 'many'"):
        holdfast.counter("hits").add()


def test_an_appended_key_can_have_a_ttl(holdfast):
    key = holdfast.kv.append("line", "a", ttl="1h").key
    assert holdfast.call("lease.get", {"lease": holdfast.kv.get(key).lease})["ttlMs"] == 3_600_000


def test_a_member_that_gives_up_leaves_the_double_barrier(holdfast):
    with pytest.raises(WaitTimeout):
        holdfast.double_barrier("step", 2).enter(0.2)
    until(lambda: not list(holdfast.kv.list("step/")))


PARTNER = """
import { barrier, connect, counter, doubleBarrier, latch } from "holdfast-client";
const hf = connect();
await latch(hf, "ready", 2).countDown();
await barrier(hf, "go").wait();
for (const _ of [1, 2]) {
  const round = await doubleBarrier(hf, "step", 2).enter();
  await counter(hf, "sum").add(10);
  await round.leave();
}
await hf.close();
"""


def test_the_recipes_work_together_with_typescript(holdfast):
    holdfast.barrier("go").close()
    with subprocess.Popen(["node", "--input-type=module", "-e", PARTNER], cwd=TYPESCRIPT) as node:
        try:
            holdfast.latch("ready", 2).count_down()
            holdfast.latch("ready", 2).wait(30)
            holdfast.barrier("go").open()
            for total in (11, 22):
                entered = holdfast.double_barrier("step", 2).enter(30)
                holdfast.counter("sum").add()
                entered.leave(30)
                assert holdfast.counter("sum").get() == total
            assert node.wait(30) == 0
        finally:
            node.kill()


def test_a_leader_hands_over_to_the_candidate_it_chooses(holdfast):
    election = holdfast.election("leader")
    start = holdfast.kv.put("before", "").revision
    leadership = election.campaign("a")
    with ThreadPoolExecutor(2) as pool:
        candidates = []
        for value in "bc":
            candidates.append(pool.submit(election.campaign, value, 30))
            until(lambda: holdfast.lock("leader").inspect()["waiterCount"] == len(candidates))
        leadership.hand_over(holdfast.lock("leader").inspect()["waiters"][1]["key"])
        assert not leadership.is_held
        candidates[1].result().hand_over()
        candidates[0].result()
    history = (leader.value for leader in election.observe(start=start + 1) if leader)
    assert [next(history) for _ in range(3)] == ["a", "c", "b"]


def test_one_reader_is_broken_by_its_key(holdfast):
    lock = holdfast.lock("x", shared=True)
    one, other = lock.acquire(), lock.acquire()
    assert lock.break_(key=one.key, reason="stuck", force=True)
    until(lambda: one.lost)
    other.confirm()


def test_push_all_takes_options_for_each_item(holdfast):
    queue = holdfast.queue("orders")
    pushed = queue.push_all("aab", dedupe_key=str, delay=lambda one: "1h" if one == "a" else None)
    assert [one.duplicate for one in pushed] == [False, True, False]
    assert [item.value for item in queue.claim(3)] == ["b"]


def test_an_appended_key_ends_with_its_session(holdfast):
    with holdfast.session() as session:
        key = holdfast.kv.append("log", "1", session=session).key
        assert holdfast.kv.get(key) is not None
    assert holdfast.kv.get(key) is None


def test_a_watch_continues_from_the_revision_of_a_list(holdfast):
    listing = holdfast.kv.list("conf/")
    assert list(listing) == []
    holdfast.kv.put("conf/a", "1")
    assert next(holdfast.kv.watch(prefix="conf/", start=listing.revision + 1)).key == "conf/a"


def test_changes_of_state_are_reported(holdfast):
    states, removed = [], []
    with connect() as hf:
        hf.on_state(states.append)
        hf.on_state(removed.append)()
        hf.ready()
    until(lambda: states[-2:] == ["ready", "closed"])
    assert removed == []


def test_a_wait_of_no_time_checks_once(holdfast):
    barrier, latch = holdfast.barrier("gate"), holdfast.latch("loaded", 2)
    barrier.close()
    latch.count_down()
    for closed in (barrier, latch):
        with pytest.raises(WaitTimeout):
            closed.wait(0)
    barrier.open()
    latch.count_down()
    barrier.wait(0)
    latch.wait(0)
