"""A callback that blocks does not hide the loss of another lock."""

from __future__ import annotations

import asyncio
import contextvars
import threading

import pytest
from test_runtimes import output_of
from virtual_time import Signal
from work_forms import ThreadedWork

from holdfast_client._sync import callbacks, runner

#: Slightly more than a loss callback waits with the default margin.
WAIT = 1.501


class Program(ThreadedWork):
    def __init__(self, monkeypatch):
        super().__init__(monkeypatch)
        self.started, self.gates = [], {}
        grant = self.node._grant
        self.node._grant = lambda op: {**grant(op), "key": self.node.requests[-1]["params"]["name"]}

    def hold(self, name, **how):
        self.node.granted = None
        return self.call(self.hf.lock(name, **how).acquire).result(0)

    def quick(self, label):
        return lambda _event: self.started.append(label)

    def blocking(self, label):
        gate = self.gates[label] = Signal(self.time)
        return lambda _event: (self.started.append(label), gate.wait())

    def unblock(self, label):
        self.gates[label].set()
        self.time.settle()

    def tell(self, event, *names):
        for name in names:
            self.node.tell_holder(event=event, key=name, reason="broken")
            self.time.settle()

    def after(self, seconds):
        self.time.advance(seconds)
        return self.started


@pytest.fixture(autouse=True)
def _spare_threads_in_the_runners_time(monkeypatch):
    """`VirtualTime` replaces the runner's names later, so each call looks them up."""
    monkeypatch.setattr(callbacks, "clock", lambda: runner.clock())  # noqa: PLW0108
    monkeypatch.setattr(callbacks, "Wakeup", lambda: runner.Wakeup())  # noqa: PLW0108


@pytest.fixture
def program(monkeypatch):
    program = Program(monkeypatch)
    program.connect()
    yield program
    for label in program.gates:
        program.unblock(label)
    program.end()
    program.time.advance(1)
    assert not program.time.sleepers, "a thread has outlived the client"


@pytest.mark.parametrize(
    ("options", "limit", "wait"),
    [
        ({}, None, 1.5),
        ({"ttl": 1}, None, 0.1),
        ({"margin": 0}, None, 0.005),
        ({}, 2, 0.2),
        ({"ttl": 100, "margin": 20}, None, 5),
    ],
)
def test_all_losses_move_after_half_of_the_margin(program, options, limit, wait):
    program.connect(**options)
    program.node.limit = limit
    names = [f"{n:02}" for n in range(40)]
    for name in names:
        program.hold(name, on_lost=program.blocking(name))
    program.tell("lost", *names)
    assert program.after(wait * 0.9) == names[:1]
    assert sorted(program.after(wait * 0.2)) == names


def test_a_loss_with_a_shorter_margin_moves_first(program):
    for name, program.node.limit in [("a", None), ("b", None), ("c", 1)]:
        program.hold(name, on_lost=program.blocking(name))
    program.tell("lost", *"abc")
    assert program.after(0.101) == ["a", "c"]
    assert program.after(1.4) == ["a", "c", "b"]


def test_quick_callbacks_keep_their_order_and_their_thread(program):
    seen = []
    for name in "abc":
        program.hold(name).on_lost(lambda _, name=name: seen.append((name, threading.get_ident())))
    program.tell("leaseEnded", "")
    program.after(WAIT)
    assert seen == [(name, seen[0][1]) for name in "abc"]


def test_the_clients_own_loss_callbacks_wait_for_earlier_callbacks_that_have_moved(program):
    program.hf.on_lost(program.blocking("first"))
    program.hf.on_lost(program.quick("second"))
    for name in "ab":
        program.hold(name, on_lost=program.blocking(name))
    program.tell("lost", "a", "b")
    program.tell("leaseEnded", "")
    assert program.after(5) == ["a", "b"]
    program.unblock("a")
    assert program.after(5) == ["a", "b"]
    program.unblock("b")
    assert program.after(5) == ["a", "b", "first"]
    program.unblock("first")
    assert program.started == ["a", "b", "first", "second"]


def test_only_a_loss_overtakes_another_kind_of_callback(program):
    program.hold("a").on_yield_asked(program.blocking("yield a"))
    program.hold("b", on_lost=program.blocking("lost b")).on_yield_asked(program.quick("yield b"))
    program.tell("yield", "a", "b")
    program.tell("lost", "b")
    assert program.after(WAIT) == ["yield a", "lost b"]
    program.unblock("yield a")
    assert program.after(WAIT) == ["yield a", "lost b"]
    program.unblock("lost b")
    assert program.started == ["yield a", "lost b", "yield b"]


def test_the_loss_callbacks_of_one_hold_stay_serial_after_a_move(program):
    program.hold("a", on_lost=program.blocking("a"))
    program.hold("b", on_lost=program.blocking("first")).on_lost(program.quick("second"))
    program.tell("lost", "a", "b")
    assert program.after(WAIT) == ["a", "first"]
    program.unblock("a")
    assert program.after(WAIT) == ["a", "first"]
    program.unblock("first")
    assert program.started == ["a", "first", "second"]


def test_a_loss_waits_for_a_running_callback_of_its_own_hold_and_for_no_other(program):
    program.hold("a", on_lost=program.quick("lost a")).on_yield_asked(program.blocking("yield a"))
    program.hold("b").on_yield_asked(program.blocking("yield b"))
    program.tell("yield", "a", "b")
    program.tell("lost", "a")
    assert program.after(WAIT) == ["yield a"]
    program.unblock("yield a")
    assert program.started == ["yield a", "lost a", "yield b"]


def test_a_moved_callback_runs_once_and_in_its_context(program):
    variable = contextvars.ContextVar("request")
    program.hold("a", on_lost=program.blocking("a"))
    variable.set("b")
    program.hold("b").on_lost(lambda _loss: program.started.append(variable.get()))
    program.tell("lost", "a", "b")
    assert program.after(WAIT) == ["a", "b"]
    program.unblock("a")
    program.hold("c", on_lost=program.quick("c"))
    program.tell("lost", "c")
    assert program.started == ["a", "b", "c"]


def test_a_loss_moves_after_the_client_has_closed(program):
    for name in "ab":
        program.hold(name, on_lost=program.blocking(name))
    program.close().result(0)
    assert program.started == ["a"]
    assert program.after(WAIT) == ["a", "b"]


def test_a_loss_stays_queued_while_no_thread_can_be_started(program, monkeypatch):
    def fail(*_):
        raise RuntimeError("can't start new thread")

    for name in "abc":
        program.hold(name, on_lost=program.blocking(name))
    with monkeypatch.context() as patch:
        patch.setattr(program.hf.runner.callbacks, "_start", fail)
        program.tell("lost", "a", "b")
    program.unblock("a")
    program.tell("lost", "c")
    assert program.after(WAIT) == ["a", "b", "c"]


def test_a_waiting_callback_of_the_client_does_not_delay_that_of_a_lock(work):
    gate = Signal(work.time)

    async def wait(_loss):
        await asyncio.sleep(2)

    work.hf.on_lost((lambda _loss: gate.wait()) if work.is_threaded else wait)
    work.start("lock")
    work.node.tell_holder(event="leaseEnded", reason="expired")
    work.time.advance(WAIT)
    assert work.told == ["expired"]
    gate.set()
    work.time.advance(1)


BLOCKED_AT_EXIT = """
    import queue, threading
    from holdfast_client import connect

    hf, told = connect(margin=0.2), queue.Queue()
    def lost(_loss):
        told.put(threading.get_native_id())
        threading.Event().wait()

    for name in "abc":
        held = hf.lock(name, on_lost=lost).acquire()
        hf.call("lock.break", {"key": held.key, "force": True})
    print(len({told.get(timeout=30) for _ in "abc"}))
    hf.lock("left", on_lost=lost).acquire()
"""
PATCH = "\n    from gevent import monkey; monkey.patch_all()"


@pytest.mark.parametrize(("patch", "threads"), [("", 3), (PATCH, 1)], ids=["threads", "gevent"])
def test_blocked_callbacks_do_not_prevent_the_exit(holdfast, patch, threads):
    if patch:
        pytest.importorskip("gevent")
    out, errors = output_of(patch + BLOCKED_AT_EXIT)
    assert int(out) == threads
    assert "Traceback" not in errors
    assert not holdfast.lock("left").locked()


def test_a_spare_greenlet_that_survives_a_fork_leaves_the_loss_to_the_parent(program):
    for name in "ab":
        program.hold(name, on_lost=program.blocking(name))
    program.tell("lost", "a", "b")
    program.hf.runner.callbacks._pid = -1
    assert program.after(WAIT) == ["a"]
