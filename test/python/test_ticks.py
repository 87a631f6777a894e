"""Jobs that each host times by its own clock, with `every`."""

from __future__ import annotations

import time
from datetime import datetime, timezone

import pytest

from holdfast_client import HoldfastError, aio, connect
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


def test_another_client_takes_over_an_abandoned_run(holdfast):
    first = holdfast.schedule("taken", every=CENTURY).claim()
    taken = []
    with connect() as second:
        schedule = second.schedule("taken", every=CENTURY)
        assert schedule.claim() is None
        first.release()
        schedule.run(lambda run: taken.append(run.slot))
    assert states(holdfast, "taken") == ["done"]
    assert taken == [first.slot]


def test_a_schedule_with_retry_repeats_a_failed_run(holdfast, now):
    now(CENTURY_MS / 1000 + 60)
    schedule = holdfast.schedule("retried", every=CENTURY, retry=True)
    attempts = []

    def fail_once(run):
        attempts.append(run.slot)
        assert len(attempts) > 1

    with pytest.raises(AssertionError):
        schedule.run(fail_once)
    schedule.run(fail_once)
    assert states(holdfast, "retried") == ["done"]
    assert attempts == [CENTURY_MS] * 2


def test_a_schedule_is_not_a_decorator(holdfast):
    for hf in (holdfast, aio.connect()):
        with pytest.raises(TypeError, match=r"write @hf\.job"):
            hf.schedule("report", every="1h")(print)


def test_a_fraction_of_a_millisecond_is_rejected_without_every(holdfast):
    whole = datetime(2026, 7, 1, tzinfo=timezone.utc)
    with pytest.raises(HoldfastError, match="whole seconds"):
        holdfast.schedule("shared").claim(whole.replace(microsecond=1))
    assert holdfast.schedule("shared").claim(whole).slot == whole.timestamp() * 1000
