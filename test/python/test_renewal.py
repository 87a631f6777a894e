"""A client that reconnects renews its leases in the frame of its hello message."""

from __future__ import annotations

import json

import pytest
from fake_platform import FakePlatform

from holdfast_client._core.call import Call
from holdfast_client._core.endpoints import urls_of
from holdfast_client._core.engine import Engine
from holdfast_client._core.lease import Lease
from holdfast_client._core.platform import FOREVER

TTL = 15_000
LINKED = {"linkedUrls": [f"http://{name}:1" for name in "abc"]}
WELCOME = {"welcome": {"clusterId": "c", "nodeId": "1", "leader": "2", "paceMs": 1000, **LINKED}}


class Wire:
    """A connection on which the test plays the node."""

    partial_bytes = 0

    def __init__(self, events):
        self.events, self.frames, self.is_open = events, [], True

    def send(self, frame):
        self.frames.append(json.loads(frame))

    def close(self):
        self.is_open = False

    def tell(self, *messages):
        self.events.on_frame(json.dumps(messages).encode())

    def ops(self):
        return [
            one.get("op", "hello") for sent in self.frames for one in sent if "probe" not in one
        ]

    def renewed(self, **status):
        """Returns the response to the keep-alive that accompanied the hello."""
        status = status or {"ttlMs": TTL, "remainingMs": TTL}
        return {"id": self.frames[0][1]["id"], "ok": {"leases": [{"lease": "a1", **status}]}}


class Holder(FakePlatform):
    """A client that has held a lease for two seconds."""

    def __init__(self):
        super().__init__()
        self.wires, self.first_event = [], "on_open"
        self.engine = Engine(self, urls_of("a:1,b:1,c:1"))
        self.engine.link.want()
        self.pass_time(0)
        self.wires[0].tell(WELCOME)
        self.lease = Lease(self, "a1", TTL, 3000, self.now())
        self.engine.keepalive.add(self.lease)
        self.pass_time(2000)

    def dial(self, _url, events):
        self.wires.append(Wire(events))
        self.soon(getattr(events, self.first_event))
        return self.wires[-1]

    def reconnect(self):
        self.wires[-1].events.on_close("the node crashed", None)
        self.pass_time(0)
        return self.wires[-1]

    def move(self):
        """Makes the client busy, so that it dials the leader."""
        wire = self.wires[0]
        status = {**WELCOME["welcome"], "members": [{"id": "2", "clientUrls": ["http://c:1"]}]}
        while len(self.wires) == 1:
            self.engine.requests.run(Call("kv.get", {}, lambda _ok, _error: None), FOREVER)
            self.pass_time(0)
            frames, wire.frames = wire.frames, []
            requests = [one for frame in frames for one in frame if "id" in one]
            wire.tell(*({"id": one["id"], "ok": status} for one in requests))
        return self.wires[1]


@pytest.mark.parametrize("order", ["one frame", "separate frames"])
def test_one_round_trip_renews_the_lease_ahead_of_other_requests(order):
    holder = Holder()
    holder.engine.requests.run(Call("kv.put", {"key": "k"}, lambda _ok, _error: None), FOREVER)
    wire, sent_at = holder.reconnect(), holder.now()
    assert [len(frame) for frame in wire.frames] == [2]
    holder.pass_time(700)
    if order == "separate frames":
        wire.tell(WELCOME)
        wire.tell(wire.renewed())
    else:
        wire.tell(WELCOME, wire.renewed())
    assert holder.lease.stamp == sent_at
    # The next keep-alive is due a third of the TTL after the renewal, and no sooner.
    holder.pass_time(3900)
    assert wire.ops() == ["hello", "lease.keepalive", "kv.put"]


def test_a_response_that_follows_the_welcome_still_renews_the_lease():
    holder = Holder()
    wire, sent_at = holder.reconnect(), holder.now()
    holder.pass_time(50)
    wire.tell(WELCOME)
    wire.tell(wire.renewed())
    assert holder.lease.stamp == sent_at


def test_a_renewal_that_failed_is_sent_again_after_the_welcome():
    holder = Holder()
    wire, stamp = holder.reconnect(), holder.lease.stamp
    wire.tell(WELCOME, {"id": wire.renewed()["id"], "error": {"code": "NO_QUORUM", "message": ""}})
    assert holder.lease.stamp == stamp
    assert wire.ops() == ["hello", "lease.keepalive", "lease.keepalive"]


def test_the_renewal_reports_a_lease_that_has_ended():
    holder = Holder()
    wire = holder.reconnect()
    wire.tell(WELCOME, wire.renewed(ended={"reason": "revoked"}))
    assert holder.lease.loss.reason == "revoked"


def test_a_holder_waits_one_pace_for_a_host_that_has_accepted_the_connection():
    holder = Holder()
    holder.first_event = "on_reached"
    busy = holder.reconnect()
    # A handshake is kept only while the client needs a connection, and the lease will be lost.
    holder.engine.requests.run(Call("kv.get", {}, lambda _ok, _error: None), FOREVER)
    holder.pass_time(999)
    assert len(holder.wires) == 2
    holder.pass_time(1)
    assert len(holder.wires) > 2
    holder.pass_time(58_999)
    assert busy.is_open
    holder.pass_time(2)
    assert not busy.is_open


def test_a_move_to_a_node_of_another_cluster_does_not_end_the_lease():
    holder = Holder()
    wire = holder.move()
    holder.pass_time(10)
    stranger = {"welcome": {**WELCOME["welcome"], "clusterId": "other", "nodeId": "2"}}
    wire.tell(stranger, wire.renewed(ended={"reason": "expired"}))
    assert holder.lease.is_proven
    assert [one.is_open for one in holder.wires] == [True, False]


def test_a_move_that_hangs_does_not_delay_the_search_for_a_replacement():
    holder = Holder()
    hanging = holder.move()
    holder.engine.link.on_verdict("silent", True)
    assert not hanging.is_open
    assert len(holder.wires) == 3
