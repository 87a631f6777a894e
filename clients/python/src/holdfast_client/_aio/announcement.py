"""A call with which a worker tells the cluster something that only operators need.

The call never delays or fails the worker. The cluster may be unreachable or have no room, so the
call is retried with growing delays until the cluster has stored it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from typing import Any, Literal

from .._core.call import Call
from .._core.platform import Fields
from ..errors import HoldfastError
from .context import Context

#: In seconds. Each backoff is chosen at random between its base and twice its base.
_FIRST_BACKOFF = 1
_MAX_BACKOFF = 300


class Announcement:
    def __init__(self, context: Context, op: Literal["job.describe", "job.report"]) -> None:
        self._context = context
        self._op = op
        #: The latest attempt, or None after `cancel`.
        self._call: Call | None = None
        self._backoff: asyncio.TimerHandle | None = None

    def send(self, params: Mapping[str, Any]) -> None:
        """Replaces any earlier announcement."""
        self.cancel()
        self._attempt(params, _FIRST_BACKOFF)

    def cancel(self) -> None:
        self._call = None
        if self._backoff is not None:
            self._backoff.cancel()

    def _attempt(self, params: Mapping[str, Any], backoff: float) -> None:
        context = self._context

        def done(ok: Fields | None, _error: HoldfastError | None) -> None:
            if self._call is not call or (ok is not None and ok.get("stored") is not False):
                return
            delay = backoff * (1 + context.platform.random())
            longer = min(backoff * 4, _MAX_BACKOFF)
            self._backoff = context.loop.call_later(delay, self._attempt, params, longer)

        call = self._call = Call(self._op, params, done)
        if not context.is_closing:
            context.engine.requests.run(call, context.settings.timeout)
