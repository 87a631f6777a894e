"""Locks of the threaded client, against a real cluster."""

from __future__ import annotations

import gc
import os
import pickle
import signal
import threading
from types import SimpleNamespace

import pytest
from until import until

from holdfast_client import HoldfastError, LockHeld, LockLost, WaitTimeout, connect
from holdfast_client._sync.pending import LoopTask
from holdfast_client._sync.runner import Runner


def test_a_block_holds_the_lock_and_releases_it(holdfast):
    with holdfast.lock("jobs/42", wait=30) as held:
        assert not held.lost
        assert 0 < held.remaining < 15
        assert holdfast.lock("jobs/42").locked()
        first = held.token
    assert not holdfast.lock("jobs/42").locked()
    with holdfast.lock("jobs/42") as held:
        assert held.token > first


def test_who_does_not_get_it_learns_who_has_it(holdfast):
    with holdfast.lock("jobs/42"):
        assert holdfast.lock("jobs/42").acquire(blocking=False) is None
        with pytest.raises(WaitTimeout) as late:
            holdfast.lock("jobs/42").acquire(timeout=0.1)
        assert isinstance(late.value, TimeoutError)
        assert str(os.getpid()) in str(late.value)
        assert late.value.position == 1
        assert late.value.holders[0]["owner"].endswith(f":{os.getpid()}")
        with pytest.raises(LockHeld), holdfast.lock("jobs/42", wait=0):
            pytest.fail("it is held")


def test_acquire_and_release_by_hand(holdfast):
    lock = holdfast.lock("jobs/42")
    with pytest.raises(RuntimeError):
        lock.release()
    assert lock.acquire(blocking=False)
    assert lock.held is not None
    assert lock.release() is True
    assert lock.held is None


def test_a_waiting_thread_gets_it_after_the_release(holdfast):
    tokens = []

    def wait():
        with holdfast.lock("jobs/42") as held:
            tokens.append(held.token)

    with holdfast.lock("jobs/42") as held:
        waiting = [threading.Thread(target=wait) for _ in range(3)]
        for thread in waiting:
            thread.start()
        until(lambda: holdfast.lock("jobs/42").inspect()["waiterCount"] == 3)
        assert tokens == []
    for thread in waiting:
        thread.join()
    assert held.token < tokens[0] < tokens[1] < tokens[2]


def test_the_end_of_a_block_tells_that_the_lock_was_lost(holdfast):
    told = []
    with pytest.raises(LockLost) as lost, holdfast.lock("x", on_lost=told.append) as held:
        assert holdfast.lock("x").break_(held.token, "stuck", force=True)
        until(lambda: held.lost)
        with pytest.raises(LockLost):
            held.check()
        with pytest.raises(HoldfastError, match="NOT_HELD"):
            holdfast.kv.put("result", "late", held_by=held)
    assert lost.value.reason == "broken"
    assert "stuck" in str(lost.value)
    until(lambda: told)


def test_an_error_of_the_work_is_not_replaced(holdfast):
    with pytest.raises(ZeroDivisionError), holdfast.lock("x") as held:
        holdfast.lock("x").break_(held.token, reason="stuck", force=True)
        until(lambda: held.lost)
        raise ZeroDivisionError
    with pytest.raises(ZeroDivisionError), holdfast.lock("x"):
        raise ZeroDivisionError
    assert not holdfast.lock("x").locked()


def test_the_holder_is_asked_for_it(holdfast):
    asked = []
    with holdfast.lock("x") as held:
        held.on_yield_asked(asked.append)
        held.annotate("3 of 7 tables")
        with pytest.raises(TypeError, match="why"):
            holdfast.lock("x").ask_to_yield(why="deploy")
        holdfast.lock("x").ask_to_yield(reason="deploy", grace="30s")
        until(lambda: asked)
        assert (asked[0].why, asked[0].grace) == ("deploy", 30)
        until(lambda: "progress" in holdfast.lock("x").inspect()["holders"][0])


def test_expect_declares_what_is_normal(holdfast):
    def declared(name):
        uses = holdfast.call("diagnosis.explain", {"name": name})["uses"]
        return [use["expected"] for use in uses if "expected" in use]

    holdfast.lock(["normal/a", "normal/b"]).expect(hold="10m")
    holdfast.election("normal/e").expect(permanent=True)
    holdfast.queue("normal/q").expect(hold=30, wait="1h")
    assert declared("normal/b") == [{"holdMs": 600_000}]
    assert declared("normal/e") == [{"permanent": True}]
    assert declared("normal/q") == [{"holdMs": 30_000, "waitMs": 3_600_000}]
    holdfast.election("normal/e").expect()
    assert declared("normal/e") == []


def test_readers_several_names_and_semaphores(holdfast):
    with holdfast.lock("r", shared=True) as one, holdfast.lock("r", shared=True) as other:
        assert one.token == other.token
        assert holdfast.lock("r").acquire(blocking=False) is None
    with holdfast.lock(["a", "b"]):
        assert holdfast.lock("b").acquire(blocking=False) is None
    with holdfast.semaphore("pool", 2), holdfast.semaphore("pool", 2):
        assert holdfast.semaphore("pool", 2).acquire(blocking=False) is None


def test_a_deadlock_is_refused(holdfast):
    with holdfast.lock("x", actor="t1"), pytest.raises(HoldfastError) as refused:
        holdfast.lock("x", actor="t1").acquire()
    assert refused.value.code == "ALREADY_IN_LINE"


def test_a_session_ends_with_all_that_is_on_it(holdfast):
    with holdfast.session(ttl=3) as session:
        held = session.lock("x").acquire()
        holdfast.kv.put("here", "1", session=session)
    assert held.lost
    assert session.lost
    assert holdfast.kv.get("here") is None
    assert not holdfast.lock("x").locked()


def test_an_interrupted_thread_leaves_the_queue(holdfast):
    def waiters():
        return holdfast.lock("x").inspect()["waiterCount"]

    def interrupt():
        until(lambda: waiters() == 1)
        signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

    with holdfast.lock("x"):
        threading.Thread(target=interrupt).start()
        with pytest.raises(KeyboardInterrupt):
            holdfast.lock("x").acquire()
        until(lambda: waiters() == 0)
    with holdfast.lock("x", wait=10):
        pass


def test_what_was_granted_to_an_interrupted_thread_is_given_back():
    runner, given_back = Runner(), threading.Event()

    async def grant():
        return SimpleNamespace(give_back_unused=given_back.set)

    task = LoopTask(runner.loop, grant())
    runner.soon(task.begin)
    assert task.wakeup.wait(10)
    runner.soon(task.abandon)  # the signal came after the grant, and before its thread had it
    assert given_back.wait(10)
    runner.stop()


def test_a_client_that_nobody_uses_ends_unless_it_holds_something(holdfast, holdfast_cluster):
    def threads():
        return [one for one in threading.enumerate() if one.name == "holdfast"]

    before = len(threads())
    client = connect(holdfast_cluster.endpoints)
    client.lock("x").acquire().release()
    assert len(threads()) == before + 1
    del client
    until(lambda: gc.collect() >= 0 and len(threads()) == before)

    connect(holdfast_cluster.endpoints).lock("x").acquire()
    gc.collect()
    with pytest.raises(WaitTimeout):
        holdfast.lock("x").acquire(timeout=0.5)


def test_a_forked_child_has_locks_of_its_own(holdfast):
    reader, writer = os.pipe()
    with holdfast.lock("x") as held:
        child = os.fork()
        if child == 0:
            try:
                answer = (
                    held.lost,
                    holdfast.lock("x").acquire(blocking=False),
                    holdfast.lock("y").acquire().lost,
                    holdfast.lock("y").inspect()["holders"][0]["owner"].endswith(f":{os.getpid()}"),
                )
                held.release()
                os.write(writer, pickle.dumps(answer))
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        assert pickle.loads(os.read(reader, 10_000)) == (True, None, False, True)
        held.confirm()
    os.close(reader)
    os.close(writer)


def test_errors_cross_processes():
    error = pickle.loads(pickle.dumps(WaitTimeout("late", code="WAIT_TIMEOUT", details={"a": 1})))
    assert (str(error), error.code, error.details) == ("late", "WAIT_TIMEOUT", {"a": 1})
    assert pickle.loads(pickle.dumps(LockLost("gone", reason="broken"))).reason == "broken"
