"""A keep-alive on a connection that the client does not use yet.

The keep-alive is sent in the same frame as the hello message, so one round trip both opens
the connection and renews the leases, ahead of any other request.
"""

from __future__ import annotations

from typing import Any, Callable, Literal

from ..errors import TRANSIENT
from .platform import Fields


class Renewal:
    """`request_id` is an id that the client uses for nothing else."""

    def __init__(self, request_id: int, params: Fields, on_ok: Callable[[Fields], None]) -> None:
        self.request = {"id": request_id, "op": "lease.keepalive", "params": params}
        #: "retry" stands for a temporary error, and "rejected" for a permanent error.
        self.state: Literal["pending", "answered", "retry", "rejected"] = "pending"
        self.stamp: float = params["stamp"]
        self._id = request_id
        self._on_ok = on_ok
        self.leases: list[str] = params["leases"]

    def receive(self, messages: list[dict[str, Any]]) -> bool:
        """Handles the response if it is among `messages`, and returns True if it is a success."""
        if self.state != "pending":
            return False
        response = next((one for one in messages if one.get("id") == self._id), None)
        if response is None:
            return False
        ok, failure = response.get("ok"), response.get("error")
        if isinstance(ok, dict):
            self.state = "answered"
            self._on_ok(ok)
        elif not isinstance(failure, dict) or failure.get("code") in TRANSIENT:
            self.state = "retry"
        else:
            self.state = "rejected"
        return self.state == "answered"
