"""Callers that share a client: none of them ends, or waits for, what another one needs."""

from __future__ import annotations

import asyncio
import json
import threading
from types import SimpleNamespace

import pytest
from until import PATIENCE, soon
from websockets.asyncio.server import serve

from holdfast_client import HoldfastError, Unavailable, aio
from holdfast_client._aio.registry import Members
from holdfast_client._sync.runner import Runner

WELCOME = {"clusterId": "c", "nodeId": "1", "leader": "1", "leases": [], "paceMs": 60_000}


def test_a_patient_caller_waits_longer_for_the_lease_than_the_first_one():
    async def main():
        can_grant = asyncio.Event()

        async def answer(socket, request):
            if request["op"] == "lease.grant":
                await can_grant.wait()
            ok = {"lease": "a1", "ttlMs": 60_000, "revision": 7}
            await socket.send(json.dumps([{"id": request["id"], "ok": ok}]))

        async def node(socket):
            answering = []
            async for frame in socket:
                for message in json.loads(frame):
                    if "hello" in message:
                        await socket.send(json.dumps([{"welcome": WELCOME}]))
                    elif "op" in message:
                        answering.append(asyncio.ensure_future(answer(socket, message)))

        async with serve(node, "127.0.0.1", 0, subprotocols=["holdfast.v1.json"]) as server:
            port = server.sockets[0].getsockname()[1]
            async with aio.connect(f"http://127.0.0.1:{port}", ttl=60) as hf:
                session = hf.session()

                def put(timeout):
                    return hf.kv.put("a", "1", session=session, timeout=timeout)

                first = asyncio.ensure_future(put(1))
                patient = asyncio.ensure_future(put(PATIENCE))
                for one in (first, put(0.5)):
                    with pytest.raises(Unavailable):
                        await one
                can_grant.set()
                assert (await patient).revision == 7

    asyncio.run(main())


def test_a_closed_session_gives_no_lock(holdfast_cluster, holdfast):
    async def main():
        async with aio.connect(holdfast_cluster.endpoints) as hf:
            session = hf.session()
            async with hf.lock("x"):
                # Its end is awaited before the lease is given back.
                waiting = asyncio.ensure_future(session.lock("x").acquire())
                while (await hf.lock("x").inspect())["waiterCount"] == 0:
                    await asyncio.sleep(0.01)
                closing = asyncio.ensure_future(session.close())
                while not session.is_closed:
                    await asyncio.sleep(0)
                for one in (session.lock("y").acquire(), waiting):
                    with pytest.raises(HoldfastError, match="session is closed"):
                        await one
                await closing

    asyncio.run(main())


def test_a_lease_that_is_not_used_any_more_ends_with_its_last_item(holdfast_cluster, holdfast):
    """Such as after a claim of which nobody knows what it took: others must get that."""

    async def main():
        async with aio.connect(holdfast_cluster.endpoints) as hf:
            queue, session = hf.queue("orders"), hf.session()
            await queue.push_all([1, 2])
            first, second = await queue.take(session, 2, 0, 10_000)
            lease = session.lease
            session.forsake(lease)
            with pytest.raises(HoldfastError):
                await first.ack({"": ""})  # refused, so it is still claimed
            await second.ack()
            assert not first.lost
            await first.ack()
            await soon(lambda: lease.has_ended)

    asyncio.run(main())


def test_a_replaced_instance_returns_when_its_replacement_has_left(holdfast_cluster, holdfast):
    async def main():
        async with aio.connect(holdfast_cluster.endpoints) as hf:
            registry = hf.registry("api")
            old = await registry.register({"url": "old"}, id="web1")
            new = await registry.register({"url": "new"}, id="web1")
            await soon(lambda: old.is_replaced)
            with pytest.raises(HoldfastError, match="another process"):
                await old.update({"url": "old again"})
            await new.end()
            await soon(lambda: not old.is_replaced)
            assert (await hf.kv.get("api/web1")).value == '{"url": "old"}'
            await old.end()
            await soon(lambda: len(hf.context.engine.keepalive) == 0)

    asyncio.run(main())


def test_a_condition_on_a_map_may_use_the_client(holdfast):
    live = holdfast.kv.live("config/")
    outcomes = []

    def is_there(entries):
        holdfast.kv.put("config/a", "1")
        while "a" not in entries:
            holdfast.kv.get("config/a")
        return holdfast.kv.get("config/a").value

    waiting = threading.Thread(target=lambda: outcomes.append(live.until(is_there)), daemon=True)
    waiting.start()
    waiting.join(PATIENCE)
    assert outcomes == ["1"]


def test_a_key_that_is_deleted_meanwhile_does_not_disturb_a_loop_over_the_map(holdfast):
    for name in "ab":
        holdfast.kv.put(f"config/{name}", name)
    live = holdfast.kv.live("config/")
    items, values = iter(live.items()), iter(live.values())
    assert (next(items), next(values)) == (("a", "a"), "a")
    holdfast.kv.delete("config/b")
    live.until(lambda entries: len(entries) == 1, PATIENCE)
    assert (list(items), list(values)) == ([("b", "b")], ["b"])


def test_an_instance_that_comes_while_the_list_is_made_is_in_the_next_one():
    """The list is made in the thread that asks, and instances come in another one."""
    live = Live()

    class Revision(int):
        def __lt__(self, other):
            if "c" not in live:
                live.add("c", 3)
            return int(self) < int(other)

    live.add("a", Revision(1))
    live.add("b", Revision(2))
    members = Members(live)
    assert [one.id for one in members.list] == ["a", "b"]
    assert [one.id for one in members.list] == ["a", "b", "c"]


class Live(dict):
    """As much of a map that follows the cluster as its reader needs."""

    def __init__(self):
        self.listeners = []

    def add(self, name, create_revision):
        self[name] = SimpleNamespace(value="1", create_revision=create_revision)
        for listener in self.listeners:
            listener([name])

    def entry(self, name):
        return self[name]

    def on_change(self, listener):
        self.listeners.append(listener)


def test_a_call_during_a_close_learns_of_it():
    runner, late = Runner(), []

    async def begin_late():
        """Another thread begins a call just when the loop ends."""
        try:
            await asyncio.Event().wait()
        finally:
            call = threading.Thread(target=lambda: late.append(outcome_of(runner)), daemon=True)
            call.start()
            late.append(call)

    with pytest.raises(HoldfastError, match="closed"):
        closing = threading.Timer(0.1, runner.stop)
        closing.start()
        runner.run(begin_late())
    closing.join()
    call = late[0]
    call.join(PATIENCE)
    assert [type(one) for one in late[1:]] == [Unavailable]
    assert isinstance(outcome_of(runner), Unavailable)


def outcome_of(runner):
    async def wait():
        await asyncio.Event().wait()

    try:
        return runner.run(wait())
    except Exception as error:
        return error
