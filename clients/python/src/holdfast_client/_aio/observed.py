"""Keeps the hook open from the start of a worker's function until its outcome is recorded."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Iterator
from contextlib import contextmanager, suppress
from typing import Callable

from .._hook import Hook, Interception, Operation
from .._threads import Wakeup
from .tenancy import Tenancy


class ObservedAttempt:
    def __init__(self, hook: Hook, operation: Operation, held: Tenancy) -> None:
        self._hook = hook
        self._interception = Interception(hook, operation)
        self._held = held
        self._loop = asyncio.get_running_loop()
        self._is_over = False
        #: Wakes the function's thread, which waits for the outcome.
        self._wakeup: Wakeup | None = None
        self._has_left = asyncio.Event()

    async def run(self, perform: Callable[[], Awaitable[None]], *, in_thread: bool) -> None:
        """`perform` calls the function and records the outcome."""
        if not in_thread:
            # Ctrl-C can arrive anywhere in the application's event loop, and must still stop it.
            with self._entered(asyncio.CancelledError):
                await self._perform(perform)
            return
        self._held.around = self._in_thread()
        try:
            await self._perform(perform)
        finally:
            self._is_over = True
            if self._wakeup is not None:
                self._wakeup.set()
        # The application may export its spans and exit as soon as the worker has returned.
        if self._wakeup is not None:
            await self._has_left.wait()

    async def _perform(self, perform: Callable[[], Awaitable[None]]) -> None:
        try:
            await perform()
        except BaseException as error:
            self._held.note_failure(error)
            raise

    @contextmanager
    def _entered(self, ignored: type[BaseException]) -> Iterator[None]:
        """An exception from the hook would leave the claim without a function or an outcome."""
        try:
            self._interception.__enter__()
        except ignored as fault:
            self._hook.report(fault)
        try:
            yield
        finally:
            try:
                self._interception.finish(self._held.first_failure)
            except ignored as fault:
                self._hook.report(fault)

    @contextmanager
    def _in_thread(self) -> Iterator[None]:
        wakeup = self._wakeup = Wakeup()
        with self._entered(BaseException):
            yield
            if not self._is_over:
                wakeup.wait()
        with suppress(RuntimeError):  # The loop is closed.
            self._loop.call_soon_threadsafe(self._has_left.set)
