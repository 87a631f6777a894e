"""Shows operators, in a partition's progress note, that its function keeps failing."""

from __future__ import annotations

from typing import Callable

from .._core.wire import clipped
from .held import note_of

#: A function that reports no progress must be able to recover too. These seconds exceed the usual
#: timeouts, including Linux's 127 s for a connection.
HEALTHY_AFTER = 160.0
#: An earlier note, such as "connecting", announces work that may still fail.
PROGRESS_AFTER = 2.0
#: A function with more notes than this is probably counting its work from 0 in each call.
REMEMBERED_NOTES = 3
MAX_BYTES = 256


def _message_of(error: Exception) -> str:
    """Names the type too, because a message such as that of a `KeyError` says little alone."""
    kind, _, message = note_of(error).partition(": ")
    return f"{message} ({kind})" if message else kind


class FailureProgress:
    def __init__(self, annotate: Callable[[str], None]) -> None:
        self._annotate = annotate
        #: None between calls.
        self._call_since: float | None = None
        self._has_progressed = False
        #: The last notes that counted as progress.
        self._notes: list[str] = []
        #: When the first call of the current series failed.
        self._since: float | None = None
        self._is_shown = False
        #: The note that replaces the failure when the series ends.
        self._deferred = ""

    def call_began(self, now: float) -> None:
        self._call_since, self._has_progressed, self._deferred = now, False, ""

    def call_ended(self, error: Exception | None, now: float) -> None:
        has_worked = self._has_progressed or self._has_lasted(HEALTHY_AFTER, now)
        self._call_since = None
        if error is None or has_worked:
            self.end_series()
        elif self._since is None:
            self._since = now
        else:
            seconds = int((now - self._since) / 1000)
            self._annotate(clipped(f"failing for {seconds} s: {_message_of(error)}", MAX_BYTES))
            self._is_shown = True

    def noted(self, note: str, now: float) -> None:
        """Sends a note of the function. A note that is not progress must not hide the failures."""
        # A note that recurs in every call, such as "cannot connect", is not progress.
        if self._has_lasted(PROGRESS_AFTER, now) and note not in ("", *self._notes):
            self._notes = [*self._notes, note][-REMEMBERED_NOTES:]
            self._has_progressed, self._is_shown, self._since = True, False, None
        if self._is_shown:
            self._deferred = note
        else:
            self._annotate(note)

    def end_series(self) -> None:
        if self._is_shown:
            self._annotate(self._deferred)
        self._is_shown, self._since = False, None

    def _has_lasted(self, seconds: float, now: float) -> bool:
        return self._call_since is not None and now - self._call_since >= seconds * 1000
