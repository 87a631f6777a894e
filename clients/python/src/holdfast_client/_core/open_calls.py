"""Tracks the calls that have no response yet. A call gets its id when it is allowed to be sent."""

from __future__ import annotations

from collections import deque

from .call import Call, State

#: The maximum number of requests in flight. A node stores at least the last 768 responses to a
#: client's writes. When a request is retried after a lost connection, its response must still be
#: stored.
MAX_IN_FLIGHT = 700
#: The maximum number of waiting requests. A connection allows 10,000 requests in flight, and the
#: rest of that limit is reserved for other requests.
MAX_WAITS = 8_600


class OpenCalls:
    def __init__(self) -> None:
        self._numbered: dict[int, Call] = {}
        self._held_back: deque[Call] = deque()
        self._counted = 0
        self._waits = 0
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
        return [*self.numbered(), *self._held_back]

    def has_room_for_wait(self) -> bool:
        return self._waits < MAX_WAITS

    def admit(self, call: Call) -> bool:
        """Assigns an id to `call`. Returns False if the call must wait behind other calls."""
        if call.policy.is_limited:
            if self._counted >= MAX_IN_FLIGHT or self._held_back:
                call.state = State.HELD_BACK
                self._held_back.append(call)
                return False
            self._counted += 1
        elif call.policy.is_queued:
            self._waits += 1
        self.renumber(call)
        return True

    def next_id(self) -> int:
        self._next_id += 1
        return self._next_id - 1

    def renumber(self, call: Call) -> None:
        self._numbered.pop(call.id, None)
        call.id = self.next_id()
        self._numbered[call.id] = call

    def remove(self, call: Call) -> Call | None:
        """Removes `call`, and returns the held-back call that is admitted in its place, if any."""
        if call.state is State.HELD_BACK:
            self._held_back.remove(call)
            return None
        if self._numbered.pop(call.id, None) is None:
            return None
        if call.policy.is_queued:
            self._waits -= 1
        if not call.policy.is_limited:
            return None
        self._counted -= 1
        if not self._held_back:
            return None
        following = self._held_back.popleft()
        self._counted += 1
        self.renumber(following)
        return following
