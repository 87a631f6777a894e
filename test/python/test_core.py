"""The core, with a clock that the tests move."""

from __future__ import annotations

import pytest
from fake_platform import FakePlatform, FakeWire

from holdfast_client import HoldfastError
from holdfast_client._core.call import ORDINARY, QUEUED, RELEASE, Call
from holdfast_client._core.endpoints import urls_of
from holdfast_client._core.engine import Engine
from holdfast_client._core.lease import Lease
from holdfast_client._core.platform import FOREVER
from holdfast_client._core.wire import packed
from holdfast_client._durations import ms_of
from holdfast_client._ticks import Ticks


class Tenant:
    def __init__(self):
        self.losses = []
        self.is_over = False

    def lose(self, error):
        self.is_over = True
        self.losses.append(error)

    def on_yield(self, request):
        pass

    def abandon(self):
        pass


@pytest.fixture
def platform():
    return FakePlatform()


@pytest.fixture
def engine(platform):
    return Engine(platform, urls_of("a:1"))


def start(engine, op, params, policy=ORDINARY, timeout=FOREVER):
    outcomes = []
    call = Call(op, params, lambda ok, error: outcomes.append(error or ok), policy)
    engine.requests.run(call, timeout)
    return outcomes


def keepalive(request):
    leases = [
        {"lease": one, "ttlMs": 10_000, "remainingMs": 1} for one in request["params"]["leases"]
    ]
    return {"leases": leases}


def test_a_lease_is_lost_as_soon_as_a_suspended_machine_wakes(platform, engine):
    platform.answer = lambda request: keepalive(request) if "leases" in request["params"] else {}
    lease, tenant = Lease(platform, "a1", 10_000, 2000, platform.now()), Tenant()
    lease.grants["x"] = tenant
    engine.keepalive.add(lease)
    start(engine, "cluster.status", {})
    platform.pass_time(60_000)
    assert lease.is_proven
    assert tenant.losses == []
    platform.time += 7901  # timers stand still while it sleeps: the clock does not
    assert not lease.is_proven
    platform.pass_time(1000)
    assert [loss.reason for loss in tenant.losses] == ["unproven"]


def test_the_deadline_counts_from_when_a_keepalive_was_sent(platform):
    lease = Lease(platform, "a1", 10_000, 2000, stamp=1000)
    platform.time = 5000
    lease.prove(stamp=4000, ttl=10_000)
    assert lease.deadline == 4000 + 9900 - 2000
    lease.prove(stamp=3000, ttl=10_000)  # an older one comes late
    assert lease.deadline == 4000 + 9900 - 2000


def test_releases_overtake_what_fills_the_connection(platform, engine):
    platform.answer = lambda _request: None
    for _ in range(3):
        start(engine, "kv.put", {"key": "a", "value": "x" * 1_000_000})
    start(engine, "queue.claim", {"name": "q" * 200}, QUEUED)
    start(engine, "lock.release", {"key": "x"}, RELEASE)
    platform.pass_time(100)
    assert [one["op"] for one in platform.sent] == ["kv.put", "lock.release"]


def test_waits_do_not_fill_the_connection(platform, engine):
    platform.answer = lambda _request: None
    for _ in range(8000):
        start(engine, "lock.acquire", {"name": "x" * 220, "waitMs": -1}, QUEUED)
    start(engine, "kv.put", {"key": "a", "value": "x" * 1_500_000})
    platform.pass_time(100)
    assert platform.sent[-1]["op"] == "kv.put"


def test_no_more_writes_are_in_flight_than_a_node_remembers(platform, engine):
    platform.answer = lambda _request: None
    for i in range(1000):
        start(engine, "queue.ack", {"name": "q", "token": i})
    platform.pass_time(100)
    assert len(platform.sent) == 700
    for request in platform.sent[:100]:
        platform.tell({"id": request["id"], "ok": {}})
    platform.pass_time(100)
    assert len(platform.sent) == 800
    assert platform.sent[-1]["params"]["token"] == 799
    assert platform.sent[700]["low"] == 101


def test_writes_keep_their_order_when_a_leader_was_missing(platform, engine):
    refusals = iter([True] * 9 + [False] * 99)
    applied = []

    def answer(request):
        if request["op"] != "kv.put":
            return {}
        if next(refusals):
            return {"code": "NO_QUORUM"}
        applied.append(request["params"].get("value"))
        return {}

    platform.answer = answer
    outcomes = [start(engine, "kv.put", {"key": "a", "value": str(i)}) for i in range(5)]
    platform.pass_time(30)
    outcomes += [start(engine, "kv.put", {"key": "a", "value": str(i)}) for i in range(5, 8)]
    platform.pass_time(2000)
    assert applied == [str(i) for i in range(8)]
    assert all(outcomes)


def test_parameters_are_checked_when_they_are_given(platform, engine):
    for value in (float("nan"), object(), "\ud800"):
        (error,) = start(engine, "kv.put", {"key": "a", "value": value})
        assert isinstance(error, HoldfastError)
        assert (error.code, error.details) == ("INVALID_PARAMETER", {"parameter": "value"})
    mixed = packed({"a": b"\xff", "b": None, "c": [b"x", "y"], "d": [{"e": b"\xfe"}], "f": b"ok"})
    assert mixed == {"aBase64": "/w==", "c": ["x", "y"], "d": [{"eBase64": "/g=="}], "f": "ok"}


@pytest.mark.parametrize(
    ("endpoint", "url"),
    [
        ("10.0.0.1", "ws://10.0.0.1:2379/v1/ws"),
        ("https://a.example:443/", "wss://a.example:443/v1/ws"),
        ("[::1]:99", "ws://[::1]:99/v1/ws"),
    ],
)
def test_endpoints(endpoint, url):
    assert urls_of(endpoint) == [url]


@pytest.mark.parametrize("endpoint", ["", "a:b", "ftp://a", "http://u:p@a", "a:70000", "a b"])
def test_bad_endpoints(endpoint):
    with pytest.raises(HoldfastError, match="endpoints"):
        urls_of(endpoint)


def test_durations():
    assert [ms_of("x", one) for one in (1.5, "500ms", "1h 30m", "0", "2 days")] == [
        1500,
        500,
        5_400_000,
        0,
        172_800_000,
    ]
    for bad in ("5", "5 parsecs", -1, None, True, float("nan")):
        with pytest.raises(HoldfastError):
            ms_of("x", bad)


HOUR = 3_600_000


@pytest.mark.parametrize(
    ("now", "every", "zone", "tick"),
    [
        # Midnight in Berlin, also on the day on which the clocks change (29 March 2026).
        (1774785600000, 24 * HOUR, "Europe/Berlin", 1774738800000),
        (1774830000000, 24 * HOUR, "Europe/Berlin", 1774821600000),
        (1774785600000, 24 * HOUR, None, 1774742400000),
        # The hour that occurs twice (25 October 2026) has two hourly ticks.
        (1792886400000 + 10, HOUR, "Europe/Berlin", 1792886400000),
        (1792890000000 + 10, HOUR, "Europe/Berlin", 1792890000000),
    ],
)
def test_ticks(now, every, zone, tick):
    assert Ticks(every, zone).at(now) == tick


def test_a_wait_for_a_lock_does_not_hold_up_writes_after_an_outage(platform, engine):
    """The cluster answers a lock request when the lock is free: perhaps never."""
    is_out = True

    def answer(request):
        if request["op"] == "cluster.status":
            return {"state": "waiting" if is_out else "ready"}
        if is_out:
            return {"code": "NO_QUORUM"}
        return None if request["op"] == "lock.acquire" else {"revision": 7}

    platform.answer = answer
    acquired = start(engine, "lock.acquire", {"name": "x", "waitMs": -1}, QUEUED)
    before = start(engine, "kv.put", {"key": "a", "value": "1"})
    platform.pass_time(50)
    is_out = False
    platform.pass_time(1000)
    after = start(engine, "kv.put", {"key": "a", "value": "2"})
    platform.pass_time(1000)
    assert (acquired, before, after) == ([], [{"revision": 7}], [{"revision": 7}])


def test_a_node_that_restarts_is_not_taken_for_one_that_refuses_the_client(platform):
    """One node refuses the client while the other node is down."""

    def dial(url, events):
        if "//a:" in url:
            refusal = {"code": "FORBIDDEN_HOST", "message": "a is no name of this node"}
            platform.soon(lambda: events.on_close("403", refusal))
        else:
            platform.soon(lambda: events.on_close("connection refused", None))
        return FakeWire(platform)

    platform.dial = dial
    platform.random = lambda: 0.0
    outcomes = start(Engine(platform, urls_of("a:1,b:1")), "kv.get", {"key": "a"})
    platform.pass_time(40)
    assert outcomes == []
