"""Declares to the diagnosis what is normal for a lock, an election or a work queue."""

from __future__ import annotations

from typing import Literal

from .._durations import Duration, ms_of
from ..errors import invalid
from .context import Context, nothing


async def declare_normal(
    context: Context,
    kind: Literal["lock", "queue"],
    name: str,
    timeout: Duration | None,
    *,
    hold: Duration | None,
    wait: Duration | None = None,
    permanent: bool = False,
) -> None:
    params: dict[str, object] = {"kind": kind, "name": name}
    for parameter, duration in (("hold", hold), ("wait", wait)):
        if duration is None:
            continue
        ms = ms_of(parameter, duration, 1)
        if ms == float("inf"):
            raise invalid(parameter, "a finite duration")
        params[f"{parameter}Ms"] = int(ms)
    if permanent:
        params["permanent"] = True
    await context.request("diagnosis.expect", params, timeout, nothing)
