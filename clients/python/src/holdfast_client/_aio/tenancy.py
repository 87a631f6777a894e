"""The base class of held locks and claimed items, both of which are lost with their lease."""

from __future__ import annotations

import logging
from typing import Callable, Literal

from .._core.lease import Lease
from ..errors import LockLost
from .context import Context, log

#: Why work was told to stop. An interruption comes from a stopping worker or from a loss.
StopCause = Literal["interruption", "max_run"]


class Tenancy:
    """A lock or item that this process holds for as long as its lease is known to be valid."""

    def __init__(self, context: Context, lease: Lease) -> None:
        self._context = context
        self._lease = lease
        self.loss: LockLost | None = lease.loss if lease.has_ended else None
        #: Why the holder was first told to stop. A missed deadline counts only once the holder can
        #: notice it. A function that blocks the event loop past the deadline finishes its work.
        self.stop_cause: StopCause | None = None if self.loss is None else "interruption"
        self._is_given_back = False
        self._listeners: list[Callable[[LockLost], None]] = []

    @property
    def is_over(self) -> bool:
        return self.loss is not None or self._is_given_back

    @property
    def is_released(self) -> bool:
        return self._is_given_back

    @property
    def lost(self) -> bool:
        """True if the lock or item is lost.

        The value becomes true before another client can take over. Reading this property is cheap,
        because it only checks the clock.
        """
        return self._notices_loss()

    def _notices_loss(self) -> bool:
        if self.loss is None and (self._is_given_back or self._lease.is_proven):
            return False
        self.stop_cause = self.stop_cause or "interruption"
        return True

    @property
    def remaining(self) -> float:
        """The number of seconds for which ownership is guaranteed without another keep-alive."""
        return 0 if self.is_over or self._notices_loss() else self._lease.remaining / 1000

    def check(self) -> None:
        """Raises :class:`LockLost` if the lock or item is lost."""
        if self.lost:
            self._lease.check()
            raise self.loss or self.unproven()

    def on_lost(self, callback: Callable[[LockLost], None]) -> None:
        """Calls `callback` once if the lock or item is lost."""
        if self.loss is not None:
            self._context.notify(callback, self.loss)
        else:
            self._listeners.append(callback)

    def lose(self, error: LockLost) -> None:
        if self.is_over:
            return
        self.loss = error
        self.stop_cause = self.stop_cause or "interruption"
        level = logging.DEBUG if self._context.is_closing else logging.WARNING
        log.log(level, "%s: %s", self, error)
        listeners, self._listeners = self._listeners, []
        for callback in listeners:
            self._context.notify(callback, error)

    def unproven(self) -> LockLost:
        return LockLost(f"{self._lease.why_unproven()}; stop the work", reason="unproven")
