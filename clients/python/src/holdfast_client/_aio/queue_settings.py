"""Converts the settings of a work queue to the protocol's fields."""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any

from .._durations import Duration, ms_of
from ..errors import invalid


def setting_ms(name: str, value: Duration | None, least: float = 0) -> int | None:
    if value is None:
        return None
    ms = ms_of(name, value, least)
    if math.isinf(ms):
        raise invalid(name, "a finite duration")
    return round(ms)


def merged_settings(typed: Mapping[str, Any], raw: Mapping[str, Any]) -> dict[str, Any]:
    """`raw` contains the arguments that the caller has spelled as the protocol does."""
    given = {field: value for field, value in typed.items() if value is not None}
    for field in given:
        if raw.get(field) is not None:
            raise invalid(field, "omitted if the same setting is given in snake case")
    return {**raw, **given}
