"""Empties the client's namespace, page by page."""

from __future__ import annotations

from ..errors import HoldfastError, OutcomeUnknown, Unavailable
from .context import Context


async def clear_namespace(context: Context, force: bool) -> dict[str, int]:
    deleted: dict[str, int] = {}
    cursor = None
    while True:
        try:
            page = await context.request("namespace.clear", {"force": force, "cursor": cursor})
        except HoldfastError as error:
            if cursor is None and error.outcome != "unknown":
                raise
            raise _interrupted(error) from error
        for kind, count in page["deleted"].items():
            deleted[kind] = deleted.get(kind, 0) + count
        if (cursor := page.get("cursor")) is None:
            return deleted


def _interrupted(error: HoldfastError) -> OutcomeUnknown:
    """The error of one page must not claim that the whole call had no effect."""
    is_outage = isinstance(error, (Unavailable, OutcomeUnknown))
    why = f"the cluster did not confirm a page ({error.code})" if is_outage else error.message
    return OutcomeUnknown(
        f"{why}; the namespace may be partly cleared, so call clear_namespace again to finish",
        code="OUTCOME_UNKNOWN" if is_outage else error.code,
        outcome="unknown",
        details=error.details,
        request_id=error.request_id,
    )
