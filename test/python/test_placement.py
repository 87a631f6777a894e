"""Which node a client connects to."""

import json

from fake_platform import FakePlatform

from holdfast_client._core.call import Call
from holdfast_client._core.endpoints import urls_of
from holdfast_client._core.engine import Engine


class Connection:
    """A connection to a healthy cluster whose leader is the node b."""

    partial_bytes = 0

    def __init__(self, platform, url, events):
        self.platform, self.events, self.is_open = platform, events, True
        self.node = "a" if "//a:" in url else "b"
        platform.soon(events.on_open)

    def send(self, frame):
        known = {"clusterId": "c", "nodeId": self.node, "leader": "b", "leaderUrls": ["http://b:1"]}
        ok = {**known, "members": [{"id": "b", "clientUrls": ["http://b:1"]}]}
        replies = [
            {"welcome": known} if "hello" in one else {"id": one["id"], "ok": ok}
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
    engine = Engine(platform, urls_of("a:1,b:1"), "0" * 16)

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
