"""Keeps the address book up to date.

The client lists the members after each connect, when the node reports a change, and periodically.
The periodic request detects a dead connection or an isolated node while the client is idle.
"""

from __future__ import annotations

import json
import logging
from dataclasses import dataclass
from typing import Any

from ..errors import HoldfastError
from .address_book import AddressBook, Members
from .address_rules import Address, AddressRules
from .call import KEEPALIVE, Call
from .placement import Placement
from .platform import Cancel, Fields
from .service import Service

log = logging.getLogger("holdfast")

#: The members are listed after one to two times this delay, so that a fleet does not synchronise.
REFRESH_AFTER_MS = 30_000
#: All clients of a node reconnect or are notified at once, so they spread over this time.
SPREAD_MS = 500
LIST_WITHIN_MS = 10_000
MAX_ADDRESSES = 64
MAX_DOUBLINGS = 6


@dataclass
class Memory:
    """Survives a fork, because the configured endpoints may be gone when a child process starts."""

    members: Members | None = None


class Discovery:
    def __init__(
        self,
        rules: AddressRules,
        memory: Memory,
        book: AddressBook,
        placement: Placement,
        service: Service,
    ) -> None:
        self._rules = rules
        self._memory = memory
        self._book = book
        self._placement = placement
        self._platform = placement.platform
        self._service = service
        #: True once the client has connected. It then stays connected even while it is idle.
        self.is_active = False
        self._is_connected = False
        self._reported: list[str] = []
        self._cancel: Cancel = lambda: None
        self._unanswered = 0
        placement.requests.on_members_changed = self._list_soon
        if memory.members is not None:
            book.learn(memory.members)

    def connected(self, cluster: str) -> None:
        self._book.connected(cluster)
        self._is_connected = True
        if self.is_active:
            self._list_soon()
        else:
            self._list()
        self.is_active = True

    def disconnected(self) -> None:
        self._is_connected = False
        self._cancel()
        self._book.disconnected()

    def _list_soon(self) -> None:
        """The delay grows while requests fail, because a rejected token causes a reconnect."""
        backoff = SPREAD_MS * (2 ** min(self._unanswered, MAX_DOUBLINGS) - 1)
        self._list_after(backoff + SPREAD_MS * self._platform.random())

    def _list_after(self, delay_ms: float) -> None:
        self._cancel()
        self._cancel = self._platform.after(delay_ms, self._list)

    def _list(self) -> None:
        self._unanswered += 1
        self._list_after(REFRESH_AFTER_MS * (1 + self._platform.random()))
        call = Call("cluster.status", {"notify": True}, self._answered, KEEPALIVE)
        self._placement.requests.run(call, LIST_WITHIN_MS)

    def _answered(self, status: Fields | None, error: HoldfastError | None) -> None:
        if not self._is_connected:
            return
        if status is not None and status.get("state") == "ready":
            self._unanswered = 0
            self._learn(str(status.get("clusterId")), status.get("members"))
        elif error is None:
            # The node may have missed changes. If it stays without a quorum, the client leaves it.
            self._service.on_service(False)
            self._list_soon()
        elif error.code in ("NOT_AUTHENTICATED", "PERMISSION_DENIED"):
            why = error.message
            self._report([f"cannot discover the members, so only known addresses are used: {why}"])
        else:
            self._list_soon()

    def _learn(self, cluster: str, members: Any) -> None:
        if not isinstance(members, list):
            return
        # A member that has never started advertises no URLs.
        advertised = [
            (member, str(url))
            for member in members
            if isinstance(member, dict) and isinstance(member.get("clientUrls"), list)
            for url in member["clientUrls"]
        ]
        via, home = self._book.urls[self._placement.link.at or 0], self._book.home
        voters: list[Address] = []
        learners: list[Address] = []
        skipped: list[str] = []
        for member, text in advertised[:MAX_ADDRESSES]:
            verdict = self._rules.judge(text, via)
            if isinstance(verdict, str):
                whose = f"{json.dumps(text)} of member {member.get('name')}"
                skipped.append(f"skipped the address {whose}: {verdict}")
            else:
                (voters if member.get("role") == "voter" else learners).append(verdict)
        ids = [str(member.get("id")) for member, _ in advertised]
        self._memory.members = Members(cluster, voters, learners, via, ids)
        self._book.learn(self._memory.members)
        self._report(skipped)
        if self._book.home != home:
            self._placement.plan_return(self._platform.now())

    def _report(self, problems: list[str]) -> None:
        """Reports each problem once for as long as it lasts."""
        for problem in problems:
            if problem not in self._reported:
                log.warning("%s", problem)
        self._reported = problems
