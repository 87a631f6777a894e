/** The process of one trial. It prints the details, and sends a row of the table to `main.ts`. */
import { killAll } from "./kills.js";
import { overwrite } from "./overwrite.js";
import type { Scenario, Task } from "./plan.js";
import { restart } from "./restart.js";
import { returnFollower } from "./return.js";
import { Trial } from "./trial.js";

export interface Outcome {
  readonly "MB/s": number;
  /** The peak of each node, as a percentage of the limit. */
  readonly "RssAnon %": string;
  readonly "VmHWM %": string;
}

const RUN: Readonly<Record<Scenario, (trial: Trial) => Promise<void>>> = {
  overwrite,
  return: returnFollower,
  restart,
  kills: killAll,
};

process.once("disconnect", () => process.exit(1));
const task = JSON.parse(process.argv[2] ?? "") as Task;
const trial = await Trial.plan(task);
const { nodes, keyspace, failures } = trial;
if (!nodes.every(node => node.hasCgroup))
  console.log("  no memory cgroup is available, so the peaks are only compared with the limit");

try {
  await Promise.race([RUN[task.scenario](trial), ...nodes.map(node => node.crashed)]);
} catch (error) {
  failures.push((error as Error).message);
}

const percent = (bytes: number): number => Math.round((100 * bytes) / trial.limitBytes);
const outcome: Outcome = {
  "MB/s": Number(keyspace.fullSpeedMbPerSecond.toFixed(1)),
  "RssAnon %": nodes.map(node => percent(node.peakBytes)).join(" "),
  "VmHWM %": nodes.map(node => percent(node.highWaterBytes)).join(" "),
};
console.log(`  failed calls: ${JSON.stringify(trial.failedCalls)}`);
for (const failure of failures) console.log(`  FAILED: ${failure}`);
if (failures.length > 0)
  for (const node of nodes)
    for (const line of node.log().split("\n").filter(Boolean).slice(-3))
      console.log(`    ${node.name}: ${line.slice(0, 240)}`);
const status = failures.length === 0 ? 0 : 1;
await Promise.all(nodes.map(node => node.stop("SIGKILL")));
process.send?.(outcome, () => process.exit(status));
