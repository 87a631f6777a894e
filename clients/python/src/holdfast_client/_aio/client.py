"""The asyncio client."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Mapping, Sequence
from datetime import tzinfo
from functools import partial
from ssl import SSLContext
from types import TracebackType
from typing import Any, Callable, Literal, TypeVar, Union

from .._core.failures import closed
from .._core.lease import Lease
from .._core.platform import FOREVER
from .._durations import Duration, ms_of
from .._hook import Interceptor
from .._job_settings import JobSettings
from .._job_table import JobTable
from .._private import HidesInternals
from .._settings import Secret, Settings, Tls, settings_from
from .._signals import close_at_signals
from .._values import JSON, Codec, V
from ..errors import HoldfastError, LockLost
from .context import Context, bound
from .election import Election
from .held import Run
from .job_control import list_jobs
from .job_worker import JobWorker, Workers
from .kv import Kv
from .lock import Lock
from .namespace import clear_namespace
from .own_session import SessionOf, lock_on, semaphore_on
from .partitions import Partitions
from .queue import Queue
from .recipes import Barrier, Counter, DoubleBarrier, Latch
from .registry import Registry
from .schedule import Job, Schedule, drain_of
from .sequence import Sequence as NumberSequence
from .session import CLOSE_WITHIN, Session
from .stopping import exempt, stop_functions, wait_for_others, with_functions
from .tenancy import Tenancy

R = TypeVar("R", bound=Callable[[Run], Awaitable[Any]])


def connect(
    endpoints: Union[str, Sequence[str], None] = None,
    *,
    ttl: Duration = 15,
    margin: Duration | None = None,
    timeout: Duration = 10,
    token: Secret | None = None,
    user: str | None = None,
    password: Secret | None = None,
    tls: Union[Tls, SSLContext, None] = None,
    owner: str | None = None,
    labels: Mapping[str, str] | None = None,
    close_on_signal: bool = False,
    abort_on_failure: bool = True,
    discover: Union[bool, str, Sequence[str], None] = None,
    preferred_endpoints: Union[str, Sequence[str], None] = None,
    intercept: Interceptor | None = None,
) -> Client:
    """Creates a client for the cluster at `endpoints`, such as ``http://10.0.0.1:2379``.

    The client connects on the first call. `endpoints` defaults to ``HOLDFAST_ENDPOINTS``, or else
    to a node on this machine. If neither `token` nor `user` is given, credentials are read from
    ``HOLDFAST_AUTH_TOKEN``, ``HOLDFAST_AUTH_TOKEN_FILE``, or ``HOLDFAST_USER`` and
    ``HOLDFAST_PASSWORD``.

    A path on all endpoints, such as ``/ns/staging/billing``, selects a namespace for all names.

    If this process crashes, its locks expire after `ttl`. If keep-alives fail, the client reports a
    lock as lost `margin` before the lock can expire, which gives the work time to stop. `margin`
    defaults to a fifth of `ttl`.

    The client uses its `preferred_endpoints` whenever it can, such as the nodes in its own zone.
    The default is ``HOLDFAST_PREFERRED_ENDPOINTS``, unless `endpoints` is given.

    With `discover` (default: ``HOLDFAST_DISCOVER``), the client follows the client URLs that the
    members advertise. A list of hosts, such as ``["10.0.0.0/24", "*.db.example"]``, names the hosts
    that may receive the credentials. With True, credentials go only to the hosts of `endpoints`,
    and to hosts that a :class:`Tls` verifies with a private CA or a server name.

    If a lock's block raises an exception or is cancelled, `lost` becomes true for its other threads
    and tasks before the lock is released. With ``abort_on_failure=False``, `lost` stays false after
    an exception, and a cancellation lets the thread of :func:`run_blocking` finish.

    With `close_on_signal`, SIGTERM and SIGHUP close the client before they terminate the process,
    unless the program handles these signals itself.
    """
    client = Client(
        settings_from(
            endpoints,
            ttl=ttl,
            margin=margin,
            timeout=timeout,
            token=token,
            user=user,
            password=password,
            tls=tls,
            owner=owner,
            labels=labels,
            discover=discover,
            preferred_endpoints=preferred_endpoints,
            abort_on_failure=abort_on_failure,
            intercept=intercept,
        )
    )
    if close_on_signal:
        close_at_signals(client)
    return client


class Client(HidesInternals):
    """Created by :func:`connect`. A client is bound to the event loop that first uses it."""

    _internal = (
        "caller_can_stop close_from close_then context forget holds_of is_idle job_workers "
        "schedule_of"
    )

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._made: tuple[Context, Session] | None = None
        self._workers: Workers | None = None
        self._job_table = JobTable()
        self._is_closed = False
        self._on_lost: list[Callable[[LockLost], None]] = []
        self._on_state: list[Callable[[str], None]] = []
        self._closing: asyncio.Task[None] | None = None

    def job_workers(self) -> Workers:
        context = self.context
        if self._workers is None or self._workers.context is not context:
            self._workers = Workers(context)
        return self._workers

    def _open(self) -> tuple[Context, Session]:
        """Returns the client's context and default session, creating them if necessary.

        No running event loop is needed, so a module can create its locks and schedules on import.
        """
        if self._is_closed:
            raise closed("client")
        loop = _running_loop()
        if self._made is not None and self._made[0].platform.is_bound:
            own = self._made[0].loop
            if own.is_closed():
                self._made = None
            elif loop not in (None, own):
                raise RuntimeError("this client belongs to another event loop; create one per loop")
        if self._made is None:
            context = Context(self._settings)
            session = Session(context, self._settings.ttl, self._settings.margin, renews=True)
            session.on_lost = self._lost
            context.on_state = partial(self._state_changed, context)
            context.when_running(partial(self._close_with_loop, context, session))
            self._made = context, session
        if loop is not None:
            self._made[0].platform.bind()
        return self._made

    def _close_with_loop(self, context: Context, session: Session) -> None:
        """Releases the locks of a client that is still open when `asyncio.run` returns.

        asyncio has no shutdown hook, but it closes suspended async generators after all tasks have
        finished. This method therefore starts a generator whose `finally` block closes the client.
        """

        async def guard() -> AsyncGenerator[None, None]:
            try:
                yield
            finally:
                if not context.is_closing:
                    if self._made is not None and self._made[0] is context:
                        self._made = None
                    await _close(context, session, 0)

        if not context.is_closing:
            # The context keeps a reference to the generator. Otherwise garbage collection would
            # close the generator and release locks that are still in use.
            context.guard = guard()
            context.spawn(_advance(context.guard))

    def _state_changed(self, context: Context, state: str) -> None:
        for callback in self._on_state:
            context.notify(callback, state)

    @property
    def context(self) -> Context:
        return self._open()[0]

    @property
    def is_idle(self) -> bool:
        """True if the client has no locks, watches or pending requests."""
        if self._made is None or not self._made[0].platform.is_bound:
            return True
        engine = self._made[0].engine
        leases = engine.keepalive.leases()
        is_vacant = len(leases) <= 1 and all(lease.is_vacant for lease in leases)
        return is_vacant and not engine.streams and not engine.requests.is_busy

    def forget(self) -> None:
        """Drops the parent's connections in a forked process."""
        if self._made is not None:
            self._made[0].platform.forget_sockets()

    def _lost(self, error: LockLost) -> None:
        if self._made is not None and not self._made[0].is_closing:
            for callback in self._on_lost:
                self._made[0].notify(callback, error)

    def on_lost(self, callback: Callable[[LockLost], None]) -> None:
        """Calls `callback` whenever the client loses its lease, and therefore all its locks."""
        self._on_lost.append(bound(callback))

    def on_state(self, callback: Callable[[str], None]) -> Callable[[], None]:
        """Calls `callback` whenever :attr:`state` changes.

        Returns a function that removes the callback.
        """
        callback = bound(callback)
        self._on_state.append(callback)

        def remove() -> None:
            if callback in self._on_state:
                self._on_state.remove(callback)

        return remove

    def lock(
        self,
        name: Union[str, Sequence[str]],
        *,
        wait: Duration | None = None,
        shared: bool = False,
        actor: str | None = None,
        labels: Mapping[str, str] | None = None,
        on_lost: Callable[[LockLost], None] | None = None,
        on_waiting: Callable[[Mapping[str, Any]], None] | None = None,
    ) -> Lock:
        """Returns the lock with this name.

        A list of names is acquired atomically, with one fencing token. ``async with`` waits for at
        most `wait`, or indefinitely by default. `shared` requests a read lock. `actor` identifies
        the task, so that the cluster can reject a request that would deadlock.
        """
        return lock_on(self._open()[1], name, wait, shared, actor, labels, on_lost, on_waiting)

    def semaphore(
        self,
        name: str,
        permits: int,
        *,
        wait: Duration | None = None,
        labels: Mapping[str, str] | None = None,
    ) -> Lock:
        """Returns a semaphore that allows up to `permits` holders at a time.

        Several holders are active at once, so a semaphore's tokens cannot be used for fencing.
        Guard writes with `held_by` instead.
        """
        return semaphore_on(self._open()[1], name, permits, wait, labels)

    def election(self, name: str) -> Election:
        """Returns the named election, which is the same resource as the lock of that name."""
        return Election(self._open()[1], name)

    def job(
        self,
        name: str,
        *,
        cron: str | None = None,
        every: Duration | None = None,
        tz: str | tzinfo | None = None,
        late: Duration | None = None,
        overlap: Literal["skip", "wait", "allow"] | None = None,
        on_abandon: Literal["reclaim", "close"] | None = None,
        retries: int | None = None,
        max_run: Duration | None = None,
        description: str | None = None,
        private: bool | None = None,
    ) -> Job:
        """Returns a scheduled job. As a decorator, it registers the function for the job's runs.

        The decorator has no effect on the cluster. :meth:`run_forever` or :meth:`start_jobs` stores
        the definition and starts the worker. To inspect or control a job, pass only its name.

        Runs are due at the times of `cron` or at each multiple of `every`, in the time zone `tz` or
        in UTC. Only one process performs each run, in a task of its own.

        A run that is overdue by more than `late` is left out. `overlap` decides what happens to a
        run while the previous run is in progress (default: skip). With ``on_abandon="close"``, a
        run whose process crashed is not taken over. A failed run gets `retries` further attempts,
        and an attempt fails after `max_run`.

        Lists, findings and notifications show `description` beside the name. The cluster stores
        the traceback and the message of a failure, unless the job is `private`. A job stays
        private until ``private=False``. If neither option is given, the stored description stays.
        """
        how: dict[str, Any] = {"every": every, "tz": tz, "on_abandon": on_abandon, "late": late}
        how.update(cron=cron, overlap=overlap, retries=retries, max_run=max_run)
        how.update(description=description, private=private)
        return Job(self._open()[1], self.job_workers(), JobSettings(name, **how), self._register)

    def _register(self, settings: JobSettings, work: Callable[[Any], Any]) -> None:
        self._job_table.add(settings, work)
        workers = self.job_workers()
        if workers.registered is not None:
            workers.start_registered([JobWorker(workers, settings, work, cancels=True)])

    def _registered_workers(self) -> list[JobWorker]:
        workers = self.job_workers()
        return [JobWorker(workers, *job, cancels=True) for job in self._job_table.jobs.values()]

    def schedule(
        self,
        job: str,
        *,
        every: Duration | None = None,
        tz: str | tzinfo | None = None,
        on_abandon: Literal["reclaim", "close"] | None = None,
        late: Duration | None = None,
        retry: bool = False,
        cron: str | None = None,
        overlap: Literal["skip", "wait", "allow"] | None = None,
        retries: int | None = None,
        max_run: Duration | None = None,
    ) -> Schedule:
        """Returns the schedule of a job, whose `run` and `claim` you call from your own timer.

        `run` and `claim` follow this process's clock, and only one process performs each run. A
        run belongs to a tick of length `every`, in the time zone `tz` or in UTC. A run that is
        overdue by more than `late` is left out. With ``on_abandon="close"``, a run whose process
        crashed cannot be claimed again. With `retry`, a failed run can be claimed again.

        `cron`, `overlap`, `retries` and `max_run` apply to `work` and `define`, which store the
        schedule in the cluster. :meth:`job` describes these options.
        """
        how: dict[str, Any] = {"every": every, "tz": tz, "on_abandon": on_abandon, "late": late}
        how.update(retry=retry, cron=cron, overlap=overlap, retries=retries, max_run=max_run)
        return self.schedule_of(JobSettings(job, **how))

    def schedule_of(self, settings: JobSettings) -> Schedule:
        return Schedule(self._open()[1], self.job_workers(), settings)

    def jobs(self, prefix: str = "", *, runs: int | None = None) -> AsyncIterator[dict[str, Any]]:
        """Yields the jobs that have a definition or have had runs, with `runs` recent runs each."""
        return list_jobs(self.context, prefix, runs)

    def queue(self, name: str, codec: Codec[V] = JSON) -> Queue[V]:
        """Returns the named work queue. Values are encoded with `codec`, JSON by default."""
        return Queue(*self._open(), name, codec)

    def sequence(self, name: str) -> NumberSequence:
        return NumberSequence(self._open()[0], name)

    def partitions(self, name: str, *, count: int, settle: Duration | None = None) -> Partitions:
        """Returns the named set of `count` partitions. All workers must pass the same count.

        `settle` is how long the set's workers must stay the same before the cluster takes
        partitions from a live worker. A new set starts with 5 seconds.
        """
        return Partitions(self._open()[1], name, count, settle)

    def barrier(self, name: str) -> Barrier:
        """Returns a barrier, which blocks clients while it is closed."""
        return Barrier(self.context, name)

    def double_barrier(self, name: str, count: int) -> DoubleBarrier:
        """Returns a barrier that lets `count` clients start and finish each round together."""
        return DoubleBarrier(self._open()[1], name, count)

    def latch(self, name: str, count: int) -> Latch:
        """Returns a latch that opens when `count` clients have counted down."""
        return Latch(self.context, name, count)

    def counter(self, name: str) -> Counter:
        """Returns a shared counter that clients update atomically."""
        return Counter(self.context, name)

    def registry(self, name: str) -> Registry:
        """Returns the registry of the instances of the named service."""
        return Registry(self._open()[0], self.kv, name)

    @property
    def kv(self) -> Kv:
        return Kv(self._open()[0])

    def session(self, *, ttl: Duration | None = None, margin: Duration | None = None) -> SessionOf:
        """Creates a session with its own lease, for locks and keys that should expire together."""
        ttl_ms = self._settings.ttl if ttl is None else ms_of("ttl", ttl)
        margin_ms = None if margin is None else ms_of("margin", margin)
        return SessionOf(self._open()[0], ttl_ms, margin_ms, renews=False)

    async def call(
        self, op: str, params: Mapping[str, Any] | None = None, timeout: Duration | None = None
    ) -> dict[str, Any]:
        """Calls any operation in docs/reference/protocol.md.

        The operation is applied at most once. Text parameters also accept bytes. In the response, a
        field that is not valid UTF-8 is base64-encoded and its name has the suffix ``Base64``.
        """
        return await self._open()[0].request(op, params or {}, timeout)

    async def locks(
        self, prefix: str = "", owner: str | None = None
    ) -> AsyncIterator[dict[str, Any]]:
        """Yields the locks that have holders or waiters, sorted by name."""
        params: dict[str, Any] = {"prefix": prefix or None, "owner": owner, "limit": 1000}
        while True:
            ok = await self.call("lock.list", params)
            for one in ok["locks"]:
                yield one
            following = ok.get("next") or (ok["locks"][-1]["name"] if ok["locks"] else None)
            if not ok.get("more") or following is None:
                return
            params["after"] = following

    @property
    def namespace(self) -> str | None:
        """The namespace that the endpoints select, such as ``staging/billing``, or None."""
        return self._settings.current_namespace

    async def clear_namespace(self, force: bool = False) -> dict[str, int]:
        """Deletes everything in the client's namespace, and returns the counts by kind.

        Raises :class:`NamespaceInUse` if locks are held or work is running, unless `force` is set.
        The deletion is not atomic. After :class:`OutcomeUnknown`, call this method again to finish.
        """
        return await clear_namespace(self.context, force)

    @property
    def state(self) -> str:
        """The connection state: ``connecting``, ``ready``, ``no-quorum`` or ``closed``."""
        if self._is_closed:
            return "closed"
        if self._made is None or not self._made[0].platform.is_bound:
            return "connecting"
        return self._made[0].engine.service.state

    async def ready(self, timeout: Duration | None = None) -> None:
        """Waits until the cluster can serve requests.

        Raises :class:`Unavailable` on timeout, and ``NOT_AUTHENTICATED`` if the cluster rejects the
        client's token or password.
        """
        try:
            await self.call("election.leader", {"name": "holdfast/ready"}, timeout)
        except HoldfastError as error:
            # These errors also show a quorum. A client needs no permission to be ready, and one
            # without credentials may log in later.
            is_anonymous = error.code == "NOT_AUTHENTICATED" and self._settings.secret is None
            if error.code != "PERMISSION_DENIED" and not is_anonymous:
                raise

    async def close(self) -> None:
        """Stops the running functions, and releases everything that the client holds.

        Handlers, leaders and `async with` blocks are cancelled, and get up to their margin to
        return, or 2 seconds if that is longer. Never raises.

        If the calling task is running such a function, the task is not cancelled. The call then
        waits only for the other functions, and the client closes once the caller's has returned.
        """
        await self.close_from(asyncio.current_task())

    async def close_from(self, caller: object, within: float = FOREVER) -> None:
        """Like `close`, for the task or thread `caller`. `within` limits the functions' time."""
        leases = self._leases()
        is_inside = exempt(leases, caller)
        self._start_closing(within)
        if self._closing is None or self._closing.done():
            return
        if is_inside:
            await wait_for_others(leases, self._closing)
        else:
            # Cancelling the caller must not leave locks held.
            await asyncio.shield(self._closing)

    async def holds_of(self, thread: object) -> list[Tenancy]:
        """Returns the holds under which `thread` is running a function or a `with` block."""
        return [one for one in with_functions(self._leases()) if one.runs_in is thread]

    def _leases(self) -> Sequence[Lease]:
        if self._made is None or not self._made[0].platform.is_bound:
            return []
        return self._made[0].engine.keepalive.leases()

    def _start_closing(self, within: float) -> None:
        made = self._made
        if made is not None and made[0].platform.is_bound and not made[0].loop.is_closed():
            if self._closing is None:
                self._closing = asyncio.ensure_future(self._close_for_good(*made, within))
            if with_functions(self._leases()):
                return  # The functions may need the client to save their progress.
        self._made, self._is_closed = None, True

    async def _close_for_good(self, context: Context, session: Session, within: float) -> None:
        try:
            await _close(context, session, within)
        finally:
            self._made, self._is_closed = None, True
        if context.guard is not None:
            await context.guard.aclose()

    def caller_can_stop(self) -> bool:
        """Always False, because this client's functions run in tasks and not in threads."""
        return False

    def close_then(self, done: Callable[[], None], _resumes: bool) -> None:
        """Closes the client and calls `done`. Used by signal handlers, which cannot await."""
        context = None if self._made is None else self._made[0]
        if context is None or not context.platform.is_bound or not context.loop.is_running():
            done()
            return

        def start() -> None:
            self._start_closing(FOREVER)
            if self._closing is None:
                done()
            else:
                self._closing.add_done_callback(lambda _task: done())

        context.loop.call_soon_threadsafe(start)

    async def start_jobs(self) -> None:
        """Stores the definitions of the :meth:`job` functions, and starts their workers.

        Use this method in a program that does more than run jobs, such as a web server. If the
        cluster rejects a definition, the call raises and starts nothing. If the cluster is
        unreachable, the call returns after the client's timeout, and the workers keep retrying. A
        function that is registered after this call starts immediately.
        """
        await self.job_workers().declare_and_start_registered(self._registered_workers())

    async def stop_jobs(self, *, drain: Duration | None = None) -> None:
        """Stops the workers of the :meth:`job` functions, in this process only.

        Their runs may continue for `drain` (default: no limit). Raises the error of a worker that
        the cluster has rejected.
        """
        within = drain_of(drain)
        if not self._is_closed:
            await self.job_workers().stop(within)

    async def run_forever(
        self, stop: asyncio.Event | None = None, *, drain: Duration | None = None
    ) -> None:
        """Starts the :meth:`job` functions, and waits until `stop` is set or the client is closed.

        Before returning, stops the jobs like :meth:`stop_jobs`. If the call is cancelled, the runs
        are cancelled and abandoned. Raises the error of a worker that the cluster has rejected.
        """
        within = drain_of(drain)
        workers = self.job_workers()
        if stop is None or not stop.is_set():
            workers.start_registered(self._registered_workers())
        if stop is not None and within == 0:
            workers.skips_drain = stop.is_set
        is_closed = asyncio.Event()
        remove = self.on_state(lambda state: is_closed.set() if state == "closed" else None)
        events = [is_closed, workers.has_failed, *([] if stop is None else [stop])]
        waits = [asyncio.ensure_future(event.wait()) for event in events]
        try:
            await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
            await workers.stop(within)
        except asyncio.CancelledError:
            with contextlib.suppress(Exception):  # A worker's failure has already been logged.
                await workers.stop(0)
            raise
        finally:
            remove()
            for wait in waits:
                wait.cancel()

    async def __aenter__(self) -> Client:
        self._open()
        return self

    async def __aexit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        await self.close()


def _running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


async def _advance(generator: AsyncGenerator[None, None]) -> None:
    async for _ in generator:
        return


async def _close(context: Context, session: Session, within: float) -> None:
    context.is_closing = True
    try:
        leases = context.engine.keepalive.leases()
        for lease in leases:
            context.engine.requests.end_waits(lease.id, closed("session"))
        ending = [context.spawn(close()) for close in list(context.closing)]
        have_stopped = await stop_functions(context, leases, "the client was closed", within)
        if ending and have_stopped:
            await asyncio.wait(ending, timeout=CLOSE_WITHIN)
    finally:
        # If the main task was one of the functions, `asyncio.run` has cancelled this task.
        context.is_closed = True
        sessions = [session, *context.sessions]
        await asyncio.gather(*(one.close() for one in sessions), return_exceptions=True)
        context.engine.close()
        await context.platform.sockets_closed()
