"""Configuring, listing and repairing the tenants of a queue."""

from __future__ import annotations

import asyncio

import pytest

from holdfast_client import HoldfastError, aio


def push(queue, *values, group=None):
    """The first letter of a value is its tenant."""
    queue.push_all(values, group=group, labels=lambda value: {"customer": value[0]})


def kill_all(queue):
    for item in queue.claim(100, wait=0):
        item.nack("failed")


@pytest.fixture
def queue(holdfast):
    queue = holdfast.queue("q")
    queue.configure(maxAttempts=1)
    queue.configure_tenants(label="customer")
    return queue


def test_only_the_given_settings_change(queue):
    queue.configure_tenants(max_claimed=2, max_items=9, return_delays_tenant=True)
    assert queue.configure_tenants(max_items=0, rate_limit=5, rate_window=1.5) == {
        "label": "customer",
        "returnDelaysTenant": True,
        "maxClaimed": 2,
        "rateLimit": 5,
        "rateWindowMs": 1500,
    }
    with pytest.raises(TypeError, match="max_claims"):
        queue.configure_tenants(max_claims=1)
    assert queue.configure_tenants(off=True) is None


def test_one_tenant_is_limited_paused_and_resumed(queue):
    push(queue, "a1", "b1")
    limits = {"maxClaimed": 1, "maxItems": 2, "rateLimit": 3, "rateWindowMs": 60_000}
    changed = queue.limit_tenant(
        "a", max_claimed=1, max_items=2, rate_limit=3, rate_window="1m", paused=True, reason="debt"
    )
    assert changed == {"limits": limits, "exception": limits, "paused": True}
    [listed] = queue.tenants(tenant="a")["tenants"]
    assert (listed["heldBy"], listed["pause"]["why"]) == ("paused", "debt")
    assert listed["pause"]["by"]
    assert queue.inspect()["claimable"] == 1
    assert queue.limit_tenant("a", clear=True, paused=False) == {"limits": {}, "paused": False}
    pages = [queue.tenants(after=after, limit=1) for after in ("", "a")]
    assert [(one["tenants"][0]["tenant"], one["more"]) for one in pages] == [
        ("a", True),
        ("b", False),
    ]


def test_items_are_listed_requeued_and_purged_by_tenant(queue):
    push(queue, "a1", group="g")
    push(queue, "a2", "b1")
    kill_all(queue)
    assert [item["value"] for item in queue.items(tenant="a", group="g")] == ['"a1"']
    assert queue.requeue(tenant="a", group="g") == 1
    assert queue.purge("dead", tenant="a") == 1
    assert queue.requeue(tenant="a") == 0
    assert queue.purge("all", tenant="a") == 1
    assert [item["value"] for item in queue.items("dead")] == ['"b1"']


def test_a_missing_tenant_never_selects_the_whole_queue(queue):
    push(queue, "a1")
    kill_all(queue)
    ids = [item["id"] for item in queue.items()]
    for tenant in (None, "", 0, 42, False):
        with pytest.raises(HoldfastError, match="tenant must be"):
            queue.purge("all", tenant=tenant)
        with pytest.raises(HoldfastError, match="tenant must be"):
            queue.requeue(tenant=tenant)
        with pytest.raises(HoldfastError, match="tenant must be"):
            queue.limit_tenant(tenant, paused=True)
    for change in (queue.purge, queue.requeue):
        with pytest.raises(HoldfastError, match="omitted if item ids"):
            change(ids, tenant="b")
    with pytest.raises(HoldfastError, match='pass "42"'):
        list(queue.items(tenant=42))
    assert queue.inspect()["dead"] == 1


def test_a_user_who_may_not_list_cannot_requeue_a_tenant():
    class Denying:
        async def request(self, op, _params, _timeout):
            if op == "queue.items":
                raise HoldfastError("denied", code="PERMISSION_DENIED")
            return {"requeued": 3}

    queue = aio.Queue(Denying(), None, "q")
    assert asyncio.run(queue.requeue()) == 3
    with pytest.raises(HoldfastError, match="denied"):
        asyncio.run(queue.requeue(tenant="a"))


def test_a_worker_gets_tenants_in_turn_and_within_their_limit(queue):
    push(queue, "a1", "a2", "a3", "b1", "b2")
    seen = []

    async def handle(item):
        seen.append(item.value)

    async def main():
        async with aio.connect() as hf:
            shared = hf.queue("q")
            await shared.work(handle, until_empty=True)
            await shared.configure_tenants(max_claimed=1)
            await shared.push_all([1, 2], labels={"customer": "a"})
            return len(await shared.claim(10, wait=0))

    assert asyncio.run(main()) == 1
    assert seen == ["a1", "b1", "a2", "b2", "a3"]
