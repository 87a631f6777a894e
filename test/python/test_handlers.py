"""Unusual handlers, values and arguments never lose items or runs."""

from __future__ import annotations

import asyncio
import functools
import signal
import sys
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from until import until

from holdfast_client import RAW, Codec, HoldfastError, aio
from holdfast_client._aio.item import Item


def runs(hf, job):
    return [run["state"] for run in hf.call("slot.list", {"job": job})["runs"]]


def test_an_item_is_pushed_for_a_time(holdfast):
    queue = holdfast.queue("reminders")
    at = datetime.now(ZoneInfo("Asia/Tokyo")).replace(microsecond=1500) + timedelta(days=1)
    queue.push("later", at=at)
    queue.push_all(["now"], at=lambda _value: at.timestamp() - 2 * 86_400)
    assert [item.get("atMs") for item in queue.items()] == [int(at.timestamp()) * 1000 + 2, None]
    with pytest.raises(HoldfastError, match="time zone"):
        queue.push("ambiguous", at=at.replace(tzinfo=None))


def test_until_empty_waits_for_the_rate_limit(holdfast):
    queue, done = holdfast.queue("limited"), []
    queue.configure(rateLimit=2, rateWindowMs=200)
    queue.push_all(range(5))
    queue.work(lambda item: done.append(item.value), until_empty=True)
    assert done == [0, 1, 2, 3, 4]


def test_one_group_is_listed_requeued_and_purged(holdfast):
    queue = holdfast.queue("grouped")
    queue.push_all(["a", "b", "a"], group=lambda value: value)
    for item in queue.claim(limit=2):
        item.nack("no stock", outcome="dead")
    found = queue.groups(limit=1)
    assert (found["total"], [one["group"] for one in found["groups"]]) == (2, ["a"])
    assert [item["state"] for item in queue.items(group="a")] == ["dead", "blocked"]
    for which, group in [("all", None), ([1], "a")]:
        with pytest.raises(HoldfastError, match="group must be"):
            queue.purge(which, group=group)
    assert queue.requeue(group="a") == 1
    assert queue.purge("all", group="a") == 2
    assert [item["state"] for item in queue.items()] == ["dead"]


def test_purge_rejects_anything_but_ids_dead_and_all(holdfast):
    queue = holdfast.queue("orders")
    first, second, _ = (one.id for one in queue.push_all(range(3)))
    for which in ("Dead", "failed", "", str(first), first, None, b"\x01", [str(first)], [True]):
        with pytest.raises(HoldfastError, match="which must be a list of item ids"):
            queue.purge(which)
    assert queue.purge([]) == queue.requeue([]) == queue.purge("dead") == 0
    assert queue.purge({first}) == queue.purge([second]) == queue.purge("all") == 1


async def coroutine(_argument):
    raise AssertionError("this must not run")


def generator(_argument):
    yield


@pytest.mark.parametrize(
    "handle",
    [coroutine, functools.partial(coroutine), generator, lambda one: coroutine(one)],  # noqa: PLW0108
    ids=["async def", "partial", "generator", "lambda"],
)
def test_the_threaded_client_rejects_a_function_that_would_not_run(holdfast, handle):
    queue = holdfast.queue("orders")
    queue.push_all(range(3))
    with pytest.raises(TypeError, match=r"holdfast_client\.aio"):
        queue.work(handle, until_empty=True)
    assert [item.attempt for item in queue.claim(3)] == [1, 1, 1]
    with pytest.raises(TypeError):
        holdfast.schedule("job", every="1d").run(handle)
    assert "done" not in runs(holdfast, "job")
    with pytest.raises(TypeError):
        holdfast.election("leader").run_while_leading("me", handle)


def test_sys_exit_in_a_handler_stops_only_the_worker(holdfast):
    held, queue = holdfast.lock("x").acquire(), holdfast.queue("orders")
    queue.push_all(range(3))
    with pytest.raises(SystemExit) as exited:
        queue.work(lambda _item: sys.exit(3))
    assert exited.value.code == 3
    assert [item.get("error") for item in queue.items()] == ["Exited: SystemExit(3)", None, None]
    held.confirm()


@pytest.mark.parametrize(("status", "state"), [(0, "done"), (2, "failed")])
def test_sys_exit_in_a_job_is_the_outcome_of_its_run(holdfast, status, state):
    held = holdfast.lock("x").acquire()
    with pytest.raises(SystemExit):
        holdfast.schedule("once", every="1d").run(lambda _run: sys.exit(status))
    assert runs(holdfast, "once") == [state]
    holdfast.job("regular", every=1)(lambda _run: sys.exit(status))
    holdfast.start_jobs()
    until(lambda: state in runs(holdfast, "regular"))
    held.confirm()


def test_a_job_that_a_signal_handler_exits_from_can_run_again(holdfast):
    schedule = holdfast.schedule("job", on_abandon="reclaim")
    before = signal.signal(signal.SIGUSR1, lambda *_: sys.exit(0))
    try:
        with pytest.raises(SystemExit):
            schedule.run(lambda _run: signal.raise_signal(signal.SIGUSR1), slot=1000)
    finally:
        signal.signal(signal.SIGUSR1, before)
    until(lambda: schedule.claim(1000))


def test_sys_exit_in_a_callback_or_codec_leaves_the_client_working(holdfast):
    with pytest.raises(SystemExit):
        holdfast.queue("orders", Codec(encode=sys.exit)).push(1)
    live, seen = holdfast.kv.live("conf/"), []
    live.on_change(sys.exit)
    live.on_change(seen.append)
    holdfast.kv.put("conf/a", "1")
    until(lambda: seen)


@pytest.mark.parametrize("group", [None, "one"])
def test_an_unreadable_item_does_not_end_the_backlog(holdfast, group):
    done = []
    for name in ("work", "claim"):
        holdfast.queue(name).configure(maxAttempts=1, blockOnDead=False)
        holdfast.queue(name, RAW).push_all(["not JSON"] * 2, group=group)
        holdfast.queue(name).push_all(range(3), group=group)
    holdfast.queue("work").work(lambda item: done.append(item.value), until_empty=True)
    assert done == [0, 1, 2]
    assert [item.value for item in holdfast.queue("claim").claim()] == [0]


def test_an_item_whose_acknowledgement_is_rejected_is_given_back(holdfast, monkeypatch):
    ack, rejected, attempts = Item.ack, [], []

    def reject_once(item, **options):
        steps = [] if rejected else [{"noSuchStep": {}}]
        rejected.append(item.token)
        return ack(item, also=steps, **options)

    monkeypatch.setattr(Item, "ack", reject_once)
    queue = holdfast.queue("orders")
    queue.push(1)
    queue.work(lambda item: attempts.append(item.attempt), until_empty=True)
    assert attempts == [1, 1]


def test_values_that_other_languages_cannot_parse_are_rejected(holdfast):
    with pytest.raises(ValueError, match="JSON"):
        holdfast.queue("orders").push({"mean": float("nan")})
    with holdfast.registry("web").register(1) as one, pytest.raises(ValueError, match="JSON"):
        one.update(float("inf"))


def test_on_error_receives_the_failures_of_handlers(holdfast):
    queue, seen = holdfast.queue("orders"), []
    queue.configure(maxAttempts=1)

    async def report(error, item):
        seen.append((type(error), item.value))

    async def divide(item):
        return 1 / item.value

    async def main():
        async with aio.connect() as hf:
            await hf.queue("orders").work(divide, until_empty=True, on_error=report)

    queue.push(0)
    asyncio.run(main())
    queue.push("text")
    queue.work(
        lambda item: 1 / item.value,
        until_empty=True,
        on_error=lambda error, item: seen.append((type(error), item.value)),
    )
    until(lambda: seen == [(ZeroDivisionError, 0), (TypeError, "text")])


def test_a_time_zone_may_be_an_object(holdfast):
    claim = holdfast.schedule("job", every="1d", tz=ZoneInfo("Asia/Kolkata")).claim()
    assert claim.slot % 86_400_000 == 18.5 * 3_600_000


def test_the_keys_of_a_queue_and_of_a_sequence_are_dropped(holdfast):
    queue, numbers = holdfast.queue("keyed"), holdfast.sequence("keyed")
    queue.push_all(range(1000), dedupe_key=str)
    queue.push("last", dedupe_key="last")
    assert queue.drop_keys(reason="a test") == 1001
    assert queue.inspect()["ready"] == 1001
    assert numbers.next(key="a") == 1
    assert numbers.drop_keys(reason="a test") == 1
    assert numbers.next(key="a") == 2
