/** A work queue on its own cluster of three nodes. */
import { connect } from "holdfast-client";
import { startHoldfast } from "../load/cluster.js";
import type { MeasuredQueue } from "./measured-queue.js";

export async function startHoldfastQueue(directory: string): Promise<MeasuredQueue> {
  const cluster = await startHoldfast(directory);
  const hf = connect(cluster.endpoints, { timeoutMs: 60_000 });
  const codec = { encode: (value: string) => value, decode: () => "" };
  const queue = hf.queue<string>("bench", { codec });
  return {
    name: "holdfast",
    push: value => queue.push(value),
    async work(count, concurrency) {
      const finished = new AbortController();
      let done = 0;
      const handle = async (): Promise<void> => {
        if (++done === count) finished.abort();
      };
      await queue.work(handle, { concurrency, signal: finished.signal });
    },
    async stop() {
      await hf.close();
      await cluster.stop();
    },
  };
}
