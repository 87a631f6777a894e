"""An asyncio service that runs as several instances.

    python3 examples/python/service.py --name a

Every instance follows the configuration under ``conf/``. The leader increments a counter, and
another instance takes over if the leader dies.
"""

import argparse
import asyncio
import logging
import os
import signal

from holdfast_client import aio

options = argparse.ArgumentParser()
options.add_argument("--name", default=f"python-{os.getpid()}")
options.add_argument("--ttl", type=float, default=15)
args = options.parse_args()


async def main():
    stop = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    async with aio.connect(owner=args.name, ttl=args.ttl) as hf:
        conf = await hf.kv.live("conf/")

        async def count(leadership):
            """Runs until this instance loses the leadership, which cancels it."""
            entry = await hf.kv.get("counter")
            number = int(entry.value) if entry else 0
            while True:
                number += int(conf.get("step", "1"))
                # The cluster rejects this write if another instance has become the leader.
                await hf.kv.put("counter", str(number), held_by=leadership)
                print(f"{args.name}: {number}", flush=True)
                await asyncio.sleep(0.1)

        async with await hf.registry("counters").register({"pid": os.getpid()}, id=args.name):
            leading = asyncio.ensure_future(
                hf.election("counter").run_while_leading(args.name, count)
            )
            print(f"{args.name}: ready", flush=True)
            await stop.wait()
            leading.cancel()
            await asyncio.wait([leading])


logging.basicConfig(level=logging.WARNING)
asyncio.run(main())
