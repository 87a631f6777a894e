"""The asyncio client connects without the application's thread pools."""

from __future__ import annotations

import asyncio
import contextvars
import os
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from test_runtimes import output_of
from test_socket import Events
from until import PATIENCE

from holdfast_client import _threads, aio
from holdfast_client._aio.own_thread import in_own_thread
from holdfast_client._aio.socket import Socket


@pytest.mark.parametrize("runner", ["asyncio", "uvloop"])
def test_the_lookup_and_the_token_function_get_their_own_threads(holdfast, monkeypatch, runner):
    variable, seen, resolve = contextvars.ContextVar("tenant"), set(), socket.getaddrinfo

    def recorded(step, result):
        seen.add((step, variable.get(None), threading.current_thread().daemon))
        return result

    async def main():
        loop, finished = asyncio.get_running_loop(), threading.Event()
        loop.set_default_executor(ThreadPoolExecutor(1))
        loop.run_in_executor(None, finished.wait)
        variable.set("a")
        endpoints = os.environ["HOLDFAST_ENDPOINTS"].replace("127.0.0.1", "localhost")
        try:
            async with aio.connect(endpoints, token=lambda: recorded("token", "")) as hf:
                await hf.kv.get("any", timeout=PATIENCE)
        finally:
            finished.set()

    monkeypatch.setattr(socket, "getaddrinfo", lambda *args: recorded("lookup", resolve(*args)))
    pytest.importorskip(runner).run(main())
    assert seen == {("token", "a", True), ("lookup", "a", True)}


def test_uvloop_dials_an_address_without_its_resolver():
    async def main(port):
        asyncio.get_running_loop().getaddrinfo, events = None, Events()
        await Socket(f"ws://127.0.0.1:{port}/v1/ws", events, None).ended
        assert events.frames == ["connection refused"]

    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        pytest.importorskip("uvloop").run(main(closed.getsockname()[1]))


def test_the_pool_is_used_if_no_thread_can_be_started(monkeypatch):
    def fail(*_):
        raise RuntimeError("can't start new thread")

    async def main():
        return await in_own_thread(lambda: "token")

    monkeypatch.setattr(_threads, "start_native", fail)
    assert asyncio.run(main()) == "token"


UNDER_GEVENT = """
    from gevent import monkey
    {before}
    import asyncio, os, time, uvloop

    async def main():
        {inside}
        from holdfast_client import aio
        endpoints = os.environ["HOLDFAST_ENDPOINTS"].replace("127.0.0.1", "{host}")
        async with aio.connect(endpoints, token=lambda: "") as hf:
            print(await hf.kv.get("any"), flush=True)
        os._exit(0)  # The loop would wait forever for its executor to shut down.

    {runner}.run(main())
"""
PATCH = "monkey.patch_all()"
FILL = "[asyncio.get_running_loop().run_in_executor(None, time.sleep, 600) for _ in range(32)]"


@pytest.mark.parametrize(
    "parts",
    [
        {"before": PATCH, "inside": "", "runner": "uvloop", "host": "localhost"},
        {"before": "", "inside": PATCH, "runner": "asyncio", "host": "127.0.0.1"},
        {"before": PATCH, "inside": FILL, "runner": "asyncio", "host": "localhost"},
    ],
    ids=["uvloop", "patched inside the loop", "full pool"],
)
def test_the_client_connects_under_gevent(holdfast, parts):
    pytest.importorskip("gevent")
    pytest.importorskip("uvloop")
    out, _ = output_of(UNDER_GEVENT.format(**parts))
    assert out.strip() == "None"
