"""Jobs that each host times by its own clock, with `every`."""

from __future__ import annotations

import time
from datetime import datetime, timezone

import pytest
from until import until

from holdfast_client import HoldfastError, connect
from holdfast_client._aio import schedule as schedules

#: The tick of these tests started in 1970 and does not end while they run.
CENTURY = "36500d"
CENTURY_MS = 36_500 * 86_400_000


@pytest.fixture
def now(monkeypatch):
    """Returns a function that sets the wall clock of the scheduling code."""

    class Clock:
        ahead = 0.0
        monotonic = staticmethod(time.monotonic)

        def time(self):
            return time.time() + self.ahead

    clock = Clock()
    monkeypatch.setattr(schedules, "time", clock)

    def set_to(seconds, *, frozen=False):
        clock.ahead = seconds - time.time()
        if frozen:
            clock.time = lambda: seconds

    return set_to


def states(client, job):
    return [run["state"] for run in client.call("slot.list", {"job": job})["runs"]]


def test_an_explicit_time_claims_the_tick_that_contains_it(holdfast):
    three = datetime(2026, 3, 2, 3, 0, 0, 123_000, tzinfo=timezone.utc)
    midnight = datetime(2026, 3, 2, tzinfo=timezone.utc).timestamp() * 1000
    daily = holdfast.schedule("mixed", every="1d")
    assert daily.claim(three).slot == midnight
    assert daily.claim(int(midnight) + 1) is None


@pytest.mark.parametrize(("early", "tick"), [(0.05, 7_200_000), (1.5, 3_600_000)])
def test_a_call_shortly_before_a_tick_counts_for_that_tick(holdfast, now, early, tick):
    now(7200 - early, frozen=True)
    assert holdfast.schedule(f"early-{tick}", every="1h").claim().slot == tick


def test_a_decorated_job_takes_over_an_abandoned_run(holdfast, now, monkeypatch):
    now(CENTURY_MS / 1000 + 60)
    first = holdfast.schedule("taken", every=CENTURY).claim()
    claims, taken = [], []
    claim = schedules.Schedule._claim

    async def counted(self, *args):
        try:
            return await claim(self, *args)
        finally:
            claims.append(args)

    monkeypatch.setattr(schedules.Schedule, "_claim", counted)
    with connect(ttl=3) as second:
        second.schedule("taken", every=CENTURY)(lambda run: taken.append(run.slot))
        until(lambda: claims)
        first.release()
        until(lambda: states(holdfast, "taken") == ["done"])
    assert taken == [first.slot]


def test_a_decorated_job_with_retry_repeats_a_failed_run(holdfast, now):
    now(CENTURY_MS / 1000 + 60)
    holdfast.schedule("retried").claim(0).done()
    attempts = []

    @holdfast.schedule("retried", every=CENTURY, retry=True)
    def fail_once(run):
        attempts.append(run.slot)
        assert len(attempts) > 1

    until(lambda: states(holdfast, "retried") == ["done", "done"])
    assert attempts == [CENTURY_MS] * 2


def test_a_fraction_of_a_millisecond_is_rejected_without_every(holdfast):
    whole = datetime(2026, 7, 1, tzinfo=timezone.utc)
    with pytest.raises(HoldfastError, match="whole seconds"):
        holdfast.schedule("shared").claim(whole.replace(microsecond=1))
    assert holdfast.schedule("shared").claim(whole).slot == whole.timestamp() * 1000
