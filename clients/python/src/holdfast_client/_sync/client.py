"""The threaded client."""

from __future__ import annotations

import atexit
import os
import threading
import weakref
from collections.abc import Awaitable, Coroutine, Iterator, Mapping, Sequence
from ssl import SSLContext
from types import TracebackType
from typing import Any, Callable, Literal, TypeVar, Union

from .._aio.client import Client as AioClient
from .._aio.context import log
from .._aio.queue import JSON, Codec
from .._core.failures import closed
from .._durations import Duration
from .._settings import Secret, Settings, Tls, settings_from
from ..errors import LockLost
from .bridge import Bridge
from .kv import Kv
from .lock import Election, Lock
from .queue import NumberSequence, Queue
from .registry import Registry
from .runner import Runner
from .schedule import Schedule
from .session import Session, lock_of

T = TypeVar("T")

_clients: weakref.WeakSet[Client] = weakref.WeakSet()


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
) -> Client:
    """A client of the cluster at `endpoints`, such as ``http://10.0.0.1:2379``.

    It connects at the first call. Threads share it; a forked process gets a connection and locks of
    its own. Default: ``HOLDFAST_ENDPOINTS``, else a node on this machine. Without a token or user,
    those of ``HOLDFAST_AUTH_TOKEN``, ``HOLDFAST_AUTH_TOKEN_FILE``, or ``HOLDFAST_USER`` and
    ``HOLDFAST_PASSWORD``. `ttl`: when this process dies, its locks pass on after so long. `margin`
    (a fifth of it): the time for work to stop when its lock is lost.
    """
    return Client(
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


class Client:
    """Made by :func:`connect`."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._lock = threading.Lock()
        self._made: tuple[Runner, AioClient] | None = None
        self._is_closed = False
        self._on_lost: list[Callable[[LockLost], None]] = []
        #: What works in the background; also in a forked process, once it uses this client.
        self._kept: list[Callable[[AioClient], Coroutine[Any, Any, None]]] = []
        _clients.add(self)

    # For the objects that it makes.

    @property
    def is_open(self) -> bool:
        return not self._is_closed

    @property
    def runner(self) -> Runner:
        return self._open()[0]

    def _open(self) -> tuple[Runner, AioClient]:
        made = self._made
        if made is not None:
            return made
        with self._lock:
            if self._is_closed:
                raise closed("client")
            if self._made is None:
                runner, client = Runner(), AioClient(self._settings)
                client.on_lost(_teller(weakref.ref(self), runner))
                self._made = runner, client
                for work in self._kept:
                    runner.start(work(client))
                dropped: Any = weakref.finalize(self, _dropped, runner, client, os.getpid())
                dropped.atexit = False  # _close_all does it then
            return self._made

    def _lost(self, runner: Runner, error: LockLost) -> None:
        for callback in self._on_lost:
            runner.notify(callback, error)

    def run(self, work: Callable[[AioClient], Awaitable[T]]) -> T:
        runner, client = self._open()
        return runner.run(_called(work, client))

    def run_until(
        self,
        work: Callable[[AioClient], Awaitable[T]],
        stop: Callable[[], bool],
        tell: Callable[[], Any],
    ) -> T:
        runner, client = self._open()
        return runner.run_until(_called(work, client), stop, tell)

    def keep(self, work: Callable[[AioClient], Coroutine[Any, Any, None]]) -> None:
        runner, client = self._open()
        self._kept.append(work)
        runner.start(work(client))

    def after_fork(self) -> None:
        """In the child: whatever is held belongs to the parent."""
        made, self._made = self._made, None
        self._lock = threading.Lock()
        if made is not None:
            runner, client = made
            client.forget()
            runner.forget()

    # For users.

    def on_lost(self, callback: Callable[[LockLost], None]) -> None:
        """Calls back, in another thread, when all locks are lost at once, with their lease."""
        self._on_lost.append(callback)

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
        tz: str | None = None,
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

    def queue(self, name: str, codec: Codec = JSON) -> Queue:
        """The work queue of this name. Values are JSON unless `codec` says otherwise."""
        return Queue(self, lambda hf: hf.queue(name, codec))

    def sequence(self, name: str) -> NumberSequence:
        return NumberSequence(self, lambda hf: hf.sequence(name))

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

    def close(self) -> None:
        """Gives back all that is held. Limited in time. The end of the process does it, too."""
        with self._lock:
            made, self._made = self._made, None
            self._is_closed = True
        if made is not None:
            runner, client = made
            try:
                runner.run(client.close())
            finally:
                runner.stop()

    def __enter__(self) -> Client:
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self.close()


async def _called(work: Callable[[AioClient], Awaitable[T]], client: AioClient) -> T:
    return await work(client)


def _teller(client: weakref.ref[Client], runner: Runner) -> Callable[[LockLost], None]:
    """The loop must not keep a client that nobody uses."""

    def tell(error: LockLost) -> None:
        one = client()
        if one is not None:
            one._lost(runner, error)

    return tell


def _dropped(runner: Runner, client: AioClient, pid: int) -> None:
    """Nobody can use it any more. What it holds stays held, since the program may rely on it."""
    if pid != os.getpid() or runner.loop.is_closed():
        return

    async def end() -> None:
        if client.is_idle:
            await client.close()
            runner.stop()
        else:
            log.warning("a client was dropped that still holds something: keep it, or close it")

    runner.start(end())


@atexit.register
def _close_all() -> None:
    """So that the next program need not wait for the leases of this one."""
    for client in list(_clients):
        if client._made is not None:
            client.close()


def _forked() -> None:
    for client in list(_clients):
        client.after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forked)
