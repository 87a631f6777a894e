"""Runs an event loop in a background thread and lets other threads call into it."""

from __future__ import annotations

import asyncio
import os
import selectors
from collections.abc import Coroutine
from typing import Any, Callable, TypeVar

from .._aio.context import Report
from .._aio.platform import clock
from .._aio.tenancy import Tenancy
from .._threads import Wakeup, native_id, original, start_native, starter
from ..errors import LockLost
from .callbacks import Callbacks
from .pending import LoopCall, LoopTask, Pending
from .pool import Pool

T = TypeVar("T")
#: How often a waiting thread checks whether it should stop.
LOOK_EVERY = 0.1
STOP_WITHIN = 2.0
#: The event loops inherited from a parent process. They are kept alive because garbage collection
#: would close descriptors that are shared with the parent.
_abandoned: list[object] = []


class _Loop(asyncio.SelectorEventLoop):
    """An event loop that uses its own thread pools.

    `concurrent.futures` is avoided because it rejects all work once the main thread has returned.
    """

    def __init__(self, selector: selectors.BaseSelector) -> None:
        super().__init__(selector)
        #: Runs blocking application code, such as scheduled jobs and token functions.
        self.application = Pool(starter(), "holdfast-work")
        self._resolvers = Pool(start_native, "holdfast-resolver")

    def time(self) -> float:
        """Leases expire in real time, even if a test has frozen `time.monotonic`."""
        return clock()

    def run_in_executor(self, _executor: Any, func: Any, *args: Any) -> Any:  # type: ignore[override]
        return self.application.call(self, func, *args)

    async def getaddrinfo(self, host: Any, port: Any, **how: Any) -> Any:
        # gevent's resolver would stall whenever the application does not yield.
        resolve = original("socket", "getaddrinfo")
        return await self._resolvers.call(self, lambda: resolve(host, port, **how))


class Runner:
    def __init__(self) -> None:
        self._selector = original("selectors", "DefaultSelector")()
        self.loop = _Loop(self._selector)
        self.callbacks = Callbacks()
        #: The tasks that have no result yet. Each change to this set is atomic, so a signal handler
        #: may also call the client.
        self._tasks: set[Pending[Any]] = set()
        self._thread_id: int | None = None
        self._is_stopping = False
        self._is_over = False
        self._stopped: Wakeup | None = None
        start_native(self._work, "holdfast")

    def _work(self) -> None:
        self._thread_id = native_id()
        asyncio.set_event_loop(self.loop)
        try:
            while not self._is_stopping:
                try:
                    self.loop.run_forever()
                except (SystemExit, KeyboardInterrupt):
                    # Application code, such as a codec, raised this exception. The task that ran
                    # the code passes the exception on to whatever awaits the task.
                    continue
            # Another thread may start a task in the meantime.
            while left := asyncio.all_tasks(self.loop):
                for task in left:
                    task.cancel()
                self.loop.run_until_complete(asyncio.gather(*left, return_exceptions=True))
        finally:
            self.loop.close()
            self._thread_id = None
            self._is_over = True
            for one in list(self._tasks):
                one.end()
            if self._stopped is not None:
                self._stopped.set()

    def soon(self, callback: Callable[..., Any], *args: Any) -> None:
        """Calls `callback` in the loop, unless the loop is closed."""
        try:
            self.loop.call_soon_threadsafe(callback, *args)
        except RuntimeError:
            pass

    def _submit(self, task: Pending[Any]) -> None:
        """Submits a task, which always ends even if another thread closes the loop concurrently."""
        task.on_done = self._tasks.discard
        self._tasks.add(task)
        self.soon(task.begin)
        if self._is_over:
            task.end()

    def run(self, work: Coroutine[Any, Any, T], *, cancellable: bool = True) -> T:
        """Waits for the result. If the caller is interrupted, `cancellable` work is cancelled."""
        return self._wait(LoopTask(self.loop, work), cancellable)

    def call(self, start: Callable[[Report], None]) -> Any:
        """Like `run`, but for an operation that reports to a callback and cannot be cancelled."""
        return self._wait(LoopCall(start), cancellable=False)

    def _wait(self, task: Pending[T], cancellable: bool) -> T:
        if native_id() == self._thread_id:
            task.end()
            raise RuntimeError("this call would block the client's own thread; use another thread")
        try:
            self._submit(task)
            task.wakeup.wait()
            return task.result()
        except BaseException:
            self.soon(task.abandon if cancellable else task.begin)
            raise

    def start(self, work: Coroutine[Any, Any, Any]) -> None:
        """Runs `work` in the background."""
        self._submit(LoopTask(self.loop, work, is_awaited=False))

    def run_until(
        self, work: Coroutine[Any, Any, T], stop: Callable[[], bool], tell: Callable[[], None]
    ) -> T:
        """Like `run`, but calls `tell` in the loop when `stop` becomes true or on Ctrl-C."""
        task = LoopTask(self.loop, work)
        has_told = False
        interrupt: KeyboardInterrupt | SystemExit | None = None
        try:
            self._submit(task)
            while not task.is_done:
                try:
                    task.wakeup.wait(LOOK_EVERY)
                    if not has_told and stop():
                        has_told = True
                        self.soon(tell)
                except (KeyboardInterrupt, SystemExit) as error:
                    # A signal handler that calls sys.exit() gets the same graceful stop as Ctrl-C.
                    if interrupt is not None:
                        raise
                    interrupt = error
                    has_told = True
                    self.soon(tell)
        except BaseException:
            self.soon(task.abandon)
            raise
        if interrupt is not None:
            raise interrupt
        return task.result()

    def notify(self, callback: Callable[..., Any], *args: Any) -> None:
        """Calls an application callback. Callbacks run one at a time and never in the loop."""
        self.callbacks.submit(callback, *args)

    def notify_loss(
        self, hold: Tenancy, callback: Callable[[LockLost], None], error: LockLost
    ) -> None:
        """Like `notify`, but only the callbacks of `hold` can delay this callback for long."""
        self.callbacks.submit_loss(callback, error, margin_ms=hold._margin_ms, hold=hold)

    def halt(self) -> None:
        """Stops the loop. Must be called in the loop."""
        if not self._is_stopping:
            self._is_stopping = True
            self.callbacks.close()
            self.loop.stop()

    def stop(self) -> None:
        """Stops the event loop from another thread, and waits until the loop has stopped."""
        stopped = self._stopped = Wakeup()
        self.soon(self.halt)
        if not self._is_over:
            stopped.wait(STOP_WITHIN)

    def forget(self) -> None:
        """Abandons the loop in a forked process, where its thread does not exist."""
        _abandoned.append(self)

    def close_inherited_selector(self) -> None:
        # Close only this process's copy of the selector, because unregistering sockets would affect
        # the parent as well. The class is matched by name because gevent removes it from the
        # module.
        if type(self._selector).__name__ == "EpollSelector":
            os.close(self._selector.fileno())
