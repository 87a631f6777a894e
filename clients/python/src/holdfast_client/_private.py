"""Hides the internals of public objects from `dir()`, `help()` and interactive completion.

Several internals have no leading underscore. They keep their names, because programs may call them.
"""

from __future__ import annotations

from abc import ABCMeta
from collections.abc import Iterable


def _without_internals(kind: type, names: Iterable[str]) -> list[str]:
    hidden = {name for base in kind.__mro__ for name in vars(base).get("_internal", "").split()}
    return [name for name in names if name not in hidden]


class _HidingType(ABCMeta):
    """Derives from `ABCMeta`, so that a public class can be combined with an abstract class."""

    def __dir__(cls) -> list[str]:
        return _without_internals(cls, super().__dir__())


class HidesInternals(metaclass=_HidingType):
    #: The names of the members that are private despite their spelling, separated by spaces. The
    #: names of the base classes apply too.
    _internal = ""

    def __dir__(self) -> list[str]:
        return _without_internals(type(self), super().__dir__())
