"""Service registry. Each instance has one key, which is attached to the instance's lease."""

from __future__ import annotations

import asyncio
import secrets
from collections.abc import Sequence
from dataclasses import dataclass
from types import TracebackType
from typing import Any, Callable, TypeVar

from .._durations import Duration, ms_of
from .._private import HidesInternals
from .._values import from_json, to_json
from ..errors import HoldfastError, LockLost, invalid
from .context import Context, log
from .kv import Kv
from .live import LiveMap
from .reader import Reader
from .records import Change, Entry, changes_of
from .session import Session

T = TypeVar("T")
_AGAIN = 1.0


@dataclass(frozen=True)
class Member:
    """An instance of a service. Instances that registered later have higher revisions."""

    id: str
    value: Any
    create_revision: int


class Registry:
    def __init__(self, context: Context, kv: Kv, name: str) -> None:
        if not name:
            raise invalid("name", "a non-empty string")
        self.name = name
        self._context = context
        self._kv = kv

    async def register(
        self,
        value: Any,
        *,
        id: str | None = None,
        ttl: Duration | None = None,
        timeout: Duration | None = None,
    ) -> Registration:
        """Registers an instance for as long as this process runs.

        `value`, such as the instance's address, is stored as JSON. If another process is registered
        under the same `id`, that process's registration is replaced. In the replaced process,
        `is_replaced` is true until this process leaves and the replaced process registers again.
        """
        name = secrets.token_hex(8) if id is None else id
        if not name or "/" in name:
            raise invalid("id", "a non-empty string without a slash")
        settings = self._context.settings
        ttl_ms = settings.ttl if ttl is None else ms_of("ttl", ttl)
        session = Session(self._context, ttl_ms, None, renews=True)
        key = f"{self.name}/{name}"
        registration = Registration(self._context, self._kv, session, key, name, value)
        try:
            await registration.begin(timeout)
        except BaseException:
            self._context.spawn(session.close())
            raise
        return registration

    async def members(self, timeout: Duration | None = None) -> Members:
        """Returns an automatically updated view of the live instances."""
        return Members(await self._kv.live(f"{self.name}/", timeout))


class Registration(HidesInternals):
    _internal = "begin"

    def __init__(
        self, context: Context, kv: Kv, session: Session, key: str, name: str, value: Any
    ) -> None:
        self.id = name
        #: True while another process is registered under the same id.
        self.is_replaced = False
        self._context = context
        self._kv = kv
        self._session = session
        self._key = key
        self._value = to_json(value)
        #: The leases with which this instance has written its key. If the key is attached to any
        #: other lease, it belongs to another process.
        self._leases: list[str] = []
        #: The revision at which this instance last wrote its key, or found it taken.
        self._revision = 0
        self._is_over = False
        self._again = asyncio.Event()
        self._keeping: asyncio.Task[None] | None = None
        self._writing = asyncio.Lock()

    async def begin(self, timeout: Duration | None) -> None:
        self._session.on_lost = self._lost
        async with self._writing:
            lease = await self._lease(timeout)
            params = {"key": self._key, "value": self._value, "lease": lease}
            ok = await self._context.request("kv.put", params, timeout)
            self._revision = int(ok["revision"])
        self._keeping = self._context.spawn(self._keep())

    async def update(self, value: Any, timeout: Duration | None = None) -> None:
        """Changes the value that this instance publishes."""
        async with self._writing:
            before, self._value = self._value, to_json(value)
            try:
                if not await self._write(timeout, is_update=True):
                    message = f"{self._key}: another process has registered under this id"
                    raise HoldfastError(message, code="CONDITION_FAILED")
            except HoldfastError as error:
                if error.outcome == "not-applied":
                    self._value = before
                raise

    async def end(self) -> None:
        """Removes the registration immediately. Never raises."""
        self._is_over = True
        self._again.set()
        await self._session.close()

    async def __aenter__(self) -> Registration:
        return self

    async def __aexit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        await self.end()

    def _lost(self, _error: LockLost) -> None:
        self._again.set()

    async def _lease(self, timeout: Duration | None) -> str:
        lease = (await self._session.obtain(self._context.timeout_ms(timeout))).id
        if lease not in self._leases:
            # The previous lease may still be alive in the cluster.
            self._leases = [*self._leases[-1:], lease]
        return lease

    async def _write(self, timeout: Duration | None, *, is_update: bool) -> bool:
        """Writes or recreates this instance's key. Returns False if another process owns the key.

        Only an update overwrites a value that an operator has edited. A key on an earlier lease is
        always overwritten, because its value may come from a backup.
        """
        key, lease = self._key, await self._lease(timeout)
        compare: dict[str, Any] = {"target": "lease", "lease": lease}
        is_current = True
        while True:
            value = {"keepValue": True} if is_current and not is_update else {"value": self._value}
            ok = await self._kv.txn(
                [{"put": {"key": key, "lease": lease, **value}}],
                compare=[{"key": key, "op": "=", **compare}],
                failure=[{"range": {"key": key}}],
                timeout=timeout,
            )
            if ok["succeeded"]:
                self._revision, self.is_replaced = int(ok["revision"]), False
                return True
            found = next(map(Entry, ok["results"][0]["range"]["records"]), None)
            if found is not None and await self._is_taken(found.lease, timeout):
                self._revision = int(ok["revision"])
                self._stand_by()
                return False
            compare = {"target": "modRevision", "to": 0 if found is None else found.mod_revision}
            is_current = found is not None and found.lease in (None, lease)

    async def _is_taken(self, lease: str | None, timeout: Duration | None) -> bool:
        """Returns whether a key on `lease` belongs to another process.

        A key without a lease has been edited, and still belongs to its owner before the edit.
        """
        if lease is None:
            return self.is_replaced
        return lease not in self._leases and not await self._is_restored(lease, timeout)

    async def _is_restored(self, lease: str, timeout: Duration | None) -> bool:
        """Returns whether a lease comes from a backup.

        No process can renew such a lease, whose key may be that of a predecessor with the same id.
        """
        try:
            ok = await self._context.request("lease.get", {"lease": lease}, timeout)
        except HoldfastError as error:
            if error.code in ("PERMISSION_DENIED", "NO_SUCH_LEASE"):
                return False
            raise
        return ok.get("isRestored") is True

    def _stand_by(self) -> None:
        if not self.is_replaced:
            self.is_replaced = True
            log.warning(
                "%s: another process has registered under this id; "
                "registering again when that process has left",
                self._key,
            )

    async def _keep(self) -> None:
        """Repairs the key whenever it expires, is deleted or loses its lease."""
        following = self._context.spawn(self._follow())
        try:
            while True:
                await self._again.wait()
                self._again.clear()
                if self._is_over or self._context.is_closing:
                    return
                try:
                    async with self._writing:
                        await self._write(None, is_update=False)
                    # The write may have gone to another cluster, whose revisions can be lower.
                    following.cancel()
                    following = self._context.spawn(self._follow())
                except HoldfastError as error:
                    log.warning("%s is currently not registered: %s", self._key, error)
                    self._again.set()
                    await asyncio.sleep(_AGAIN)
        finally:
            following.cancel()

    async def _follow(self) -> None:
        """Watches the key to detect a deletion, an edit or a takeover by another process."""
        while True:
            params = {"key": self._key}
            how = {"start": self._revision + 1, "reached": self._revision}
            try:
                changes = Reader(self._context, "watch.start", params, changes_of, **how)
                async with changes:
                    async for change in changes:
                        self._notice(change)
            except HoldfastError as error:
                log.info("the watch on %s failed: %s", self._key, error)
                # Without the read permission, the key cannot be watched.
                if self._context.is_closing or error.code == "PERMISSION_DENIED":
                    return
                if error.code == "HISTORY_GONE":
                    self._again.set()  # The write provides a new revision to watch from.
                    return
                await asyncio.sleep(_AGAIN)

    def _notice(self, change: Change) -> None:
        if change.revision <= self._revision:
            return  # This instance has already overwritten the change.
        if change.kind == "delete" or not (change.lease in self._leases or self.is_replaced):
            self._again.set()


class Members(HidesInternals):
    """The live instances of a service. :attr:`list` returns a new list after each change."""

    _internal = "live"

    def __init__(self, live: LiveMap) -> None:
        self.live = self._map = live
        self._parsed: dict[str, Member] = {}
        #: The number of changes so far. The cached list is stored together with the value that this
        #: counter had when the list was built.
        self._changes = 0
        self._made: tuple[int, Sequence[Member]] = (-1, ())
        live.on_change(self._changed)
        self._changed(list(live))

    def _changed(self, names: list[str]) -> None:
        """Parses only the changed entries, because a service may have thousands of instances."""
        for name in names:
            entry = self._map.entry(name)
            self._parsed.pop(name, None)
            if entry is None or "/" in name:  # Nested keys belong to other services.
                continue
            try:
                value = from_json(entry.value.removeprefix("\ufeff"))
            except ValueError:
                continue
            self._parsed[name] = Member(name, value, entry.create_revision)
        self._changes += 1

    @property
    def list(self) -> Sequence[Member]:
        """The instances, oldest registration first. All clients see the same order."""
        # Other threads also read this property. Read the change counter first, so that the next
        # call notices any change that happens while the list is being built.
        before, (changes, made) = self._changes, self._made
        if changes != before:
            members = list(self._parsed.values())
            made = sorted(members, key=lambda member: (member.create_revision, member.id))
            self._made = before, made
        return made

    def on_change(self, listener: Callable[[Sequence[Member]], None]) -> Callable[[], None]:
        return self._map.on_change(lambda _names: listener(self.list))

    async def until(
        self, condition: Callable[[Sequence[Member]], T], timeout: Duration | None = None
    ) -> T:
        return await self._map.until(lambda _map: condition(self.list), timeout)

    def close(self) -> None:
        self._map.close()
