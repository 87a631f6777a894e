"""The time in which a stream does not know its starting revision, and later writes wait.

The node's confirmation normally provides the revision. If the node has no room for the stream, an
ordinary read provides it instead.
"""

from __future__ import annotations

from typing import Callable

from ..errors import HoldfastError
from .call import STREAM, Call, State
from .platform import FOREVER, Fields
from .requests import Requests

#: With the backoff of a stream, the third read is rejected after about a second.
MAX_REJECTED_READS = 3
_NO_ROOM = frozenset({"OVERLOADED", "TOO_MANY_REQUESTS"})


class StreamStart:
    def __init__(
        self,
        requests: Requests,
        on_read: Callable[[Fields], None],
        fail: Callable[[HoldfastError], None],
    ) -> None:
        self._requests = requests
        self._on_read = on_read
        self._number = requests.starting_streams.add(fail)
        self._read: Call | None = None
        self._rejected_reads = 0

    def rejected(self, op: str, params: Fields, error: HoldfastError) -> None:
        """Each rejection causes at most one read, so the reads share the backoff of the stream."""
        self._requests.starting_streams.explain(self._number, error)
        is_reading = self._read is not None and self._read.state is not State.DONE
        if error.code not in _NO_ROOM or is_reading:
            return
        # Both reads are linearizable, and need the same permission as their stream.
        if op == "election.observe":
            read = Call("election.leader", params, self._answered, STREAM)
        else:
            read = Call("kv.range", {**params, "countOnly": True}, self._answered, STREAM)
        read.on_retry = lambda failure: self._requests.fail(read, failure)
        self._read = read
        self._requests.run(read, FOREVER)

    def finish(self) -> None:
        """Lets the writes continue."""
        if self._read is not None and self._read.state is not State.DONE:
            self._requests.cancel_stream(self._read)
        self._requests.starting_streams.remove(self._number)

    def _answered(self, ok: Fields | None, error: HoldfastError | None) -> None:
        if ok is not None:
            self._on_read(ok)
        elif error is not None and error.code in _NO_ROOM:
            self._rejected_reads += 1
            if self._rejected_reads >= MAX_REJECTED_READS:
                self._requests.starting_streams.refuse(self._number, error)
