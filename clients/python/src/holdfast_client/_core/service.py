"""Tracks whether the cluster can serve this client.

While the node has no quorum, the client polls the node's status to learn when the quorum returns.
"""

from __future__ import annotations

from typing import Callable

from ..errors import HoldfastError
from .call import KEEPALIVE, Call
from .link import Link
from .platform import Cancel, Fields, Platform
from .policy import LONGEST_WAIT_MS
from .requests import Requests

ASK_EVERY_MS = 250


class Service:
    """Tracks the client's `state`: connecting, ready, no-quorum or closed."""

    def __init__(self, platform: Platform, link: Link) -> None:
        self._platform = platform
        self._link = link
        self.requests: Requests
        self.state = "connecting"
        self.listeners: list[Callable[[str], None]] = []
        self._asking: Cancel | None = None

    def on_service(self, is_serving: bool) -> None:
        """Called when a response shows whether the node can serve requests."""
        state = "ready" if is_serving else "no-quorum"
        if state != self.state and self._link.is_open:
            self.become(state)

    def become(self, state: str) -> None:
        if self.state in (state, "closed"):
            return
        self.state = state
        if self._asking is not None:
            self._asking()
            self._asking = None
        if state == "no-quorum":
            self._ask_later()
        for listener in list(self.listeners):
            listener(state)

    def _ask_later(self) -> None:
        self._asking = self._platform.after(self._link.policy.stretch(ASK_EVERY_MS), self._ask)

    def _ask(self) -> None:
        self._asking = None

        def done(ok: Fields | None, _error: HoldfastError | None) -> None:
            if ok is not None and ok.get("state") == "ready" and not self._link.doubt:
                self.on_service(True)
            elif self.state == "no-quorum" and self._asking is None:
                self._ask_later()

        self.requests.run(Call("cluster.status", {}, done, KEEPALIVE), LONGEST_WAIT_MS)
