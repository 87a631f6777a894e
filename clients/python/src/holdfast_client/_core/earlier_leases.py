"""Checks a write to a hold whose lease came from an earlier cluster at the same endpoints.

A restored cluster knows the lease, and accepts the request. A new, empty cluster reuses keys and
tokens, so the request could end or change another client's grant or claim there.
"""

from __future__ import annotations

from typing import Callable

from ..errors import HoldfastError, error_from
from .call import STREAM, Call, State
from .platform import Fields


def _unknown_hold(call: Call) -> HoldfastError:
    """Returns the error that a cluster reports for a hold that it does not know."""
    if guard := call.params.get("heldBy"):
        is_item, code = "queue" in guard, "NOT_HELD"
    else:
        is_item = call.op.startswith("queue.") or call.op in ("kv.txn", "sequence.next")
        code = "NOT_HELD" if call.op in ("slot.finish", "election.proclaim") else "NO_SUCH_GRANT"
    return error_from(
        {
            "code": "NOT_CLAIMED" if is_item else code,
            "details": {"reason": "forgotten"},
            "message": "the endpoints now belong to another cluster, which does not know the lease",
            "outcome": "not-applied",
        }
    )


class EarlierLeases:
    def __init__(
        self,
        run: Callable[[Call], None],
        send: Callable[[Call], None],
        reject: Callable[[Call, HoldfastError], None],
    ) -> None:
        self._run, self._send, self._reject = run, send, reject
        #: The leases of the current cluster. None as long as there has been no other cluster.
        self._current: set[str] | None = None

    def cluster_changed(self) -> None:
        self._current = set()

    def granted(self, lease: str) -> None:
        if self._current is not None:
            self._current.add(lease)

    def ended(self, lease: str) -> None:
        if self._current is not None:
            self._current.discard(lease)

    def holds(self, call: Call) -> bool:
        """Returns True if `call` must wait for a check, which this method then starts.

        The check ends with its connection, and the next connection asks again.
        """
        if self._current is None or not call.lease or call.undo or call.lease in self._current:
            return False

        def done(_ok: Fields | None, error: HoldfastError | None) -> None:
            code = None if error is None else error.code
            if call.state is not State.QUEUED or code == "UNAVAILABLE":
                return
            if code == "NO_SUCH_LEASE":
                self._reject(call, _unknown_hold(call))
            else:
                self._send(call)

        self._run(Call("lease.get", {"lease": call.lease}, done, STREAM))
        return True
