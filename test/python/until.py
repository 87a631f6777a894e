"""Waiting for a condition, with a limit that a busy machine does not reach."""

from __future__ import annotations

import asyncio
import time
from typing import Any, Callable

from holdfast_client import Client, HoldfastError, connect
from holdfast_pytest.cluster import Cluster

PATIENCE = 30.0
RESTART_PATIENCE = 120.0


def until(condition: Callable[[], Any]) -> Any:
    end = time.monotonic() + PATIENCE
    while not (result := condition()):
        assert time.monotonic() < end, "the condition was not met in time"
        time.sleep(0.01)
    return result


async def soon(condition: Callable[[], Any]) -> Any:
    end = time.monotonic() + PATIENCE
    while not (result := condition()):
        assert time.monotonic() < end, "the condition was not met in time"
        await asyncio.sleep(0.01)
    return result


def kill_leader(client: Client, cluster: Cluster) -> None:
    """Waits for the previous victim first, because two dead nodes would cost the quorum."""
    for endpoint in cluster.endpoints.split(","):
        with connect(endpoint, discover=False) as one:
            one.kv.get("any", timeout=RESTART_PATIENCE)

    def killed() -> Any:
        try:
            return cluster.kill_leader(client)
        except (HoldfastError, RuntimeError):
            return None  # there is none at the moment
        except ProcessLookupError:
            return None  # the leader was restarted, and its new pid has not been reported yet

    until(killed)
