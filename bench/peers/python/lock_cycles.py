"""Measures lock cycles (acquire a free lock, release it) with Holdfast, redis-py and kazoo.

    clients/python/.venv/bin/pip install redis kazoo
    npm run bench -- python

It starts all servers on this machine, from Debian's packages `redis-server` and `zookeeper`, and
measures them in turn. Each thread has its own lock. The result goes to bench/results/python.json.
"""

from __future__ import annotations

import argparse
import json
import logging
import os
import platform
import statistics
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from importlib.metadata import version
from pathlib import Path
from typing import Any, Callable

import redis
from kazoo.client import KazooClient

from holdfast_client import connect
from holdfast_pytest.cluster import Cluster, free_port

ROOT = Path(__file__).parents[3]
#: Makes a cycle for a thread with this number.
Peer = Callable[[int], Callable[[], None]]


@contextmanager
def program(*command: str, cwd: Path) -> Iterator[None]:
    with (cwd / "log").open("w") as log:
        process = subprocess.Popen(command, cwd=cwd, stdout=log, stderr=log)
        try:
            yield
        finally:
            process.terminate()
            process.wait()


def until(ask: Callable[[], Any]) -> None:
    end = time.monotonic() + 60
    while True:
        try:
            ask()
            return
        except Exception:
            if time.monotonic() > end:
                raise
            time.sleep(0.1)


@contextmanager
def holdfast(_directory: Path) -> Iterator[Peer]:
    command = ["node", str(ROOT / "dist/cjs/holdfast.cjs")]
    with Cluster(command) as cluster, connect(cluster.endpoints) as hf:
        hf.ready(60)

        def peer(number: int) -> Callable[[], None]:
            lock = hf.lock(f"lock/{number}")

            def cycle() -> None:
                with lock:
                    pass

            return cycle

        yield peer


def redis_py(sync: str) -> Any:
    @contextmanager
    def start(directory: Path) -> Iterator[Peer]:
        port = free_port()
        how = ["--appendonly", "yes", "--appendfsync", "always"] if sync else ["--save", ""]
        with program("redis-server", "--port", str(port), *how, cwd=directory):
            client = redis.Redis(port=port)
            until(client.ping)

            def peer(number: int) -> Callable[[], None]:
                def cycle() -> None:
                    with client.lock(f"lock/{number}", timeout=15):
                        pass

                return cycle

            yield peer

    return start


@contextmanager
def kazoo(directory: Path) -> Iterator[Peer]:
    ports = [(free_port(), free_port(), free_port()) for _ in range(3)]
    members = [
        f"server.{i}=127.0.0.1:{peer}:{election}" for i, (_, peer, election) in enumerate(ports, 1)
    ]
    with ExitStack() as stack:
        for i, (port, _, _) in enumerate(ports, 1):
            data = directory / f"zookeeper-{i}"
            data.mkdir()
            (data / "myid").write_text(str(i))
            settings = [f"dataDir={data}", f"clientPort={port}", "clientPortAddress=127.0.0.1"]
            times = ["tickTime=2000", "initLimit=10", "syncLimit=5", "admin.enableServer=false"]
            (data / "zoo.cfg").write_text("\n".join([*settings, *times, *members]))
            main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
            classes = ["-cp", "/usr/share/java/zookeeper.jar", main]
            stack.enter_context(program("java", *classes, str(data / "zoo.cfg"), cwd=data))
        client = KazooClient(",".join(f"127.0.0.1:{port}" for port, _, _ in ports))
        client.start(timeout=60)
        until(lambda: client.ensure_path("/lock"))

        def peer(number: int) -> Callable[[], None]:
            lock = client.Lock(f"/lock/{number}")

            def cycle() -> None:
                with lock:
                    pass

            return cycle

        yield peer
        client.stop()
        client.close()


def measure(peer: Peer, threads: int, seconds: float) -> tuple[float, float]:
    """Cycles a second, and microseconds of this process's processor time for each."""
    counts = [0] * threads
    end = 0.0
    begin = threading.Barrier(threads + 1)

    def work(number: int) -> None:
        cycle = peer(number)
        cycle()
        begin.wait()
        while time.perf_counter() < end:
            cycle()
            counts[number] += 1

    working = [threading.Thread(target=work, args=(number,)) for number in range(threads)]
    for thread in working:
        thread.start()
    end = time.perf_counter() + 3600
    begin.wait()
    start, used = time.perf_counter(), time.process_time()
    end = start + seconds
    for thread in working:
        thread.join()
    spent = (time.process_time() - used) * 1e6
    return sum(counts) / (time.perf_counter() - start), spent / max(sum(counts), 1)


PEERS = {
    "Holdfast, three nodes, synced": holdfast,
    "kazoo, three ZooKeepers, synced": kazoo,
    "redis-py, one Redis, synced": redis_py("always"),
    "redis-py, one Redis, in memory": redis_py(""),
}


def describe_run() -> dict[str, Any]:
    cpuinfo = Path("/proc/cpuinfo")
    lines = cpuinfo.read_text().splitlines() if cpuinfo.exists() else []
    models = [line.partition(":")[2] for line in lines if line.startswith("model name")]
    cpu = models[0] if models else platform.processor()
    return {
        "at": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
        "command": "npm run bench -- python",
        "machine": {"cpu": cpu.strip(), "cores": os.cpu_count(), "load": os.getloadavg()[0]},
        "peers": {
            "Python": platform.python_version(),
            "redis-py": version("redis"),
            "kazoo": version("kazoo"),
        },
    }


def main() -> None:
    options = argparse.ArgumentParser()
    options.add_argument("--seconds", type=float, default=3)
    options.add_argument("--rounds", type=int, default=3)
    args = options.parse_args()
    logging.getLogger("kazoo").setLevel(logging.ERROR)
    about = describe_run()
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        peers = {}
        for number, (name, start) in enumerate(PEERS.items()):
            (directory / str(number)).mkdir()
            peers[name] = stack.enter_context(start(directory / str(number)))
        found: dict[tuple[str, int], list[tuple[float, float]]] = {}
        for _ in range(args.rounds):
            for threads in (1, 16):
                for name, peer in peers.items():
                    measured = measure(peer, threads, args.seconds)
                    found.setdefault((name, threads), []).append(measured)
    rows = [
        {
            "client": name,
            "oneThread": round(statistics.median(rate for rate, _ in found[name, 1])),
            "sixteenThreads": round(statistics.median(rate for rate, _ in found[name, 16])),
            "cpuUs": round(statistics.median(cpu for _, cpu in found[name, 1])),
        }
        for name in PEERS
    ]
    result = json.dumps({**about, "rounds": args.rounds, "rows": rows}, indent=2)
    (ROOT / "bench/results/python.json").write_text(f"{result}\n")
    print(result)


if __name__ == "__main__":
    main()
