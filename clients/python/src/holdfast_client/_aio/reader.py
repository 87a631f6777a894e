"""A stream of events as an async iterator."""

from __future__ import annotations

import asyncio
from collections import deque
from types import TracebackType
from typing import Any, Callable, Generic, TypeVar

from .._core.platform import Fields
from .._core.streams import Stream
from ..errors import HoldfastError
from .context import Context

T = TypeVar("T")


class Reader(Generic[T]):
    """An async iterator over a stream of events.

    The stream starts when the reader is created. To stop early, call `close` or use `async with`.
    """

    def __init__(
        self,
        context: Context,
        op: str,
        params: Fields,
        items: Callable[[Fields], list[T]],
        **how: Any,
    ) -> None:
        self._context = context
        self._items = items
        self._events: deque[Fields] = deque()
        self._ready: deque[T] = deque()
        self._error: HoldfastError | None = None
        self._reading: asyncio.Future[None] | None = None
        self._started: asyncio.Future[int] = context.loop.create_future()
        self._stream = Stream(context.engine.streams, op, params, **how)
        self._stream.on_item = self._on_item
        self._stream.on_end = self._on_end
        self._stream.on_start = self._on_start
        context.engine.streams.add(self._stream)

    async def started(self) -> int:
        """Waits for a node to confirm the stream. Returns the revision after which events begin."""
        return await asyncio.shield(self._started)

    def __aiter__(self) -> Reader[T]:
        return self

    async def __anext__(self) -> T:
        while not self._ready:
            if self._events:
                event = self._events.popleft()
                self._stream.read(event)
                self._ready.extend(self._items(event))
            elif self._error is not None:
                error, self._error = self._error, None
                raise error
            elif self._stream.is_over:
                raise StopAsyncIteration
            else:
                self._reading = self._context.loop.create_future()
                await self._reading
        return self._ready.popleft()

    def close(self) -> None:
        """Stops the stream and discards unread events."""
        self._stream.close()
        self._events.clear()
        self._ready.clear()
        self._wake()

    async def __aenter__(self) -> Reader[T]:
        return self

    async def __aexit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self.close()

    def _on_start(self, revision: int) -> None:
        if not self._started.done():
            self._started.set_result(revision)

    def _on_item(self, event: Fields) -> None:
        self._events.append(event)
        self._wake()

    def _on_end(self, error: HoldfastError) -> None:
        self._context.note_interrupted()
        self._error = error
        if not self._started.done():
            self._started.set_exception(error)
            self._started.exception()
        self._wake()

    def _wake(self) -> None:
        if self._reading is not None and not self._reading.done():
            self._reading.set_result(None)
