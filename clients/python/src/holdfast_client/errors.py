"""The exceptions of this package. The error codes are listed in docs/reference/errors.md."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

__all__ = [
    "HoldfastError",
    "LockHeld",
    "LockLost",
    "NamespaceInUse",
    "OutcomeUnknown",
    "RunStopped",
    "Stuck",
    "Unavailable",
    "WaitTimeout",
]

#: These codes mean that a node is temporarily unable to serve. The client retries the request.
TRANSIENT = frozenset(
    {
        "UNAVAILABLE",
        "NO_QUORUM",
        "OVERLOADED",
        "SHUTTING_DOWN",
        "TOO_MANY_REQUESTS",
        "TOO_MANY_CONNECTIONS",
        "REQUESTS_FULL",
        "IDEMPOTENCY_FULL",
    }
)


class HoldfastError(Exception):
    """An error reported by a Holdfast cluster, or a failure to reach the cluster."""

    def __init__(
        self,
        message: str,
        *,
        code: str = "INTERNAL",
        retryable: bool = False,
        outcome: str = "not-applied",
        details: Mapping[str, Any] | None = None,
        request_id: str | None = None,
    ) -> None:
        super().__init__(message)
        self.message = message
        #: The error code, as listed in docs/reference/errors.md.
        self.code = code
        #: Whether the same call may succeed if it is retried unchanged.
        self.retryable = retryable
        #: ``not-applied`` means that the call had no effect and never will have an effect.
        #: ``unknown`` means that the call may have taken effect, so read the current state before
        #: retrying.
        self.outcome = outcome
        self.details: Mapping[str, Any] = details or {}
        #: Identifies the call in the node's log.
        self.request_id = request_id

    def __reduce__(self) -> Any:
        # Errors must be picklable, because Celery, concurrent.futures and multiprocessing pass them
        # between processes.
        return (_restored, (type(self), self.message, dict(self.__dict__)))


def _restored(kind: type[HoldfastError], message: str, state: dict[str, Any]) -> HoldfastError:
    error = kind.__new__(kind, message)
    error.args = (message,)
    error.__dict__.update(state)
    return error


class Unavailable(HoldfastError, ConnectionError):
    """No node could serve the call in time. The call had no effect."""


class OutcomeUnknown(HoldfastError):
    """The call may or may not have taken effect. Read the current state before retrying."""


class WaitTimeout(HoldfastError, TimeoutError):
    """The lock was not granted in time. The request has left the queue."""

    @property
    def position(self) -> int:
        """The last known position in the queue, where 1 is next in line, or 0 if unknown."""
        return int(self.details.get("position") or 0)

    @property
    def holders(self) -> list[Mapping[str, Any]]:
        """The holders of the lock, each with fields such as ``owner``, ``token``, ``sinceMs``."""
        return list(self.details.get("holders") or [])


class LockHeld(WaitTimeout):
    """The lock is already held, and the caller asked not to wait."""


class LockLost(HoldfastError):
    """The lock or item is no longer held, or may no longer be held. Stop the work.

    ``reason`` is ``expired``, ``revoked``, ``broken`` (the lock was broken or its key was deleted)
    or ``unproven`` (the cluster was unreachable for so long that the lease may have expired).
    """

    def __init__(self, message: str, *, reason: str = "expired", **fields: Any) -> None:
        fields.setdefault("code", "NOT_HELD")
        super().__init__(message, **fields)
        self.reason = reason


class RunStopped(LockLost):
    """An operator has stopped the run. Stop the work.

    The run is recorded as failed once its function has returned, and is neither retried nor taken
    over. ``by`` and ``why`` say who stopped the run, and the reason that they gave.
    """

    def __init__(self, message: str, *, by: str | None = None, why: str | None = None) -> None:
        super().__init__(message, reason="broken")
        self.by = by
        self.why = why


class NamespaceInUse(HoldfastError):
    """The namespace contains held locks or running work, so clearing it needs ``force=True``.

    ``details`` contains the numbers of ``locks``, ``runs``, ``claims`` and ``workers``.
    """


class Stuck(RuntimeError):
    """A handler is still running although its claim has ended.

    A worker passes this error to ``on_error``, and raises it if all handlers of a queue, or any
    function of a partition, stay stuck. It is not a :class:`HoldfastError`, because the process
    must be restarted instead of retrying.
    """


def error_from(wire: Mapping[str, Any]) -> HoldfastError:
    """Converts an error from a node to the matching exception class."""
    code = str(wire.get("code", "INTERNAL"))
    fields: dict[str, Any] = {
        "code": code,
        "retryable": wire.get("retryable") is True,
        "outcome": "unknown" if wire.get("outcome") == "unknown" else "not-applied",
        "details": wire.get("details") if isinstance(wire.get("details"), dict) else {},
        "request_id": wire.get("requestId"),
    }
    message = f"{code}: {wire['message']}" if "message" in wire else code
    if code == "LOCK_HELD":
        return LockHeld(message, **fields)
    if code == "WAIT_TIMEOUT":
        return WaitTimeout(message, **fields)
    if code == "NAMESPACE_IN_USE":
        return NamespaceInUse(message, **fields)
    if fields["outcome"] == "unknown":
        return OutcomeUnknown(message, **fields)
    if code in TRANSIENT:
        return Unavailable(message, **fields)
    return HoldfastError(message, **fields)


def invalid(parameter: str, expected: str) -> HoldfastError:
    """Returns the error for an argument that cannot be sent or would be misinterpreted."""
    message = f"{parameter} must be {expected}"
    return HoldfastError(message, code="INVALID_PARAMETER", details={"parameter": parameter})


def loss_reason(ended: object) -> str:
    """Maps the reason why a grant or lease ended to one of the reasons of :class:`LockLost`."""
    if ended in ("broken", "deleted"):
        return "broken"
    return "revoked" if ended in ("revoked", "released") else "expired"


def blame(ended: Mapping[str, Any]) -> str:
    """Formats who ended a grant and why, for use in a message."""
    by = f" by {ended['by']}" if ended.get("by") else ""
    return by + (f" ({ended['why']})" if ended.get("why") else "")
