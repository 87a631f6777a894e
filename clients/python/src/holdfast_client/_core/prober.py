"""Sends the probes of one connection, and reports the verdicts of policy.py to the link."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .platform import FOREVER, DeadlineTimer, Platform, Wire
from .policy import Doubt
from .wire import frame_of

if TYPE_CHECKING:
    from .link import Link


class Prober:
    def __init__(self, platform: Platform, link: Link, wire: Wire) -> None:
        self._platform = platform
        self._link = link
        self._policy = link.policy
        self._wire = wire
        self.doubt: Doubt | None = None
        self._timer = DeadlineTimer(platform, self._woke)
        #: The id of the unanswered probe, or 0.
        self._id = 0
        self._partial_bytes = 0

    def stop(self) -> None:
        self._timer.stop()

    def received(self, messages: list[dict[str, Any]]) -> None:
        """Called when a frame has arrived, before its messages are handled."""
        if not self._id:
            return
        now, policy = self._platform.now(), self._policy
        policy.heard(now)
        response = next((one for one in messages if one.get("id") == self._id), None)
        if response is not None:
            ok = response["ok"] if isinstance(response.get("ok"), dict) else {}
            self._id = 0
            policy.paced(ok.get("paceMs"))
            policy.answered(now, ok.get("serving") is not False)
            if self._link.owner.lease_left() == FOREVER:
                policy.renewed()
            if not self._link.owner.is_busy():
                policy.rested()
        self.review(now)

    def review(self, now: float) -> None:
        """Reports the verdict and sets the timer. Call this after each change to the policy."""
        if self.doubt == "silent":
            self._note_partial_frame(now)
        before, self.doubt = self.doubt, self._policy.doubt(now)
        self._timer.add(self._policy.next(now))
        if before or self.doubt:
            self._link.on_verdict(self.doubt, self.doubt != before)

    def _woke(self, now: float) -> float:
        self._note_partial_frame(now)
        self._policy.woke(now)
        if now >= self._policy.dead_at:
            self._link.on_dead()
            return FOREVER
        if now >= self._policy.probe_at:
            self._id = self._link.owner.next_request_id()
            self._policy.probed(now, self._link.owner.bytes_ahead())
            self._wire.send(frame_of([{"probe": self._id}]))
        self.review(now)
        return FOREVER

    def _note_partial_frame(self, now: float) -> None:
        """The response to a probe may be queued behind a large frame that is still arriving."""
        if self._wire.partial_bytes not in (0, self._partial_bytes):
            self._policy.heard(now)
        self._partial_bytes = self._wire.partial_bytes
