/** An observer of an election passes no more changes on than its client reads. */
import { pino } from "pino";
import { beforeEach, expect, test } from "vitest";
import { makeApiContext } from "../../src/api/context.js";
import { Backend } from "../../src/etcd/v3/backend.js";
import { Observer } from "../../src/etcd/v3/observer.js";
import { nodeBytes, nodeClock, nodeEndOfTurn } from "../../src/server/ports/index.js";
import { ClientSource } from "../../src/transport/fairness/source.js";
import { type FakeConnection, FakeCoordinator } from "./fake-coordinator.js";

const leader = {
  key: "boss/1",
  value: "a",
  createRevision: 5,
  modRevision: 5,
  version: 1,
  lease: "a1",
};

let connection: FakeConnection;
let sent: number;
/** Whether the client has read what it was sent. */
let reads: boolean;
let drained: () => void;

beforeEach(async () => {
  const coordinator = new FakeCoordinator();
  coordinator.scripts["kv.range"] = call => call.succeed({ records: [leader], revision: 5 });
  coordinator.scripts["watch.start"] = call => call.succeed({ revision: 5 });
  const context = makeApiContext({
    coordinator,
    clock: nodeClock,
    endOfTurn: nodeEndOfTurn,
    bytes: nodeBytes,
    logger: pino({ level: "silent" }),
    version: "0.0.0-test",
  });
  [sent, reads] = [0, true];
  const stream = {
    metadata: {},
    source: new ClientSource({ address: "", connection: {} }),
    caller: null,
    isOver: false,
    whenOver() {},
    onDrain(callback: () => void) {
      drained = callback;
    },
    send() {
      sent += 1;
      return reads;
    },
    pause() {},
    end() {},
  };
  new Observer(new Backend(context), stream, "boss").start();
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
  proclaim(6);
  await expect.poll(() => sent).toBe(2);
  await settled();
  expect(connection.held).toBe(true);
  drained();
  expect(connection.held).toBe(false);
});

test("a client that reads does not have more than a hundred changes wait", async () => {
  for (let revision = 6; revision < 106; revision += 1) proclaim(revision);
  expect(connection.held).toBe(true);
  drained();
  expect(connection.held).toBe(true);
  await expect.poll(() => sent).toBe(101);
  await settled();
  expect(connection.held).toBe(false);
});
