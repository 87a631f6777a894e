"""Calls the user's `intercept` function, and keeps its faults away from the operation."""

from __future__ import annotations

import logging
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any, Callable, Literal

from .errors import invalid


@dataclass
class Operation:
    """A lock request, a request that pushes items, or a worker's attempt at an item or a run."""

    kind: Literal["acquire", "push", "process", "run"]
    #: The name of the lock, queue or job. If a request has several names, this is the first.
    name: str
    #: For "process", a copy of the item's labels. For "acquire" and "push", an empty dict to which
    #: the hook may add labels on entry. Labels that cannot be stored are omitted.
    labels: dict[str, str] = field(default_factory=dict)
    #: The item's id for "process", or the scheduled time in milliseconds since 1970 for "run".
    id: int | None = None
    #: The attempt number for "process" and "run", starting at 1.
    attempt: int | None = None
    #: For "acquire", the holders that the request was last known to wait for. Read it on exit.
    holders: Sequence[Mapping[str, Any]] = ()
    #: For "push", the number of items in the request.
    item_count: int | None = None


#: Returns a context manager that observes the operation, but cannot change its outcome.
Interceptor = Callable[[Operation], AbstractContextManager[Any]]

#: The push for which the threaded client has already entered the hook in the caller's thread.
entered_push: ContextVar[Operation | None] = ContextVar("holdfast_push", default=None)


class Hook:
    def __init__(self, intercept: Interceptor) -> None:
        if not callable(intercept):
            raise invalid("intercept", "a function that returns a context manager")
        self.intercept = intercept
        self._has_failed = False

    def report(self, fault: BaseException) -> None:
        if not self._has_failed:
            self._has_failed = True
            message = "the intercept hook failed, and was ignored"
            logging.getLogger("holdfast").warning(message, exc_info=fault)


class Interception:
    """The hook's context manager for one operation. It never suppresses an exception."""

    def __init__(self, hook: Hook, operation: Operation) -> None:
        self._hook = hook
        self._operation = operation
        self._manager: AbstractContextManager[Any] | None = None

    def __enter__(self) -> Operation:
        try:
            manager = self._hook.intercept(self._operation)
            manager.__enter__()
            self._manager = manager
        except Exception as fault:
            self._hook.report(fault)
        return self._operation

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> None:
        self.finish(error)

    def finish(self, error: BaseException | None) -> None:
        if self._manager is None:
            return
        try:
            if error is None:
                self._manager.__exit__(None, None, None)
            else:
                self._manager.__exit__(type(error), error, error.__traceback__)
        except Exception as fault:
            if fault is not error:
                self._hook.report(fault)
