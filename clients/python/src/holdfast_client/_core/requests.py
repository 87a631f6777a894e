"""Manages all requests of a client. This module knows nothing about locks.

It assigns ids, retries after a lost connection or a temporary failure, and enforces timeouts.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Callable

from ..errors import TRANSIENT, HoldfastError, Unavailable, error_from
from .abandoned_calls import AbandonedCalls
from .call import GRANT, KEEPALIVE, QUEUED, RELEASE, STREAM, Call, State
from .earlier_leases import EarlierLeases
from .failures import out_of_time, outcome_unknown, rejected_in_doubt, stored_denial, wait_over
from .link import Link
from .one_cluster import OneCluster
from .open_calls import OpenCalls
from .outbox import Outbox
from .platform import FOREVER, DeadlineTimer, Fields, Platform
from .starting_streams import StartingStreams
from .token_check import TokenCheck
from .wire import packed

FIRST_RETRY_MS = 20
#: The maximum delay between retries, which is about as long as a leader election.
LONGEST_RETRY_MS = 200
#: How long the client waits for a new token. During token rotation, the old token may be rejected
#: before the new token is available.
EXCHANGE_MS = 30_000
DENIED_RETRY_MS = 500
#: A stream has no timeout, and an overloaded node may have no room for it for a long time.
FIRST_STREAM_RETRY_MS = 500
LONGEST_STREAM_RETRY_MS = 10_000
#: Retries are rounded up to this interval, so that thousands of streams share a few timers.
STREAM_STEP_MS = 250
#: How long a node's report that it is ready counts, and the least time between two requests for it.
READY_FOR_MS = 1000
#: These codes mean that no node can currently serve any write.
_CLUSTER_WIDE = frozenset({"UNAVAILABLE", "NO_QUORUM", "SHUTTING_DOWN"})
#: A node sends these errors before it looks for a stored response, so they say nothing about an
#: earlier attempt. During an upgrade, an older node may not understand what a newer node applied.
_BEFORE_DEDUPLICATION = frozenset(
    {
        "NOT_AUTHENTICATED",
        "TOO_MANY_LOGINS",
        "UNKNOWN_OPERATION",
        "UNKNOWN_FIELD",
        "INVALID_PARAMETER",
    }
)
_EVENTS = frozenset({"lost", "leaseEnded", "yield", "itemLost"})


def _is_surplus(call: Call) -> bool:
    """Returns whether the call starts a stream that the node had no room for."""
    failure = call.last_failure
    return call.policy is STREAM and failure is not None and failure.code == "OVERLOADED"


def _awaits_recovery(error: HoldfastError) -> bool:
    """Whether a restored cluster rejects only this request: a held sequence, or the quiet time."""
    return error.details.get("isHeld") is True or "quietForMs" in error.details


def _final_error(call: Call, error: HoldfastError) -> HoldfastError:
    """Reports an unknown outcome if an attempt before the rejected one may have taken effect."""
    if not (call.is_write and call.doubt) or error.outcome == "unknown":
        return error
    if call.was_renumbered and call.policy is not RELEASE:
        return outcome_unknown(call, error.message)
    if call.is_denial_final and error.code == "NOT_AUTHENTICATED":
        return stored_denial(call)
    return rejected_in_doubt(error) if error.code in _BEFORE_DEDUPLICATION else error


class Requests:
    def __init__(self, platform: Platform, link: Link, on_service: Callable[[bool], None]) -> None:
        self._platform = platform
        self._link = link
        #: Called with True when the node can serve requests, and with False when it cannot.
        self._on_service = on_service
        self._abandoned = AbandonedCalls(platform, self._admit)
        self._calls = OpenCalls(self._abandoned.held_back)
        #: The optional features that the whole cluster supports, according to the connected node.
        self._features: Sequence[str] = ()
        self._outbox = Outbox(platform, link, lambda: self._calls.lowest, self.fail)
        self._deadlines = DeadlineTimer(platform, self._look)
        self.earlier_leases = EarlierLeases(
            lambda check: self.run(check, FOREVER), self._outbox.add, self._refused
        )
        self.starting_streams = StartingStreams(self._resume)
        self._one_cluster = OneCluster(
            platform, link, lambda check: self.run(check, FOREVER), self._outbox.add, self._refused
        )
        self._token_check = TokenCheck(link, lambda check: self.run(check, FOREVER))
        #: The time of the last successful keep-alive, which shows that the token was valid.
        self._accepted_at = -FOREVER
        self._closed: HoldfastError | None = None
        #: Set while a write waits to be retried. Later writes queue behind it.
        self._stalled = False
        self._stalled_until = 0.0
        #: The write that is sent first to test whether the cluster has recovered.
        self._ahead: Call | None = None
        #: Until this time, `UNAVAILABLE` concerns only the rejected request.
        self._ready_until = -FOREVER
        self._ask_at = -FOREVER
        #: Receives the events that concern leases and grants.
        self.on_event: Callable[[Fields], None] = lambda _event: None
        #: Called for each successful response to a keep-alive, or to a call that needs a quorum.
        self.on_served: Callable[[Call], None] = lambda _call: None
        self.on_members_changed: Callable[[], None] = lambda: None
        #: Receives the events of streams.
        self.on_stream_event: Callable[[Fields], None] = lambda _event: None

    def __len__(self) -> int:
        return len(self._calls)

    @property
    def is_busy(self) -> bool:
        return len(self._calls) > 0

    @property
    def bytes_ahead(self) -> int:
        """The size of the requests that may still be on their way to the node."""
        return self._outbox.bytes

    @property
    def is_connected(self) -> bool:
        return self._link.is_open

    @property
    def is_drained(self) -> bool:
        """True if no write is in flight, except for waits that the client can resume."""
        return not any(
            call.state is State.IN_FLIGHT and call.is_write and call.policy is not QUEUED
            for call in self._calls.numbered()
        )

    # The interface for callers.

    def next_id(self) -> int:
        """Allocates an id for a request that is sent on another connection."""
        return self._calls.next_id()

    def run(self, call: Call, timeout_ms: float) -> None:
        """Starts `call`. The outcome is reported through `call.done`, possibly synchronously."""
        if self._closed is not None:
            self.fail(call, self._closed)
            return
        try:
            # Copy the parameters now, so that later changes have no effect and an invalid parameter
            # fails only this call.
            call.params = packed(call.params)
        except HoldfastError as error:
            self.fail(call, error)
            return
        if call.policy is QUEUED and not self._calls.has_room_for_wait():
            message = f"{call.op}: this client has too many waiting requests; use another client"
            self.fail(call, Unavailable(message, code="TOO_MANY_REQUESTS"))
            return
        call.streams_before = self.starting_streams.count
        call.limit = min(call.limit, timeout_ms)
        call.deadline = self._platform.now() + timeout_ms
        self._deadlines.add(call.deadline)
        if self._abandoned.holds(call):
            self._link.want()
        else:
            self._admit(call)

    def _admit(self, call: Call) -> None:
        if self._calls.admit(call):
            self._enqueue(call)
        else:
            self._deadlines.add(call.times_out_at)
            self._link.want()

    def give_up(self, call: Call, error: HoldfastError) -> None:
        """Fails the caller with `error`. A request that may have been sent is still tracked."""
        if call.settled:
            return
        may_stand = call.doubt or call.state is State.IN_FLIGHT
        call.deadline = call.pointless_at
        call.settle(None, error)
        self._deadlines.add(call.deadline)
        if not call.policy.until_answered and (call.undo is None or not may_stand):
            self._remove(call)
            return
        self._abandoned.add(call)
        if call.undo is not None and call.state is State.IN_FLIGHT:
            # Anything granted in the meantime is released when the outcome arrives.
            self._outbox.cancel(call.id)

    def fail(self, call: Call, error: HoldfastError) -> None:
        self._remove(call)
        call.settle(None, error)

    def cancel_stream(self, call: Call) -> None:
        """Stops the events of the stream that `call` started."""
        if call.state is State.DONE:
            if self._link.is_open and call.id:
                self._outbox.cancel(call.id)
            return
        call.settled = True
        if call.state is State.IN_FLIGHT:
            self._outbox.cancel(call.id)
        self._remove(call)

    def forget_lease(self, lease: str) -> None:
        """Drops the background releases on a lease that has ended, which are no longer needed."""
        self.earlier_leases.ended(lease)
        for call in self._calls.all():
            if call.lease != lease or call.undo is not None:
                continue
            if call.settled:
                self._remove(call)
            elif call.policy is RELEASE:
                call.pointless_at = call.deadline  # Its caller still waits for the response.

    def end_waits(self, lease: str, error: HoldfastError) -> None:
        for call in self._calls.all():
            if call.lease == lease and call.undo is not None:
                self.give_up(call, error)

    def unreachable(self, error: HoldfastError, limit_ms: float) -> None:
        """Fails the calls whose timeout is at most `limit_ms`, because no endpoint is usable."""
        for call in self._calls.all():
            if call.limit <= limit_ms and not call.may_have_effect:
                self.give_up(call, error)

    def doubt_all(self) -> None:
        """Fails the writes in flight, because the endpoints now belong to a different cluster.

        A waiting request is resent, because it can have no effect that outlasts its lease.
        """
        why = "the endpoints now belong to a different cluster"
        self.earlier_leases.cluster_changed()
        for call in self._calls.all():
            if call.may_have_effect and not (call.policy.is_queued and call.lease):
                self.fail(call, outcome_unknown(call, why))

    def close(self, error: HoldfastError) -> None:
        self._closed = error
        self._one_cluster.disconnected()
        for call in self._calls.all():
            unknown = outcome_unknown(call, error.message) if call.may_have_effect else error
            self.fail(call, unknown)
        self._deadlines.stop()

    # The connection.

    def note_features(self, message: Fields) -> None:
        """Takes the cluster's features from a welcome or an event."""
        self._features = message.get("features") or ()

    def connected(self) -> None:
        self._one_cluster.connected()
        self._outbox.clear()
        self._stalled = False
        self._ahead = None
        self._ready_until = -FOREVER
        for call in self._calls.numbered():
            call.bytes = 0
            if call.policy.is_queued:
                call.shorten_wait(self._platform.now())
            self._put(call)

    def flush(self) -> None:
        """Sends the queued requests now. A move that holds them back is cancelled."""
        self._link.stay()
        self._outbox.flush()

    def disconnected(self) -> None:
        self._one_cluster.disconnected()
        self._outbox.clear()
        self.starting_streams.disconnected()
        for call in self._calls.all():
            if call.policy.per_connection:
                self.fail(call, Unavailable("disconnected", code="UNAVAILABLE", retryable=True))
            elif call.state not in (State.IDLE, State.HELD_BACK):
                call.doubt = call.doubt or call.state is State.IN_FLIGHT
                call.state = State.QUEUED
                if call.doubt and call.goes_once:
                    why = "the connection was lost before the response arrived"
                    self.fail(call, outcome_unknown(call, why))

    def receive(self, messages: list[dict[str, object]]) -> None:
        for message in messages:
            event = message.get("event")
            if event in _EVENTS:
                self.on_event(message)
                continue
            call = self._calls.get(message.get("id"))
            if event == "position":
                if call is not None and call.on_position is not None:
                    call.on_position(message)
            elif event == "features":
                self.note_features(message)
            elif event == "membersChanged":
                self.on_members_changed()
            elif event is not None:
                self.on_stream_event(message)
            elif isinstance(message.get("ok"), dict):
                if call is not None and call.settled:
                    with self._abandoned.undoing(call):
                        self._answered(call, message["ok"])  # type: ignore[arg-type]
                elif call is not None:
                    self._answered(call, message["ok"])  # type: ignore[arg-type]
            elif isinstance(message.get("error"), dict):
                error = error_from(message["error"])  # type: ignore[arg-type]
                if message.get("id") == 0:
                    self._link.rotate(error.message)
                elif call is not None:
                    self._refused(call, error)

    # Sending.

    def _enqueue(self, call: Call) -> None:
        if self._stalled and call.is_write and not call.policy.overtakes:
            # Queue behind earlier writes that wait for the cluster, to preserve their order.
            call.state = State.PARKED
            call.retry_at = self._stalled_until
            self._deadlines.add(call.retry_at)
        else:
            self._dispatch(call)

    def _resume(self, call: Call) -> None:
        """Sends a write that has waited for a stream, but not ahead of an earlier write's retry."""
        if self._ahead is not None and call.id <= self._ahead.id:
            self._put(call)
        else:
            self._enqueue(call)

    def _dispatch(self, call: Call) -> None:
        if self._link.is_open:
            self._put(call, is_alone=len(self._calls) == 1)
        else:
            call.state = State.QUEUED
            self._link.want()

    def _put(self, call: Call, is_alone: bool = False) -> None:
        if call.settled and call.policy is GRANT:
            # A lease that nobody knows holds nothing, and simply expires. Retries would pile up for
            # as long as an outage lasts, and then overload the cluster.
            self._remove(call)
            return
        call.state = State.QUEUED
        if self.starting_streams.holds(call) or self._one_cluster.holds(call):
            return
        if not self.earlier_leases.holds(call):
            self._outbox.add(call, is_alone)

    # Responses.

    def _answered(self, call: Call, ok: Fields) -> None:
        self._finished(call)
        if call.is_write:
            self._served()
        elif call.op == "lease.keepalive":
            self._accepted_at = self._platform.now()
        if not call.settled:
            call.settle(ok, None)
        elif call.undo is not None:
            call.undo(ok)
        if call.needs_quorum or call.op == "lease.keepalive":
            self._on_service(True)
            self.on_served(call)

    def _finished(self, call: Call) -> None:
        """Removes a call that has its final response."""
        self._remove(call)
        if call.op == "lease.keepalive":
            self._link.policy.renewed()
        # A node that is cut off from the cluster can still answer a request that needs no quorum.
        if not self._link.owner.is_busy() and not call.is_local:
            self._link.policy.rested()

    def _refused(self, call: Call, error: HoldfastError) -> None:
        code = error.code
        if code == "OUTCOME_UNKNOWN" and call.is_write:
            call.doubt = True
        if code in TRANSIENT and call.settled and call.undo is not None and not call.doubt:
            self._remove(call)  # There is nothing to cancel or undo.
        elif code in TRANSIENT or (
            code == "OUTCOME_UNKNOWN" and call.is_write and not call.goes_once
        ):
            self._park(call, error)
        elif code == "REQUEST_EXPIRED" and (not call.doubt or call.policy.until_answered):
            # The request id is too old. Releases are safe to apply twice.
            self._renumber(call)
            self._enqueue(call)
        elif code == "NOT_AUTHENTICATED" and self._waits_for_token(call):
            self._park(call, error, DENIED_RETRY_MS)
            self._token_check.rejected(call, error.message)
        else:
            self._finished(call)
            if call.needs_quorum and call.is_write:
                self._served()
            final = _final_error(call, error)
            if final.outcome == "unknown" and call.on_unknown is not None:
                call.on_unknown()
            if call.settled and call.on_late_rejection is not None:
                call.on_late_rejection(final)
            call.settle(None, final)

    def _waits_for_token(self, call: Call) -> bool:
        """Decides whether to retry with a new token.

        If the rejection may be stored under the request's id, the retry needs a new id. However,
        if an earlier attempt may have taken effect, a new id could apply the call twice, which is
        harmless only for a release.
        """
        now = self._platform.now()
        # A request can wait through several rotations, and each of them gets the full time.
        if call.denied_at == FOREVER or call.denied_at < self._accepted_at:
            call.denied_at = now
        is_release = call.policy is RELEASE
        if not is_release and (call.is_denial_final or not self._link.has_new_tokens):
            return False
        if not is_release and now - call.denied_at > EXCHANGE_MS:
            return False
        if (not call.doubt or is_release) and not self._keeps_place(call):
            self._renumber(call)
        return True

    def _keeps_place(self, call: Call) -> bool:
        """Whether a rejected call keeps its id, and thus its place when all calls are resent.

        Only the check of the token can reveal a rejection that was stored before an upgrade.
        """
        is_checked = self._link.has_new_tokens and not call.is_denial_final
        return is_checked and "retryAfterLogin" in self._features

    def _renumber(self, call: Call) -> None:
        self._outbox.settled(call)
        self._calls.renumber(call)
        call.was_renumbered = call.doubt

    def _park(self, call: Call, error: HoldfastError, backoff_ms: float | None = None) -> None:
        self._outbox.settled(call)
        call.last_failure = error
        if _is_surplus(call):
            backoff_ms = self._stream_backoff_ms(call.attempts)
        elif backoff_ms is None:
            longest = min(FIRST_RETRY_MS * 2 ** min(call.attempts, 10), LONGEST_RETRY_MS)
            backoff_ms = self._link.policy.stretch(longest * (1 + self._platform.random()) / 2)
            if not _awaits_recovery(error):
                self._on_service(False)
        call.attempts += 1
        call.state = State.PARKED
        call.retry_at = self._platform.now() + backoff_ms
        if call is self._ahead:
            self._ahead = None
        if _awaits_recovery(error):
            # A node without a quorum can report a quiet time too, so an outage does not end here.
            call.is_rejected_alone = True
        elif call.is_write:
            self._hold_back_writes(call, error.code)
        if call.is_rejected_alone or error.code in ("NOT_AUTHENTICATED", "OVERLOADED"):
            # Such a rejection can last long, and need not affect other requests.
            self._abandoned.forget(call)
        self._deadlines.add(call.retry_at)
        if call.on_retry is not None:
            call.on_retry(error)
        if error.code == "SHUTTING_DOWN":
            self._link.rotate(error.message)

    def _hold_back_writes(self, call: Call, code: str) -> None:
        """Makes later writes wait behind a rejected write, unless only that write is affected.

        A node that is ready may still reject a single operation, for example during an upgrade.
        """
        now = self._platform.now()
        was_alone = call.is_rejected_alone
        call.is_rejected_alone = code == "UNAVAILABLE" and (was_alone or now < self._ready_until)
        if call.is_rejected_alone:
            if not was_alone and self._ahead is None:
                self._served()
        elif code in _CLUSTER_WIDE:
            self._stalled = True
            self._stalled_until = call.retry_at
            if code == "UNAVAILABLE" and call.attempts > 2 and now >= self._ask_at:
                self._ask_at = now + self._link.policy.stretch(READY_FOR_MS)
                self.run(Call("cluster.status", {}, self._on_status, KEEPALIVE), READY_FOR_MS)

    def _on_status(self, ok: Fields | None, _error: HoldfastError | None) -> None:
        if ok is not None and ok.get("state") == "ready":
            self._ready_until = self._platform.now() + READY_FOR_MS

    def _stream_backoff_ms(self, attempts: int) -> float:
        longest = min(FIRST_STREAM_RETRY_MS << min(attempts, 10), LONGEST_STREAM_RETRY_MS)
        now = self._platform.now()
        retry_at = now + longest * (1 + self._platform.random()) / 2
        return math.ceil(retry_at / STREAM_STEP_MS) * STREAM_STEP_MS - now

    def _remove(self, call: Call) -> None:
        if call.state is State.DONE:
            return
        self._outbox.settled(call)
        self.starting_streams.forget(call)
        self._abandoned.forget(call)
        self._calls.remove(call)
        call.state = State.DONE
        if call is self._ahead:
            self._ahead = None
            self._deadlines.add(self._platform.now())
        if call.on_removed is not None:
            call.on_removed()
        while (following := self._calls.admit_next()) is not None:
            following.shorten_wait(self._platform.now())
            self._enqueue(following)

    # Timers.

    def _look(self, now: float) -> float:
        """Checks the timeouts of all calls, and returns when to check again."""
        following = FOREVER
        is_due = False
        for call in self._calls.all():
            if call.times_out_at <= now or (call.state is State.PARKED and call.retry_until <= now):
                if call.settled:
                    self._remove(call)
                else:
                    self.give_up(call, self._too_late(call))
            if call.state is State.DONE:
                continue
            following = min(following, call.times_out_at)
            if call.state is State.PARKED:
                is_due = is_due or call.retry_at <= now
                if call.retry_at > now:
                    following = min(following, call.retry_at)
        if is_due:
            self._retry()
        return following

    def _too_late(self, call: Call) -> HoldfastError:
        if call.state is State.HELD_BACK and call.wait_end < FOREVER:
            return wait_over(call)
        why = self._link.last_failure
        if not why and call in self._abandoned.held_back:
            why = "it was not sent, because an earlier, cancelled request is still unanswered"
        return out_of_time(call, why)

    def _retry(self) -> None:
        """Resends the calls that are waiting for a retry, in id order.

        While the cluster accepts no writes, only the first write is sent. If all writes were sent,
        the cluster might reject the first write, recover, and apply a later write out of order.
        """
        now = self._platform.now()
        for call in self._calls.numbered():
            if call.state is not State.PARKED:
                continue
            if call.retry_at > now and (call.denied_at < FOREVER or _is_surplus(call)):
                continue
            is_ordered = call.is_write and not (call.policy.overtakes or call.is_rejected_alone)
            if self._stalled and is_ordered:
                if self._ahead is not None:
                    continue
                # A lock request may wait for a day, so it cannot show whether the cluster has
                # recovered. The next write is therefore sent too.
                if not call.policy.is_queued:
                    self._ahead = call
            if call.policy.is_queued:
                call.shorten_wait(now)
            self._dispatch(call)

    def _served(self) -> None:
        """Resends the writes that are waiting for a retry.

        Called after the cluster has accepted a write, or has rejected only a single write.
        """
        if self._stalled:
            self._stalled = False
            self._ahead = None
            self._retry()
