"""Asks the other addresses of the client's endpoints which cluster they belong to.

Each address gets a hello without credentials, and the connection closes when the welcome arrives.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Callable, Optional

from .attempt import Attempt
from .endpoints import advertised, shown
from .platform import Fields, Platform
from .wire import frame_of, messages_of

#: A node reports these zeros until it knows its cluster's ID.
NO_CLUSTER = "0000000000000000"
#: A URL and one of its addresses, or None for all addresses of the URL's name.
Target = tuple[str, Optional[str]]


def targets_beside(current: Attempt, urls: Sequence[str]) -> list[Target]:
    """Returns the addresses that are not known to belong to the cluster of `current`."""
    known = {current.url, *advertised((current.welcome or {}).get("linkedUrls"))}
    targets: list[Target] = [(url, None) for url in dict.fromkeys(urls) if url not in known]
    own = current.address or next(iter(current.resolved), "")
    # The addresses of the other family are those of the same hosts, and are often unreachable.
    others = [one for one in current.resolved if one != own and (":" in one) == (":" in own)]
    return targets + [(current.url, address) for address in others]


def node_at(url: str, address: str | None) -> str:
    """Names a node for a message."""
    return f"{shown(url)} via {address}" if address else shown(url)


class ClusterSurvey:
    """Calls `on_answer` whenever an address has answered or failed."""

    def __init__(
        self, platform: Platform, targets: Sequence[Target], on_answer: Callable[[], None]
    ) -> None:
        self.platform = platform
        self.on_answer = on_answer
        #: The nodes that have a leader, by the ID of their cluster.
        self.clusters: dict[str, list[str]] = {}
        self.pending: set[_Question] = set()
        for url, address in targets:
            _Question(self, url, address)

    def stop(self) -> None:
        """Closes the remaining connections. `on_answer` is not called again."""
        while self.pending:
            self.pending.pop().wire.close()


class _Question:
    sends_token = False

    def __init__(self, survey: ClusterSurvey, url: str, address: str | None) -> None:
        self._survey, self._url, self._address = survey, url, address
        survey.pending.add(self)
        self.wire = survey.platform.dial(url, self)

    def on_lookup(self) -> None:
        pass

    def on_late_lookup(self, known: list[str], waited_ms: float) -> list[str]:
        return []

    def choose(self, addresses: list[str]) -> str | None:
        if self not in self._survey.pending or len(addresses) < 2:
            return None
        if self._address is None:
            for other in addresses[1:]:
                _Question(self._survey, self._url, other)
        if self._address not in addresses:
            self._address = addresses[0]
        return self._address

    def on_reached(self) -> None:
        pass

    def on_open(self) -> None:
        self.wire.send(frame_of([{"hello": {"v": 1}}]))

    def on_frame(self, frame: bytes) -> None:
        try:
            welcome = next((message.get("welcome") for message in messages_of(frame)), None)
        except ValueError:
            welcome = None
        self._finish(welcome if isinstance(welcome, dict) else {})

    def on_close(self, reason: str, refusal: Fields | None) -> None:
        self._finish({})

    def _finish(self, welcome: Fields) -> None:
        survey = self._survey
        if self not in survey.pending:
            return
        survey.pending.remove(self)
        self.wire.close()
        cluster = str(welcome.get("clusterId", NO_CLUSTER))
        has_leader = welcome.get("leader") is not None and welcome.get("serving") is not False
        if has_leader and cluster != NO_CLUSTER:
            survey.clusters.setdefault(cluster, []).append(node_at(self._url, self._address))
        survey.on_answer()
