"""The addresses of a client that discovers members.

The configured endpoints come first, followed by the addresses that the client has learned.
Connections refer to an address by its index, so an address keeps its index after its member has
left. It is merely no longer dialled.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from .address_rules import Address, address_of
from .platform import FOREVER, Platform

#: How long the known cluster must be unreachable before another cluster may take its place.
OTHER_CLUSTER_AFTER_MS = 30_000


class Members(NamedTuple):
    """The usable addresses that the members of a cluster advertise."""

    cluster: str
    voters: Sequence[Address]
    learners: Sequence[Address]
    #: The URL of the node that reported the members.
    via: str
    ids: Sequence[object] = ()


class AddressBook:
    def __init__(self, platform: Platform, configured: Sequence[str]) -> None:
        self._platform = platform
        self.urls = list(configured)
        self._configured = list(range(len(configured)))
        self.home = self._shuffled(self._configured)[0]
        self._indexes = {_key(url): at for at, url in enumerate(configured)}
        self._voters: list[int] = []
        self._learners: list[int] = []
        #: False if the client reached the cluster through an address that no member advertises,
        #: such as a load balancer. The advertised addresses may then be unreachable, so they are
        #: dialled last.
        self._is_direct = False
        self._cluster: str | None = None
        self._member_ids: Sequence[object] = ()
        self._down_since = platform.now()

    def learn(self, members: Members) -> None:
        """Replaces the learned addresses."""
        before = self._configured if self._cluster is None else self._voters
        via = self._index_of(members.via)
        was_member = self._is_member(via)
        self._cluster, self._member_ids = members.cluster, members.ids
        self._voters = [self._index_of(address.url) for address in members.voters]
        self._learners = [self._index_of(address.url) for address in members.learners]
        self._is_direct = was_member or self._is_member(via) or via not in self._configured
        if not self._is_direct:
            if self.home not in self._configured:
                self.home = via
        elif self._voters:
            # Each new voter becomes the home of its share of the clients, and all others stay.
            drawn = self._shuffled(self._voters)[0]
            if self.home not in self._voters or drawn not in before:
                self.home = drawn

    def order_after(self, left: int | None) -> list[int]:
        """Returns the order in which to dial the addresses after the address `left` has failed."""

        def others(group: list[int]) -> list[int]:
            return self._shuffled([at for at in group if at != left])

        members = [*others(self._voters), *others(self._learners)]
        configured = others(self._configured)
        first, last = (members, configured) if self._is_direct else (configured, members)
        if left is None:
            first.insert(0, self.home)
        elif self._is_member(left) or left in self._configured:
            first.append(left)
        return list(dict.fromkeys([*first, *last]))

    def objection_to(self, at: int, cluster: object, node: object) -> str | None:
        """Returns why the client must not use the node at index `at`, or None if it may.

        The address of a former member can be reused by another cluster, whose locks would exclude
        nobody. A known member with a new cluster ID has taken over, and continues the cluster.
        """
        if self._cluster in (None, cluster) or node in self._member_ids:
            return None
        is_gone = self._platform.now() - self._down_since >= OTHER_CLUSTER_AFTER_MS
        if is_gone and at in self._configured:
            return None
        return f"the node belongs to cluster {cluster}, not to {self._cluster}"

    def connected(self, cluster: str) -> None:
        self._down_since = FOREVER
        if self._cluster not in (None, cluster):
            self._cluster, self._voters, self._learners = None, [], []
            self.home = self._shuffled(self._configured)[0]

    def disconnected(self) -> None:
        self._down_since = self._platform.now()

    def _is_member(self, at: int) -> bool:
        return at in self._voters or at in self._learners

    def _index_of(self, url: str) -> int:
        at = self._indexes.setdefault(_key(url), len(self.urls))
        if at == len(self.urls):
            self.urls.append(url)
        return at

    def _shuffled(self, group: list[int]) -> list[int]:
        """Rotates `group` to a random start, which is enough to spread a fleet evenly."""
        first = int(self._platform.random() * len(group))
        return [*group[first:], *group[:first]]


def _key(url: str) -> object:
    address = address_of(url)
    return url if address is None else address.key
