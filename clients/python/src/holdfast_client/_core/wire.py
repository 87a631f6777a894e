"""Frames of the JSON subprotocol. Bytes that are not UTF-8 are sent in a ``…Base64`` field."""

from __future__ import annotations

import base64
import json
import math
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Union

from ..errors import invalid

Text = Union[str, bytes]
#: A frame from a client is limited to 4 MiB, including the messages around the parameters.
FRAME_BYTES = 4_194_304
_SUFFIX = "Base64"
_VALUES = ("value", "prevValue")
_CONDITIONS = ("prevExist", "prevRevision", "prevValue", "heldBy", "compare")
#: These names are conditions too, although a node would reject them as unknown.
_MISNAMED_CONDITIONS = ("ifRevision", "if_revision", "held_by")
#: Longer than any label, which must be text even if it is named "value".
_LONG = 256
#: JSON escapes each of these bytes with five more bytes.
_ESCAPED = bytes(byte for byte in range(32) if byte not in b"\b\t\n\f\r")
# Messages consist of the copies that `packed` makes, so they contain no cycles.
_encode = json.JSONEncoder(
    ensure_ascii=False, separators=(",", ":"), allow_nan=False, check_circular=False
).encode
_decode = json.JSONDecoder().decode


def packed(params: Mapping[str, Any], path: str = "") -> dict[str, Any]:
    """Returns a copy of `params` that is ready for JSON.

    Parameters set to None are omitted, except that a condition must not be None.
    """
    out: dict[str, Any] = {}
    for name, value in params.items():
        if value is None:
            if name in _CONDITIONS + _MISNAMED_CONDITIONS and not path.endswith("labels."):
                raise invalid(path + name, "a condition instead of None, or omitted")
            continue
        if isinstance(value, str):
            text = value if value.isascii() else _text(value, path + name)
            if len(text) > _LONG and name in _VALUES and not text.isprintable():
                _put_bytes(out, name, text.encode("utf-8"))
            else:
                out[name] = text
        elif isinstance(value, (int, float)) and math.isfinite(value):
            out[name] = value
        elif isinstance(value, (bytes, bytearray, memoryview)):
            _put_bytes(out, name, bytes(value))
        elif isinstance(value, (list, tuple)):
            _put_list(out, name, value, path + name)
        elif isinstance(value, Mapping):
            out[name] = packed(value, f"{path}{name}.")
        else:
            raise invalid(
                path + name, f"text, bytes or a finite number, not {type(value).__name__}"
            )
    return out


def _put_bytes(out: dict[str, Any], name: str, value: bytes) -> None:
    if not (len(value) > _LONG and name in _VALUES and _is_shorter_in_base64(value)):
        with suppress(UnicodeDecodeError):
            out[name] = value.decode("utf-8")
            return
    out[name + _SUFFIX] = base64.b64encode(value).decode("ascii")


def _is_shorter_in_base64(value: bytes) -> bool:
    """With its escapes, a value within the limit could exceed a frame."""
    return 5 * (len(value) - len(value.translate(None, _ESCAPED))) > len(value) // 3


def _put_list(out: dict[str, Any], name: str, values: Any, path: str) -> None:
    if any(isinstance(one, (bytes, bytearray)) for one in values):
        raw = [one.encode() if isinstance(one, str) else bytes(one) for one in values]
        try:
            out[name] = [one.decode("utf-8") for one in raw]
        except UnicodeDecodeError:
            out[name + _SUFFIX] = [base64.b64encode(one).decode("ascii") for one in raw]
        return
    out[name] = [packed({"": one}, path).get("") for one in values]


def _text(value: str, path: str) -> str:
    try:
        value.encode("utf-8")
    except UnicodeEncodeError:
        raise invalid(path, "text that can be encoded as UTF-8, or bytes") from None
    return value


def frame_of(messages: list[dict[str, Any]]) -> bytes:
    return _encode(messages).encode("utf-8")


def messages_of(frame: bytes) -> list[dict[str, Any]]:
    """Parses a frame. Raises ValueError if it is malformed."""
    messages = _decode(frame.decode("utf-8"))
    if not isinstance(messages, list) or not all(isinstance(one, dict) for one in messages):
        raise ValueError("a frame must be an array of messages")
    return messages


def bytes_of(wire: Mapping[str, Any], name: str) -> bytes:
    """Returns the field's exact bytes, which are empty if the field is absent."""
    if name in wire:
        return str(wire[name]).encode("utf-8")
    return base64.b64decode(wire.get(name + _SUFFIX, ""))


def text_of(wire: Mapping[str, Any], name: str) -> str:
    """Returns the field as text, with invalid UTF-8 replaced by U+FFFD."""
    if name in wire:
        return str(wire[name])
    return base64.b64decode(wire.get(name + _SUFFIX, "")).decode("utf-8", "replace")


def size_of(value: Any) -> int:
    """Estimates the encoded size of `value`."""
    if isinstance(value, str):
        return len(value)
    if isinstance(value, dict):
        return sum(size_of(one) for one in value.values()) + 1
    if isinstance(value, list):
        return sum(size_of(one) for one in value) + 1
    return 1


def clipped(text: str, most: int = 1024) -> str:
    """Truncates a free-text note to the protocol's limit in bytes."""
    raw = text.encode("utf-8", "replace")
    return raw.decode("utf-8") if len(raw) <= most else raw[: most - 3].decode("utf-8", "ignore")
