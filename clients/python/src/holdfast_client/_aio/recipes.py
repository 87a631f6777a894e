"""Barriers, latches and counters. They use the same keys as the TypeScript client."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable
from typing import TypeVar, Union

from .._decimals import LARGEST, decimal_of, format_decimal, is_in_range, number_of, parse_decimal
from .._durations import Duration, ms_of
from .._private import HidesInternals
from ..errors import HoldfastError, LockLost, WaitTimeout, invalid
from .context import Context
from .kv import Condition, Kv
from .live import LiveMap
from .records import Entry
from .sequence import Sequence
from .session import Session
from .turns import take_turn
from .waiting import finish_within

T = TypeVar("T")
Number = Union[int, float]
_MEMBERS = "members/"
_ROUND = "round"
_RANGE = f"from {-LARGEST} to {LARGEST}"


class _Recipe:
    def __init__(self, context: Context, name: str) -> None:
        if not isinstance(name, str) or not name:
            raise invalid("name", "a string that is not empty")
        self.name = name
        self._context = context
        self._kv = Kv(context)

    async def _within(self, timeout: Duration | None, waiting: Awaitable[T]) -> T:
        limit = math.inf if timeout is None else ms_of("timeout", timeout) / 1000
        try:
            return await finish_within(waiting, None if limit == math.inf else limit)
        except asyncio.TimeoutError:
            message = f"{self.name}: still waiting after {limit:g} s"
            raise WaitTimeout(message, code="WAIT_TIMEOUT", retryable=True) from None


def _is_zero(timeout: Duration | None) -> bool:
    """Returns True if `timeout` is zero.

    A wait with a zero timeout checks the condition once. The time that the check takes does not
    count as waiting.
    """
    return timeout is not None and ms_of("timeout", timeout) == 0


def _unchanged(entry: Entry | None) -> Condition:
    return "absent" if entry is None else entry.mod_revision


async def _applied(write: Awaitable[object]) -> bool:
    """Returns False if another client changed the key first."""
    try:
        await write
    except HoldfastError as error:
        if error.code != "CONDITION_FAILED":
            raise
        return False
    return True


def _checked(count: int) -> int:
    if not isinstance(count, int) or count < 1:
        raise invalid("count", "a positive integer")
    return count


class Barrier(_Recipe):
    """A barrier that blocks clients while it is closed.

    The barrier is stored as one key, which exists only while the barrier is closed.
    """

    async def close(
        self, *, session: Session | None = None, timeout: Duration | None = None
    ) -> None:
        """Closes the barrier.

        With `session`, the barrier reopens when that session closes or expires. The call fails
        with ``CONDITION_FAILED`` if another session has closed the barrier. A barrier that is also
        closed without a session stays closed until `open` is called.
        """
        if session is None:
            await self._kv.put(self.name, "closed", timeout=timeout)
            return
        # The lease cannot identify the session, which may have replaced it since an earlier call.
        value = f"closed by session {session._id}"
        while True:
            entry = await self._kv.get(self.name, timeout=timeout)
            if entry is not None and entry.lease is None:
                return
            # A key has one lease. Taking it over could open the barrier while its closer works.
            if entry is not None and entry.value != value:
                raise self._closed_by_another(entry)
            write = self._kv.put(
                self.name, value, if_revision=_unchanged(entry), session=session, timeout=timeout
            )
            if await _applied(write):
                return

    def _closed_by_another(self, entry: Entry) -> HoldfastError:
        message = (
            f"barrier {self.name} is already closed by another session (lease {entry.lease}); wait "
            "until it opens, or use a shared lock if several processes must keep others waiting"
        )
        details = {"key": self.name, "lease": entry.lease}
        return HoldfastError(message, code="CONDITION_FAILED", details=details)

    async def open(self, timeout: Duration | None = None) -> None:
        await self._kv.delete(self.name, timeout=timeout)

    async def wait(self, timeout: Duration | None = None) -> None:
        """Returns when the barrier is open. Raises :class:`WaitTimeout` after `timeout`."""
        if _is_zero(timeout) and await self._kv.get(self.name) is None:
            return
        await self._within(timeout, self._opened())

    async def _opened(self) -> None:
        while (entry := await self._kv.get(self.name, timeout=math.inf)) is not None:
            try:
                async with self._kv.watch(self.name, start=entry.mod_revision + 1) as changes:
                    async for change in changes:
                        if change.kind == "delete":
                            return
            except HoldfastError as error:
                if error.code != "HISTORY_GONE":
                    raise
                # The key's revision is no longer in the history, so a watch cannot start at that
                # revision.
                if await self._opened_from_now():
                    return

    async def _opened_from_now(self) -> bool:
        try:
            async with self._kv.watch(self.name) as changes:
                await changes.started()
                if await self._kv.get(self.name, timeout=math.inf) is None:
                    return True
                async for change in changes:
                    if change.kind == "delete":
                        return True
        except HoldfastError as error:
            if error.code != "HISTORY_GONE":
                raise
        return False


class Latch(_Recipe):
    """A latch that opens when `count` clients have counted down.

    Each count-down is stored as one key under the latch's name.
    """

    def __init__(self, context: Context, name: str, count: int) -> None:
        super().__init__(context, name)
        self._count = _checked(count)

    async def count_down(self, by: str | None = None, timeout: Duration | None = None) -> None:
        """Calls with the same `by` count once, so a caller can safely retry after a crash."""
        if by is None:
            # An append ignores a trailing slash, which would put its key outside the prefix.
            line = f"{self.name}/-" if self.name.endswith("/") else self.name
            await self._kv.append(line, "", timeout=timeout)
        else:
            await self._kv.put(f"{self.name}/{by}", "", timeout=timeout)

    async def wait(self, timeout: Duration | None = None) -> None:
        """Returns when the latch is open. Raises :class:`WaitTimeout` after `timeout`."""
        if _is_zero(timeout):
            counts = {"prefix": f"{self.name}/", "countOnly": True}
            if (await self._context.request("kv.range", counts, None))["count"] >= self._count:
                return
        await self._within(timeout, self._opened())

    async def _opened(self) -> None:
        counted = await self._kv.live(f"{self.name}/")
        try:
            await counted.until(lambda keys: len(keys) >= self._count)
        finally:
            counted.close()

    async def reset(self, timeout: Duration | None = None) -> None:
        """Resets the latch to its full count."""
        await self._context.request("kv.delete", {"prefix": f"{self.name}/"}, timeout)


class Counter(_Recipe):
    """A shared counter in one key. For numbers that must never repeat, use a sequence."""

    async def get(self, timeout: Duration | None = None) -> Number:
        """Returns the current value, or 0 if the counter does not exist."""
        return number_of(self._decimal(await self._kv.get(self.name, timeout=timeout)))

    async def add(self, delta: Number = 1, timeout: Duration | None = None) -> Number:
        """Adds `delta` atomically and returns the sum."""
        if (decimal := decimal_of(delta)) is None:
            raise invalid("delta", f"a number {_RANGE}")
        async with take_turn(self._context, self.name, self._context.timeout_ms(timeout)) as turn:
            while True:
                entry = await self._kv.get(self.name, timeout=max(turn.remaining_ms, 1) / 1000)
                turn.progressed()
                total = self._decimal(entry) + decimal
                if not is_in_range(total):
                    raise invalid("delta", f"small enough for a sum {_RANGE}")
                text, unchanged = format_decimal(total), _unchanged(entry)
                write = self._kv.put(self.name, text, if_revision=unchanged, timeout=timeout)
                is_applied = await _applied(write)
                turn.progressed()
                if is_applied:
                    return number_of(total)

    def _decimal(self, entry: Entry | None) -> int:
        text = "0" if entry is None else entry.value
        if (decimal := parse_decimal(text)) is not None:
            return decimal
        found = f"{self.name} contains {text[:40]!r}"
        raise invalid("name", f"the key of a counter, but {found}, not a decimal number {_RANGE}")


class DoubleBarrier(_Recipe):
    """Lets `count` clients start a round together and finish it together.

    Each member has a key ``<name>/members/<number>`` that is attached to its client's lease. The
    key ``<name>/round`` exists during a round. The members that entered before this key was created
    take part in the round. Later members wait for the next round.
    """

    def __init__(self, session: Session, name: str, count: int) -> None:
        super().__init__(session.context, name)
        self._session = session
        self._count = _checked(count)

    async def enter(self, timeout: Duration | None = None) -> Round:
        """Waits for `count` members to enter. Raises :class:`LockLost` if the lease is lost."""
        return await self._within(timeout, self._enter())

    async def _enter(self) -> Round:
        member = f"{_MEMBERS}{await Sequence(self._context, self.name).next()}"
        entered = Round(self._context, self.name, member)
        try:
            await entered.join(self._session, self._count)
        except BaseException:
            entered.give_back_unused()
            raise
        return entered


class Round(HidesInternals, _Recipe):
    """One member's participation in a round of a :class:`DoubleBarrier`."""

    _internal = "give_back_unused join"

    def __init__(self, context: Context, name: str, member: str) -> None:
        super().__init__(context, name)
        self._member = member
        self._key = f"{name}/{member}"
        self._round_key = f"{name}/{_ROUND}"
        self._keys = LiveMap(context, self._kv, f"{name}/")
        self._began_at = 0

    async def join(self, session: Session, count: int) -> None:
        joined_at = (await self._kv.put(self._key, "", session=session)).revision
        await self._keys.open(None)
        while (current := self._current()) <= joined_at:
            seen = self._keys.revision
            if self._keys.entry(self._member) is None:
                message = f"{self._key}: the lease of this member has ended; enter again"
                raise LockLost(message, details={"key": self._key})
            if current == 0 and self._members_before(math.inf) >= count:
                await self._begin()
            elif current > 0 and self._members_before(current) == 0:
                await self._finish(current)
            await self._keys.until(lambda keys: keys.revision > seen)  # noqa: B023
        self._began_at = current

    async def leave(self, timeout: Duration | None = None) -> None:
        """Returns when all members of the round have left or crashed."""
        self._context.spawn(self._remove())
        try:
            await self._within(timeout, self._all_left())
        finally:
            self._keys.close()

    def give_back_unused(self) -> None:
        self._keys.close()
        self._context.spawn(self._remove())

    async def _all_left(self) -> None:
        await self._keys.until(lambda _keys: self._members_before(self._began_at) == 0)
        if self._current() == self._began_at:
            await self._finish(self._began_at)

    def _current(self) -> int:
        """Returns the revision at which the current round began, or 0 if there is none."""
        entry = self._keys.entry(_ROUND)
        return 0 if entry is None else entry.create_revision

    def _members_before(self, revision: float) -> int:
        entries = self._keys.snapshot().items()
        return sum(
            key.startswith(_MEMBERS) and one.create_revision < revision for key, one in entries
        )

    async def _begin(self) -> None:
        # A member whose lease has ended must not begin a round.
        compare = [
            {"key": self._key, "target": "version", "op": ">", "to": 0},
            {"key": self._round_key, "target": "version", "op": "=", "to": 0},
        ]
        await self._kv.txn([{"put": {"key": self._round_key, "value": ""}}], compare=compare)

    async def _finish(self, began_at: int) -> None:
        await _applied(self._kv.delete(self._round_key, if_revision=began_at))

    async def _remove(self) -> None:
        """Deletes this member's key.

        There is no time limit, because the other members wait for as long as the key exists.
        """
        try:
            await self._kv.delete(self._key, timeout=math.inf)
        except HoldfastError:
            pass  # The key is deleted with its lease.
