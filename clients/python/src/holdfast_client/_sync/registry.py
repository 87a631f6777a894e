"""The service registry of the threaded client."""

from __future__ import annotations

import os
from types import TracebackType
from typing import Any

from .._aio.registry import Registration as AioRegistration
from .._aio.registry import Registry as AioRegistry
from .._durations import Duration
from .bridge import Bridge
from .connection import Connection
from .live import Members


class Registry(Bridge[AioRegistry]):
    def register(
        self,
        value: Any,
        *,
        id: str | None = None,
        ttl: Duration | None = None,
        timeout: Duration | None = None,
    ) -> Registration:
        """Registers an instance for as long as this process runs.

        `value`, such as the instance's address, is stored as JSON. If another process is registered
        under the same `id`, that process's registration is replaced until this process leaves.
        """
        inner = self._run(lambda one: one.register(value, id=id, ttl=ttl, timeout=timeout))
        return Registration(self._client, inner)

    def members(self, timeout: Duration | None = None) -> Members:
        """Returns an automatically updated view of the live instances."""
        return Members(self._client, self._make, timeout)


class Registration:
    """A registration belongs to the process that created it. A forked child cannot use it."""

    def __init__(self, client: Connection, inner: AioRegistration) -> None:
        self._client = client
        self._inner = inner
        self._pid = os.getpid()
        self.id = inner.id

    @property
    def is_replaced(self) -> bool:
        """True while another process is registered under the same id."""
        return self._inner.is_replaced

    def update(self, value: Any, timeout: Duration | None = None) -> None:
        """Changes the value that this instance publishes."""
        if self._pid != os.getpid():
            raise RuntimeError("this registration belongs to the parent process")
        self._client.run(lambda _hf: self._inner.update(value, timeout))

    def end(self) -> None:
        """Removes the registration immediately."""
        if self._pid == os.getpid() and self._client.is_open:
            self._client.run(lambda _hf: self._inner.end(), cancellable=False)

    def __enter__(self) -> Registration:
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self.end()
