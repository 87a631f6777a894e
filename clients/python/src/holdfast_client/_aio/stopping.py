"""Stops the application's running functions before their leases are revoked."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from .._core.lease import Lease
from .._core.platform import FOREVER
from ..errors import LockLost
from .context import Context
from .tenancy import Tenancy

_POLL_INTERVAL = 0.01


def with_functions(leases: Sequence[Lease]) -> list[Tenancy]:
    """Returns the grants and items under which a function or a `with` block is running."""
    tenants: list[Tenancy] = [one for lease in leases for one in lease.tenants()]
    return [one for one in tenants if one.runs_in is not None and one.is_claimed]


def exempt(leases: Sequence[Lease], caller: object) -> bool:
    """Keeps `close` from cancelling its caller. Returns True if `caller` is running a function."""
    own = [one for one in with_functions(leases) if one.runs_in is caller]
    for one in own:
        one.calls_close = True
    return bool(own)


async def wait_for_others(leases: Sequence[Lease], closing: asyncio.Task[None]) -> None:
    """Waits until only the functions that have called `close` keep `closing` from finishing."""
    while not closing.done():
        await asyncio.wait([closing], timeout=_POLL_INTERVAL)
        if all(one.calls_close for one in with_functions(leases)):
            return


async def stop_functions(
    context: Context, leases: Sequence[Lease], cause: str, within: float = FOREVER
) -> bool:
    """Tells all holders to stop, and waits for their functions up to the longest margin.

    Returns False if a function is still running. Its grant or item has then been given back.
    """
    running = with_functions(leases)
    if not running:
        return True
    within = min(within, max(one.stop_within for one in running))
    end = context.now() + within * 1000
    for lease in leases:
        # A lease that its session has replaced would otherwise look unused, and be revoked early.
        lease.waits += 1
        details = {"lease": lease.id, "cause": cause}
        for tenant in lease.tenants():
            tenant._is_closing = True
            # A function cannot have acquired what a worker has claimed for another function.
            if tenant.on_stuck is None:
                context.note_interrupted()
            tenant.stop(LockLost(f"{cause}; stop the work", reason="revoked", details=details))
    try:
        while context.now() < end:
            if not any(one.is_claimed for one in running):
                break
            await asyncio.sleep(_POLL_INTERVAL)
    finally:
        for lease in leases:
            lease.leave()
        left = [one for one in running if one.is_claimed and one.runs_in is not None]
        for one in left:
            one.report_if_running()
            one.abandon()
        await asyncio.sleep(0)  # Items are given back in tasks of their own.
    return not left
