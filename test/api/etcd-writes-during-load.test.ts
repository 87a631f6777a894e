/** An etcd write that begins with a read has the time limit of any other write during a load. */
import { expect, onTestFinished, test, vi } from "vitest";
import { ClientConnection } from "../../src/replica/kernel/calls/connection.js";
import { LIMIT_MS, lagging } from "../replica/host/lagging-node.js";
import { type Answer, type NodeUnderTest, startNode } from "./node-under-test.js";

const QUICKLY = { interval: 5, timeout: 20_000 };

type Send = (node: NodeUnderTest, lockKey: string) => Promise<Answer>;

const WRITES: Readonly<Record<string, Send>> = {
  Unlock: (node, key) =>
    node.ask("POST", "/v3/lock/unlock", { body: JSON.stringify({ key: btoa(key) }) }),
  "a recursive DELETE of v2": node => node.ask("DELETE", "/v2/keys/k?recursive=true"),
};

/** Sends the write to a node whose load lasts `loadMs` longer. */
async function sendDuringLoad(send: Send, loadMs: number) {
  const world = lagging({}, s => s.result(s.client(1).call("kv.put", { key: "/k", value: "" })));
  const node = await startNode({ coordinator: world.coordinator });
  const finished = async <T>(work: Promise<T>): Promise<T> => {
    const settled = vi.fn();
    work.then(settled, settled);
    const poll = (): number => {
      world.pass(100);
      return settled.mock.calls.length;
    };
    await expect.poll(poll, QUICKLY).toBe(1);
    return work;
  };
  onTestFinished(() => finished(node.stop()));
  world.begin();
  const calls = vi.spyOn(ClientConnection.prototype, "call");
  onTestFinished(() => calls.mockRestore());
  const answer = send(node, world.key);
  const hasArrived = (): boolean => calls.mock.calls.some(([name]) => name.startsWith("kv."));
  await expect.poll(hasArrived, QUICKLY).toBe(true);
  world.pass(loadMs);
  world.end();
  const { status } = await finished(answer);
  return { status, executed: world.executed() };
}

test.each(Object.entries(WRITES))("%s fails during a long load", async (_name, send) => {
  const { status, executed } = await sendDuringLoad(send, LIMIT_MS + 200);
  expect(status).toBeGreaterThanOrEqual(500);
  expect(executed).toEqual([]);
});

test.each(Object.entries(WRITES))("%s survives a short load", async (_name, send) => {
  expect(await sendDuringLoad(send, LIMIT_MS - 200)).toEqual({ status: 200, executed: ["kv.txn"] });
});
