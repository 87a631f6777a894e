"""Formats what a worker with `error_details` stores. ``queue-rules.md`` describes the format."""

from __future__ import annotations

import os
from traceback import walk_tb

_ERROR_BYTES = 1024
_SUMMARY_BYTES = 500
_FRAME_BYTES = 200
#: A longer chain keeps its first errors and its root cause.
_SHOWN_ERRORS = 4
_MAX_DEPTH = 16
_GAP = b" ... "
_STACK_MARKER = "\n--- stack ---\n"
_PACKAGE = os.path.dirname(os.path.dirname(__file__)) + os.sep


def _within(text: str, size: int) -> str:
    return text[:size].encode("utf-8", "replace")[:size].decode("utf-8", "ignore")


def _clipped(text: str, size: int) -> str:
    """Cuts out the middle, because a long message often ends with its reason."""
    raw = text.encode("utf-8", "replace")
    half = (size - len(_GAP)) // 2
    return (raw if len(raw) <= size else raw[:half] + _GAP + raw[-half:]).decode("utf-8", "ignore")


def _size(text: str) -> int:
    return len(text.encode("utf-8", "replace"))


def _cause(error: BaseException) -> BaseException | None:
    members = getattr(error, "exceptions", None)  # `ExceptionGroup` needs Python 3.11.
    if isinstance(members, tuple) and members and isinstance(members[0], BaseException):
        return members[0]
    if error.__cause__ is not None or error.__suppress_context__:
        return error.__cause__
    return error.__context__


def _chain(error: BaseException) -> list[BaseException]:
    chain = [error]
    while len(chain) < _MAX_DEPTH and (cause := _cause(chain[-1])) is not None:
        if any(cause is one for one in chain):
            break
        chain.append(cause)
    del chain[_SHOWN_ERRORS - 1 : -1]
    return chain


def _summary(chain: list[BaseException]) -> str:
    parts: list[str] = []
    for error in chain:
        try:
            message = " ".join(str(error).split())
        except Exception:  # The exception's own `__str__` is faulty.
            message = ""
        earlier, title = "".join(parts), ("; caused by " if parts else "") + type(error).__name__
        # A wrapper often repeats the message of its cause, but a cut must not lose the root cause.
        may_be_cut = error is chain[-1] and _size(earlier + title) > _SUMMARY_BYTES
        is_omitted = not message or (message in earlier and not may_be_cut)
        parts.append(title if is_omitted else f"{title}: {message}")
    summary = ""
    for at, part in enumerate(parts):
        # A part gets an equal share, or all that the later parts leave.
        room, later = _SUMMARY_BYTES - _size(summary), _size("".join(parts[at + 1 :]))
        summary += _clipped(part, max(room // (len(parts) - at), room - later))
    return summary


def _frames(error: BaseException, room: int) -> str:
    """Returns the innermost frames that fit, and the outermost, which is usually the handler."""
    lines = [
        _within(f"at {code.co_name} ({code.co_filename}:{line})", _FRAME_BYTES) + "\n"
        for code, line in ((frame.f_code, line) for frame, line in walk_tb(error.__traceback__))
        if not code.co_filename.startswith(_PACKAGE)
    ]
    if not lines or _size(lines[0]) > room:
        return ""
    inner = ""
    for line in reversed(lines[1:]):
        if _size(f"{inner}{line}...\n{lines[0]}") > room:
            return _within(f"{inner}...\n{lines[0]}", room)
        inner += line
    return inner + lines[0]


def error_details(error: BaseException) -> str:
    """Returns the error's type, causes and first frames, within the size of an item's error."""
    chain = _chain(error)
    head = _summary(chain) + _STACK_MARKER
    room = _ERROR_BYTES - _size(head)
    title = _within(f"caused by {type(chain[-1]).__name__}", _FRAME_BYTES) + "\n"
    of_root = _frames(chain[-1], room // 2 - _size(title)) if len(chain) > 1 else ""
    tail = of_root and title + of_root
    return head + _frames(error, room - _size(tail)) + tail
