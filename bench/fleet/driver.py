"""A share of a fleet of Python clients, with the arguments, input and output of driver.ts."""

from __future__ import annotations

import asyncio
import logging
import os
import sys
from collections import Counter
from collections.abc import Awaitable, Callable

from holdfast_client import HoldfastError, LockLost, aio

endpoints, count, ttl = sys.argv[1:]
AT_ONCE = 25
lost: Counter[str] = Counter()


class Member:
    def __init__(self, number: int) -> None:
        self.name = f"{os.getpid()}/{number}"
        self.client = aio.connect(endpoints, ttl=int(ttl), timeout=40)
        self.holding = asyncio.Event()
        self.is_spared = False

    async def hold(self) -> None:
        while True:
            try:
                async with self.client.lock(f"fleet/{self.name}"):
                    self.holding.set()
                    await asyncio.Event().wait()
            except LockLost:
                lost["lost"] += 1
                lost["lost-spared"] += self.is_spared
            except HoldfastError:
                pass
            self.holding.clear()

    async def join(self) -> None:
        self.task = asyncio.create_task(self.hold())
        await self.holding.wait()

    async def spare(self, victim: str) -> None:
        self.is_spared = (await self.client.call("cluster.status"))["nodeId"] != victim


async def each(members: list[Member], work: Callable[[Member], Awaitable[None]]) -> None:
    rest = iter(members)

    async def worker() -> None:
        for member in rest:
            await work(member)

    await asyncio.gather(*(worker() for _ in range(AT_ONCE)))


async def answer(members: list[Member], command: str, node: str = "") -> int:
    if command == "write":
        writes = (one.client.kv.put(f"seen/{one.name}", "1") for one in members)
        results = await asyncio.gather(*writes, return_exceptions=True)
        return sum(isinstance(result, BaseException) for result in results)
    if command == "spare":
        await each(members, lambda one: one.spare(node))
        return sum(one.is_spared for one in members)
    if command == "hold":
        await asyncio.gather(*(one.holding.wait() for one in members))
        return 0
    return lost[command]


async def main() -> None:
    logging.disable()
    members = [Member(number) for number in range(int(count))]
    await each(members, Member.join)
    print(0, flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        print(await answer(members, *line.split()), flush=True)
    os._exit(0)


asyncio.run(main())
