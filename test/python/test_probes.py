"""A client leaves a node that is silent or not serving, and stays at a node that is only slow."""

from __future__ import annotations

import json

import pytest
from fake_cluster import World

from holdfast_client import HoldfastError, aio
from holdfast_client._core.call import Call
from holdfast_client._core.endpoints import urls_of
from holdfast_client._core.streams import Stream


def run(engine, op, timeout=100_000):
    engine.requests.run(Call(op, {}, lambda _ok, _error: None), timeout)


def connected(pace=500):
    world = World(pace)
    engine = world.client()
    run(engine, "kv.get")
    world.pass_time(0)
    return world, engine


def watcher(pace=500):
    world, engine = connected(pace)
    engine.streams.add(Stream(engine.streams, "watch.start", {}))
    world.pass_time(0)
    return world, engine


def test_a_holder_whose_keepalives_are_answered_sends_no_probes():
    world = World()
    world.add_holder()
    world.pass_time(60_000)
    assert world.probes == []


def test_a_client_that_only_waits_probes_half_as_often_and_follows_the_pace():
    world, _engine = watcher()
    start = world.now()
    world.pass_time(3500)
    world.pace = 3000
    world.pass_time(7000)
    assert [at - start for at in world.probes] == [500, 1000, 1500, 2000, 3000, 4000, 10_000]


def test_a_late_response_does_not_make_a_client_dial_even_after_an_idle_day():
    world, engine = connected()
    world.pass_time(86_400_000)
    world.states[0] = "writeless"
    run(engine, "kv.put")
    world.pass_time(60_000)
    assert (len(world.connections), engine.service.state) == (1, "ready")


def test_a_client_whose_calls_time_out_before_a_probe_is_due_still_leaves_a_silent_node():
    world, engine = connected()
    world.states[0] = "down"
    for _ in range(4):
        run(engine, "kv.get", 100)
        world.pass_time(350)
    assert world.open == [0, 1, 0]


def test_a_client_leaves_a_node_that_is_not_serving_although_that_node_answers_its_reads():
    world, engine = connected()
    world.states[0] = "isolated"
    run(engine, "kv.put")
    for _ in range(6):
        run(engine, "kv.get")
        world.pass_time(100)
    assert world.open == [0, 1, 0]


def test_while_no_node_is_serving_a_watcher_stays_backs_off_and_says_so(caplog):
    world, engine = watcher()
    world.states = ["isolated"] * 3
    world.pass_time(60_000)
    assert (world.connections[0].is_open, engine.service.state) == (True, "no-quorum")
    assert len(world.connections) < 120
    world.states[2] = "healthy"
    world.pass_time(3000)
    assert (world.open, engine.service.state) == ([0, 0, 1], "ready")
    assert "has no quorum" in caplog.messages[0]
    assert caplog.messages[1:] == ["connected again"]


def test_a_connection_to_a_node_that_is_not_serving_is_no_recovery(caplog):
    world, engine = watcher()
    states = []
    engine.service.listeners.append(states.append)
    world.states = ["down", "isolated", "isolated"]
    world.pass_time(30_000)
    assert (states, caplog.messages[1:]) == (["connecting", "no-quorum"], [])
    world.states = ["healthy"] * 3
    world.pass_time(3000)
    assert (engine.service.state, caplog.messages[1:]) == ("ready", ["connected again"])


def test_a_silent_connection_is_kept_for_a_while_if_no_other_node_responds():
    world, engine = watcher()
    world.states = ["down"] * 3
    world.pass_time(10_000)
    assert (world.open, engine.service.state) == ([1, 0, 0], "connecting")
    world.pass_time(2000)
    assert world.open == [0, 0, 0]


def test_a_connection_that_responds_before_its_replacement_stays_in_use():
    world, _engine = watcher()
    world.probe_delay, world.states[1] = 700, "overloaded"
    world.pass_time(60_000)
    # Only the first probe is overdue, because later probes allow for the measured delay.
    assert (len(world.connections), world.open) == (2, [1, 0, 0])


def test_a_connection_is_not_silent_while_a_large_frame_arrives():
    world, _engine = watcher()
    world.probe_delay = 5000
    for _ in range(50):
        world.connections[0].partial_bytes += 1000
        world.pass_time(100)
    assert len(world.connections) == 1


def test_a_client_that_was_blocked_does_not_blame_its_node():
    world, _engine = watcher()
    world.probe_delay = 510
    world.pass_time(600)
    world.time += 3000
    world.pass_time(1000)
    assert len(world.connections) == 1


@pytest.mark.parametrize("is_name", [True, False], ids=["name", "load balancer"])
def test_a_holder_behind_one_endpoint_gets_past_two_frozen_nodes(is_name):
    world = World()
    world.endpoints = "holdfast:1"
    world.route = lambda _url, events: (
        events.choose(["0", "1", "2"]) if is_name else len(world.connections) % 3
    )
    _engine, lease = world.add_holder(5000)
    world.pass_time(1)
    world.states[:2] = ["overloaded"] * 2
    world.pass_time(10_000)
    assert (lease.is_proven, lease.is_orphan, world.open) == (True, False, [0, 0, 1])


@pytest.mark.parametrize(("state", "within"), [("down", 0), ("overloaded", 300)])
def test_a_new_client_gets_past_the_dead_first_address_of_a_name(state, within):
    world = World()
    world.endpoints, world.states[0] = "holdfast:1", state
    world.route = lambda _url, events: events.choose(["0", "1", "2"])
    run(world.client(), "kv.get")
    world.pass_time(within)
    assert world.open == [0, 1, 0]


def test_a_holder_returns_to_its_preferred_endpoint():
    world = World()
    world.states[2] = "down"
    world.add_holder(preferred=urls_of("node2:1"))
    world.pass_time(1000)
    assert world.open == [1, 0, 0]
    world.states[2] = "healthy"
    world.pass_time(45_000)
    assert world.open == [0, 0, 1]


def test_the_preferred_endpoints_in_the_environment_must_be_among_its_endpoints(monkeypatch):
    monkeypatch.setenv("HOLDFAST_ENDPOINTS", "a:1,b:1")
    monkeypatch.setenv("HOLDFAST_PREFERRED_ENDPOINTS", "c:1")
    aio.connect("d:1")
    aio.connect(preferred_endpoints=["http://B:1"])
    with pytest.raises(HoldfastError, match='"http://c:1" is not'):
        aio.connect()


def test_a_holder_gets_past_a_frozen_node_if_the_balancers_name_has_a_dead_address():
    world, turns = World(), iter([0, 0, 0, 1])
    world.endpoints, world.states[2] = "localhost:1", "down"
    world.route = lambda _url, events: (
        2 if events.choose(["::1", "127.0.0.1"]) == "::1" else next(turns)
    )
    _engine, lease = world.add_holder(5000)
    world.pass_time(1)
    world.states[0] = "overloaded"
    world.pass_time(10_000)
    assert (lease.is_proven, lease.is_orphan, world.open) == (True, False, [0, 1, 0])


def test_while_no_node_is_serving_handshakes_are_a_pace_apart():
    world, _engine = watcher(6000)
    world.states = ["isolated"] * 3
    world.pass_time(11_999)
    assert len(world.connections) == 2
    world.pass_time(1)
    assert len(world.connections) == 3


def test_a_late_response_to_the_keepalive_in_the_hello_prevents_a_further_search():
    world, held_back = World(), []
    world.states = ["down"] * 3
    _engine, lease = world.add_holder()
    world.pass_time(9000)
    reply, world.states[1] = world.reply, "healthy"
    world.reply = lambda node, one: held_back.append(one) if "op" in one else reply(node, one)
    world.pass_time(500)
    world.connections[0].events.on_frame(json.dumps([reply(1, held_back[0])]).encode())
    world.pass_time(3000)
    assert (lease.is_proven, len(world.connections)) == (True, 1)
