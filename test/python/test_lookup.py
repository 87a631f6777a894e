"""A lease outlasts a failure of DNS, at the name's earlier addresses."""

from __future__ import annotations

import asyncio
import os
import socket
import ssl
from urllib.parse import urlsplit

import pytest
from fake_cluster import World
from until import PATIENCE

from holdfast_client import aio
from holdfast_client._aio import lookup, platform
from holdfast_client._aio.socket import Socket

TEMPORARY = socket.gaierror(socket.EAI_AGAIN, "Temporary failure")
UNKNOWN = socket.gaierror(socket.EAI_NONAME, "Name or service not known")


class Resolver:
    """`answer` is an address, an error, or None for a lookup that hangs."""

    def __init__(self):
        self.answer = "127.0.0.1"

    async def __call__(self, _host, port):
        if self.answer is None:
            await asyncio.Future()
        if isinstance(self.answer, Exception):
            raise self.answer
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (self.answer, port))]


class Urgent:
    """The events of an attempt whose lease is in danger."""

    def __init__(self):
        self.reached = asyncio.Event()
        self.closed = asyncio.Future()

    def on_lookup(self):
        pass

    def on_late_lookup(self, known, _waited_ms):
        return known

    def choose(self, addresses):
        return addresses[0]

    def on_reached(self):
        self.reached.set()

    def on_close(self, reason, _refusal):
        self.closed.set_result(reason)


@pytest.mark.parametrize(
    ("failure", "token", "answer"),
    [(UNKNOWN, None, "127.0.0.2"), (TEMPORARY, "t", UNKNOWN), (None, "t", UNKNOWN)],
    ids=["missing", "fails", "hangs"],
)
def test_a_holder_reconnects_until_an_answer_lacks_its_address(
    holdfast, monkeypatch, failure, token, answer
):
    resolver, sockets, dial = Resolver(), [], platform.Socket
    monkeypatch.setattr(platform, "look_up", resolver)
    monkeypatch.setattr(platform, "Socket", lambda *how: sockets.append(dial(*how)) or sockets[-1])
    monkeypatch.setattr(lookup, "REPEAT_AFTER", 0.05)
    monkeypatch.setattr(lookup, "CORRECTION_LASTS", 0)
    # Any lease is in danger, so the test need not wait for that.
    monkeypatch.setattr("holdfast_client._core.attempt.ATTEMPTS_MS", 600_000)

    endpoint = os.environ["HOLDFAST_ENDPOINTS"].split(",")[0].replace("127.0.0.1", "localhost")

    async def main():
        async with aio.connect(endpoint, ttl=60, timeout=PATIENCE, token=token) as hf:
            held = await hf.lock("dns").acquire()
            resolver.answer = failure
            sockets[-1].raw().shutdown(socket.SHUT_RDWR)
            await sockets[-1].ended
            await held.confirm()
            [connected] = [one for one in sockets if not one.ended.done() and one.raw()]
            resolver.answer = answer
            await asyncio.wait_for(asyncio.shield(connected.ended), PATIENCE)
            resolver.answer = "127.0.0.1"
            assert await held.release()

    # The name's next address refuses connections.
    with socket.socket() as closed:
        closed.bind(("127.0.0.2", urlsplit(endpoint).port))
        asyncio.run(main())


@pytest.mark.parametrize(
    ("exposes_token", "expected"),
    [(False, ["127.0.0.1"] * 4), (True, ["127.0.0.1", "127.0.0.1", UNKNOWN, TEMPORARY])],
)
def test_an_unknown_name_ends_the_fallback_only_if_a_token_is_exposed(exposes_token, expected):
    async def main():
        resolver, known, results = Resolver(), {}, []
        for resolver.answer in ["127.0.0.1", TEMPORARY, UNKNOWN, TEMPORARY]:
            try:
                name = lookup.Lookup("a", 1, resolver, known, exposes_token)
                results += await name.targets(Urgent())
            except OSError as error:
                results.append(error)
        assert results == expected

    asyncio.run(main())


def test_an_unknown_name_does_not_contradict_an_address(monkeypatch):
    monkeypatch.setattr(lookup, "REPEAT_AFTER", 0.05)
    resolver, answers = Resolver(), iter([UNKNOWN, "127.0.0.1"])

    def resolve(host, port):
        resolver.answer = next(answers)
        return resolver(host, port)

    assert not asyncio.run(lookup.Lookup("a", 1, resolve, {}).contradicts("127.0.0.1"))


def unverified():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


@pytest.mark.parametrize(
    ("scheme", "sends_token", "tls", "is_dialled"),
    [
        ("ws", False, None, True),
        ("ws", True, None, False),
        ("ws", True, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), False),
        ("wss", True, None, True),
        ("wss", True, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), True),
        ("wss", True, unverified(), False),
    ],
)
def test_only_verified_tls_protects_a_token(scheme, sends_token, tls, is_dialled):
    async def main():
        resolver, events = Resolver(), Urgent()
        resolver.answer = UNKNOWN
        server = await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 0)
        known = {("a", 1): {"127.0.0.1": server.sockets[0].getsockname()}}
        await Socket(f"{scheme}://a:1/v1/ws", events, tls, resolver, known, sends_token).ended
        server.close()
        assert events.reached.is_set() == is_dialled

    asyncio.run(main())


@pytest.mark.parametrize(
    ("credentials", "expected"),
    [
        ({}, False),
        ({"token": lambda: ""}, False),
        ({"token": "t"}, True),
        ({"token": lambda: "t"}, True),
        ({"user": "u", "password": "p"}, True),
    ],
)
def test_the_socket_is_told_whether_a_token_is_sent(holdfast, monkeypatch, credentials, expected):
    told, dial = set(), platform.Socket
    monkeypatch.setattr(platform, "Socket", lambda *how: told.add(how[-1]) or dial(*how))

    async def main():
        async with aio.connect(timeout=PATIENCE, **credentials) as hf:
            await hf.kv.get("any")

    asyncio.run(main())
    assert told == {expected}


def test_a_late_answer_stops_an_attempt_at_a_silent_earlier_address():
    async def main(silent):
        answer, events = asyncio.Future(), Urgent()
        known = {("a", 1): {"127.0.0.1": silent.getsockname()}}
        attempt = Socket("ws://a:1/v1/ws", events, None, lambda *_: asyncio.shield(answer), known)
        await asyncio.wait_for(events.reached.wait(), PATIENCE)
        answer.set_result([(socket.AF_INET, socket.SOCK_STREAM, 6, "", ("127.0.0.2", 1))])
        assert "no longer resolves" in await asyncio.wait_for(events.closed, PATIENCE)
        attempt.close()
        await attempt.ended

    with socket.create_server(("127.0.0.1", 0)) as silent:
        asyncio.run(main(silent))


def test_a_late_answer_serves_the_next_attempt():
    async def main():
        known, answers = {("a", 1): {"127.0.0.1": ()}}, []

        def resolve(_host, _port):
            answers.append(asyncio.Future())
            return asyncio.shield(answers[-1])

        assert list(await lookup.Lookup("a", 1, resolve, known).targets(Urgent())) == ["127.0.0.1"]
        answers[0].set_result([(socket.AF_INET, socket.SOCK_STREAM, 6, "", ("127.0.0.2", 1))])
        assert list(await lookup.Lookup("a", 1, resolve, known).targets(Urgent())) == ["127.0.0.2"]

    asyncio.run(main())


@pytest.mark.parametrize("answer", ["127.0.0.1", "127.0.0.2"])
def test_an_answer_that_closes_a_connection_serves_the_reconnect(answer):
    async def main():
        resolver, known, has_moved = Resolver(), {}, answer != "127.0.0.1"
        resolver.answer = answer
        assert await lookup.Lookup("a", 1, resolver, known).contradicts("127.0.0.1") == has_moved
        resolver.answer = TEMPORARY
        again = lookup.Lookup("a", 1, resolver, known)
        assert (list(await again.targets(Urgent())), again.is_confirmed) == ([answer], has_moved)

    asyncio.run(main())


class FailingLookups(World):
    def __init__(self):
        super().__init__()
        self.endpoints, self.fails, self.earlier_dials = "node0:1", False, []
        self.at_earlier = super().dial

    def dial(self, url, events):
        if not self.fails:
            return super().dial(url, events)
        if events.on_late_lookup(["earlier"], float("inf")):
            events.choose(["earlier"])
            self.earlier_dials.append(self.now())
            return self.at_earlier(url, events)
        self.soon(lambda: events.on_close("temporary failure", None))
        return None

    def cut_holder(self):
        engine, lease = self.add_holder()
        self.pass_time(2000)
        self.fails = True
        self.kill(0)
        self.states[0] = "healthy"
        return engine, lease


def test_an_earlier_address_is_dialled_only_when_the_lease_is_in_danger():
    world = FailingLookups()
    engine, _lease = world.cut_holder()
    world.pass_time(4000)
    assert world.earlier_dials == []
    world.pass_time(60_000)
    assert (engine.link.is_open, engine.leases(), len(world.earlier_dials)) == (True, ["a1"], 1)


@pytest.mark.parametrize("stranger", ["another cluster", "a rejection"])
def test_a_stranger_at_an_earlier_address_is_dialled_once(stranger):
    world = FailingLookups()
    engine, _lease = world.cut_holder()
    if stranger == "another cluster":
        engine.link.cluster = "the last cluster"
    else:
        refusal = {"code": "UNAVAILABLE", "message": "HTTP 404"}
        world.at_earlier = lambda _, events: world.soon(lambda: events.on_close("404", refusal))
    world.pass_time(9000)
    assert (engine.link.is_open, len(world.earlier_dials)) == (False, 1)
