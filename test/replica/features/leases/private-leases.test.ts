/** Nothing can be held on a lease that ends with something else. */
import type { OperationName } from "holdfast-protocol";
import { describe, expect, onTestFinished, test } from "vitest";
import { SINCE } from "../../../../src/state/index.js";
import { Cluster } from "../../cluster.js";
import { writeFormat } from "../../older-format.js";

type Call = readonly [OperationName, object];

interface Owner {
  readonly lease: string;
  readonly key: string;
  readonly items: readonly { readonly token: number }[];
}

const ttlMs = 60_000;

class World extends Cluster {
  readonly #program = this.client();

  constructor() {
    super();
    this.loop.advance(3_000);
    for (const value of ["1", "2"]) this.do(["queue.push", { name: "q", value }]);
    this.do(["job.define", { job: "defined", cron: "0 0 1 1 *", tz: "UTC" }]);
    this.do(["job.run", { job: "defined" }]);
  }

  send([operation, params]: Call) {
    return this.#program.call(operation, params as never);
  }

  do(call: Call): Owner {
    return this.result(this.send(call)) as unknown as Owner;
  }
}

const HOLDINGS: Record<string, (lease: string) => Call> = {
  "a lock": lease => ["lock.acquire", { name: "b", lease }],
  "several locks": lease => ["lock.acquire", { names: ["b", "c"], lease }],
  "a leadership": lease => ["election.campaign", { name: "b", lease }],
  "an item": lease => ["queue.claim", { name: "q", lease }],
  "an awaited item": lease => ["queue.claim", { name: "q", lease, waitMs: -1 }],
  "a run": lease => ["slot.claim", { job: "b", slot: 1, lease }],
  "a job's run": lease => ["job.claim", { job: "defined", lease, waitMs: -1 }],
  partitions: lease => ["partition.join", { name: "b", count: 2, lease }],
  "an appended key": lease => ["kv.append", { prefix: "b", value: "", lease }],
  "the key of etcd's mutex": lease => ["kv.put", { key: `b/${lease}`, value: "", lease }],
  "a transaction's lock": lease => [
    "kv.txn",
    { success: [{ put: { key: `b/${lease}`, value: "", lease } }] },
  ],
};
const holdings = Object.entries(HOLDINGS);

const FIRST: Call = ["lock.acquire", { name: "a", ttlMs }];

describe.each<[string, Call]>([
  ["a lock", FIRST],
  ["several locks", ["lock.acquire", { names: ["a", "z"], ttlMs }]],
  ["a leadership", ["election.campaign", { name: "a", ttlMs }]],
  ["a run", ["slot.claim", { job: "a", slot: 1, ttlMs }]],
])("the lease that was created for %s", (_, first) => {
  test.each(holdings)("cannot hold %s", (_, second) => {
    const s = new World();
    const asked = s.send(second(s.do(first).lease));
    expect(s.code(asked)).toBe("INVALID_PARAMETER");
    expect(asked.outcome).toMatchObject({
      failure: { message: expect.stringMatching(/^lease: .*another lock.*lease\.grant/) },
    });
  });
});

test.each(holdings)("on the older log format, a lock's lease can hold %s", (_, second) => {
  onTestFinished(writeFormat(SINCE.unsharedPrivateLeases - 1));
  const s = new World();
  expect(s.code(s.send(second(s.do(FIRST).lease)))).toBe("ok");
});

test("a lock's lease can hold a plain key, and a repeated request learns its key", () => {
  const s = new World();
  const { lease, key } = s.do(["lock.acquire", { name: "a", ttlMs, actor: "main" }]);
  s.do(["kv.put", { key: "note", value: "", lease }]);
  const again = s.send(["lock.acquire", { name: "a", lease, actor: "main" }]);
  expect(s.code(again)).toBe("ALREADY_IN_LINE");
  expect(again.outcome).toMatchObject({ failure: { details: { key } } });
});

describe.each<[string, Call, (owner: Owner) => Call]>([
  ["a key", ["kv.put", { key: "k", value: "", ttlMs }], () => ["kv.delete", { key: "k" }]],
  [
    "an item",
    ["queue.claim", { name: "q", ttlMs }],
    ({ items }) => ["queue.ack", { name: "q", token: items[0]!.token }],
  ],
])("the lease that was created for %s", (_, first, finish) => {
  // A worker without a partition holds nothing, and its partitions are locks.
  test.each(holdings.filter(([what]) => what !== "partitions"))(
    "outlasts it while it holds %s",
    (_, second) => {
      const s = new World();
      const owner = s.do(first);
      s.do(second(owner.lease));
      s.do(finish(owner));
      expect(s.code(s.send(["lease.keepalive", { lease: owner.lease }]))).toBe("ok");
    },
  );
});
