"""Each way in which a program can hold something, in both APIs and in virtual time."""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import Future

import pytest
from granting_node import ENDPOINT, GrantingNode
from virtual_time import Signal, VirtualTime

from holdfast_client import aio, connect

#: All forms use the default TTL and margin of a client.
TTL, MARGIN = 15, 3
HANDLES = "lock, leadership, claimed item, claimed run"
FORMS = f"{HANDLES}, block, leader, partition, item, run, tick".split(", ")
#: The result of a call that has not returned.
CONTINUES = "continues"
#: The row of a form to which a test does not apply.
NOT_OFFERED = None


def each_form(table):
    """Runs a test for each form and its row. A key of `table` lists forms, separated by commas."""
    rows = [(form, row) for forms, row in table.items() for form in forms.split(", ")]
    assert sorted(form for form, _ in rows) == sorted(FORMS), "the table must list each form once"
    cases = [pytest.param(form, row, id=form) for form, row in rows if row is not NOT_OFFERED]
    return pytest.mark.parametrize(("form", "expected"), cases)


class Work:
    """A client, and a function that runs until the test lets it return.

    A form with a handle calls the function itself, and then ends the hold as a program would.
    """

    def __init__(self, monkeypatch):
        self.time, self.node = VirtualTime(monkeypatch), GrantingNode(monkeypatch)
        self.hf = None
        #: The argument of each call of the function.
        self.calls = []
        #: The reasons that `on_lost` has received, and the errors that `on_error` has received.
        self.told, self.errors = [], []
        self._failure = None
        self._is_over = False

    def start(self, form, *, looks=True, **options):
        """Unless `looks` is true, the function does nothing that could reveal an order to stop."""
        self.form, self._looks = form, looks
        self.options = {"stop": self.stop, "on_error": self._on_error, **options}
        self._main = self.call(lambda: self._perform(form))
        self.node.sent()

    def _on_error(self, error, _held):
        self.errors.append(error)

    def _enter(self, held):
        self.calls.append(held)
        self._failure = None
        if self._looks:
            held.on_lost(lambda loss: self.told.append(loss.reason))

    def _leave(self):
        if self._failure is not None:
            raise self._failure

    @property
    def held(self):
        return self.calls[-1]

    @property
    def result(self):
        return result_of(self._main)

    def is_one_of(self, forms):
        return self.form in forms.split(", ")

    def finish(self, failure=None):
        self._failure = failure
        self._let_return()
        self.time.settle()

    def close(self):
        return self.call(self.hf.close)

    def end(self):
        self._is_over, self.node.unanswered = True, set()
        self.finish()
        closed = self.close()
        for _ in range(20):
            if not closed.done():
                self.time.advance(1)
        closed.result(0)


def result_of(future):
    """Returns the result, the type of the exception, or `CONTINUES`."""
    if not future.done():
        return CONTINUES
    return future.result() if future.exception() is None else type(future.exception())


class ThreadedWork(Work):
    is_threaded = True
    cancellations = 0

    def connect(self, **options):
        self.hf, self.stop = connect(ENDPOINT, **options), threading.Event()
        self._returns = Signal(self.time)

    def call(self, function):
        future = Future()

        def run():
            try:
                future.set_result(function())
            except Exception as error:
                future.set_exception(error)

        self.time.start(run)
        self.time.settle()
        return future

    def follow(self, stream):
        """Returns a list that receives the events, and the future of the loop that reads them."""
        events = []
        return events, self.call(lambda: events.extend(stream()))

    def drain(self):
        self.stop.set()
        self.time.advance(0.1)  # The worker polls the event.

    def _let_return(self):
        self._returns.set()

    def _function(self, held):
        self._enter(held)
        if not self._is_over:
            self._returns.wait()
        self._leave()

    def _perform(self, form):
        hf, function = self.hf, self._function
        if form in ("lock", "leadership"):
            held = hf.lock("a").acquire() if form == "lock" else hf.election("a").campaign()
            function(held)
            return held.release()
        if form == "claimed item":
            [item] = hf.queue("q").claim(wait=60)
            function(item)
            return item.ack()
        if form == "claimed run":
            run = hf.schedule("a", every="1h").claim()
            function(run)
            return run.done()
        if form == "block":
            with hf.lock("a") as held:
                return function(held)
        return _call_with_function(self, form, function)


class AsyncioWork(Work):
    is_threaded = False

    def connect(self, **options):
        async def make_events():
            self.stop, self._returns = asyncio.Event(), asyncio.Event()

        self.hf, self.cancellations = aio.connect(ENDPOINT, **options), 0
        self._loop = self.time.new_loop()
        self.time.start(self._loop.run_forever)
        self.call(make_events)

    def call(self, function):
        async def run():
            return await function()

        future = asyncio.run_coroutine_threadsafe(run(), self._loop)
        self.time.settle()
        return future

    def cancel(self):
        """Cancels the task of the form. Returns True if the task has raised `CancelledError`."""
        self._loop.call_soon_threadsafe(self._task.cancel)
        self.time.settle()
        return self._task.cancelled()

    def follow(self, stream):
        async def read():
            async for event in stream():
                events.append(event)

        events = []
        return events, self.call(read)

    def drain(self):
        self._loop.call_soon_threadsafe(self.stop.set)
        self.time.advance(0.1)

    def end(self):
        async def cancel_the_rest():
            for task in asyncio.all_tasks() - {asyncio.current_task()}:
                task.cancel()

        super().end()
        self.call(cancel_the_rest)
        self._loop.call_soon_threadsafe(self._loop.stop)
        self.time.settle()
        self._loop.close()

    def _let_return(self):
        self._loop.call_soon_threadsafe(self._returns.set)

    async def _function(self, held):
        self._enter(held)
        await self._wait()
        self._returns.clear()
        self._leave()

    async def _wait(self):
        """A cancelled function continues to wait, as it would during a long cleanup."""
        try:
            if not self._is_over:
                await self._returns.wait()
        except asyncio.CancelledError:
            self.cancellations += 1
            await self._wait()

    async def _perform(self, form):
        self._task = asyncio.current_task()
        hf, function = self.hf, self._function
        if form in ("lock", "leadership"):
            held = await (hf.lock("a").acquire() if form == "lock" else hf.election("a").campaign())
            await function(held)
            return await held.release()
        if form == "claimed item":
            [item] = await hf.queue("q").claim(wait=60)
            await function(item)
            return await item.ack()
        if form == "claimed run":
            run = await hf.schedule("a", every="1h").claim()
            await function(run)
            return await run.done()
        if form == "block":
            async with hf.lock("a") as held:
                return await function(held)
        return await _call_with_function(self, form, function)


def _call_with_function(work, form, function):
    hf, options = work.hf, work.options
    return {
        "leader": lambda: hf.election("a").run_while_leading("", function),
        "partition": lambda: hf.partitions("a", count=1).work(function, **options),
        "item": lambda: hf.queue("q").work(function, ttl=TTL, **options),
        "run": lambda: hf.job("a", every="1h").work(function, **options),
        "tick": lambda: hf.schedule("a", every="1h").run(function),
    }[form]()
