"""Limits the lock requests and claims whose callers have given up.

An abandoned request continues until it is answered and its grant is released. On a slow cluster, it
holds back one new request for that time. A program that retries after each timeout would otherwise
add ever more requests, and keep the cluster overloaded.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Callable

from .call import GRANT, RELEASE, Call, State
from .platform import Platform

#: A healthy cluster needs far less time for a cleanup.
SLOW_CLEANUP_MS = 1000


@dataclass(eq=False)
class _Cleanup:
    """An abandoned request and the releases of its late grant."""

    since: float
    open: int = 1
    follower: Call | None = None


def _takes_hold(call: Call) -> bool:
    return call.undo is not None and call.policy is not GRANT


class AbandonedCalls:
    def __init__(self, platform: Platform, admit: Callable[[Call], None]) -> None:
        self._platform = platform
        self._admit = admit
        #: The new requests that wait for a cleanup. They have no id yet.
        self.held_back: dict[Call, _Cleanup] = {}
        self._cleanups: dict[Call, _Cleanup] = {}
        self._unfollowed: OrderedDict[_Cleanup, None] = OrderedDict()
        self._undoing: _Cleanup | None = None
        #: True from a slow cleanup until a quick one. If only overdue cleanups counted, a fleet
        #: would settle at a latency just above its callers' timeouts.
        self._is_slow = False

    def add(self, call: Call) -> None:
        """Called when the caller has given up, but the request continues."""
        if _takes_hold(call) and call.state is not State.DONE:
            cleanup = self._cleanups[call] = _Cleanup(self._platform.now())
            self._unfollowed[cleanup] = None

    @contextmanager
    def undoing(self, call: Call) -> Iterator[None]:
        """The releases that start in the block continue the cleanup of `call`."""
        cleanup = self._undoing = self._cleanups.pop(call, None)
        try:
            yield
        finally:
            self._undoing = None
            self._leave(cleanup)

    def holds(self, call: Call) -> bool:
        """Returns whether a new call must wait. Such a call is passed to `admit` later."""
        if self._undoing is not None and call.policy is RELEASE:
            self._undoing.open += 1
            self._cleanups[call] = self._undoing
        if not (self._unfollowed and _takes_hold(call)):
            return False
        cleanup = next(iter(self._unfollowed))
        self._is_slow = self._is_slow or self._is_overdue(cleanup)
        if self._is_slow:
            del self._unfollowed[cleanup]
            cleanup.follower = call
            self.held_back[call] = cleanup
        return self._is_slow

    def forget(self, call: Call) -> None:
        if call in self.held_back:
            followed = self.held_back.pop(call)
            followed.follower = None
            self._unfollowed[followed] = None
        elif self._cleanups:
            self._leave(self._cleanups.pop(call, None))

    def _is_overdue(self, cleanup: _Cleanup) -> bool:
        return self._platform.now() - cleanup.since >= SLOW_CLEANUP_MS

    def _leave(self, cleanup: _Cleanup | None) -> None:
        if cleanup is None:
            return
        cleanup.open -= 1
        if cleanup.open > 0:
            return
        self._is_slow = self._is_overdue(cleanup)
        self._unfollowed.pop(cleanup, None)
        if cleanup.follower is not None:
            del self.held_back[cleanup.follower]
            cleanup.follower.shorten_wait(self._platform.now())
            self._admit(cleanup.follower)
