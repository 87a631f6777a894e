/** A real node with a small heap survives clients that try to fill it, and keeps serving a holder. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { HOLDING, Hog, MANY_VALUES, times } from "../api/hogs.js";
import { Cluster, type Node } from "./harness/cluster.js";
import { Socket } from "./harness/socket.js";

/** A name, the input for each connection, and a number of connections that would fill the heap. */
type Flood = readonly [string, () => Buffer, number];

/** The floods by the number of socket threads. The API's tests cover the other kinds. */
const FLOODS: readonly (readonly Flood[])[] = [
  [
    ["a msgpack frame of empty maps", MANY_VALUES["a msgpack frame"], 1],
    ["a JSON frame of empty objects", MANY_VALUES["a JSON frame"], 1],
    ["HTTP/2 requests", HOLDING["HTTP/2 requests"], 3],
    ["HTTP/2 header blocks", HOLDING["HTTP/2 header blocks in one-byte pieces"], 60],
  ],
  [["bodies in one-byte pieces", HOLDING["bodies in one-byte pieces"], 50]],
];

/** On a busy machine, a keep-alive can fail because the node stalled, which is not tested here. */
const SERVED = [undefined, "NO_QUORUM", "UNAVAILABLE"];

describe.each([0, 1])("with %i socket threads, a heap of 64 MiB survives", threads => {
  let cluster: Cluster;
  let node: Node;
  let holder: Socket;
  let hogs: Hog[] = [];
  let id = 1;
  beforeAll(async () => {
    const env = () => ({ NODE_OPTIONS: "--max-old-space-size=64" });
    cluster = await Cluster.start(1, [`--socket-threads=${threads}`], { env });
    node = cluster.nodes[0] as Node;
    holder = await Socket.hello(node.url);
    holder.send([{ id, op: "lease.grant", params: { ttlMs: 600_000 } }]);
  });
  afterEach(() => {
    for (const { socket } of hogs) socket.destroy();
  });
  afterAll(() => cluster.close());

  test.each(FLOODS[threads] ?? [])("%s", async (name, bytes, connections) => {
    const lease = (await holder.answered(1)).ok?.["lease"];
    const sent = bytes();
    hogs = times(connections, () => new Hog(Number(new URL(node.url).port), sent));
    await Promise.all(hogs.map(hog => hog.sent));
    // Each round trip takes at least one iteration of the node. Bodies are parsed in slices, so
    // their flood lasts until the node has rejected most of them.
    const isParsing = () =>
      name.startsWith("bodies") &&
      hogs.filter(hog => hog.received !== "" || hog.socket.closed).length < connections / 2;
    for (let round = 0; round < 10 || isParsing(); round += 1) {
      id += 1;
      holder.send([{ id, op: "lease.keepalive", params: { lease } }]);
      await expect
        .poll(() => holder.answer(id) ?? holder.closed, { interval: 5, timeout: 30_000 })
        .toBeDefined();
      expect(holder.closed, node.log().slice(-3_000)).toBeUndefined();
      expect(SERVED).toContain(holder.answer(id)?.error?.code);
    }
  });
});
