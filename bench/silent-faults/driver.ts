/** Runs TypeScript clients. task.ts defines the input and output. */
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, connect, HoldfastError } from "holdfast-client";
import type { Task, TaskEvent } from "./task.js";

/** Creates clients until a client happens to choose the task's node. */
async function connectFor({ endpoints, node, ttlMs }: Task): Promise<Client> {
  for (;;) {
    const client = connect(endpoints, { ttlMs });
    const { name } = await client.cluster.status();
    if (node === "" || name === node) return client;
    await client.close();
  }
}

async function run(task: Task): Promise<void> {
  const { id, kind, name, pauseMs } = task;
  const report = (event: TaskEvent): void => console.log(`${id} ${event}`);
  const client = await connectFor(task);
  report("connected");
  for (; ; await sleep(pauseMs)) {
    try {
      if (kind === "hold" || kind === "wait") {
        const { signal } = await client.lock(name).acquire();
        signal.addEventListener("abort", () => report("lost"));
        return report("ok");
      }
      if (kind === "watch") {
        for await (const _change of client.kv.watch({ prefix: name })) report("ok");
        continue;
      }
      await (kind === "write" ? client.kv.put(name, "x") : client.lock(name).run(() => {}));
      report("ok");
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      console.error(name, error.message);
    }
  }
}

console.log("ready");
createInterface({ input: process.stdin }).on("line", line => void run(JSON.parse(line) as Task));
