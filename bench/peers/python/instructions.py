"""Counts the CPU instructions that a Python client spends on one lock cycle.

    clients/python/.venv/bin/pip install redis
    npm run bench -- python-instructions

It needs Debian's packages `valgrind` and `redis-server`. Each client runs twice under cachegrind,
with a different number of cycles, so the difference excludes imports and connecting. The count
covers all threads but not the kernel, and it hardly depends on the machine's load.
"""

from __future__ import annotations

import argparse
import asyncio
import os
import re
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from holdfast_client import aio, connect

ROOT = Path(__file__).parents[3]
FEW, MANY = 20, 220


def threads(endpoint: str, cycles: int) -> None:
    with connect(endpoint) as hf:
        lock = hf.lock("lock")
        for _ in range(cycles):
            with lock:
                pass


def tasks(endpoint: str, cycles: int) -> None:
    async def work() -> None:
        async with aio.connect(endpoint) as hf:
            lock = hf.lock("lock")
            for _ in range(cycles):
                async with lock:
                    pass

    asyncio.run(work())


def redis_py(endpoint: str, cycles: int) -> None:
    import redis

    lock = redis.Redis.from_url(endpoint).lock("lock", timeout=15)
    for _ in range(cycles):
        with lock:
            pass


CLIENTS = {"threads": threads, "asyncio": tasks, "redis-py": redis_py}


def run_cycles(client: str, endpoint: str) -> None:
    """Runs under valgrind. Forking saves a second start of Python, which is slow there."""
    if client == "redis-py":
        __import__("redis")
    for cycles in (FEW, MANY):
        pid = os.fork()
        if pid == 0:
            CLIENTS[client](endpoint, cycles)
            os._exit(0)
        if os.waitpid(pid, 0)[1] != 0:
            sys.exit(f"{client} failed")
        print(pid, flush=True)


def count(client: str, endpoint: str) -> int:
    with tempfile.TemporaryDirectory() as directory:
        tool = ["--tool=cachegrind", "--cache-sim=no", f"--cachegrind-out-file={directory}/%p"]
        logged = f"--log-file={directory}/log"
        program = [sys.executable, __file__, "--inner", endpoint, client]
        pids = subprocess.check_output(["valgrind", *tool, logged, *program], text=True).split()
        reports = [Path(directory, pid).read_text() for pid in pids]
    few, many = (int(re.findall(r"^summary: (\d+)", one, re.MULTILINE)[0]) for one in reports)
    return (many - few) // (MANY - FEW)


def start_server(client: str, stack: ExitStack) -> str:
    from holdfast_pytest.cluster import Cluster, free_port

    if client != "redis-py":
        cluster = stack.enter_context(Cluster(["node", str(ROOT / "dist/cjs/holdfast.cjs")]))
        # With a single endpoint, the client does not move to the leader during the count.
        return cluster.endpoints.split(",")[0]
    port = str(free_port())
    command = ["redis-server", "--bind", "127.0.0.1", "--port", port, "--save", ""]
    # Redis starts long before Python has started under valgrind.
    server = stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL))
    stack.callback(server.terminate)
    return f"redis://127.0.0.1:{port}"


def main() -> None:
    options = argparse.ArgumentParser()
    options.add_argument("clients", nargs="*", default=list(CLIENTS), help=", ".join(CLIENTS))
    options.add_argument("--inner", help=argparse.SUPPRESS)
    args = options.parse_args()
    for client in args.clients:
        if client not in CLIENTS:
            options.error(f"unknown client {client}; choose from {', '.join(CLIENTS)}")
        if args.inner is not None:
            run_cycles(client, args.inner)
            continue
        with ExitStack() as stack:
            print(f"{client}: {count(client, start_server(client, stack)):,} instructions a cycle")


if __name__ == "__main__":
    main()
