/** Which host gets a run when several hosts work on the same jobs. */
import type { ResultOf } from "holdfast-protocol";
import { expect, test } from "vitest";
import { type Asked, Cluster } from "../../cluster.js";

const EVERY_MS = 60_000;

class Hosts extends Cluster {
  readonly jobs: string[];
  readonly #claims: Asked<"job.claim">[][] = [];

  constructor(nodes: number, jobs: number, retries = 0) {
    super(nodes);
    this.loop.advance(1_000);
    this.jobs = Array.from({ length: jobs }, (_, at) => `job${at}`);
    for (const job of this.jobs)
      this.result(this.client().call("job.define", { job, everyMs: EVERY_MS, retries }));
  }

  lease(): string {
    return this.result(this.client().call("lease.grant", { ttlMs: 3_600_000 })).lease;
  }

  /** Adds a host that waits for every job. By default it has one lease. */
  add(node: number, hasLeasePerJob = false) {
    const client = this.client(node);
    const shared = this.lease();
    const owner = `web${this.#claims.length}`;
    const claims: Asked<"job.claim">[] = [];
    this.#claims.push(claims);
    const wait = (job: string, lease = shared): void => {
      claims.push(client.call("job.claim", { job, lease, owner, waitMs: -1 }));
      this.loop.settle();
    };
    for (const job of this.jobs) wait(job, hasLeasePerJob ? this.lease() : shared);
    return { client, wait, claims, lease: shared };
  }

  /** Advances to this long after the next scheduled time, and counts the runs of each host. */
  runsAfter(ms: number): number[] {
    this.loop.advance(EVERY_MS - (this.loop.wallMs() % EVERY_MS) + ms);
    return this.counts();
  }

  counts(): number[] {
    return this.#claims.map(claims => claims.filter(({ outcome }) => outcome?.ok).length);
  }
}

test.each([
  ["one node", 1, [1, 1, 1], false],
  ["a node each", 3, [1, 2, 3], false],
  ["two of three nodes", 3, [1, 3, 3], false],
  ["a node each and a lease for each job", 3, [1, 2, 3], true],
])(
  "three hosts with %s get ten of thirty runs each at once",
  (_, nodes, places, hasLeasePerJob) => {
    const s = new Hosts(nodes, 30);
    for (const node of places) s.add(node, hasLeasePerJob);
    expect(s.runsAfter(100)).toEqual([10, 10, 10]);
  },
);

test("forty hosts share the runs, although only some are compared for each run", () => {
  const s = new Hosts(1, 40);
  for (let host = 0; host < 40; host++) s.add(1);
  expect(new Set(s.runsAfter(100))).toEqual(new Set([1]));
});

test("a host that is still busy with other runs gets fewer runs", () => {
  const s = new Hosts(3, 6);
  const { client, lease } = s.add(1);
  s.add(2);
  for (const slot of [1, 2, 3, 4]) s.result(client.call("slot.claim", { job: "old", slot, lease }));
  expect(s.runsAfter(100)).toEqual([1, 5]);
});

test.each([
  [1, 100],
  [3, 400],
])("on %i nodes, the runs of a crashed host start elsewhere within %i ms", (nodes, withinMs) => {
  const s = new Hosts(nodes, 12);
  s.add(1);
  s.add(1);
  s.add(nodes).client.connection.close(false);
  expect(s.runsAfter(withinMs)).toEqual([6, 6, 0]);
});

test("a retry goes to another host, even if the host that failed has fewer runs", () => {
  const s = new Hosts(3, 1, 1);
  const failing = s.add(1);
  const busy = s.add(2);
  s.result(busy.client.call("slot.claim", { job: "old", slot: 1, lease: busy.lease }));
  expect(s.runsAfter(100)).toEqual([1, 0]);
  const { key } = s.result(failing.claims[0]!) as ResultOf<"job.claim">;
  failing.wait("job0");
  s.result(failing.client.call("slot.finish", { key, outcome: "failed" }));
  s.loop.advance(1_500);
  expect(s.counts()).toEqual([1, 1]);
});

test("a caller without a lease gets a run if it has waited longest", () => {
  const s = new Hosts(1, 1);
  const claim = s.client().call("job.claim", { job: "job0", ttlMs: 600_000, waitMs: -1 });
  s.add(1);
  expect(s.runsAfter(100)).toEqual([0]);
  expect(claim.outcome?.ok).toBe(true);
});

test("an idle host that fails every run gets only one run in nine", () => {
  const s = new Hosts(1, 1);
  const [broken, busy] = [s.add(1), s.add(1)];
  s.result(busy.client.call("slot.claim", { job: "old", slot: 1, lease: busy.lease }));
  for (let run = 0; run < 18; run++) {
    s.runsAfter(100);
    const host = broken.claims.at(-1)?.outcome?.ok ? broken : busy;
    const { key } = s.result(host.claims.at(-1)!) as ResultOf<"job.claim">;
    s.result(
      host.client.call("slot.finish", { key, outcome: host === broken ? "failed" : "done" }),
    );
    host.wait("job0");
  }
  expect(s.counts()).toEqual([2, 16]);
});
