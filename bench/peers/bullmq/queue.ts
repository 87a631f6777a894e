/**
 * BullMQ on a Redis server of its own, which syncs each write (`appendfsync always`). BullMQ is
 * installed from npm into the user's cache folder, in the version below, so that it is no
 * dependency of Holdfast.
 */
import { createRequire } from "node:module";
import type { MeasuredQueue } from "../../queues/measured-queue.js";
import { installFromNpm } from "../npm.js";
import { startRedis } from "../redis.js";

export const BULLMQ_VERSION = "6.7.12";

/** What is used of it. */
interface Bullmq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => {
    add(name: string, data: unknown): Promise<unknown>;
    close(): Promise<void>;
  };
  readonly Worker: new (
    name: string,
    handle: () => Promise<void>,
    options: object,
  ) => { on(event: "completed" | "error", listener: () => void): unknown; close(): Promise<void> };
}

export async function installBullmq(): Promise<Bullmq> {
  const path = await installFromNpm("bullmq", BULLMQ_VERSION, { ioredis: "^5.11.1" });
  return createRequire(import.meta.url)(path) as Bullmq;
}

export async function startBullmq(directory: string): Promise<MeasuredQueue> {
  const { Queue, Worker } = await installBullmq();
  const redis = await startRedis(directory, 1);
  const port = Number(redis.endpoints[0]?.split(":")[1]);
  const connection = { host: "127.0.0.1", port, maxRetriesPerRequest: null };
  const defaultJobOptions = { removeOnComplete: true };
  const queue = new Queue("bench", { connection, defaultJobOptions });
  return {
    name: "bullmq",
    push: value => queue.add("item", value),
    async work(count, concurrency) {
      let done = 0;
      const worker = new Worker("bench", async () => {}, { connection, concurrency });
      await new Promise<void>((resolve, reject) => {
        worker.on("completed", () => {
          if (++done === count) resolve();
        });
        worker.on("error", reject as () => void);
      });
      await worker.close();
    },
    async stop() {
      await queue.close();
      await redis.stop();
    },
  };
}
