"""Work queues."""

from __future__ import annotations

import asyncio
import json
import math
from collections.abc import AsyncIterator, Awaitable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from typing import Any, Callable, Generic, Literal, Union, overload

from .._core.call import ORDINARY, QUEUED, RELEASE, Call
from .._core.lease import Lease
from .._core.platform import FOREVER, Fields
from .._core.wire import FRAME_BYTES, bytes_of
from .._durations import Duration, ms_of
from .._private import HidesInternals
from .._values import JSON, Codec, V, to_json, to_short_json
from ..errors import HoldfastError, invalid
from .attempt import reject_generator
from .audit import audit_fields
from .context import Context, log
from .expect import declare_normal
from .item import Item
from .item_keys import Cancellation, DedupeMode, cancellation_of, checked_key, mode_field
from .kv import OMITTED, HeldBy, Omitted, conditions
from .queue_settings import merged_settings, setting_ms
from .queue_tenants import ANY_TENANT, limit_fields, selected_tenant, tenant_name
from .session import Session
from .worker import Worker

_MAX_IDS = 1000

ListedState = Literal["waiting", "ready", "blocked", "delayed", "claimed", "dead"]

MAX_PAUSE = 10
WORKER_TTL = 30
#: The default of `group`. It is not None, because a missing name must not select the whole queue.
ANY_GROUP: Any = ...


def longest_pause(max_pause: Duration | None, *, until_empty: bool) -> Duration:
    """A worker that ends by itself cannot use up a backlog, and its caller is waiting."""
    if max_pause is not None:
        return max_pause
    return 0 if until_empty else MAX_PAUSE


@dataclass(frozen=True)
class Pushed:
    #: The item's id. For a duplicate, this is the id of the original item.
    id: int
    duplicate: bool


class Queue(HidesInternals, Generic[V]):
    """A stateless handle for a named work queue."""

    _internal = "take worker"

    def __init__(
        self, context: Context, session: Session, name: str, codec: Codec[V] = JSON
    ) -> None:
        if not name:
            raise invalid("name", "a non-empty string")
        self.name = name
        self._context = context
        self._session = session
        self._codec = codec

    async def push(
        self,
        value: V,
        *,
        group: str | None = None,
        delay: Duration | None = None,
        at: datetime | float | None = None,
        dedupe_key: str | None = None,
        dedupe: Duration | None = None,
        dedupe_mode: DedupeMode | None = None,
        max_delay: Duration | None = None,
        labels: Mapping[str, str] | None = None,
        held_by: HeldBy | Omitted = OMITTED,
        timeout: Duration | None = None,
    ) -> Pushed:
        """Adds an item. Items in the same `group` are processed one at a time, in push order.

        A push adds no item while its `dedupe_key` is reserved. The key stays reserved until the
        time `dedupe` has passed (10 minutes by default) and the original item has been claimed.

        With a `dedupe_mode`, the item keeps its key until it is done or deleted, and `dedupe`
        defaults to 0. With "until_finished", the push is a duplicate while the key's item is
        waiting or running. With "latest", the key runs with its newest value: a push changes the
        waiting item, or waits for the running item. Each push then restarts `delay`, until
        `max_delay` after the first push (ten times `delay` by default). With "replace", the push
        deletes the waiting item, and adds a new item at the end of the queue. "latest" and
        "replace" need the permission ``write``.

        With `at`, an aware datetime or seconds since 1970, the item cannot be claimed until the
        leader's wall clock reaches that time. Unlike `delay`, it is not postponed by downtime.

        With `held_by`, the push fails unless that lock or item is still held. Up to 16 `labels`
        are stored with the item.
        """
        _check_dedupe(dedupe_key, dedupe)
        item = self._item(
            value, group, delay, at, dedupe_key, dedupe, dedupe_mode, max_delay, labels
        )
        return _pushed(await self._push(item, held_by, timeout))

    async def push_all(
        self,
        values: Iterable[V],
        *,
        group: Union[str, Callable[[V], str | None], None] = None,
        delay: Union[Duration, Callable[[V], Duration | None], None] = None,
        at: Union[datetime, float, Callable[[V], datetime | float | None], None] = None,
        dedupe_key: Callable[[V], str | None] | None = None,
        dedupe: Union[Duration, Callable[[V], Duration | None], None] = None,
        dedupe_mode: Union[DedupeMode, Callable[[V], DedupeMode | None], None] = None,
        max_delay: Union[Duration, Callable[[V], Duration | None], None] = None,
        labels: Union[Mapping[str, str], Callable[[V], Mapping[str, str] | None], None] = None,
        held_by: HeldBy | Omitted = OMITTED,
        timeout: Duration | None = None,
    ) -> list[Pushed]:
        """Pushes up to 1,000 items atomically. An item option may be a function of the value."""
        if dedupe_key is not None and not callable(dedupe_key):
            raise invalid("dedupe_key", "a function of the value, since each item has its own key")
        _check_dedupe(dedupe_key, dedupe)
        options: list[Any] = [group, delay, at, dedupe_key, dedupe, dedupe_mode, max_delay, labels]
        items = [
            self._item(value, *(one(value) if callable(one) else one for one in options))
            for value in values
        ]
        if not items:
            return []
        # Escapes can make a batch exceed a frame. A batch that fits keeps its released encoding.
        if self._codec.encode is to_json and _exceeds_frame([one["value"] for one in items]):
            for one in items:
                one["value"] = to_short_json(json.loads(one["value"]))
        ok = await self._push({"items": items}, held_by, timeout)
        return [_pushed(one) for one in ok["items"]]

    async def _push(self, what: Fields, held_by: HeldBy | Omitted, timeout: Duration | None) -> Any:
        push = {"name": self.name, **what}
        if held_by is OMITTED:
            return await self._context.request("queue.push", push, timeout)
        txn = {"success": [{"push": push}], **conditions(OMITTED, held_by)}
        ok = await self._context.request_as(held_by, "kv.txn", txn, timeout, dict)
        return ok["results"][0]["push"]

    def _item(
        self,
        value: V,
        group: str | None,
        delay: Duration | None,
        at: datetime | float | None,
        dedupe_key: str | None,
        dedupe: Duration | None,
        dedupe_mode: DedupeMode | None,
        max_delay: Duration | None,
        labels: Mapping[str, str] | None,
    ) -> dict[str, Any]:
        mode = None if dedupe_mode is None else mode_field(dedupe_mode, dedupe_key)
        if group == "":
            self._warn_of_empty("group", "ordered")
        if dedupe_key == "":
            self._warn_of_empty("dedupe_key", "deduplicated")
        return {
            "value": self._codec.encode(value),
            "group": group,
            "labels": labels,
            "delayMs": None if delay is None else int(ms_of("delay", delay)),
            "atMs": None if at is None else _ms_of_time(at),
            "dedupeKey": dedupe_key,
            "dedupeMs": None if dedupe is None else int(ms_of("dedupe", dedupe)),
            "dedupeMode": mode,
            "maxDelayMs": None if max_delay is None else int(ms_of("max_delay", max_delay)),
        }

    def _warn_of_empty(self, option: str, effect: str) -> None:
        self._context.warn_once(
            f"empty {option}",
            f"an item of queue {self.name} has an empty {option}, so it is not {effect}; "
            "pass None if that is intended",
        )

    async def claim(
        self,
        limit: int = 1,
        *,
        wait: Duration | None = None,
        timeout: Duration | None = None,
    ) -> list[Item[V]]:
        """Claims up to `limit` items. Call `ack` or `nack` on each item.

        Items stay claimed for as long as this client's lease is valid. By default the call waits
        indefinitely for an item. With ``wait=0``, the call returns immediately.
        """
        wait_ms = FOREVER if wait is None else ms_of("wait", wait)
        timeout_ms = self._context.timeout_ms(timeout)
        return await self.take(self._session, limit, wait_ms, timeout_ms)

    async def work(
        self,
        handle: Callable[[Item[V]], Awaitable[Any]],
        *,
        concurrency: int = 1,
        stop: asyncio.Event | None = None,
        until_empty: bool = False,
        drain: Duration = 30,
        ttl: Duration = WORKER_TTL,
        max_pause: Duration | None = None,
        on_error: Callable[[Exception, Item[V]], Any] | None = None,
        error_details: bool = False,
    ) -> None:
        """Calls `handle` for each item, up to `concurrency` at a time, until `stop` is set.

        When `handle` returns, the item is acknowledged, unless `handle` has already called `ack` or
        `nack`. If `handle` raises, the item is retried, possibly by another worker. If the item is
        lost, the handler's task is cancelled. After `stop` is set, running handlers may continue
        for up to `drain`, and are then cancelled too. The item of a cancelled handler is given back
        even if the handler returns, so a handler that did finish must call `ack`.

        If `on_error` is given, it receives the failures of handlers and acknowledgements, which are
        otherwise logged. It also receives stuck handlers, and items that cannot be decoded, whose
        `value` is None. Raises :class:`Stuck` if all handlers stay stuck for twice `ttl` beyond
        the queue's ``maxRunMs``.

        While it keeps failing and other workers succeed, the worker pauses for up to
        `max_pause`. The default is 10 seconds, or 0 with `until_empty`, and 0 turns the pauses off.

        With `error_details`, a failed item also stores the causes and the first stack frames of its
        exception.
        """
        reject_generator("handle", handle)
        pause = longest_pause(max_pause, until_empty=until_empty)
        worker = self.worker(handle, concurrency, stop or asyncio.Event(), drain, ttl, pause)
        worker.until_empty = until_empty
        worker.on_error = on_error
        worker.error_details = error_details
        await worker.run()

    def worker(
        self,
        handle: Callable[[Any], Awaitable[Any]],
        concurrency: int,
        stop: asyncio.Event,
        drain: Duration,
        ttl: Duration,
        max_pause: Duration = MAX_PAUSE,
    ) -> Worker:
        if not 1 <= concurrency <= 1000:
            raise invalid("concurrency", "from 1 to 1,000")
        ttl_ms = ms_of("ttl", ttl)

        def new_session() -> Session:
            return Session(self._context, ttl_ms, None, renews=True)

        seconds, pause = ms_of("drain", drain) / 1000, ms_of("max_pause", max_pause)
        return Worker(self._context, self, new_session, handle, concurrency, stop, seconds, pause)

    async def take(
        self,
        session: Session,
        limit: int,
        wait_ms: float,
        timeout_ms: float,
        on_undecodable: Callable[[Exception, Item], None] | None = None,
    ) -> _Items:
        """Claims items. If the lease expires during the wait, the wait continues on a new lease."""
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
            call.undo = partial(self._give_back, lease)
            session.attach(call, lease)
            sent_at = self._context.now()

            def decode(ok: Fields, lease: Lease = lease, sent_at: float = sent_at) -> _Items:
                items = self._items(lease, ok)
                for item in items if "deadline" in ok else ():
                    item._limit(ok["deadline"], sent_at)
                return items

            try:
                items = await self._context.run(call, left + timeout_ms, decode)
            except HoldfastError as error:
                if not session.has_ended(lease, error):
                    raise
                continue
            for failure, item in items.undecodable.values():
                (on_undecodable or _log_undecodable)(failure, item)
            if items or not items.undecodable:
                return items
            # None of the claimed items could be decoded, but the queue may contain more items. Wait
            # until the failures are recorded, because a dead item may unblock its group.
            await asyncio.wait(items.undecodable)
            if on_undecodable is not None:
                return items  # The worker may have to pause before its next claim.

    def _items(self, lease: Lease, ok: Fields) -> _Items:
        items = _Items()
        items.limited_for = ok.get("limitedForMs", 0) / 1000
        items.is_failing = ok.get("isFailing") is True
        for wire in ok.get("items") or []:
            try:
                value = self._codec.decode(bytes_of(wire, "value"))
            except Exception as error:
                # During a deployment, a newer worker may be able to decode the item.
                item: Item = Item(self._context, lease, self.name, wire, None)
                failure = ValueError(f"the value cannot be decoded: {error}")
                failure.__cause__ = error
                items.undecodable[self._context.spawn(_fail(item, str(failure)))] = failure, item
            else:
                items.append(Item(self._context, lease, self.name, wire, value))
        return items

    def _give_back(self, lease: Lease, ok: Fields) -> None:
        for one in ok.get("items") or []:
            params = {"name": self.name, "token": one["token"], "outcome": "return"}
            call = Call("queue.nack", params, lambda _ok, _error: None, RELEASE)
            self._context.engine.keepalive.release(call, lease)

    async def find(
        self, dedupe_key: str, *, timeout: Duration | None = None
    ) -> dict[str, Any] | None:
        """Returns the item that holds `dedupe_key`, as `items` would list it, or None."""
        params = {"name": self.name, "dedupeKey": checked_key(dedupe_key)}
        return (await self._context.request("queue.find", params, timeout)).get("item")

    async def get(self, item_id: int, *, timeout: Duration | None = None) -> dict[str, Any] | None:
        """Returns the item with this id, as `items` would list it, or None if it is gone."""
        params = {"name": self.name, "id": _ids("item_id", [item_id], "an item id")[0]}
        return (await self._context.request("queue.find", params, timeout)).get("item")

    async def cancel(
        self, dedupe_key: str, *, include_running: bool = False, timeout: Duration | None = None
    ) -> Cancellation:
        """Deletes the item that holds `dedupe_key`, and frees the key.

        A claimed item is spared, but with the mode "latest" it is not retried. With
        `include_running`, it is deleted, and its worker loses it.
        """
        params = {
            "name": self.name,
            "dedupeKey": checked_key(dedupe_key),
            "includeRunning": include_running or None,
        }
        return await self._context.request("queue.cancel", params, timeout, cancellation_of)

    async def inspect(self, timeout: Duration | None = None) -> dict[str, Any]:
        """Returns the queue's settings and the number of items in each state."""
        return await self._context.request("queue.inspect", {"name": self.name}, timeout)

    async def groups(
        self, *, group: str = ANY_GROUP, limit: int = 100, timeout: Duration | None = None
    ) -> dict[str, Any]:
        """Returns the worst ``groups`` with their backlog, age and last error, and the ``total``.

        Groups that a dead item blocks come first, followed by the oldest backlogs.
        """
        params = {"name": self.name, "group": _group(group, None), "limit": limit}
        return await self._context.request("queue.groups", params, timeout)

    async def items(
        self,
        state: ListedState | None = None,
        *,
        group: str = ANY_GROUP,
        tenant: str = ANY_TENANT,
        newest_first: bool = False,
    ) -> AsyncIterator[dict[str, Any]]:
        """Yields the items without claiming them, by default in all states and oldest first.

        "waiting" selects the ready and the blocked items, and a running item is "claimed".
        `newest_first` starts with the last push or, for "dead", with the item that died last.
        `group` and `tenant` limit the listing to one group or tenant. None is rejected.
        """
        only = {"state": state, **_part(group, tenant, None)}
        async for page in self._pages({**only, "newestFirst": newest_first}, None):
            for one in page:
                yield one

    async def _pages(
        self, only: Mapping[str, Any], timeout: Duration | None
    ) -> AsyncIterator[list[dict[str, Any]]]:
        place: dict[str, Any] = {}
        while True:
            params = {"name": self.name, **only, **place}
            ok = await self._context.request("queue.items", params, timeout)
            yield ok["items"]
            if "cursor" in ok:
                place = {"cursor": ok["cursor"]}
            elif ok.get("more") and ok["items"]:
                place = {"afterId": ok["items"][-1]["id"]}
            else:
                return

    @overload
    async def configure(
        self,
        timeout: Duration | None = None,
        *,
        max_attempts: int | None = None,
        retry: Duration | None = None,
        retry_max: Duration | None = None,
        max_claimed: int | None = None,
        max_run: Duration | None = None,
        max_items: int | None = None,
        rate_limit: int | None = None,
        rate_window: Duration | None = None,
        block_on_dead: bool | None = None,
        keep_dead: Duration | None = None,
        priority_label: str | None = None,
        paused: bool | None = None,
        reason: str | None = None,
        **settings: Any,
    ) -> dict[str, Any]: ...
    # Type checkers would otherwise reject a dictionary with the protocol's names.
    @overload
    async def configure(
        self, timeout: Duration | None = None, **settings: Any
    ) -> dict[str, Any]: ...
    async def configure(
        self,
        timeout: Duration | None = None,
        *,
        max_attempts: int | None = None,
        retry: Duration | None = None,
        retry_max: Duration | None = None,
        max_claimed: int | None = None,
        max_run: Duration | None = None,
        max_items: int | None = None,
        rate_limit: int | None = None,
        rate_window: Duration | None = None,
        block_on_dead: bool | None = None,
        keep_dead: Duration | None = None,
        priority_label: str | None = None,
        paused: bool | None = None,
        reason: str | None = None,
        **settings: Any,
    ) -> dict[str, Any]:
        """Changes the given settings, and returns all settings. None leaves a setting unchanged.

        An item is dead after `max_attempts` failures. The delay between attempts starts at `retry`
        and doubles up to `retry_max`. A claim expires after `max_run`. For `max_claimed`, `max_run`
        and `rate_limit`, 0 means no limit. A pause records its `reason`.

        Dead items are deleted after `keep_dead`, which is at least ten minutes, or 0 to keep them.
        `priority_label` names the label that contains an item's priority: "high", "normal" or
        "low". An empty name turns priorities off.

        The result uses the protocol's names, which also work as arguments (``retryMs=500``).
        """
        typed = {
            "maxAttempts": max_attempts,
            "retryMs": setting_ms("retry", retry),
            "retryMaxMs": setting_ms("retry_max", retry_max),
            "maxRunMs": setting_ms("max_run", max_run),
            "blockOnDead": block_on_dead,
            "keepDeadMs": setting_ms("keep_dead", keep_dead),
            "priorityLabel": priority_label,
            "paused": paused,
            **limit_fields(max_claimed, max_items, rate_limit, rate_window),
        }
        said = audit_fields(self._context, reason)
        params = {"name": self.name, **said, **merged_settings(typed, settings)}
        ok = await self._context.request("queue.configure", params, timeout)
        return dict(ok["settings"])

    async def configure_tenants(
        self,
        *,
        label: str | None = None,
        max_claimed: int | None = None,
        max_items: int | None = None,
        rate_limit: int | None = None,
        rate_window: Duration | None = None,
        return_delays_tenant: bool | None = None,
        off: bool = False,
        timeout: Duration | None = None,
    ) -> dict[str, Any] | None:
        """Makes the values of `label` the queue's tenants, or changes their default limits.

        Tenants take turns. Each tenant can have `max_claimed` claimed items, `max_items` items, and
        `rate_limit` claims in any `rate_window`. A limit of 0 means no limit, and None leaves a
        setting unchanged. With `return_delays_tenant`, an item that is returned with a delay makes
        its whole tenant wait. Returns the new settings.

        `off` deletes the tenants' limits and pauses, and keeps their items. The result is None.
        """
        params = {
            "name": self.name,
            "label": label,
            **limit_fields(max_claimed, max_items, rate_limit, rate_window),
            "returnDelaysTenant": return_delays_tenant,
            "off": off or None,
        }
        ok = await self._context.request("queue.configuretenants", params, timeout)
        return ok.get("tenantSettings")

    async def limit_tenant(
        self,
        tenant: str,
        *,
        max_claimed: int | None = None,
        max_items: int | None = None,
        rate_limit: int | None = None,
        rate_window: Duration | None = None,
        paused: bool | None = None,
        clear: bool = False,
        reason: str | None = None,
        timeout: Duration | None = None,
    ) -> dict[str, Any]:
        """Gives one tenant limits of its own, or pauses or resumes it.

        A limit of 0 means no limit, and None leaves a setting unchanged. `clear` returns the tenant
        to the default limits first, but does not resume it. A pause records `reason` and this
        client's owner. Returns the tenant's ``limits``, its ``exception``, and ``paused``.
        """
        params = {
            "name": self.name,
            "tenant": tenant_name(tenant),
            **limit_fields(max_claimed, max_items, rate_limit, rate_window),
            "paused": paused,
            "clear": clear or None,
            "by": self._context.settings.shown()["owner"] if paused else None,
            **audit_fields(self._context, reason),
        }
        return await self._context.request("queue.limittenant", params, timeout)

    async def tenants(
        self,
        *,
        tenant: str = ANY_TENANT,
        after: str | None = None,
        limit: int = 100,
        timeout: Duration | None = None,
    ) -> dict[str, Any]:
        """Returns the ``tenants`` with their backlog and limits, the longest wait first.

        With `after`, the list is in order of name and starts after that name. Pass "" for the first
        page, and continue while ``more`` is true. ``shared`` counts the items without a tenant.
        """
        only = {"tenant": selected_tenant(tenant, None), "after": after, "limit": limit}
        return await self._context.request("queue.tenants", {"name": self.name, **only}, timeout)

    async def expect(
        self,
        *,
        hold: Duration | None = None,
        wait: Duration | None = None,
        timeout: Duration | None = None,
    ) -> None:
        """Tells ``holdfast why`` what is normal for this queue. Nothing is enforced.

        `hold` is the longest normal time to process one item, and `wait` is the longest normal wait
        of a ready or blocked item. A call without either argument removes the declaration.
        """
        await declare_normal(self._context, "queue", self.name, timeout, hold=hold, wait=wait)

    async def requeue(
        self,
        ids: Sequence[int] | None = None,
        timeout: Duration | None = None,
        *,
        group: str = ANY_GROUP,
        tenant: str = ANY_TENANT,
    ) -> int:
        """Requeues the given items, or by default all dead items. Returns the count.

        `group` and `tenant` limit the dead items to one group or tenant. None is rejected.
        """
        part = _part(group, tenant, ids)
        only = {"state": "dead", **part}
        if ids is not None:
            chosen = _ids("ids", ids, "a list of item ids")
            return await self._change("queue.requeue", "requeued", {"ids": chosen}, timeout)
        try:
            return await self._change_listed("queue.requeue", "requeued", only, {}, timeout)
        except HoldfastError as error:
            # Listing needs the permission `read`, but requeueing all items needs only `write`.
            if part or error.code != "PERMISSION_DENIED":
                raise
        return await self._change("queue.requeue", "requeued", {}, timeout)

    async def purge(
        self,
        which: Union[Sequence[int], Literal["dead", "waiting", "all"]],
        timeout: Duration | None = None,
        *,
        group: str = ANY_GROUP,
        tenant: str = ANY_TENANT,
        reason: str | None = None,
        include_delayed: bool = False,
    ) -> int:
        """Deletes the given items, or a selection. Returns the count.

        "waiting" selects the ready and the blocked items, and with `include_delayed` also the items
        that wait for a delay, a time or a retry. "all" also interrupts the running items.

        `group` and `tenant` limit a selection to one group or tenant. None is rejected.
        `reason` is recorded in the audit log.
        """
        params: dict[str, Any] = {}
        if isinstance(which, str) and which in ("dead", "waiting"):
            params["state"] = which
        elif which != "all":
            params["ids"] = _ids("which", which, 'a list of item ids, "dead", "waiting" or "all"')
        params.update(audit_fields(self._context, reason))
        part = _part(group, tenant, params.get("ids"))
        if params.get("state") == "waiting":
            params.update(part, includeDelayed=include_delayed or None)
            return await self._change("queue.purge", "purged", params, timeout)
        if include_delayed:
            raise invalid("include_delayed", 'omitted unless "waiting" is purged')
        if not part:
            return await self._change("queue.purge", "purged", params, timeout)
        if which == "all":
            return await self._purge_in_order(part, params, timeout)
        only = {"state": "dead", **part}
        return await self._change_listed("queue.purge", "purged", only, params, timeout)

    async def _purge_in_order(
        self, only: Mapping[str, Any], how: Mapping[str, Any], timeout: Duration | None
    ) -> int:
        """Deletes the items of groups from back to front.

        Deleting a group's first item lets a worker claim the next item, which must be gone by then.
        """
        purge = partial(self._change_ids, "queue.purge", "purged", how, timeout)
        others: list[int] = []
        blocked: list[int] = []
        purged = 0
        async for page in self._pages(only, timeout):
            purged += await purge([one["id"] for one in page if "group" not in one])
            for one in page:
                if "group" in one:
                    (blocked if one["state"] == "blocked" else others).append(one["id"])
        ids = others + blocked
        for end in range(len(ids), 0, -_MAX_IDS):
            purged += await purge(ids[max(end - _MAX_IDS, 0) : end])
        return purged

    async def drop_keys(self, timeout: Duration | None = None, *, reason: str | None = None) -> int:
        """Deletes the dedupe keys and keeps the items. Returns the number of deleted keys.

        A repeated push is then accepted again. `reason` is recorded in the audit log.
        """
        said = audit_fields(self._context, reason)
        return await self._change("queue.dropkeys", "dropped", said, timeout)

    async def _change_listed(
        self,
        op: str,
        counted: str,
        only: Mapping[str, Any],
        how: Mapping[str, Any],
        timeout: Duration | None,
    ) -> int:
        """Changes items by id, so that an item that dies again meanwhile is not changed twice."""
        changed = 0
        async for page in self._pages(only, timeout):
            ids = [one["id"] for one in page]
            changed += await self._change_ids(op, counted, how, timeout, ids)
        return changed

    async def _change_ids(
        self,
        op: str,
        counted: str,
        how: Mapping[str, Any],
        timeout: Duration | None,
        ids: list[int],
    ) -> int:
        try:
            return await self._change(op, counted, {**how, "ids": ids}, timeout)
        except HoldfastError as error:
            # All of the items have finished or changed their state since they were listed.
            if error.code == "NO_SUCH_ITEM":
                return 0
            raise

    async def _change(
        self, op: str, counted: str, how: Mapping[str, Any], timeout: Duration | None
    ) -> int:
        """Repeats the request as needed, because one request changes at most 1,000 items."""
        if how.get("ids") == []:
            return 0
        changed = 0
        while True:
            ok = await self._context.request(op, {"name": self.name, **how}, timeout)
            changed += int(ok[counted])
            if "skipped" in ok:
                log.warning(
                    "queue %s: the requeue skipped %d of the dead items, "
                    "because other items have taken their dedupe keys; "
                    "purge those that are listed as superseded, and retry the others later",
                    self.name,
                    ok["skipped"],
                )
            if "beforeId" in ok:
                how = {**how, "beforeId": ok["beforeId"]}
            elif not ok.get("more") or not ok[counted]:
                return changed


def _check_dedupe(dedupe_key: object, dedupe: object) -> None:
    if dedupe is not None and dedupe_key is None:
        raise invalid("dedupe_key", "given together with dedupe")


def _exceeds_frame(texts: Sequence[str]) -> bool:
    """The frame is JSON too, and escapes the quotes and backslashes of each text."""
    return sum(len(one) + one.count("\\") + one.count('"') for one in texts) > FRAME_BYTES


def _ms_of_time(at: object) -> int:
    """Rounds up, so that an item is never early. A naive datetime could be local time or UTC."""
    if isinstance(at, datetime):
        if at.utcoffset() is None:
            raise invalid("at", "a datetime with a time zone, such as datetime.now(timezone.utc)")
        at = at.timestamp()
    if isinstance(at, bool) or not isinstance(at, (int, float)) or not math.isfinite(at):
        raise invalid("at", f"a datetime with a time zone, or seconds since 1970, not {at!r:.60}")
    return math.ceil(round(at * 1000, 3))


def _part(group: object, tenant: object, ids: object) -> dict[str, str]:
    """Returns the filter for a listing, which is empty only if both arguments were omitted."""
    names = {"group": _group(group, ids), "tenant": selected_tenant(tenant, ids)}
    return {field: name for field, name in names.items() if name is not None}


def _group(group: object, ids: object) -> str | None:
    if group is ANY_GROUP:
        return None
    if not isinstance(group, str) or not group:
        raise invalid("group", f"a non-empty string, not {group!r:.60}")
    if ids is not None:
        raise invalid("group", "omitted if item ids are given")
    return group


def _ids(parameter: str, ids: object, expected: str) -> list[int]:
    """Validates the ids strictly, because a request without ids applies to every item."""
    if isinstance(ids, Iterable) and not isinstance(ids, (str, bytes, bytearray)):
        found = list(ids)
        if all(isinstance(one, int) and not isinstance(one, bool) for one in found):
            return found
    raise invalid(parameter, f"{expected}, not {ids!r:.60}")


class _Items(list[Item]):
    def __init__(self) -> None:
        super().__init__()
        #: The items that could not be decoded, by the task that records their failure.
        self.undecodable: dict[asyncio.Task[None], tuple[Exception, Item]] = {}
        #: If only the queue's rate limit prevented a claim, the seconds until it allows one.
        self.limited_for: float = 0
        self.is_failing = False

    def give_back_unused(self) -> None:
        for item in self:
            item.abandon()


def _log_undecodable(error: Exception, item: Item) -> None:
    log.warning("%r: attempt %d has failed: %s", item, item.attempt, error)


async def _fail(item: Item, why: str) -> None:
    try:
        await item.nack(why)
    except HoldfastError:
        pass


def _pushed(ok: Fields) -> Pushed:
    return Pushed(int(ok["id"]), ok.get("duplicate") is True)
