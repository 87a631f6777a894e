"""What a thread holds."""

from __future__ import annotations

import os
from collections.abc import Coroutine, Mapping, Sequence
from typing import Any, Callable, Generic, TypeVar

from .._aio.held import Held as AioHeld
from .._aio.held import Leadership as AioLeadership
from .._aio.held import Run as AioRun
from .._aio.held import YieldAsked
from .._aio.item import Item as AioItem
from .._aio.item import Results
from .._aio.tenancy import Tenancy
from .._core.wire import Text
from .._durations import Duration
from .._values import V
from ..errors import LockLost
from .blocking import require_blocking
from .connection import Connection

T = TypeVar("T")
A = TypeVar("A", bound=Tenancy)


class Holding(Generic[A]):
    """It belongs to the process that acquired it. For a forked child it is lost."""

    def __init__(self, client: Connection, inner: A) -> None:
        # Without the client nobody would renew it.
        self._client = client
        self._runner = client.runner
        self._inner = inner
        self._pid = os.getpid()

    @property
    def inner(self) -> A:
        return self._inner

    def __repr__(self) -> str:
        return repr(self._inner)

    @property
    def is_own(self) -> bool:
        return self._pid == os.getpid()

    @property
    def token(self) -> int:
        """Greater than that of every earlier holder: the resource should refuse lower ones."""
        return int(self._inner.token)  # type: ignore[attr-defined]

    @property
    def lost(self) -> bool:
        """True before another client can have it. Reads the clock: ask as often as you like."""
        return not self.is_own or self._inner.lost

    @property
    def loss(self) -> LockLost | None:
        """Why it was lost, as far as that was told."""
        return self._inner.loss

    @property
    def remaining(self) -> float:
        """For how many seconds it is certain, if the cluster cannot be reached."""
        return self._inner.remaining if self.is_own else 0

    @property
    def guard(self) -> dict[str, Any]:
        """Names it in the conditions of writes."""
        return self._inner.guard  # type: ignore[attr-defined, no-any-return]

    def check(self) -> None:
        """Raises :class:`LockLost` if it is lost."""
        if not self.is_own:
            raise LockLost(f"{self!r} belongs to the parent process", reason="unproven")
        if self.lost:
            raise self._inner.loss or self._inner.unproven()

    def on_lost(self, callback: Callable[[LockLost], None]) -> None:
        """Calls back, once and in another thread, when it is lost."""
        require_blocking("callback", callback)

        def told(error: LockLost) -> None:
            self._runner.notify(callback, error)

        self._runner.soon(self._inner.on_lost, told)

    def _run(self, work: Coroutine[Any, Any, T]) -> T:
        if not self.is_own:
            work.close()
            self.check()
        return self._runner.run(work)


class Held(Holding[AioHeld]):
    """A lock that is held."""

    @property
    def name(self) -> str:
        return self._inner.name

    @property
    def key(self) -> str:
        return self._inner.key

    @property
    def asked(self) -> YieldAsked | None:
        """The newest request to release it, if there was one."""
        return self._inner.asked

    @property
    def is_released(self) -> bool:
        return self._inner.is_released or not self.is_own

    @property
    def is_held(self) -> bool:
        """True until the lock is released or lost."""
        return self.is_own and self._inner.is_held

    @property
    def was_let_go(self) -> bool:
        return self._inner.was_let_go or not self.is_own

    def check(self) -> None:
        """Raises :class:`LockLost` if the lock is lost or was released."""
        super().check()
        if self.is_released:
            raise self._inner.released_error()

    def on_yield_asked(self, callback: Callable[[YieldAsked], None]) -> None:
        """Calls back, in another thread, whenever somebody asks for the lock."""
        require_blocking("callback", callback)

        def told(asked: YieldAsked) -> None:
            self._runner.notify(callback, asked)

        self._runner.soon(self._inner.on_yield_asked, told)

    def annotate(self, progress: str) -> None:
        """Shows `progress` to people beside the lock. Does not wait."""
        self._runner.soon(self._inner.annotate, progress)

    def confirm(self, timeout: Duration | None = None) -> None:
        """Asks the cluster, too. Raises :class:`LockLost`. It does not fence: tokens do."""
        self._run(self._inner.confirm(timeout))

    def release(self, timeout: Duration | None = None) -> bool:
        """Whether it was held until now. Without an answer in time it goes on by itself."""
        try:
            return self.is_own and self._run(self._inner.release(timeout))
        except BaseException:
            self.release_soon()  # An interrupt must not cancel a release.
            raise

    def release_soon(self) -> None:
        """Releases the lock without waiting for the result."""
        if self.is_own:
            self._inner.release_soon()

    def finish(self, error: BaseException | None = None) -> None:
        """The end of a block: releases it. Raises :class:`LockLost` if it was lost meanwhile."""
        if not self.is_own:
            return  # the parent still works
        try:
            self._run(self._inner.finish())
        except LockLost:
            if error is None:
                raise
        except BaseException:
            self.release_soon()
            raise


class Leadership(Held):
    """A won election, as long as it lasts."""

    _inner: AioLeadership

    def proclaim(self, value: Text, timeout: Duration | None = None) -> None:
        """Changes the value that others see."""
        self._run(self._inner.proclaim(value, timeout))

    def hand_over(self, to: str | None = None, timeout: Duration | None = None) -> None:
        """Resigns. `to` is the key of the waiting candidate that should lead next.

        After the errors ``NOT_IN_LINE`` and ``NOT_MOVABLE``, this client still leads.
        """
        self._run(self._inner.hand_over(to, timeout))


class Run(Held):
    """The claim of one scheduled run."""

    _inner: AioRun

    @property
    def inner(self) -> AioRun:
        return self._inner

    @property
    def slot(self) -> int:
        """The time for which it was scheduled, in milliseconds since 1970."""
        return self._inner.slot

    def done(self, note: str | None = None, timeout: Duration | None = None) -> None:
        """The run is over, and happens never again."""
        self._run(self._inner.done(note, timeout))

    def fail(self, note: str | None = None, timeout: Duration | None = None) -> None:
        """The run has failed. It happens again only if a claim asks for that."""
        self._run(self._inner.fail(note, timeout))


class Item(Holding[AioItem[V]]):
    """An item of a work queue that this process has claimed."""

    def __init__(self, client: Connection, inner: AioItem[V]) -> None:
        super().__init__(client, inner)
        self.queue = inner.queue
        self.id = inner.id
        #: 1 the first time.
        self.attempt = inner.attempt
        self.value: V = inner.value
        self.group = inner.group
        #: Seconds since the push.
        self.age = inner.age
        #: What the last worker said about its failure.
        self.last_error = inner.last_error

    def ack(
        self,
        put: Results | None = None,
        *,
        also: Sequence[Mapping[str, Any]] = (),
        timeout: Duration | None = None,
    ) -> None:
        """The item is done. `put` and the steps in `also` happen with it, or nothing does.

        Steps are those of ``kv.txn``. Without an answer in time the outcome is unknown, and it goes
        on in the background: do not give the work to somebody else then.
        """
        self._run(self._inner.ack(put, also=also, timeout=timeout))

    def nack(
        self,
        error: str | None = None,
        *,
        outcome: str | None = None,
        delay: Duration | None = None,
        timeout: Duration | None = None,
    ) -> None:
        """The attempt has failed: the item is tried again after a pause.

        `outcome` ``dead``: it is not; ``return``: it was no attempt, and others get it at once.
        """
        self._run(self._inner.nack(error, outcome=outcome, delay=delay, timeout=timeout))

    def extend(self, timeout: Duration | None = None) -> None:
        """Only for queues with ``maxRunMs``: gives the claim that time again."""
        self._run(self._inner.extend(timeout))
