/** Runs a situation for hours of virtual time on three replicas, with a change of leader. */
import type { OperationName, ParamsOf, ResultOf } from "holdfast-protocol";
import type { ReplicaOptions } from "../../../src/replica/index.js";
import { Cluster } from "../cluster.js";

export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;
type Finding = ResultOf<"diagnosis.list">["findings"][number];

export class Situation {
  readonly s: Cluster;
  #routine = { ms: HOUR, step: (): unknown => null };

  /** A situation that lasts for days is several times faster with one node. */
  constructor(
    options: Partial<ReplicaOptions> = {},
    readonly nodes = 3,
  ) {
    // Ticks are what makes virtual time expensive, so they are 250 times rarer than usual.
    const limits = { tickMs: 5_000, maxLeaseGapMs: 5_000, proposalTimeoutMs: MINUTE };
    this.s = new Cluster(nodes, limits, {}, undefined, options);
    this.pass(MINUTE);
  }

  do<Name extends OperationName>(operation: Name, params: ParamsOf<Name>): ResultOf<Name> {
    return this.s.result(this.s.client(this.nodes).call(operation, params));
  }

  pass(ms: number): void {
    this.s.loop.advance(ms);
  }

  /** Calls `step` after every `ms` of the two hours that `warningsLater` lets pass. */
  every(ms: number, step: () => unknown): void {
    this.#routine = { ms, step };
  }

  /** Returns a lease that is far from its expiry for as long as any situation lasts. */
  alive(owner: string): string {
    return this.do("lease.grant", { ttlMs: 1_000 * HOUR, owner }).lease;
  }

  hold(name: string, lease: string): string {
    return (this.do("lock.acquire", { name, lease }) as { key: string }).key;
  }

  wait(name: string, lease = this.alive("waiter")): void {
    this.s.client(this.nodes).call("lock.acquire", { name, lease, waitMs: -1 });
    this.pass(10);
  }

  findings(): readonly Finding[] {
    this.pass(1_000);
    return this.do("diagnosis.list", {}).findings;
  }

  /** Lets two hours pass, changes the leader halfway, and returns the warnings at the end. */
  warningsLater(): Finding[] {
    this.#passHour();
    this.s.logs.elect(this.s.log(2));
    this.#passHour();
    return this.findings().filter(({ severity }) => severity !== "notice");
  }

  /** Returns the warnings that have come and gone without being muted. */
  pastWarnings(): ResultOf<"diagnosis.history">["findings"] {
    const { findings } = this.do("diagnosis.history", {});
    return findings.filter(({ severity, wasMuted }) => severity !== "notice" && !wasMuted);
  }

  #passHour(): void {
    const { ms, step } = this.#routine;
    for (let passedMs = 0; passedMs < HOUR; passedMs += ms) {
      this.pass(ms);
      step();
    }
  }
}
