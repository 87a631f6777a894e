"""A slow name lookup or token function delays a connection, but does not prevent it."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

from fake_cluster import World

from holdfast_client._aio.shared_request import SharedRequest


def test_attempts_wait_for_a_slow_token_without_piling_up():
    world, waiting = World(), []
    world.endpoints, world.token = "node0:1", waiting.append
    engine, _lease = world.add_holder(ttl=60_000)
    world.pass_time(20_000)
    assert "the request for a token" in engine.link.last_failure
    for callback in waiting:
        callback("token", None)
    world.pass_time(0)
    assert engine.link.is_open
    assert len(world.connections) == 1


def test_a_slow_lookup_leaves_the_node_its_whole_time():
    world = World()
    world.endpoints = "node0:1"

    def dial(url, events):
        wire = World.dial(world, url, SimpleNamespace(on_open=lambda: None))
        wire.events = events
        events.on_lookup()
        if len(world.connections) == 1:
            world.after(2900, lambda: events.choose(["address"]))
            world.after(3500, events.on_open)
        return wire

    world.dial = dial
    engine, _lease = world.add_holder()
    world.pass_time(3600)
    assert engine.link.is_open


def test_callers_share_a_request_until_it_seems_to_hang():
    async def main():
        real, now, pending = asyncio.get_running_loop(), [0], []
        loop = SimpleNamespace(
            time=lambda: now[0], create_task=real.create_task, create_future=real.create_future
        )

        async def request():
            pending.append(real.create_future())
            return await pending[-1]

        shared, results = SharedRequest(request), []
        for now[0] in range(3):
            results.append(shared.join(loop))
            await asyncio.sleep(0)
        assert len(pending) == 2
        pending[1].set_result("found")
        assert await asyncio.gather(*results) == ["found"] * 3
        assert not shared.join(loop).done()

    asyncio.run(main())
