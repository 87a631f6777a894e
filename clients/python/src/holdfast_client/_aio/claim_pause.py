"""Slows down a queue worker whose items fail immediately.

An old or broken host could otherwise use up the attempts of a whole backlog. Times are in
milliseconds.
"""

from __future__ import annotations

IMMEDIATE_MS = 1000
#: Claims are paused from this number of immediate failures on.
FAILURES = 5
FIRST_PAUSE_MS = 250
#: The retries of a few bad items must not starve other groups.
RETRY_PAUSE_MS = 1000
MAX_DOUBLINGS = 30


class ClaimPause:
    def __init__(self, longest_ms: float) -> None:
        """A `longest_ms` of 0 turns the pauses off."""
        self._longest_ms = longest_ms
        self._failures = 0
        #: The worker claims nothing before this time.
        self.until = 0.0

    @property
    def is_active(self) -> bool:
        """Whether the worker claims only one item at a time."""
        return self._longest_ms > 0 and self._failures >= FAILURES

    def failed(self, now: float, attempt: int, took_ms: float) -> None:
        if took_ms >= IMMEDIATE_MS:
            return
        if attempt == 1:
            self._failures += 1
        if self.is_active:
            doubled = FIRST_PAUSE_MS * 2 ** min(self._failures - FAILURES, MAX_DOUBLINGS)
            pause = min(doubled, self._longest_ms)
            pause = pause if attempt == 1 else min(pause, RETRY_PAUSE_MS)
            self.until = max(self.until, now + pause)

    def reset(self) -> bool:
        """Returns True if claims were being paused."""
        was_active = self.is_active
        self._failures, self.until = 0, 0.0
        return was_active
