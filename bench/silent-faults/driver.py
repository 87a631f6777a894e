"""Runs Python clients. task.ts defines the input and output."""

from __future__ import annotations

import asyncio
import json
import os
import sys
import traceback
from typing import Any

from holdfast_client import HoldfastError, aio

Task = dict[str, Any]


def report(task: Task, event: str) -> None:
    print(task["id"], event, flush=True)


async def connect_for(task: Task) -> aio.Client:
    """Creates clients until a client happens to choose the task's node."""
    while True:
        client = aio.connect(task["endpoints"], ttl=task["ttlMs"] / 1000)
        if task["node"] in ("", (await client.call("cluster.status"))["name"]):
            return client
        await client.close()


async def step(task: Task, client: aio.Client) -> None:
    kind, name = task["kind"], task["name"]
    if kind == "write":
        await client.kv.put(name, "x")
        report(task, "ok")
    elif kind == "lock":
        async with client.lock(name):
            pass
        report(task, "ok")
    elif kind == "watch":
        async for _change in client.kv.watch(prefix=name):
            report(task, "ok")
    else:
        held = await client.lock(name).acquire()
        held.on_lost(lambda _error: report(task, "lost"))
        report(task, "ok")
        await asyncio.Event().wait()


async def run(task: Task) -> None:
    try:
        client = await connect_for(task)
        report(task, "connected")
        while True:
            try:
                await step(task, client)
            except HoldfastError as error:
                print(task["name"], error, file=sys.stderr)
            await asyncio.sleep(task["pauseMs"] / 1000)
    except Exception:
        # A task that has crashed must not be reported as a stalled client.
        traceback.print_exc()
        os._exit(1)


async def main() -> None:
    print("ready", flush=True)
    running = []
    while line := await asyncio.to_thread(sys.stdin.readline):
        running.append(asyncio.create_task(run(json.loads(line))))


asyncio.run(main())
