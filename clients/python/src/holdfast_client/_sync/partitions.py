"""Sets of partitions, whose worker runs a thread for each partition that it owns."""

from __future__ import annotations

import asyncio
from typing import Any, Callable

from .._aio.client import Client as AioClient
from .._aio.held_partition import Partition as AioPartition
from .._aio.partitions import GRACE, checked_count, partition_of
from .._aio.partitions import Partitions as AioPartitions
from .._durations import Duration, ms_of
from .._threads import Wakeup, starter
from ..errors import Stuck, Unavailable
from .blocking import NotBlocking, call_blocking, require_blocking
from .bridge import Bridge
from .connection import Connection
from .held import Held
from .pool import Exited, Pool
from .queue import Event


class Partition(Held):
    """An owned partition, which is the held lock ``<set>/<index>``. The worker releases it.

    A thread cannot be cancelled, so the function must watch `lost`, or call `wait`, `check` or
    `on_lost`. These also report a hand-over, during which `is_held` stays true.
    """

    _inner: AioPartition

    def __init__(self, client: Connection, inner: AioPartition) -> None:
        super().__init__(client, inner)
        #: From 0 to ``count - 1``.
        self.index = inner.index
        self.count = inner.count
        self._sleepers: set[Wakeup] = set()
        inner.on_lost(self._wake)  # The worker creates this object in the event loop's thread.
        inner._wake = self._wake

    def _wake(self, _error: object = None) -> None:
        for sleeper in self._sleepers.copy():
            sleeper.set()

    def wait(self, timeout: Duration | None = None) -> bool:
        """Sleeps until the function must stop, but for at most `timeout`. Returns `lost`."""
        sleeper = Wakeup()
        self._sleepers.add(sleeper)
        try:
            if not self.lost:
                sleeper.wait(None if timeout is None else ms_of("timeout", timeout) / 1000)
        finally:
            self._sleepers.discard(sleeper)
        return self.lost

    def check(self) -> None:
        """Raises :class:`LockLost` if the function must stop."""
        if self.is_own and self.lost:
            raise self._inner.stop_error
        super().check()


class Partitions(Bridge[AioPartitions]):
    """A set of partitions, which the cluster divides evenly among the set's workers."""

    def __init__(self, client: Connection, name: str, count: int, settle: Duration | None) -> None:
        super().__init__(client, lambda hf: hf.partitions(name, count=count, settle=settle))
        self.name = name
        self.count = checked_count(count)

    def work(
        self,
        handle: Callable[[Partition], Any],
        *,
        stop: Event | None = None,
        grace: Duration = GRACE,
        ttl: Duration | None = None,
        on_error: Callable[[Exception, Partition], Any] | None = None,
    ) -> None:
        """Joins the set, and calls `handle` in a thread for each partition that this worker owns.

        `handle` should run until ``partition.lost`` is true. If `handle` returns or raises earlier,
        the worker keeps the partition and calls `handle` again after a pause of 1 to 30 seconds. In
        a hand-over, the partition stays held until `handle` has returned or the client is closed.
        After `grace`, `handle` is reported as stuck.
        `ttl` is how long a crashed worker keeps its partitions, by default the client's TTL.

        The worker continues through outages of any length. It hands over its partitions when
        `stop` is set, Ctrl-C is pressed or `handle` calls ``sys.exit()``. `on_error` receives the
        errors of `handle`, which are otherwise logged. Raises permanent errors such as
        ``COUNT_MISMATCH``, and :class:`Stuck` if `handle` does not stop.
        """
        require_blocking("handle", handle)
        require_blocking("on_error", on_error)
        client, runner, start = self._client, self._client.runner, starter()
        stopping: list[asyncio.Event] = []
        fatal: list[BaseException] = []

        def tell() -> None:
            stopping[0].set()  # The loop creates the event before this function can be called.

        async def in_thread(held: AioPartition) -> None:
            # A shared pool that is out of threads would queue the call forever instead of failing.
            pool, partition = Pool(start, f"holdfast-{held.name}"), Partition(client, held)
            try:
                await pool.call(runner.loop, call_blocking, "handle", handle, partition)
            except (NotBlocking, Exited) as error:
                cause = error.error if isinstance(error, Exited) else error
                if not isinstance(cause, (NotBlocking, SystemExit, KeyboardInterrupt)):
                    raise
                fatal.append(cause)
                tell()

        def report(error: Exception, held: AioPartition) -> None:
            if on_error is not None and (client.is_open or isinstance(error, Stuck)):
                runner.notify(on_error, error, Partition(client, held))

        async def work(hf: AioClient) -> None:
            stopping.append(asyncio.Event())
            if stop is not None and stop.is_set():
                tell()
            worker = self._make(hf).worker(in_thread, grace, ttl)
            worker.cancels = False
            worker.on_error = None if on_error is None else report
            await worker.run(stopping[0])

        try:
            client.run_until(work, lambda: stop is not None and stop.is_set(), tell)
        except Unavailable:
            if client.is_open:
                raise
        if fatal:
            raise fatal[0]

    def partition_of(self, key: str | bytes) -> int:
        """Returns the index of the partition that `key` belongs to, without sending a request."""
        return partition_of(key, self.count)

    def inspect(self, timeout: Duration | None = None) -> dict[str, Any]:
        """Returns the ``workers`` with their partitions, and the ``unowned`` partitions."""
        return self._run(lambda partitions: partitions.inspect(timeout))
