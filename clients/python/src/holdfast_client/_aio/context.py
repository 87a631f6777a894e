"""The state that all parts of one client share for the lifetime of its event loop."""

from __future__ import annotations

import asyncio
import inspect
import itertools
import logging
import weakref
from collections.abc import AsyncGenerator, Awaitable, Coroutine, Mapping
from contextlib import nullcontext
from contextvars import copy_context
from functools import cached_property
from typing import Any, Callable, Optional, Protocol, TypeVar, overload

from .._core.call import Call, State, generic_policy
from .._core.engine import Engine
from .._core.failures import closed
from .._core.labels import item_count_of, labelled_pushes, queue_of
from .._core.platform import FOREVER, Fields
from .._core.timeouts import Timeouts
from .._durations import Duration, ms_of
from .._hook import Hook, Interception, Operation, entered_push
from .._settings import Settings
from ..errors import HoldfastError
from .platform import AsyncioPlatform

T = TypeVar("T")
#: Receives the result or the error of an operation, once. An operation that reports to a callback
#: can serve a waiting thread without the cost of a task.
Report = Callable[[Any, Optional[BaseException]], None]
log = logging.getLogger("holdfast")


def nothing(_ok: Fields) -> None:
    return None


class Closable(Protocol):
    async def close(self) -> None: ...


class Context:
    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.platform = AsyncioPlatform(settings)
        self.timeouts = Timeouts(self.platform)
        self.on_state: Callable[[str], None] = lambda _state: None
        #: True once `close` has started. Nothing can be acquired afterwards.
        self.is_closing = False
        #: True once the running functions have had their time to stop, and to make last requests.
        self.is_closed = False
        #: Numbers the holds and streams in the order of their creation.
        self.serials = itertools.count(1)
        #: Functions with a lower number may have noticed `close`.
        self.newest_closed = 0
        #: Closes the client when the event loop shuts down.
        self.guard: AsyncGenerator[None, None] | None = None
        #: Callbacks that stop background work before the leases are revoked.
        self.closing: set[Callable[[], Awaitable[None]]] = set()
        #: All sessions that may have a lease.
        self.sessions: weakref.WeakSet[Closable] = weakref.WeakSet()
        self._background: set[asyncio.Task[Any]] = set()
        self._warned: set[str] = set()

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        return self.platform.loop

    @property
    def owner(self) -> Any:
        return self.settings.shown().get("owner")

    @cached_property
    def engine(self) -> Engine:
        settings = self.settings.at_first_use()
        self.platform.namespace = settings.namespace
        settings.warn_of_plain_text()
        engine = Engine(
            self.platform,
            settings.urls,
            has_password=settings.user is not None,
            is_guess=settings.is_guess,
            preferred=settings.preferred,
        )
        rules = settings.address_rules()
        if rules is not None:
            engine.discover(rules, settings.discovered)
        engine.service.listeners.append(self.on_state)
        return engine

    def when_running(self, callback: Callable[[], None]) -> None:
        """Calls `callback` now, or as soon as the client is bound to an event loop."""
        if self.platform.is_bound:
            callback()
        else:
            self.platform.on_bound.append(bound(callback))

    def now(self) -> float:
        return self.platform.now()

    def timeout_ms(self, timeout: Duration | None) -> float:
        return self.settings.timeout if timeout is None else ms_of("timeout", timeout, 1)

    @overload
    async def request(
        self, op: str, params: Mapping[str, Any], timeout: Duration | None = None
    ) -> dict[str, Any]: ...
    @overload
    async def request(
        self,
        op: str,
        params: Mapping[str, Any],
        timeout: Duration | None,
        decode: Callable[[Fields], T],
    ) -> T: ...
    async def request(
        self,
        op: str,
        params: Mapping[str, Any],
        timeout: Duration | None = None,
        decode: Callable[[Fields], Any] = dict,
    ) -> Any:
        """Sends a request. `decode` runs on the response before any later event is handled."""
        call = Call(op, params, lambda _ok, _error: None, generic_policy(op, params))
        return await self.run(call, self.timeout_ms(timeout), decode)

    async def request_as(
        self,
        hold: object,
        op: str,
        params: Mapping[str, Any],
        timeout: Duration | None,
        decode: Callable[[Fields], T],
    ) -> T:
        """Like `request`, for a write that depends on `hold`, whose lease the cluster must know."""
        call = Call(op, params, lambda _ok, _error: None)
        call.lease = getattr(hold, "_lease_id", "")  # A mapping names no lease.
        return await self.run(call, self.timeout_ms(timeout), decode)

    def run(
        self, call: Call, timeout_ms: float, decode: Callable[[Fields], T]
    ) -> Coroutine[Any, Any, T]:
        """Like `request`, but for an existing `Call` object."""
        hook = self.settings.hook
        if hook is None or (name := queue_of(call.op, call.params)) is None:
            return self._run(call, timeout_ms, decode)
        return self._push(hook, name, call, timeout_ms, decode)

    async def _push(
        self, hook: Hook, name: str, call: Call, timeout_ms: float, decode: Callable[[Fields], T]
    ) -> T:
        entered = entered_push.get()
        operation = entered or Operation(
            "push", name, item_count=item_count_of(call.op, call.params)
        )
        with nullcontext() if entered else Interception(hook, operation):
            call.params = labelled_pushes(call.op, call.params, operation.labels) or call.params
            return await self._run(call, timeout_ms, decode)

    async def _run(self, call: Call, timeout_ms: float, decode: Callable[[Fields], T]) -> T:
        future: asyncio.Future[T] = self.loop.create_future()
        # `decode` calls codecs and creates holds, which belong to the caller's context.
        variables = copy_context()

        def done(ok: Fields | None, error: HoldfastError | None) -> None:
            if future.done():
                # The caller was cancelled, but its task has not yet had a chance to abandon the
                # call.
                if ok is not None and call.undo is not None:
                    call.undo(ok)
                _rejected_unseen(call, error)
                return
            if error is not None:
                future.set_exception(error)
                return
            try:
                future.set_result(variables.run(decode, ok or {}))
            except Exception as problem:
                future.set_exception(problem)

        call.done = done
        if self.is_closed and not call.policy.until_answered:
            raise closed("client")
        self.engine.requests.run(call, timeout_ms)
        try:
            return await future
        except asyncio.CancelledError:
            if future.done() and not future.cancelled() and future.exception() is None:
                # The response arrived just as the caller was cancelled.
                give_back = getattr(future.result(), "give_back_unused", None)
                if give_back is not None:
                    give_back()
            elif future.done() and not future.cancelled():
                _rejected_unseen(call, future.exception())
            else:
                future.cancel()
                self.engine.requests.give_up(call, HoldfastError("cancelled", code="CANCELLED"))
            raise

    def outcome(self, start: Callable[[Report], None]) -> asyncio.Future[Any]:
        """Starts an operation, which continues even if the returned future is cancelled."""
        future = self.loop.create_future()

        def report(result: Any, error: BaseException | None) -> None:
            if future.done():
                return
            if error is None:
                future.set_result(result)
            else:
                future.set_exception(error)

        start(report)
        return future

    def send(self, call: Call) -> None:
        """Sends `call` in the background, without a timeout."""
        self.engine.requests.run(call, FOREVER)

    def spawn(self, work: Any) -> asyncio.Task[Any]:
        task: asyncio.Task[Any] = self.loop.create_task(work)
        self._background.add(task)
        task.add_done_callback(self._background.discard)
        return task

    def note_interrupted(self, worker: int | None = None) -> None:
        """Records that `close` has interrupted a lock, a stream or the worker with this number.

        Any function may watch a lock or stream, but can have started only a newer worker.
        """
        if self.is_closing:
            self.newest_closed = max(self.newest_closed, worker or next(self.serials))

    def warn_once(self, kind: str, message: str) -> None:
        """Logs only the first mistake of each kind. The set of kinds must be bounded."""
        if kind not in self._warned:
            self._warned.add(kind)
            log.warning("%s", message)

    def notify(self, callback: Callable[..., Any], *args: Any) -> None:
        """Schedules `callback`, so that it never runs in the middle of a state change."""
        self.loop.call_soon(call_safely, callback, *args)


#: The event loop keeps only weak references to tasks.
_async_callbacks: set[asyncio.Task[Any]] = set()


def bound(callback: Callable[..., Any]) -> Callable[..., None]:
    """Returns a function that calls `callback` safely, with the current context variables."""
    variables = copy_context()
    return lambda *args: variables.copy().run(call_safely, callback, *args)


def call_safely(callback: Callable[..., Any], *args: Any) -> None:
    """Calls `callback` and logs any exception instead of propagating it."""
    try:
        result = callback(*args)
        if inspect.iscoroutine(result):
            task = asyncio.ensure_future(result)
            _async_callbacks.add(task)
            task.add_done_callback(_callback_done)
    except (Exception, asyncio.CancelledError):  # Nothing can cancel a synchronous call.
        log.exception("a callback raised an exception")


def _callback_done(task: asyncio.Task[Any]) -> None:
    _async_callbacks.discard(task)
    if not task.cancelled() and (error := task.exception()) is not None:
        log.error("a callback raised an exception", exc_info=error)


def _rejected_unseen(call: Call, error: BaseException | None) -> None:
    """Handles a rejection that arrived just as the caller was cancelled."""
    if call.on_late_rejection is None or not isinstance(error, HoldfastError):
        return
    # The cancellation itself and a timeout are errors too, but the request continues after them.
    if call.state is State.DONE and error.outcome == "not-applied":
        call.on_late_rejection(error)
