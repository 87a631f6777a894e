"""The handle for a named lock."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Iterable, Mapping, Sequence
from types import TracebackType
from typing import Any, Callable, Literal, TypeVar, Union, overload

from .._core.call import ORDINARY, QUEUED, Call
from .._core.labels import merged, valid_labels
from .._core.platform import FOREVER, Fields
from .._durations import Duration, ms_of
from .._holds import Block, Hold, Holds, per_block
from .._hook import Hook, Interception, Operation
from .._private import HidesInternals
from ..errors import HoldfastError, LockLost, WaitTimeout, invalid
from .context import bound, nothing
from .expect import declare_normal
from .held import Held
from .scope import Scope
from .session import Session

T = TypeVar("T")


def names_of(names: Any) -> list[str]:
    is_several = isinstance(names, Iterable) and not isinstance(names, (str, bytes))
    found: list[str] = list(names) if is_several else [names]
    for name in found:
        if not isinstance(name, str):
            raise invalid("name", f"a string or a list of strings, not {type(name).__name__}")
    if not found or not all(found):
        raise invalid("name", "a string or a list of strings, and must not be empty")
    return found


def _current() -> object:
    try:
        return asyncio.current_task()
    except RuntimeError:  # No event loop is running.
        return None


class Lock(HidesInternals):
    """One or more named locks. Nothing is sent to the cluster until the lock is acquired.

    ``async with lock as held`` waits for the lock and releases it when the block exits. If the lock
    is lost, the task is cancelled and the block raises :class:`LockLost`.
    """

    _internal = "grant patience"

    def __init__(
        self,
        session: Session,
        names: Union[str, Sequence[str]],
        how: Mapping[str, Any],
        *,
        wait: Duration | None = None,
        on_lost: Callable[[LockLost], None] | None = None,
        on_waiting: Callable[[Mapping[str, Any]], None] | None = None,
    ) -> None:
        self.names = names_of(names)
        self.name = self.names[0]
        self._session = session
        one = len(self.names) == 1
        self._base = {
            **how,
            "name": self.name if one else None,
            "names": None if one else self.names,
        }
        self._wait_ms = FOREVER if wait is None else ms_of("wait", wait)
        self._on_lost = on_lost
        self._on_waiting = on_waiting
        self._holds: Holds[Held] = Holds(self.name)

    def __repr__(self) -> str:
        return f"<Lock {', '.join(self.names)}>"

    @property
    def held(self) -> Held | None:
        """The grant that :meth:`release` would release in this task. The grant may be lost."""
        hold = self._holds.find(_current())
        return None if hold is None else hold.held

    def owned(self) -> bool:
        """Whether this task holds the lock through this object."""
        held = self._holds.own(_current())
        return held is not None and held.is_held

    @overload
    async def acquire(
        self, blocking: Literal[True] = True, timeout: Duration | None = None
    ) -> Held: ...
    @overload
    async def acquire(self, blocking: bool, timeout: Duration | None = None) -> Held | None: ...
    async def acquire(self, blocking: bool = True, timeout: Duration | None = None) -> Held | None:
        """Acquires the lock and returns the grant, which is renewed until :meth:`release`.

        Raises :class:`WaitTimeout` if the lock is not granted within `timeout`. With
        ``blocking=False``, returns None if the lock is already held.
        """
        task = asyncio.current_task()
        try:
            held = await self.grant(0 if not blocking else self.patience(timeout))
        except BaseException as error:
            self._holds.missed(task)
            if blocking or not isinstance(error, WaitTimeout):
                raise
            return None
        self._holds.add(Hold(held, task))
        return held

    async def release(self, timeout: Duration | None = None) -> bool:
        """Releases this task's newest grant. Returns False if that grant was already lost.

        If this task has no grant, the oldest grant acquired through this object is released.
        """
        task = asyncio.current_task()
        held = self._holds.take(task)
        if held.lost:
            self._holds.released_lost(task)
        return await held.release(timeout)

    async def __aenter__(self) -> Held:
        block = Block.entering(self)
        held = await self.grant(self._wait_ms)
        hold = Hold(held, asyncio.current_task())
        hold.scope = held._block = Scope(held)
        self._holds.enter(hold, block)
        return held

    @per_block
    async def __aexit__(
        self,
        _kind: type[BaseException] | None,
        error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        await self._leave(error, None)

    async def _leave(self, error: BaseException | None, hold: Hold[Held] | None) -> None:
        hold = self._holds.leave(asyncio.current_task(), hold)
        await end_of(hold.held, hold.scope, error)

    def patience(self, timeout: Duration | None) -> float:
        if timeout is None or timeout == -1:  # -1 is the default in threading.Lock.
            return self._wait_ms
        return ms_of("timeout", timeout)

    async def grant(self, wait_ms: float, operation: Operation | None = None) -> Held:
        """`operation` is given if the caller has already entered the hook."""
        session = self._session
        if operation is None and (hook := session.context.settings.hook) is not None:
            return await self._grant_through(hook, wait_ms)
        timeout = session.context.settings.timeout
        notify = session.context.notify
        callback = None if self._on_waiting is None else bound(self._on_waiting)

        def on_waiting(event: Fields) -> None:
            if operation is not None:
                operation.holders = event.get("holders") or []
            if callback is not None:
                place = {"position": event.get("position"), "holders": event.get("holders") or []}
                notify(callback, place)

        told = None if callback is None else on_waiting
        base = self._base
        if operation is not None and (added := valid_labels(operation.labels)):
            own = base.get("labels", session.context.settings.labels)
            base, told = {**base, "labels": merged(own, added)}, on_waiting
        try:
            held = await session.acquire("lock.acquire", base, wait_ms, timeout, Held, told)
        except WaitTimeout as error:
            if operation is not None:
                operation.holders = error.holders
            raise
        if self._on_lost is not None:
            held.on_lost(self._on_lost)
        return held

    async def _grant_through(self, hook: Hook, wait_ms: float) -> Held:
        held = None
        try:
            with Interception(hook, Operation("acquire", self.name)) as operation:
                held = await self.grant(wait_ms, operation)
        except BaseException:
            if held is not None:
                held.give_back_unused()
            raise
        return held

    async def inspect(self, timeout: Duration | None = None) -> dict[str, Any]:
        """Returns the lock's settings, holders, waiters and recent holders."""
        context = self._session.context
        return await context.request("lock.inspect", {"name": self.name}, timeout)

    async def locked(self) -> bool:
        """Returns True if any client holds the lock."""
        return int((await self.inspect())["holderCount"]) > 0

    async def ask_to_yield(
        self,
        reason: str | None = None,
        grace: Duration = 0,
        timeout: Duration | None = None,
    ) -> None:
        """Asks the holders to release the lock. The holders may ignore the request."""
        grace_ms = int(ms_of("grace", grace))
        for name in self.names:
            params = {"name": name, "graceMs": grace_ms, "why": reason, "by": self._by()}
            await self._session.context.request("lock.yield", params, timeout, nothing)

    async def break_(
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
        if (token is None) == (key is None):
            raise invalid("break_", "given either the token of a grant or its key")
        if reason is None:
            raise invalid("reason", "given, because the holder and the audit log show it")
        grant = {"name": self.name, "token": token} if key is None else {"key": key}
        params: dict[str, Any] = {**grant, "why": reason, "by": self._by()}
        if force:
            params["force"] = True
        context = self._session.context
        call = Call("lock.break", params, lambda _ok, _error: None, ORDINARY if force else QUEUED)
        limit = FOREVER if timeout is None and not force else context.timeout_ms(timeout)
        return await context.run(call, limit, lambda ok: ok.get("broken") is True)

    async def expect(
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
        context = self._session.context
        for name in self.names:
            await declare_normal(context, "lock", name, timeout, hold=hold, permanent=permanent)

    def _by(self) -> object:
        return self._session.context.settings.shown()["owner"]


async def end_of(held: Held, scope: Scope | None, error: BaseException | None) -> None:
    """Releases the grant of a `with` block. Raises :class:`LockLost` if the lock was lost."""
    is_own = scope is not None and scope.leave(error)
    if error is not None:
        held._note_failed_block()
    if scope is not None and scope.is_outlived:
        held.was_let_go = True
        if held.loss is not None and (error is None or is_own):
            raise held.loss from error
        return
    held._block = None  # The scope refers to the grant, and such a cycle is slow to collect.
    if error is None or is_own:
        try:
            await held.finish()
        except LockLost as loss:
            raise loss from error
        return
    held.was_let_go = True
    held.abandon()
    if isinstance(error, Exception):
        # Release first, so that the next waiter gets the lock before the caller handles the error.
        # This order is guaranteed only if the cluster is reachable.
        try:
            await held.finish()
        except HoldfastError:
            pass


async def run_holding(held: Held, work: Callable[[Any], Awaitable[T]]) -> T:
    scope = Scope(held)
    try:
        result = await work(held)
    except BaseException as error:
        held._note_error(error)
        held._note_failed_leader()
        held._abort()
        await end_of(held, scope, error)
        raise
    await end_of(held, scope, None)
    return result
