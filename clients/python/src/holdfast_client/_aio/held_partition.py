"""One grant of a partition's lock: the calls of the worker's function, and the hand-over."""

from __future__ import annotations

import asyncio
from typing import Any, Callable

from .._core.lease import Lease
from .._core.platform import FOREVER, Fields
from .._core.wire import clipped
from ..errors import HoldfastError, LockLost
from .attempt import Attempt
from .context import Context
from .failure_progress import HEALTHY_AFTER, FailureProgress
from .held import Held
from .waiting import wait_for

FIRST_BACKOFF = 1.0
#: A call of the function that lasts this long also resets the backoff.
LONGEST_BACKOFF = 30.0


class Partition(Held):
    """An owned partition, which is the held lock ``<set>/<index>``. The worker releases it."""

    _internal = "begin_hand_over keep_running orphan stop_error"
    # The worker logs the loss of its lease once, instead of once for each partition.
    _logs_loss_of_lease = False
    #: Wakes the threads that sleep in `wait`.
    _wake: Callable[[], None] | None = None

    def __init__(self, count: int, context: Context, lease: Lease, granted: Fields) -> None:
        super().__init__(context, lease, granted)
        #: From 0 to ``count - 1``.
        self.index = int(self.name.rpartition("/")[2])
        self.count = count
        self._hand_over: LockLost | None = None
        self._told = asyncio.Event()
        self._attempt: Attempt | None = None
        self._grace: asyncio.TimerHandle | None = None
        self._failures = FailureProgress(super().annotate)

    def __eq__(self, other: object) -> bool:
        """The objects of all calls under one grant are equal."""
        return isinstance(other, Partition) and other.__dict__ is self.__dict__

    def __hash__(self) -> int:
        return id(self.__dict__)

    @property
    def lost(self) -> bool:
        """True if the partition is lost or being handed over, or this call of the function failed.

        The function, and the tasks and threads that it has started, must then stop.
        """
        return super().lost

    @property
    def _is_interrupted(self) -> bool:
        return self._hand_over is not None or super()._is_interrupted

    @property
    def is_held(self) -> bool:
        """Stays true during a hand-over, in which the function can still save its progress."""
        return self.remaining > 0

    @property
    def stop_error(self) -> LockLost:
        """The error that `check` raises once `lost` is true."""
        return self.loss or self._hand_over or self._aborted or self.unproven()

    def check(self) -> None:
        """Raises :class:`LockLost` if the function must stop."""
        if self._hand_over is not None:
            raise self.stop_error
        super().check()

    def annotate(self, progress: str) -> None:
        """Reports progress, which also ends a series of failures of the function."""
        self._failures.noted(clipped(progress), self._context.now())

    def on_lost(self, callback: Callable[[LockLost], None]) -> None:
        """Calls `callback` once if the current call of the function must stop."""
        if self._hand_over is not None:
            self._context.notify(callback, self._hand_over)
        else:
            super().on_lost(callback)

    def lose(self, error: LockLost) -> None:
        if self.is_over:
            return
        super().lose(error)
        self._told.set()
        self._cancel_grace()
        if self._hand_over is not None and self._attempt is not None:
            self._attempt.cancel()  # The function's cleanup is no longer protected by the lock.

    def stop(self, error: LockLost) -> None:
        if self._is_interrupted:
            return
        self._hand_over, self.stop_cause = error, "interruption"
        self._told.set()
        self._announce(error)
        if self.is_released and self._attempt is not None:
            self._attempt.cancel()  # The release has removed the listeners.

    def begin_hand_over(self, grace: float) -> None:
        """Tells the function to stop, and reports it as stuck if it outlasts `grace` seconds."""
        if not self.lost and self._attempt is not None and grace < FOREVER:
            within = max(grace, self.stop_within)
            self._grace = self._context.loop.call_later(
                within, self._check_outlived, context=self._variables.copy()
            )
        self.stop(LockLost(f"{self.name} is being handed over; stop the work", reason="revoked"))

    def _cancel_grace(self) -> None:
        if self._grace is not None:
            self._grace.cancel()

    def orphan(self) -> None:
        """Records that the worker no longer waits for the function."""
        if self._attempt is not None:
            self._attempt.is_orphaned = True

    async def keep_running(
        self, work: Callable[[Any], Any], report: Callable[[Exception], None], *, cancels: bool
    ) -> None:
        """Calls `work` repeatedly until it is told to stop or has released the lock."""
        backoff = FIRST_BACKOFF
        call = _Call(self)
        while not (self.lost or self.is_released or self._context.is_closing):
            since = self._context.now()
            if call._aborted is not None:  # A function may start tasks and return.
                call = _Call(self)
            self._attempt = Attempt(call, cancels=cancels)
            self._failures.call_began(since)
            healthy = self._context.loop.call_later(HEALTHY_AFTER, self._failures.end_series)
            try:
                error = (await self._attempt.run(work)).error
            finally:
                healthy.cancel()
            # The listeners of finished calls would otherwise accumulate for as long as the grant.
            self._attempt, self._listeners, self._on_asked = None, [], []
            self._cancel_grace()
            if not (self.lost or self.is_released):
                self._failures.call_ended(error, self._context.now())
            is_echo = self.lost and isinstance(error, HoldfastError) and error.code == "NOT_HELD"
            if error is not None and not is_echo:
                report(error)
            if self.lost or self.is_released:
                return
            if self._context.now() - since >= LONGEST_BACKOFF * 1000:
                backoff = FIRST_BACKOFF
            await wait_for(self._told, backoff)
            backoff = min(2 * backoff, LONGEST_BACKOFF)


class _Call(Partition):
    """The partition as the function sees it until a call fails.

    Only the slot is separate, so that the helpers of a failed call stay stopped during the next
    call. All other state is the grant's, including any attributes that the application has added.
    """

    __slots__ = ("_aborted",)

    def __init__(self, grant: Partition) -> None:
        self.__dict__ = grant.__dict__
        self._aborted = None

    def _abort(self, cause: str = "has failed") -> None:
        super()._abort(cause)
        if self._wake is not None:
            self._wake()

    def __repr__(self) -> str:
        return f"<Partition {self.name} token={self.token}>"
