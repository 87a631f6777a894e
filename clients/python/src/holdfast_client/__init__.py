"""Client for Holdfast: locks, elections, work queues, schedules, keys and watches.

::

    hf = connect()                                  # HOLDFAST_ENDPOINTS, or this machine
    with hf.lock("jobs/42", wait=30) as held:       # waits in the queue, renews, releases
        charge(order, fence=held.token)

:mod:`holdfast_client.aio` provides the same API for asyncio.
"""

from __future__ import annotations

from . import aio
from ._aio.election import Leader
from ._aio.held import YieldAsked
from ._aio.item_keys import Cancellation
from ._aio.kv import Written
from ._aio.partitions import partition_of
from ._aio.queue import Pushed
from ._aio.records import Change, Entry
from ._aio.registry import Member
from ._hook import Interceptor, Operation
from ._settings import Tls
from ._sync.client import Client, connect
from ._sync.held import Held, Item, JobRun, Leadership, Run
from ._sync.kv import Kv, Listing
from ._sync.live import LiveMap, Members
from ._sync.lock import Election, Lock
from ._sync.partitions import Partition, Partitions
from ._sync.queue import NumberSequence, Queue
from ._sync.recipes import Barrier, Counter, DoubleBarrier, Latch, Round
from ._sync.registry import Registration, Registry
from ._sync.schedule import Job, Schedule
from ._sync.session import Session
from ._values import JSON, RAW, Codec
from .errors import (
    HoldfastError,
    LockHeld,
    LockLost,
    NamespaceInUse,
    OutcomeUnknown,
    RunStopped,
    Stuck,
    Unavailable,
    WaitTimeout,
)

__all__ = [
    "JSON",
    "RAW",
    "Barrier",
    "Cancellation",
    "Change",
    "Client",
    "Codec",
    "Counter",
    "DoubleBarrier",
    "Election",
    "Entry",
    "Held",
    "HoldfastError",
    "Interceptor",
    "Item",
    "Job",
    "JobRun",
    "Kv",
    "Latch",
    "Leader",
    "Leadership",
    "Listing",
    "LiveMap",
    "Lock",
    "LockHeld",
    "LockLost",
    "Member",
    "Members",
    "NamespaceInUse",
    "NumberSequence",
    "Operation",
    "OutcomeUnknown",
    "Partition",
    "Partitions",
    "Pushed",
    "Queue",
    "Registration",
    "Registry",
    "Round",
    "Run",
    "RunStopped",
    "Schedule",
    "Session",
    "Stuck",
    "Tls",
    "Unavailable",
    "WaitTimeout",
    "Written",
    "YieldAsked",
    "aio",
    "connect",
    "partition_of",
]
