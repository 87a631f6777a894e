"""The threaded client."""

from __future__ import annotations

import time
from collections.abc import Awaitable, Iterator, Mapping, Sequence
from datetime import tzinfo
from ssl import SSLContext
from types import TracebackType
from typing import Any, Callable, Literal, Union

from .._aio.client import Client as AioClient
from .._aio.context import bound
from .._aio.schedule import drain_of
from .._durations import Duration
from .._hook import Interceptor
from .._job_settings import JobSettings
from .._settings import Secret, Tls, settings_from
from .._signals import close_at_signals
from .._values import JSON, Codec, V
from ..errors import LockLost, Unavailable
from .blocking import require_blocking
from .bridge import Bridge
from .connection import Connection
from .kv import Kv
from .lock import Election, Lock
from .partitions import Partitions
from .queue import Event, NumberSequence, Queue
from .recipes import Barrier, Counter, DoubleBarrier, Latch
from .registry import Registry
from .runner import LOOK_EVERY
from .schedule import Job, Schedule, registered_workers
from .session import Session, lock_of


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
    finish_on_close: bool = False,
    discover: Union[bool, str, Sequence[str], None] = None,
    preferred_endpoints: Union[str, Sequence[str], None] = None,
    intercept: Interceptor | None = None,
) -> Client:
    """Creates a client for the cluster at `endpoints`, such as ``http://10.0.0.1:2379``.

    The client connects on the first call. Threads can share the client, and a forked process gets
    its own connection and locks. `endpoints` defaults to ``HOLDFAST_ENDPOINTS``, or else to a node
    on this machine. If neither `token` nor `user` is given, credentials are read from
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

    With `finish_on_close`, the item or run of a handler is recorded as done if the handler returns
    while the client closes, and has never checked `lost`. Set it unless a handler returns early for
    another reason, such as the program's own shutdown flag. By default, such work is repeated.

    If a lock's block raises an exception, `lost` becomes true for its other threads before the lock
    is released. With ``abort_on_failure=False``, `lost` stays false.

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
            finish_on_close=finish_on_close,
            abort_on_failure=abort_on_failure,
            intercept=intercept,
        )
    )
    if close_on_signal:
        close_at_signals(client)
    return client


class Client(Connection):
    """Created by :func:`connect`."""

    def on_lost(self, callback: Callable[[LockLost], None]) -> None:
        """Calls `callback` in another thread when the client loses its lease and all its locks."""
        require_blocking("callback", callback)
        self._on_lost.append(bound(callback))

    def on_state(self, callback: Callable[[str], None]) -> Callable[[], None]:
        """Calls `callback` in another thread whenever :attr:`state` changes.

        Returns a function that removes the callback.
        """
        require_blocking("callback", callback)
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

        A list of names is acquired atomically, with one fencing token. ``with`` waits for at most
        `wait`, or indefinitely by default. `shared` requests a read lock. `actor` identifies the
        thread, so that the cluster can reject a request that would deadlock.
        """
        how = {"wait": wait, "shared": shared, "actor": actor, "labels": labels}
        return lock_of(self, lambda hf: hf, name, on_lost, on_waiting, **how)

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
        return Lock(self, lambda hf: hf.semaphore(name, permits, wait=wait, labels=labels), name)

    def election(self, name: str) -> Election:
        """Returns the named election, which is the same resource as the lock of that name."""
        return Election(self, lambda hf: hf.election(name))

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
        in UTC. Only one process performs each run, in a separate thread.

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
        return Job(self, JobSettings(name, **how))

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
        return Schedule(self, lambda hf: hf.schedule(job, **how))

    def jobs(self, prefix: str = "", *, runs: int | None = None) -> Iterator[dict[str, Any]]:
        """Yields the jobs that have a definition or have had runs, with `runs` recent runs each."""
        return Bridge(self, lambda hf: hf).each(lambda hf: hf.jobs(prefix, runs=runs))

    def queue(self, name: str, codec: Codec[V] = JSON) -> Queue[V]:
        """Returns the named work queue. Values are encoded with `codec`, JSON by default."""
        return Queue(self, lambda hf: hf.queue(name, codec), name)

    def sequence(self, name: str) -> NumberSequence:
        return NumberSequence(self, lambda hf: hf.sequence(name))

    def partitions(self, name: str, *, count: int, settle: Duration | None = None) -> Partitions:
        """Returns the named set of `count` partitions. All workers must pass the same count.

        `settle` is how long the set's workers must stay the same before the cluster takes
        partitions from a live worker. A new set starts with 5 seconds.
        """
        return Partitions(self, name, count, settle)

    def barrier(self, name: str) -> Barrier:
        """Returns a barrier, which blocks clients while it is closed."""
        return Barrier(self, lambda hf: hf.barrier(name))

    def double_barrier(self, name: str, count: int) -> DoubleBarrier:
        """Returns a barrier that lets `count` clients start and finish each round together."""
        return DoubleBarrier(self, lambda hf: hf.double_barrier(name, count))

    def latch(self, name: str, count: int) -> Latch:
        """Returns a latch that opens when `count` clients have counted down."""
        return Latch(self, lambda hf: hf.latch(name, count))

    def counter(self, name: str) -> Counter:
        """Returns a shared counter that clients update atomically."""
        return Counter(self, lambda hf: hf.counter(name))

    def registry(self, name: str) -> Registry:
        """Returns the registry of the instances of the named service."""
        return Registry(self, lambda hf: hf.registry(name))

    @property
    def kv(self) -> Kv:
        return Kv(self, lambda hf: hf.kv)

    def session(self, *, ttl: Duration | None = None, margin: Duration | None = None) -> Session:
        """Creates a session with its own lease, for locks and keys that should expire together."""

        async def make(hf: AioClient) -> Session:
            return Session(self, hf.session(ttl=ttl, margin=margin))

        return self.run(make)

    def call(
        self,
        op: str,
        params: Mapping[str, Any] | None = None,
        timeout: Duration | None = None,
    ) -> dict[str, Any]:
        """Calls any operation in docs/reference/protocol.md.

        The operation is applied at most once. Text parameters also accept bytes. In the response, a
        field that is not valid UTF-8 is base64-encoded and its name has the suffix ``Base64``.
        """
        return self.pushing(op, params, lambda: self.run(lambda hf: hf.call(op, params, timeout)))

    def locks(self, prefix: str = "", owner: str | None = None) -> Iterator[dict[str, Any]]:
        """Yields the locks that have holders or waiters, sorted by name."""
        return Bridge(self, lambda hf: hf).each(lambda hf: hf.locks(prefix, owner))

    @property
    def namespace(self) -> str | None:
        """The namespace that the endpoints select, such as ``staging/billing``, or None."""
        return self._settings.current_namespace

    def clear_namespace(self, force: bool = False) -> dict[str, int]:
        """Deletes everything in the client's namespace, and returns the counts by kind.

        Raises :class:`NamespaceInUse` if locks are held or work is running, unless `force` is set.
        The deletion is not atomic. After :class:`OutcomeUnknown`, call this method again to finish.
        """
        return self.run(lambda hf: hf.clear_namespace(force))

    @property
    def state(self) -> str:
        """The connection state: ``connecting``, ``ready``, ``no-quorum`` or ``closed``."""
        if self._is_closed:
            return "closed"
        self.notice_fork()
        return "connecting" if self._made is None else self._made[1].state

    def ready(self, timeout: Duration | None = None) -> None:
        """Waits until the cluster can serve requests.

        Raises :class:`Unavailable` on timeout, and ``NOT_AUTHENTICATED`` if the cluster rejects the
        client's token or password.
        """
        self.run(lambda hf: hf.ready(timeout))

    def start_jobs(self) -> None:
        """Stores the definitions of the :meth:`job` functions, and starts their workers.

        Use this method in a program that does more than run jobs, such as a web server. The workers
        do not keep the process alive. If the cluster rejects a definition, the call raises and
        starts nothing. If the cluster is unreachable, the call returns after the client's timeout,
        and the workers keep retrying. A function that is registered after this call starts
        immediately.
        """

        async def start(hf: AioClient) -> None:
            workers = self.workers = hf.job_workers()
            await workers.declare_and_start_registered(registered_workers(self, hf))

        self.run(start)

    def stop_jobs(self, *, drain: Duration | None = None) -> None:
        """Stops the workers of the :meth:`job` functions, in this process only.

        Their runs may continue for `drain` (default: no limit). Raises the error of a worker that
        the cluster has rejected.
        """
        within = drain_of(drain)
        self.unattended.clear()
        self._stop_workers(within)

    def run_forever(self, stop: Event | None = None, *, drain: Duration | None = None) -> None:
        """Starts the :meth:`job` functions, and blocks while they work.

        The call returns when `stop` is set, the client is closed, or Ctrl-C is pressed. Before
        returning, it stops the jobs like :meth:`stop_jobs`. Raises the error of a worker that the
        cluster has rejected.
        """

        async def start(hf: AioClient) -> None:
            workers = self.workers = hf.job_workers()
            workers.start_registered(registered_workers(self, hf))
            if stop is not None and within == 0:
                workers.skips_drain = stop.is_set

        within = drain_of(drain)
        self.unattended.clear()
        try:
            if stop is None or not stop.is_set():
                self._unless_closed(start)
            while self.is_open and not (stop is not None and stop.is_set()):
                if self.workers is not None and self.workers.failure is not None:
                    break
                time.sleep(LOOK_EVERY)
        finally:
            self._stop_workers(within)

    def _stop_workers(self, drain: float) -> None:
        self.notice_fork()
        workers = self.workers
        if workers is not None:
            self._unless_closed(lambda _hf: workers.stop(drain))

    def _unless_closed(self, work: Callable[[AioClient], Awaitable[None]]) -> None:
        try:
            self.run(work, cancellable=False)
        except Unavailable:
            if self.is_open:
                raise

    def __enter__(self) -> Client:
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self.close()
