"""Delays the claims of a worker while it keeps failing and other workers succeed.

The node decides whether that is the case. Times are in milliseconds.
"""

from __future__ import annotations

FIRST_BACKOFF_MS = 250


class ClaimBackoff:
    def __init__(self, longest_ms: float) -> None:
        """A `longest_ms` of 0 turns the backoffs off."""
        self._longest_ms = longest_ms
        self._pause_ms = 0.0
        #: The worker claims nothing before this time.
        self.until = 0.0

    def claimed(self, now: float, *, is_failing: bool) -> bool:
        """Takes the verdict in a claim's response. Returns True if it begins a series of pauses."""
        previous = self._pause_ms
        doubled = min(max(2 * previous, FIRST_BACKOFF_MS), self._longest_ms)
        self._pause_ms = doubled if is_failing else 0
        self.until = now + self._pause_ms
        return previous == 0 and self._pause_ms > 0

    def succeeded(self) -> bool:
        """Ends the current pause. Returns True if claims were being delayed."""
        self.until = 0.0
        return self._pause_ms > 0
