/** A job with a definition, whose runs and workers a test controls over hours or days. */
import type { ParamsOf } from "holdfast-protocol";
import { MINUTE, Situation } from "./situation.js";

export const job = "report";
export const EVERY_MS = 10 * MINUTE;

export class Story extends Situation {
  readonly lease = this.alive("web1");

  define(more: Partial<ParamsOf<"job.define">> = {}): this {
    const schedule = more.cron === undefined ? { everyMs: EVERY_MS } : {};
    this.do("job.define", { job, ...schedule, by: "web1", ...more });
    return this;
  }

  /** Lets the time pass until the next run is due, and returns that run's slot. */
  untilDue(): number {
    const slot = this.do("job.get", { job }).nextRunAtMs ?? 0;
    while (this.do("job.get", { job }).nextRunAtMs === slot) this.pass(20_000);
    this.pass(10_000);
    return slot;
  }

  /** Registers a worker that receives no run. */
  enlist(lease = this.lease): this {
    this.s.client(3).call("job.claim", { job, lease, waitMs: 0 });
    this.pass(10);
    return this;
  }

  /** Claims the run that is due or requested, and returns the claim's key. */
  take(): string {
    return this.do("job.claim", { job, lease: this.lease }).key;
  }

  start(): string {
    this.enlist().untilDue();
    return this.take();
  }

  finish(key: string, outcome: "done" | "failed" = "done", note?: string): this {
    this.do("slot.finish", { key, outcome, ...(note === undefined ? {} : { note }) });
    return this;
  }

  run(outcome: "done" | "failed", note?: string): this {
    return this.finish(this.start(), outcome, note);
  }

  /** Claims a time with the host's own timer. */
  claim(slot: number, more: Partial<ParamsOf<"slot.claim">> = {}): string {
    return (this.do("slot.claim", { job, slot, lease: this.lease, ...more }) as { key: string })
      .key;
  }

  kill(lease = this.lease): void {
    this.do("lease.revoke", { lease });
  }

  /** Moves all clocks ahead at once, as after an outage, and waits until the cluster follows. */
  skip(ms: number): this {
    for (const node of [0, 1, 2]) this.s.wallAheadMs[node] = (this.s.wallAheadMs[node] ?? 0) + ms;
    this.pass(MINUTE);
    return this;
  }

  /** Returns the listed findings, such as "run-failed warning". */
  listed(): string[] {
    return this.findings().map(({ code, severity }) => `${code} ${severity}`);
  }

  explained() {
    this.pass(1_000);
    return this.do("diagnosis.explain", { name: job });
  }
}
