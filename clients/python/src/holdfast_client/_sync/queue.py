"""Work queues and sequences."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any, Callable, Literal, Protocol, TypeVar, Union, overload

from .._aio.client import Client as AioClient
from .._aio.item import Item as AioItem
from .._aio.item_keys import Cancellation, DedupeMode
from .._aio.kv import OMITTED, Guard, HeldBy, Omitted
from .._aio.queue import ANY_GROUP, WORKER_TTL, ListedState, Pushed, longest_pause
from .._aio.queue import Queue as AioQueue
from .._aio.queue_tenants import ANY_TENANT
from .._aio.sequence import Sequence as AioSequence
from .._durations import Duration
from .._threads import starter
from .._values import V
from ..errors import Stuck, Unavailable
from .blocking import NotBlocking, call_blocking, require_blocking
from .bridge import Bridge
from .connection import Connection
from .held import FailedItem, Item
from .pool import Exited, Pool

T = TypeVar("T")


class Event(Protocol):
    """An event from `threading` or `multiprocessing`."""

    def is_set(self) -> bool: ...


class Queue(Bridge[AioQueue[V]]):
    """A stateless handle for a named work queue."""

    def __init__(
        self, client: Connection, make: Callable[[AioClient], AioQueue[V]], name: str = ""
    ) -> None:
        super().__init__(client, make)
        self._name = name

    def _push(self, push: Callable[[AioQueue[V]], Awaitable[T]], items: list[V] | None = None) -> T:
        params = {"name": self._name, "items": items}
        return self._client.pushing("queue.push", params, lambda: self._run(push))

    def push(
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
        return self._push(
            lambda queue: queue.push(
                value,
                group=group,
                delay=delay,
                at=at,
                dedupe_key=dedupe_key,
                dedupe=dedupe,
                dedupe_mode=dedupe_mode,
                max_delay=max_delay,
                labels=labels,
                held_by=held_by,
                timeout=timeout,
            )
        )

    def push_all(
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
        items = list(values)
        return self._push(
            lambda queue: queue.push_all(
                items,
                group=group,
                delay=delay,
                at=at,
                dedupe_key=dedupe_key,
                dedupe=dedupe,
                dedupe_mode=dedupe_mode,
                max_delay=max_delay,
                labels=labels,
                held_by=held_by,
                timeout=timeout,
            ),
            items,
        )

    def claim(
        self, limit: int = 1, *, wait: Duration | None = None, timeout: Duration | None = None
    ) -> list[Item[V]]:
        """Claims up to `limit` items. Call `ack` or `nack` on each item.

        Items stay claimed for as long as this client's lease is valid. By default the call waits
        indefinitely for an item. With ``wait=0``, the call returns immediately.
        """
        claimed = self._run(lambda queue: queue.claim(limit, wait=wait, timeout=timeout))
        return [Item(self._client, item) for item in claimed]

    def work(
        self,
        handle: Callable[[Item[V]], Any],
        *,
        concurrency: int = 1,
        stop: Event | None = None,
        until_empty: bool = False,
        drain: Duration = 30,
        ttl: Duration = WORKER_TTL,
        max_pause: Duration | None = None,
        on_error: Callable[[Exception, Item[V]], Any] | None = None,
        error_details: bool = False,
    ) -> None:
        """Calls `handle` for each item in `concurrency` threads.

        The worker runs until `stop` is set or Ctrl-C is pressed. When `handle` returns, the item is
        acknowledged, unless `handle` has already called `ack` or `nack`. If `handle` raises, the
        item is retried, possibly by another worker. A thread cannot be cancelled, so long-running
        handlers should check ``item.lost``. After `stop` is set, running handlers may continue for
        up to `drain`. Once ``item.lost`` is true, the item of a handler that checks it is given
        back even if `handle` returns, so such a handler must call `ack` if it did finish. Raises
        :class:`Stuck` if all handlers stay stuck for twice `ttl` beyond the queue's ``maxRunMs``.

        While it keeps failing and other workers succeed, the worker pauses for up to
        `max_pause`. The default is 10 seconds, or 0 with `until_empty`, and 0 turns the pauses off.

        With `error_details`, a failed item also stores the causes and the first stack frames of its
        exception.

        If `on_error` is given, it receives the failures of handlers and acknowledgements, which are
        otherwise logged. Calling ``sys.exit()`` in `handle` fails the attempt and stops the worker,
        and this method then raises the `SystemExit`. `on_error` also receives stuck handlers, and
        items that cannot be decoded, whose `value` is None.
        """
        require_blocking("handle", handle)
        require_blocking("on_error", on_error)
        client, runner = self._client, self._client.runner
        pool = Pool(starter(), "holdfast-worker", size=concurrency, keeps_threads=True)
        stopping: list[asyncio.Event] = []
        fatal: list[BaseException] = []

        def tell() -> None:
            stopping[0].set()  # The loop creates the event before this function can be called.

        async def in_thread(item: AioItem[V]) -> None:
            try:
                await pool.call(
                    runner.loop,
                    call_blocking,
                    "handle",
                    handle,
                    Item(client, item),
                    around=item.around,
                )
            except NotBlocking as error:
                fatal.append(error)
                tell()
                await item.give_back()
            except Exited as exited:
                # Other exceptions, such as gevent.Timeout, only fail the current attempt.
                if isinstance(exited.error, (SystemExit, KeyboardInterrupt)):
                    fatal.append(exited.error)
                    tell()
                raise

        def report(error: Exception, item: AioItem[V]) -> None:
            if on_error is not None and (client.is_open or isinstance(error, Stuck)):
                runner.notify(on_error, error, FailedItem(client, item))

        async def work(hf: AioClient) -> None:
            event = asyncio.Event()
            if stop is not None and stop.is_set():
                event.set()
            stopping.append(event)
            pause = longest_pause(max_pause, until_empty=until_empty)
            worker = self._make(hf).worker(in_thread, concurrency, event, drain, ttl, pause)
            worker.until_empty = until_empty
            worker.error_details = error_details
            worker.cancels = False
            if stop is not None:
                worker.is_told_to_stop = stop.is_set
            worker.on_error = None if on_error is None else report
            # If no thread can be started, fail now, before a claim uses up one of an item's
            # attempts.
            pool.grow()
            await worker.run()

        try:
            client.run_until(work, lambda: stop is not None and stop.is_set(), tell)
        except Unavailable:
            if client.is_open:
                raise
        finally:
            pool.close()
        if fatal:
            raise fatal[0]

    def find(self, dedupe_key: str, *, timeout: Duration | None = None) -> dict[str, Any] | None:
        """Returns the item that holds `dedupe_key`, as `items` would list it, or None."""
        return self._run(lambda queue: queue.find(dedupe_key, timeout=timeout))

    def get(self, item_id: int, *, timeout: Duration | None = None) -> dict[str, Any] | None:
        """Returns the item with this id, as `items` would list it, or None if it is gone."""
        return self._run(lambda queue: queue.get(item_id, timeout=timeout))

    def cancel(
        self, dedupe_key: str, *, include_running: bool = False, timeout: Duration | None = None
    ) -> Cancellation:
        """Deletes the item that holds `dedupe_key`, and frees the key.

        A claimed item is spared, but with the mode "latest" it is not retried. With
        `include_running`, it is deleted, and its worker loses it.
        """
        return self._run(
            lambda queue: queue.cancel(dedupe_key, include_running=include_running, timeout=timeout)
        )

    def inspect(self, timeout: Duration | None = None) -> dict[str, Any]:
        """Returns the queue's settings and the number of items in each state."""
        return self._run(lambda queue: queue.inspect(timeout))

    def groups(
        self, *, group: str = ANY_GROUP, limit: int = 100, timeout: Duration | None = None
    ) -> dict[str, Any]:
        """Returns the worst ``groups`` with their backlog, age and last error, and the ``total``.

        Groups that a dead item blocks come first, followed by the oldest backlogs.
        """
        return self._run(lambda queue: queue.groups(group=group, limit=limit, timeout=timeout))

    def items(
        self,
        state: ListedState | None = None,
        *,
        group: str = ANY_GROUP,
        tenant: str = ANY_TENANT,
        newest_first: bool = False,
    ) -> Iterator[dict[str, Any]]:
        """Yields the items without claiming them, by default in all states and oldest first.

        "waiting" selects the ready and the blocked items, and a running item is "claimed".
        `newest_first` starts with the last push or, for "dead", with the item that died last.
        `group` and `tenant` limit the listing to one group or tenant. None is rejected.
        """
        return self.each(
            lambda queue: queue.items(state, group=group, tenant=tenant, newest_first=newest_first)
        )

    @overload
    def configure(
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
    def configure(self, timeout: Duration | None = None, **settings: Any) -> dict[str, Any]: ...
    def configure(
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
        return self._run(
            lambda queue: queue.configure(
                timeout,
                max_attempts=max_attempts,
                retry=retry,
                retry_max=retry_max,
                max_claimed=max_claimed,
                max_run=max_run,
                max_items=max_items,
                rate_limit=rate_limit,
                rate_window=rate_window,
                block_on_dead=block_on_dead,
                keep_dead=keep_dead,
                priority_label=priority_label,
                paused=paused,
                reason=reason,
                **settings,
            )
        )

    def configure_tenants(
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
        return self._run(
            lambda queue: queue.configure_tenants(
                label=label,
                max_claimed=max_claimed,
                max_items=max_items,
                rate_limit=rate_limit,
                rate_window=rate_window,
                return_delays_tenant=return_delays_tenant,
                off=off,
                timeout=timeout,
            )
        )

    def limit_tenant(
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
        return self._run(
            lambda queue: queue.limit_tenant(
                tenant,
                max_claimed=max_claimed,
                max_items=max_items,
                rate_limit=rate_limit,
                rate_window=rate_window,
                paused=paused,
                clear=clear,
                reason=reason,
                timeout=timeout,
            )
        )

    def tenants(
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
        return self._run(
            lambda queue: queue.tenants(tenant=tenant, after=after, limit=limit, timeout=timeout)
        )

    def expect(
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
        self._run(lambda queue: queue.expect(hold=hold, wait=wait, timeout=timeout))

    def requeue(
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
        return self._run(lambda queue: queue.requeue(ids, timeout, group=group, tenant=tenant))

    def purge(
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
        return self._run(
            lambda queue: queue.purge(
                which,
                timeout,
                group=group,
                tenant=tenant,
                reason=reason,
                include_delayed=include_delayed,
            )
        )

    def drop_keys(self, timeout: Duration | None = None, *, reason: str | None = None) -> int:
        """Deletes the dedupe keys and keeps the items. Returns the number of deleted keys.

        A repeated push is then accepted again. `reason` is recorded in the audit log.
        """
        return self._run(lambda queue: queue.drop_keys(timeout, reason=reason))


class NumberSequence(Bridge[AioSequence]):
    """A sequence of numbers that starts at 1 and never issues a number twice."""

    def next(
        self,
        count: int = 1,
        *,
        item: Guard | Omitted = OMITTED,
        key: str | Omitted = OMITTED,
        keep: Duration | None = None,
        timeout: Duration | None = None,
    ) -> int:
        """Allocates `count` consecutive numbers and returns the first.

        With `item`, the numbers are tied to that queue item, so every attempt gets the same
        numbers.

        Calls with the same `key`, such as the id of an order, also get the same numbers. The key is
        remembered for the time `keep` after the last call, which defaults to 30 days.

        None is rejected for `item` and `key`, because every retry would then get new numbers.
        """
        return self._run(
            lambda sequence: sequence.next(count, item=item, key=key, keep=keep, timeout=timeout)
        )

    def get(self, timeout: Duration | None = None) -> int:
        """Returns the next number without allocating it."""
        return self._run(lambda sequence: sequence.get(timeout))

    def set(self, number: int, timeout: Duration | None = None) -> None:
        """Sets the next number. A sequence cannot be moved backwards."""
        self._run(lambda sequence: sequence.set(number, timeout))

    def drop(self, number: int, timeout: Duration | None = None) -> None:
        """Deletes the sequence if its next number is `number`."""
        self._run(lambda sequence: sequence.drop(number, timeout))

    def drop_keys(self, timeout: Duration | None = None, *, reason: str | None = None) -> int:
        """Deletes the remembered keys and keeps the next number. Returns the count.

        A repeated key then receives a new number. `reason` is recorded in the audit log.
        """
        return self._run(lambda sequence: sequence.drop_keys(timeout, reason=reason))
