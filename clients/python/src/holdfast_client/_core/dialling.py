"""The pace at which a client dials its endpoints.

When a node fails, all of its clients reconnect at once. They must not multiply the load by dialling
again while the nodes work through the handshakes.
"""

from __future__ import annotations

from typing import NamedTuple

from .attempt import Stage
from .patience import Patience
from .platform import FOREVER

#: The usual limit for a node's welcome message. Nodes up to version 0.3.0 delay the welcome by up
#: to a second in order to report the state of leases.
WELCOME_WITHIN_MS = 3000
#: The longer limit that applies with TLS or a password. After a node restarts, the handshakes and
#: logins of all its clients queue up.
SLOW_WELCOME_WITHIN_MS = 10_000
#: A host that is powered off never responds, so after this time the next host is dialled in
#: parallel.
NEXT_BESIDE_MS = 300
MAX_NEXT_BESIDE_MS = 3000
NEXT_BESIDE_WITHOUT_LEASE_MS = 1000
MAX_NEXT_BESIDE_REACHED_MS = 5000
#: The minimum delays once a connection is open and its node may check leases or a password.
NEXT_BESIDE_OPEN_MS = 1200
NEXT_BESIDE_PASSWORD_MS = 3000
#: The delay beside two accepted handshakes. It doubles with the third and the fourth.
NEXT_BESIDE_TWO_MS = 2500
FIRST_PAUSE_MS = 50
LONGEST_PAUSE_MS = 2000
MAX_RECONNECT_DELAY_MS = 1000
USUAL_TTL_MS = 15_000


class Circumstances(NamedTuple):
    patience: Patience
    #: False until the client has been connected.
    is_reconnect: bool
    #: True while a suspect connection is still in use.
    is_replacing: bool
    has_password: bool
    #: True if another handshake may reach a node to which the client has no connection yet. That is
    #: always so with a single endpoint, which may be a load balancer.
    has_untried_node: bool
    #: The remaining time of the most urgent lease, or FOREVER without a valid lease.
    lease_left: float


def reconnect_delay(lease_left: float, ttl: float) -> float:
    """Returns how long a client of a crowded cluster waits before it reconnects.

    A node serves handshakes in order of arrival, so this delay puts the most urgent leases first,
    and clients without a lease last. A lease that is renewed on schedule has at least 45 % of its
    TTL left.
    """
    spare = lease_left - 0.45 * min(ttl, USUAL_TTL_MS)
    return min(max(spare / 10, 0), MAX_RECONNECT_DELAY_MS)


def next_after(now: Circumstances, stage: Stage, accepted: int) -> float:
    """Returns how long to wait for an attempt before the next endpoint is dialled in parallel.

    `accepted` is the number of pending handshakes that hosts have accepted.
    """
    return max(_usual_gap(now), _handshake_gap(now, stage), _beside_many(now, accepted))


def _usual_gap(now: Circumstances) -> float:
    if not now.is_reconnect:
        return NEXT_BESIDE_MS
    if now.lease_left == FOREVER:
        return now.patience.stretch(NEXT_BESIDE_WITHOUT_LEASE_MS)
    return min(max(now.lease_left / 4, NEXT_BESIDE_MS), MAX_NEXT_BESIDE_MS)


def _handshake_gap(now: Circumstances, stage: Stage) -> float:
    """Waits longer for a host that has accepted the connection.

    Its node is more likely to be busy with other handshakes than to be frozen, and the next node is
    just as busy. Half of the lease's time remains for another endpoint. A client that replaces a
    connection has already used up much of that time.
    """
    if stage == "dialled":
        return 0
    is_queued = now.patience.is_crowded or (stage == "reached" and not now.is_replacing)
    gap = 0.0
    if is_queued and now.lease_left < FOREVER:
        gap = min(now.lease_left / 2, MAX_NEXT_BESIDE_REACHED_MS)
    if stage == "reached":
        return gap
    if now.is_replacing:
        return max(gap, NEXT_BESIDE_OPEN_MS if now.has_password else 0)
    return max(gap, NEXT_BESIDE_PASSWORD_MS if now.has_password else NEXT_BESIDE_OPEN_MS)


def _beside_many(now: Circumstances, accepted: int) -> float:
    """If two nodes do not respond, the cluster is far more likely to be overloaded than frozen.

    A client that is just starting still tries each endpoint once, so that a short program is not
    delayed. Half of a lease's time remains for an untried node, which may be healthy.
    """
    if accepted < 2 or not (now.is_reconnect or now.patience.failures):
        return 0
    patient = now.patience.pace(NEXT_BESIDE_TWO_MS << min(accepted - 2, 2))
    if not now.has_untried_node:
        return patient
    return min(patient, max(now.lease_left / 2, NEXT_BESIDE_MS))


def round_pause(now: Circumstances, failed_rounds: int, accepted: int) -> float:
    """Returns the longest pause before the next round. The caller waits for at least half of it."""
    usual = min(FIRST_PAUSE_MS << min(failed_rounds - 1, 10), LONGEST_PAUSE_MS)
    affordable = min(now.patience.pace(usual), now.lease_left / 4)
    return max(usual, affordable, _beside_many(now, accepted))


def welcome_within(is_slow: bool, lease_left: float, endpoints: int) -> float:
    """Returns the time after which an attempt is overdue.

    An overdue attempt fails unless its host has accepted the connection.
    """
    if is_slow:
        return SLOW_WELCOME_WITHIN_MS
    # A single endpoint may be a load balancer, where only a new attempt can reach another node.
    affordable = 0 if lease_left == FOREVER else lease_left * (0.75 if endpoints > 1 else 0.5)
    return min(max(WELCOME_WITHIN_MS, affordable), SLOW_WELCOME_WITHIN_MS)
