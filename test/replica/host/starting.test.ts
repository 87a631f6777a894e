/**
 * Calls to a node whose log has not started: it is recovering, or not admitted yet, perhaps for
 * hours.
 */
import { expect, it } from "vitest";
import { Writer } from "../../../src/base/codec.js";
import { logIndex, term } from "../../../src/base/ids.js";
import { SeededRandom } from "../../../src/base/random.js";
import type { LogHost } from "../../../src/log/port/index.js";
import { createReplica } from "../../../src/replica/index.js";
import { TAKEN, writeStreamHead } from "../../../src/replica/kernel/proposals/streams.js";
import { RPC, writeRpc } from "../../../src/replica/kernel/rpc/wire.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { quickSecrets } from "../../../src/testing/secrets.js";
import { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";
import { type Asked, Client } from "../cluster.js";
import { FakeCluster } from "../fake-log.js";

function starting() {
  const loop = new VirtualEventLoop();
  const cluster = new FakeCluster(loop, 1);
  const log = cluster.logs[0]!;
  const start = log.start.bind(log);
  let go = () => {};
  let replay = () => {};
  let onRequest: LogHost["onRequest"] = () => {};
  log.start = (host, started) => {
    replay = () => start(host, () => {});
    onRequest = host.onRequest.bind(host);
    go = () => start(host, started);
  };
  const replica = createReplica({
    log,
    clock: loop,
    random: new SeededRandom(1),
    bytes: nodeBytes,
    secrets: quickSecrets(new SeededRandom(2)),
    endOfTurn: loop,
    onFatal: failure => {
      throw new Error(failure.message);
    },
  });
  replica.start(() => {});
  const serve = () => {
    go();
    loop.settle();
    cluster.elect(log);
    loop.settle();
  };
  return {
    loop,
    cluster,
    log,
    replica,
    start: () => go(),
    replay: () => replay(),
    serve,
    onRequest,
  };
}

const codeOf = ({ outcome }: Asked<never>) =>
  outcome === null ? "no answer" : outcome.ok ? "ok" : outcome.failure.code;

it("are refused at once, reads, writes, waits and keep-alives alike", () => {
  const { loop, replica } = starting();
  const client = new Client(replica);
  const calls = [
    client.call("kv.put", { key: "a", value: "b" }),
    client.call("kv.get", { key: "a" }),
    client.call("kv.get", { key: "a", consistency: "serializable" }),
    client.call("lease.keepalive", { lease: "abcd" }),
    client.call("lock.acquire", { name: "a", ttlMs: 10_000, waitMs: -1 }),
    client.call("watch.start", { key: "a" }, { id: 1 }),
  ] as unknown as Asked<never>[];
  loop.settle();
  expect(calls.map(codeOf)).toEqual(calls.map(() => "UNAVAILABLE"));
  // Known even when the node has started by the time the answer leaves.
  for (const { outcome } of calls)
    expect(outcome).toMatchObject({ failure: { details: { isStarting: true } } });
});

it("include the status, which may need a permission", () => {
  const { loop, replica } = starting();
  const asked = new Client(replica).call("cluster.status", {});
  let healthy: boolean | null = null;
  let standings: unknown = "none";
  replica.coordinator.probe(confirmed => {
    healthy = confirmed;
  });
  new Client(replica).connection.leaseStatuses(["abcd"], told => {
    standings = told;
  });
  loop.settle();
  expect(asked.outcome).toMatchObject({ ok: false, failure: { code: "UNAVAILABLE" } });
  expect([healthy, standings]).toEqual([false, null]);
});

// A start may take hours; the callers are gone by then.
it("are not carried out later, when it serves", () => {
  const { loop, replica, serve } = starting();
  const caller = new Client(replica, false);
  caller.call("kv.put", { key: "a", value: "stale" });
  loop.advance(600_000);
  caller.connection.close(true);
  serve();
  const get = new Client(replica).call("kv.get", { key: "a" });
  loop.settle();
  expect(get.outcome).toMatchObject({ ok: false, failure: { code: "NO_SUCH_KEY" } });
});

it("are held for the moment that a node needs to elect itself after its start", () => {
  const { loop, cluster, log, replica, start } = starting();
  start();
  loop.settle();
  const put = new Client(replica).call("kv.put", { key: "a", value: "b" });
  loop.advance(300);
  expect(put.outcome).toBeNull();
  cluster.elect(log);
  loop.settle();
  expect(put.outcome).toMatchObject({ ok: true });
});

it("are held if a follower forwards them to a node that has won an election while starting", () => {
  const { loop, cluster, log, start, onRequest } = starting();
  const request = new Writer(nodeBytes, 32);
  writeRpc(request, RPC.openStream);
  writeStreamHead(request, 1, 42, 2);
  const replies: unknown[] = [];
  onRequest(log.id, request.finish(), reply => replies.push(reply[0]));
  loop.advance(2_000);
  expect(replies).toEqual([]);
  start();
  cluster.elect(log);
  loop.settle();
  expect(replies).toEqual([TAKEN.all]);
});

it("a leader whose replay is waiting writes the snapshot that a follower needs", () => {
  const { loop, log, replay } = starting();
  replay();
  log.host.committed(logIndex(1), term(1), new Uint8Array(0));
  log.bytesSinceSnapshot = Number.MAX_SAFE_INTEGER;
  log.host.turnEnded();
  expect(log.snapshots).toEqual([]);
  log.host.snapshotWanted();
  log.host.turnEnded();
  loop.advance(100);
  expect(log.snapshots).toMatchObject([{ index: 1, done: true }]);
});
