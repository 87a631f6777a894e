"""The handles for named locks and elections."""

from __future__ import annotations

from collections.abc import Iterator
from types import TracebackType
from typing import Any, Callable, Literal, TypeVar, overload

from .._aio.client import Client as AioClient
from .._aio.election import Election as AioElection
from .._aio.election import Leader, ends_only_term
from .._aio.held import Held as AioHeld
from .._aio.held import Leadership as AioLeadership
from .._aio.lock import Lock as AioLock
from .._core.wire import Text
from .._durations import Duration
from .._holds import Block, Hold, Holds, per_block
from .._hook import Interception, Operation
from .._threads import current
from ..errors import HoldfastError, LockLost, WaitTimeout
from .blocking import call_blocking, require_blocking
from .bridge import Bridge
from .connection import Connection
from .held import Held, Leadership

T = TypeVar("T")


class Lock(Bridge[AioLock]):
    """One or more named locks. Nothing is sent to the cluster until the lock is acquired.

    ``with lock as held`` waits for the lock and releases it when the block exits. If the lock was
    lost in the meantime, leaving the block raises :class:`LockLost`.
    """

    def __init__(
        self,
        client: Connection,
        make: Callable[[AioClient], AioLock],
        name: str,
        first_name: str = "",
        on_lost: Callable[[LockLost], None] | None = None,
    ) -> None:
        super().__init__(client, make)
        self.name = name
        self._first_name = first_name or name
        self._on_lost = on_lost
        self._holds: Holds[Held] = Holds(name)
        #: The counterpart and its client. A forked process has another client.
        self._made: tuple[AioClient, AioLock] | None = None

    def __repr__(self) -> str:
        return f"<Lock {self.name}>"

    @property
    def held(self) -> Held | None:
        """The grant that :meth:`release` would release in this thread. The grant may be lost."""
        hold = self._holds.find(current())
        return None if hold is None else hold.held

    def owned(self) -> bool:
        """Whether this thread holds the lock through this object."""
        held = self._holds.own(current())
        return held is not None and held.is_held

    @overload
    def acquire(self, blocking: Literal[True] = True, timeout: Duration | None = None) -> Held: ...
    @overload
    def acquire(self, blocking: bool, timeout: Duration | None = None) -> Held | None: ...
    def acquire(self, blocking: bool = True, timeout: Duration | None = None) -> Held | None:
        """Acquires the lock and returns the grant, which is renewed until :meth:`release`.

        Raises :class:`WaitTimeout` if the lock is not granted within `timeout`. With
        ``blocking=False``, returns None if the lock is already held.
        """
        try:
            return self._acquire(
                lambda lock: lock.patience(timeout) if blocking else 0, self._holds.add
            )
        except BaseException as error:
            self._holds.missed(current())
            if blocking or not isinstance(error, WaitTimeout):
                raise
            return None

    def _acquire(
        self, patience: Callable[[AioLock], float], record: Callable[[Hold[Held]], None]
    ) -> Held:
        # The event loop stores the grant in this list, so that the grant can be found no matter
        # when an interrupt arrives.
        granted: list[AioHeld] = []
        operation: Operation | None = None

        async def grant(hf: AioClient) -> AioHeld:
            if self._made is None or self._made[0] is not hf:
                self._made = hf, self._make(hf)
            lock = self._made[1]
            granted.append(await lock.grant(patience(lock), operation))
            if (on_lost := self._on_lost) is not None:
                client, hold = self._client, granted[0]
                hold.on_lost(lambda error: client.runner.notify_loss(hold, on_lost, error))
            return granted[0]

        try:
            if (hook := self._client.hook) is None:
                inner = self._client.run(grant)
            else:
                with Interception(hook, Operation("acquire", self._first_name)) as operation:
                    inner = self._client.run(grant)
            held = Held(self._client, inner)
            record(Hold(held, current()))
            return held
        except BaseException:
            for unused in granted:
                unused.release_soon()
            raise

    def release(self, timeout: Duration | None = None) -> bool:
        """Releases this thread's newest grant. Returns False if that grant was already lost.

        If this thread has no grant, the oldest grant acquired through this object is released.
        """
        me = current()
        held = self._holds.take(me)
        try:
            if held.lost:
                self._holds.released_lost(me)
            return held.release(timeout)
        except BaseException:
            held.release_soon()
            raise

    def __enter__(self) -> Held:
        block = Block.entering(self)

        def enter(hold: Hold[Held]) -> None:
            hold.held.inner.runs_in = current()
            self._holds.enter(hold, block)

        return self._acquire(lambda lock: lock.patience(None), enter)

    @per_block
    def __exit__(
        self,
        _kind: type[BaseException] | None,
        error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self._leave(error, None)

    def _leave(self, error: BaseException | None, hold: Hold[Held] | None) -> None:
        self._holds.leave(current(), hold).held.finish(error)

    def inspect(self, timeout: Duration | None = None) -> dict[str, Any]:
        """Returns the lock's settings, holders, waiters and recent holders."""
        return self._run(lambda lock: lock.inspect(timeout))

    def locked(self) -> bool:
        """Returns True if any client holds the lock."""
        return self._run(lambda lock: lock.locked())

    def ask_to_yield(
        self,
        reason: str | None = None,
        grace: Duration = 0,
        timeout: Duration | None = None,
    ) -> None:
        """Asks the holders to release the lock. The holders may ignore the request."""
        self._run(lambda lock: lock.ask_to_yield(reason, grace, timeout))

    def expect(
        self,
        *,
        hold: Duration | None = None,
        permanent: bool = False,
        timeout: Duration | None = None,
    ) -> None:
        """Tells ``holdfast why`` what is normal for this lock. Nothing is enforced.

        `hold` is the longest normal hold. A `permanent` lock should always have a holder, and its
        waiters are standbys. A call without either argument removes the declaration.
        """
        self._run(lambda lock: lock.expect(hold=hold, permanent=permanent, timeout=timeout))

    def break_(
        self,
        token: int | None = None,
        reason: str | None = None,
        *,
        key: str | None = None,
        force: bool = False,
        timeout: Duration | None = None,
    ) -> bool:
        """Takes the lock from a holder.

        Without `force`, the holder gets one TTL of its lease to stop working.

        Identify the grant by `token` or by `key`. Readers share a token, so use `key` for a reader.
        `reason` is required.
        """
        return self._run(
            lambda lock: lock.break_(token, reason, key=key, force=force, timeout=timeout)
        )


class Election(Bridge[AioElection]):
    """A leader election, which is the same resource as the lock of the same name."""

    def campaign(
        self,
        value: Text = "",
        wait: Duration | None = None,
        timeout: Duration | None = None,
    ) -> Leadership:
        """Waits up to `wait` to become the leader. To resign, release the returned leadership."""
        won = self._run(lambda election: election.campaign(value, wait, timeout))
        return Leadership(self._client, won)

    def run_while_leading(self, value: Text, work: Callable[[Leadership], T]) -> T | None:
        """Runs `work` while this client is the leader, and campaigns again if leadership is lost.

        A thread cannot be cancelled, so `work` must check ``leadership.lost`` and return when it is
        true. The call continues through outages of any length, even if an outage makes `work`
        raise. Returns the result of `work`, or None if the client is closed.
        """
        require_blocking("work", work)
        failure: Exception | None = None
        while (term := self._next_term(value, failure)) is not None:
            leadership = Leadership(self._client, term)
            try:
                result = call_blocking("work", work, leadership)
                leadership.finish()
                return result
            except Exception as error:
                leadership.finish(error, is_leader=True)
                if not ends_only_term(term, error):
                    raise
                failure = error
            except BaseException as error:
                leadership.finish(error, is_leader=True)
                raise
        return None

    def _next_term(self, value: Text, failure: Exception | None) -> AioLeadership | None:
        try:
            return self._run(lambda election: election.next_term(value, failure))
        except HoldfastError:
            if self._client.is_open:
                raise
            return None

    def leader(self, timeout: Duration | None = None) -> Leader | None:
        return self._run(lambda election: election.leader(timeout))

    def expect(
        self,
        *,
        hold: Duration | None = None,
        permanent: bool = False,
        timeout: Duration | None = None,
    ) -> None:
        """Like ``Lock.expect``. With `permanent`, having no leader causes a warning."""
        self._run(lambda election: election.expect(hold=hold, permanent=permanent, timeout=timeout))

    def observe(self, *, start: int = 0) -> Iterator[Leader | None]:
        """Yields each new leader or value, and None when there is no leader.

        By default, the stream begins with the current leader. With `start`, the stream yields every
        change from that revision on. The stream raises ``HISTORY_GONE`` if the cluster no longer
        has those changes.
        """
        return self.each(lambda election: election.observe(start=start))
