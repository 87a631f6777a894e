"""Limits the lock requests and claims whose callers have given up.

An abandoned request continues until it is answered and its grant is released. For that time it
holds back one new request, as if its caller were still waiting. A program that retries after each
timeout would otherwise add ever more requests, and keep a cluster overloaded.
"""

from __future__ import annotations

from collections import OrderedDict
from typing import Callable

from .call import GRANT, Call
from .platform import Platform


def _takes_hold(call: Call) -> bool:
    return call.undo is not None and call.policy is not GRANT


class AbandonedCalls:
    def __init__(self, platform: Platform, admit: Callable[[Call], None]) -> None:
        self._platform = platform
        self._admit = admit
        self._abandoned: set[Call] = set()
        #: The new requests, oldest first. They have no id yet.
        self.held_back: OrderedDict[Call, None] = OrderedDict()

    def add(self, call: Call) -> None:
        """Called when the caller has given up, but the request continues."""
        if _takes_hold(call):
            self._abandoned.add(call)

    def enter(self, call: Call) -> None:
        """Admits a new call now or later."""
        if call.is_undo:
            self._abandoned.add(call)
        if (self._abandoned or self.held_back) and _takes_hold(call):
            self.held_back[call] = None
            self._admit_surplus()
        else:
            self._admit(call)

    def forget(self, call: Call) -> None:
        if call in self._abandoned:
            self._abandoned.remove(call)
            # The release of a late grant must first take the place of its request.
            self._platform.soon(self._admit_surplus)
        elif self.held_back:
            self.held_back.pop(call, None)

    def _admit_surplus(self) -> None:
        while len(self.held_back) > len(self._abandoned):
            call, _ = self.held_back.popitem(last=False)
            call.shorten_wait(self._platform.now())
            self._admit(call)
