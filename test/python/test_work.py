"""Queues, schedules, elections and what follows the cluster, with threads."""

from __future__ import annotations

import threading
import time

import pytest
from until import until

from holdfast_client import HoldfastError, LockLost


def test_workers_take_each_item_once(holdfast):
    queue, done, stop = holdfast.queue("orders"), [], threading.Event()
    queue.configure(retryMs=10)
    queue.push({"order": 0}, group="customer-3")
    queue.push_all(
        [{"order": i} for i in range(1, 20)], group=lambda value: str(value["order"] % 3)
    )

    def handle(item):
        assert not item.lost
        if item.value["order"] == 5 and item.attempt == 1:
            raise ValueError("not yet")
        done.append(item.value["order"])
        if len(done) == 20:
            stop.set()

    queue.work(handle, concurrency=8, stop=stop)
    assert sorted(done) == list(range(20))
    assert queue.inspect()["ready"] == queue.inspect()["claimed"] == 0
    # Of a group in order, also behind the failed one.
    assert [order for order in done if order % 3 == 2] == [2, 5, 8, 11, 14, 17]


def test_an_item_is_acknowledged_together_with_its_result(holdfast):
    holdfast.queue("orders").push(7)
    (item,) = holdfast.queue("orders").claim()
    number = holdfast.sequence("invoice").next(item=item)
    item.ack({f"invoice/{number}": "7"}, also=[{"push": {"name": "mails", "value": '"7"'}}])
    assert holdfast.kv.get("invoice/1").value == "7"
    assert [one.value for one in holdfast.queue("mails").claim()] == ["7"]
    with pytest.raises(HoldfastError) as late:
        item.ack()
    assert late.value.code == "NOT_CLAIMED"


def test_items_are_purged_with_a_reason(holdfast):
    queue = holdfast.queue("orders")
    queue.push_all([1, 2])
    assert queue.purge("all", reason="they were test orders") == 2
    assert list(queue.items()) == []


def test_a_run_happens_once(holdfast):
    report = holdfast.schedule("report", every="1d", tz="Europe/Berlin")
    assert report.run(lambda run: run.slot) % 3_600_000 == 0
    assert report.run(lambda run: "again") is None
    with pytest.raises(ZeroDivisionError):
        holdfast.schedule("bad", every="1h").run(lambda run: 1 / 0)
    (bad,) = holdfast.call("slot.list", {"job": "bad"})["runs"]
    assert (bad["state"], bad["note"]) == ("failed", "ZeroDivisionError: division by zero")


def test_a_run_fails_if_its_work_returns_after_an_invalid_failure(holdfast):
    def work(run):
        with pytest.raises(HoldfastError):
            run.fail("no rows", timeout="soon")

    with pytest.raises(RuntimeError, match=r"returned although its fail\(\)"):
        holdfast.schedule("swallowed", every="1h").run(work)
    (run,) = holdfast.call("slot.list", {"job": "swallowed"})["runs"]
    assert run["state"] == "failed"


def test_a_decorated_function_is_called_at_each_interval(holdfast):
    runs = []

    @holdfast.job("often", every="1s")
    def often(run):
        runs.append((run.slot, time.time() * 1000))

    with pytest.raises(HoldfastError, match="every"):
        holdfast.job("never")(often)
    holdfast.start_jobs()
    until(lambda: len(runs) >= 2)
    assert all(slot <= at for slot, at in runs)
    assert len({slot for slot, _ in runs}) == len(runs)


def test_work_goes_on_while_leading(holdfast):
    terms = []

    def lead(leadership):
        terms.append(leadership.token)
        assert holdfast.election("boss").leader().value == "me"
        if len(terms) == 1:
            holdfast.lock("boss").break_(leadership.token, "next", force=True)
            until(lambda: leadership.lost)
            leadership.check()
        return "done"

    assert holdfast.election("boss").run_while_leading("me", lead) == "done"
    assert len(terms) == 2
    assert holdfast.election("boss").leader() is None


def test_configuration_follows_the_cluster(holdfast):
    holdfast.kv.put("conf/a", "1")
    live, told = holdfast.kv.live("conf/"), []
    live.on_change(told.append)
    assert dict(live) == {"a": "1"}
    holdfast.kv.txn([{"put": {"key": "conf/b", "value": "2"}}, {"delete": {"key": "conf/a"}}])
    assert live.until(lambda one: one.get("b"), timeout=30) == "2"
    assert dict(live) == {"b": "2"}
    until(lambda: [sorted(names) for names in told] == [["a", "b"]])
    threading.Timer(0.2, live.close).start()
    with pytest.raises(HoldfastError, match="closed"):
        live.until(lambda one: one.get("c"))


def test_a_watch_tells_each_change_once(holdfast):
    start = holdfast.kv.put("w/0", "0").revision
    changes = holdfast.kv.watch(prefix="w/", start=start)
    for i in range(1, 50):
        holdfast.kv.put(f"w/{i}", str(i))
    assert [next(changes).value for _ in range(50)] == [str(i) for i in range(50)]
    changes.close()


def test_an_instance_with_a_fixed_id_outlives_its_predecessor(holdfast):
    api = holdfast.registry("api")
    members = api.members()
    old = api.register({"url": "old"}, id="web1")
    new = api.register({"url": "new"}, id="web1")
    until(lambda: old.is_replaced)
    with pytest.raises(HoldfastError):
        old.update({"url": "old", "draining": True})
    old.end()
    holdfast.kv.delete("api/web1")  # by hand, or since the lease was lost: it comes back
    members.until(lambda found: not found, timeout=30)
    (member,) = members.until(lambda found: found, timeout=30)
    assert member.value == {"url": "new"}
    new.end()
    members.until(lambda found: not found, timeout=30)


def test_guarded_writes(holdfast):
    written = holdfast.kv.put("k", b"\xff\x00", if_revision="absent")
    assert holdfast.kv.get("k").bytes == b"\xff\x00"
    with pytest.raises(HoldfastError) as refused:
        holdfast.kv.put("k", "2", if_revision="absent")
    assert refused.value.code == "CONDITION_FAILED"
    holdfast.kv.put("k", "2", if_revision=written.revision)
    with pytest.raises(HoldfastError):
        holdfast.kv.put("k", "3", held_by={})
    assert [entry.key for entry in holdfast.kv.list()] == ["k"]
    assert holdfast.kv.delete("k")
    assert not holdfast.kv.delete("k")


def test_what_was_held_is_free_when_the_client_is_closed(holdfast, holdfast_cluster):
    from holdfast_client import connect

    other = connect(holdfast_cluster.endpoints)
    held = other.lock("x").acquire()
    waiting = threading.Thread(target=lambda: holdfast.lock("x", wait=30).acquire().release())
    waiting.start()
    other.close()
    waiting.join()
    with pytest.raises(LockLost):
        held.check()
    with pytest.raises(ConnectionError):
        other.lock("x").acquire()
