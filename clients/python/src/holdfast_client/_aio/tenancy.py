"""The base class of held locks and claimed items, both of which are lost with their lease."""

from __future__ import annotations

import logging
from contextlib import AbstractContextManager
from contextvars import copy_context
from typing import Callable, Literal

from .._core.hold_deadlines import Deadline
from .._core.lease import Lease
from .._core.platform import FOREVER
from ..errors import LockLost, Stuck, blame
from .context import Context, bound, log

#: Why work was told to stop. An interruption comes from a stopping worker or from a loss.
StopCause = Literal["interruption", "max_run", "operator"]
#: A function gets this many seconds to stop even if its margin is shorter.
MIN_STOP = 2.0


class Tenancy:
    """A lock or item that this process holds for as long as its lease is known to be valid."""

    _what = "the lock"
    _lost_code = "NOT_HELD"
    _logs_loss_of_lease = True
    #: The task or thread in which a function or a `with` block is running under this hold.
    runs_in: object = None
    #: True if that function has called `close` itself.
    calls_close = False
    #: True if the function has used a member that reveals an order to stop, such as `lost`.
    is_watched = False
    #: Receives the report that the function has outlived the hold, which is otherwise logged.
    on_stuck: Callable[[Stuck], None] | None = None
    #: True if the client has told the holder to stop although the hold is not lost.
    is_stopped = False
    #: The first error of a worker's attempt, which is the attempt's outcome for the hook.
    first_failure: BaseException | None = None
    #: The hook, if a thread must enter it around a worker's function.
    around: AbstractContextManager[None] | None = None

    def __init__(self, context: Context, lease: Lease) -> None:
        self._context = context
        self._lease = lease
        self._variables = copy_context()
        self.loss: LockLost | None = lease.loss if lease.has_ended else None
        #: Why the holder was first told to stop. A missed deadline counts only once the holder can
        #: notice it. A function that blocks the event loop past the deadline finishes its work.
        self.stop_cause: StopCause | None = None if self.loss is None else "interruption"
        #: The nearest time at which the cluster ends the hold although the lease is renewed.
        self.deadline: Deadline | None = None
        #: Whether the worker's drain time is over. Its function may have obeyed the stop event.
        self.is_past_drain: Callable[[], bool] = lambda: False
        self._is_given_back = False
        self._listeners: list[Callable[[LockLost], None]] = []

    @property
    def is_over(self) -> bool:
        return self.loss is not None or self._is_given_back

    @property
    def is_released(self) -> bool:
        return self._is_given_back

    @property
    def is_claimed(self) -> bool:
        """Whether the cluster may still count this client as the holder."""
        return not self._is_given_back and not self._lease.has_ended

    @property
    def may_know_of_stop(self) -> bool:
        """`close` also reaches a thread through the thread's own locks, waits and streams."""
        return self.is_watched or self.calls_close or self._context.is_closing

    @property
    def stop_within(self) -> float:
        """How many seconds a function has to return once it has been told to stop."""
        return max(self._lease.margin / 1000, MIN_STOP)

    @property
    def lost(self) -> bool:
        """True if the lock or item is lost.

        The value becomes true before another client can take over. Reading this property is cheap,
        because it only checks the clock.
        """
        return self._notices_loss()

    def _notices_loss(self) -> bool:
        if self.loss is None and (self._is_given_back or self._left_ms() > 0):
            return False
        self.stop_cause = self.stop_cause or "interruption"
        return True

    def _left_ms(self) -> float:
        """Returns the time until the holder must stop. Safe to call from any thread."""
        # The lease is read first, because a keep-alive sets deadlines before it extends the lease.
        return min(self._lease.remaining, self._until_deadline_ms())

    def _until_deadline_ms(self) -> float:
        deadline = self.deadline
        return FOREVER if deadline is None else max(deadline.stop_at - self._context.now(), 0)

    @property
    def remaining(self) -> float:
        """The number of seconds for which ownership is guaranteed without another keep-alive."""
        return 0 if self.is_over or self._notices_loss() else self._left_ms() / 1000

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
            self._listeners.append(bound(callback))

    def lose(self, error: LockLost) -> None:
        if self.is_over:
            return
        self.loss = error
        self.stop_cause = self.stop_cause or "interruption"
        is_quiet = error is self._lease.loss and not self._logs_loss_of_lease
        level = logging.DEBUG if is_quiet or self._context.is_closing else logging.WARNING
        self._variables.run(log.log, level, "%s: %s", self, error)
        listeners, self._listeners = self._listeners, []
        for callback in listeners:
            self._context.notify(callback, error)
        if self.runs_in is not None and not self.is_stopped:
            self._context.loop.call_later(
                self.stop_within, self.report_if_running, context=self._variables.copy()
            )

    def stop(self, error: LockLost) -> None:
        """Tells the holder to stop as if the hold were lost. The hold stays claimed."""
        if not self.is_over:
            self.is_stopped = True
            self.lose(error)

    def note_failure(self, error: BaseException | None) -> None:
        # The traceback refers to this object, and such a cycle is slow to collect.
        if self.first_failure is None and self._context.settings.hook is not None:
            self.first_failure = error

    def abandon(self) -> None:
        """Gives the hold back in the background."""
        raise NotImplementedError

    def report_if_running(self) -> None:
        """Called when the function's time to stop has passed."""
        if self.runs_in is None or self._context.is_closing:
            return
        error = Stuck(
            f"the function for {self!r} is stuck: it is still running although it was told to "
            "stop, and another client may have taken over; give the calls that it makes a timeout"
        )
        if self.on_stuck is None:
            log.warning("%s", error)
        else:
            self.on_stuck(error)

    def reach_deadline(self) -> None:
        self.lose(self.unproven())

    def unproven(self) -> LockLost:
        """Describes a loss that the clock shows, but that has not been reported yet."""
        if (deadline := self.deadline) is not None and self._until_deadline_ms() == 0:
            return self._deadline_loss(deadline)
        return LockLost(f"{self._lease.why_unproven()}; stop the work", reason="unproven")

    def _deadline_loss(self, deadline: Deadline) -> LockLost:
        notice = deadline.notice
        if notice["reason"] == "overdue":
            reason, cause = "expired", "its time limit is about to be reached"
        else:
            reason, cause = "broken", f"it is about to be broken{blame(notice)}"
        details = {name: notice[name] for name in ("reason", "by", "why") if name in notice}
        message = f"{self._what} is lost: {cause}; stop the work"
        return LockLost(message, reason=reason, code=self._lost_code, details=details)
