"""Closes clients when SIGTERM or SIGHUP would otherwise kill the process immediately.

SIGINT needs no handler: Python raises `KeyboardInterrupt`, and the normal cleanup follows.
"""

from __future__ import annotations

import atexit
import inspect
import os
import signal
import time
import weakref
from typing import Callable, Protocol

from .errors import invalid

_SIGNALS = [getattr(signal, name) for name in ("SIGTERM", "SIGHUP") if hasattr(signal, name)]
#: How many seconds a program that has ended after a signal waits to be killed by that signal.
_EXIT_WITHIN = 5


class Closable(Protocol):
    def caller_can_stop(self) -> bool: ...

    def close_then(self, done: Callable[[], None], resumes: bool, /) -> None: ...


_clients: weakref.WeakSet[Closable] = weakref.WeakSet()


def close_at_signals(client: Closable) -> None:
    """Closes `client` on SIGTERM or SIGHUP, unless the program handles or ignores that signal."""
    for number in _SIGNALS:
        if signal.getsignal(number) == signal.SIG_DFL:
            try:
                signal.signal(number, _on_signal)
            except ValueError:
                raise invalid("close_on_signal", "requested from the main thread") from None
    _clients.add(client)


def is_in_signal_handler() -> bool:
    """Recognises a signal handler by its argument, which is the frame that it has interrupted."""
    frame = inspect.currentframe()
    while frame is not None and frame.f_back is not None:
        names, rest, _, values = inspect.getargvalues(frame)
        extra = values.get(rest) if rest else None
        arguments = [*map(values.get, names), *(extra if isinstance(extra, tuple) else ())]
        frame = frame.f_back
        if any(one is frame for one in arguments):
            return True
    return False


def _on_signal(number: int, _frame: object) -> None:
    # From here on, a second signal kills the process immediately.
    signal.signal(number, signal.SIG_DFL)
    clients = list(_clients)
    # The interrupted thread resumes only if it can notice the order to stop. All clients must
    # agree, because the thread may hold locks of several clients.
    resumes = any(client.caller_can_stop() for client in clients)
    pending = list(range(len(clients) + 1))

    def done() -> None:
        if pending.pop() == 0:  # Unlike a subtraction, `pop` is atomic.
            if os.getpid() == 1:
                # Linux discards unhandled signals for PID 1. The process would then continue its
                # work without its locks, so exit explicitly.
                os._exit(128 + number)
            os.kill(os.getpid(), number)

    # A thread that resumes may end the program first. The exit status must still be the signal's.
    atexit.register(time.sleep, _EXIT_WITHIN)
    for client in clients:
        client.close_then(done, resumes)
    done()
