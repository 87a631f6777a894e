"""A client of an overloaded cluster must not add to the load, but must still leave a dead node."""

from __future__ import annotations

import random

import pytest
from fake_cluster import World

from holdfast_client._core.call import Call


def holder(is_crowded):
    """Returns a client at the first node, whose lease has just been renewed."""
    world = World(5000 if is_crowded else 500)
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
    # The first node has had one further handshake, as the last chance of the lease.
    assert ([one.node for one in world.connections], world.open) == ([0, 1, 2, 0], [0, 1, 1])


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
    world = World(5000)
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


def test_kept_handshakes_are_closed_within_5_s_once_no_call_needs_a_connection():
    world = World()
    world.states = ["overloaded"] * 3
    world.client().requests.run(Call("kv.get", {}, lambda _ok, _error: None), 9000)
    world.pass_time(11_000)
    assert world.connections[0].is_open
    world.pass_time(3000)
    assert world.open == [0, 0, 0]
