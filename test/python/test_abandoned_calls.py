"""The conformance scenarios cannot show that a prompt cleanup holds nothing back."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from holdfast_client._core.abandoned_calls import AbandonedCalls
from holdfast_client._core.call import QUEUED, Call


def lock_request() -> Call:
    call = Call("lock.acquire", {}, lambda _ok, _error: None, QUEUED)
    call.undo = lambda _ok: None
    return call


def test_a_quick_cleanup_ends_the_holding_back() -> None:
    now = 0
    platform: Any = SimpleNamespace(now=lambda: now)
    abandoned = AbandonedCalls(platform, lambda _call: None)
    for cleanup_ms in (2000, 100):
        call = lock_request()
        abandoned.add(call)
        now += cleanup_ms
        abandoned.forget(call)
    abandoned.add(lock_request())
    now += 999
    assert not abandoned.holds(lock_request())
    now += 1
    assert abandoned.holds(lock_request())
