"""Cleans tokens and URLs that users have pasted."""

from __future__ import annotations

import unicodedata

_INVISIBLE = ("Cc", "Cf", "Zs", "Zl", "Zp")
#: NUL indicates a wrong encoding, and tabs and line ends separate words.
_KEPT = "\0\t\n\r "


def without_invisible(text: str) -> str:
    """Trims the text, and removes characters such as zero-width and non-breaking spaces."""
    kept = (one for one in text if one in _KEPT or unicodedata.category(one) not in _INVISIBLE)
    return "".join(kept).strip()
