/** Streams of clients that require a leader, as Go's client does with `WithRequireLeader`. */
import { expect, test } from "vitest";
import type { Method, RpcStream } from "../../src/etcd/grpc/method.js";
import type { RpcError } from "../../src/etcd/grpc/status.js";
import type { Backend } from "../../src/etcd/v3/backend.js";
import { requiringLeader } from "../../src/etcd/v3/leader-required.js";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";

function node() {
  const clock = new VirtualEventLoop();
  const position = { hasLeader: false };
  const received: unknown[] = [];
  const service = {
    kind: "stream",
    open: () => ({ message: (request: unknown) => received.push(request), end: () => {} }),
  } as unknown as Method;
  const backend = { position, context: { coordinator: {}, clock } } as unknown as Backend;
  const services = requiringLeader(new Map([["Watch", new Map([["Watch", service]])]]), backend);
  const method = services.get("Watch")?.get("Watch");
  if (method?.kind !== "stream") throw new Error("the method is missing");
  /** Opens a stream, and sends one request. */
  const open = (request: string, metadata: object = { hasleader: "true" }) => {
    const whenOver: (() => void)[] = [];
    const stream = {
      metadata,
      isOver: false,
      error: "",
      pause: () => {},
      whenOver: (callback: () => void) => whenOver.push(callback),
      end: (error?: RpcError) => {
        stream.isOver = true;
        stream.error = error?.message ?? "";
        for (const callback of whenOver) callback();
      },
    };
    method.open(stream as unknown as RpcStream<unknown>).message(request);
    return stream;
  };
  return { clock, position, received, open };
}

test("a new stream waits for a leader, and is served once there is one", () => {
  const { clock, position, received, open } = node();
  const stream = open("early");
  open("cancelled").end();
  open("any node will do", {});
  clock.advance(2_000);
  expect(received).toEqual(["any node will do"]);
  position.hasLeader = true;
  clock.advance(10_000);
  expect(received).toEqual(["any node will do", "early"]);
  expect(stream.isOver).toBe(false);
});

test("each stream ends after it has been without a leader for three seconds", () => {
  const { clock, position, received, open } = node();
  position.hasLeader = true;
  const served = open("served");
  clock.advance(10_000);
  position.hasLeader = false;
  clock.advance(2_000);
  const waiting = open("waiting");
  expect(served.isOver).toBe(false);
  clock.advance(1_200);
  expect([served.error, waiting.isOver]).toEqual(["etcdserver: no leader", false]);
  clock.advance(2_000);
  expect(waiting.error).toBe("etcdserver: no leader");
  expect(received).toEqual(["served"]);
});
