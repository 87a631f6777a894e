"""The pause of a queue worker's claims, and the progress note of a failing partition."""

from __future__ import annotations

from holdfast_client._aio.claim_backoff import ClaimBackoff
from holdfast_client._aio.failure_progress import FailureProgress


def test_the_pause_doubles_from_the_fifth_immediate_failure_up_to_its_limit():
    pause, pauses = ClaimBackoff(3000), []
    pause.failed(0, attempt=1, took_ms=1000)
    pause.failed(0, attempt=2, took_ms=0)
    for _ in range(9):
        pause.failed(0, attempt=1, took_ms=999)
        pauses.append(pause.until)
    assert pauses == [0, 0, 0, 0, 250, 500, 1000, 2000, 3000]
    pause.failed(10_000, attempt=2, took_ms=0)
    assert pause.until == 3000
    pause.reset()
    assert (pause.until, pause.is_active) == (0, False)


class Held:
    def __init__(self):
        self.notes = []

    def annotate(self, note):
        self._annotated = note
        self.notes.append(note)


def test_a_long_call_ends_a_series_of_failures():
    held = Held()
    progress = FailureProgress(held)
    for began_at, now in [(0, 500), (1000, 2999), (5000, 95_000), (96_000, 96_000)]:
        progress.failed(KeyError("id"), began_at, now)
    assert held.notes == ["failing for 2 s: 'id' (KeyError)", ""]
    progress.failed(ValueError("é" * 300), 97_000, 97_000)
    assert held.notes[-1].startswith("failing for 1 s: é")
    assert len(held.notes[-1].encode()) <= 256


def test_the_progress_of_the_function_is_not_cleared():
    held = Held()
    progress = FailureProgress(held)
    progress.failed(KeyError(), 0, 0)
    progress.failed(KeyError(), 0, 0)
    held.annotate("row 7")
    progress.end_series()
    assert held.notes == ["failing for 0 s: KeyError", "row 7"]
