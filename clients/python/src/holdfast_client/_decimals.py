"""The numbers of a counter. They are fixed-point integers, so that a sum is never rounded.

The format is shared with other clients; see ``clients/conformance/counters.json``.
"""

from __future__ import annotations

import re

#: The largest integer that every client can represent exactly.
LARGEST = 2**53 - 1
#: Enough decimal places for the shortest text of every float.
_PLACES = 400
_MAX_LENGTH = 500
_ONE: int = 10**_PLACES
_DECIMAL = re.compile(
    r"[ \t\r\n\ufeff]*(?:([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,3}))?)?[ \t\r\n]*",
    re.ASCII,
)


def is_in_range(decimal: int) -> bool:
    return abs(decimal) <= LARGEST * _ONE


def parse_decimal(text: str) -> int | None:
    """Returns None unless `text` is a decimal number within the range. Blank text counts as 0."""
    match = None if len(text) > _MAX_LENGTH else _DECIMAL.fullmatch(text)
    if match is None:
        return None
    sign, whole, fraction, exponent = match.groups("")
    shift = _PLACES - len(fraction) + int(exponent or 0)
    if shift < 0:
        return None
    decimal: int = int(f"{sign}0{whole}{fraction}") * 10**shift
    return decimal if is_in_range(decimal) else None


def decimal_of(number: object) -> int | None:
    """Converts a number. A float counts as its shortest text, so 0.1 is exactly a tenth."""
    if isinstance(number, float):
        return parse_decimal(repr(float(number)))
    return number * _ONE if isinstance(number, int) and abs(number) <= LARGEST else None


def format_decimal(decimal: int) -> str:
    whole, fraction = divmod(abs(decimal), _ONE)
    text = f"{whole}.{fraction:0{_PLACES}}".rstrip("0").rstrip(".")
    return f"-{text}" if decimal < 0 else text


def number_of(decimal: int) -> int | float:
    """Returns an int if `decimal` is whole, and otherwise the nearest float."""
    return decimal / _ONE if decimal % _ONE else decimal // _ONE
