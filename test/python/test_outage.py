"""Real work while leaders are killed: nothing is held twice, and nothing is done twice."""

from __future__ import annotations

import asyncio
import threading
import time
from collections import Counter

from until import kill_leader

from holdfast_client import aio, connect

KILLS = 2


def test_a_service_works_on_while_leaders_are_killed(holdfast, holdfast_cluster):
    """Tasks change what no lock protects by itself; threads kill the leader meanwhile."""
    inside, most, tokens, rounds = 0, 0, [], Counter()
    is_over = False

    async def work(hf, name):
        nonlocal inside, most
        while not is_over:
            async with hf.lock("account") as held:
                inside += 1
                most = max(most, inside)
                assert not held.lost
                tokens.append(held.token)
                await asyncio.sleep(0.001)
                inside -= 1
            rounds[name] += 1

    async def main():
        nonlocal is_over
        clients = [aio.connect(holdfast_cluster.endpoints, ttl=10, timeout=60) for _ in range(3)]
        working = [
            asyncio.ensure_future(work(hf, f"{i}.{j}"))
            for i, hf in enumerate(clients)
            for j in (1, 2)
        ]
        for _ in range(KILLS):
            before = sum(rounds.values())
            while sum(rounds.values()) < before + 10:
                await asyncio.sleep(0.01)
                for task in working:
                    if task.done():
                        task.result()
            await asyncio.to_thread(kill_leader, holdfast, holdfast_cluster)
        before = sum(rounds.values())
        while sum(rounds.values()) < before + 10:
            await asyncio.sleep(0.01)
        is_over = True
        await asyncio.gather(*working)
        for hf in clients:
            await hf.close()

    asyncio.run(main())
    assert most == 1
    assert tokens == sorted(set(tokens))


def test_workers_do_each_item_once_while_leaders_are_killed(holdfast, holdfast_cluster):
    done, lock, stop = Counter(), threading.Lock(), threading.Event()
    total = 40

    def handle(item):
        time.sleep(0.01)
        item.ack({f"done/{item.value}": str(item.token)}, timeout=60)
        with lock:
            done[item.value] += 1
            if sum(done.values()) == total:
                stop.set()

    clients = [connect(holdfast_cluster.endpoints, timeout=60) for _ in range(2)]
    workers = [
        threading.Thread(target=hf.queue("orders").work, args=(handle,), kwargs=how, daemon=True)
        for hf in clients
        for how in [{"concurrency": 4, "stop": stop}]
    ]
    for worker in workers:
        worker.start()
    for i in range(total):
        holdfast.queue("orders").push(i, group=str(i % 7), timeout=60)
        if i in (10, 25):
            kill_leader(holdfast, holdfast_cluster)
    for worker in workers:
        worker.join()
    assert done == Counter(range(total))
    for hf in clients:
        hf.close()
