"""Sessions with their own lease, for the threaded client."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from types import TracebackType
from typing import Any, Callable, Union

from .._aio.client import Client as AioClient
from .._aio.lock import names_of
from .._aio.own_session import SessionOf
from .._durations import Duration
from .._private import HidesInternals
from .._threads import current
from ..errors import LockLost
from .blocking import require_blocking
from .connection import Connection
from .lock import Election, Lock


def lock_of(
    client: Connection,
    session: Callable[[AioClient], Any],
    name: Union[str, Sequence[str]],
    on_lost: Callable[[LockLost], None] | None,
    on_waiting: Callable[[Mapping[str, Any]], None] | None,
    **how: Any,
) -> Lock:
    def other_thread(callback: Callable[..., None] | None) -> Callable[..., None] | None:
        if callback is None:
            return None
        require_blocking("callback", callback)
        return lambda what: client.runner.notify(callback, what)

    if on_lost is not None:
        require_blocking("callback", on_lost)
    how = {**how, "on_waiting": other_thread(on_waiting)}
    names = names_of(name)
    return Lock(
        client, lambda hf: session(hf).lock(names, **how), ", ".join(names), names[0], on_lost
    )


class Session(HidesInternals):
    """A session belongs to the process that created it. A forked child cannot use it."""

    _internal = "inner own"

    def __init__(self, client: Connection, inner: SessionOf) -> None:
        self._client = client
        self.inner = inner
        self._pid = os.getpid()

    def own(self, _hf: AioClient | None = None) -> SessionOf:
        if self._pid != os.getpid():
            raise RuntimeError("this session belongs to the parent process")
        return self.inner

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
        """See :meth:`Client.lock`."""
        how = {"wait": wait, "shared": shared, "actor": actor, "labels": labels}
        return lock_of(self._client, self.own, name, on_lost, on_waiting, **how)

    def semaphore(
        self,
        name: str,
        permits: int,
        *,
        wait: Duration | None = None,
        labels: Mapping[str, str] | None = None,
    ) -> Lock:
        """See :meth:`Client.semaphore`."""
        return Lock(
            self._client,
            lambda hf: self.own(hf).semaphore(name, permits, wait=wait, labels=labels),
            name,
        )

    def election(self, name: str) -> Election:
        return Election(self._client, lambda hf: self.own(hf).election(name))

    @property
    def lost(self) -> bool:
        """True if the session is closed or lost. Its locks and keys are then lost too."""
        return self._pid != os.getpid() or self.inner.lost

    def close(self) -> None:
        """Revokes the lease, which releases the session's locks and deletes its keys."""
        if self._pid == os.getpid() and self._client.is_open:
            caller = current()
            self._client.run(lambda _hf: self.inner.close_from(caller), cancellable=False)

    def __enter__(self) -> Session:
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self.close()
