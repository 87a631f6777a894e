"""Finding, cancelling and replacing items by their dedupe keys."""

from __future__ import annotations

import enum

import pytest

from holdfast_client import Cancellation, HoldfastError

KEY = "Müller/007"


def test_a_waiting_item_is_replaced_and_cancelled(holdfast):
    queue = holdfast.queue("q")
    batch = queue.push_all([1, 2], dedupe_key=lambda _value: KEY, dedupe_mode="replace")
    assert not batch[1].duplicate
    last = queue.push(3, dedupe_key=KEY, dedupe_mode="replace", delay="1h")
    found = queue.find(KEY)
    assert (found["id"], found["value"], found["dedupeKey"]) == (last.id, "3", KEY)
    assert queue.cancel(KEY) == Cancellation("cancelled", last.id)
    assert list(queue.items()) == []
    assert queue.find(KEY) is None
    assert queue.cancel(KEY) == Cancellation("not_found", None)


def test_a_key_runs_with_its_latest_value(holdfast):
    queue, latest = holdfast.queue("q"), {"dedupe_key": KEY, "dedupe_mode": "latest"}
    first = queue.push(1, **latest, delay="1h", max_delay="2h")
    with pytest.raises(HoldfastError, match="less than the delay"):
        queue.push(2, **latest, delay="1h", max_delay="1m")
    with pytest.raises(HoldfastError, match="less than the delay"):
        queue.push_all([2], dedupe_key=str, dedupe_mode="latest", delay="1h", max_delay="1m")
    assert queue.push(2, **latest) == first
    [item] = queue.claim()
    queue.push(3, **latest)
    assert queue.claim(wait=0) == []
    item.nack()
    assert (item.value, [one["value"] for one in queue.items()]) == (2, ["3"])


def test_a_running_item_is_interrupted_only_on_request(holdfast):
    queue = holdfast.queue("q")
    queue.push(1, dedupe_key=KEY, dedupe_mode="until_finished", dedupe=0)
    [item] = queue.claim()
    assert queue.push(2, dedupe_key=KEY, dedupe_mode="until_finished").duplicate
    assert queue.cancel(KEY) == Cancellation("running", item.id)
    assert queue.cancel(KEY, include_running=True) == Cancellation("interrupted", item.id)


def test_a_missing_key_or_an_unknown_mode_is_rejected(holdfast):
    queue = holdfast.queue("q")

    def replace(key):
        queue.push(1, dedupe_key=key, dedupe_mode="replace")

    for call in [queue.find, queue.cancel, replace]:
        for key in [None, "", 7]:
            with pytest.raises(HoldfastError, match="dedupe_key must be"):
                call(key)
    with pytest.raises(HoldfastError, match="dedupe_mode must be"):
        queue.push(1, dedupe_key=KEY, dedupe_mode="debounce")


def test_a_mode_can_be_a_member_of_a_string_enum(holdfast):
    class Mode(str, enum.Enum):
        REPLACE = "replace"

    queue = holdfast.queue("q")
    pushed = [queue.push(n, dedupe_key=KEY, dedupe_mode=Mode.REPLACE) for n in (1, 2)]
    assert [item["id"] for item in queue.items()] == [pushed[1].id]
