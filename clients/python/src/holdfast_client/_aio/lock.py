"""Locks by name."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Iterable, Mapping, Sequence
from types import TracebackType
from typing import Any, Callable, Literal, TypeVar, Union, overload

from .._core.call import ORDINARY, QUEUED, Call
from .._core.platform import FOREVER, Fields
from .._durations import Duration, ms_of
from .._holds import Block, Hold, Holds, per_block
from ..errors import HoldfastError, LockLost, WaitTimeout, invalid
from .context import nothing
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
        raise invalid("name", "a string or a list of strings, and not empty")
    return found


def _current() -> object:
    try:
        return asyncio.current_task()
    except RuntimeError:  # No event loop is running.
        return None


class Lock:
    """A lock, or several at once. It sends nothing until it is acquired.

    ``async with lock as held`` waits for the lock and releases it at the end. When the lock is lost
    the task is cancelled, and the block raises :class:`LockLost`.
    """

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
        """The grant that :meth:`release` would end if this task called it. It may be lost."""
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
        """Returns the grant. It is renewed until :meth:`release`.

        `timeout` limits the waiting (:class:`WaitTimeout`). With ``blocking=False`` it returns None
        if somebody else has the lock.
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

        A task without a grant releases the oldest grant of this object.
        """
        task = asyncio.current_task()
        held = self._holds.take(task)
        if held.lost:
            self._holds.missed(task)
        return await held.release(timeout)

    async def __aenter__(self) -> Held:
        block = Block.entering(self)
        held = await self.grant(self._wait_ms)
        hold = Hold(held, asyncio.current_task())
        hold.scope = Scope(held)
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
        if timeout is None or timeout == -1:  # as threading.Lock has it
            return self._wait_ms
        return ms_of("timeout", timeout)

    async def grant(self, wait_ms: float) -> Held:
        session = self._session
        timeout = session.context.settings.timeout
        notify = session.context.notify
        callback = self._on_waiting

        def on_waiting(event: Fields) -> None:
            if callback is not None:
                place = {"position": event.get("position"), "holders": event.get("holders") or []}
                notify(callback, place)

        told = None if callback is None else on_waiting
        held = await session.acquire("lock.acquire", self._base, wait_ms, timeout, Held, told)
        if self._on_lost is not None:
            held.on_lost(self._on_lost)
        return held

    async def inspect(self, timeout: Duration | None = None) -> dict[str, Any]:
        """Its settings, who holds it, who waits, and who held it lately."""
        context = self._session.context
        return await context.request("lock.inspect", {"name": self.name}, timeout)

    async def locked(self) -> bool:
        """Whether anybody holds it."""
        return int((await self.inspect())["holderCount"]) > 0

    async def ask_to_yield(
        self, why: str | None = None, grace: Duration = 0, timeout: Duration | None = None
    ) -> None:
        """Asks its holders to release it. They decide."""
        grace_ms = int(ms_of("grace", grace))
        for name in self.names:
            params = {"name": name, "graceMs": grace_ms, "why": why, "by": self._by()}
            await self._session.context.request("lock.yield", params, timeout, nothing)

    async def break_(
        self,
        token: int | None = None,
        why: str | None = None,
        *,
        key: str | None = None,
        force: bool = False,
        timeout: Duration | None = None,
    ) -> bool:
        """Takes the lock from a holder. Without `force`, it has the rest of its TTL to stop.

        Name the grant by `token` or by `key`. Readers share a token, so a reader needs its key.
        """
        if (token is None) == (key is None):
            raise invalid("break_", "given either the token of a grant or its key")
        if why is None:
            raise invalid("why", "given, because the holder and the audit log show it")
        grant = {"name": self.name, "token": token} if key is None else {"key": key}
        params: dict[str, Any] = {**grant, "why": why, "by": self._by()}
        if force:
            params["force"] = True
        context = self._session.context
        call = Call("lock.break", params, lambda _ok, _error: None, ORDINARY if force else QUEUED)
        limit = FOREVER if timeout is None and not force else context.timeout_ms(timeout)
        return await context.run(call, limit, lambda ok: ok.get("broken") is True)

    def _by(self) -> object:
        return self._session.context.settings.shown()["owner"]


async def end_of(held: Held, scope: Scope | None, error: BaseException | None) -> None:
    """Ends a block that held something. Raises :class:`LockLost` if that was lost meanwhile."""
    is_own = scope is not None and scope.leave(error)
    if error is None or is_own:
        try:
            await held.finish()
        except LockLost as loss:
            raise loss from error
        return
    held.was_let_go = True
    held.abandon()
    if isinstance(error, Exception):
        # The next one gets it before the error is handled, if the cluster is there.
        try:
            await held.finish()
        except HoldfastError:
            pass


async def run_holding(held: Held, work: Callable[[Any], Awaitable[T]]) -> T:
    scope = Scope(held)
    try:
        result = await work(held)
    except BaseException as error:
        await end_of(held, scope, error)
        raise
    await end_of(held, scope, None)
    return result
