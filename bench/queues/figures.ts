/** What docs/PERFORMANCE.md says of work queues. */
import type { Measured } from "../result-file.js";

export const RATES = "queue-rates.json";
export const DEPTH = "queue-depth.json";

export interface Rates extends Measured {
  readonly items: number;
  readonly concurrency: number;
  readonly bullmqVersion: string;
  /** A second, by system. */
  readonly rates: Readonly<Record<string, { readonly push: number; readonly work: number }>>;
}

interface Locks {
  readonly perSecond: number;
  readonly p99Ms: number;
}

export interface Depth extends Measured {
  readonly lengths: readonly number[];
  /** Microseconds a step, by length. */
  readonly us: Readonly<Record<string, readonly number[]>>;
  readonly locks: { readonly empty: Locks; readonly full: Locks; readonly ratio: number };
}

const rate = (value: number): string => Math.round(value).toLocaleString("en-US");

export function ratesSection(result: Rates): readonly string[] {
  const { concurrency, bullmqVersion } = result;
  const { holdfast, bullmq } = result.rates;
  const row = (what: string, step: "push" | "work"): string => {
    const [ours = 0, theirs = 0] = [holdfast?.[step], bullmq?.[step]];
    return `| ${what} | ${rate(ours)}/s | ${rate(theirs)}/s | ${(ours / theirs).toFixed(1)} |`;
  };
  return [
    "## Work queues",
    "",
    `| ${concurrency} concurrent calls | Holdfast | BullMQ | Ratio |`,
    "|---|---|---|---|",
    row("push", "push"),
    row("claim and acknowledge", "work"),
    "",
    `Holdfast syncs each write on two of three nodes. BullMQ ${bullmqVersion} runs on one Redis with ` +
      "`appendfsync always` and no replica.",
    "",
  ];
}

export function depthSection({ lengths, us, locks }: Depth): readonly string[] {
  const [shortest = 0, longest = 0] = [lengths[0], lengths.at(-1)];
  const steps = (at: number): string =>
    Object.entries(us)
      .map(([step, values]) => `${values.at(at)?.toFixed(1)} µs per ${step}`)
      .join(", ");
  return [
    `With ${rate(longest)} items in a queue, the state machine needs ${steps(-1)}. With ` +
      `${rate(shortest)} items, it needs ${steps(0)}. With the long queue in the cluster, locks ` +
      `ran at ${locks.ratio} times their usual rate.`,
    "",
  ];
}
