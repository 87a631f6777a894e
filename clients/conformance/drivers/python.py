"""The driver for the Python client. It reads commands and reports results as JSON lines."""

from __future__ import annotations

import asyncio
import itertools
import json
import logging
import os
import sys
import threading
from collections.abc import Awaitable, Iterator
from contextlib import closing, contextmanager, suppress
from datetime import datetime, timezone
from functools import partial
from typing import Any, Callable

from holdfast_client import HoldfastError, Stuck, Tls, aio, connect


class WorkFailed(Exception):
    """The error with which `finish` makes a function fail."""


def time_of(ms: int | None) -> Any:
    return None if ms is None else datetime.fromtimestamp(ms / 1000, timezone.utc)


class Driver:
    def __init__(self) -> None:
        self.clients: dict[str, aio.Client] = {}
        self.endpoints: dict[str, list[str]] = {}
        self.for_threads: dict[str, dict[str, Any]] = {}
        self.threaded: dict[str, Any] = {}
        self.latest_grants: dict[str, Any] = {}
        self.registrations: dict[str, aio.Registration] = {}
        self.results: dict[str, Any] = {}
        self.tasks: dict[str, asyncio.Task[None]] = {}
        self.stops: dict[str, asyncio.Event] = {}
        #: For each command, the futures that end its functions in progress, oldest first.
        self.runs: dict[str, list[asyncio.Future[dict[str, Any]]]] = {}
        self.lingering: list[asyncio.Task[None]] = []
        self.is_exiting = False

    def tell(self, of: str, **what: Any) -> None:
        sys.stdout.write(json.dumps({"of": of, **what}) + "\n")
        sys.stdout.flush()

    async def run(self, command: dict[str, Any]) -> None:
        name = command["as"]
        try:
            result = await getattr(self, f"do_{command['do']}")(command)
        except HoldfastError as error:
            failure = {"code": error.code, "outcome": error.outcome}
            self.tell(name, error={**failure, "message": str(error)})
        except Stuck:
            self.tell(name, error={"code": "STUCK"})
        except WorkFailed:
            self.tell(name, error={"code": "WORK_FAILED"})
        except asyncio.CancelledError:
            self.tell(name, error={"code": "CANCELLED"})
        else:
            self.results[name] = result
            token = getattr(result, "token", None)
            self.tell(name, ok={"value": result} if token is None else {"token": token})

    async def do_connect(self, command: dict[str, Any]) -> None:
        os.environ["HOLDFAST_AUTH_TOKEN_FILE"] = command.get("tokenFile", "")
        how: dict[str, Any] = {
            "ttl": command.get("ttlMs", 6000) / 1000,
            "timeout": command.get("timeoutMs", 10_000) / 1000,
            "token": command.get("fixedToken"),
            "user": command.get("user"),
            "password": command.get("password"),
            "preferred_endpoints": command.get("preferredEndpoints"),
            "discover": command.get("discover"),
            "tls": Tls() if command.get("tls") else None,
            "labels": command.get("labels"),
        }
        if "hook" in command:
            how["intercept"] = partial(self.hook, command["as"], command["hook"])
        if "logs" in command:
            logging.getLogger("holdfast").addFilter(partial(self.note_warning, command))
        if "marginMs" in command:
            how["margin"] = command["marginMs"] / 1000
        self.endpoints[command["as"]] = command["endpoints"]
        finishes = command.get("finishOnClose", False)
        self.for_threads[command["as"]] = {"ttl": how["ttl"], "finish_on_close": finishes}
        self.clients[command["as"]] = aio.connect(command["endpoints"], **how)

    def note_warning(self, command: dict[str, Any], record: logging.LogRecord) -> bool:
        if record.levelno == logging.WARNING and command["logs"] in record.getMessage():
            self.tell(command["as"] + "log", event="logged")
        return True

    @contextmanager
    def hook(self, client: str, how: dict[str, Any], operation: aio.Operation) -> Iterator[None]:
        fault, failed = how.get("fault"), False
        if fault == "before":
            raise RuntimeError("a faulty hook")
        if fault == "skips":
            return
        seen = {"kind": operation.kind, "name": operation.name, "labels": dict(operation.labels)}
        operation.labels.update(how.get("adds", {}))
        try:
            yield
        except Exception:
            failed = True
            if fault is None:
                raise
        finally:
            holders = [holder["labels"] for holder in operation.holders]
            self.tell(f"{client}hook", event="observed", failed=failed, holders=holders, **seen)
        if fault == "twice":
            yield
        if fault == "after":
            raise RuntimeError("a faulty hook")

    async def do_ready(self, command: dict[str, Any]) -> None:
        await self.clients[command["client"]].ready()

    async def do_close(self, command: dict[str, Any]) -> None:
        await self.clients[command["client"]].close()
        if command["client"] in self.threaded:
            await asyncio.to_thread(self.threaded[command["client"]].close)

    async def do_acquire(self, command: dict[str, Any]) -> aio.Held:
        wait = command.get("waitMs")
        threaded = self.threaded.get(command["client"])
        lock = (threaded or self.clients[command["client"]]).lock(
            command["lock"],
            wait=None if wait is None else wait / 1000,
            labels=command.get("labels"),
        )
        held = await (asyncio.to_thread(lock.acquire) if threaded else lock.acquire())
        name = command["as"]
        held.on_lost(lambda loss: self.tell(name, event="lost", reason=loss.reason))
        return held

    async def do_release(self, command: dict[str, Any]) -> bool:
        return await self.results[command["of"]].release(self.timeout(command))

    def guard(self, command: dict[str, Any]) -> dict[str, Any]:
        return {"held_by": self.results[command["of"]]} if "of" in command else {}

    async def do_put(self, command: dict[str, Any]) -> None:
        value = command.get("value", "x" * command.get("length", 0))
        client = self.clients[command["client"]]
        options = {"keep_lease": command.get("keepLease", False), **self.guard(command)}
        if command.get("emptyCondition"):
            options["if_revision"] = None
        await client.kv.put(command["key"], value, timeout=self.timeout(command), **options)

    async def do_get(self, command: dict[str, Any]) -> Any:
        kv = self.clients[command["client"]].kv
        return (await kv.get(command["key"], revision=command["revision"])).value

    async def do_delete(self, command: dict[str, Any]) -> None:
        await self.clients[command["client"]].kv.delete(command["key"], **self.guard(command))

    async def do_clear(self, command: dict[str, Any]) -> None:
        params = {name: command[name] for name in ("prefix", "locks") if name in command}
        await self.clients[command["client"]].call("kv.delete", params)

    async def do_clearNamespace(self, command: dict[str, Any]) -> Any:
        return await self.clients[command["client"]].clear_namespace(command.get("force", False))

    async def do_latch(self, command: dict[str, Any]) -> None:
        await self.clients[command["client"]].latch(command["key"], 1).count_down()

    async def do_barrier(self, command: dict[str, Any]) -> None:
        hf, name = self.clients[command["client"]], f"{command['client']}/{command['session']}"
        if name not in self.results:
            self.results[name] = hf.session()
        await hf.barrier(command["key"]).close(session=self.results[name])

    async def do_push(self, command: dict[str, Any]) -> None:
        queue = self.clients[command["client"]].queue(command["queue"])
        value = self.results[command["of"]].value if "of" in command else command["value"]
        await queue.push(value, group=command.get("group"), labels=command.get("labels"))

    async def do_batch(self, command: dict[str, Any]) -> None:
        queue = self.clients[command["client"]].queue(command["queue"])
        groups = {one["value"]: one.get("group", command.get("group")) for one in command["items"]}
        # This client has no defaults for a batch: each option is a constant or a function.
        shared = command.get("labels", {})
        labels = {one["value"]: {**shared, **one.get("labels", {})} for one in command["items"]}
        own = {value: merged for value, merged in labels.items() if merged}
        await queue.push_all(list(groups), group=groups.get, labels=own.get, **self.guard(command))

    async def do_number(self, command: dict[str, Any]) -> Any:
        keep = command["keepMs"] / 1000 if "keepMs" in command else None
        sequence = self.clients[command["client"]].sequence(command["sequence"])
        return await sequence.next(key=command.get("key"), keep=keep)

    async def do_requeue(self, command: dict[str, Any]) -> Any:
        return await self.clients[command["client"]].queue(command["queue"]).requeue()

    async def do_purge(self, command: dict[str, Any]) -> Any:
        queue = self.clients[command["client"]].queue(command["queue"])
        if command.get("waiting"):
            return await queue.purge("waiting", group=command["group"], include_delayed=True)
        return await queue.purge("all" if command.get("all") else "dead", group=command["group"])

    async def do_items(self, command: dict[str, Any]) -> Any:
        queue = self.clients[command["client"]].queue(command["queue"])
        return " ".join([str(one["id"]) async for one in queue.items("ready", newest_first=True)])

    async def do_call(self, command: dict[str, Any]) -> None:
        await self.clients[command["client"]].call(command["op"], command["params"])

    async def do_claim(self, command: dict[str, Any]) -> Any:
        wait = command.get("waitMs")
        items = (
            await self.clients[command["client"]]
            .queue(command["queue"])
            .claim(wait=None if wait is None else wait / 1000)
        )
        for item in items:
            item.on_lost(lambda loss: self.tell(command["as"], event="lost", reason=loss.reason))
        return items[0] if items else None

    async def do_ack(self, command: dict[str, Any]) -> None:
        also = [{"push": {"name": command["queue"], "value": "1"}}] if "queue" in command else []
        await self.results[command["of"]].ack(also=also, timeout=self.timeout(command))

    async def do_extend(self, command: dict[str, Any]) -> None:
        await self.results[command["of"]].extend()

    async def do_watch(self, command: dict[str, Any]) -> None:
        kv = self.clients[command["client"]].kv
        changes = kv.watch(prefix=command["prefix"], start=command.get("from", 0))
        async for change in changes:
            self.tell(command["as"], event="change", key=change.key)

    async def do_live(self, command: dict[str, Any]) -> None:
        live = await self.clients[command["client"]].kv.live(command["prefix"])
        with closing(live):
            await live.until(lambda _: self.tell(command["as"], event="map", contents=dict(live)))

    async def do_members(self, command: dict[str, Any]) -> None:
        def report(found: Any) -> None:
            self.tell(command["as"], event="members", list=[[one.id, one.value] for one in found])

        members = await self.clients[command["client"]].registry(command["service"]).members()
        with closing(members):
            await members.until(report)

    async def do_register(self, command: dict[str, Any]) -> None:
        registry = self.clients[command["client"]].registry(command["service"])
        ttl = command["ttlMs"] / 1000 if "ttlMs" in command else None
        me = await registry.register(command["value"], id=command.get("id"), ttl=ttl)
        self.registrations[command["as"]] = me

        async def report() -> None:
            while not me.is_replaced:
                await asyncio.sleep(0.05)
            self.tell(command["as"], event="replaced")

        self.lingering.append(asyncio.ensure_future(report()))

    async def do_update(self, command: dict[str, Any]) -> None:
        await self.registrations[command["of"]].update(command["value"])

    async def do_unregister(self, command: dict[str, Any]) -> None:
        await self.registrations[command["of"]].end()

    async def do_observe(self, command: dict[str, Any]) -> None:
        async for leader in self.clients[command["client"]].election(command["election"]).observe():
            self.tell(command["as"], event="leader", value=leader and leader.value)

    def function(self, command: dict[str, Any], *fields: str) -> Callable[[Any], Awaitable[None]]:
        """Returns the function for `guard`, `lead`, `consume`, `work` and `own`."""
        name = command["as"]
        runs = self.runs[name] = []
        calls = itertools.count(1)

        async def wait(held: Any, finished: asyncio.Future[dict[str, Any]]) -> None:
            try:
                await asyncio.wait([finished])
            except asyncio.CancelledError:
                if self.is_exiting:
                    raise
                stop = getattr(held, "stopped", None)
                blame = {} if stop is None else {"by": stop.by, "why": stop.why}
                if isinstance(held, aio.Partition):
                    blame["handOver"] = held.is_held
                self.tell(name, event="interrupted", token=held.token, **blame)
                # Outside this block, the function would look as if it had dropped the cancellation.
                await wait(held, finished)

        async def linger(held: Any) -> None:
            while not held.lost:
                await asyncio.sleep(0.01)
            self.tell(name, event="interrupted", token=held.token, asLoss=held.loss is not None)

        async def perform(held: Any) -> None:
            self.latest_grants[name] = held
            described = {field: getattr(held, field) for field in fields}
            self.tell(name, event="run", token=held.token, call=next(calls), **described)
            finished = asyncio.get_running_loop().create_future()
            runs.append(finished)
            await wait(held, finished)
            if command.get("lingers"):
                self.lingering.append(asyncio.ensure_future(linger(held)))
            with suppress(HoldfastError):
                if finished.result().get("tries") == "push":
                    await held.ack(also=[{"push": {"name": "next", "value": "1"}}])
                elif finished.result().get("tries") == "fail":
                    await (held.nack("tried") if isinstance(held, aio.Item) else held.fail("tried"))
            if finished.result().get("settles"):
                await (held.ack() if isinstance(held, aio.Item) else held.done())

        return perform

    def on_error(self, command: dict[str, Any]) -> Callable[[Exception, Any], None]:
        def callback(error: Exception, _held: Any) -> None:
            if command.get("reports"):
                if isinstance(error, Stuck):
                    self.tell(command["as"], event="stuck")
                raise RuntimeError("a faulty callback")

        return callback

    async def work_unaware(self, command: dict[str, Any], source: Callable[[Any], Any]) -> None:
        """Uses the threaded client, because the asyncio client cancels every function."""
        name, loop = command["as"], asyncio.get_running_loop()
        perform, stop = self.function(command), self.stops[name]
        client = command["client"]
        hf = self.threaded[client] = connect(self.endpoints[client], **self.for_threads[client])

        async def quit_at_stop(held: Any) -> None:
            self.tell(name, event="run", token=held.token)
            await stop.wait()

        def handle(held: Any) -> None:
            if command.get("watches"):
                self.tell(name, event="run", token=held.token)
                list(hf.kv.watch(prefix="w/"))
                return
            function = quit_at_stop if command.get("quits") else perform
            asyncio.run_coroutine_threadsafe(function(held), loop).result()

        def work() -> None:
            more = {"concurrency": command["concurrency"]} if "concurrency" in command else {}
            if "ttlMs" in command:
                more["ttl"] = command["ttlMs"] / 1000
            source(hf).work(handle, stop=stop, drain=command.get("drainMs", 30_000) / 1000, **more)
            loop.call_soon_threadsafe(done.set)

        done = asyncio.Event()
        threading.Thread(target=work, daemon=True).start()
        await done.wait()

    async def do_guard(self, command: dict[str, Any]) -> None:
        async with self.clients[command["client"]].lock(command["lock"]) as held:
            await self.function(command)(held)

    async def do_lead(self, command: dict[str, Any]) -> None:
        hf = self.clients[command["client"]]

        async def write(_leadership: Any) -> None:
            try:
                await hf.kv.put("a", "1")
            except HoldfastError as error:
                if command.get("wraps"):
                    raise WorkFailed("the write failed") from error
                raise

        lead = write if command.get("writes") else self.function(command)
        await hf.election(command["election"]).run_while_leading(command["value"], lead)

    async def do_consume(self, command: dict[str, Any]) -> None:
        name = command["as"]
        stop = self.stops[name] = asyncio.Event()
        if command.get("unaware"):
            await self.work_unaware(command, lambda hf: hf.queue(command["queue"]))
            return

        async def close(_item: Any) -> None:
            await self.clients[command["client"]].close()
            self.tell(name, event="closed")

        queue = self.clients[command["client"]].queue(command["queue"])
        await queue.work(
            close if command.get("closes") else self.function(command, "attempt", "value"),
            concurrency=command.get("concurrency", 1),
            stop=stop,
            drain=command.get("drainMs", 30_000) / 1000,
            ttl=command.get("ttlMs", 30_000) / 1000,
            max_pause=command.get("maxPauseMs", 10_000) / 1000,
            until_empty=command.get("untilEmpty", False),
            error_details=command.get("errorDetails", False),
            on_error=self.on_error(command),
        )

    async def do_work(self, command: dict[str, Any]) -> None:
        name, drain = command["as"], command.get("drainMs")
        stop = self.stops[name] = asyncio.Event()
        if command.get("unaware"):
            await self.work_unaware(
                command, lambda hf: hf.job(command["job"], cron=command["cron"])
            )
            return
        perform = self.function(command, "attempt", "slot")
        job = self.job(
            command, description=command.get("description"), private=command.get("private")
        )
        seconds = None if drain is None else drain / 1000
        await job.work(perform, stop=stop, drain=seconds, on_error=self.on_error(command))

    async def do_own(self, command: dict[str, Any]) -> None:
        def seconds(field: str) -> Any:
            return command[field] / 1000 if field in command else None

        name, hf = command["as"], self.clients[command["client"]]
        stop = self.stops[name] = asyncio.Event()
        shared = hf.partitions(command["set"], count=command["count"], settle=seconds("settleMs"))
        await shared.work(
            self.function(command, "index"),
            stop=stop,
            grace=command.get("graceMs", 30_000) / 1000,
            ttl=seconds("ttlMs"),
            on_error=self.on_error(command),
        )

    async def do_once(self, command: dict[str, Any]) -> Any:
        return await self.job(command).claim(command["atMs"])

    async def do_repeat(self, command: dict[str, Any]) -> None:
        await self.job(command).repeat(time_of(command["atMs"]))

    async def do_backfill(self, command: dict[str, Any]) -> Any:
        start, end = time_of(command["fromMs"]), time_of(command.get("toMs"))
        ok = await self.job(command).backfill(start, end, dry_run=command.get("dryRun", False))
        return {"times": len(ok["times"]), "added": ok["added"], "restored": ok["restored"]}

    async def do_stop(self, command: dict[str, Any]) -> None:
        grace = command["graceMs"] / 1000 if "graceMs" in command else None
        at, reason = time_of(command.get("atMs")), command.get("reason")
        await self.job(command).stop(at=at, reason=reason, grace=grace)

    async def do_pause(self, command: dict[str, Any]) -> None:
        await self.job(command).pause(duration=command["forMs"] / 1000, reason=command["reason"])

    def job(self, command: dict[str, Any], **described: Any) -> aio.Job:
        return self.clients[command["client"]].job(
            command["job"],
            cron=command.get("cron"),
            every=command["everyMs"] / 1000 if "everyMs" in command else None,
            tz=command.get("tz"),
            overlap=command.get("overlap"),
            on_abandon=command.get("onAbandon"),
            **described,
        )

    async def do_finish(self, command: dict[str, Any]) -> None:
        finished = self.runs[command["of"]].pop(0)
        if "error" in command:
            finished.set_exception(WorkFailed(command["error"]))
        else:
            finished.set_result(command)

    async def do_annotate(self, command: dict[str, Any]) -> None:
        self.latest_grants[command["of"]].annotate(command["progress"])

    async def do_drain(self, command: dict[str, Any]) -> None:
        self.stops[command["of"]].set()

    async def do_cancel(self, command: dict[str, Any]) -> None:
        self.tasks[command["of"]].cancel()

    @staticmethod
    def timeout(command: dict[str, Any]) -> Any:
        return command["timeoutMs"] / 1000 if "timeoutMs" in command else None


async def main() -> None:
    driver, loop = Driver(), asyncio.get_running_loop()
    reader = asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    while line := await reader.readline():
        command = json.loads(line)
        driver.tasks[command["as"]] = asyncio.ensure_future(driver.run(command))
    driver.is_exiting = True
    await asyncio.gather(*(client.close() for client in driver.clients.values()))


asyncio.run(main())
