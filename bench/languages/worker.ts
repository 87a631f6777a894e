/** The TypeScript worker of `languages`. The workers in the other languages do the same. */
import { appendFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "holdfast-client";
import type { Kind } from "./judge.js";

const [endpoints = "", file = "", lockName = ""] = process.argv.slice(2);
const hf = connect(endpoints, { ttlMs: 60_000, timeoutMs: 60_000, owner: "typescript" });
const queue = hf.queue<number>("items");

async function work(kind: Kind, id: number, token: number, workMs: number): Promise<void> {
  appendFileSync(file, `begin ${kind} ${id} ${token} typescript\n`);
  await pause(workMs);
  appendFileSync(file, `end ${kind} ${id} ${token} typescript\n`);
}

async function produce(): Promise<never> {
  for (;;)
    await hf.lock(lockName).run(async ({ token }) => {
      await queue.push(token, { group: "all" });
      await work("lock", token, token, 30);
    });
}

async function lead(): Promise<never> {
  for (;;)
    await hf
      .election("leader")
      .runWhileLeading("typescript", ({ token }) => work("term", token, token, 200));
}

await Promise.all([
  produce(),
  lead(),
  queue.work(item => work("item", item.value, item.token, 10), { ttlMs: 60_000 }),
  hf
    .schedule("job", { cron: "* * * * * *", overlap: "wait" })
    .work(run => work("run", run.scheduledAt.getTime(), run.token, 300)),
]);
