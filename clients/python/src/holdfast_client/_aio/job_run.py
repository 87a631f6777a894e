"""One attempt at a run: its interruption, its time limit, and the recording of its outcome."""

from __future__ import annotations

import asyncio
from datetime import datetime, timedelta, timezone
from typing import Any, Callable

from .._core.lease import Lease
from .._core.platform import FOREVER, Fields
from ..errors import HoldfastError, LockLost, OutcomeUnknown
from .attempt import Attempt
from .context import Context, log
from .held import Run

_EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)


class JobRun(Run):
    """One attempt at a run of a job whose schedule is stored in the cluster."""

    def __init__(self, context: Context, lease: Lease, granted: Fields) -> None:
        super().__init__(context, lease, granted)
        self.job = self.name.rpartition("/")[0]
        #: The scheduled time in UTC, which identifies the run and is the same for all attempts.
        self.scheduled_at = _EPOCH + timedelta(milliseconds=self.slot)
        #: The number of this attempt, starting at 1. Retries and takeovers both count.
        self.attempt = int(granted["attempt"])
        #: Why the work must stop although the run is still claimed, or None.
        self.interruption: LockLost | None = None
        #: Resolves when the claim is lost.
        self.claim_lost: asyncio.Future[None] = context.loop.create_future()
        # The limit comes with the claim, so that every worker follows the latest definition.
        self._max_run = float(granted.get("maxRunMs") or FOREVER) / 1000

    def __repr__(self) -> str:
        return f"<run of {self.job} for {self.scheduled_at.isoformat()}, attempt {self.attempt}>"

    @property
    def lost(self) -> bool:
        """True if the work must stop.

        The claim is lost, `max_run` has passed, or the worker's `drain` time is over.
        """
        return self.interruption is not None or super().lost

    def check(self) -> None:
        """Raises :class:`LockLost` if the work must stop."""
        if self.interruption is not None:
            raise self.interruption
        super().check()

    def on_lost(self, callback: Callable[[LockLost], None]) -> None:
        """Calls `callback` once if the work must stop."""
        if self.interruption is not None:
            self._context.notify(callback, self.interruption)
        else:
            super().on_lost(callback)

    def lose(self, error: LockLost) -> None:
        super().lose(error)
        if self.loss is not None and not self.claim_lost.done():
            self.claim_lost.set_result(None)

    def interrupt(self, why: str, is_failure: bool = False) -> None:
        """Asks the work to stop. The run stays claimed until the work has stopped."""
        if self.is_over or self.interruption is not None:
            return
        self.interruption = LockLost(why, reason="revoked")
        self.stop_cause = self.stop_cause or ("max_run" if is_failure else "interruption")
        listeners, self._listeners = self._listeners, []
        for callback in listeners:
            self._context.notify(callback, self.interruption)

    async def perform(self, work: Callable[[JobRun], Any], *, cancels: bool) -> None:
        """Calls `work` and records the outcome. With `cancels`, an interruption cancels `work`."""
        limit = None
        if self._max_run < FOREVER:
            why = f"the run exceeded its time limit (max_run) of {self._max_run:g} s"
            limit = self._context.loop.call_later(self._max_run, self.interrupt, why, True)
        try:
            kind, error = await Attempt(self, cancels=cancels).run(work)
        finally:
            if limit is not None:
                limit.cancel()
        if kind == "settled":
            if error is not None:
                log.error("%r raised an exception after it was finished", self, exc_info=error)
            return
        if kind == "interrupted" or self.loss is not None:
            self.abandon()
            return
        note = None
        if kind == "failed" and self.stop_cause == "max_run":
            note = str(self.interruption)
            log.error("%r has failed: %s", self, note)
        elif error is not None:
            note = f"{type(error).__name__}: {error}"
            log.error("%r has failed", self, exc_info=error)
        # The request continues even if the claim is lost during an outage. The cluster may have
        # kept the lease, and the recorded outcome then prevents a second attempt.
        recording = self._context.spawn(self._record(note))
        await asyncio.wait([recording, self.claim_lost], return_when=asyncio.FIRST_COMPLETED)

    async def _record(self, failure: str | None) -> None:
        while True:
            try:
                await self._finish("done" if failure is None else "failed", failure, FOREVER)
            except HoldfastError as error:
                if self._context.is_closing:
                    return
                if isinstance(error, OutcomeUnknown) and self.loss is None:
                    continue
                log.warning("%r: the outcome could not be recorded: %s", self, error)
                self.abandon()
            return
