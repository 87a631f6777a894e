"""Processes the orders of a shop. It can run alongside ../orders/worker.js.

    python3 examples/python/worker.py --name w1

--ttl is the number of seconds after which a crashed worker's order goes to another worker.
"""

import argparse
import json
import logging
import os
import signal
import threading

from holdfast_client import connect

options = argparse.ArgumentParser()
options.add_argument("--name", default=f"python-{os.getpid()}")
options.add_argument("--ttl", type=float, default=15)
args = options.parse_args()

logging.basicConfig(level=logging.WARNING)
stop = threading.Event()
for number in (signal.SIGTERM, signal.SIGINT):
    signal.signal(number, lambda *_: stop.set())  # The current order is finished first.


def handle(item):
    order = item.value
    key = f"accounts/{order['customer']}"
    # No other worker can write this account now, because a customer's orders form a group.
    entry = hf.kv.get(key)
    account = json.loads(entry.value) if entry else {"total": 0, "orders": []}
    account["total"] += order["amount"]
    account["orders"].append(order["id"])
    item.check()  # Call this regularly during long-running work.
    print(f"{args.name}: {order['id']} is ready (attempt {item.attempt})", flush=True)
    # The account is written and the item is acknowledged atomically.
    item.ack({key: json.dumps(account)})


with connect(owner=args.name) as hf:
    print(f"{args.name}: ready", flush=True)
    hf.queue("orders").work(handle, stop=stop, ttl=args.ttl)
