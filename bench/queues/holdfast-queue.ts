/** A work queue on its own cluster of three nodes. */
import { connect } from "holdfast-client";
import { startHoldfast } from "../load/cluster.js";
import type { MeasuredQueue } from "./measured-queue.js";

export interface Labelling {
  /** The number of values of the label `tenant`, which the pushed items get in turn. */
  readonly values: number;
  /** Whether the queue treats that label as its tenant. */
  readonly hasTenants: boolean;
}

export async function startHoldfastQueue(
  directory: string,
  labelling?: Labelling,
): Promise<MeasuredQueue> {
  const cluster = await startHoldfast(directory);
  const hf = connect(cluster.endpoints, { timeoutMs: 60_000 });
  const codec = { encode: (value: string) => value, decode: () => "" };
  const queue = hf.queue<string>("bench", { codec });
  const stop = async (): Promise<void> => {
    await hf.close();
    await cluster.stop();
  };
  try {
    if (labelling?.hasTenants)
      await hf.call("queue.configuretenants", { name: "bench", label: "tenant" });
  } catch (error) {
    await stop();
    throw error;
  }
  let pushed = 0;
  return {
    name: "holdfast",
    push: value =>
      labelling === undefined
        ? queue.push(value)
        : queue.push(value, { labels: { tenant: `tenant-${pushed++ % labelling.values}` } }),
    async work(count, concurrency) {
      const finished = new AbortController();
      let done = 0;
      const handle = async (): Promise<void> => {
        if (++done === count) finished.abort();
      };
      await queue.work(handle, { concurrency, signal: finished.signal });
    },
    stop,
  };
}
