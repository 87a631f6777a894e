"""The entries and changes that reads and watches return."""

from __future__ import annotations

from typing import Any

from .._core.platform import Fields
from .._core.wire import bytes_of, text_of


class Entry:
    """A key and its value. In the text fields, invalid UTF-8 is replaced by U+FFFD."""

    __slots__ = ("_wire", "create_revision", "key", "lease", "mod_revision", "value", "version")

    def __init__(self, wire: Fields) -> None:
        self._wire = wire
        self.key = text_of(wire, "key")
        self.value = text_of(wire, "value")
        self.create_revision = int(wire.get("createRevision") or 0)
        self.mod_revision = int(wire.get("modRevision") or 0)
        #: The number of writes since the key was created.
        self.version = int(wire.get("version") or 0)
        self.lease: str | None = wire.get("lease")

    @property
    def key_bytes(self) -> bytes:
        return bytes_of(self._wire, "key")

    @property
    def bytes(self) -> bytes:
        return bytes_of(self._wire, "value")

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.key!r} = {self.value[:60]!r} @{self.mod_revision}>"

    def __eq__(self, other: Any) -> bool:
        return isinstance(other, Entry) and self._wire == other._wire

    def __hash__(self) -> int:
        return hash((self.key, self.mod_revision))


class Change(Entry):
    """A change to one key. Several changes may share a revision."""

    __slots__ = ("cause", "kind", "revision")

    def __init__(self, wire: Fields, revision: int) -> None:
        super().__init__(wire)
        self.kind: str = wire["kind"]  # put or delete
        self.revision = revision
        #: Why the key was deleted: deleted, released, expired, revoked, broken, …
        self.cause: str | None = wire.get("cause")


def changes_of(event: Fields) -> list[Change]:
    revision = int(event.get("revision") or 0)
    return [Change(one, revision) for one in event.get("changes") or []]
