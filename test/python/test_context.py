"""The context variables of callbacks, handlers and log records."""

from __future__ import annotations

import asyncio
import logging
from contextvars import ContextVar, copy_context

import pytest
from until import soon, until

from holdfast_client import aio, connect

request = ContextVar("request", default=None)


def within(name, function, *args, **options):
    context = copy_context()
    context.run(request.set, name)
    return context.run(function, *args, **options)


class Seen(dict):
    def note(self, name):
        return lambda _event: self.update({name: request.get()})

    def register(self, name, add_listener):
        within(name, add_listener, self.note(name))


@pytest.fixture
def seen():
    found = Seen()
    handler = logging.Handler()
    handler.addFilter(lambda record: "<Held" in record.getMessage())
    handler.emit = found.note("log")
    logging.getLogger("holdfast").addHandler(handler)
    yield found
    logging.getLogger("holdfast").removeHandler(handler)


EXPECTED = {name: name for name in ("state", "log", "lost", "yield", "change", "waiting")}


def disturb(other, token):
    other.kv.put("map/1", "")
    other.lock("a").ask_to_yield()
    other.lock("a").break_(token, "test", force=True)


def test_threaded_callbacks_run_in_the_context_that_registered_them(holdfast, seen):
    first = holdfast.lock("a").acquire()

    def on_waiting(_place):
        seen["waiting"] = request.get()
        first.release()

    with connect() as hf:
        seen.register("state", hf.on_state)
        view = within("other", hf.kv.live, "map/")
        seen.register("change", view.on_change)
        held = within("log", hf.lock("a", on_waiting=on_waiting).acquire)
        seen.register("lost", held.on_lost)
        seen.register("yield", held.on_yield_asked)
        disturb(holdfast, held.token)
        until(lambda: len(seen) == len(EXPECTED))
        assert seen == {**EXPECTED, "waiting": "log"}


def test_asyncio_callbacks_run_in_the_context_that_registered_them(holdfast, seen):
    async def main():
        async with aio.connect() as hf:
            seen.register("state", hf.on_state)
            view = await within("other", asyncio.ensure_future, hf.kv.live("map/"))
            seen.register("change", view.on_change)
            held = await within("log", asyncio.ensure_future, hf.lock("a").acquire())
            seen.register("lost", held.on_lost)
            seen.register("yield", held.on_yield_asked)
            lock = hf.lock("a", on_waiting=seen.note("waiting"))
            waiting = within("waiting", asyncio.ensure_future, lock.acquire())
            await soon(lambda: "waiting" in seen)
            disturb(holdfast, held.token)
            await waiting
            await soon(lambda: len(seen) == len(EXPECTED))
            assert seen == EXPECTED

    asyncio.run(main())


def test_each_threaded_handler_starts_in_the_context_of_the_worker(holdfast):
    found = []

    def handle(_item):
        found.append(request.get())
        request.set("item")

    holdfast.queue("q").push_all([1, 2])
    within("worker", holdfast.queue("q").work, handle, until_empty=True)
    assert found == ["worker", "worker"]


def test_token_function_runs_in_the_context_of_connect(holdfast):
    found = []
    with within("setup", connect, token=lambda: found.append(request.get()) or "") as hf:
        within("other", hf.kv.get, "a")
    assert set(found) == {"setup"}
