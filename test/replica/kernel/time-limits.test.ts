/** The log answers late, or never: every call is still answered within its time limit. */
import { describe, expect, it } from "vitest";
import { SeededRandom } from "../../../src/base/random.js";
import { createReplica } from "../../../src/replica/index.js";
import { REPLICA_LIMITS } from "../../../src/replica/kernel/limits.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { quickSecrets } from "../../../src/testing/secrets.js";
import { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";
import { Client, Cluster } from "../cluster.js";
import { FakeCluster } from "../fake-log.js";

const { readTimeoutMs, keepAliveTimeoutMs } = REPLICA_LIMITS;
const UNAVAILABLE = { ok: false, failure: { code: "UNAVAILABLE" } };

describe("a call whose time was over while its node was paused", () => {
  /** The node resumes as a serving leader, before its first tick. */
  function stalled(s: Cluster): void {
    s.logs.elect(s.log(1));
    s.loop.stall(600_000);
    s.loop.settle();
  }

  // Its caller has given up by now.
  it("is not carried out when it resumes: a write", () => {
    const s = new Cluster(1);
    s.logs.depose();
    s.loop.settle();
    const put = s.client().call("kv.put", { key: "a", value: "stale" });
    s.loop.turn();
    stalled(s);
    expect(put.outcome).toMatchObject(UNAVAILABLE);
    expect(s.commandsCommitted().flat()).not.toContain("kv.put");
  });

  it("is not sent when it resumes: a read", () => {
    const s = new Cluster(1);
    let asked = 0;
    s.log(1).barrier = done => {
      asked++;
      s.loop.after(100, () => done(asked > 1));
    };
    const get = s.client().call("kv.get", { key: "a" });
    s.loop.advance(100);
    stalled(s);
    expect(get.outcome).toMatchObject(UNAVAILABLE);
    expect(asked).toBe(1);
  });
});

describe("without a reply from the log", () => {
  // The log may never answer, for instance if the node fails meanwhile.
  it("a read is answered at its time limit, and a late reply is ignored", () => {
    const s = new Cluster(1);
    const held: ((confirmed: boolean) => void)[] = [];
    s.log(1).barrier = done => held.push(done);
    const get = s.client().call("kv.get", { key: "a" });
    s.loop.advance(readTimeoutMs - 100);
    expect(get.outcome).toBeNull();
    s.loop.advance(200);
    expect(get.outcome).toMatchObject(UNAVAILABLE);
    // A second answer would throw.
    for (const done of held) done(true);
    s.loop.settle();
  });

  it("a read frees its place among the waiting ones", () => {
    const s = new Cluster(1, { maxPendingReads: 1 });
    const barrier = s.log(1).barrier.bind(s.log(1));
    s.log(1).barrier = () => {};
    s.client().call("kv.get", { key: "a" });
    s.loop.advance(readTimeoutMs + 100);
    s.log(1).barrier = barrier;
    expect(s.code(s.client().call("kv.get", { key: "a" }))).toBe("NO_SUCH_KEY");
  });

  it("reads that pile up on a node without a leader are not called an overload", () => {
    const s = new Cluster(1, { maxPendingReads: 1 });
    s.log(1).barrier = () => {};
    s.client().call("kv.get", { key: "a" });
    s.loop.turn();
    expect(s.code(s.client().call("kv.get", { key: "a" }))).toBe("UNAVAILABLE");
  });

  it.each([1, 2])("a keep-alive at node %d is answered, and its lease finally expires", node => {
    const s = new Cluster(3);
    const client = s.client(node);
    const { lease } = s.result(client.call("lease.grant", { ttlMs: 1_000 }));
    s.log(1).heldConfirmations = [];
    const call = client.call("lease.keepalive", { lease });
    s.loop.advance(keepAliveTimeoutMs - 100);
    expect(call.outcome).toBeNull();
    expect(client.of("leaseEnded")).toEqual([]);
    s.loop.advance(300);
    expect(call.outcome).toMatchObject(UNAVAILABLE);
    expect(client.of("leaseEnded")).toHaveLength(1);
    for (const confirm of s.log(1).heldConfirmations ?? []) confirm();
    s.loop.settle();
  });

  it("a keep-alive is not given up because its leader was paused", () => {
    const s = new Cluster(1);
    const client = s.client();
    const { lease } = s.result(client.call("lease.grant", { ttlMs: 1_000 }));
    s.loop.advance(900);
    s.log(1).heldConfirmations = [];
    client.call("lease.keepalive", { lease });
    s.loop.turn();
    s.loop.stall(600_000);
    s.loop.advance(500);
    expect(client.of("leaseEnded")).toEqual([]);
    for (const confirm of s.log(1).heldConfirmations ?? []) confirm();
    s.loop.advance(900);
    expect(client.of("leaseEnded")).toEqual([]);
  });

  it("a request to a leader is answered at its time limit", () => {
    const s = new Cluster(2);
    const client = s.client(2);
    const { lease } = s.result(client.call("lease.grant", { ttlMs: 60_000 }));
    s.log(2).request = () => {};
    const get = client.call("lease.get", { lease });
    s.loop.advance(keepAliveTimeoutMs + 100);
    expect(get.outcome).toMatchObject(UNAVAILABLE);
  });
});

// Otherwise the confirmed keep-alive of the ended lease would release the expiry that one of the
// new lease delays.
it("the status of a lease does not apply to a later one with its id", () => {
  const s = new Cluster(1);
  const client = s.client();
  const grant = { lease: "abcd", ttlMs: 1_000 };
  s.result(client.call("lease.grant", grant));
  const held: (() => void)[] = [];
  s.log(1).heldConfirmations = held;
  client.call("lease.keepalive", { lease: "abcd" });
  s.loop.settle();
  s.result(client.call("lease.revoke", { lease: "abcd" }));
  s.result(client.call("lease.grant", grant));
  s.loop.advance(900);
  const later = client.call("lease.keepalive", { lease: "abcd" });
  s.loop.settle();
  const [first, second] = held;
  first!();
  s.loop.advance(1_500);
  second!();
  expect(s.code(later)).toBe("ok");
});

it("after a failure that stops the node, waiting and new calls are answered", () => {
  const loop = new VirtualEventLoop();
  const cluster = new FakeCluster(loop, 1);
  const log = cluster.logs[0]!;
  let failures = 0;
  const replica = createReplica({
    log,
    clock: loop,
    random: new SeededRandom(1),
    bytes: nodeBytes,
    secrets: quickSecrets(new SeededRandom(2)),
    endOfTurn: loop,
    onFatal: () => {
      failures++;
    },
  });
  replica.start(() => {});
  loop.settle();
  cluster.elect(log);
  loop.settle();
  log.barrier = () => {};
  log.heldConfirmations = [];
  const client = new Client(replica);
  const calls = () => [
    client.call("kv.get", { key: "a" }),
    client.call("lease.keepalive", { lease: "abcd" }),
    client.call("kv.put", { key: "a", value: "b" }),
  ];
  cluster.autoCommit = false;
  const before = calls();
  loop.settle();
  expect(before.map(({ outcome }) => outcome)).toEqual([null, null, null]);
  log.host.fatal({ kind: "disk", message: "the disk is gone" } as never);
  const after = calls();
  loop.settle();
  expect(failures).toBe(1);
  for (const { outcome } of [...before, ...after]) expect(outcome).toMatchObject({ ok: false });
});
