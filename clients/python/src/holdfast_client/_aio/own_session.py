"""Sessions that the application creates, and helpers that create locks on any session."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import TracebackType
from typing import Any, Callable, Union

from .._durations import Duration
from ..errors import LockLost, invalid
from .election import Election
from .lock import Lock
from .session import Session


class SessionOf(Session):
    """A session with its own lease. See :meth:`Client.session`."""

    def lock(
        self,
        name: Union[str, Sequence[str]],
        *,
        wait: Duration | None = None,
        shared: bool = False,
        actor: str | None = None,
        labels: Mapping[str, str] | None = None,
        on_lost: Callable[[LockLost], None] | None = None,
        on_waiting: Callable[[Mapping[str, Any]], None] | None = None,
    ) -> Lock:
        return lock_on(self, name, wait, shared, actor, labels, on_lost, on_waiting)

    def semaphore(
        self,
        name: str,
        permits: int,
        *,
        wait: Duration | None = None,
        labels: Mapping[str, str] | None = None,
    ) -> Lock:
        return semaphore_on(self, name, permits, wait, labels)

    def election(self, name: str) -> Election:
        return Election(self, name)

    @property
    def lost(self) -> bool:
        """True if the session is closed or lost. Its locks and keys are then lost too."""
        return self.is_closed or self.loss is not None

    async def __aenter__(self) -> SessionOf:
        return self

    async def __aexit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        await self.close()


def lock_on(
    session: Session,
    name: Union[str, Sequence[str]],
    wait: Duration | None,
    shared: bool,
    actor: str | None,
    labels: Mapping[str, str] | None,
    on_lost: Callable[[LockLost], None] | None,
    on_waiting: Callable[[Mapping[str, Any]], None] | None,
) -> Lock:
    how = {"mode": "shared" if shared else None, "actor": actor, **_labelled(session, labels)}
    return Lock(session, name, how, wait=wait, on_lost=on_lost, on_waiting=on_waiting)


def semaphore_on(
    session: Session,
    name: str,
    permits: int,
    wait: Duration | None,
    labels: Mapping[str, str] | None,
) -> Lock:
    if not 1 <= permits <= 1_000_000:
        raise invalid("permits", "from 1 to 1,000,000")
    return Lock(session, name, {"permits": permits, **_labelled(session, labels)}, wait=wait)


def _labelled(session: Session, labels: Mapping[str, str] | None) -> dict[str, Any]:
    """A request's labels replace those of its lease, so the request repeats the client's labels."""
    return {} if labels is None else {"labels": {**session.context.settings.labels, **labels}}
