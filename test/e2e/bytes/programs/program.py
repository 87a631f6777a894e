"""The Python client's program. ../program.ts describes the protocol."""

import base64
import sys

from holdfast_client import RAW, connect

held = []


def run(command, name, data):
    if command == "put":
        hf.kv.put(name, data)
        return b""
    if command == "get":
        entry = hf.kv.get(name)
        return b"absent" if entry is None else entry.bytes
    if command == "push":
        return str(hf.queue(name, RAW).push(data).id).encode()
    if command == "take":
        [item] = hf.queue(name, RAW).claim()
        item.ack()
        return item.value
    if command == "parse":
        return hf.queue(name).claim()[0].value.encode()
    if command == "purge":
        return str(hf.queue(name).purge("all", group=data.decode())).encode()
    if command == "lock":
        held[:] = [hf.lock(name).acquire(False)]
        return b"busy" if held[0] is None else b"held"
    return b"released" if held[0].release() else b"lost"


with connect(timeout=60) as hf:
    for line in sys.stdin:
        word, subject, argument = line.rstrip("\n").split(" ")
        result = run(word, base64.b64decode(subject).decode(), base64.b64decode(argument))
        sys.stdout.write(base64.b64encode(result).decode() + "\n")
        sys.stdout.flush()
