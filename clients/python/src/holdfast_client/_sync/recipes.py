"""Barriers, latches and counters, for threads."""

from __future__ import annotations

from .._aio import recipes
from .._aio.recipes import Number
from .._durations import Duration
from .bridge import Bridge
from .session import Session


class Barrier(Bridge[recipes.Barrier]):
    """A barrier that blocks clients while it is closed.

    The barrier is stored as one key, which exists only while the barrier is closed.
    """

    def close(self, *, session: Session | None = None, timeout: Duration | None = None) -> None:
        """Closes the barrier.

        With `session`, the barrier reopens when that session closes or expires. The call fails
        with ``CONDITION_FAILED`` if another session has closed the barrier. A barrier that is also
        closed without a session stays closed until `open` is called.
        """
        inner = None if session is None else session.own()
        self._run(lambda barrier: barrier.close(session=inner, timeout=timeout))

    def open(self, timeout: Duration | None = None) -> None:
        self._run(lambda barrier: barrier.open(timeout))

    def wait(self, timeout: Duration | None = None) -> None:
        """Returns when the barrier is open. Raises :class:`WaitTimeout` after `timeout`."""
        self._run(lambda barrier: barrier.wait(timeout))


class Latch(Bridge[recipes.Latch]):
    """A latch that opens when `count` clients have counted down."""

    def count_down(self, by: str | None = None, timeout: Duration | None = None) -> None:
        """Calls with the same `by` count once, so a caller can safely retry after a crash."""
        self._run(lambda latch: latch.count_down(by, timeout))

    def wait(self, timeout: Duration | None = None) -> None:
        """Returns when the latch is open. Raises :class:`WaitTimeout` after `timeout`."""
        self._run(lambda latch: latch.wait(timeout))

    def reset(self, timeout: Duration | None = None) -> None:
        """Resets the latch to its full count."""
        self._run(lambda latch: latch.reset(timeout))


class Counter(Bridge[recipes.Counter]):
    """A shared counter in one key. For numbers that must never repeat, use a sequence."""

    def get(self, timeout: Duration | None = None) -> Number:
        """Returns the current value, or 0 if the counter does not exist."""
        return self._run(lambda counter: counter.get(timeout))

    def add(self, delta: Number = 1, timeout: Duration | None = None) -> Number:
        """Adds `delta` atomically and returns the sum."""
        return self._run(lambda counter: counter.add(delta, timeout))


class DoubleBarrier(Bridge[recipes.DoubleBarrier]):
    """Lets `count` clients start a round together and finish it together."""

    def enter(self, timeout: Duration | None = None) -> Round:
        """Waits for `count` members to enter. Raises :class:`LockLost` if the lease is lost."""
        entered = self._run(lambda barrier: barrier.enter(timeout))
        return Round(self._client, lambda _hf: entered)


class Round(Bridge[recipes.Round]):
    """One member's participation in a round of a :class:`DoubleBarrier`."""

    def leave(self, timeout: Duration | None = None) -> None:
        """Returns when all members of the round have left or crashed."""
        self._client.run(lambda hf: self._make(hf).leave(timeout), cancellable=False)
