"""Slows down a queue worker whose items fail immediately.

An old or broken host could otherwise use up the attempts of a whole backlog. Times are in
milliseconds.
"""

from __future__ import annotations

IMMEDIATE_MS = 1000
#: Claims are delayed from this number of immediate failures on.
FAILURES = 5
FIRST_BACKOFF_MS = 250
MAX_DOUBLINGS = 30


class ClaimBackoff:
    def __init__(self, longest_ms: float) -> None:
        """A `longest_ms` of 0 turns the backoffs off."""
        self._longest_ms = longest_ms
        self._failures = 0
        #: While other workers are busy, the worker claims nothing before this time.
        self.until = 0.0
        #: Whether other workers held items at the last claim. Otherwise nobody would do better, and
        #: a backoff would only hold up the items behind a run of bad ones.
        self.are_others_busy = False

    @property
    def is_active(self) -> bool:
        """Whether the worker claims only one item at a time."""
        return self._longest_ms > 0 and self._failures >= FAILURES

    def failed(self, now: float, attempt: int, took_ms: float) -> None:
        # Retries are claimed first, so backoffs after them would starve the other groups.
        if took_ms >= IMMEDIATE_MS or attempt > 1:
            return
        self._failures += 1
        if self.is_active:
            doubled = FIRST_BACKOFF_MS * 2 ** min(self._failures - FAILURES, MAX_DOUBLINGS)
            self.until = now + min(doubled, self._longest_ms)

    def reset(self) -> bool:
        """Returns True if claims were being delayed."""
        was_active = self.is_active
        self._failures, self.until = 0, 0.0
        return was_active
