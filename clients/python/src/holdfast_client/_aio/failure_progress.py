"""Shows operators, in a partition's progress note, that its function keeps failing."""

from __future__ import annotations

from .._core.wire import clipped
from .attempt import note_of
from .held import Held

#: A call that lasts for this many seconds ends a series of failures.
HEALTHY_AFTER = 90.0
MAX_BYTES = 256


def _message_of(error: Exception) -> str:
    """Names the type too, because a message such as that of a `KeyError` says little alone."""
    kind, _, message = note_of(error).partition(": ")
    return f"{message} ({kind})" if message else kind


class FailureProgress:
    def __init__(self, held: Held) -> None:
        self._held = held
        #: When the first call of the current series failed.
        self._since: float | None = None
        self._note: str | None = None

    def failed(self, error: Exception, began_at: float, now: float) -> None:
        if now - began_at >= HEALTHY_AFTER * 1000:
            self.end_series()
        elif self._since is None:
            self._since = now
        else:
            seconds = int((now - self._since) / 1000)
            self._note = clipped(f"failing for {seconds} s: {_message_of(error)}", MAX_BYTES)
            self._held.annotate(self._note)

    def end_series(self) -> None:
        if self._note is not None and self._held._annotated == self._note:
            self._held.annotate("")
        self._since = self._note = None
