"""A holder whose responses are late keeps its connection until another one is better."""

from __future__ import annotations

import json

import pytest
from fake_platform import FakePlatform

from holdfast_client._core.call import Call
from holdfast_client._core.endpoints import urls_of
from holdfast_client._core.engine import Engine
from holdfast_client._core.lease import Lease
from holdfast_client._core.platform import FOREVER

TTL = 5000
NO_QUORUM = "NO_QUORUM"


class Wire:
    """A connection to a node that answers keep-alives `late` ms late, or has no quorum."""

    partial_bytes = 0

    def __init__(self, platform, node, late, events):
        self.platform, self.node, self.late, self.events = platform, node, late, events
        self.is_open = True
        self.requests = []
        self.leases = []

    def send(self, frame):
        for message in json.loads(frame):
            if "hello" in message:
                self.leases = message["hello"].get("leases", [])
                linked = [f"http://node{n}:1" for n in range(len(self.platform.urls))]
                welcome = {"clusterId": "c", "nodeId": "1", "leader": "1", "linkedUrls": linked}
                self.reply(0, {"welcome": {**welcome, "paceMs": 1000, "serving": True}})
                continue
            self.requests.append(message)
            if message.get("op") != "lease.keepalive":
                continue
            if self.late == NO_QUORUM:
                self.reply(0, {"id": message["id"], "error": {"code": NO_QUORUM, "message": ""}})
            else:
                renewed = {"lease": "a1", "ttlMs": TTL, "remainingMs": TTL}
                self.reply(self.late, {"id": message["id"], "ok": {"leases": [renewed]}})

    def reply(self, after_ms, message):
        self.platform.after(after_ms, lambda: self.events.on_frame(json.dumps([message]).encode()))

    def close(self):
        self.is_open = False


class Holder(FakePlatform):
    """A client with one lease, connected to the first node."""

    def __init__(self, *late):
        super().__init__()
        self.late = late
        self.wires = []
        self.urls = urls_of([f"node{n}:1" for n in range(len(late))])
        self.engine = Engine(self, self.urls)
        self.engine.link.want()
        self.pass_time(1)
        self.lease = Lease(self, "a1", TTL, 1000, self.now())
        self.engine.keepalive.add(self.lease)

    def random(self):
        return 0.0

    def dial(self, url, events):
        node = self.urls.index(url)
        self.wires.append(Wire(self, node, self.late[node], events))
        self.soon(events.on_open)
        return self.wires[-1]

    def open_nodes(self):
        return [wire.node for wire in self.wires if wire.is_open]


@pytest.mark.parametrize("late", [[1500], [1500] * 3, [2200] * 3, [2000, NO_QUORUM]])
def test_the_lease_and_the_connection_are_kept_if_no_node_is_better(late):
    holder = Holder(*late)
    holder.pass_time(60_000)
    assert holder.lease.remaining > 0
    assert holder.wires[0].is_open


def test_open_requests_move_to_the_replacement_and_other_candidates_only_see_keepalives():
    holder = Holder(FOREVER, NO_QUORUM, 0)
    holder.engine.requests.run(Call("kv.put", {"key": "k"}, lambda _ok, _error: None), FOREVER)
    holder.pass_time(3000)  # One pace each for the probe, its response and the cut-off node.
    silent, cut_off, healthy = holder.wires
    assert {request["op"] for request in cut_off.requests} == {"lease.keepalive"}
    assert silent.requests[0]["id"] in [r["id"] for r in healthy.requests if r["op"] == "kv.put"]
    assert holder.open_nodes() == [2]
    assert holder.lease.remaining > 3000


def test_when_no_node_answers_the_lease_is_lost_on_time():
    holder = Holder(FOREVER, FOREVER)
    holder.pass_time(3800)
    assert holder.lease.remaining > 0
    assert holder.open_nodes() == [0, 1, 0]
    holder.pass_time(500)
    assert holder.lease.remaining == 0


def test_closing_the_client_closes_the_candidates():
    holder = Holder(FOREVER, FOREVER)
    holder.pass_time(3300)
    holder.engine.close()
    holder.pass_time(10_000)
    assert holder.open_nodes() == []


def test_a_replacement_names_a_lease_that_was_granted_while_it_was_being_tried():
    holder = Holder(FOREVER, 600)
    while len(holder.wires) < 2 or not holder.wires[1].requests:
        holder.pass_time(10)
    holder.engine.keepalive.add(Lease(holder, "b2", TTL, 1000, holder.now()))
    while holder.wires[0].is_open:
        holder.pass_time(10)
    assert [wire.leases for wire in holder.wires if wire.is_open] == [["a1", "b2"]]
