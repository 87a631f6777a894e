"""Live maps and member lists for the threaded client."""

from __future__ import annotations

import asyncio
import math
import os
from collections.abc import Awaitable, ItemsView, Iterator, Mapping, Sequence, ValuesView
from typing import Any, Callable, Generic, TypeVar

from .._aio.client import Client as AioClient
from .._aio.context import bound, log
from .._aio.live import LiveMap as AioLiveMap
from .._aio.platform import clock
from .._aio.records import Entry
from .._aio.registry import Member
from .._aio.registry import Members as AioMembers
from .._aio.registry import Registry as AioRegistry
from .._durations import Duration, ms_of
from .._threads import Wakeup
from ..errors import HoldfastError
from .blocking import require_blocking
from .connection import Connection

T = TypeVar("T")
A = TypeVar("A", AioLiveMap, AioMembers)


class Following(Generic[A]):
    """Gives threads access to a view of the cluster that the event loop keeps up to date."""

    def __init__(
        self,
        client: Connection,
        begin: Callable[[AioClient, Duration | None], Awaitable[A]],
        timeout: Duration | None,
    ) -> None:
        self._client = client
        self._begin: Callable[[AioClient, Duration | None], Awaitable[A]] = begin
        self._listeners: list[Callable[..., None]] = []
        self._waiting: set[Wakeup] = set()
        self._is_closed = False
        self._pid = os.getpid()
        self._reopening: tuple[int, asyncio.Future[A]] | None = None
        self._inner: A = client.run(lambda hf: begin(hf, timeout))

    @property
    def _view(self) -> A:
        if self._pid != os.getpid() and not self._is_closed:
            self._client.run(self._reopen)
        return self._inner

    async def _reopen(self, hf: AioClient) -> None:
        """Reopens the view in a forked process, which must use its own connection."""
        pid = os.getpid()
        if self._reopening is None or self._reopening[0] != pid:
            self._reopening = pid, asyncio.ensure_future(self._begin(hf, None))
        try:
            inner = await asyncio.shield(self._reopening[1])
        except HoldfastError:
            self._reopening = None
            raise
        if self._pid != pid:
            before, self._inner, self._pid = self._inner, inner, pid
            self._waiting = set()
            self._catch_up(before, inner)

    async def _resume(self, hf: AioClient) -> None:
        """Reopens the view right after a fork, so that listeners are called even without a read."""
        while self._client.is_open and not self._is_closed:
            try:
                await self._reopen(hf)
                return
            except HoldfastError as error:
                log.warning("cannot follow changes in the forked process: %s", error)
                if not error.retryable:
                    return
                await asyncio.sleep(1)

    def _catch_up(self, before: A, after: A) -> None:
        """Reports the changes that happened between the fork and the reopening of the view."""
        raise NotImplementedError

    def _tell(self, *what: Any) -> None:
        """Notifies listeners and waiters. Must be called in the event loop."""
        for listener in list(self._listeners) if self._client.is_open else ():
            self._client.runner.notify(self._call, listener, *what)
        self._wake()

    def _wake(self) -> None:
        for wakeup in list(self._waiting):
            wakeup.set()

    def _call(self, listener: Callable[..., None], *what: Any) -> None:
        if listener in self._listeners:
            listener(*what)

    def _listen(self, listener: Callable[..., None]) -> Callable[[], None]:
        require_blocking("listener", listener)
        listener = bound(listener)
        self._listeners.append(listener)
        self._client.followers.add(self._resume)
        if self._pid != os.getpid():
            self._client.run(self._reopen)

        def remove() -> None:
            if listener in self._listeners:
                self._listeners.remove(listener)
            if not self._listeners:
                self._client.followers.discard(self._resume)

        return remove

    def _until(
        self, ask: Callable[[], T], timeout: Duration | None, live: Callable[[], AioLiveMap]
    ) -> T:
        limit = math.inf if timeout is None else ms_of("timeout", timeout) / 1000
        end = clock() + limit
        while True:
            view = live()
            # Register for changes before evaluating the condition, so that no change is missed.
            changed = Wakeup()
            self._waiting.add(changed)
            try:
                if view.error is not None:
                    raise view.error
                result = ask()
                if result:
                    return result
                if not changed.wait(None if end == math.inf else end - clock()):
                    raise TimeoutError("the condition was not met in time")
            finally:
                self._waiting.discard(changed)

    def close(self) -> None:
        """Stops the updates. The view keeps its contents and calls no more listeners."""
        self._is_closed = True
        self._listeners.clear()
        self._client.followers.discard(self._resume)
        if self._pid == os.getpid() and self._client.is_open:
            self._client.runner.soon(self._inner.close)


class LiveMap(Following[AioLiveMap], Mapping[str, str]):
    """Maps keys, without the prefix, to values.

    During an outage, the map keeps its last contents.
    """

    def __init__(self, client: Connection, prefix: str, timeout: Duration | None) -> None:
        self.prefix = prefix
        super().__init__(client, self._open, timeout)

    async def _open(self, hf: AioClient, timeout: Duration | None) -> AioLiveMap:
        live = await hf.kv.live(self.prefix, timeout)
        live.on_change(self._tell)
        live.on_end(self._wake)
        return live

    def _catch_up(self, before: AioLiveMap, after: AioLiveMap) -> None:
        names = after.differences(before)
        if names:
            self._tell(names)

    def __getitem__(self, name: str) -> str:
        return self._view[name]

    def __len__(self) -> int:
        return len(self._view)

    def __iter__(self) -> Iterator[str]:
        return iter(self._view)

    def items(self) -> ItemsView[str, str]:
        return self._view.items()

    def values(self) -> ValuesView[str]:
        return self._view.values()

    @property
    def revision(self) -> int:
        """The revision that the map reflects."""
        return self._view.revision

    def entry(self, name: str) -> Entry | None:
        return self._view.entry(name)

    def snapshot(self) -> dict[str, Entry]:
        """Returns a copy of all entries as of a single revision."""
        return self._view.snapshot()

    def on_change(self, listener: Callable[[list[str]], None]) -> Callable[[], None]:
        """Calls `listener` in another thread with the changed names after each update.

        Returns a function that removes the listener.
        """
        return self._listen(listener)

    def until(self, condition: Callable[[LiveMap], T], timeout: Duration | None = None) -> T:
        """Evaluates `condition` now and after each update, and returns its first truthy result."""
        return self._until(lambda: condition(self), timeout, lambda: self._view)


class Members(Following[AioMembers]):
    """The live instances of a service. :attr:`list` returns a new list after each change."""

    def __init__(
        self, client: Connection, make: Callable[[AioClient], AioRegistry], timeout: Duration | None
    ) -> None:
        self._make = make
        super().__init__(client, self._open, timeout)

    async def _open(self, hf: AioClient, timeout: Duration | None) -> AioMembers:
        members = await self._make(hf).members(timeout)
        members.live.on_change(lambda _names: self._tell_list(members))
        members.live.on_end(self._wake)
        return members

    def _catch_up(self, before: AioMembers, after: AioMembers) -> None:
        if after.live.differences(before.live):
            self._tell_list(after)

    def _tell_list(self, members: AioMembers) -> None:
        """Notifies the listeners. The list is sorted only if there are listeners."""
        self._tell(*([members.list] if self._listeners else []))

    @property
    def list(self) -> Sequence[Member]:
        """The instances, oldest registration first. All clients see the same order."""
        return self._view.list

    def on_change(self, listener: Callable[[Sequence[Member]], None]) -> Callable[[], None]:
        """Calls `listener` in another thread with the new list after each change.

        Returns a function that removes the listener.
        """
        return self._listen(listener)

    def until(
        self, condition: Callable[[Sequence[Member]], T], timeout: Duration | None = None
    ) -> T:
        """Evaluates `condition` now and after each change, and returns its first truthy result."""
        return self._until(lambda: condition(self.list), timeout, lambda: self._view.live)
