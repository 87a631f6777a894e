"""The pause of a queue worker's claims, and the progress note of a failing partition."""

from __future__ import annotations

from holdfast_client._aio.claim_backoff import ClaimBackoff
from holdfast_client._aio.failure_progress import FailureProgress


def test_the_pause_doubles_up_to_its_limit_while_the_node_blames_the_worker():
    pause = ClaimBackoff(1500)
    verdicts = [False, True, True, True, True, False, True]
    pauses = [(pause.claimed(0, is_failing=one), pause.until) for one in verdicts]
    assert [until for _, until in pauses] == [0, 250, 500, 1000, 1500, 0, 250]
    assert [at for at, (begins, _) in enumerate(pauses) if begins] == [1, 6]
    assert (pause.succeeded(), pause.until) == (True, 0)


def notes_of(*calls):
    """Each call has a duration, an error or None, and optionally the time of a note."""
    notes, now = [], 0
    progress = FailureProgress(notes.append)
    for took_ms, error, *noted_ms in calls:
        progress.call_began(now)
        for ms in noted_ms:
            progress.noted("row 7", now + ms)
        progress.call_ended(error, now + took_ms)
        now += took_ms + 1000
    return notes


FAILS = (0, KeyError("id"))
SHOWN = "failing for 1 s: 'id' (KeyError)"


def test_a_call_that_outlasts_the_usual_timeouts_ends_a_series_of_failures():
    assert notes_of(FAILS, (127_000, KeyError())) == ["failing for 128 s: KeyError"]
    assert notes_of(FAILS, FAILS, (160_000, KeyError()), FAILS) == [SHOWN, ""]


def test_a_long_error_is_truncated():
    [note] = notes_of(FAILS, (0, ValueError("é" * 300)))
    assert note.startswith("failing for 1 s: é")
    assert len(note.encode()) <= 256


def test_progress_ends_a_series_of_failures():
    works = (60_000, KeyError(), 2000)
    assert notes_of(FAILS, FAILS, works, FAILS, FAILS) == [SHOWN, "row 7", SHOWN]


def test_a_note_at_the_start_of_a_call_waits_for_the_end_of_the_series():
    assert notes_of(FAILS, FAILS, (5000, None, 1999)) == [SHOWN, "row 7"]
    notes = notes_of(FAILS, FAILS, (5000, KeyError(), 0), (0, None))
    assert notes == [SHOWN, "failing for 7 s: KeyError", ""]


def test_a_note_between_calls_is_not_progress():
    notes = []
    progress = FailureProgress(notes.append)
    for now in (0, 10_000):
        progress.call_began(now)
        progress.call_ended(KeyError(), now + 5000)
        progress.noted("waiting", now + 5000)
    assert notes == ["waiting", "failing for 10 s: KeyError"]
