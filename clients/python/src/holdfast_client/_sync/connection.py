"""The life cycle of a threaded client: its event loop, and its behaviour at a fork and at exit."""

from __future__ import annotations

import atexit
import contextlib
import contextvars
import os
import sys
import threading
import weakref
from collections.abc import Awaitable, Coroutine, Mapping
from contextvars import copy_context
from typing import Any, Callable, TypeVar

from .._aio.client import Client as AioClient
from .._aio.context import log
from .._aio.job_worker import Workers
from .._aio.tenancy import MIN_STOP, Tenancy
from .._core.failures import closed
from .._core.labels import item_count_of, queue_of
from .._core.platform import FOREVER
from .._hook import Interception, Operation, entered_push
from .._job_table import JobTable
from .._private import HidesInternals
from .._settings import Settings
from .._signals import is_in_signal_handler
from .._threads import Mutex, current
from ..errors import LockLost, Unavailable
from .runner import Runner

T = TypeVar("T")

_connections: weakref.WeakSet[Connection] = weakref.WeakSet()


class Connection(HidesInternals):
    """The base class of `Client`. Locks, queues and other handles depend only on this class."""

    _internal = (
        "after_fork caller_can_stop close_then followers hook job_table notice_fork pushing run "
        "run_until runner unattended workers"
    )

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self.hook = settings.hook
        self._pid = os.getpid()
        self._mutexes: dict[int, Mutex] = {}
        self._made: tuple[Runner, AioClient] | None = None
        self._is_closed = False
        self._on_lost: list[Callable[[LockLost], None]] = []
        self._on_state: list[Callable[[str], None]] = []
        #: The tasks that watch the cluster for listeners. A forked process restarts these tasks
        #: when it first uses this client.
        self.followers: set[Callable[[AioClient], Coroutine[Any, Any, None]]] = set()
        #: The scheduled jobs that the main script defined and that have never run. The client warns
        #: about these jobs at exit. `run_forever` clears the set.
        self.unattended: set[str] = set()
        #: A forked process inherits these functions, but must start their workers itself.
        self.job_table = JobTable()
        #: The workers that decorators have started in this process.
        self.workers: Workers | None = None
        _connections.add(self)

    @property
    def is_open(self) -> bool:
        return not self._is_closed

    @property
    def runner(self) -> Runner:
        return self._open()[0]

    @property
    def _mutex(self) -> Mutex:
        """Each process has its own mutex, because a fork can copy a mutex that is locked."""
        return self._mutexes.setdefault(os.getpid(), Mutex())

    def _open(self) -> tuple[Runner, AioClient]:
        self.notice_fork()
        made = self._made
        if made is not None:
            return made
        with self._mutex:
            if self._is_closed:
                raise closed("client")
            # The event loop serves all callers, so it must not keep this caller's context.
            return self._made or contextvars.Context().run(self._start)

    def _start(self) -> tuple[Runner, AioClient]:
        runner, client = Runner(), AioClient(self._settings)
        client.on_lost(_forward(runner.notify, self, lambda one: one._on_lost))
        client.on_state(_forward(runner.notify, self, lambda one: one._on_state))
        self._made = runner, client
        for work in list(self.followers):
            runner.start(work(client))
        dropped: Any = weakref.finalize(self, _dropped, runner, client, os.getpid())
        dropped.atexit = False  # At exit, _close_all closes the client.
        _close_with_child_process()
        return runner, client

    def run(self, work: Callable[[AioClient], Awaitable[T]], *, cancellable: bool = True) -> T:
        runner, client = self._open()
        return runner.run(_called(work, client), cancellable=cancellable)

    def pushing(self, op: str, params: Mapping[str, Any] | None, send: Callable[[], T]) -> T:
        """Calls `send`, through the hook if the request pushes items.

        The hook runs in the caller's thread, because it could delay keep-alives in the event loop.
        """
        if self.hook is None or (name := queue_of(op, params)) is None:
            return send()
        operation = Operation("push", name, item_count=item_count_of(op, params))
        with Interception(self.hook, operation):
            variables = copy_context()
            variables.run(entered_push.set, operation)
            return variables.run(send)

    def run_until(
        self,
        work: Callable[[AioClient], Awaitable[T]],
        stop: Callable[[], bool],
        tell: Callable[[], Any],
    ) -> T:
        runner, client = self._open()
        return runner.run_until(_called(work, client), stop, tell)

    def notice_fork(self) -> None:
        """Resets the client if this process is a forked child. Held locks belong to the parent.

        Servers that fork in C, such as uWSGI, do not run Python's fork hooks.
        """
        if self._pid == os.getpid():
            return
        with self._mutex:
            if self._pid != os.getpid():
                self._reset()

    def _reset(self) -> None:
        if self._made is not None:
            self._made[0].forget()
        self._made = self.workers = None
        self.unattended.clear()
        self._pid = os.getpid()  # Set last, because other threads read it without the mutex.

    def after_fork(self) -> None:
        """Resets the client and drops the parent's descriptors.

        That is safe only in a fork hook. Later, the process may have reused their numbers.
        """
        if self._made is not None:
            runner, client = self._made
            client.forget()
            runner.close_inherited_selector()
        self._mutexes = {}
        self._reset()

    def close(self) -> None:
        """Releases all locks and leases. Also runs at normal process exit.

        Handlers, leaders and `with` blocks in other threads first see ``lost``, and get up to their
        margin to return, or 2 seconds if that is longer. A function in the calling thread gets the
        same time: the call returns without waiting for it, and the client closes in the background.
        In a signal handler that has interrupted such a function, the call returns immediately.
        """
        self._close(FOREVER, interrupts=is_in_signal_handler())

    def _holds_of_caller(self) -> list[Tenancy]:
        self.notice_fork()
        if (made := self._made) is not None:
            with contextlib.suppress(Unavailable):  # Another thread has closed the client.
                return made[0].run(made[1].holds_of(current()))
        return []

    def _close(self, within: float, *, interrupts: bool = False) -> None:
        self.notice_fork()
        with self._mutex:
            # The running functions may still need the client to save their progress.
            made, is_first = self._made, not self._is_closed
            self._is_closed = True
        if made is None:
            return
        runner, client = made
        is_inside = bool(self._holds_of_caller())
        with contextlib.suppress(Unavailable):  # Another thread has finished closing the client.
            if not is_inside:
                runner.run(self._finish(made, within), cancellable=False)
            else:
                try:
                    # An interrupted function must not spend its margin waiting for the others.
                    if not interrupts:
                        runner.run(client.close_from(current(), within), cancellable=False)
                finally:
                    runner.start(self._finish(made, within))
        if is_first and not is_inside:
            runner.stop()

    async def _finish(
        self, made: tuple[Runner, AioClient], within: float, done: Callable[[], None] = lambda: None
    ) -> None:
        runner, client = made
        try:
            await client.close_from(None, within)
        finally:
            done()
            self._made = None
            runner.loop.call_soon(runner.halt)

    def _close_for_exit(self, within: float) -> None:
        """Closes without waiting for the calling thread's functions, which will never resume."""
        for hold in self._holds_of_caller():
            hold.runs_in = None
        self._close(within)

    def caller_can_stop(self) -> bool:
        """Whether the calling thread is running a function that watches for an order to stop."""
        return any(hold.is_watched for hold in self._holds_of_caller())

    def close_then(self, done: Callable[[], None], resumes: bool) -> None:
        """Closes the client and calls `done`. With `resumes`, both happen in the background."""
        self.notice_fork()
        if resumes and (made := self._made) is not None:
            self._is_closed = True
            made[0].start(self._finish(made, FOREVER, done))
            return
        try:
            self._close_for_exit(FOREVER)
        finally:
            done()


async def _called(work: Callable[[AioClient], Awaitable[T]], client: AioClient) -> T:
    return await work(client)


def _forward(
    notify: Callable[[Callable[[T], None], T], None],
    connection: Connection,
    listeners: Callable[[Connection], list[Callable[[T], None]]],
) -> Callable[[T], None]:
    """Passes events to the callback thread without keeping an unused client alive."""
    reference = weakref.ref(connection)

    def forward(event: T) -> None:
        one = reference()
        for listener in list(listeners(one)) if one is not None else ():
            notify(listener, event)

    return forward


def _dropped(runner: Runner, client: AioClient, pid: int) -> None:
    """Closes a garbage-collected client, unless it holds locks that the program may rely on."""
    if pid != os.getpid() or runner.loop.is_closed():
        return

    async def end() -> None:
        if client.is_idle:
            await client.close()
            runner.halt()
        else:
            log.warning("a client was garbage-collected while in use; keep a reference or close it")

    runner.soon(lambda: runner.start(end()))


@atexit.register
def _close_all() -> None:
    """Closes all clients, so that other programs need not wait for the leases to expire."""
    for connection in list(_connections):
        connection.notice_fork()
        if connection.unattended and connection.is_open:
            log.warning(
                "the process is exiting before its scheduled jobs have run (%s); "
                "call run_forever() on the client to keep it running",
                ", ".join(sorted(connection.unattended)),
            )
        if connection._made is not None:
            # Only daemon threads are left, and a long margin must not delay the exit for them.
            connection._close_for_exit(MIN_STOP)


def _close_with_child_process() -> None:
    """Closes the clients when a `multiprocessing` child exits.

    Such a child process exits without running `atexit` functions.
    """
    multiprocessing = sys.modules.get("multiprocessing")
    if multiprocessing is None or multiprocessing.parent_process() is None:
        return
    from multiprocessing.util import Finalize

    def close() -> None:
        # This runs before the child joins its threads, which may still need their locks.
        me = threading.current_thread()
        if all(thread.daemon or thread is me for thread in threading.enumerate()):
            _close_all()

    Finalize(None, close, exitpriority=-100)


def _forked() -> None:
    for connection in list(_connections):
        connection.after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forked)
