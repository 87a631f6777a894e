"""Threads and waiting, with or without gevent's monkey patching.

After patching, a `threading.Thread` is a greenlet. The client's event loop needs its own operating
system thread. asyncio records the running loop per thread, so a loop in a greenlet would appear to
be running in all greenlets of that thread. Django would then reject their database queries. The
application's own code must stay in greenlets.
"""

from __future__ import annotations

import _thread
import sys
import threading
from typing import Any, Callable

#: gevent does not replace this lock, so it works across real threads. Never wait while holding it.
Mutex = _thread.RLock
#: A pending timer stops gevent from concluding that a waiting greenlet can never wake up.
_GREEN_WAIT = 60.0


def _gevent(*patched: str) -> Any:
    """Returns the gevent package if it has patched any of the given modules."""
    monkey = sys.modules.get("gevent.monkey")
    is_patched = monkey is not None and any(map(monkey.is_module_patched, patched))
    return sys.modules["gevent"] if is_patched else None


def has_green_threads() -> bool:
    """If true, the threads of `starter` run only while the caller yields to gevent."""
    return _gevent("threading") is not None


def original(module: str, name: str) -> Any:
    """Returns an attribute of a standard module as it was before any patching."""
    monkey = sys.modules.get("gevent.monkey")
    return monkey.get_original(module, name) if monkey else getattr(sys.modules[module], name)


def current() -> object:
    """Identifies the calling thread or greenlet. Unlike a thread id, the result is never reused."""
    gevent = _gevent("socket", "threading")
    return gevent.getcurrent() if gevent else threading.current_thread()


#: Returns the id of the operating system thread.
native_id: Callable[[], int] = original("_thread", "get_ident")
_allocate_lock = original("_thread", "allocate_lock")


def start_native(target: Callable[[], None], name: str) -> None:
    """Starts an operating system thread that does not keep the process alive."""
    if _gevent("threading"):
        original("_thread", "start_new_thread")(target, ())
    else:
        threading.Thread(target=target, name=name, daemon=True).start()


def starter() -> Callable[[Callable[[], None], str], None]:
    """Returns a function that starts a thread for application code.

    The function can be called from any thread. Under gevent, the function starts greenlets in the
    thread that called `starter`.
    """
    gevent = _gevent("threading")
    if gevent is None:
        return start_native
    loop = gevent.get_hub().loop
    return lambda target, _name: loop.run_callback_threadsafe(gevent.spawn, target)


class Wakeup:
    """A one-time event. Its creator waits for the event, and any thread can set it."""

    def __init__(self) -> None:
        self._hub: Any = None
        gevent = _gevent("socket", "threading")
        # Signal handlers may run in gevent's hub, which can only wait by blocking its thread.
        if gevent is not None and gevent.getcurrent() is not gevent.get_hub():
            self._hub = gevent.get_hub()
            self._event = __import__("gevent.event").event.Event()
        else:
            self._lock = _allocate_lock()
            self._lock.acquire()

    def set(self) -> None:
        if self._hub is not None:
            self._hub.loop.run_callback_threadsafe(self._event.set)
            return
        try:
            self._lock.release()
        except RuntimeError:
            pass  # The event was already set.

    def wait(self, timeout: float | None = None) -> bool:
        """Waits for the event. Returns False if the timeout expired.

        Do not call this method again after it has returned True.
        """
        if self._hub is None:
            return bool(self._lock.acquire(True, -1 if timeout is None else max(timeout, 0)))
        if timeout is not None:
            return bool(self._event.wait(max(timeout, 0)))
        while not self._event.wait(_GREEN_WAIT):
            pass
        return True
