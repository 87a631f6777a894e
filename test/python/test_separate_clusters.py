"""A name whose addresses belong to separate clusters. The conformance scenarios cover the rest."""

from __future__ import annotations

import pytest
from fake_cluster import World

from holdfast_client._core.call import Call
from holdfast_client._core.endpoints import urls_of
from holdfast_client._core.engine import Engine

NODES = {"10.0.0.1": 0, "::1": 2, "10.0.0.2": 1}


class Separate(World):
    """The name `all` has the addresses of all nodes, and each node is a cluster of its own."""

    def __init__(self):
        super().__init__()
        self.route = lambda url, events: NODES[events.choose(list(NODES))] if "all" in url else 0

    def reply(self, node, message):
        if "hello" not in message:
            return super().reply(node, message)
        linked = ["http://all:1"] if self.is_advertised else []
        welcome = super().reply(node, message)["welcome"]
        return {"welcome": {**welcome, "clusterId": f"c{node}", "linkedUrls": linked}}


@pytest.mark.parametrize(
    ("endpoints", "expected"),
    [
        ("all:1", "c0 (http://all:1 via 10.0.0.1), c1 (http://all:1 via 10.0.0.2);"),
        ("first:1,all:1", "c1 (http://all:1 via 10.0.0.2), c2 (http://all:1 via ::1);"),
    ],
)
def test_the_addresses_of_a_name_are_asked(endpoints, expected):
    world, errors = Separate(), []
    world.is_advertised = endpoints == "all:1"
    engine = Engine(world, urls_of(endpoints))
    put = Call("kv.put", {"key": "a", "value": "1"}, lambda _ok, error: errors.append(error))
    engine.requests.run(put, 10_000)
    world.pass_time(100)
    [error] = errors
    assert error.code == "SEPARATE_CLUSTERS"
    assert expected in error.message
