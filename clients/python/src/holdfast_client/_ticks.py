"""Computes the tick of a job at a given time.

A run is identified by the start of its tick, in milliseconds since 1970, so all hosts and `holdfast
once` must compute the same value. Ticks are counted in UTC or in a time zone. In a time zone, a
daily tick lasts 23 or 25 hours when the clocks change.
"""

from __future__ import annotations

import time
from datetime import datetime, timezone, tzinfo
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from .errors import invalid

DAY = 86_400_000


class Ticks:
    def __init__(self, every: float, tz: str | tzinfo | None) -> None:
        if every < 1000 or every % 1000:
            raise invalid("every", "a whole number of seconds, at least 1")
        self.every = int(every)
        self._is_local = isinstance(tz, str) and tz.lower() == "local"
        self._zone = tz if isinstance(tz, tzinfo) else None
        try:
            if tz is not None and not isinstance(tz, tzinfo) and not self._is_local:
                self._zone = ZoneInfo(tz)
        except (ZoneInfoNotFoundError, ValueError, OSError, TypeError):
            raise invalid("tz", f"a time zone like Europe/London, not {tz!r}") from None

    def _offset(self, ms: int) -> int:
        """Returns the zone's offset from UTC at the given time, in milliseconds."""
        seconds = ms // 1000
        if self._is_local:
            return time.localtime(seconds).tm_gmtoff * 1000
        if self._zone is None:
            return 0
        ahead = datetime.fromtimestamp(seconds, timezone.utc).astimezone(self._zone).utcoffset()
        return 0 if ahead is None else round(ahead.total_seconds() * 1000)

    def at(self, now: float) -> int:
        """The start of the tick that contains `now`."""
        ms = int(now)
        local = (ms + self._offset(ms)) // self.every * self.every
        # The local time `local` occurred once, twice (if the clocks were set back) or never (if
        # they were set forward).
        offsets = [self._offset(local - DAY), self._offset(local + DAY)]
        begins = [local - ahead for ahead in offsets]
        found = [begin for begin in begins if begin + self._offset(begin) == local]
        if not found:
            return begins[0]
        first, second = found[0], found[-1]
        # When the clocks are set back, the repeated hour counts as two hourly ticks. A tick that is
        # longer than an hour is extended instead.
        return second if second - first >= self.every and second <= ms else first

    def of_call(self, now: float) -> int:
        """Returns the tick for a call that is made at `now` without an explicit time.

        Timers fire slightly early and clocks differ, so a call within 1 % of `every` (1 s at most)
        before a tick counts for that tick. The caller must then wait for the tick.
        """
        return self.at(now + min(self.every / 100, 1000))
