"""Virtual time for the threads and event loops of a client, and for those of its program.

Time passes only when the test says so, and only while all of these threads are waiting.
"""

from __future__ import annotations

import asyncio
import math
import selectors
import threading
from types import SimpleNamespace

from until import PATIENCE

from holdfast_client import _threads
from holdfast_client._aio import platform, schedule
from holdfast_client._sync import partitions, pending, pool, runner

#: Each iteration of an event loop takes this long. Otherwise a timer that fires early because of
#: rounding would be set again forever.
ITERATION = 1e-7
#: The wall clock starts ten seconds after a full hour.
EPOCH = 1_800_000_010


class Signal:
    """Replaces `Wakeup`. A thread that waits for the signal does not keep time from passing."""

    def __init__(self, time):
        self._time = time
        self._is_set = False
        self._lock = threading.Lock()
        self._lock.acquire()

    def set(self):
        with self._time.mutex:
            self._is_set = True
            self.wake()

    def wake(self):
        if self._time.sleepers.pop(self, None) is not None:
            self._time.running += 1
            self._lock.release()

    def wait(self, timeout=None):
        time = self._time
        with time.mutex:
            is_waiting = not self._is_set and timeout != 0
            if is_waiting:
                time.sleepers[self] = math.inf if timeout is None else time.monotonic + timeout
                time.pause()
        if is_waiting:
            self._lock.acquire()
        with time.mutex:
            was_set, self._is_set = self._is_set, False
        return was_set


class Selector(selectors.SelectSelector):
    def __init__(self, time):
        super().__init__()
        self._time = time
        self.signal = Signal(time)

    def select(self, timeout=None):
        with self._time.mutex:
            self._time.monotonic += ITERATION
        self.signal.wait(timeout)
        return []


class VirtualTime:
    def __init__(self, monkeypatch):
        self.mutex = threading.Condition()
        self.monotonic = 0.0
        self.running = 0
        #: The signals for which a thread is waiting, each with its deadline.
        self.sleepers = {}
        self._suspended = 0.0
        self._threads = {threading.current_thread()}

        def replace(module, name, virtual):
            # Clients of earlier tests may still have threads, which must stay in real time.
            real = getattr(module, name)

            def either(*args):
                return (virtual if threading.current_thread() in self._threads else real)(*args)

            monkeypatch.setattr(module, name, either)

        for module in (platform, runner):
            replace(module, "clock", self.since_boot)
        for module in (partitions, pending, pool, runner):
            replace(module, "Wakeup", lambda: Signal(self))
        for module in (_threads, runner):
            replace(module, "start_native", self.start)
        threaded_loop = runner._Loop
        replace(runner, "_Loop", lambda real: real.close() or self._loop(threaded_loop))
        wall = SimpleNamespace(time=lambda: EPOCH + self.since_boot())
        monkeypatch.setattr(schedule, "time", wall)

    def since_boot(self):
        return self.monotonic + self._suspended

    def _loop(self, kind):
        selector = Selector(self)
        loop = kind(selector)
        loop._write_to_self = selector.signal.set
        return loop

    def new_loop(self):
        """Returns a loop whose clock stops during a suspension, like that of a standard loop."""
        loop = self._loop(asyncio.SelectorEventLoop)
        loop.time = lambda: self.monotonic
        return loop

    def start(self, target, name="program"):
        def run():
            try:
                target()
            finally:
                with self.mutex:
                    self.pause()

        thread = threading.Thread(target=run, name=name, daemon=True)
        with self.mutex:
            self._threads.add(thread)
            self.running += 1
        thread.start()

    def pause(self):
        self.running -= 1
        if self.running == 0:
            self.mutex.notify()

    def advance(self, seconds=0):
        """Lets everything happen that is due within this time."""
        with self.mutex:
            end = self.monotonic + seconds
            while True:
                assert self.mutex.wait_for(lambda: self.running == 0, PATIENCE)
                first = min(self.sleepers, key=self.sleepers.get, default=None)
                if first is None or self.sleepers[first] > end:
                    break
                self.monotonic = max(self.monotonic, self.sleepers[first])
                first.wake()
            self.monotonic = max(self.monotonic, end)

    def settle(self):
        """Waits until all threads are waiting. No waiting thread is woken by its timeout."""
        with self.mutex:
            assert self.mutex.wait_for(lambda: self.running == 0, PATIENCE)

    def freeze(self, seconds):
        """Moves all clocks. The timers that are then overdue fire in the next `advance`."""
        self.monotonic += seconds

    def suspend(self, seconds):
        """Moves the clocks that keep running while a machine sleeps. No timer comes closer."""
        self._suspended += seconds
