"""Errors for failures that the client itself detects. Each message tells the user what to do."""

from __future__ import annotations

from ..errors import TRANSIENT, HoldfastError, OutcomeUnknown, Unavailable, WaitTimeout
from .call import Call

_SILENCE = "no node answered in time, possibly because most members are down (see: holdfast status)"


def _why(call: Call, link_failure: str) -> str:
    why = call.last_failure.message if call.last_failure is not None else link_failure
    return f"no node could serve it in time: {why}" if why else _SILENCE


def out_of_time(call: Call, link_failure: str) -> HoldfastError:
    """Returns the error for a call whose timeout has expired."""
    why = _why(call, link_failure)
    if call.policy.until_answered:
        return OutcomeUnknown(
            f"{call.op}: {why}; it continues in the background, so do not retry it",
            code="OUTCOME_UNKNOWN",
            outcome="unknown",
        )
    if call.may_have_effect:
        return outcome_unknown(call, why)
    last = call.last_failure
    return Unavailable(
        f"{call.op}: {why}; nothing was applied, try again later",
        code=last.code if last is not None and last.code in TRANSIENT else "UNAVAILABLE",
        retryable=True,
    )


def outcome_unknown(call: Call, why: str) -> OutcomeUnknown:
    return OutcomeUnknown(
        f"{call.op}: {why}; it may have taken effect, so check the state before retrying",
        code="OUTCOME_UNKNOWN",
        outcome="unknown",
    )


def rejected_in_doubt(error: HoldfastError) -> OutcomeUnknown:
    """Corrects the outcome of a rejection that says nothing about an earlier attempt."""
    return OutcomeUnknown(
        f"{error}; an earlier attempt may have taken effect, so check the state before retrying",
        code=error.code,
        outcome="unknown",
        details=error.details,
        request_id=error.request_id,
    )


def stored_denial(call: Call) -> OutcomeUnknown:
    """Returns the error for a resent write that is rejected although the token is valid."""
    return outcome_unknown(
        call,
        "the current token is valid, but the cluster repeats its rejection of an attempt with an "
        "earlier token",
    )


def wait_over(call: Call) -> HoldfastError:
    message = f"{call.op}: not granted in time; the request is no longer queued"
    return WaitTimeout(message, code="WAIT_TIMEOUT", retryable=True)


def refused_by_all(refusal: HoldfastError, link_failure: str) -> HoldfastError:
    kind = Unavailable if refusal.code in TRANSIENT else HoldfastError
    return kind(
        f"every endpoint rejected this client: {link_failure}",
        code=refusal.code,
        details=refusal.details,
    )


def nobody_here(link_failure: str) -> Unavailable:
    return Unavailable(
        f"cannot connect to a node on this machine ({link_failure}): set your cluster's URLs in "
        'HOLDFAST_ENDPOINTS or connect(), or start a test cluster with "holdfast dev"',
        code="UNAVAILABLE",
        retryable=True,
    )


def closed(what: str) -> Unavailable:
    return Unavailable(f"this {what} is closed; create a new one", code="UNAVAILABLE")


def history_gone(why: str) -> HoldfastError:
    message = f"{why}; read the keys again, and watch from there"
    return HoldfastError(message, code="HISTORY_GONE")


def too_large(size: int, most: int) -> HoldfastError:
    return HoldfastError(
        f"the request is {size} bytes, but the frame limit is {most}; split the request",
        code="FRAME_TOO_LARGE",
        details={"limitBytes": most},
    )
