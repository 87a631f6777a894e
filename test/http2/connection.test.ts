/** Connections: data in both directions, and frames at the limits of what is allowed. */
import { once } from "node:events";
import { connect } from "node:http2";
import { buffer } from "node:stream/consumers";
import { afterEach, beforeEach, expect, test } from "vitest";
import { encodeHeaders } from "../../src/transport/http2/hpack.js";
import {
  ERROR,
  FLAG,
  FRAME,
  numbersFrame,
  SETTING,
  settingsFrame,
} from "../../src/transport/http2/protocol.js";
import { type ServedEcho, serveEcho } from "./echo.js";
import {
  type Frame,
  FrameClient,
  frame,
  framesIn,
  NO_SETTINGS,
  PREFACE,
  request,
  windowUpdate,
} from "./frames.js";
import { MemoryCarrier } from "./memory-carrier.js";

let served: ServedEcho;
let client: FrameClient;
beforeEach(async () => {
  served = await serveEcho();
  client = new FrameClient(served.port);
});
afterEach(async () => {
  client.socket.destroy();
  await served.stop();
});

test.each([1, 1_000, 65_535, 10_000_000])(
  "bodies of any length arrive whole, with a window of %i bytes",
  async initialWindowSize => {
    const session = connect(served.url, { settings: { initialWindowSize } });
    const sizes = initialWindowSize === 1 ? [3, 1_500] : [0, 16_384, 3_000_000];
    const answers = sizes.map(async size => {
      const body = Buffer.alloc(size, "0123456789abcdefg");
      const stream = session.request({ ":method": "POST" });
      stream.end(body);
      const answer = await buffer(stream);
      // Without a body the service returns the headers.
      return size === 0 || answer.equals(body);
    });
    expect(await Promise.all(answers)).toEqual(sizes.map(() => true));
    session.close();
    await once(session, "close");
    await expect.poll(() => served.echo.connections.size).toBe(1);
    expect(served.echo.open).toBe(0);
  },
);

test("a response is sent as far as the window reaches, and headers need none", async () => {
  client.send(settingsFrame([[SETTING.initialWindowSize, 0]]), request(1, "/a"), request(3, "/b"));
  const headers = () => client.received.filter(({ type }) => type === FRAME.headers).length;
  await expect.poll(headers).toBe(2);
  expect(client.bodyOf(1) + client.bodyOf(3)).toBe("");
  client.send(windowUpdate(3, 5));
  await expect.poll(() => client.bodyOf(3)).toBe('{":me');
  client.send(settingsFrame([[SETTING.initialWindowSize, 1_000]]));
  await expect.poll(() => client.bodyOf(1)).toContain('"/a"');
  await expect.poll(() => client.bodyOf(3)).toContain('"/b"');
});

/** What etcd's Go client 3.5.0, and etcdctl 3.4 with `--cluster`, send. */
test.each(["#initially=[http://127.0.0.1:2379;n2:2379]", "http://127.0.0.1:2379", ""])(
  "the authority can be %s",
  async authority => {
    const headers = encodeHeaders([
      [":method", "POST"],
      [":scheme", "http"],
      [":path", "/"],
      [":authority", authority],
    ]);
    client.send(frame(FRAME.headers, FLAG.endHeaders | FLAG.endStream, 1, headers));
    await expect.poll(() => client.bodyOf(1)).toContain(JSON.stringify(authority));
  },
);

test("padding, priorities, continuations and trailers are read", async () => {
  const block = encodeHeaders([
    [":method", "POST"],
    [":scheme", "http"],
    [":path", "/"],
  ]);
  const padded = Buffer.concat([
    Buffer.of(3, 0, 0, 0, 0, 16),
    block.subarray(0, 1),
    Buffer.alloc(3),
  ]);
  client.send(
    frame(FRAME.headers, FLAG.padded | FLAG.priority, 1, padded),
    frame(FRAME.continuation, 0, 1, block.subarray(1, 2)),
    frame(FRAME.continuation, FLAG.endHeaders, 1, block.subarray(2)),
    frame(FRAME.data, FLAG.padded, 1, Buffer.from("\x02body\0\0")),
    frame(FRAME.headers, FLAG.endHeaders | FLAG.endStream, 1, encodeHeaders([["x-sum", "1"]])),
  );
  await expect.poll(() => client.bodyOf(1)).toBe("body");
  expect([client.endsOf(0), client.endsOf(1)]).toEqual([[], []]);
});

test("a closing connection accepts requests for one round trip, and then refuses them", () => {
  const memory = new MemoryCarrier();
  const sent = (wanted: number): Frame[] => {
    memory.run();
    return framesIn(Buffer.concat(memory.sent)).frames.filter(({ type }) => type === wanted);
  };
  const lastIds = () => sent(FRAME.goAway).map(({ payload }) => payload.readUInt32BE(0));
  memory.receive(Buffer.concat([PREFACE, NO_SETTINGS, request(1, "/a", 0)]));
  for (const connection of memory.echo.connections) connection.close();
  expect(lastIds()).toEqual([2 ** 31 - 1]);
  const reply = frame(FRAME.ping, FLAG.ack, 0, sent(FRAME.ping)[0]?.payload);
  memory.receive(Buffer.concat([request(3, "/b"), reply, request(5, "/c")]));
  expect(lastIds()).toEqual([2 ** 31 - 1, 3]);
  memory.receive(frame(FRAME.data, FLAG.endStream, 1, Buffer.from("end")));
  expect(sent(FRAME.data).map(({ id }) => id)).toEqual([3, 1]);
  expect(sent(FRAME.reset).map(({ id, payload }) => [id, payload.readUInt32BE(0)])).toEqual([
    [5, ERROR.refusedStream],
  ]);
});

test("a closing connection does not wait long for a client that ignores its ping", async () => {
  await expect.poll(() => served.echo.connections.size).toBe(1);
  for (const connection of served.echo.connections) connection.close();
  await expect.poll(() => client.isClosed).toBe(true);
  expect(client.endsOf(0)).toEqual([ERROR.none, ERROR.none]);
});

test.each(["/throw", "/throw-later"])("an error at %s closes only its connection", async path => {
  const data = frame(FRAME.data, 0, 1, Buffer.alloc(10_000));
  client.send(request(1, path, 0), data, data);
  await expect.poll(() => client.isClosed).toBe(true);
  expect([served.echo.bugs.length, served.echo.open]).toEqual([1, 0]);
});

test("paused streams do not use up the window of their connection", async () => {
  client.send(settingsFrame([[SETTING.initialWindowSize, 0]]));
  for (const id of [1, 3, 5]) {
    const data = frame(FRAME.data, 0, id, Buffer.alloc(16_384));
    client.send(request(id, "/", 0), ...Array.from({ length: 64 }, () => data));
  }
  const updates = () =>
    client.received.filter(({ type, id }) => type === FRAME.windowUpdate && id === 0).length;
  // The first one belongs to the start of the connection.
  await expect.poll(updates).toBe(2);
});

test("more than the permitted streams are refused, and one that ends makes room", async () => {
  const ids = Array.from({ length: 101 }, (_, n) => 2 * n + 1);
  client.send(...ids.map(id => request(id, "/wait")));
  await expect.poll(() => client.endsOf(201)).toEqual([ERROR.refusedStream]);
  client.send(numbersFrame(FRAME.reset, 1, ERROR.cancel), request(203, "/"));
  await expect.poll(() => client.bodyOf(203)).not.toBe("");
  expect(served.echo.open).toBe(99);
});

test("more data than the window allows ends the stream", async () => {
  client.send(settingsFrame([[SETTING.initialWindowSize, 0]]), request(1, "/", 0));
  const data = frame(FRAME.data, 0, 1, Buffer.alloc(16_384));
  client.send(...Array.from({ length: 66 }, () => data));
  await expect.poll(() => client.endsOf(1)).toEqual([ERROR.flowControl]);
});

test("a ping is over when the client has answered it", async () => {
  await expect.poll(() => served.echo.connections.size).toBe(1);
  const [connection] = served.echo.connections;
  let isAnswered = false;
  connection?.pings.after(1, () => {
    isAnswered = true;
  });
  const pings = () => client.received.filter(({ type }) => type === FRAME.ping);
  await expect.poll(pings).toHaveLength(1);
  expect(isAnswered).toBe(false);
  client.send(frame(FRAME.ping, FLAG.ack, 0, pings()[0]?.payload));
  await expect.poll(() => isAnswered).toBe(true);
});

test("a client that has disconnected ends its requests", async () => {
  client.send(request(1, "/wait"), request(3, "/wait", 0));
  await expect.poll(() => served.echo.open).toBe(2);
  client.socket.end();
  await expect.poll(() => [served.echo.open, served.echo.connections.size]).toEqual([0, 0]);
});

test.each([false, true])("a large write is freed only once it has left (read: %s)", isRead => {
  const carrier = new MemoryCarrier(isRead);
  carrier.receive(Buffer.concat([PREFACE, NO_SETTINGS, request(1, "/large")]));
  carrier.run();
  const at = carrier.sent.findIndex(bytes => bytes.length > 32_000);
  // Node 20 cannot free a buffer.
  const isFreed = isRead && "transfer" in ArrayBuffer.prototype;
  expect(carrier.written[at]).toHaveLength(isFreed ? 0 : (carrier.sent[at]?.length ?? -1));
});
