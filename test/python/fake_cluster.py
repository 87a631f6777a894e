"""Three fake nodes in virtual time, for tests of how a client chooses and leaves a node."""

from __future__ import annotations

import json

from fake_platform import FakePlatform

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
            delay = self.world.probe_delay if b"probe" in frame else 0
            self.world.after(delay, lambda: self.events.on_frame(text.encode()))

    def close(self):
        self.is_open = False


class World(FakePlatform):
    """Each of three nodes is healthy, down, overloaded, isolated or writeless."""

    def __init__(self, pace=500):
        super().__init__()
        self.pace, self.states, self.connections = pace, ["healthy"] * 3, []
        self.probes, self.probe_delay = [], 0
        self.route = lambda url, _events: url.split("node")[1][0]
        self.endpoints = "node0:1,node1:1,node2:1"
        self.random = lambda: 0.0

    def dial(self, url, events):
        node = int(self.route(url, events))
        connection = Connection(self, node, events)
        if self.states[node] == "down":
            self.soon(lambda: events.on_close("refused", None))
            return connection
        self.connections.append(connection)
        self.soon(events.on_reached if self.states[node] == "overloaded" else events.on_open)
        return connection

    def reply(self, node, message):
        state, op = self.states[node], message.get("op")
        if state in ("overloaded", "down") or (state != "healthy" and op == "kv.put"):
            return None
        is_serving = state != "isolated"
        paced = {"paceMs": self.pace, "serving": is_serving}
        if "hello" in message:
            linked = [f"http://{one}" for one in self.endpoints.split(",")]
            known = {"clusterId": "c", "nodeId": "1", "leader": "1", "linkedUrls": linked}
            return {"welcome": {**known, **paced}}
        if "probe" in message:
            self.probes.append(self.now())
            return {"id": message["probe"], "ok": paced}
        leases = [{"lease": one, "remainingMs": 1} for one in message["params"].get("leases", [])]
        ok = {"leases": leases, "state": "ready" if is_serving else "no-quorum", **paced}
        return {"id": message["id"], "ok": ok}

    def kill(self, node):
        self.states[node] = "down"
        for connection in list(self.connections):
            if connection.node == node and connection.is_open:
                connection.events.on_close("reset", None)

    @property
    def open(self):
        return [sum(c.is_open and c.node == node for c in self.connections) for node in range(3)]

    def client(self, **how):
        return Engine(self, urls_of(self.endpoints), **how)

    def add_holder(self, ttl=15_000, **how):
        engine, lease = self.client(**how), Lease(self, "a1", ttl, ttl / 5, self.now())
        engine.keepalive.add(lease)
        engine.link.want()
        return engine, lease
