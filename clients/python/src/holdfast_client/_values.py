"""Encodes and decodes the values of queue items and service instances."""

from __future__ import annotations

import json
import math
import re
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
#: Matches the keys that `json.dumps` may have converted from a number, a boolean or None.
_CONVERTED_KEY = re.compile(r'"(?:[-\d][\d.e+-]*|true|false|null)": ')


def to_json(value: Any) -> str:
    """Encodes `value` as JSON.

    Raises ValueError for NaN and infinity, which clients in other languages cannot parse, and
    for two keys of a dict that become the same string.
    """
    text = json.dumps(value, allow_nan=False)
    if _CONVERTED_KEY.search(text):
        json.loads(text, object_pairs_hook=_check_keys)
    # Programs may compare stored bytes, so only a value that would be rejected is shortened.
    return text if len(text) <= VALUE_BYTES else to_short_json(value)


def _check_keys(pairs: list[tuple[str, Any]]) -> None:
    if len(dict(pairs)) < len(pairs):
        raise ValueError('two keys of a dict, such as 1 and "1", are equal in JSON; use str keys')


def to_short_json(value: Any) -> str:
    """Encodes `value` without spaces, and escapes only what JSON and UTF-8 require."""
    text = json.dumps(value, allow_nan=False, ensure_ascii=False, separators=(",", ":"))
    return text.encode("utf-8", "backslashreplace").decode("utf-8")


def from_json(data: bytes | str) -> Any:
    """Decodes JSON.

    Raises ValueError for a number that overflows, or that is whole and would be rounded.
    """
    if not isinstance(data, str):
        data = data.decode(json.detect_encoding(data), "surrogatepass")  # as in json.loads
    return _decode(data)


def _checked_float(text: str) -> float:
    number = float(text)
    if -9007199254740992.0 < number < 9007199254740992.0 or _fits_double(text, abs(number)):
        return number
    shown = f"{text[:40]}..." if len(text) > 40 else text
    raise ValueError(
        f"the number {shown} does not fit a 64-bit float; "
        "push it as a plain integer or a string, or give the queue a codec"
    )


def _fits_double(text: str, double: float) -> bool:
    """Returns whether a large number has a fraction, or is a printed form of `double`.

    Every printed form differs from the double by less than one unit of its last digit. A finite
    double limits each integer here to 309 digits.
    """
    if math.isinf(double):
        return False
    mantissa, _, exponent = text.lower().partition("e")
    whole, _, fraction = mantissa.partition(".")
    digits = (whole + fraction).lstrip("-0")
    # The exponent can have more leading zeros than `int` accepts.
    scale = int(float(exponent or 0)) - len(fraction)
    end = len(digits) + min(scale, 0)
    if digits[end:].strip("0"):
        return True
    unit: int = 10 ** max(scale, 0)
    return abs(int(digits[:end]) * unit - int(double)) < unit


_decode = json.JSONDecoder(parse_float=_checked_float).decode


@dataclass(frozen=True)
class Codec(Generic[V]):
    """Converts values to text or bytes and back. If `decode` fails, the attempt has failed."""

    encode: Callable[[V], Union[str, bytes]] = to_json
    decode: Callable[[bytes], V] = from_json


JSON: Codec[Any] = Codec()
#: A codec that passes values through as bytes. A push also accepts text.
RAW: Codec[Any] = Codec(encode=lambda value: value, decode=lambda value: value)
