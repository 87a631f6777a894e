"""What the client logs about a thread that outlives a lock's cancelled block."""

from __future__ import annotations

import asyncio

import pytest
from granting_node import ENDPOINT, GrantingNode
from test_failed_blocks import WARNING, Probe, cancel, hold, in_another_thread
from until import PATIENCE, soon

from holdfast_client import aio
from holdfast_client._aio import tenancy


@pytest.fixture(autouse=True)
def node(monkeypatch):
    return GrantingNode(monkeypatch)


async def outliving_thread(**options):
    hf, probe = aio.connect(ENDPOINT, **options), Probe()
    await cancel(hf, hold(hf, lambda held: asyncio.to_thread(probe, held)), probe)
    return probe


@pytest.mark.parametrize(("aborts", "warnings"), [(False, 1), (True, 0)])
def test_an_unrequested_order_to_stop_is_logged_once(aborts, warnings, monkeypatch, caplog):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", 0)

    async def main():
        probe = await outliving_thread(abort_on_failure=aborts)
        assert "check" in await probe.read()

    asyncio.run(main())
    assert caplog.text.count("is now told to stop") == warnings


def test_a_thread_that_finishes_in_time_is_not_logged_as_stopped(node, monkeypatch, caplog):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", PATIENCE)

    async def main():
        probe = await outliving_thread()
        assert await probe.read() == set()
        await soon(lambda: node.of("lock.release"))
        probe.held._block._stops_threads_at = 0
        assert not probe.held.lost
        assert "told to stop" not in caplog.text

    asyncio.run(main())


@pytest.mark.parametrize("has_watchdog", [False, True])
def test_only_other_threads_are_warned_that_lost_stays_false(has_watchdog, monkeypatch, caplog):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", PATIENCE)

    async def main():
        probe = await outliving_thread()
        if has_watchdog:
            assert not in_another_thread(lambda: probe.held.lost)
        await probe.read()
        assert (WARNING in caplog.text) == has_watchdog

    asyncio.run(main())
