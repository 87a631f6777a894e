"""The client for asyncio: ``async with aio.connect() as hf, hf.lock("x") as held: …``"""

from __future__ import annotations

from ._aio.blocking import run_blocking
from ._aio.client import Client, connect
from ._aio.election import Election, Leader
from ._aio.held import Held, Leadership, Run, YieldAsked
from ._aio.held_partition import Partition
from ._aio.item import Item
from ._aio.item_keys import Cancellation
from ._aio.job_run import JobRun
from ._aio.kv import Kv, Listing, Written
from ._aio.live import LiveMap
from ._aio.lock import Lock
from ._aio.own_session import SessionOf as Session
from ._aio.partitions import Partitions, partition_of
from ._aio.queue import Pushed, Queue
from ._aio.recipes import Barrier, Counter, DoubleBarrier, Latch, Round
from ._aio.records import Change, Entry
from ._aio.registry import Member, Members, Registration, Registry
from ._aio.schedule import Job, Schedule
from ._aio.sequence import Sequence
from ._hook import Interceptor, Operation
from ._settings import Tls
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
    "Sequence",
    "Session",
    "Stuck",
    "Tls",
    "Unavailable",
    "WaitTimeout",
    "Written",
    "YieldAsked",
    "connect",
    "partition_of",
    "run_blocking",
]
