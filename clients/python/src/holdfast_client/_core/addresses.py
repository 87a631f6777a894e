"""Chooses among the addresses of an endpoint's name, so that each is dialled like an endpoint."""

from __future__ import annotations

from .platform import Platform


class Addresses:
    def __init__(self, platform: Platform) -> None:
        self._platform = platform
        #: For each endpoint that has been resolved, its addresses, least recently dialled first.
        self._of_endpoint: dict[int, list[str]] = {}

    def count_of(self, at: int) -> int:
        return len(self._of_endpoint.get(at, ())) or 1

    def choose(self, at: int, resolved: list[str], busy: list[str | None]) -> str:
        """Returns the address to dial. `resolved` is not empty; `busy` have pending attempts."""
        known = [one for one in self._of_endpoint.get(at, ()) if one in resolved]
        new = [one for one in resolved if one not in known]
        # A random order spreads a fleet, but the resolver's address family stays first.
        new.sort(key=lambda one: ((":" in one) != (":" in resolved[0]), self._platform.random()))
        order = [*new, *known]
        chosen = next((one for one in order if one not in busy), order[0])
        self._of_endpoint[at] = [*(one for one in order if one != chosen), chosen]
        return chosen
