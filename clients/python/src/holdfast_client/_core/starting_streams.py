"""Holds back the writes that follow the start of a stream, until the stream knows its revision.

A node chooses that revision after a read barrier, and a later write could be applied first. A write
waits only for the streams that precede it, so new streams cannot starve it, and writes are released
in their order.
"""

from __future__ import annotations

from collections import OrderedDict
from typing import Callable

from ..errors import HoldfastError
from .call import Call, State
from .platform import FOREVER


class StartingStreams:
    def __init__(self, send: Callable[[Call], None]) -> None:
        self._send = send
        #: The number of streams so far. A new call records it in `streams_before`.
        self.count = 0
        #: For each stream that does not know its revision, a function that fails it; oldest first.
        self._streams: OrderedDict[int, Callable[[HoldfastError], None]] = OrderedDict()
        #: The streams for which the node keeps rejecting even the read of the revision.
        self._refused: dict[int, HoldfastError] = {}
        self._held: dict[Call, None] = {}
        self._oldest = FOREVER

    def add(self, fail: Callable[[HoldfastError], None]) -> int:
        """Returns the stream's number, which is at least 1."""
        self.count += 1
        self._streams[self.count] = fail
        self._oldest = min(self._oldest, self.count)
        return self.count

    def remove(self, number: int) -> None:
        """Called when the stream knows its revision or has stopped."""
        del self._streams[number]
        self._refused.pop(number, None)
        if number != self._oldest:
            return
        self._oldest = next(iter(self._streams), FOREVER)
        for call in [call for call in self._held if call.streams_before < self._oldest]:
            self.forget(call)
            if call.state is State.QUEUED:
                self._send(call)

    def refuse(self, number: int, error: HoldfastError) -> None:
        """Makes the stream fail as soon as a write waits for it.

        A node that is short of memory still accepts releases, and may have no room for the stream
        until it has received them.
        """
        self._refused[number] = error
        if any(call.streams_before >= number for call in self._held):
            self._streams[number](error)

    def holds(self, call: Call) -> bool:
        """Returns True if `call` must wait. The call is then sent later."""
        if call.streams_before < self._oldest or not call.is_write:
            return False
        for number, error in list(self._refused.items()):
            if number <= call.streams_before and number in self._streams:
                self._streams[number](error)
        if call.streams_before < self._oldest:
            return False
        self._held[call] = None
        return True

    def explain(self, number: int, error: HoldfastError) -> None:
        """Passes a stream's rejection on, so that the timeout of a write can name the cause."""
        if number == self._oldest:
            for call in self._held:
                call.last_failure = error

    def forget(self, call: Call) -> None:
        self._held.pop(call, None)

    def disconnected(self) -> None:
        """The next connection submits every call again."""
        self._held.clear()
        self._refused.clear()
