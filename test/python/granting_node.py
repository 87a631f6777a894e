"""A node that grants the first claim, and lets later claims wait.

The grant has the key "k" and the token 7.
"""

from __future__ import annotations

import itertools
import json

from holdfast_client._aio.platform import AsyncioPlatform

ENDPOINT = "http://granting-node.invalid:1"
CLAIMS = {"lock.acquire", "election.campaign", "queue.claim", "job.claim", "slot.claim"}
#: The operations with which work gives up its hold.
LAST_REQUESTS = {"lock.release", "election.resign", "queue.ack", "queue.nack", "slot.finish"}
RECORDED = {*CLAIMS, *LAST_REQUESTS, "job.attach", "partition.leave", "lease.revoke"}


class GrantingNode:
    def __init__(self, monkeypatch):
        #: The time limit of the grant, in seconds.
        self.limit = None
        self.unanswered = set()
        self.is_broken = False
        self.is_silent = False
        self.ended_leases = set()
        self.end_reason = "expired"
        self.cluster = "first"
        self.connections = 0
        self.requests = []
        self.granted = None
        self._reported = 0
        self._leases = itertools.count(1)
        self._loop = self._events = self._ungreeted = None
        real = AsyncioPlatform.dial

        def dial(platform, url, events):
            if "granting-node.invalid" not in url:
                return real(platform, url, events)
            self._loop = platform.loop
            platform.soon(events.on_open)
            return Wire(self, events)

        monkeypatch.setattr(AsyncioPlatform, "dial", dial)

    def of(self, op):
        return [request for request in self.requests if request["op"] == op]

    def sent(self):
        """Returns the requests since the previous call that claim something or give it up."""
        new, self._reported = self.requests[self._reported :], len(self.requests)
        named = ([one["op"], one["params"].get("outcome")] for one in new if one["op"] in RECORDED)
        return ", ".join(" ".join(filter(None, words)) for words in named)

    def tell(self, *messages, events=None):
        frame = json.dumps(messages).encode()
        self._loop.call_soon_threadsafe((events or self._events).on_frame, frame)

    def tell_holder(self, **event):
        self.tell({"lease": self.granted["params"]["lease"], **event})

    def answer(self, request):
        self.tell(*self._responses(request))

    def reject(self, request, code):
        self.tell(_error(request, code))

    def disconnect(self):
        self._loop.call_soon_threadsafe(self._events.on_close, "reset", None)

    def restore(self):
        """Becomes another cluster, in which all leases have ended."""
        self.cluster += ", restored"
        self.ended_leases = {str(number) for number in range(next(self._leases))}
        self.disconnect()

    def receive(self, message, events):
        if "hello" in message:
            self._events, self.connections = events, self.connections + 1
            if self.is_silent:
                self._ungreeted = events
                return
            leases = [self._status(lease) for lease in message["hello"].get("leases", ())]
            known = {"clusterId": self.cluster, "nodeId": "1", "leader": "1", "paceMs": 60_000}
            self.tell({"welcome": {**known, "serving": True, "leases": leases}})
        elif "probe" in message:
            self.tell({"id": message["probe"], "ok": {"serving": True}}, events=events)
        elif "cancel" in message:
            if "cancel" not in self.unanswered:
                self.tell(_error({"id": message["cancel"]}, "CANCELLED"), events=events)
        else:
            self.requests.append(message)
            if message["op"] not in self.unanswered and events is not self._ungreeted:
                self.tell(*self._responses(message), events=events)

    def _status(self, lease):
        status = {"ended": {"reason": self.end_reason}} if lease in self.ended_leases else {}
        return {"lease": lease, **(status or {"remainingMs": 1})}

    def _responses(self, request):
        op, params = request["op"], request["params"]
        ok, events = {"revision": 100, "released": True}, []
        if op == "lease.get":
            is_known = self.end_reason != "forgotten"
            return [
                {"id": request["id"], "ok": {}} if is_known else _error(request, "NO_SUCH_LEASE")
            ]
        if params.get("lease") in self.ended_leases:
            return [_error(request, "LEASE_ENDED", reason="expired")]
        if op in CLAIMS:
            if self.granted is not None:
                return []
            self.granted, ok = request, self._grant(op)
        elif op == "lease.grant":
            ok = {"lease": str(next(self._leases))}
        elif op == "lease.keepalive":
            ok = {"leases": [self._status(lease) for lease in params["leases"]]}
        elif op == "slot.list":
            ok = {"runs": [{}]}
        elif op == "partition.observe":
            events = [{"id": request["id"], "event": "share", "joined": True, "partitions": [0]}]
        elif self.is_broken and op in ("lock.check", "kv.txn"):
            code = "NOT_HELD" if op == "lock.check" else "NOT_CLAIMED"
            return [_error(request, code, reason="broken")]
        elif self.is_broken and op in ("lock.release", "election.resign"):
            ok = {"released": False, "ended": {"reason": "broken"}}
        return [{"id": request["id"], "ok": ok}, *events]

    def _grant(self, op):
        ok = {"name": "a/0", "key": "k", "token": 7, "attempt": 1}
        if op == "queue.claim":
            ok = {"items": [{"id": 7, "token": 7, "attempt": 1, "value": "1"}]}
        if self.limit is not None:
            ms = self.limit * 1000
            deadline = {"reason": "overdue", "inMs": ms, "afterRequestMs": ms}
            ok.update({"maxRunMs": ms} if op == "job.claim" else {"deadline": deadline})
        return ok


class Wire:
    partial_bytes = 0

    def __init__(self, node, events):
        self._node, self._events = node, events

    def send(self, frame):
        for message in json.loads(frame):
            self._node.receive(message, self._events)

    def close(self):
        pass


def _error(request, code, **details):
    return {"id": request["id"], "error": {"code": code, "message": code, "details": details}}
