"""One connection, against a server of which the test sends each byte."""

from __future__ import annotations

import asyncio
import socket as sockets
import ssl

import pytest
from websockets.server import ServerProtocol

from holdfast_client._aio.socket import Socket


class Events:
    """Closes the connection as soon as something arrives, as for an error with the id 0."""

    def __init__(self):
        self.frames = []
        self.socket = None
        self.reached = asyncio.Event()

    def on_lookup(self):
        pass

    def on_reached(self):
        self.reached.set()

    def on_open(self):
        pass

    def on_frame(self, frame):
        self.frames.append(frame)
        self.socket.close()

    def on_close(self, reason, refusal):
        self.frames.append(reason)


def test_a_connection_that_the_node_closes_can_be_closed():
    async def serve(reader, writer):
        protocol = ServerProtocol(subprotocols=["holdfast.v1.json"])
        while not (requests := protocol.events_received()):
            protocol.receive_data(await reader.read(10_000))
        protocol.send_response(protocol.accept(requests[0]))
        writer.write(b"".join(protocol.data_to_send()))
        # Both at once, so that the client has read the end before it handles the message.
        protocol.send_text(b"[]")
        protocol.send_close(1001)
        writer.write(b"".join(protocol.data_to_send()))

    async def main():
        problems, events = [], Events()
        asyncio.get_running_loop().set_exception_handler(lambda _loop, one: problems.append(one))
        server = await asyncio.start_server(serve, "127.0.0.1", 0)
        port = server.sockets[0].getsockname()[1]
        events.socket = Socket(f"ws://127.0.0.1:{port}/v1/ws", events, None)
        await asyncio.wait_for(asyncio.shield(events.socket.ended), 30)
        server.close()
        assert (events.frames, problems) == ([b"[]"], [])

    asyncio.run(main())


@pytest.mark.parametrize("runner", ["asyncio", "uvloop"])
def test_a_host_that_accepts_the_connection_and_stays_silent_counts_as_reached(runner):
    async def main():
        events, writers = Events(), []
        server = await asyncio.start_server(lambda _, one: writers.append(one), "127.0.0.1", 0)
        url = f"wss://127.0.0.1:{server.sockets[0].getsockname()[1]}/v1/ws"
        socket = Socket(url, events, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        await asyncio.wait_for(events.reached.wait(), 30)
        socket.close()
        await asyncio.wait_for(socket.ended, 30)
        for one in (server, *writers):
            one.close()

    pytest.importorskip(runner).run(main())


@pytest.mark.parametrize("runner", ["asyncio", "uvloop"])
@pytest.mark.parametrize(("scheme", "chosen"), [("ws", None), ("wss", "127.0.0.1")])
def test_the_second_address_of_a_name_is_dialled_under_that_name(runner, scheme, chosen):
    """The first bytes contain the name, as the Host header or as the server name of TLS."""

    async def main(dead):
        loop, events, accepted = asyncio.get_running_loop(), Events(), asyncio.Queue()
        server = await asyncio.start_server(lambda *pair: accepted.put_nowait(pair), "127.0.0.1", 0)

        async def resolve(host, port, **_how):
            if host != "nodes.test":  # uvloop also resolves numeric addresses.
                return [(0, 0, 0, "", (host, port))]
            return [(0, 0, 0, "", one.getsockname()) for one in (dead, server.sockets[0])]

        loop.getaddrinfo, events.choose = resolve, lambda _addresses: chosen
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        socket = Socket(f"{scheme}://nodes.test:1/v1/ws", events, context)
        reader, writer = await asyncio.wait_for(accepted.get(), 30)
        assert b"nodes.test" in await reader.read(10_000)
        if scheme == "ws":
            assert socket.raw().getsockopt(sockets.IPPROTO_TCP, sockets.TCP_NODELAY)
        for one in (socket, server, writer):
            one.close()
        await socket.ended

    with sockets.socket() as dead:
        dead.bind(("127.0.0.2", 0))
        pytest.importorskip(runner).run(main(dead))


@pytest.mark.parametrize("runner", ["asyncio", "uvloop"])
def test_a_cancelled_handshake_leaves_no_descriptor_to_be_closed_again(runner, monkeypatch):
    raws, connect = [], Socket._connect

    async def recorded(socket, target):
        raws.append(await connect(socket, target))
        return raws[0]

    async def main(port):
        events = Events()
        socket = Socket(f"ws://127.0.0.1:{port}/v1/ws", events, None)
        events.on_reached = socket.close
        await socket.ended

    monkeypatch.setattr(Socket, "_connect", recorded)
    with sockets.create_server(("127.0.0.1", 0)) as server:
        pytest.importorskip(runner).run(main(server.getsockname()[1]))
        with server.accept()[0] as peer:
            peer.settimeout(30)
            assert (peer.recv(1), raws[0].fileno()) == (b"", -1)


def test_a_connection_that_is_closed_before_it_was_dialled_has_ended():
    """Else the client would keep it, and wait for it at its own close."""

    async def main():
        events = Events()
        server = await asyncio.start_server(lambda _reader, writer: writer.close(), "127.0.0.1", 0)
        port = server.sockets[0].getsockname()[1]
        events.socket = Socket(f"ws://127.0.0.1:{port}/v1/ws", events, None)
        events.socket.close()
        await asyncio.wait_for(events.socket.ended, 30)
        server.close()
        assert events.frames == []

    asyncio.run(main())
