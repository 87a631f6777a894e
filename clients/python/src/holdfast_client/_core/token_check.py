"""Finds out whether `NOT_AUTHENTICATED` concerns the token of the current connection.

The client reconnects only if it does. Before log format 12, a cluster stores that error like any
other response, so a resent write can receive it forever although the new token is valid.
"""

from __future__ import annotations

from typing import Callable

from ..errors import HoldfastError
from .call import KEEPALIVE, Call
from .link import Link
from .platform import Fields


class TokenCheck:
    def __init__(self, link: Link, run: Callable[[Call], None]) -> None:
        self._link = link
        self._run = run
        #: The rejected calls that the pending check will explain. Empty if no check is pending.
        self._rejected: set[Call] = set()

    def rejected(self, call: Call, reason: str) -> None:
        """Called when `call` has been rejected and waits for its retry."""
        # A check on the next connection would say nothing about the token of the previous one.
        if not self._link.has_new_tokens or not self._link.is_open:
            return
        if call in self._rejected:
            # A check that takes longer than a retry must not delay the new token.
            self._link.renew_token(reason)
            return
        self._rejected.add(call)
        if len(self._rejected) == 1:
            check = Call("auth.status", {}, self._answered, KEEPALIVE)
            check.is_denial_final = True
            self._run(check)

    def _answered(self, _ok: Fields | None, error: HoldfastError | None) -> None:
        rejected, self._rejected = self._rejected, set()
        if error is None:
            for call in rejected:
                call.is_denial_final = True
        elif error.code != "UNAVAILABLE":  # That code means that the connection has closed.
            self._link.renew_token(error.message)
