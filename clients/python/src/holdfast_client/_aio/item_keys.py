"""The parameters and results of the requests that address an item by its dedupe key."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

from .._core.platform import Fields
from ..errors import invalid

DedupeMode = Literal["until_finished", "latest", "replace"]


@dataclass(frozen=True)
class Cancellation:
    """The result of cancelling a queue item by its dedupe key."""

    #: "cancelled" if a waiting or dead item was deleted, "running" if a claimed item was spared,
    #: "interrupted" if a claimed item was deleted, and "not_found" if no item holds the key.
    outcome: Literal["cancelled", "running", "interrupted", "not_found"]
    #: The id of the key's item, or None if no item holds the key.
    id: int | None


def cancellation_of(ok: Fields) -> Cancellation:
    if ok["outcome"] == "notFound":
        return Cancellation("not_found", None)
    return Cancellation(ok["outcome"], int(ok["id"]))


def checked_key(dedupe_key: object) -> str:
    if not isinstance(dedupe_key, str) or not dedupe_key:
        raise invalid("dedupe_key", f"a non-empty string, not {dedupe_key!r:.60}")
    return dedupe_key


def mode_field(mode: object, dedupe_key: object) -> str:
    if mode not in ("until_finished", "latest", "replace"):
        raise invalid("dedupe_mode", f'"until_finished", "latest" or "replace", not {mode!r:.60}')
    checked_key(dedupe_key)
    # `mode` may be a member of a string enum, whose `str` is not its value.
    return "latest" if mode == "latest" else "replace" if mode == "replace" else "untilFinished"
