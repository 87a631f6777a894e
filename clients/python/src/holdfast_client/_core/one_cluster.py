"""Holds back the first writes to a cluster, in case another endpoint belongs to a separate cluster.

The rule is specified under "Endpoints of separate clusters" in docs/internals/client-rules.md.
"""

from __future__ import annotations

from typing import Callable, Literal

from ..errors import HoldfastError
from .call import STREAM, Call, State
from .cluster_survey import ClusterSurvey, node_at, targets_beside
from .link import Link
from .platform import Cancel, Fields, Platform

#: How long writes wait for a silent address.
WAIT_MS = 500
#: How long a late answer still stops later writes.
LISTEN_MS = 3000


def _separate_clusters(clusters: dict[str, list[str]]) -> HoldfastError:
    listed = (f"{cluster} ({', '.join(sorted(nodes))})" for cluster, nodes in clusters.items())
    return HoldfastError(
        "the endpoints belong to separate clusters, whose locks do not exclude each other: "
        f"{', '.join(sorted(listed))}; give all clients the endpoints of only one cluster, "
        "or check the nodes' --initial-cluster",
        code="SEPARATE_CLUSTERS",
    )


class OneCluster:
    def __init__(
        self,
        platform: Platform,
        link: Link,
        run: Callable[[Call], None],
        send: Callable[[Call], None],
        reject: Callable[[Call, HoldfastError], None],
    ) -> None:
        self._platform, self._link = platform, link
        #: The configured endpoints. Discovery later adds the members to the link's list.
        self._urls = list(link.urls)
        self._run, self._send, self._reject = run, send, reject
        self._cluster = ""
        #: With "separate", writes wait for a whole survey, so that a slow answer cannot pass for a
        #: repair.
        self._verdict: Literal["unknown", "one", "separate"] = "unknown"
        #: Set from the start of a check until its result.
        self._survey: ClusterSurvey | None = None
        self._is_late = False
        self._timers: list[Cancel] = []
        self._held: list[Call] = []

    def connected(self) -> None:
        if (cluster := str(self._link.cluster)) != self._cluster:
            self._verdict, self._cluster = "unknown", cluster

    def disconnected(self) -> None:
        """The next connection sends the held writes again."""
        self._stop_listening()
        self._survey = None
        self._held = []

    def holds(self, call: Call) -> bool:
        """Returns True if `call` must wait for a check, which this method then starts."""
        if self._verdict == "one" or not call.is_write:
            return False
        # A holder must always be able to finish, and a retry must learn its outcome.
        if (call.lease and call.undo is None) or call.doubt:
            return False
        if self._survey is None and not self._start():
            return False
        self._held.append(call)
        return True

    def _start(self) -> bool:
        """Returns False if there is no address to ask."""
        own = self._link.current
        targets = [] if own is None else targets_beside(own, self._urls)
        if not targets:
            self._verdict = "one"
            return False
        self._is_late = False
        self._survey = ClusterSurvey(self._platform, targets, self._review)
        self._timers = [
            self._platform.after(WAIT_MS, self._on_late),
            self._platform.after(LISTEN_MS, lambda: self._review(is_over=True)),
        ]
        return True

    def _on_late(self) -> None:
        self._is_late = True
        self._review()

    def _review(self, is_over: bool = False) -> None:
        if self._survey is None:
            return
        is_over = is_over or not self._survey.pending
        if self._survey.clusters.keys() - {self._cluster}:
            if is_over or self._is_late:
                self._fail(self._survey.clusters)
        elif is_over or (self._is_late and self._verdict == "unknown"):
            self._verdict = "one"
            if is_over:
                self._stop_listening()
                self._survey = None
            self._release(self._send)

    def _stop_listening(self) -> None:
        if self._survey is not None:
            self._survey.stop()
        while self._timers:
            self._timers.pop()()

    def _release(self, handle: Callable[[Call], None]) -> None:
        held, self._held = self._held, []
        for call in held:
            if call.state is State.QUEUED:
                handle(call)

    def _fail(self, clusters: dict[str, list[str]]) -> None:
        """Fails the held writes once a read has shown that the connected cluster has a leader too.

        Otherwise the read stays open, so that the client leaves the node, as it must after a
        takeover.
        """
        self._verdict = "separate"
        self._stop_listening()
        if (own := self._link.current) is not None:
            address = own.address if len(own.resolved) > 1 else None
            clusters.setdefault(self._cluster, []).append(node_at(own.url, address))

        def done(_ok: Fields | None, _error: HoldfastError | None) -> None:
            # If the read has failed with its connection, no write is held any more.
            self._survey = None
            self._release(lambda call: self._reject(call, _separate_clusters(clusters)))

        self._run(Call("auth.whoami", {}, done, STREAM))
