"""What the threads and tasks of a lock's block see when the block fails or is cancelled."""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import anyio
import pytest
from granting_node import ENDPOINT, GrantingNode
from until import PATIENCE, soon

from holdfast_client import LockLost, aio, connect
from holdfast_client._aio import tenancy

CHECKS = {"check", "is_held", "remaining"}


@pytest.fixture(autouse=True)
def node(monkeypatch):
    return GrantingNode(monkeypatch)


def stop_signals(held):
    """Returns the members that tell the caller to stop."""
    signals = {"is_held": not held.is_held, "remaining": held.remaining == 0}
    signals["lost"] = held.lost
    try:
        held.check()
    except LockLost:
        signals["check"] = True
    return {name for name, is_set in signals.items() if is_set}


def in_another_thread(function, *args, **options):
    with ThreadPoolExecutor() as pool:
        return pool.submit(function, *args, **options).result()


def threaded_block(body, **options):
    with connect(ENDPOINT, **options) as hf:
        try:
            with hf.lock("x") as held:
                body()
        except ZeroDivisionError:
            assert not held.lost
    return held


def asyncio_block(body, **options):
    async def main():
        async with aio.connect(ENDPOINT, **options) as hf:
            try:
                async with hf.lock("x") as held:
                    body()
            except ZeroDivisionError:
                assert not held.lost
        return held

    return asyncio.run(main())


both_apis = pytest.mark.parametrize("block", [threaded_block, asyncio_block])


@both_apis
def test_without_abort_on_failure_lost_stays_false_after_a_failed_block(block, caplog):
    held = block(lambda: 1 / 0, abort_on_failure=False)
    assert (in_another_thread(stop_signals, held), caplog.text) == (CHECKS, "")


@both_apis
def test_a_failed_block_sets_lost_for_its_helpers(block, caplog):
    held = block(lambda: 1 / 0)
    assert in_another_thread(stop_signals, held) == {*CHECKS, "lost"}
    assert (held.loss, caplog.text) == (None, "")


@both_apis
@pytest.mark.parametrize("aborts", [False, True])
def test_a_block_that_returns_does_not_set_lost(block, aborts, caplog):
    held = block(lambda: None, abort_on_failure=aborts)
    assert (in_another_thread(stop_signals, held), caplog.text) == (CHECKS, "")


class Probe:
    """A blocking function that reads its grant when the test lets it continue."""

    def __init__(self):
        self.held = self.signals = None
        self._continues = threading.Event()

    def __call__(self, held):
        self.held = held
        self._continues.wait(PATIENCE)
        self.signals = stop_signals(held)

    async def read(self):
        self._continues.set()
        await soon(lambda: self.signals is not None)
        return self.signals


def in_executor(function, held):
    return asyncio.get_running_loop().run_in_executor(None, function, held)


def in_anyio(function, held):
    return anyio.to_thread.run_sync(function, held, abandon_on_cancel=True)


def in_subtask(function, held):
    return asyncio.gather(aio.run_blocking(function, held))


async def hold(hf, body):
    async with hf.lock("x") as held:
        await body(held)


async def cancel(hf, work, *probes):
    task = asyncio.ensure_future(work)
    await soon(lambda: all(probe.held for probe in probes))
    task.cancel()
    for _ in range(3):  # The round trips let the cancellation reach every subtask.
        await hf.call("kv.get", {"key": "any"})


EXECUTORS = [asyncio.to_thread, in_executor, in_anyio]


@pytest.mark.parametrize(
    ("call", "aborts"),
    [(call, False) for call in EXECUTORS]
    + [(call, True) for call in [*EXECUTORS, aio.run_blocking, in_subtask]],
)
def test_a_cancelled_block_tells_its_thread_to_stop(node, call, aborts, monkeypatch):
    sets_lost = aborts or call is not in_anyio
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", PATIENCE if aborts else 0.01)

    async def main():
        hf, probe = aio.connect(ENDPOINT, abort_on_failure=aborts), Probe()
        await cancel(hf, hold(hf, lambda held: call(probe, held)), probe)
        await soon(lambda: aborts or not probe.held.is_held)
        assert node.of("lock.release") == []
        assert await probe.read() == ({*CHECKS, "lost"} if sets_lost else CHECKS)
        await soon(lambda: node.of("lock.release"))
        assert probe.held.loss is None

    asyncio.run(main())


@pytest.mark.parametrize("call", EXECUTORS)
def test_without_abort_on_failure_a_thread_has_a_margin_to_finish(node, call, monkeypatch):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", PATIENCE)

    async def main():
        hf, probe = aio.connect(ENDPOINT, abort_on_failure=False), Probe()
        await cancel(hf, hold(hf, lambda held: call(probe, held)), probe)
        assert (in_another_thread(stop_signals, probe.held), node.of("lock.release")) == (set(), [])
        assert await probe.read() == set()
        await soon(lambda: node.of("lock.release"))

    asyncio.run(main())


def test_the_margin_of_a_cancelled_block_is_measured_on_the_clients_clock(monkeypatch):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", 1_000)

    async def main():
        hf, probe, states = aio.connect(ENDPOINT, abort_on_failure=False), Probe(), []
        await cancel(hf, hold(hf, lambda held: asyncio.to_thread(probe, held)), probe)
        context = probe.held._context
        cancelled_at = context.now()
        for seconds in [900, 1_000]:
            with monkeypatch.context() as patch:
                patch.setattr(context, "now", lambda s=seconds: cancelled_at + s * 1000)
                states.append(probe.held._is_cancelled)
        await probe.read()
        assert states == [False, True]

    asyncio.run(main())


def test_without_abort_on_failure_the_function_of_run_blocking_finishes(monkeypatch):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", 0)

    async def main():
        hf, probe = aio.connect(ENDPOINT, abort_on_failure=False), Probe()
        await cancel(hf, hold(hf, lambda held: aio.run_blocking(probe, held)), probe)
        assert await probe.read() == set()

    asyncio.run(main())


@pytest.mark.parametrize(("call", "aborts"), [(asyncio.to_thread, False), (aio.run_blocking, True)])
def test_a_cancelled_block_does_not_set_lost_for_a_watchdog(call, aborts, monkeypatch):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", 0)

    async def main():
        hf = aio.connect(ENDPOINT, abort_on_failure=aborts)
        probe, watchdog, tasks = Probe(), Probe(), []

        async def body(held):
            tasks.append(asyncio.ensure_future(call(watchdog, held)))
            await call(probe, held)

        await cancel(hf, hold(hf, body), probe, watchdog)
        signals = await watchdog.read() | in_another_thread(stop_signals, probe.held)
        assert ("lost" in signals, "lost" in await probe.read()) == (False, True)

    asyncio.run(main())


def test_the_thread_of_a_cancelled_subtask_may_finish_under_the_block():
    async def main():
        hf, probe = aio.connect(ENDPOINT), Probe()
        async with hf.lock("x") as held:
            await cancel(hf, aio.run_blocking(probe, held), probe)
            assert await probe.read() == set()

    asyncio.run(main())


def test_the_cleanup_of_a_cancelled_block_still_holds_the_lock():
    async def main():
        hf, probe, cleanup = aio.connect(ENDPOINT), Probe(), Probe()

        async def body(held):
            try:
                await aio.run_blocking(probe, held)
            finally:
                await aio.run_blocking(cleanup, held)

        await cancel(hf, hold(hf, body), probe)
        assert (await probe.read(), await cleanup.read()) == ({*CHECKS, "lost"}, set())

    asyncio.run(main())


def lead(hf, body):
    return hf.election("x").run_while_leading("", body)


@pytest.mark.parametrize(
    ("form", "call", "expected"),
    [
        (hold, asyncio.to_thread, ["was told to stop"]),
        (hold, aio.run_blocking, ["was cancelled", "`check()`"]),
        (lead, asyncio.to_thread, ["was told to stop"]),
        (lead, aio.run_blocking, ["was cancelled"]),
    ],
)
def test_the_report_of_a_stuck_thread_gives_only_advice_that_works(
    form, call, expected, monkeypatch, caplog
):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", 0.01)

    async def main():
        hf, probe = aio.connect(ENDPOINT), Probe()
        await cancel(hf, form(hf, lambda held: call(probe, held)), probe)
        await soon(lambda: "is stuck" in caplog.text)
        await probe.read()

    asyncio.run(main())
    phrases = ["was told to stop", "was cancelled", "`check()`"]
    assert [one for one in phrases if one in caplog.text] == expected


@pytest.mark.parametrize(
    ("form", "aborts", "is_told"), [(hold, False, False), (hold, True, True), (lead, False, True)]
)
def test_the_time_until_a_stuck_report_starts_with_the_order(form, aborts, is_told, monkeypatch):
    expected = []
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", PATIENCE)
    monkeypatch.setattr(tenancy.Tenancy, "_expect_stop", lambda *_: expected.append(True))

    async def main():
        hf, probe = aio.connect(ENDPOINT, abort_on_failure=aborts), Probe()
        await cancel(hf, form(hf, lambda held: asyncio.to_thread(probe, held)), probe)
        was_told = bool(expected)
        await probe.read()
        assert was_told == is_told

    asyncio.run(main())


def test_a_thread_that_ignores_a_loss_is_reported_as_told_to_stop(node, monkeypatch, caplog):
    monkeypatch.setattr(tenancy.Tenancy, "stop_within", 0.01)

    async def main():
        hf, probe = aio.connect(ENDPOINT), Probe()
        task = asyncio.ensure_future(hold(hf, lambda held: aio.run_blocking(probe, held)))
        await soon(lambda: probe.held)
        node.tell_holder(event="lost", key="k", reason="broken")
        await soon(lambda: "is stuck" in caplog.text)
        await probe.read()
        with pytest.raises(LockLost):
            await task

    asyncio.run(main())
    assert "was told to stop, and another client may have taken over" in caplog.text


def test_a_kept_grant_does_not_hide_the_exception_of_a_background_task(caplog):
    async def main():
        hf, kept = aio.connect(ENDPOINT), []

        async def body(held):
            kept.append(held)
            raise ZeroDivisionError

        asyncio.ensure_future(hold(hf, body))
        await soon(lambda: "never retrieved" in caplog.text)

    asyncio.run(main())
