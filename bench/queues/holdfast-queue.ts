/** A work queue on its own cluster of three nodes. */
import { connect } from "holdfast-client";
import { startHoldfast } from "../load/cluster.js";
import type { MeasuredQueue } from "./measured-queue.js";

export interface Labelling {
  readonly label: "tenant" | "priority";
  /** The label's values, which the pushed items get in turn. */
  readonly values: readonly string[];
  /** Whether the queue treats the label as its tenant or priority. */
  readonly isOn: boolean;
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
    const label = labelling?.isOn ? labelling.label : null;
    if (label === "tenant") await queue.configureTenants({ label });
    if (label === "priority") await queue.configure({ priorityLabel: label });
  } catch (error) {
    await stop();
    throw error;
  }
  const options = labelling?.values.map(value => ({ labels: { [labelling.label]: value } }));
  let pushed = 0;
  return {
    name: "holdfast",
    push: value => queue.push(value, options?.[pushed++ % options.length]),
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
