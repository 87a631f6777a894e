"""Tracks whether the cluster can serve this client and whether the connection is alive.

While the node has no quorum, the client polls the node's status. If the quorum does not return in
time, the client switches to another node. On an idle connection, a small request detects whether
the connection is dead.
"""

from __future__ import annotations

from typing import Callable

from ..errors import HoldfastError
from .call import KEEPALIVE, Call
from .link import Link
from .platform import FOREVER, Cancel, Fields, Platform
from .requests import Requests

ASK_EVERY_MS = 250
#: How long the client stays connected to a node that has no quorum. This time is longer than an
#: election takes. The client switches sooner if a lease would otherwise expire.
LEAVE_AFTER_MS = 1500
STAY_MS = 400
QUIET_MS = 10_000


class Service:
    """Tracks the client's `state`: connecting, ready, no-quorum or closed."""

    def __init__(self, platform: Platform, link: Link) -> None:
        self._platform = platform
        self._link = link
        self.requests: Requests
        self.shortest_ttl: Callable[[], float] = lambda: FOREVER
        self.is_busy: Callable[[], bool] = lambda: False
        self.state = "connecting"
        self.listeners: list[Callable[[str], None]] = []
        self._without_since = 0.0
        self._asking: Cancel | None = None
        self._listening: Cancel | None = None

    def connected(self, leader: object) -> None:
        self._without_since = self._platform.now()
        self._become("no-quorum" if leader is None else "ready")
        self._listen()

    def disconnected(self) -> None:
        self._become("connecting")

    def on_service(self, is_serving: bool) -> None:
        if is_serving and self.state == "no-quorum":
            self._become("ready")
        elif not is_serving and self.state == "ready":
            self._without_since = self._platform.now()
            self._become("no-quorum")

    def close(self) -> None:
        self._become("closed")
        if self._listening is not None:
            self._listening()

    def _become(self, state: str) -> None:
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
        self._asking = self._platform.after(self._link.patience.pace(ASK_EVERY_MS), self._ask)

    def _ask(self) -> None:
        self._asking = None
        usual = self._link.patience.stretch(LEAVE_AFTER_MS)
        patience = min(usual, max(STAY_MS, self.shortest_ttl() / 3))
        if self._platform.now() - self._without_since >= patience:
            self._link.doubt("the node has no quorum")
            if not self._link.is_in_doubt:
                return

        def done(ok: Fields | None, _error: HoldfastError | None) -> None:
            if ok is not None and ok.get("state") == "ready":
                self.on_service(True)
            elif self.state == "no-quorum" and self._asking is None:
                self._ask_later()

        self.requests.run(Call("cluster.status", {}, done, KEEPALIVE), patience)

    def _listen(self) -> None:
        if self._listening is not None:
            self._listening()
        self._listening = self._platform.after(QUIET_MS, self._check)

    def _check(self) -> None:
        if self.state in ("connecting", "closed"):
            return
        self._listen()
        if self._platform.now() - self._link.heard_at >= QUIET_MS and self.is_busy():
            ping = Call("cluster.status", {}, lambda _ok, _error: None, KEEPALIVE)
            self.requests.run(ping, QUIET_MS)
