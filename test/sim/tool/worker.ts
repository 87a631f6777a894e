/**
 * A process that runs the seeds it is given one after the other. Its own copy of the product may
 * have bugs injected, of which a run has one or none. The pool starts and ends it; it shares
 * nothing with other workers.
 */
import { register } from "node:module";
import type { Overrides } from "../script.js";
import type { Verdict } from "../verdict.js";
import type { HookData } from "./hooks.js";
import type { Change, Injected } from "./injection.js";

export interface Task {
  readonly seed: number;
  readonly overrides?: Overrides;
  /** Ends the run early, at this simulated time. */
  readonly untilMs?: number;
  /** Runs the seed again and compares. */
  readonly twice?: boolean;
  /** Which of the pool's changes takes effect. */
  readonly change?: number;
}

const changes = JSON.parse(process.argv[2] ?? "[]") as readonly Change[];
const injected: Injected = { active: null, loaded: 0 };
Object.assign(globalThis, { holdfastInjected: injected });
register<HookData>("./hooks.js", import.meta.url, { data: { changes } });
const { runSeed } = await import("../run.js");
if (injected.loaded !== changes.length)
  throw new Error("a file that is to be changed is not part of the simulator");
// Nobody reads them here: a run is replayed for that. Clients get many errors.
Error.stackTraceLimit = 0;

/** The last run ended early or with a violation: what its clients throw then means nothing. */
let isAbandoned = false;
process.on("unhandledRejection", error => {
  if (!isAbandoned) throw error;
});

process.on("message", (task: Task) => {
  run(task).then(
    // Only once its rejected promises were reported, so that they count for no other run.
    verdict => {
      isAbandoned = verdict.violation !== null || task.untilMs !== undefined;
      setImmediate(() => process.send?.(verdict));
    },
    (error: unknown) => {
      console.error(error);
      process.exit(70);
    },
  );
});
process.on("disconnect", () => process.exit(0));
process.send?.("ready");

async function run({
  seed,
  overrides = {},
  untilMs,
  twice = false,
  change,
}: Task): Promise<Verdict> {
  injected.active = change ?? null;
  const verdict = await runSeed(seed, { overrides, untilMs });
  if (!twice || verdict.violation !== null) return verdict;
  const again = await runSeed(seed, { overrides, untilMs });
  if (again.digest === verdict.digest)
    return { ...verdict, events: 2 * verdict.events, cpuMs: verdict.cpuMs + again.cpuMs };
  const what = `run twice, seed ${seed} went two ways`;
  return {
    ...verdict,
    violation: { category: "safety", kind: "run twice, went two ways", what, details: what },
  };
}
