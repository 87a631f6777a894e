/** A process of the `partitions` benchmark. It runs workers, each with a client of its own. */
import { once } from "node:events";
import { connect } from "holdfast-client";

export interface HostTask {
  readonly endpoints: readonly string[];
  readonly count: number;
  readonly settleMs: number;
  readonly ttlMs: number;
  readonly workers: readonly number[];
}

/** The start or the end of a partition's function. */
export interface Change {
  readonly worker: number;
  readonly index: number;
  readonly token: number;
  readonly isRunning: boolean;
  readonly atMs: number;
}

const { endpoints, count, settleMs, ttlMs, workers } = JSON.parse(
  process.argv[2] ?? "",
) as HostTask;
process.once("disconnect", () => process.exit());
const clients = workers.map(worker => ({
  worker,
  client: connect(endpoints, { owner: `worker-${worker}`, timeoutMs: 120_000 }),
}));
await Promise.all(clients.map(({ client }) => client.ready()));
process.send?.("ready");
await once(process, "message");

for (const { worker, client } of clients) {
  // A rejection is unhandled on purpose, because it must stop the process.
  void client.partitions("bench", { count, settleMs }).work(
    async ({ index, token, signal }) => {
      const report = (isRunning: boolean): unknown =>
        process.send?.({ worker, index, token, isRunning, atMs: Date.now() } satisfies Change);
      report(true);
      if (!signal.aborted) await once(signal, "abort");
      report(false);
    },
    { ttlMs },
  );
}
