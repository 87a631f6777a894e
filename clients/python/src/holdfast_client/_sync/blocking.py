"""Rejects async and generator functions, which return without running their body."""

from __future__ import annotations

import functools
import inspect
from typing import Any, Callable, TypeVar

from .._threads import current
from ..errors import HoldfastError

T = TypeVar("T")


class NotBlocking(HoldfastError, TypeError):
    """The threaded client was given an async function or a generator function."""

    def __init__(self, parameter: str) -> None:
        super().__init__(
            f"{parameter} must be an ordinary function, because the threaded client does not run "
            "coroutines or generators; for async def, use holdfast_client.aio",
            code="INVALID_PARAMETER",
            details={"parameter": parameter},
        )


def require_blocking(parameter: str, function: object) -> None:
    while isinstance(function, functools.partial):
        function = function.func
    tests = (inspect.iscoroutinefunction, inspect.isasyncgenfunction, inspect.isgeneratorfunction)
    if any(test(one) for test in tests for one in (function, type(function).__call__)):
        raise NotBlocking(parameter)


def call_blocking(parameter: str, function: Callable[[Any], T], holding: Any) -> T:
    """Calls `function`, and rejects an async or generator function behind a wrapper."""
    holding.inner.runs_in = current()
    try:
        result = function(holding)
    finally:
        holding.inner.runs_in = None
    if inspect.iscoroutine(result):
        result.close()
        raise NotBlocking(parameter)
    # A generator expression is a value that the function has computed, and not its body.
    is_body = inspect.isgenerator(result) and result.__name__ != "<genexpr>"
    if is_body or inspect.isasyncgen(result):
        raise NotBlocking(parameter)
    return result
