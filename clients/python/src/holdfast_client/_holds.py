"""Tracks the grants of one `Lock` object, so that each caller releases only its own grant.

Several threads or tasks may share the object. This module avoids a mutex, because a signal handler
or a fork could leave a mutex locked. Instead, every change is one atomic dictionary operation.
"""

from __future__ import annotations

import threading
import weakref
from typing import Any, Callable, Generic, Protocol, TypeVar, cast


class Grant(Protocol):
    @property
    def was_let_go(self) -> bool: ...
    def release_soon(self) -> None: ...


G = TypeVar("G", bound=Grant)
F = TypeVar("F", bound=Callable[..., Any])


class Hold(Generic[G]):
    """A grant, and the thread or task that acquired it."""

    def __init__(self, held: G, owner: object) -> None:
        self.held = held
        self.owner = owner
        #: The callers that failed to acquire the lock while this grant existed.
        self.missed_by: weakref.WeakSet[object] | None = None
        #: In asyncio, the scope that cancels the block when the lock is lost.
        self.scope: Any = None


class Holds(Generic[G]):
    def __init__(self, name: str) -> None:
        self._name = name
        #: The unreleased grants, oldest first. A lost grant stays listed, because its owner would
        #: otherwise release another caller's grant.
        self._unreleased: dict[Hold[G], bool] = {}
        #: The grants of blocks that were entered without a `with` statement, for example by an
        #: `ExitStack`.
        self._unpaired: dict[Hold[G], bool] = {}
        #: Callers that are known to have no grant, although they may still call `release`.
        self._empty_handed: weakref.WeakSet[object] = weakref.WeakSet()

    def add(self, hold: Hold[G]) -> None:
        self._prune()
        self._empty_handed.discard(hold.owner)
        self._unreleased[hold] = True

    def missed(self, owner: object) -> None:
        """Records that `owner` did not get the lock, so it must not release the current grants.

        `owner` may still release later grants, because a thread pool may run the release of a later
        grant in any of its threads.
        """
        for hold in list(self._unreleased):
            if hold.missed_by is None:
                hold.missed_by = weakref.WeakSet()
            hold.missed_by.add(owner)

    def released_lost(self, owner: object) -> None:
        """Records that `owner` has released a lost grant, so a second release must do nothing."""
        self._empty_handed.add(owner)

    def own(self, owner: object) -> G | None:
        hold = self.find(owner)
        return hold.held if hold is not None and hold.owner is owner else None

    def find(self, owner: object) -> Hold[G] | None:
        """Returns the grant that a release by `owner` would release."""
        self._prune()
        hold = _choose(self._unreleased, owner)
        if hold is None or hold.owner is owner:
            return hold
        return None if owner in self._empty_handed or owner in (hold.missed_by or ()) else hold

    def take(self, owner: object) -> G:
        """Removes and returns the grant that `owner` releases."""
        while (hold := self.find(owner)) is not None:
            if self._unreleased.pop(hold, False):
                return hold.held
        if not self._unreleased:
            raise RuntimeError(f"{self._name} is not held by this object")
        self._empty_handed.discard(owner)
        for hold in list(self._unreleased):
            if hold.missed_by is not None:
                hold.missed_by.discard(owner)
        raise RuntimeError(
            f"{self._name} is held by another thread or task, and this one has no grant to "
            "release; to release a particular grant, call release() on what acquire() returned"
        )

    def enter(self, hold: Hold[G], block: Block | None) -> None:
        if block is None or block.was_called:
            self._unpaired[hold] = True
        else:
            block.watch(hold)
        self.add(hold)

    def leave(self, owner: object, hold: Hold[G] | None) -> Hold[G]:
        """Removes and returns the grant of the `with` block that is exiting."""
        while hold is None:
            hold = _choose(self._unpaired, owner)
            if hold is None:
                raise RuntimeError(f"no block has acquired {self._name} through this object")
            if not self._unpaired.pop(hold, False):
                hold = None
        self._unreleased.pop(hold, None)
        return hold

    def _prune(self) -> None:
        for hold in list(self._unreleased):
            if hold.held.was_let_go and self._unreleased.pop(hold, False):
                self._empty_handed.add(hold.owner)


def _choose(holds: dict[Hold[G], bool], owner: object) -> Hold[G] | None:
    """Returns the caller's newest grant.

    If the caller has no grant, returns the oldest grant. A lost grant is older than the grant that
    replaced it, so the lost grant is released first.
    """
    everyone = list(holds)
    own = [hold for hold in everyone if hold.owner is owner]
    return own[-1] if own else next(iter(everyone), None)


#: Passes the `Block` from the lookup of the exit method to the enter method. No other task or
#: greenlet can run between these two steps.
_handoff = threading.local()
_watched: dict[object, weakref.ref[Block]] = {}


class Block:
    """The exit method of one `with` statement. It knows which grant that statement acquired.

    The interpreter looks up the exit method before it calls the enter method, and keeps the exit
    method until the block ends. The enter and exit calls are therefore paired even if the block
    ends in another thread or task.
    """

    hold: Hold[Any] | None = None
    was_called = False

    def __init__(self, lock: Any) -> None:
        self._lock = lock
        _handoff.entering = weakref.ref(self)

    @staticmethod
    def entering(lock: object) -> Block | None:
        """Returns the block that is calling the enter method of `lock`, if there is one."""
        reference, _handoff.entering = getattr(_handoff, "entering", None), None
        block: Block | None = reference and reference()
        return block if block is not None and block._lock is lock else None

    def __call__(self, _kind: object, error: BaseException | None, _trace: object) -> Any:
        _handoff.entering = None
        hold, self.hold, self.was_called = self.hold, None, True
        result = self._lock._leave(error, hold)
        _watched.pop(hold, None)
        return result

    def watch(self, hold: Hold[Any]) -> None:
        """Releases the grant if the interpreter discards this block before its exit has completed.

        A signal handler can raise on entry to the exit method, before any `try` is in effect. A
        `__del__` method would be unsuitable for this cleanup. Python discards an interrupt that
        arrives during a finalizer, and `__del__` would run for every block.
        """

        def dropped(_block: object) -> None:
            _watched.pop(hold, None)
            hold.held.release_soon()

        self.hold = hold
        _watched[hold] = weakref.ref(self, dropped)


class _PerBlock:
    def __init__(self, leave: Callable[..., Any]) -> None:
        self._leave = leave

    def __get__(self, lock: object, _kind: object = None) -> Callable[..., Any]:
        return self._leave if lock is None else Block(lock)


def per_block(leave: F) -> F:
    """Decorates an exit method, so that each `with` statement gets a :class:`Block` instead.

    The block calls ``lock._leave(error, hold)``. The decorated method remains for callers that
    look it up on the class, such as `ExitStack`.
    """
    return cast("F", _PerBlock(leave))
