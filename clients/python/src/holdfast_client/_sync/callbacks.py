"""Runs the application's callbacks in order, but never lets one hide the loss of another hold.

All callbacks queue for one thread. While a loss callback is in that queue, a spare thread waits to
take the callback over. That wait is no timer of the event loop, because `close` stops the loop.
"""

from __future__ import annotations

import heapq
import os
from collections import deque
from contextvars import copy_context
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Callable
from weakref import WeakKeyDictionary

from .._aio.context import log
from .._aio.platform import clock
from .._threads import Mutex, Wakeup, starter
from .pool import Pool

#: A loss callback waits for this share of its margin, within the following limits in seconds.
#: It may exit the process, so an earlier callback's cleanup gets as much of the margin as it does.
MARGIN_SHARE = 1 / 2
SHORTEST_WAIT = 0.005
LONGEST_WAIT = 5.0


class _Lane:
    """The callbacks of one hold, which never overlap."""

    def __init__(self) -> None:
        self.losses: deque[tuple[_Loss, Callable[[], None]]] = deque()
        self.is_busy = False
        #: If true, the thread that occupies the lane also runs all of its waiting losses.
        self.is_overdue = False
        #: Wakes the shared thread when a spare thread leaves the lane.
        self.freed: Wakeup | None = None


@dataclass(order=True)
class _Loss:
    moves_at: float
    lane: _Lane = field(compare=False)
    has_started: bool = field(default=False, compare=False)


def _call(callback: Callable[..., Any], *args: Any) -> None:
    try:
        callback(*args)
    except BaseException:  # Even sys.exit() must not stop later callbacks.
        log.exception("a callback raised an exception")


class Callbacks:
    def __init__(self) -> None:
        self._start = starter()
        self._shared = Pool(self._start, "holdfast-callbacks", size=1, keeps_threads=True)
        self._pid = os.getpid()
        self._mutex = Mutex()
        self._lanes: WeakKeyDictionary[object, _Lane] = WeakKeyDictionary()
        #: A heap, whose first loss has not started.
        self._waiting: list[_Loss] = []
        #: The number of spare threads that have not taken a loss yet.
        self._spares = 0
        self._sleepers: list[Wakeup] = []

    def submit(self, callback: Callable[..., Any], *args: Any, hold: object = None) -> None:
        """Queues a callback that stays in the shared thread."""
        job = partial(_call, callback, *args)
        if hold is not None:
            job = partial(self._run_in_lane, self._lane_of(hold), job)
        self._shared.submit(job)

    def submit_loss(
        self, callback: Callable[..., Any], *args: Any, margin_ms: float, hold: object
    ) -> None:
        """Queues a callback that moves to another thread if it has to wait."""
        wait = min(margin_ms / 1000 * MARGIN_SHARE, LONGEST_WAIT)
        loss = _Loss(clock() + max(wait, SHORTEST_WAIT), self._lane_of(hold))
        with self._mutex:
            loss.lane.losses.append((loss, partial(copy_context().run, _call, callback, *args)))
            heapq.heappush(self._waiting, loss)
            if self._waiting[0] is loss:
                self._wake_spares()
        self._shared.submit(partial(self._run_in_turn, loss))
        self._add_spare(only_first=True)

    def close(self) -> None:
        """Lets the threads exit after the callbacks that are queued."""
        self._shared.close()

    def _lane_of(self, hold: object) -> _Lane:
        with self._mutex:
            return self._lanes.setdefault(hold, _Lane())

    def _run_in_lane(self, lane: _Lane, job: Callable[[], None]) -> None:
        while True:
            with self._mutex:
                if not lane.is_busy:
                    lane.is_busy = True
                    break
                freed = lane.freed = Wakeup()
            freed.wait()
        job()
        self._finish(lane)

    def _run_in_turn(self, loss: _Loss) -> None:
        with self._mutex:
            has_moved = loss.has_started or loss.lane.is_busy
            if not has_moved:
                loss.lane.is_busy = True
                job = self._take(loss.lane)
        if has_moved:
            # Later callbacks still wait for this one, because they may exit the process.
            self._run_in_lane(loss.lane, lambda: None)
            return
        job()
        self._finish(loss.lane)

    def _finish(self, lane: _Lane) -> None:
        """Runs the overdue losses of a lane that this thread occupies, and leaves the lane."""
        while True:
            with self._mutex:
                if not (lane.is_overdue and lane.losses):
                    if lane.freed is not None:
                        lane.freed.set()
                    lane.is_busy, lane.is_overdue, lane.freed = False, False, None
                    return
                job = self._take(lane)
            job()

    def _add_spare(self, *, only_first: bool = False) -> None:
        with self._mutex:
            if self._spares >= len(self._waiting) or (only_first and self._spares > 0):
                return
            self._spares += 1
        try:
            self._start(self._serve_as_spare, "holdfast-loss")
        except RuntimeError:
            # The system is out of threads, or the interpreter is exiting. The losses stay queued.
            with self._mutex:
                self._spares -= 1

    def _serve_as_spare(self) -> None:
        lane = self._await_overdue()
        if lane is not None:
            # Threads start slowly in a busy interpreter, so their number doubles in each step.
            self._add_spare()
            self._add_spare()
        while lane is not None:
            self._finish(lane)
            with self._mutex:
                lane = self._occupy_overdue()

    def _await_overdue(self) -> _Lane | None:
        while self._pid == os.getpid():  # Unlike a thread, a greenlet survives a fork.
            with self._mutex:
                lane = self._occupy_overdue()
                if lane is not None or not self._waiting:
                    self._spares -= 1
                    return lane
                wakeup, moves_at = Wakeup(), self._waiting[0].moves_at
                self._sleepers.append(wakeup)
            wakeup.wait(moves_at - clock())
            with self._mutex:
                self._sleepers.remove(wakeup)
        return None

    # The following methods require the mutex.

    def _occupy_overdue(self) -> _Lane | None:
        while self._waiting and self._waiting[0].moves_at <= clock():
            lane = heapq.heappop(self._waiting).lane
            self._drop_started()
            lane.is_overdue = True
            if not lane.is_busy:
                lane.is_busy = True
                return lane
        return None

    def _take(self, lane: _Lane) -> Callable[[], None]:
        loss, job = lane.losses.popleft()
        loss.has_started = True
        self._drop_started()
        return job

    def _drop_started(self) -> None:
        while self._waiting and self._waiting[0].has_started:
            heapq.heappop(self._waiting)
        if not self._waiting:
            self._wake_spares()

    def _wake_spares(self) -> None:
        for wakeup in self._sleepers:
            wakeup.set()
