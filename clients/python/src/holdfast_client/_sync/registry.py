"""Services and their instances, for threads."""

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
        """Registers an instance while this process lives: its address, say, as JSON.

        A fixed `id` is taken over from another process that has it.
        """
        inner = self._run(lambda one: one.register(value, id=id, ttl=ttl, timeout=timeout))
        return Registration(self._client, inner)

    def members(self, timeout: Duration | None = None) -> Members:
        """The live instances, kept up to date."""
        return Members(self._client, self._make, timeout)


class Registration:
    """It belongs to the process that made it, and not to a forked one."""

    def __init__(self, client: Connection, inner: AioRegistration) -> None:
        self._client = client
        self._inner = inner
        self._pid = os.getpid()
        self.id = inner.id

    @property
    def is_replaced(self) -> bool:
        """Another process has registered under the same id."""
        return self._inner.is_replaced

    def update(self, value: Any, timeout: Duration | None = None) -> None:
        """Changes what others see."""
        if self._pid != os.getpid():
            raise RuntimeError("this registration belongs to the parent process")
        self._client.run(lambda _hf: self._inner.update(value, timeout))

    def end(self) -> None:
        """Others see at once that it is gone."""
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
