"""What the conformance scenarios do not cover of partitions: threads, and cancelled tasks."""

from __future__ import annotations

import asyncio
import json
import re
import subprocess
import sys
import threading
from pathlib import Path

import pytest
from until import soon, until

from holdfast_client import LockLost, Stuck, aio, partition_of

ROOT = Path(__file__).parents[2]


def test_keys_map_to_the_partitions_of_the_published_vectors():
    for one in json.loads((ROOT / "clients/conformance/partitions.json").read_bytes()):
        assert partition_of(one["key"], one["count"]) == one["partition"]
        assert partition_of(one["key"].encode(), one["count"]) == one["partition"]


def test_a_thread_is_woken_for_a_hand_over_and_can_still_write(holdfast):
    stop = threading.Event()

    def handle(partition):
        assert not partition.wait(0)
        stop.set()
        assert partition.wait()
        assert partition.is_held
        with pytest.raises(LockLost, match="handed over"):
            partition.check()
        holdfast.kv.put("woken-position", "1", held_by=partition)

    partitions = holdfast.partitions("woken", count=1)
    partitions.work(handle, stop=stop)
    assert holdfast.kv.get("woken-position") is not None
    until(lambda: partitions.inspect()["workers"] == [])


def test_an_exit_in_one_thread_stops_the_worker(holdfast):
    with pytest.raises(SystemExit):
        holdfast.partitions("exits", count=2).work(
            lambda one: one.wait() if one.index else sys.exit()
        )


def test_a_thread_that_ignores_the_hand_over_fails_the_worker(holdfast):
    stop, end = threading.Event(), threading.Event()
    partitions = holdfast.partitions("hangs", count=1)
    with pytest.raises(Stuck, match="partitions 0"):
        partitions.work(lambda _one: stop.set() or end.wait(), stop=stop, grace=0, ttl=10)
    end.set()


@pytest.mark.parametrize("end", ["cancel", "close", "shutdown"])
def test_a_task_can_save_its_progress_after_a(end, holdfast, holdfast_cluster):
    async def main():
        hf, started = aio.connect(holdfast_cluster.endpoints, ttl=120), []

        async def handle(partition):
            try:
                started.append(partition)
                await asyncio.Event().wait()
            finally:
                await hf.kv.put(f"saved-{end}", "1", held_by=partition)
                await hf.kv.put(f"saved-{end}", "2", held_by=partition)

        work = asyncio.ensure_future(hf.partitions(f"saves-{end}", count=1).work(handle))
        await soon(lambda: started)
        if end == "cancel":
            work.cancel()
            with pytest.raises(asyncio.CancelledError):
                await work
        elif end == "close":
            await asyncio.gather(hf.close(), work)

    asyncio.run(main())
    assert holdfast.kv.get(f"saved-{end}").value == "2"
    until(lambda: holdfast.partitions(f"saves-{end}", count=1).inspect()["workers"] == [])


def test_the_program_of_the_guide_exits_after_sigterm(holdfast_cluster, monkeypatch):
    monkeypatch.setenv("HOLDFAST_ENDPOINTS", holdfast_cluster.endpoints)
    guide = (ROOT / "docs/guides/partitions.md").read_text(encoding="utf-8")
    [program] = re.findall(r"```python\n(.*?)```", guide, re.DOTALL)
    with subprocess.Popen([sys.executable, "-uc", program], stdout=subprocess.PIPE) as worker:
        try:
            assert b"polling" in worker.stdout.readline()
            worker.terminate()
            worker.communicate(timeout=120)
        finally:
            worker.kill()
    assert worker.returncode == 0
