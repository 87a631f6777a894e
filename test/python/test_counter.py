"""A counter rejects what is no number, and one client's additions run in turn."""

from __future__ import annotations

import asyncio
import json
from pathlib import Path

import pytest
from until import soon

from holdfast_client import HoldfastError, aio
from holdfast_client._aio.kv import Kv


@pytest.fixture
def run(holdfast_cluster, holdfast):
    def run(work):
        async def main():
            async with aio.connect(holdfast_cluster.endpoints) as hf:
                return await asyncio.wait_for(work(hf), 60)

        return asyncio.run(main())

    return run


@pytest.fixture
def writes(monkeypatch):
    """Records the writes. A write waits for the event `gate`, if the test has set one."""

    class Writes(list):
        gate = None

    seen, put = Writes(), Kv.put

    async def recorded(self, key, value, **options):
        seen.append(value)
        if seen.gate is not None:
            await seen.gate.wait()
        return await put(self, key, value, **options)

    monkeypatch.setattr(Kv, "put", recorded)
    return seen


@pytest.mark.parametrize("value", ["1,000", "nan", "inf"])
def test_a_value_that_is_no_finite_number_stays_unchanged(holdfast, value):
    holdfast.kv.put("n", value)
    with pytest.raises(HoldfastError, match="the key of a counter"):
        holdfast.counter("n").add()
    assert holdfast.kv.get("n").value == value


def test_the_texts_that_all_clients_accept_give_exact_sums(holdfast):
    vectors = Path(__file__).parents[2] / "clients/conformance/counters.json"
    for one in json.loads(vectors.read_bytes()):
        holdfast.kv.put("n", one["stored"])
        if one["sum"] is None:
            with pytest.raises(HoldfastError, match="must be"):
                holdfast.counter("n").add(one["delta"])
        else:
            total, expected = holdfast.counter("n").add(one["delta"]), json.loads(one["sum"])
            assert (total, type(total)) == (expected, type(expected))
        assert holdfast.kv.get("n").value == (one["sum"] or one["stored"])


def test_a_sum_that_overflows_is_not_stored(holdfast):
    holdfast.counter("n").add(2**53 - 1)
    with pytest.raises(HoldfastError, match="small enough"):
        holdfast.counter("n").add(2**53 - 1)
    assert holdfast.counter("n").get() == 2**53 - 1


def test_concurrent_additions_take_one_write_each(run, writes):
    async def work(hf):
        return await asyncio.gather(*(hf.counter("n").add() for _ in range(200)))

    assert run(work) == list(range(1, 201))
    assert len(writes) == 200


def test_a_cancelled_addition_holds_up_no_other(run, writes):
    async def work(hf):
        writes.gate = asyncio.Event()
        tasks = [asyncio.ensure_future(hf.counter("n").add(delta)) for delta in (1, 10, 100)]
        await soon(lambda: writes == ["1"])
        tasks[1].cancel()
        await asyncio.wait([tasks[1]])
        assert writes == ["1"]
        tasks[0].cancel()
        await soon(lambda: writes == ["1", "100"])
        writes.gate.set()
        return await tasks[2]

    assert run(work) == 100


def test_an_addition_does_not_wait_beyond_its_timeout_for_one_that_hangs(run, monkeypatch):
    timeouts = []

    async def unanswered(_self, _key, timeout):
        timeouts.append(timeout)
        if len(timeouts) == 1:
            await asyncio.Event().wait()
        raise HoldfastError("no response", code="UNAVAILABLE")

    async def work(hf):
        first = asyncio.ensure_future(hf.counter("n").add(timeout=3_600))
        await soon(lambda: timeouts)
        with pytest.raises(HoldfastError, match="no response"):
            await hf.counter("n").add(timeout=0.05)
        first.cancel()

    with monkeypatch.context() as patch:
        patch.setattr(Kv, "get", unanswered)
        run(work)
    # A busy machine can delay the end of the wait, which then counts as a blocked loop.
    assert timeouts[1] in (pytest.approx(0.005), pytest.approx(0.05))


@pytest.mark.parametrize(("block_s", "read_timeout"), [(280, 30), (400, 300)])
def test_waiting_additions_succeed_after_the_program_has_blocked_its_loop(
    run, monkeypatch, block_s, read_timeout
):
    get, timeouts, blocked_ms = Kv.get, [], [0]

    async def recorded(self, key, timeout):
        timeouts.append(timeout)
        return await get(self, key, timeout=timeout)

    async def work(hf):
        counter = hf.counter("n")
        now = counter._context.now
        patch.setattr(counter._context, "now", lambda: now() + blocked_ms[0])

        async def add_and_block():
            await counter.add(timeout=300)
            blocked_ms[0] = block_s * 1000

        await asyncio.gather(add_and_block(), counter.add(timeout=300))
        return await counter.get(timeout=300)

    with monkeypatch.context() as patch:
        patch.setattr(Kv, "get", recorded)
        assert run(work) == 2
    assert timeouts[1] == pytest.approx(read_timeout)
