/**
 * The scenario `kills`: all nodes are killed at once while they serve keys, a lock and a queue. No
 * lock or item may be held twice, and every item must be finished exactly once.
 */
import { setTimeout as delay } from "node:timers/promises";
import { until } from "../processes.js";
import { Contenders } from "./contenders.js";
import type { Trial } from "./trial.js";

/** The rest of the state is left for the queue. */
const FILLED_SHARE = 0.75;
const MIN_LOAD_MS = 1_000;
const MAX_LOAD_MS = 9_000;

export async function killAll(trial: Trial): Promise<void> {
  const { nodes, keyspace, random, task } = trial;
  await trial.begin(FILLED_SHARE);
  const contenders = new Contenders(trial);
  for (let kill = 1; kill <= task.kills; kill++) {
    keyspace.overwrite();
    const { finished } = contenders;
    await until("an item to be finished", async () => contenders.finished > finished);
    await delay(MIN_LOAD_MS + random.below(MAX_LOAD_MS - MIN_LOAD_MS));
    // New writes would hide a lost write, so the writers pause until the keys have been read.
    const paused = keyspace.stop();
    await Promise.all(nodes.map(node => node.stop("SIGKILL")));
    const killedMs = performance.now();
    await trial.startAll();
    const seconds = ((performance.now() - killedMs) / 1_000).toFixed(1);
    console.log(`  kill ${kill}: ready after ${seconds} s; ${contenders.finished} items finished`);
    await paused;
    const reader = kill % nodes.length;
    await trial.verify(kill === task.kills ? nodes : nodes.slice(reader, reader + 1));
  }
  trial.failures.push(...(await contenders.stopAndJudge()));
}
