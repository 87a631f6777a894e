"""The handle for a set of partitions, and the mapping of keys to partitions."""

from __future__ import annotations

import asyncio
import zlib
from collections.abc import Awaitable
from typing import Any, Callable

from .._durations import Duration, ms_of
from .._private import HidesInternals
from ..errors import invalid
from .attempt import reject_generator
from .held_partition import Partition
from .partition_worker import PartitionWorker
from .session import Session

MAX_COUNT = 8192
GRACE = 30


def checked_count(count: object) -> int:
    if not isinstance(count, int) or not 1 <= count <= MAX_COUNT:
        raise invalid("count", "an integer from 1 to 8,192")
    return count


def partition_of(key: str | bytes, count: int) -> int:
    """Returns the CRC-32 of `key` modulo `count`, like the other clients. Text is UTF-8."""
    if not isinstance(key, (str, bytes)):
        raise invalid("key", "a string or bytes")
    return zlib.crc32(key.encode() if isinstance(key, str) else key) % checked_count(count)


class Partitions(HidesInternals):
    """A set of partitions, which the cluster divides evenly among the set's workers."""

    _internal = "worker"

    def __init__(self, session: Session, name: str, count: int, settle: Duration | None) -> None:
        self.name = name
        self.count = checked_count(count)
        self._session = session
        self._settle_ms = None if settle is None else int(ms_of("settle", settle))

    async def work(
        self,
        handle: Callable[[Partition], Awaitable[Any]],
        *,
        stop: asyncio.Event | None = None,
        grace: Duration = GRACE,
        ttl: Duration | None = None,
        on_error: Callable[[Exception, Partition], Any] | None = None,
    ) -> None:
        """Joins the set, and runs `handle` in a task for each partition that this worker owns.

        `handle` should run until its task is cancelled. If `handle` returns or raises earlier, the
        worker keeps the partition and calls `handle` again after a pause of 1 to 30 seconds. In a
        hand-over, the partition stays held until `handle` has returned or the client is closed.
        After `grace`, `handle` is reported as stuck.
        `ttl` is how long a crashed worker keeps its partitions, by default the client's TTL.

        The worker continues through outages of any length. It hands over its partitions when
        `stop` is set, the call is cancelled or the client is closed. `on_error` receives the errors
        of `handle`, which are otherwise logged. Raises permanent errors such as ``COUNT_MISMATCH``,
        and :class:`Stuck` if `handle` does not stop.
        """
        reject_generator("handle", handle)
        worker = self.worker(handle, grace, ttl)
        worker.on_error = on_error
        await worker.run(stop or asyncio.Event())

    def worker(
        self, handle: Callable[[Any], Awaitable[Any]], grace: Duration, ttl: Duration | None
    ) -> PartitionWorker:
        own, context = self._session, self._session.context

        def new_session() -> Session:
            if ttl is None:
                return Session(context, own.ttl, own.margin, renews=False)
            return Session(context, ms_of("ttl", ttl), None, renews=False)

        joining = {"name": self.name, "count": self.count, "settleMs": self._settle_ms}
        return PartitionWorker(context, joining, new_session, handle, ms_of("grace", grace) / 1000)

    def partition_of(self, key: str | bytes) -> int:
        """Returns the index of the partition that `key` belongs to, without sending a request."""
        return partition_of(key, self.count)

    async def inspect(self, timeout: Duration | None = None) -> dict[str, Any]:
        """Returns the ``workers`` with their partitions, and the ``unowned`` partitions."""
        params = {"name": self.name}
        return await self._session.context.request("partition.inspect", params, timeout)
