"""Lets cleanup code wait inside a cancelled AnyIO scope, which cancels every further `await`."""

from __future__ import annotations

import sys
from contextlib import AbstractContextManager, nullcontext


def shielded_from_anyio() -> AbstractContextManager[object]:
    """A cancellation with `Task.cancel` still takes effect."""
    if "anyio._backends._asyncio" not in sys.modules:
        return nullcontext()
    scope: AbstractContextManager[object] = sys.modules["anyio"].CancelScope(shield=True)
    return scope
