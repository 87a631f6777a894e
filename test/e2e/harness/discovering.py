"""Three clients that follow the members: two hold a lock, and the third stays idle.

The program uses the clients again when it receives SIGUSR1.
"""

import asyncio
import signal

from holdfast_client import aio, connect


async def main() -> None:
    replaced = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, replaced.set)
    with connect(ttl=120, timeout=60) as threaded, connect(timeout=60) as idle:
        async with aio.connect(ttl=120, timeout=60) as hf, hf.lock("async") as held:
            with threaded.lock("threaded") as other:
                idle.ready()
                print("holding", flush=True)
                await replaced.wait()
                idle.kv.put("idle/python", "served")
                await hf.kv.put("async", "served")
                threaded.kv.put("threaded", "served")
                held.check()
                other.check()


asyncio.run(main())
