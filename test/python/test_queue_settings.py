"""`configure` takes settings in snake case, and as the protocol spells them."""

from __future__ import annotations

from datetime import timedelta

import pytest

from holdfast_client import HoldfastError


def test_each_argument_changes_its_setting(holdfast):
    queue = holdfast.queue("q")
    settings = queue.configure(
        max_attempts=2,
        retry=0.5,
        retry_max="1h",
        max_claimed=3,
        max_run=timedelta(minutes=2),
        max_items=40,
        rate_limit=5,
        rate_window=6,
        block_on_dead=True,
        paused=True,
        reason="migration",
    )
    assert settings == {
        "maxAttempts": 2,
        "retryMs": 500,
        "retryMaxMs": 3_600_000,
        "maxClaimed": 3,
        "maxRunMs": 120_000,
        "maxItems": 40,
        "rateLimit": 5,
        "rateWindowMs": 6_000,
        "blockOnDead": True,
        "paused": True,
    }
    assert queue.inspect()["pause"]["why"] == "migration"
    assert queue.configure(max_run=0, paused=False) == {**settings, "maxRunMs": 0, "paused": False}
    assert queue.configure(30, **settings) == settings


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"retry": 1, "retryMs": 5}, "retryMs must be omitted"),
        ({"max_run": float("inf")}, "max_run must be a finite"),
        ({"max_atempts": 3}, "max_atempts"),
    ],
)
def test_an_unclear_setting_is_rejected(holdfast, settings, message):
    with pytest.raises(HoldfastError, match=message):
        holdfast.queue("q").configure(**settings)


def test_the_fixture_turns_priorities_and_expiry_off(holdfast, holdfast_cluster):
    queue = holdfast.queue("q")
    defaults = queue.inspect()["settings"]
    settings = queue.configure(priority_label="level", keep_dead="1h", rate_limit=9)
    assert (settings["priorityLabel"], settings["keepDeadMs"]) == ("level", 3_600_000)
    holdfast_cluster.empty(holdfast)
    assert queue.inspect()["settings"] == defaults
