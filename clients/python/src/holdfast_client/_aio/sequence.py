"""Sequences."""

from __future__ import annotations

from .._durations import Duration
from .context import Context, nothing
from .kv import Guard


class Sequence:
    """A sequence of numbers from 1 on, each given out once."""

    def __init__(self, context: Context, name: str) -> None:
        self.name = name
        self._context = context

    async def next(
        self,
        count: int = 1,
        *,
        item: Guard | None = None,
        timeout: Duration | None = None,
    ) -> int:
        """The next number, or the first of `count`.

        With `item` it belongs to that item of a queue: each attempt gets the same.
        """
        owner = None if item is None else item.guard
        params = {"name": self.name, "count": count if count != 1 else None, "item": owner}
        return int((await self._context.request("sequence.next", params, timeout))["first"])

    async def get(self, timeout: Duration | None = None) -> int:
        """The number that would come next."""
        ok = await self._context.request("sequence.get", {"name": self.name}, timeout)
        return int(ok["nextNumber"])

    async def set(self, number: int, timeout: Duration | None = None) -> None:
        """Has `number` come next. Never back."""
        params = {"name": self.name, "nextNumber": number}
        await self._context.request("sequence.set", params, timeout, nothing)

    async def drop(self, number: int, timeout: Duration | None = None) -> None:
        """Deletes the sequence, if `number` would come next."""
        params = {"name": self.name, "nextNumber": number}
        await self._context.request("sequence.drop", params, timeout, nothing)
