"""Does the same as worker.js."""

import json
import signal
import sys
import threading

from holdfast_client import Codec, connect

version, record = sys.argv[1:]


def decode(data):
    value = json.loads(data)
    if version == "old" and not isinstance(value["step"], int):
        raise TypeError("not a number")
    return value


def handle(item):
    if item.value["step"] == "hang":
        threading.Event().wait()
    with open(record, "a") as file:
        file.write(f"{item.group} {item.value['step']}\n")


hf = connect()
signal.signal(signal.SIGTERM, lambda *_: hf.close())
hf.ready(60)
print("ready", flush=True)
hf.queue("events", codec=Codec(decode=decode)).work(handle, ttl=3)
