"""A clock that a test moves, and a node that answers as it says."""

from __future__ import annotations

import heapq
import itertools
import json
from typing import Any, Callable


class FakePlatform:
    has_new_tokens = False

    def __init__(self) -> None:
        self.time = 1000.0
        self.sent: list[dict[str, Any]] = []
        self.events: Any = None
        #: Responds to a request; None: not at all.
        self.answer: Callable[[dict[str, Any]], Any] = lambda _request: {}
        self._timers: list[Any] = []
        self._count = itertools.count()

    def now(self) -> float:
        return self.time

    def after(self, delay_ms: float, callback: Callable[[], None]) -> Callable[[], None]:
        timer = [self.time + delay_ms, next(self._count), callback]
        heapq.heappush(self._timers, timer)

        def cancel() -> None:
            timer[2] = None

        return cancel

    def soon(self, callback: Callable[[], None]) -> None:
        self.after(0, callback)

    def random(self) -> float:
        return 0.5

    def token(self, callback: Callable[[Any, Any], None]) -> None:
        callback(None, None)

    def dial(self, _url: str, events: Any) -> Any:
        self.events = events
        self.soon(events.on_open)
        return FakeWire(self)

    def pass_time(self, ms: float) -> None:
        """Has everything happen that is due within this time."""
        end = self.time + ms
        while self._timers and self._timers[0][0] <= end:
            at, _, callback = heapq.heappop(self._timers)
            self.time = max(self.time, at)
            if callback is not None:
                callback()
        self.time = end

    def tell(self, *messages: Any) -> None:
        self.events.on_frame(json.dumps(messages).encode())


PACED = {"paceMs": 1000, "serving": True}


class FakeWire:
    partial_bytes = 0

    def __init__(self, platform: FakePlatform) -> None:
        self._platform = platform

    def send(self, frame: bytes) -> None:
        for message in json.loads(frame):
            if "hello" in message:
                welcome = {"clusterId": "c", "nodeId": "1", "leader": "1", "leases": []}
                self._reply({"welcome": {**welcome, **PACED}})
                continue
            if "probe" in message:
                self._reply({"id": message["probe"], "ok": PACED})
                continue
            self._platform.sent.append(message)
            ok = None if "id" not in message else self._platform.answer(message)
            if ok is not None:
                kind = "error" if "code" in ok else "ok"
                self._reply({"id": message["id"], kind: ok})

    def _reply(self, message: dict[str, Any]) -> None:
        self._platform.soon(lambda: self._platform.tell(message))

    def close(self) -> None:
        pass
