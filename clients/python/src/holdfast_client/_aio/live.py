"""A map of all keys with a prefix that is kept up to date.

The map starts from a listing at one revision. The changes of each later revision are applied in one
step, so readers never see a partial transaction.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, ItemsView, Iterator, Mapping, Sequence, ValuesView
from typing import Any, Callable, Protocol, TypeVar

from .._core.failures import closed
from .._core.platform import FOREVER
from .._durations import Duration
from .._private import HidesInternals
from .._threads import Mutex
from ..errors import HoldfastError
from .context import Context, bound, log
from .reader import Reader
from .records import Change, Entry, changes_of
from .waiting import result_within

T = TypeVar("T")
_AGAIN = 1.0
#: Yield to the event loop after this many revisions, so that a burst cannot delay keep-alives.
_AT_ONCE = 100


class Pages(Protocol):
    def pages(
        self, prefix: str, *, timeout: Duration | None = None
    ) -> AsyncIterator[tuple[Sequence[Entry], int]]: ...


class LiveMap(HidesInternals, Mapping[str, str]):
    """Maps keys, without the prefix, to values.

    During an outage, the map keeps its last contents.
    """

    _internal = "differences on_end open"

    def __init__(self, context: Context, kv: Pages, prefix: str) -> None:
        self.prefix = prefix
        #: The revision that the map reflects.
        self.revision = 0
        #: The error that stopped the updates, if any.
        self.error: HoldfastError | None = None
        self._context = context
        self._kv = kv
        self._entries: dict[str, Entry] = {}
        #: Other threads may read the map.
        self._lock = Mutex()
        self._listeners: list[Callable[[list[str]], None]] = []
        #: The callers that are waiting in `until`. They are also woken when the updates stop.
        self._waiting: list[Callable[[], None]] = []
        self._on_end: list[Callable[[], None]] = []
        self._reader: Reader[tuple[int, list[Change]]] | None = None
        self._following: asyncio.Task[None] | None = None

    async def open(self, timeout: Duration | None) -> None:
        await self._read(timeout)
        self._following = self._context.spawn(self._follow())
        # The event loop may shut down before the map is closed.
        self._following.add_done_callback(lambda _: self._end(closed("map")))

    def __getitem__(self, name: str) -> str:
        return self._entries[name].value

    def __len__(self) -> int:
        return len(self._entries)

    def __iter__(self) -> Iterator[str]:
        return iter(self.snapshot())

    def items(self) -> ItemsView[str, str]:
        """Returns the items of a snapshot.

        The inherited `Mapping.items` would fail if a key were deleted during iteration.
        """
        return {name: entry.value for name, entry in self.snapshot().items()}.items()

    def values(self) -> ValuesView[str]:
        return {name: entry.value for name, entry in self.snapshot().items()}.values()

    def entry(self, name: str) -> Entry | None:
        return self._entries.get(name)

    def snapshot(self) -> dict[str, Entry]:
        """Returns a copy of all entries as of a single revision."""
        with self._lock:
            return dict(self._entries)

    def differences(self, other: LiveMap) -> list[str]:
        """Returns the names whose entries differ between the two maps.

        Call this method only in the event loop. The method does not take the mutex, because a fork
        may have left the mutex locked.
        """
        return _differences(self._entries, other._entries)

    def on_change(self, listener: Callable[[list[str]], None]) -> Callable[[], None]:
        """Calls `listener` with the changed names after each update.

        Returns a function that removes the listener.
        """
        listener = bound(listener)
        self._listeners.append(listener)

        def remove() -> None:
            if listener in self._listeners:
                self._listeners.remove(listener)

        return remove

    def on_end(self, callback: Callable[[], None]) -> None:
        """Calls `callback` when the map stops updating."""
        self._on_end.append(callback)

    async def until(self, condition: Callable[[LiveMap], T], timeout: Duration | None = None) -> T:
        """Evaluates `condition` now and after each update, and returns its first truthy result."""
        found: asyncio.Future[T] = self._context.loop.create_future()

        @bound
        def ask() -> None:
            if found.done():
                return
            try:
                if self.error is not None:
                    raise self.error
                result = condition(self)
                if result:
                    found.set_result(result)
            except Exception as error:
                found.set_exception(error)

        self._waiting.append(ask)
        ask()
        limit = None if timeout is None else self._context.timeout_ms(timeout) / 1000
        try:
            return await result_within(found, limit)
        finally:
            self._waiting.remove(ask)

    def close(self) -> None:
        """Stops the updates. The map keeps its contents and calls no more listeners."""
        self._end(closed("map"))
        self._listeners.clear()

    def _end(self, error: HoldfastError) -> None:
        if self.error is not None:
            return
        self.error = error
        if self._reader is not None:
            self._reader.close()
        if self._following is not None:
            self._following.cancel()
        for told in [*self._waiting, *self._on_end]:
            told()

    async def _follow(self) -> None:
        while self.error is None:
            try:
                await self._take_all()
            except HoldfastError as error:
                if self._context.is_closing or not self._may_go_on(error):
                    if not self._context.is_closing:
                        log.error("the live map of %s has stopped updating: %s", self.prefix, error)
                    self._end(error)
                    return
                await self._read_again()

    async def _take_all(self) -> None:
        def steps(event: Mapping[str, Any]) -> list[tuple[int, list[Change]]]:
            return [(int(event.get("revision") or 0), changes_of(event))]

        params = {"prefix": self.prefix}
        how = {"start": self.revision + 1, "reached": self.revision, "denied_ms": FOREVER}
        self._reader = Reader(self._context, "watch.start", params, steps, **how)
        taken = 0
        async for revision, changes in self._reader:
            self._take(revision, changes)
            taken += 1
            if taken % _AT_ONCE == 0:
                await asyncio.sleep(0)

    def _take(self, revision: int, changes: list[Change]) -> None:
        names = [change.key[len(self.prefix) :] for change in changes]
        with self._lock:
            self.revision = revision
            for name, change in zip(names, changes):
                if change.kind == "put":
                    self._entries[name] = change
                else:
                    self._entries.pop(name, None)
        if names:
            self._tell(names)

    def _may_go_on(self, error: HoldfastError) -> bool:
        return error.retryable or error.code in ("HISTORY_GONE", "UNAVAILABLE")

    async def _read_again(self) -> None:
        """Reloads the map, because the cluster no longer has the changes that the watch missed."""
        while self.error is None:
            try:
                await self._read(None)
                return
            except HoldfastError as error:
                if self._context.is_closing or not self._may_go_on(error):
                    self._end(error)
                await asyncio.sleep(_AGAIN)

    async def _read(self, timeout: Duration | None) -> None:
        entries: dict[str, Entry] = {}
        revision = 0
        async for page, at in self._kv.pages(self.prefix, timeout=timeout):
            revision = at
            entries.update((entry.key[len(self.prefix) :], entry) for entry in page)
        with self._lock:
            before, self._entries = self._entries, entries
            self.revision = revision
        names = _differences(before, entries)
        if names:
            self._tell(names)

    def _tell(self, names: list[str]) -> None:
        for listener in list(self._listeners):
            # A listener may close the map.
            if listener in self._listeners:
                listener(names)
        for ask in list(self._waiting):
            ask()


def _differences(one: dict[str, Entry], other: dict[str, Entry]) -> list[str]:
    return [name for name in {*one, *other} if one.get(name) != other.get(name)]
