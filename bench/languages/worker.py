"""The Python worker of `languages`. It does the same as worker.ts."""

from __future__ import annotations

import sys
import threading
import time

from holdfast_client import Item, JobRun, connect

endpoints, path, lock_name = sys.argv[1:]
hf = connect(endpoints, ttl=60, timeout=60, owner="python")
queue = hf.queue("items")


def work(kind: str, identity: int, token: int, seconds: float) -> None:
    with open(path, "ab", buffering=0) as file:
        file.write(f"begin {kind} {identity} {token} python\n".encode())
        time.sleep(seconds)
        file.write(f"end {kind} {identity} {token} python\n".encode())


@hf.job("job", cron="* * * * * *", overlap="wait")
def perform(run: JobRun) -> None:
    work("run", round(run.scheduled_at.timestamp() * 1000), run.token, 0.3)


def handle(item: Item[int]) -> None:
    work("item", item.value, item.token, 0.01)


def lead() -> None:
    election = hf.election("leader")
    while True:
        election.run_while_leading("python", lambda term: work("term", term.token, term.token, 0.2))


hf.start_jobs()
threading.Thread(target=lead, daemon=True).start()
threading.Thread(target=lambda: queue.work(handle, ttl=60), daemon=True).start()
while True:
    with hf.lock(lock_name) as held:
        queue.push(held.token, group="all")
        work("lock", held.token, held.token, 0.03)
