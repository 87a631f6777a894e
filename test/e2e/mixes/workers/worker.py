"""The threaded Python client's worker. ../README.md describes the protocol."""

from __future__ import annotations

import os
import sys
import threading
from contextlib import closing
from functools import partial

from holdfast_client import Item, connect

TTL = int(os.environ["MIX_TTL_SECONDS"])
hf = connect(sys.argv[1], owner=os.environ["MIX_OWNER"], ttl=TTL, timeout=TTL, margin=2)


def say(line: str) -> None:
    # A single write keeps the lines of different threads apart.
    os.write(1, f"{line}\n".encode())


def lock(key: str, value: str) -> None:
    with hf.lock(f"lock-{key}") as held:
        hf.kv.put(f"doc/{key}", value, held_by=held)


def nested(key: str, value: str) -> None:
    with hf.lock(f"outer-{key}"), hf.lock("inner") as held:
        hf.kv.put(f"doc/{key}", value, held_by=held)


def semaphore(key: str, value: str) -> None:
    with hf.semaphore("pool", 3) as held:
        hf.kv.put(f"doc/{key}", value, held_by=held)


def election(key: str, value: str) -> None:
    term = hf.election(f"leader-{key}").campaign(value)
    try:
        hf.kv.put(f"doc/{key}", value, held_by=term)
    finally:
        term.release()


def queue(key: str, value: str) -> None:
    hf.queue("mails").push(value, group=key)


def id_of(value: str) -> int:
    return int(value.partition(" ")[0])


def debounce(key: str, value: str) -> None:
    push = partial(hf.queue("index").push, dedupe_key=str(id_of(value)), dedupe_mode="replace")
    push(f"draft {value}", group=key, delay=id_of(value) % 2 * TTL)
    push(value, group=key)


def reminders(key: str, value: str) -> None:
    items, name = hf.queue("reminders"), f"{key}/{id_of(value)}"
    push = partial(items.push, dedupe_key=name, dedupe_mode="until_finished")
    push(f"draft {value}", delay=id_of(value) % 2 * TTL)
    if items.find(name) is not None:
        items.cancel(name, include_running=True)
    push(value)


def priorities(key: str, value: str) -> None:
    urgency = ("high", "low", "normal")[id_of(value) % 3]
    hf.queue("exports").configure(priority_label="urgency", keep_dead=600)
    hf.queue("exports").push(value, labels={"tenant": key, "urgency": urgency})


def watch(key: str, value: str) -> None:
    revision = hf.kv.put(f"feed/{key}", value).revision
    with closing(hf.kv.watch(f"feed/{key}", start=revision)) as changes:
        next(changes)


PROGRAMS = (lock, nested, semaphore, election, queue, debounce, reminders, priorities, watch)
STEPS = {step.__name__: step for step in PROGRAMS}
QUEUES = {"queue": "mails", "debounce": "index", "reminders": "reminders", "priorities": "exports"}


def run_step(step_id: str, program: str, key: str, size: str) -> None:
    try:
        STEPS[program](key, f"{step_id} {'x' * int(size)}")
    except Exception as error:
        say(f"failed {step_id} {error!r}")
    else:
        say(f"done {step_id}")


def report(item: Item[str]) -> None:
    say(f"event item/{item.value.partition(' ')[0]}")


def serve(name: str) -> None:
    hf.queue(name).work(report, concurrency=4, ttl=TTL)


for served in QUEUES.keys() & os.environ["MIX_PROGRAMS"].split(","):
    threading.Thread(target=serve, args=[QUEUES[served]], daemon=True).start()
say("ready")
for request in sys.stdin:
    threading.Thread(target=run_step, args=request.split(), daemon=True).start()
hf.close()
