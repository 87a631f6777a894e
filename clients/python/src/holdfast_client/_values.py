"""Encodes and decodes the values of queue items and service instances."""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Callable, Generic, Union

if TYPE_CHECKING:
    # Type checkers bundle this module. The default keeps a plain `Queue` annotation valid.
    from typing_extensions import TypeVar

    V = TypeVar("V", default=Any)
else:
    from typing import TypeVar

    V = TypeVar("V")

#: The maximum size of a value.
VALUE_BYTES = 1_572_864


def to_json(value: Any) -> str:
    """Encodes `value` as JSON.

    Raises ValueError for NaN and infinity, which clients in other languages cannot parse.
    """
    text = json.dumps(value, allow_nan=False)
    # Programs may compare stored bytes, so only a value that would be rejected is shortened.
    return text if len(text) <= VALUE_BYTES else to_short_json(value)


def to_short_json(value: Any) -> str:
    """Encodes `value` without spaces, and escapes only what JSON and UTF-8 require."""
    text = json.dumps(value, allow_nan=False, ensure_ascii=False, separators=(",", ":"))
    return text.encode("utf-8", "backslashreplace").decode("utf-8")


@dataclass(frozen=True)
class Codec(Generic[V]):
    """Converts values to text or bytes and back. If `decode` fails, the attempt has failed."""

    encode: Callable[[V], Union[str, bytes]] = to_json
    decode: Callable[[bytes], V] = json.loads


JSON: Codec[Any] = Codec()
#: A codec that passes values through as bytes. A push also accepts text.
RAW: Codec[Any] = Codec(encode=lambda value: value, decode=lambda value: value)
