"""Listing, reading and clearing items, and the details of their errors."""

from __future__ import annotations

import pytest

from holdfast_client import HoldfastError
from holdfast_client._aio.error_details import error_details


def test_waiting_items_are_listed_and_purged_while_one_runs(holdfast):
    queue = holdfast.queue("q")
    pushed = queue.push_all([1, 2, 3, 4], group=lambda value: str(value % 2))
    queue.push(5, delay="1h")
    [running] = queue.claim()

    def values(*state, **options):
        return "".join(one["value"] for one in queue.items(*state, **options))

    assert (values("claimed"), values("waiting", newest_first=True)) == ("1", "432")
    assert queue.get(pushed[2].id)["state"] == "blocked"
    with pytest.raises(HoldfastError, match="include_delayed"):
        queue.purge("all", include_delayed=True)
    assert (queue.purge("waiting", group="0"), queue.purge("waiting")) == (2, 1)
    assert queue.get(pushed[2].id) is None
    assert queue.purge("waiting", include_delayed=True) == 1
    running.ack()


def descend(depth):
    return descend(depth - 1) if depth else {}["customer"]


def test_a_failed_item_has_its_causes_and_frames_on_request(holdfast):
    def render_invoice(_item):
        try:
            descend(40)
        except KeyError as error:
            raise RuntimeError("no\ninvoice") from error

    queue = holdfast.queue("q")
    errors = []
    for details in (False, True):
        item_id = queue.push(1).id
        queue.work(render_invoice, until_empty=True, on_error=print, error_details=details)
        errors.append(queue.get(item_id)["error"])
        queue.purge("all")

    assert errors[0] == "RuntimeError: no\ninvoice"
    lines = [line.split(" (")[0] for line in errors[1].splitlines()]
    assert lines[:5] == [
        "RuntimeError: no invoice; caused by KeyError: 'customer'",
        "--- stack ---",
        "at render_invoice",
        "caused by KeyError",
        "at descend",
    ]
    assert lines[-2:] == ["...", "at render_invoice"]


def test_any_exception_fits():
    class Faulty(Exception):
        def __str__(self):
            raise ValueError

    error = root = Faulty()
    for depth in range(8):
        wrapper = ValueError(f"{depth}" + "€\ud800" * 2000)
        wrapper.__cause__, error = error, wrapper
    root.__cause__ = error
    details = error_details(error)
    assert len(details.encode()) <= 1024
    assert error_details(ValueError("x" * 900 + " reason")).count("x ... x") == 1
    assert "x reason\n" in error_details(ValueError("x" * 900 + " reason"))
    assert details.endswith("; caused by Faulty\n--- stack ---\n")


def test_no_message_is_cut_if_all_fit():
    message = "x" * 400
    error = ValueError(message)
    error.__cause__ = OSError(message)
    assert error_details(error).startswith(f"ValueError: {message}; caused by OSError\n")


def test_the_root_cause_is_repeated_after_a_message_that_is_cut():
    error = ValueError("x" * 600 + ": refused")
    error.__cause__ = OSError("refused")
    assert "; caused by OSError: refused\n" in error_details(error)
