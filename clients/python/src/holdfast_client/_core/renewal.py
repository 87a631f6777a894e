"""A keep-alive on a connection that the client does not use yet.

The first keep-alive is sent in the same frame as the hello message, so one round trip both opens
the connection and renews the leases, ahead of any other request.
"""

from __future__ import annotations

from typing import Any, Callable, Literal, NamedTuple

from ..errors import TRANSIENT
from .platform import Fields


class Probe(NamedTuple):
    """A keep-alive request for the valid leases."""

    params: Fields
    #: Handles the response to the keep-alive, which extends the leases.
    on_answer: Callable[[Fields], None]


class Renewal:
    """`request_id` is an id that the client uses for nothing else."""

    def __init__(self, request_id: int, probe: Probe) -> None:
        self.request = {"id": request_id, "op": "lease.keepalive", "params": probe.params}
        #: "retry" stands for a temporary error, and "rejected" for a permanent error.
        self.state: Literal["pending", "answered", "retry", "rejected"] = "pending"
        self.stamp: float = probe.params["stamp"]
        self._id = request_id
        self._probe = probe

    @property
    def leases(self) -> list[str]:
        return list(self._probe.params["leases"])

    def receive(self, messages: list[dict[str, Any]]) -> None:
        """Handles the response if it is among `messages`."""
        if self.state != "pending":
            return
        response = next((one for one in messages if one.get("id") == self._id), None)
        if response is None:
            return
        ok, failure = response.get("ok"), response.get("error")
        if isinstance(ok, dict):
            self.state = "answered"
            self._probe.on_answer(ok)
        elif not isinstance(failure, dict) or failure.get("code") in TRANSIENT:
            self.state = "retry"
        else:
            self.state = "rejected"
