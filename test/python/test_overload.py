"""A client of an overloaded cluster must not add to the load, but must still leave a dead node."""

from __future__ import annotations

import json
import random

import pytest
from fake_platform import FakePlatform

from holdfast_client._core.call import Call
from holdfast_client._core.endpoints import urls_of
from holdfast_client._core.engine import Engine
from holdfast_client._core.lease import Lease


class Connection:
    partial_bytes = 0

    def __init__(self, world, node, events):
        self.world, self.node, self.events = world, node, events
        self.is_open = True

    def send(self, frame):
        replies = [self.world.reply(self.node, message) for message in json.loads(frame)]
        text = json.dumps([reply for reply in replies if reply is not None])
        if text != "[]":
            self.world.soon(lambda: self.events.on_frame(text.encode()))

    def close(self):
        self.is_open = False


class World(FakePlatform):
    """Each of three nodes is healthy, down, overloaded, partitioned, writeless or rejecting."""

    def __init__(self, is_crowded):
        super().__init__()
        self.is_crowded, self.states, self.connections = is_crowded, ["healthy"] * 3, []
        self.random = lambda: 0.0

    def dial(self, url, events):
        node = int(url.split("node")[1][0])
        connection = Connection(self, node, events)
        if self.states[node] == "down":
            self.soon(lambda: events.on_close("refused", None))
            return connection
        self.connections.append(connection)
        self.soon(events.on_reached if self.states[node] == "overloaded" else events.on_open)
        return connection

    def reply(self, node, message):
        state, op = self.states[node], message.get("op")
        if state == "overloaded" or (state == "writeless" and op == "kv.put"):
            return None
        if "hello" in message:
            return {"welcome": {"clusterId": "c", "nodeId": "1", "leader": "1"}}
        if state == "partitioned":
            return None
        if state == "rejecting" and op == "kv.put":
            return {"id": message["id"], "error": {"code": "UNAVAILABLE", "message": "no"}}
        leases = [{"lease": one, "remainingMs": 1} for one in message["params"].get("leases", [])]
        ok = {"leases": leases, "crowded": self.is_crowded, "state": "ready"}
        return {"id": message["id"], "ok": ok}

    def kill(self, node):
        self.states[node] = "down"
        for connection in list(self.connections):
            if connection.node == node and connection.is_open:
                connection.events.on_close("reset", None)

    @property
    def open(self):
        return [sum(c.is_open and c.node == node for c in self.connections) for node in range(3)]

    def client(self):
        return Engine(self, urls_of("node0:1,node1:1,node2:1"), "0" * 16)

    def add_holder(self):
        engine, lease = self.client(), Lease(self, "a1", 15_000, 3000, self.now())
        engine.keepalive.add(lease)
        engine.link.want()
        return engine, lease


def holder(is_crowded):
    """Returns a client at the first node, whose lease has just been renewed."""
    world = World(is_crowded)
    engine, lease = world.add_holder()
    world.pass_time(5001)
    return world, engine, lease


def keep_writing(engine):
    """Repeats a write that times out, so no single request is overdue for long."""

    def done(_ok, error):
        if error is not None:
            keep_writing(engine)

    engine.requests.run(Call("kv.put", {}, done), 10_000)


@pytest.mark.parametrize("is_crowded", [False, True])
def test_accepted_handshakes_outlast_the_lease_and_are_not_repeated(is_crowded):
    world, engine, lease = holder(is_crowded)
    world.states[1:] = ["overloaded"] * 2
    world.kill(0)
    keep_writing(engine)
    world.pass_time(45_000)
    assert (lease.is_proven, len(world.connections), world.open) == (False, 3, [0, 1, 1])
    world.states[0] = "healthy"
    world.pass_time(11_000)
    assert world.open == [1, 0, 0]


def test_a_replacement_keeps_its_handshakes_when_the_lease_and_the_connection_are_lost():
    world, engine, _lease = holder(True)
    world.states = ["overloaded"] * 3
    keep_writing(engine)
    world.pass_time(15_000)
    world.kill(0)
    world.pass_time(20_000)
    assert (len(world.connections), world.open) == (3, [0, 1, 1])


def test_a_client_without_a_lease_waits_longer_on_each_new_connection():
    world = World(False)
    world.states = ["writeless"] * 3
    keep_writing(world.client())
    world.pass_time(11_000)
    assert len(world.connections) == 2
    world.pass_time(16_000)
    assert len(world.connections) == 3


@pytest.mark.parametrize("state", ["writeless", "rejecting"])
@pytest.mark.parametrize(("is_crowded", "limit"), [(False, 8000), (True, 32_000)])
def test_a_node_that_serves_no_write_is_trusted_for_a_limited_time(state, is_crowded, limit):
    world, engine, lease = holder(is_crowded)
    world.pass_time(2000)
    world.states[0] = state
    keep_writing(engine)
    world.pass_time(limit - 100)
    assert len(world.connections) == 1
    world.pass_time(2500)
    assert (world.open, lease.is_proven) == ([0, 1, 0], True)


def test_a_client_of_a_crowded_cluster_leaves_a_frozen_node_in_time():
    world, _engine, lease = holder(True)
    world.states[0] = "overloaded"
    world.pass_time(15_000)
    assert (world.open, lease.is_orphan, lease.is_proven) == ([0, 1, 0], False, True)


@pytest.mark.parametrize(
    ("is_crowded", "age", "delay"), [(False, 1000, 0), (True, 1000, 410), (True, 4800, 30)]
)
def test_the_most_urgent_lease_reconnects_first(is_crowded, age, delay):
    world, _engine, _lease = holder(is_crowded)
    world.pass_time(age)
    world.kill(0)
    if delay:
        world.pass_time(delay - 2)
        assert len(world.connections) == 1
    world.pass_time(4)
    assert len(world.connections) == 2


def test_a_crowded_fleet_is_even_again_before_each_kill():
    world = World(True)
    world.random = random.Random(1).random
    for _ in range(12):
        world.add_holder()
    world.pass_time(6000)
    homes = world.open
    for node in (0, 1, 0, 1, 0):
        world.kill(node)
        world.pass_time(8000)
        world.states[node] = "healthy"
        world.pass_time(52_000)
        assert world.open == homes


def test_a_lease_is_renewed_at_the_third_endpoint_while_two_handshakes_get_no_response():
    world, _engine, lease = holder(True)
    world.pass_time(4000)
    world.kill(0)
    world.states = ["healthy", "overloaded", "overloaded"]
    world.pass_time(8000)
    assert (world.open, lease.is_orphan, lease.is_proven) == ([1, 0, 0], False, True)


def test_a_single_endpoint_is_dialled_again_beside_a_candidate_that_is_silent_for_4_s():
    world = World(False)
    world.states[0] = "partitioned"
    engine = Engine(world, urls_of("https://node0:1"), "0" * 16)
    engine.keepalive.add(Lease(world, "a1", 60_000, 3000, world.now()))
    engine.link.want()
    while world.open[0] < 2:
        world.pass_time(100)
    world.pass_time(3800)
    assert world.open[0] == 2
    world.pass_time(400)
    assert world.open[0] == 3


@pytest.mark.parametrize("is_after_failover", [False, True])
def test_without_a_lease_a_silent_crowded_node_gets_more_time_only_after_a_failover(
    is_after_failover,
):
    world = World(True)
    world.states = ["writeless"] * 3
    engine = world.client()
    engine.link.patience.renewed(True)
    keep_writing(engine)
    world.pass_time(10)
    if is_after_failover:
        world.kill(0)
    world.pass_time(7000)
    # The second connection follows either the failover or the silence.
    assert len(world.connections) == 2


def test_kept_handshakes_are_closed_within_5_s_once_no_call_needs_a_connection():
    world = World(False)
    world.states = ["overloaded"] * 3
    world.client().requests.run(Call("kv.get", {}, lambda _ok, _error: None), 9000)
    world.pass_time(11_000)
    assert world.connections[0].is_open
    world.pass_time(3000)
    assert world.open == [0, 0, 0]
