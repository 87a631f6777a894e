"""The threaded client."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from datetime import tzinfo
from ssl import SSLContext
from types import TracebackType
from typing import Any, Callable, Literal, Union

from .._aio.client import Client as AioClient
from .._durations import Duration
from .._settings import Secret, Tls, settings_from
from .._signals import close_at_signals
from .._values import JSON, Codec, V
from ..errors import LockLost
from .blocking import require_blocking
from .bridge import Bridge
from .connection import Connection
from .kv import Kv
from .lock import Election, Lock
from .queue import Event, NumberSequence, Queue
from .recipes import Barrier, Counter, DoubleBarrier, Latch
from .registry import Registry
from .runner import LOOK_EVERY
from .schedule import Schedule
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
) -> Client:
    """A client of the cluster at `endpoints`, such as ``http://10.0.0.1:2379``.

    It connects at the first call. Threads share it; a forked process gets a connection and locks of
    its own. Default: ``HOLDFAST_ENDPOINTS``, else a node on this machine. Without a token or user,
    those of ``HOLDFAST_AUTH_TOKEN``, ``HOLDFAST_AUTH_TOKEN_FILE``, or ``HOLDFAST_USER`` and
    ``HOLDFAST_PASSWORD``. `ttl`: when this process dies, its locks pass on after so long. `margin`
    (a fifth of it): the time for work to stop when its lock is lost.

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
        )
    )
    if close_on_signal:
        close_at_signals(client)
    return client


class Client(Connection):
    """Created by :func:`connect`."""

    def on_lost(self, callback: Callable[[LockLost], None]) -> None:
        """Calls back, in another thread, when all locks are lost at once, with their lease."""
        require_blocking("callback", callback)
        self._on_lost.append(callback)

    def on_state(self, callback: Callable[[str], None]) -> Callable[[], None]:
        """Calls back, in another thread, whenever :attr:`state` changes.

        Returns a function that removes the callback.
        """
        require_blocking("callback", callback)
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
        on_lost: Callable[[LockLost], None] | None = None,
        on_waiting: Callable[[Mapping[str, Any]], None] | None = None,
    ) -> Lock:
        """The lock of this name, or of several: all at once or none, with one token.

        ``with`` waits for at most `wait`; without it, as long as it takes. `shared`: together with
        other readers. `actor` names the thread, so that a deadlock is refused.
        """
        how = {"wait": wait, "shared": shared, "actor": actor}
        return lock_of(self, lambda hf: hf, name, on_lost, on_waiting, **how)

    def semaphore(self, name: str, permits: int, *, wait: Duration | None = None) -> Lock:
        """Up to `permits` hold it at once. Its tokens do not fence: guard writes by `held_by`."""
        return Lock(self, lambda hf: hf.semaphore(name, permits, wait=wait), name)

    def election(self, name: str) -> Election:
        """An election and a lock of one name are the same."""
        return Election(self, lambda hf: hf.election(name))

    def schedule(
        self,
        job: str,
        *,
        every: Duration | None = None,
        tz: str | tzinfo | None = None,
        on_abandon: Literal["reclaim", "close"] | None = None,
        late: Duration | None = None,
        retry: bool = False,
    ) -> Schedule:
        """The runs of a job. As a decorator it has the function called at each tick of `every`.

        One of all processes does it, in a thread of its own. Ticks are counted in UTC or in the
        zone `tz`, so a daily one begins at midnight there. `late`: a run that is later than this is
        left out. `retry`: failed runs are tried again. `on_abandon` ``close``: a run whose process
        died is not repeated.
        """
        how: dict[str, Any] = {"on_abandon": on_abandon, "late": late, "retry": retry}
        return Schedule(self, lambda hf: hf.schedule(job, every=every, tz=tz, **how))

    def queue(self, name: str, codec: Codec[V] = JSON) -> Queue[V]:
        """The work queue of this name. Values are JSON unless `codec` says otherwise."""
        return Queue(self, lambda hf: hf.queue(name, codec))

    def sequence(self, name: str) -> NumberSequence:
        return NumberSequence(self, lambda hf: hf.sequence(name))

    def barrier(self, name: str) -> Barrier:
        """A barrier at which clients wait while it is closed."""
        return Barrier(self, lambda hf: hf.barrier(name))

    def double_barrier(self, name: str, count: int) -> DoubleBarrier:
        """A barrier with which `count` clients start and finish each round together."""
        return DoubleBarrier(self, lambda hf: hf.double_barrier(name, count))

    def latch(self, name: str, count: int) -> Latch:
        """A latch that opens when `count` clients have counted down."""
        return Latch(self, lambda hf: hf.latch(name, count))

    def counter(self, name: str) -> Counter:
        """A shared number that clients add to atomically."""
        return Counter(self, lambda hf: hf.counter(name))

    def registry(self, name: str) -> Registry:
        """The instances of the service of this name."""
        return Registry(self, lambda hf: hf.registry(name))

    @property
    def kv(self) -> Kv:
        return Kv(self, lambda hf: hf.kv)

    def session(self, *, ttl: Duration | None = None, margin: Duration | None = None) -> Session:
        """A lease of its own, for locks and keys that should end together."""

        async def make(hf: AioClient) -> Session:
            return Session(self, hf.session(ttl=ttl, margin=margin))

        return self.run(make)

    def call(
        self,
        op: str,
        params: Mapping[str, Any] | None = None,
        timeout: Duration | None = None,
    ) -> dict[str, Any]:
        """Any operation of docs/reference/protocol.md, applied at most once.

        Bytes may stand for text. A node's text that is no UTF-8 has the suffix ``Base64``.
        """
        return self.run(lambda hf: hf.call(op, params, timeout))

    def locks(self, prefix: str = "", owner: str | None = None) -> Iterator[dict[str, Any]]:
        """The locks that are held or waited for, in the order of their names."""
        return Bridge(self, lambda hf: hf).each(lambda hf: hf.locks(prefix, owner))

    @property
    def state(self) -> str:
        """connecting, ready, no-quorum or closed."""
        if self._is_closed:
            return "closed"
        return "connecting" if self._made is None else self._made[1].state

    def ready(self, timeout: Duration | None = None) -> None:
        """Waits until the cluster serves. Raises :class:`Unavailable`."""
        self.run(lambda hf: hf.ready(timeout))

    def run_forever(self, stop: Event | None = None) -> None:
        """Blocks until `stop` is set, the client is closed, or Ctrl-C is pressed.

        Scheduled jobs do not keep the process alive. Call this in a program that only runs jobs.
        """
        self.unattended.clear()
        while self.is_open and not (stop is not None and stop.is_set()):
            time.sleep(LOOK_EVERY)

    def __enter__(self) -> Client:
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self.close()
