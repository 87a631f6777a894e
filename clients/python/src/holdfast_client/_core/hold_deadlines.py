"""The deadlines at which the cluster ends a grant or a claim although its lease is renewed.

Such a deadline comes from a time limit, from a break, or from a revoked permission. The holder is
told to stop a margin before the deadline, without any further message from the cluster.

The cluster states each deadline as a minimum duration after a moment that this client has read from
its own clock. A response that arrives late therefore cannot postpone a deadline.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Callable, Protocol

from .platform import CLOCK_RATE, FOREVER, Fields, Platform

#: The margin takes at most this share of a time limit, so that a short limit stays usable.
MARGIN_SHARE = 1 / 5


@dataclass(frozen=True)
class Deadline:
    #: The earliest time at which the cluster ends the hold.
    ends_at: float
    margin: float
    #: Contains the ``reason``, and possibly ``by`` and ``why``.
    notice: Fields

    @property
    def stop_at(self) -> float:
        return self.ends_at - self.margin


class TimedHold(Protocol):
    """A grant or a claimed item."""

    #: The deadline for which the holder must stop first. Other threads read this attribute.
    deadline: Deadline | None

    def reach_deadline(self) -> None:
        """Tells the holder to stop."""

    def abandon(self) -> None:
        """Releases the grant or item on behalf of its holder."""


class HoldDeadlines:
    """The deadlines of the holds on one lease."""

    def __init__(self, platform: Platform, ttl: float, margin: float) -> None:
        self._platform = platform
        self._ttl = ttl
        self._margin = margin
        #: Called with the time at which `look` has work to do.
        self.on_due: Callable[[float], None] = lambda _at: None
        #: A hold has at most one deadline for each reason.
        self._pending: dict[TimedHold, dict[object, Deadline]] = {}
        #: When to release the holds that were lost to a revoked permission. The cluster keeps such
        #: a hold if its user gets the permission back.
        self._release_at: dict[TimedHold, float] = {}
        #: The deadlines that keep-alives have reported for grants that have not arrived yet.
        self._early: dict[str, Deadline] = {}

    def granted(self, hold: TimedHold, notice: Fields | None, sent_at: float) -> None:
        """Applies the ``deadline`` of a response that granted or extended the hold.

        `sent_at` precedes the first attempt of the request. The new time limit replaces the old
        limit, even if it is earlier.
        """
        if self._is_reached(hold):
            return
        deadlines = self._pending.get(hold, {})
        deadlines.pop("overdue", None)
        if notice is None:
            self._publish(hold, deadlines)
            return
        ends_at = sent_at + CLOCK_RATE * notice["afterRequestMs"]
        if notice.get("stamp", FOREVER) <= self._platform.now():
            ends_at = max(ends_at, notice["stamp"] + CLOCK_RATE * notice["afterStampMs"])
        self._add(hold, self._deadline(ends_at, notice))

    def arrived(self, hold: TimedHold, keys: Iterable[str]) -> None:
        """Applies the deadlines that were reported for a grant before the grant arrived."""
        for key in keys:
            if key in self._early:
                self._add(hold, self._early[key])

    def renewed(
        self,
        notices: Iterable[Fields],
        stamp: float,
        find: Callable[[Fields], TimedHold | None],
        is_waiting: bool,
    ) -> None:
        """Applies the ``deadlines`` of the newest keep-alive.

        `is_waiting` tells whether a grant may still be on its way.
        """
        # A permission can be given back, so that deadline applies only while it is reported.
        for hold, deadlines in list(self._pending.items()):
            if not self._is_reached(hold) and deadlines.pop("denied", None) is not None:
                self._publish(hold, deadlines)
        if not is_waiting:
            self._early.clear()
        for notice in notices:
            deadline = self._deadline(stamp + CLOCK_RATE * notice["inMs"], notice)
            if (found := find(notice)) is not None:
                self._add(found, deadline)
            elif is_waiting and "key" in notice and notice["reason"] != "overdue":
                self._early[str(notice["key"])] = deadline

    def forget(self, hold: TimedHold) -> None:
        self._pending.pop(hold, None)
        self._release_at.pop(hold, None)

    def look(self, now: float) -> None:
        """Handles the deadlines that have passed, and reports the next one to `on_due`."""
        following = FOREVER
        for hold in list(self._pending):
            if (deadline := hold.deadline) is None:
                continue
            if now < deadline.stop_at:
                following = min(following, deadline.stop_at)
                continue
            self.forget(hold)
            if deadline.notice["reason"] == "denied":
                self._release_at[hold] = now + deadline.margin + self._ttl
            hold.reach_deadline()
        for hold, at in list(self._release_at.items()):
            if now < at:
                following = min(following, at)
            else:
                self.forget(hold)
                hold.abandon()
        self.on_due(following)

    def _is_reached(self, hold: TimedHold) -> bool:
        """A deadline that has passed is final, because another thread may have seen it."""
        return hold.deadline is not None and self._platform.now() >= hold.deadline.stop_at

    def _deadline(self, ends_at: float, notice: Fields) -> Deadline:
        is_limit = notice["reason"] == "overdue"
        share = notice["inMs"] * MARGIN_SHARE if is_limit else FOREVER
        return Deadline(ends_at, min(self._margin, share), notice)

    def _add(self, hold: TimedHold, stated: Deadline) -> None:
        if self._is_reached(hold):
            return
        deadlines = self._pending.get(hold, {})
        known = deadlines.get(stated.notice["reason"])
        # Two statements about one deadline are both lower bounds, so the later time applies.
        if known is not None:
            stated = Deadline(max(known.ends_at, stated.ends_at), known.margin, stated.notice)
        deadlines[stated.notice["reason"]] = stated
        self._publish(hold, deadlines)

    def _publish(self, hold: TimedHold, deadlines: dict[object, Deadline]) -> None:
        if not deadlines:
            hold.deadline = None
            self.forget(hold)
            return
        hold.deadline = min(deadlines.values(), key=lambda deadline: deadline.stop_at)
        self._pending[hold] = deadlines
        self.on_due(hold.deadline.stop_at)
