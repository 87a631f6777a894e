/** Locks of etcd's API on a whole node, in one process. */

import { pino } from "pino";
import { expect, test } from "vitest";
import { makeApiContext } from "../../src/api/context.js";
import type { RpcCall } from "../../src/etcd/grpc/method.js";
import { Backend, etcdServices } from "../../src/etcd/v3/services.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";
import { ClientSource } from "../../src/transport/fairness/source.js";
import { startNode } from "../fuzz/targets/one-node.js";

test("a caller who leaves while the request is made leaves none behind", async () => {
  const loop = new VirtualEventLoop();
  const { coordinator } = startNode({ clock: loop, endOfTurn: loop });
  const common = { clock: loop, endOfTurn: loop, bytes: nodeBytes, version: "test" };
  const logger = pino({ level: "silent" });
  const backend = new Backend(makeApiContext({ ...common, coordinator, logger }));
  loop.runUntil(() => coordinator.status().state === "ready");
  const lock = etcdServices(backend).get("v3lockpb.Lock")?.get("Lock");
  if (lock?.kind !== "unary") throw new Error("Lock has one response");

  let isOver = false;
  const whenOver: (() => void)[] = [];
  const call: RpcCall = {
    metadata: {},
    source: new ClientSource({ address: "10.0.0.1", connection: {} }),
    caller: null,
    get isOver() {
      return isOver;
    },
    whenOver: callback => void (isOver ? callback() : whenOver.push(callback)),
  };
  void lock.handle(lock.request.fromJson({ name: "bg==" }), call);
  const keys = (): number => coordinator.keysIn({ prefix: "n/" });
  const turn = async (): Promise<void> => {
    loop.advance(1);
    await new Promise(resolve => setImmediate(resolve));
  };
  // Its key is written, and the response is not processed yet.
  while (keys() === 0) {
    await new Promise(resolve => setImmediate(resolve));
    loop.runUntil(() => keys() > 0, 1);
  }
  isOver = true;
  for (const callback of whenOver) callback();
  for (let turns = 0; turns < 100 && keys() > 0; turns += 1) await turn();
  expect(keys()).toBe(0);
});
