"""One connection, against a server of which the test sends each byte."""

from __future__ import annotations

import asyncio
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


@pytest.mark.parametrize(("runner", "scheme"), [("asyncio", "wss"), ("uvloop", "ws")])
def test_a_host_that_accepts_the_connection_and_stays_silent_counts_as_reached(runner, scheme):
    async def main():
        events, writers = Events(), []
        server = await asyncio.start_server(lambda _, one: writers.append(one), "127.0.0.1", 0)
        url = f"{scheme}://127.0.0.1:{server.sockets[0].getsockname()[1]}/v1/ws"
        socket = Socket(url, events, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        await asyncio.wait_for(events.reached.wait(), 30)
        socket.close()
        await asyncio.wait_for(socket.ended, 30)
        for one in (server, *writers):
            one.close()

    pytest.importorskip(runner).run(main())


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
