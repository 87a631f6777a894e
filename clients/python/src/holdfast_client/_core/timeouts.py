"""Timeouts that share one timer."""

from __future__ import annotations

from typing import Callable

from .platform import FOREVER, DeadlineTimer, Platform


class Timeouts:
    """Cheaper than `Platform.after` for timeouts that are nearly always discarded."""

    def __init__(self, platform: Platform) -> None:
        self._platform = platform
        self._deadlines: dict[Callable[[], None], float] = {}
        self._timer = DeadlineTimer(platform, self._look)

    def add(self, callback: Callable[[], None], delay_ms: float) -> None:
        at = self._deadlines[callback] = self._platform.now() + delay_ms
        self._timer.add(at)

    def discard(self, callback: Callable[[], None]) -> bool:
        """Returns False if `callback` has already been called or discarded."""
        return self._deadlines.pop(callback, None) is not None

    def _look(self, now: float) -> float:
        for callback, at in list(self._deadlines.items()):
            if at <= now and self.discard(callback):
                callback()
        return min(self._deadlines.values(), default=FOREVER)
