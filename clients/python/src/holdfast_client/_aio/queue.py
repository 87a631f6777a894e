"""Work queues."""

from __future__ import annotations

import asyncio
import json
import math
from collections.abc import AsyncIterator, Awaitable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Callable, Literal, Union

from .._core.call import ORDINARY, QUEUED, RELEASE, Call
from .._core.lease import Lease
from .._core.platform import FOREVER, Fields
from .._core.wire import bytes_of, clipped
from .._durations import Duration, ms_of
from ..errors import HoldfastError, invalid
from .context import Context
from .item import Item
from .session import Session
from .worker import Worker

WORKER_TTL = 30


@dataclass(frozen=True)
class Pushed:
    #: Of a duplicate, that of the first item.
    id: int
    duplicate: bool


@dataclass(frozen=True)
class Codec:
    """How values become text or bytes. If `decode` fails, the item is dead."""

    encode: Callable[[Any], Union[str, bytes]] = json.dumps
    decode: Callable[[bytes], Any] = json.loads


JSON = Codec()
#: Values are bytes (or text, when they are pushed).
RAW = Codec(encode=lambda value: value, decode=lambda value: value)


class Queue:
    """A work queue by its name. It has no state."""

    def __init__(self, context: Context, session: Session, name: str, codec: Codec = JSON) -> None:
        if not name:
            raise invalid("name", "text, and not empty")
        self.name = name
        self._context = context
        self._session = session
        self._codec = codec

    async def push(
        self,
        value: Any,
        *,
        group: str | None = None,
        delay: Duration | None = None,
        dedupe_key: str | None = None,
        dedupe: Duration | None = None,
        timeout: Duration | None = None,
    ) -> Pushed:
        """Items of one `group` are worked on one after another, in the order of their pushes.

        While `dedupe_key` is taken (for `dedupe`, 10 minutes, and until the item is claimed), a
        push under the same key adds nothing.
        """
        item = self._item(value, group, delay, dedupe_key, dedupe)
        return await self._context.request(
            "queue.push", {"name": self.name, **item}, timeout, _pushed
        )

    async def push_all(
        self,
        values: Iterable[Any],
        *,
        group: Union[str, Callable[[Any], str | None], None] = None,
        delay: Duration | None = None,
        timeout: Duration | None = None,
    ) -> list[Pushed]:
        """All or none; at most 1,000. `group` may be a function of the value."""
        items = []
        for value in values:
            its_group = group(value) if callable(group) else group
            items.append(self._item(value, its_group, delay, None, None))
        if not items:
            return []
        params = {"name": self.name, "items": items}
        ok = await self._context.request("queue.push", params, timeout)
        return [_pushed(one) for one in ok["items"]]

    def _item(
        self,
        value: Any,
        group: str | None,
        delay: Duration | None,
        dedupe_key: str | None,
        dedupe: Duration | None,
    ) -> dict[str, Any]:
        return {
            "value": self._codec.encode(value),
            "group": group,
            "delayMs": None if delay is None else int(ms_of("delay", delay)),
            "dedupeKey": dedupe_key,
            "dedupeMs": None if dedupe is None else int(ms_of("dedupe", dedupe)),
        }

    async def claim(
        self,
        limit: int = 1,
        *,
        wait: Duration | None = None,
        timeout: Duration | None = None,
    ) -> list[Item]:
        """Claims items. Acknowledge each, or give it back.

        They stay claimed while this client lives.

        `wait` 0 does not wait; without it, it waits for as long as it takes.
        """
        wait_ms = FOREVER if wait is None else ms_of("wait", wait)
        return await self.take(self._session, limit, wait_ms, self._context.timeout_ms(timeout))

    async def work(
        self,
        handle: Callable[[Item], Awaitable[Any]],
        *,
        concurrency: int = 1,
        stop: asyncio.Event | None = None,
        until_empty: bool = False,
        drain: Duration = 30,
        ttl: Duration = WORKER_TTL,
    ) -> None:
        """Has `handle` work on items, `concurrency` at once, until `stop` is set.

        When it returns, the item is acknowledged, unless it has done that itself. After an
        exception the item is tried again, by any worker. When the item is lost, the task of
        `handle` is cancelled. After `stop`, what runs has the time `drain` to finish.
        """
        worker = self.worker(handle, concurrency, stop or asyncio.Event(), drain, ttl)
        worker.until_empty = until_empty
        await worker.run()

    def worker(
        self,
        handle: Callable[[Any], Awaitable[Any]],
        concurrency: int,
        stop: asyncio.Event,
        drain: Duration,
        ttl: Duration,
    ) -> Worker:
        if not 1 <= concurrency <= 1000:
            raise invalid("concurrency", "from 1 to 1,000")
        ttl_ms = ms_of("ttl", ttl)

        def new_session() -> Session:
            return Session(self._context, ttl_ms, None, renews=True)

        return Worker(self, new_session, handle, concurrency, stop, ms_of("drain", drain) / 1000)

    async def take(
        self, session: Session, limit: int, wait_ms: float, timeout_ms: float
    ) -> list[Item]:
        """A wait that ends with its lease continues on the next one of the session."""
        end = self._context.now() + wait_ms
        while True:
            lease = await session.obtain(timeout_ms)
            left = wait_ms if wait_ms in (0, FOREVER) else max(end - self._context.now(), 1)
            params = {
                "name": self.name,
                "lease": lease.id,
                "limit": limit,
                "waitMs": -1 if left == FOREVER else math.ceil(left),
            }
            policy = ORDINARY if left == 0 else QUEUED
            call = Call("queue.claim", params, lambda _ok, _error: None, policy)
            if 0 < left < FOREVER:
                call.wait_end = self._context.now() + left
            call.undo = self._give_back
            session.attach(call, lease)

            def decode(ok: Fields, lease: Lease = lease) -> _Items:
                return _Items(self._items(lease, ok))

            try:
                return await self._context.run(call, left + timeout_ms, decode)
            except HoldfastError as error:
                if not session.has_ended(lease, error):
                    raise

    def _items(self, lease: Lease, ok: Fields) -> list[Item]:
        items = []
        for wire in ok.get("items") or []:
            try:
                value = self._codec.decode(bytes_of(wire, "value"))
            except Exception as error:
                # No other attempt could read it either.
                item = Item(self._context, lease, self.name, wire, None)
                why = f"the value cannot be read: {error}"
                self._context.spawn(_bury(item, why))
            else:
                items.append(Item(self._context, lease, self.name, wire, value))
        return items

    def _give_back(self, ok: Fields) -> None:
        for one in ok.get("items") or []:
            params = {"name": self.name, "token": one["token"], "outcome": "return"}
            call = Call("queue.nack", params, lambda _ok, _error: None, RELEASE)
            call.pointless_at = self._context.now() + 60_000
            self._context.engine.requests.run(call, 60_000)

    async def inspect(self, timeout: Duration | None = None) -> dict[str, Any]:
        """Its settings, and how many items are in which state."""
        return await self._context.request("queue.inspect", {"name": self.name}, timeout)

    async def items(self, state: Literal["dead"] | None = None) -> AsyncIterator[dict[str, Any]]:
        """The items, the oldest first, without claiming them."""
        after = 0
        while True:
            params = {"name": self.name, "state": state, "afterId": after}
            ok = await self._context.request("queue.items", params)
            for one in ok["items"]:
                yield one
            if not ok.get("more") or not ok["items"]:
                return
            after = ok["items"][-1]["id"]

    async def configure(self, timeout: Duration | None = None, **settings: Any) -> dict[str, Any]:
        """Changes settings by their names in docs/reference/protocol.md (``maxAttempts=5``)."""
        params = {"name": self.name, **settings}
        ok = await self._context.request("queue.configure", params, timeout)
        return dict(ok["settings"])

    async def requeue(
        self, ids: Sequence[int] | None = None, timeout: Duration | None = None
    ) -> int:
        """Has all dead items tried again, or these. Returns their number."""
        return await self._change("queue.requeue", "requeued", {"ids": ids}, timeout)

    async def purge(
        self,
        which: Union[Sequence[int], Literal["dead", "all"]],
        timeout: Duration | None = None,
        *,
        why: str | None = None,
    ) -> int:
        """Deletes these items, all dead ones, or all. Returns their number.

        `why` is for the audit log.
        """
        if isinstance(which, str):
            params: dict[str, Any] = {"state": "dead"} if which == "dead" else {}
        else:
            params = {"ids": which}
        if why is not None:
            params.update(by=self._context.settings.shown()["owner"], why=clipped(why))
        return await self._change("queue.purge", "purged", params, timeout)

    async def _change(
        self, op: str, counted: str, how: Mapping[str, Any], timeout: Duration | None
    ) -> int:
        """One call changes at most a thousand items."""
        changed = 0
        while True:
            ok = await self._context.request(op, {"name": self.name, **how}, timeout)
            changed += int(ok[counted])
            if not ok.get("more") or not ok[counted]:
                return changed


class _Items(list[Item]):
    def give_back_unused(self) -> None:
        for item in self:
            item.abandon()


async def _bury(item: Item, why: str) -> None:
    try:
        await item.nack(why, outcome="dead")
    except HoldfastError:
        pass


def _pushed(ok: Fields) -> Pushed:
    return Pushed(int(ok["id"]), ok.get("duplicate") is True)
