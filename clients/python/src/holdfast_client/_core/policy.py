"""Decides when to probe a connection, when to doubt it, and how long to wait between dials.

This module does no I/O and reads no clock. policy.ts and policy.go have the same names and
constants, and "Leaving a node" in the client rules explains them.

Nothing here changes the deadline of a lease.
"""

from __future__ import annotations

from typing import Literal, NamedTuple, Union

from .platform import FOREVER

#: The pace until a node has stated one.
DEFAULT_PACE_MS = 1000
MIN_PACE_MS = 100
#: After this many probes without a new request, the client probes half as often.
EAGER_PROBES = 4
#: The assumed speed of a slow connection, which is 1 Mbit/s.
BYTES_PER_MS = 128
#: A slower connection gets more time after each attempt; see `replaced`.
LONGEST_SENDING_MS = 5000
DELAY_HALF_LIFE_MS = 10_000
#: A connection is closed if it stays silent for this many paces after a probe was overdue.
DEAD_AFTER_PACES = 20
MIN_GAP_MS = 300
MAX_DOUBLINGS = 3
#: Checking a password takes a node a quarter of a second, or several seconds under load.
PASSWORD_GAP_MS = 3000
FIRST_BACKOFF_MS = 50
LONGEST_BACKOFF_MS = 2000
MAX_STRETCH = 4
LONGEST_HANDSHAKE_MS = 10_000
USUAL_TTL_MS = 15_000
#: The longest wait for a node. An accepted handshake is kept for this long.
LONGEST_WAIT_MS = 60_000
#: The number of handshakes at an only address, which may be a load balancer.
BALANCER_ATTEMPTS = 3

Doubt = Literal["silent", "not_serving", "not_renewing"]


class Progress(NamedTuple):
    """The state of a search, from which the time of its next dial follows."""

    pending: int
    #: The number of pending attempts whose TCP connection a host has accepted.
    accepted: int
    #: True if a node may be checking the client's password.
    is_logging_in: bool
    #: True if the client has never been connected, and has not yet dialled every address.
    is_starting: bool
    #: The remaining time of the most urgent lease, or FOREVER without a valid lease.
    lease_left: float


class Idle(NamedTuple):
    """The client expects nothing from the node."""


class Expecting(NamedTuple):
    """The client has expected something since this time, or since the last probe's response."""

    since: float


class Probing(NamedTuple):
    """A probe is unanswered, but not overdue."""

    probed_at: float
    #: When the last bytes arrived, or `probed_at` if none have.
    heard_at: float
    #: How long the connection may be silent.
    allowed: float
    #: True if a late timer no longer gives the node another chance.
    is_excused: bool


class Silent(NamedTuple):
    """A probe is overdue, and nothing has arrived since."""

    probed_at: float
    heard_at: float
    allowed: float


ProbeState = Union[Idle, Expecting, Probing, Silent]


def _clamp(value: float, least: float, most: float) -> float:
    return min(max(value, least), most)


class Policy:
    def __init__(self) -> None:
        self.pace: float = DEFAULT_PACE_MS
        self._is_serving = True
        self._probe: ProbeState = Idle()
        self._round_trip = 0.0
        self._renew_by = FOREVER
        self._probes = 0
        #: The longest recent delay of a probe, on this or an earlier connection.
        self._longest_delay = self._delayed_at = 0.0

    def paced(self, pace: object) -> None:
        """Takes the pace from a welcome, or from the response to a probe or a keep-alive."""
        if isinstance(pace, (int, float)) and pace > 0:
            self.pace = _clamp(pace, MIN_PACE_MS, LONGEST_WAIT_MS)

    # The following methods judge the connection that is in use.

    def connected(self, now: float, round_trip: float, is_serving: bool) -> None:
        """`round_trip` is the time from the hello to the welcome."""
        self._is_serving = is_serving
        self._probe = Idle() if is_serving else Expecting(now)
        self._renew_by = FOREVER
        self._round_trip = min(round_trip, self.pace)

    def replaced(self, now: float) -> None:
        """Called when another connection replaces this one.

        A large message on a slow link can look like silence, so the next connection gets more time,
        or the message would be resent forever.
        """
        if isinstance(self._probe, Silent):
            self._delayed(now, self._probe.allowed)

    def requested(self, now: float) -> None:
        """Called when requests other than keep-alives are sent."""
        self._expect(now)
        self._probes = 0

    def renewing(self, now: float, lease_left: float) -> None:
        """Called when a keep-alive is sent. Half of the lease's time remains for another node."""
        self._expect(now)
        self._renew_by = min(self._renew_by, now + max(lease_left / 2, MIN_PACE_MS))

    def _expect(self, now: float) -> None:
        if isinstance(self._probe, Idle):
            self._probe = Expecting(now)

    def renewed(self) -> None:
        """Called for a final response to a keep-alive, or to a probe if no lease is valid."""
        self._renew_by = FOREVER

    def rested(self) -> None:
        """Called when a response leaves no call, wait or stream open.

        A caller's timeout does not count, or a client with short timeouts would never probe.
        """
        if isinstance(self._probe, Expecting) and self._is_serving and self._renew_by == FOREVER:
            self._probe = Idle()

    def heard(self, now: float) -> None:
        """Called when bytes arrive while a probe is unanswered."""
        probe = self._probe
        if isinstance(probe, Probing):
            self._probe = probe._replace(heard_at=now)
        elif isinstance(probe, Silent):
            self._probe = Probing(probe.probed_at, now, probe.allowed, is_excused=True)

    def woke(self, now: float) -> None:
        """Called when the timer fires.

        If it fires late, the client itself was held up and may not have read its socket yet, so the
        node gets one more chance.
        """
        probe = self._probe
        if not isinstance(probe, Probing) or now < self._silent_at:
            return
        if probe.is_excused or now < self._silent_at + self.pace / 2:
            self._probe = Silent(probe.probed_at, probe.heard_at, probe.allowed)
        else:
            self._probe = probe._replace(heard_at=now, is_excused=True)

    @property
    def probe_at(self) -> float:
        if not isinstance(self._probe, Expecting):
            return FOREVER
        return self._probe.since + self.pace * (1 if self._probes < EAGER_PROBES else 2)

    def probed(self, now: float, bytes_ahead: int) -> None:
        """`bytes_ahead` is the size of the requests that may still be on their way to the node."""
        delay = max(self._round_trip, self._delay(now))
        allowed = self.pace + 2 * delay + min(bytes_ahead / BYTES_PER_MS, LONGEST_SENDING_MS)
        self._probe = Probing(now, now, allowed, is_excused=False)
        self._probes += 1

    def answered(self, now: float, is_serving: bool) -> None:
        """Called for the response to a probe."""
        probe = self._probe
        if not isinstance(probe, (Probing, Silent)):
            return
        took = now - probe.probed_at
        self._round_trip = min(self._round_trip, took)
        # One long pause of either process must not blind the client for a minute.
        self._delayed(now, min(took, probe.allowed))
        self._is_serving = is_serving
        self._probe = Expecting(now)

    def doubt(self, now: float) -> Doubt | None:
        if isinstance(self._probe, Silent):
            return "silent"
        if not self._is_serving:
            return "not_serving"
        return "not_renewing" if now >= self._renew_by else None

    @property
    def dead_at(self) -> float:
        return self._silent_at + DEAD_AFTER_PACES * self.pace

    def next(self, now: float) -> float:
        """Returns when a probe is due, or when the verdict changes unless something arrives."""
        silence = self.dead_at if isinstance(self._probe, Silent) else self._silent_at
        return min(self.probe_at, silence, self._renew_by if now < self._renew_by else FOREVER)

    @property
    def _silent_at(self) -> float:
        probe = self._probe
        return probe.heard_at + probe.allowed if isinstance(probe, (Probing, Silent)) else FOREVER

    def _delay(self, now: float) -> float:
        # A power of 2 would raise OverflowError after three hours.
        decay: float = 0.5 ** (max(now - self._delayed_at, 0) / DELAY_HALF_LIFE_MS)
        return self._longest_delay * decay

    def _delayed(self, now: float, ms: float) -> None:
        self._longest_delay = _clamp(ms, self._delay(now), LONGEST_WAIT_MS)
        self._delayed_at = now

    # The following methods pace retries and searches.

    def stretch(self, ms: float) -> float:
        """Returns a short backoff or time limit, which is longer in a large fleet."""
        return ms * _clamp(self.pace / DEFAULT_PACE_MS, 1, MAX_STRETCH)

    def reconnect_delay(self, lease_left: float, ttl: float) -> float:
        """Returns how long to wait after a lost connection.

        A node serves handshakes in order of arrival, so in a large fleet the most urgent leases
        dial first, and clients without a lease last. A lease that is renewed on schedule has at
        least 45 % of its TTL left.
        """
        spare = lease_left - 0.45 * min(ttl, USUAL_TTL_MS)
        return _clamp(spare / 10, 0, _clamp(self.pace - DEFAULT_PACE_MS, 0, DEFAULT_PACE_MS))

    def gap(self, progress: Progress) -> float:
        """Returns how long to wait before dialling beside the pending attempts.

        Each accepted handshake makes an overload more likely than a frozen node, and doubles the
        time.
        """
        pending, accepted, is_logging_in, is_starting, lease_left = progress
        unreached = max(self.pace / 4, MIN_GAP_MS) * max(pending - 2, 1)
        paced = unreached if accepted == 0 else self.pace * 2 ** min(accepted - 1, MAX_DOUBLINGS)
        wanted = max(0 if is_starting else paced, PASSWORD_GAP_MS if is_logging_in else 0)
        return _clamp(min(wanted, lease_left / 2), MIN_GAP_MS, LONGEST_WAIT_MS)

    def backoff(self, failed_rounds: int, lease_left: float) -> float:
        """Returns the longest backoff after a failed round. The caller waits at least half."""
        usual = min(FIRST_BACKOFF_MS * 2 ** (failed_rounds - 1), LONGEST_BACKOFF_MS)
        return min(self.stretch(usual), max(lease_left / 4, MIN_GAP_MS))

    def handshake(self, is_slow: bool) -> float:
        """Returns when an attempt is overdue. `is_slow` is true with TLS or a password."""
        return LONGEST_HANDSHAKE_MS if is_slow else min(self.stretch(3000), LONGEST_HANDSHAKE_MS)
