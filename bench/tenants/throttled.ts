/** The state machine's cost of claims and of sweeps in a queue with many throttled tenants. */
import { type Command, listTenants, runToEnd, summarizeTenants } from "#src/state/index.js";
import { median } from "../load/report.js";
import { BareMachine, PER_ENTRY, times } from "../queues/bare-machine.js";

const QUEUE = "bench";
const LEASE = "5e550000";
/** A lease can hold at most 1,000 claims, so claims are acknowledged in batches of this size. */
const BATCH = 15 * PER_ENTRY;
/** One in this many tenants has a rate limit that it never reaches. */
const FREE_EVERY = 100;
const DAY_MS = 86_400_000;
const WARM_UP_ROUNDS = 2;
const READS = 5;

export interface Throttled {
  /** The smaller and the larger queue. */
  readonly claims: readonly [Claims, Claims];
  /** The operations that visit every tenant of the larger queue. */
  readonly sweeps: Sweeps;
}

interface Claims {
  readonly tenants: number;
  /** The microseconds of CPU time for one claim, in each round. */
  readonly us: readonly number[];
}

interface Sweeps {
  readonly summaryMs: number;
  readonly listStepMs: number;
  readonly changeMs: number;
  readonly changeStepMs: number;
}

const push = (tenant: string): Command => ({
  kind: "queue.push",
  name: QUEUE,
  items: [{ value: "x".repeat(100), labels: { tenant } }],
});

const setDefaultRate = (rateLimit: number): Command => ({
  kind: "queue.configureTenants",
  name: QUEUE,
  label: "tenant",
  limits: { rateLimit, rateWindowMs: DAY_MS },
});

/** Calls `work`, which calls `endStep` between its steps. Returns each step's milliseconds. */
function stepsOf(work: (endStep: () => void) => void): number[] {
  const marks = [performance.now()];
  work(() => marks.push(performance.now()));
  marks.push(performance.now());
  return marks.slice(1).map((mark, at) => mark - (marks[at] ?? mark));
}

class ThrottledQueue {
  readonly #machine = new BareMachine();
  readonly #free: readonly string[];
  readonly #throttled: number;

  /** Every throttled tenant has used up its rate, and has one more item that is ready. */
  constructor(tenants: number) {
    const names = times(tenants, at => `tenant-${at}`);
    const throttled = names.filter((_, at) => at % FREE_EVERY !== 0);
    this.#free = names.filter((_, at) => at % FREE_EVERY === 0);
    this.#throttled = throttled.length;
    const limits = { rateLimit: 10_000, rateWindowMs: 1_000 };
    this.#machine.run([
      { kind: "lease.grant", lease: LEASE, ttlMs: 15_000 },
      setDefaultRate(1),
      ...this.#free.map(
        (tenant): Command => ({ kind: "queue.limitTenant", name: QUEUE, tenant, limits }),
      ),
      ...[...throttled, ...throttled].map(push),
    ]);
    this.#claim(throttled.length);
  }

  /** Returns the microseconds of CPU time for one claim of a tenant that is not throttled. */
  measureClaims(count: number): number {
    this.#machine.run(times(count, at => push(this.#free[at % this.#free.length] as string)));
    return this.#claim(count) / count;
  }

  /** Call this last, because the change of the default rate releases all tenants. */
  measureSweeps(): Sweeps {
    const { state } = this.#machine;
    const nowMs = this.#machine.timeMs + 60_000;
    const moment = {
      nowMs,
      lateBeforeMs: nowMs - 10_000,
      lowAdvancedMs: 0,
      recentAfterMs: nowMs,
      pausedBeforeMs: 0,
      overdueMs: () => 0,
      isFailing: () => false,
      lastDelayMs: () => 0,
    };
    const summarize = (): void => {
      if (runToEnd(summarizeTenants(state, QUEUE, moment))?.limited.tenants !== this.#throttled)
        throw new Error("some tenants are not throttled");
    };
    const list = (endStep: () => void): void => {
      for (const _ of listTenants(state, QUEUE, 100)) endStep();
    };
    const longestStep = (read: typeof list): number =>
      median(times(READS, () => Math.max(...stepsOf(read))));
    const [summaryMs, listStepMs] = [longestStep(summarize), longestStep(list)];
    const change = stepsOf(endStep =>
      this.#machine.apply(this.#machine.encode([setDefaultRate(2)]), endStep),
    );
    const changeMs = change.reduce((sum, ms) => sum + ms, 0);
    return { summaryMs, listStepMs, changeMs, changeStepMs: Math.max(...change) };
  }

  /** Claims and acknowledges single items. Returns the microseconds of CPU time of the claims. */
  #claim(count: number): number {
    const claim: Command = {
      kind: "queue.claim",
      name: QUEUE,
      lease: LEASE,
      limit: 1,
      asksAgain: false,
    };
    let us = 0;
    for (let left = count; left > 0; left -= BATCH) {
      const payloads = this.#machine.encode(times(Math.min(left, BATCH), () => claim));
      const before = process.cpuUsage();
      const results = this.#machine.apply(payloads);
      const { user, system } = process.cpuUsage(before);
      us += user + system;
      const acks = results.map((result): Command => {
        if (result.kind !== "claimed" || result.count !== 1) throw new Error("a claim was empty");
        return { kind: "queue.ack", name: QUEUE, token: result.token, puts: [] };
      });
      this.#machine.run(acks);
    }
    return us;
  }
}

/** Compares queues with `tenants` tenants and ten times as many, in the order A, B, B, A. */
export function measureThrottled(tenants: number, claims: number, rounds: number): Throttled {
  const side = (count: number) => ({
    tenants: count,
    queue: new ThrottledQueue(count),
    us: [] as number[],
  });
  const [few, many] = [side(tenants), side(10 * tenants)];
  for (let round = -WARM_UP_ROUNDS; round < rounds; round++) {
    for (const { queue, us } of round % 2 === 0 ? [few, many] : [many, few]) {
      const claimUs = queue.measureClaims(claims);
      if (round >= 0) us.push(Math.round(100 * claimUs) / 100);
    }
  }
  return {
    claims: [
      { tenants: few.tenants, us: few.us },
      { tenants: many.tenants, us: many.us },
    ],
    sweeps: many.queue.measureSweeps(),
  };
}
