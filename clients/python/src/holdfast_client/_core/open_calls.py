"""Tracks the calls that have no response yet. A call gets its id when it is allowed to be sent."""

from __future__ import annotations

from collections import deque
from collections.abc import Collection

from .call import GENERIC_WAIT, QUEUED, Call, State

#: The maximum number of requests in flight. A node stores at least the last 768 responses to a
#: client's writes. When a request is retried after a lost connection, its response must still be
#: stored.
MAX_IN_FLIGHT = 700
#: The maximum number of waiting requests. A connection allows 10,000 requests in flight, and the
#: rest of that limit is reserved for other requests.
MAX_WAITS = 8_600
#: Generic waits use the room that both limits leave.
MAX_TOGETHER = MAX_WAITS + MAX_IN_FLIGHT


class OpenCalls:
    def __init__(self, behind_abandoned: Collection[Call]) -> None:
        #: The calls that `AbandonedCalls` holds back.
        self._behind_abandoned = behind_abandoned
        self._numbered: dict[int, Call] = {}
        self._held_back: deque[Call] = deque()
        self._counted = 0
        self._waits = 0
        self._held_back_waits = 0
        self._generic_waits = 0
        self._next_id = 1
        self._low = 1

    def __len__(self) -> int:
        return len(self._numbered) + len(self._held_back)

    def get(self, number: object) -> Call | None:
        return self._numbered.get(number) if isinstance(number, int) else None

    @property
    def lowest(self) -> int:
        """The lowest request id that has no response yet."""
        while self._low < self._next_id and self._low not in self._numbered:
            self._low += 1
        return self._low

    def numbered(self) -> list[Call]:
        """Returns the calls that have an id, sorted by id."""
        return sorted(self._numbered.values(), key=lambda call: call.id)

    def all(self) -> list[Call]:
        # Failing all calls in this order sends none of the calls behind the abandoned calls.
        return [*self._behind_abandoned, *self.numbered(), *self._held_back]

    def has_room_for_wait(self) -> bool:
        return self._waits + self._held_back_waits + len(self._behind_abandoned) < MAX_WAITS

    def _must_hold_back(self, call: Call) -> bool:
        if call.policy.is_limited:
            return bool(self._held_back) or not self._has_room_for_call()
        # Generic waits can delay another wait, but must not make it fail.
        return call.policy.is_queued and self._waits + self._generic_waits >= MAX_TOGETHER

    def _has_room_for_call(self) -> bool:
        return self._counted < min(MAX_IN_FLIGHT, MAX_TOGETHER - self._generic_waits - self._waits)

    def admit(self, call: Call) -> bool:
        """Assigns an id to `call`. Returns False if the call must wait behind other calls."""
        if self._must_hold_back(call):
            call.state = State.HELD_BACK
            self._held_back.append(call)
            self._held_back_waits += call.policy is QUEUED
            return False
        self._count(call, 1)
        self.renumber(call)
        return True

    def next_id(self) -> int:
        self._next_id += 1
        return self._next_id - 1

    def renumber(self, call: Call) -> None:
        self._numbered.pop(call.id, None)
        call.id = self.next_id()
        self._numbered[call.id] = call

    def remove(self, call: Call) -> None:
        if call.state is State.HELD_BACK:
            self._held_back.remove(call)
            self._held_back_waits -= call.policy is QUEUED
        elif self._numbered.pop(call.id, None) is not None:
            self._count(call, -1)

    def admit_next(self) -> Call | None:
        """Admits and returns the first held-back call, if there is room for it."""
        if not self._held_back or not self._has_room_for_call():
            return None
        call = self._held_back.popleft()
        self._held_back_waits -= call.policy is QUEUED
        self._count(call, 1)
        self.renumber(call)
        return call

    def _count(self, call: Call, change: int) -> None:
        if call.policy is GENERIC_WAIT:
            self._generic_waits += change
        elif call.policy.is_limited:
            self._counted += change
        elif call.policy.is_queued:
            self._waits += change
