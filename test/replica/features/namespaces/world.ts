/** A cluster in which tests fill, inspect and clear the namespace `a`. */
import type { OperationName, ParamsOf, ResultOf } from "holdfast-protocol";
import { type NamespaceCounts, noCounts, type ReadonlyState } from "../../../../src/state/index.js";
import { type Asked, type Client, Cluster } from "../../cluster.js";

export const TTL_MS = 600_000;
export const INSIDE = { namespace: "a/" };
export const SLOT = 1_000;
export const IDLE = { locks: 0, runs: 0, claims: 0, workers: 0 };

export class World extends Cluster {
  own: Client = this.client();

  get state(): ReadonlyState {
    return this.machines[0]!.state;
  }

  do<Name extends OperationName>(operation: Name, params: ParamsOf<Name>): ResultOf<Name> {
    return this.result(this.own.call(operation, params));
  }

  lease(): string {
    return this.do("lease.grant", { ttlMs: TTL_MS }).lease;
  }

  /** Queues a request for one lock or several. */
  wait(...names: string[]): Asked<"lock.acquire"> {
    const lock = names.length === 1 ? { name: names[0]! } : { names };
    const asked = this.own.call("lock.acquire", { ...lock, lease: this.lease(), waitMs: -1 });
    this.loop.advance(5);
    return asked;
  }

  inspect(): ResultOf<"namespace.inspect"> {
    return this.result(this.own.call("namespace.inspect", {}, INSIDE));
  }

  page(params: ParamsOf<"namespace.clear"> = {}): Asked<"namespace.clear"> {
    return this.own.call("namespace.clear", params, INSIDE);
  }

  /** Returns the sum of all pages. Throws if a page fails. */
  clear(first: ParamsOf<"namespace.clear"> = {}, betweenPages = (): void => {}): NamespaceCounts {
    const sum = noCounts();
    for (let [params, pages] = [first, 0]; pages < 1_000; pages++) {
      const { deleted, cursor } = this.result(this.page(params));
      for (const kind of Object.keys(sum) as (keyof NamespaceCounts)[]) sum[kind] += deleted[kind];
      if (cursor === undefined) return sum;
      params = { ...first, cursor };
      betweenPages();
    }
    throw new Error("the pages do not end");
  }

  /** Creates idle objects of every kind, and returns what a program would observe meanwhile. */
  fill(prefix: string): unknown[] {
    const [name, job, lease] = [`${prefix}q`, `${prefix}job`, this.lease()];
    this.do("kv.put", { key: `${prefix}k`, value: "v", prevExist: false });
    this.do("kv.put", { key: `${prefix}nested/\0\xff`, value: "v", lease });
    this.do("kv.put", { key: `${prefix}timed`, value: "v", ttlMs: TTL_MS });
    this.do("kv.append", { prefix: `${prefix}log`, value: "v" });
    this.do("lock.configure", {
      name: `${prefix}pool`,
      permits: 3,
      lockDelayMs: 5,
      maxHoldMs: 9e6,
    });
    this.do("lock.release", this.grant(`${prefix}lock`, lease));

    const settings = this.do("queue.configure", { name, maxAttempts: 1 }).settings;
    this.do("queue.configuretenants", { name, label: "tenant", maxClaimed: 5 });
    const labels = { tenant: "t" };
    const push = (more: object) => this.do("queue.push", { name, value: "v", labels, ...more });
    const claim = () => this.do("queue.claim", { name, lease }).items[0]!.token;
    const pushed = push({ dedupeKey: "done", dedupeMs: TTL_MS });
    this.do("queue.ack", { name, token: claim() });
    push({ group: "g" });
    this.do("queue.nack", { name, token: claim() });
    for (const more of [
      { group: "g" },
      { delayMs: TTL_MS },
      { dedupeKey: "l", dedupeMode: "latest" },
    ])
      push(more);
    this.do("queue.limittenant", { name, tenant: "idle", maxItems: 3, paused: true });
    const optional = { rateLimit: 5, rateWindowMs: 9, keepDeadMs: TTL_MS, priorityLabel: "p" };
    this.do("queue.configure", { name, ...optional, paused: true, why: "w", blockOnDead: false });
    this.do("queue.push", { name: `${prefix}plain`, value: "v" });
    this.do("queue.configuretenants", { name: `${prefix}tenants`, label: "tenant" });

    const numbers = ["x", "y"].map(key => this.do("sequence.next", { name: `${prefix}n`, key }));
    const defined = this.do("job.define", { job, cron: "0 3 29 2 *" });
    this.do("job.describe", { job, description: "d" });
    this.do("job.report", { job, lease, cron: "0 3 29 2 *" } as never);
    this.do("job.run", { job });
    const run = this.do("job.claim", { job, lease, waitMs: 5_000 });
    this.do("job.attach", { key: run.key, output: "text" });
    this.do("slot.finish", { key: run.key, outcome: "done" });
    this.do("job.pause", { job });
    const { key } = this.do("slot.claim", { job: `${prefix}once`, slot: SLOT, lease });
    this.do("slot.finish", { key, outcome: "done" });

    this.do("partition.join", { name: `${prefix}set`, count: 2, lease });
    this.do("partition.leave", { name: `${prefix}set`, lease });
    for (const kind of ["lock", "queue"] as const)
      this.do("diagnosis.expect", { kind, name, holdMs: 9 });
    for (const kind of ["election", "queue", "job"] as const)
      this.do("diagnosis.mute", { kind, name, forMs: TTL_MS, why: "w" });
    return [settings, { ...pushed, id: 0, ids: 0 }, numbers, defined];
  }

  grant(name: string, lease = this.lease()): { key: string } {
    const { key } = this.do("lock.acquire", { name, lease }) as { key: string };
    return { key };
  }

  /** Returns the contents of all tables that have names, except those with pure history. */
  tables(): Record<string, readonly unknown[]> {
    const { state } = this;
    const { workQueues: queues, jobs, slots, partitions } = state;
    const tables = {
      kv: state.kv,
      lockSettings: state.lockSettings,
      mutes: state.mutes,
      queues: queues.records,
      items: queues.items,
      dedupeKeys: queues.takenKeys,
      tenants: queues.tenants.records,
      sets: partitions.sets,
      workers: partitions.workers,
      sequences: state.sequences.records,
      sequenceKeys: state.sequenceKeys.records,
      jobs: jobs.defined,
      gaps: jobs.gaps.all,
      attempts: jobs.attempts.all,
      slotJobs: slots.jobs,
      closed: slots.closed,
      outputs: state.outputs.all,
      descriptions: state.descriptions.all,
      reports: state.reports.all,
      ...state.expectations,
    };
    return Object.fromEntries(
      Object.entries(tables).map(([name, one]) => [name, one.values("", null)]),
    );
  }
}

/** What {@link World.fill} creates. */
export const FILLED: NamespaceCounts = {
  keys: 4,
  locks: 0,
  lockSettings: 1,
  queues: 3,
  items: 5,
  jobs: 2,
  sequences: 1,
  partitionSets: 1,
  declarations: 2,
  mutes: 3,
};
