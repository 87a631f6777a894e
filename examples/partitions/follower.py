"""Does the same as follower.js: python3 examples/partitions/follower.py NAME"""

import json
import signal
import sys
import threading

from holdfast_client import Partition, connect

hf = connect(owner=sys.argv[1] if sys.argv[1:] else "follower", ttl=5)
stop = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stop.set())


def follow(partition: Partition) -> None:
    key = f"positions/{partition.index}"
    stored = hf.kv.get(key)
    position = 0 if stored is None else json.loads(stored.value)["position"]
    sys.stdout.write(f"feed {partition.index} continues at {position}\n")
    while not partition.lost:
        position += 1
        value = json.dumps({"position": position, "token": partition.token})
        # The cluster rejects this write if the partition has passed to another follower.
        hf.kv.put(key, value, held_by=partition)
        partition.wait(2)  # Simulates waiting for the next entry.


with hf:
    hf.partitions("feeds", count=64, settle=1).work(follow, stop=stop)
