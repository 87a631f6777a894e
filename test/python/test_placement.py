"""Which node a client connects to."""

import json

import pytest
from fake_cluster import World
from fake_platform import FakePlatform

from holdfast_client._core.call import Call
from holdfast_client._core.endpoints import urls_of
from holdfast_client._core.engine import Engine
from holdfast_client._core.streams import Stream


class Connection:
    """A connection to a healthy cluster whose leader is the node b."""

    partial_bytes = 0

    def __init__(self, platform, url, events):
        self.platform, self.events, self.is_open = platform, events, True
        self.node = "a" if "//a:" in url else "b"
        platform.soon(events.on_open)

    def send(self, frame):
        known = {"clusterId": "c", "nodeId": self.node, "leader": "b", "leaderUrls": ["http://b:1"]}
        known |= {"paceMs": 1000, "serving": True}
        ok = {**known, "members": [{"id": "b", "clientUrls": ["http://b:1"]}]}
        replies = [
            {"welcome": known}
            if "hello" in one
            else {"id": one.get("id", one.get("probe")), "ok": ok}
            for one in json.loads(frame)
        ]
        self.platform.soon(lambda: self.events.on_frame(json.dumps(replies).encode()))

    def close(self):
        self.is_open = False


def test_only_a_busy_client_moves_to_the_leader():
    platform, connections, errors = FakePlatform(), [], []

    def dial(url, events):
        connections.append(Connection(platform, url, events))
        return connections[-1]

    platform.dial = dial
    platform.random = lambda: 0.0
    engine = Engine(platform, urls_of("a:1,b:1"))

    def nodes_after(writes):
        for _ in range(writes):
            call = Call("kv.put", {"key": "k"}, lambda _ok, error: errors.append(error))
            engine.requests.run(call, 1000)
        platform.pass_time(10)
        return [one.node for one in connections if one.is_open]

    assert nodes_after(49) == ["a"]
    assert nodes_after(1) == ["b"]
    assert nodes_after(1) == ["b"]
    assert errors == [None] * 51


@pytest.mark.parametrize(("has_history", "expected"), [(False, [1, 0, 0]), (True, [0, 1, 0])])
def test_only_a_stream_with_a_history_keeps_a_client_from_returning(has_history, expected):
    world = World()
    world.states[0] = "down"
    engine, _lease = world.add_holder(preferred=urls_of("node0:1"))
    stream = Stream(engine.streams, "partition.observe", {}, has_history=has_history)
    starts = []
    stream.on_start = starts.append
    engine.streams.add(stream)
    world.pass_time(1000)
    world.states[0] = "healthy"
    world.pass_time(60_000)
    assert world.open == expected
    assert len(starts) == (1 if has_history else 2)
