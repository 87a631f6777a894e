/** An observer of an election passes no more changes on than its client reads. */
import { pino } from "pino";
import { beforeEach, expect, test } from "vitest";
import { makeApiContext } from "../../src/api/context.js";
import type { RpcStream } from "../../src/etcd/grpc/method.js";
import { Backend } from "../../src/etcd/v3/backend.js";
import { leaderOf, Observer } from "../../src/etcd/v3/observer.js";
import { nodeBytes, nodeClock, nodeEndOfTurn } from "../../src/server/ports/index.js";
import { ClientSource } from "../../src/transport/fairness/source.js";
import { type FakeConnection, FakeCoordinator } from "./fake-coordinator.js";
import { rev } from "./revisions.js";

const leader = {
  key: "boss/1",
  value: "a",
  createRevision: rev(5),
  modRevision: rev(5),
  version: 1,
  lease: "a1",
};

let connection: FakeConnection;
let sent: number;
/** Whether the client has read what it was sent. */
let reads: boolean;
let drained: () => void;

let coordinator: FakeCoordinator;
let backend: Backend;
/** Time passes only while a response is being encoded. */
let nowMs: number;
let encodingMs: number;

function openStream(): RpcStream<unknown> & { cancel(): void } {
  const whenOver: (() => void)[] = [];
  const stream = {
    metadata: {},
    source: new ClientSource({ address: "", connection: {} }),
    caller: null,
    isOver: false,
    whenOver: (callback: () => void) => void whenOver.push(callback),
    onDrain(callback: () => void) {
      drained = callback;
    },
    send() {
      sent += 1;
      nowMs += encodingMs;
      return reads;
    },
    pause() {},
    end() {},
    cancel() {
      stream.isOver = true;
      for (const callback of whenOver) callback();
    },
  };
  return stream;
}

beforeEach(async () => {
  coordinator = new FakeCoordinator();
  coordinator.scripts["kv.range"] = call => call.succeed({ records: [leader], revision: rev(5) });
  coordinator.scripts["watch.start"] = call => call.succeed({ revision: rev(5) });
  const context = makeApiContext({
    coordinator,
    clock: { ...nodeClock, monotonicMs: () => nowMs },
    endOfTurn: nodeEndOfTurn,
    bytes: nodeBytes,
    logger: pino({ level: "silent" }),
    version: "0.0.0-test",
  });
  [sent, reads, nowMs, encodingMs] = [0, true, 0, 0];
  backend = new Backend(context);
  new Observer(backend, openStream(), "boss").start();
  await expect.poll(() => coordinator.lastCall.name).toBe("watch.start");
  connection = coordinator.lastCall.connection;
});

const proclaim = (revision: number): void =>
  connection.push({
    event: "watch",
    id: 1,
    revision,
    changes: [{ kind: "put", ...leader, modRevision: revision }],
  });

/** Lets all promises run. */
const settled = (): Promise<void> => new Promise(resolve => setImmediate(resolve));

test("the node holds changes back until the client has read", async () => {
  reads = false;
  proclaim(rev(6));
  await expect.poll(() => sent).toBe(2);
  await settled();
  expect(connection.held).toBe(true);
  drained();
  expect(connection.held).toBe(false);
});

test("a client that reads does not have more than a hundred changes wait", async () => {
  for (let revision = 6; revision < 106; revision += 1) proclaim(rev(revision));
  expect(connection.held).toBe(true);
  drained();
  expect(connection.held).toBe(true);
  await expect.poll(() => sent).toBe(101);
  await settled();
  expect(connection.held).toBe(false);
});

test("changes that are slow to encode are sent over many iterations", async () => {
  encodingMs = 5;
  for (let revision = 6; revision < 46; revision += 1) proclaim(rev(revision));
  await settled();
  expect(sent).toBeLessThan(10);
  await expect.poll(() => sent).toBe(41);
});

test("a call that is cancelled does not wait for its read, and starts no further read", async () => {
  coordinator.scripts["kv.range"] = () => {};
  const stream = openStream();
  const failures: unknown[] = [];
  const read = () => leaderOf(backend, stream, "boss").catch(error => failures.push(error));
  void read();
  const { lastCall } = coordinator;
  stream.cancel();
  void read();
  await settled();
  expect(failures).toMatchObject([{ code: 1 }, { code: 1 }]);
  expect(coordinator.lastCall).toBe(lastCall);
});
