/**
 * Clients that send frames which cost the node time and bring no request further. Their connections
 * end soon, with the right error, within limits of time and memory.
 */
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
import { withinBounds } from "../fuzz/bounds.js";
import { type ServedEcho, serveEcho } from "./echo.js";
import {
  FrameClient,
  frame,
  framesIn,
  NO_SETTINGS,
  PREFACE,
  request,
  windowUpdate,
} from "./frames.js";
import { MemoryCarrier } from "./memory-carrier.js";

const MANY = 30_000;
const repeated = (bytes: Buffer): Buffer => Buffer.alloc(MANY * bytes.length, bytes);
/** Frames for a new stream each. */
const streams = (framesOf: (id: number) => readonly Buffer[]): Buffer =>
  Buffer.concat(Array.from({ length: MANY }, (_, n) => framesOf(2 * n + 3)).flat());

const ping = frame(FRAME.ping, 0, 0, Buffer.alloc(8));
const bare = (id: number): Buffer =>
  frame(FRAME.headers, FLAG.endHeaders | FLAG.endStream, id, encodeHeaders([["x", "y"]]));
const FLOODS: Readonly<Record<string, () => Buffer>> = {
  pings: () => repeated(ping),
  settings: () => repeated(settingsFrame([[SETTING.initialWindowSize, 70_000]])),
  "unknown frames": () => repeated(frame(99, 0, 0)),
  priorities: () => repeated(frame(FRAME.priority, 0, 1, Buffer.from([0, 0, 0, 3, 1]))),
  "empty data": () => repeated(frame(FRAME.data, 0, 1)),
  "windows of one byte": () => repeated(windowUpdate(1, 1)),
  "requests that are reset at once": () =>
    streams(id => [request(id, "/wait"), numbersFrame(FRAME.reset, id, ERROR.cancel)]),
  "requests that make the node reset them": () =>
    streams(id => [request(id, "/wait"), windowUpdate(id, 0)]),
  "malformed requests": () => streams(id => [bare(id)]),
  "empty parts of headers": () =>
    Buffer.concat([
      frame(FRAME.headers, 0, 3, encodeHeaders([[":path", "/"]])),
      repeated(frame(FRAME.continuation, 0, 3)),
    ]),
  "endless headers": () =>
    Buffer.concat([
      frame(FRAME.headers, 0, 3, encodeHeaders([[":path", "/"]])),
      repeated(frame(FRAME.continuation, 0, 3, encodeHeaders([["x", "y"]]))),
    ]),
};

let served: ServedEcho;
let client: FrameClient;
beforeEach(async () => {
  served = await serveEcho();
  client = new FrameClient(served.port);
  client.send(settingsFrame([[SETTING.initialWindowSize, 0]]), request(1, "/large", 0));
});
afterEach(async () => {
  client.socket.destroy();
  await served.stop();
});

test.each(Object.entries(FLOODS))("%s", async (_, flood) => {
  await withinBounds(async () => {
    client.send(flood());
    await expect.poll(() => client.isClosed).toBe(true);
    return "closed";
  });
  expect(client.endsOf(0)).toEqual([ERROR.enhanceYourCalm]);
  await expect.poll(() => [served.echo.open, served.echo.connections.size]).toEqual([0, 0]);
});

test("a client that reads no replies cannot fill the memory with them", () => {
  const memory = new MemoryCarrier(false);
  memory.receive(Buffer.concat([PREFACE, NO_SETTINGS]));
  for (let id = 1; id < 8 * MANY; id += 2_000) {
    const ids = Array.from({ length: 1_000 }, (_, n) => id + 2 * n);
    memory.receive(Buffer.concat(ids.map(one => request(one, "/refuse"))));
    memory.run();
  }
  const { frames } = framesIn(Buffer.concat(memory.sent));
  expect(frames.length).toBeLessThan(3 * MANY);
  expect(frames.at(-1)?.type).toBe(FRAME.goAway);
});

test("a client may send as many frames for what it receives as it likes", async () => {
  for (let round = 0; round < 10; round += 1) {
    const id = 2 * round + 3;
    client.send(request(id, "/large"), windowUpdate(id, 2_000_000), windowUpdate(0, 2_000_000));
    await expect.poll(() => client.bodyOf(id).length).toBeGreaterThan(1_000_000);
    client.send(...Array.from({ length: 400 }, () => ping));
  }
  expect(client.endsOf(0)).toEqual([]);
});

test("a client may acknowledge every frame of a response, however long that is", () => {
  const memory = new MemoryCarrier();
  const window = settingsFrame([[SETTING.initialWindowSize, 0]]);
  // Without a body the service responds with one write of a megabyte.
  memory.receive(Buffer.concat([PREFACE, window, request(1, "/large")]));
  // The budget is nearly used up when the response begins to leave.
  memory.receive(Buffer.concat(Array.from({ length: 19_900 }, () => windowUpdate(0, 1))));
  for (let piece = 0; piece < 1_100; piece += 1) {
    memory.receive(Buffer.concat([windowUpdate(1, 1_000), windowUpdate(0, 1_000)]));
    memory.run();
  }
  const last = framesIn(Buffer.concat(memory.sent)).frames.at(-1);
  expect(last).toMatchObject({ type: FRAME.data, flags: FLAG.endStream });
});
