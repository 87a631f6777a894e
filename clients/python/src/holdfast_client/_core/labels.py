"""Adds a hook's labels to a request, as far as a node is certain to accept them."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from ..errors import HoldfastError
from .platform import Fields
from .wire import clipped, frame_of, packed

MAX_LABELS = 16
MAX_LABEL_BYTES = 256
#: Both limits leave room below a node's limits on a request.
MAX_BYTES = 1_048_576
MAX_VALUES = 19_000
#: Some nodes give the suffix `Base64` a special meaning.
_NAME = re.compile(r"(?!.*Base64$)[A-Za-z0-9][A-Za-z0-9_./-]{0,63}")


def valid_labels(labels: object) -> list[tuple[str, str]]:
    """Returns the valid labels, sorted by name so that every client omits the same labels."""
    return sorted(
        (name, value)
        for name, value in (labels.items() if isinstance(labels, Mapping) else ())
        if isinstance(name, str) and _NAME.fullmatch(name)
        if isinstance(value, str) and clipped(value, MAX_LABEL_BYTES) == value
    )


def merged(own: object, added: list[tuple[str, str]]) -> object:
    """The caller's own labels take precedence. If they are not a mapping, the node rejects them."""
    if not isinstance(own, Mapping):
        return own
    labels = dict(own)
    for name, value in added:
        if len(labels) < MAX_LABELS:
            labels.setdefault(name, value)
    return labels


def _mappings(values: object) -> list[Any]:
    found = values if isinstance(values, (list, tuple)) else ()
    return [one for one in found if isinstance(one, Mapping)]


def _pushes(op: str, params: Any) -> Iterator[Any]:
    if not isinstance(params, Mapping):
        return
    if op == "queue.push":
        yield params
    elif op == "kv.txn":
        for step in _mappings(params.get("success")) + _mappings(params.get("failure")):
            yield from _pushes("queue.push", step.get("push"))
            yield from _pushes("kv.txn", step.get("txn"))


def queue_of(op: str, params: Fields | None) -> str | None:
    """Returns the first queue to which a request pushes, if there is one."""
    return next((str(push.get("name")) for push in _pushes(op, params)), None)


def item_count_of(op: str, params: Fields | None) -> int:
    """Returns the number of items in a request, in all branches of a transaction."""
    batches = (push.get("items") for push in _pushes(op, params))
    return sum(len(items) if isinstance(items, (list, tuple)) else 1 for items in batches)


def labelled_pushes(op: str, params: Fields, labels: object) -> Fields | None:
    """Adds labels to every pushed item. Returns None if the request must be sent without them."""
    if not (added := valid_labels(labels)):
        return None
    try:
        copy = packed(params)
    except HoldfastError:
        return None  # The request itself reports the parameter that cannot be encoded.
    for push in _pushes(op, copy):
        for item in _mappings(push.get("items", [push])):
            item["labels"] = merged(item.get("labels", {}), added)
    return copy if _values_in(copy) <= MAX_VALUES and len(frame_of([copy])) <= MAX_BYTES else None


def _values_in(value: object) -> int:
    if isinstance(value, dict):
        return 1 + len(value) + sum(map(_values_in, value.values()))
    return 1 + sum(map(_values_in, value)) if isinstance(value, list) else 1
