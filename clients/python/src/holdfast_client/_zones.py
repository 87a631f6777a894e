"""Finds the IANA name of a time zone, because the cluster stores zones by name."""

from __future__ import annotations

import os
from datetime import timezone, tzinfo

from .errors import invalid


def zone_name(tz: str | tzinfo | None) -> str | None:
    """Returns the name of `tz` without checking it. ``local`` means this machine's zone."""
    if tz is None or isinstance(tz, str):
        return _local_name() if tz is not None and tz.lower() == "local" else tz
    # The attribute is `key` in zoneinfo, and `zone` in pytz.
    name = "UTC" if tz == timezone.utc else getattr(tz, "key", None) or getattr(tz, "zone", None)
    if not isinstance(name, str):
        raise invalid("tz", f"a named time zone like Europe/London, not {tz!r}")
    return name


def _local_name() -> str:
    configured = os.environ.get("TZ", "").lstrip(":") or "/etc/localtime"
    if not configured.startswith("/"):
        return configured
    if not os.path.exists(configured):
        return "UTC"  # The C library does the same.
    path = os.readlink(configured) if os.path.islink(configured) else configured
    _, found, name = path.rpartition("zoneinfo/")
    if not found:
        raise invalid("tz", "a name like Europe/London, because this machine's zone has no name")
    return name
