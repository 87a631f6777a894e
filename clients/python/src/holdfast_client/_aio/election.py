"""Elections: an exclusive lock whose holder publishes a value."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from dataclasses import dataclass
from typing import Callable, TypeVar

from .._core.platform import FOREVER, Fields
from .._core.wire import Text, bytes_of, text_of
from .._durations import Duration, ms_of
from .._private import HidesInternals
from ..errors import HoldfastError, LockLost, OutcomeUnknown, Unavailable
from .base_worker import BACKOFF, is_temporary
from .cancellations import observably
from .context import log
from .executor_calls import ExecutorCalls
from .expect import declare_normal
from .held import Leadership
from .lock import run_holding
from .reader import Reader
from .session import Session
from .waiting import wait_for

T = TypeVar("T")
#: A chain of causes can be circular.
MAX_CAUSES = 16


@dataclass(frozen=True)
class Leader:
    name: str
    key: str
    token: int
    #: The value that the leader published, as text and as bytes.
    value: str
    bytes: bytes
    owner: str | None


def _leader(event: Fields) -> Leader | None:
    one = event.get("leader")
    if not isinstance(one, dict):
        return None
    return Leader(
        name=text_of(one, "name"),
        key=text_of(one, "key"),
        token=int(one.get("token") or 0),
        value=text_of(one, "value"),
        bytes=bytes_of(one, "value"),
        owner=one.get("owner"),
    )


def ends_only_term(leadership: Leadership, error: Exception) -> bool:
    """Whether the candidate continues after its function has raised `error`."""
    if leadership.is_stopped:  # No campaign follows `close`, so the caller gets its own errors.
        return isinstance(error, HoldfastError)
    if leadership.loss is not None:
        return True
    # In an outage, a call of the function can time out before the leadership is lost.
    return _is_outage(error)


def _is_outage(error: BaseException | None, depth: int = 0) -> bool:
    """Follows ``raise … from``, and looks into the exception group of a `TaskGroup`."""
    if error is None or depth > MAX_CAUSES:
        return False
    if isinstance(error, OutcomeUnknown) or (isinstance(error, Unavailable) and error.retryable):
        return True
    members = getattr(error, "exceptions", None)
    if isinstance(members, tuple) and members:
        return all(isinstance(one, Exception) and _is_outage(one, depth + 1) for one in members)
    return _is_outage(error.__cause__, depth + 1)


class Election(HidesInternals):
    _internal = "next_term"

    def __init__(self, session: Session, name: str) -> None:
        self.name = name
        self._session = session

    async def campaign(
        self,
        value: Text = "",
        wait: Duration | None = None,
        timeout: Duration | None = None,
    ) -> Leadership:
        """Waits up to `wait` for this client to become the leader."""
        wait_ms = FOREVER if wait is None else ms_of("wait", wait)
        return await self._campaign(value, wait_ms, self._session.context.timeout_ms(timeout))

    async def _campaign(self, value: Text, wait_ms: float, timeout_ms: float) -> Leadership:
        base = {"name": self.name, "value": value}
        return await self._session.acquire(
            "election.campaign", base, wait_ms, timeout_ms, Leadership
        )

    async def run_while_leading(
        self, value: Text, work: Callable[[Leadership], Awaitable[T]]
    ) -> T | None:
        """Runs `work` while this client is the leader, and campaigns again if leadership is lost.

        The call continues through outages of any length, even if an outage makes `work` raise.
        Returns the result of `work`, or None if the client is closed.
        """
        return await observably(self._lead(value, work))

    async def _lead(self, value: Text, work: Callable[[Leadership], Awaitable[T]]) -> T | None:
        failure: Exception | None = None
        while (leadership := await self.next_term(value, failure)) is not None:
            try:
                return await run_holding(leadership, work)
            except Exception as error:
                if not ends_only_term(leadership, error):
                    raise
                failure = error
            if isinstance(calls := leadership.runs_in, ExecutorCalls):
                finished = calls.finished()
                while not finished.is_set() and not self._session.context.is_closing:
                    await wait_for(finished, BACKOFF)
        return None

    async def next_term(self, value: Text, failure: Exception | None) -> Leadership | None:
        """Campaigns through outages of any length. Returns None if the client is closed.

        `failure` is the error that has ended the previous term.
        """
        session, context = self._session, self._session.context
        while not context.is_closing:
            if failure is not None and not isinstance(failure, LockLost):
                log.warning("election %s: campaigning again", self.name, exc_info=failure)
                await asyncio.sleep(BACKOFF)
            # The first campaign has a timeout, so that a wrong endpoint shows in the log.
            timeout = context.settings.timeout if failure is None else FOREVER
            try:
                return await self._campaign(value, FOREVER, timeout)
            except HoldfastError as error:
                is_over = session.is_closed or (session.loss is not None and not session.renews)
                if not context.is_closing and (is_over or not is_temporary(error)):
                    raise
                failure = error
        return None

    async def leader(self, timeout: Duration | None = None) -> Leader | None:
        params = {"name": self.name}
        return await self._session.context.request("election.leader", params, timeout, _leader)

    async def expect(
        self,
        *,
        hold: Duration | None = None,
        permanent: bool = False,
        timeout: Duration | None = None,
    ) -> None:
        """Like ``Lock.expect``. With `permanent`, having no leader causes a warning."""
        context = self._session.context
        await declare_normal(context, "lock", self.name, timeout, hold=hold, permanent=permanent)

    def observe(self, *, start: int = 0) -> Reader[Leader | None]:
        """Yields each new leader or value, and None when there is no leader. Use `async for`.

        By default, the stream begins with the current leader. With `start`, the stream yields every
        change from that revision on. The stream raises ``HISTORY_GONE`` if the cluster no longer
        has those changes.
        """
        return Reader(
            self._session.context,
            "election.observe",
            {"name": self.name},
            lambda event: [_leader(event)],
            start=start,
            begins_anew=start == 0,
        )
