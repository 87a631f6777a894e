"""Event streams for watches and election observers. The streams survive reconnects.

Each new connection resumes a stream after its last event, so no event is lost or delivered twice.
If the reader is slow, the stream is paused at the node. A stream reports every write that the
client makes after creating it.
"""

from __future__ import annotations

import logging
from typing import Callable

from ..errors import TRANSIENT, HoldfastError, error_from
from .call import STREAM, Call, State
from .failures import history_gone
from .link import Link
from .platform import FOREVER, Cancel, Fields, Platform
from .requests import Requests
from .stream_start import StreamStart
from .wire import size_of

log = logging.getLogger("holdfast")

#: A stream is paused when its unread events exceed this count or this approximate size.
MAX_UNREAD = 4096
MAX_UNREAD_BYTES = 64 * 1024 * 1024
RESTART_MS = 200
#: A stream has no timeout, so only the log can show that it is not running.
WARN_AFTER_MS = 60_000


class Streams:
    def __init__(self, platform: Platform, requests: Requests, link: Link) -> None:
        self.platform = platform
        self.requests = requests
        self.link = link
        self._all: dict[Stream, None] = {}
        self._started: dict[int, Stream] = {}
        self.closed: HoldfastError | None = None
        requests.on_stream_event = self._on_event

    def __len__(self) -> int:
        return len(self._all)

    @property
    def needs_history(self) -> bool:
        """Whether a stream would have to resume from a revision on another node."""
        return any(stream.has_history for stream in self._all)

    def add(self, stream: Stream) -> None:
        if self.closed is not None:
            stream.fail(self.closed)
            return
        self._all[stream] = None
        stream.hold_writes()
        if self.link.is_open:
            stream.start()
        else:
            self.link.want()

    def remove(self, stream: Stream) -> None:
        self._all.pop(stream, None)

    def started(self, number: int, stream: Stream) -> None:
        self._started[number] = stream

    def stopped(self, number: int) -> None:
        self._started.pop(number, None)

    def connected(self) -> None:
        for stream in list(self._all):
            stream.start()

    def disconnected(self) -> None:
        self._started.clear()
        for stream in list(self._all):
            stream.call = None

    def other_cluster(self) -> None:
        for stream in list(self._all):
            stream.on_other_cluster()

    def end_all(self, error: HoldfastError) -> None:
        for stream in list(self._all):
            stream.fail(error)

    def close(self, error: HoldfastError) -> None:
        self.closed = error
        self.end_all(error)

    def _on_event(self, event: Fields) -> None:
        stream = self._started.get(int(event.get("id") or 0))
        if stream is not None:
            stream.on_event(event)


class Stream:
    """One event stream.

    If `begins_anew` is true, only the newest event matters, so a gap in the history is harmless.
    Without `has_history`, the operation takes no `from`, and always starts with the current state.
    """

    def __init__(
        self,
        streams: Streams,
        op: str,
        params: Fields,
        *,
        start: int = 0,
        reached: int = 0,
        begins_anew: bool = False,
        has_history: bool = True,
        denied_ms: float = 60_000,
    ) -> None:
        self._streams = streams
        self._op = op
        self._params = params
        #: The first revision that has not been delivered, or 0 to start at the current revision.
        self.next = start
        #: The highest revision that the cluster has reported. `start` may be in the future.
        self._reached = reached
        self._begins_anew = begins_anew
        self.has_history = has_history
        #: How long to keep retrying with new tokens after a token is rejected.
        self._denied_ms = denied_ms
        self._denied_at = FOREVER
        #: When a rejection is logged. None until the first rejection since the stream last started.
        self._warn_at: float | None = None
        self.call: Call | None = None
        #: Set while the client's later writes wait for the starting revision.
        self._starting: StreamStart | None = None
        self._unread = 0
        self._unread_bytes = 0
        self._restart: Cancel | None = None
        self.is_over = False
        self.on_item: Callable[[Fields], None] = lambda _event: None
        self.on_end: Callable[[HoldfastError], None] = lambda _error: None
        #: Called with the revision after which events are delivered.
        self.on_start: Callable[[int], None] = lambda _revision: None

    def hold_writes(self) -> None:
        if self.next == 0 and self.has_history:
            self._starting = StreamStart(self._streams.requests, self._start_after_read, self.fail)

    def start(self) -> None:
        is_full = self._unread > MAX_UNREAD or self._unread_bytes > MAX_UNREAD_BYTES
        if self.is_over or self.call is not None or is_full or not self._streams.link.is_open:
            return
        self._plan(None)
        params = {**self._params, "from": self.next} if self.next else self._params
        call = Call(self._op, params, lambda ok, error: self._started(call, ok, error), STREAM)
        call.on_retry = self._rejected
        self.call = call
        self._streams.requests.run(call, FOREVER)

    def close(self) -> None:
        if self.is_over:
            return
        self.is_over = True
        self._pause()
        self._plan(None)
        self._streams.remove(self)
        self._release_writes()

    def fail(self, error: HoldfastError) -> None:
        if not self.is_over:
            self.close()
            self.on_end(error)

    def read(self, event: Fields) -> None:
        """Records that the reader has consumed `event`."""
        self._unread -= 1
        self._unread_bytes -= size_of(event)
        if self._unread < MAX_UNREAD / 8 and self._unread_bytes < MAX_UNREAD_BYTES / 8:
            self.start()

    def on_event(self, event: Fields) -> None:
        if self.is_over:
            return
        if event["event"] == "end":
            error = event.get("error")
            self._forget()
            self._broken(error_from(error) if isinstance(error, dict) else None)
            return
        revision = int(event.get("revision") or 0)
        if revision < self.next and not self._begins_anew:
            return  # The event was already delivered.
        self.next = revision + 1 if self.has_history else 0
        self._reached = max(self._reached, revision)
        self._release_writes()
        self._unread += 1
        self._unread_bytes += size_of(event)
        self.on_item(event)
        if self._unread > MAX_UNREAD or self._unread_bytes > MAX_UNREAD_BYTES:
            self._pause()

    def on_other_cluster(self) -> None:
        """Fails the stream, because the client is now connected to a different cluster.

        The new cluster's revisions are unrelated, so a resumed stream would miss all events until
        the new cluster reached the stream's revision.
        """
        if self.next > 0:
            self._broken(history_gone("the endpoints now belong to a different cluster"))

    def _start_after_read(self, ok: Fields) -> None:
        """Makes the rejected request continue after the revision of a read."""
        call = self.call
        # A retry without `from` that is already on its way would start at a later revision.
        if call is None or call.state is State.IN_FLIGHT:
            return
        revision = int(ok.get("revision") or 0)
        call.params = {**call.params, "from": revision + 1}
        self.on_start(revision)
        # For an observer, the read provides the first leader. It contains no changes for a watch.
        event = "observe" if self._begins_anew else "watch"
        self.on_event({**ok, "event": event, "changes": []})

    def _release_writes(self) -> None:
        starting, self._starting = self._starting, None
        if starting is not None:
            starting.finish()

    def _rejected(self, error: HoldfastError) -> None:
        if self._starting is not None:
            self._starting.rejected(self._op, self._params, error)
        now = self._streams.platform.now()
        if self._warn_at is None:
            self._warn_at = now + WARN_AFTER_MS
        elif now >= self._warn_at:
            self._warn_at = FOREVER
            params = self._params
            subject = params.get("name") or params.get("key") or params.get("prefix") or ""
            log.warning(
                "%s of %r has been rejected for a minute, and is still being retried: %s",
                self._op,
                subject,
                error,
            )

    def _started(self, call: Call, ok: Fields | None, error: HoldfastError | None) -> None:
        if self.call is not call or self.is_over:
            return
        if error is not None:
            self.call = None
            self._broken(error)
            return
        self._streams.started(call.id, self)
        self._denied_at = FOREVER
        self._warn_at = None
        revision = int((ok or {}).get("revision") or 0)
        # A lagging member confirms an outdated revision only if it has already applied `from`.
        if revision < self._reached and revision < self.next:
            self._broken(history_gone("the cluster has returned to an earlier revision"))
            return
        self._reached = max(self._reached, revision)
        # Record the starting revision now, so that a reconnect before the first event misses
        # nothing.
        if self.next == 0 and not self._begins_anew:
            self.next = revision + 1
            self._release_writes()
        self.on_start(revision)

    def _broken(self, error: HoldfastError | None) -> None:
        """Handles a stream that the node has closed or has failed to start."""
        self._pause()
        code = "" if error is None else error.code
        if code == "HISTORY_GONE" and self._begins_anew:
            self.next = self._reached = 0
        elif code == "NOT_AUTHENTICATED" and self._may_be_exchanged():
            pass  # The rejection of the next request renews the token.
        elif error is not None and code not in TRANSIENT and code != "SLOW_READER":
            self.fail(error)
            return
        self._plan(self.start)

    def _may_be_exchanged(self) -> bool:
        now = self._streams.platform.now()
        self._denied_at = min(self._denied_at, now)
        return self._streams.link.has_new_tokens and now - self._denied_at < self._denied_ms

    def _pause(self) -> None:
        call = self.call
        self._forget()
        if call is not None:
            self._streams.requests.cancel_stream(call)

    def _forget(self) -> None:
        if self.call is not None:
            self._streams.stopped(self.call.id)
            self.call = None

    def _plan(self, callback: Callable[[], None] | None) -> None:
        if self._restart is not None:
            self._restart()
        self._restart = (
            None if callback is None else self._streams.platform.after(RESTART_MS, callback)
        )
