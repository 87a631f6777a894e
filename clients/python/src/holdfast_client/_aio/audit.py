"""The fields that a request adds to the audit log."""

from __future__ import annotations

from .._core.wire import clipped
from .context import Context


def audit_fields(context: Context, reason: str | None) -> dict[str, object]:
    if reason is None:
        return {}
    return {"by": context.settings.shown()["owner"], "why": clipped(reason)}
