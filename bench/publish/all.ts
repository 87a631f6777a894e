/**
 * `npm run bench -- all [PART...]` runs the benchmarks of `parts.ts` one after the other, and
 * publishes each result as soon as it exists. No other program writes to `results/`.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, statfsSync, writeFileSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { installBullmq } from "../peers/bullmq/queue.js";
import { buildEveryGoProgram } from "../peers/go-programs.js";
import { installPython } from "../peers/python/environment.js";
import { workFolder } from "../processes.js";
import { commandOf, measuredCommit, REPOSITORY, writeResult } from "../result-file.js";
import { figures, headline, type Published, RESULTS, resultFile, writePages } from "./page.js";
import { PARTS, type Part } from "./parts.js";

const TMPFS = 0x01021994;

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: { quick: { type: "boolean", default: false } },
});
const results = flags.quick ? join(tmpdir(), "holdfast-quick-results") : RESULTS;
// Every part but the first would otherwise report the load of the part before it.
const loadBefore = loadavg()[0] ?? 0;

/** Returns why the run must not begin, or null. */
function objection(): string | null {
  const names: readonly string[] = PARTS.map(({ name }) => name);
  const unknown = positionals.find(name => !names.includes(name));
  if (unknown !== undefined) return `unknown part "${unknown}"; choose from ${names.join(", ")}`;
  if (flags.quick) return null;
  if (!/^[0-9a-f]+$/.test(measuredCommit()))
    return "published figures must belong to a commit; commit your changes, or use --quick";
  if (statfsSync(tmpdir()).type === TMPFS)
    return `${tmpdir()} is in memory, where a sync costs nothing; set TMPDIR to a folder on a disk`;
  return null;
}

/** Runs a benchmark and returns its exit status. No process that it has started survives it. */
async function run(args: readonly string[], folder: string, limitMs: number): Promise<number> {
  const child = spawn(process.execPath, [join(REPOSITORY, "scripts/bench.js"), ...args], {
    stdio: ["ignore", "inherit", "inherit"],
    env: { ...process.env, TMPDIR: folder, HOLDFAST_BENCH_BUILT: "1" },
    detached: true,
  });
  const killGroup = (): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    } catch {
      // All processes of the group have exited.
    }
  };
  process.prependListener("exit", killGroup);
  try {
    const [status] = await once(child, "exit", { signal: AbortSignal.timeout(limitMs) });
    return (status as number | null) ?? 1;
  } catch (error) {
    throw (error as Error).name === "AbortError" ? new Error("it took too long") : error;
  } finally {
    killGroup();
    process.off("exit", killGroup);
  }
}

/**
 * Throws if the part fails. A complete result is published even then, so that a lost lock appears
 * on the page and is not hidden by an older result.
 */
async function publish(part: Part, elapsedS: () => number): Promise<void> {
  const options = flags.quick ? part.quick : part.options;
  const folder = workFolder();
  const output = join(folder, "result.json");
  const limitMs = 1_000 * (2 * part.seconds + 120);
  const status = await run([part.name, ...options, `--output=${output}`], folder, limitMs);
  if (!existsSync(output)) throw new Error("it produced no result");
  const result = JSON.parse(readFileSync(output, "utf8")) as Published & { leftOut?: string[] };
  const missing = part.peers.filter(peer => !result.peers?.[peer]);
  if (missing.length > 0) throw new Error(`its result lacks ${missing.join(", ")}`);
  if (result.leftOut?.length) throw new Error(result.leftOut.join("; "));
  const published: Published = {
    ...result,
    command: commandOf(part.name, [...options]),
    machine: { ...result.machine, load: loadBefore },
    durationS: elapsedS(),
  };
  writeResult("", published, join(results, resultFile(part.name)));
  if (flags.quick)
    writeFileSync(join(results, "pages.md"), `${headline(results)}\n${figures(results)}`);
  else writePages();
  if (status !== 0) throw new Error("it reported a failure, and its result was published");
}

function stopwatch(): () => number {
  const begunMs = performance.now();
  return () => Math.round((performance.now() - begunMs) / 1_000);
}

async function main(): Promise<void> {
  const parts = PARTS.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
  const totalS = stopwatch();
  mkdirSync(results, { recursive: true });
  // A first installation takes minutes, which must not count against the time limit of a part. If
  // an installation fails, the parts that need it fail with the reason, and the others still run.
  await Promise.allSettled([buildEveryGoProgram(), installBullmq(), installPython()]);
  const summary: string[] = [];
  const failed: string[] = [];
  for (const part of parts) {
    console.log(`\n== ${part.name}`);
    const elapsedS = stopwatch();
    const outcome = await publish(part, elapsedS).then(
      () => "",
      (error: Error) => {
        failed.push(part.name);
        return `, FAILED: ${error.message}`;
      },
    );
    summary.push(`${part.name}: ${elapsedS()} s${outcome}`);
    console.log(`== ${summary.at(-1)}`);
  }
  console.log(`\n${summary.join("\n")}\n${totalS()} s in all; the results are in ${results}`);
  if (failed.length === 0) return;
  const again = commandOf("all", flags.quick ? ["--quick", ...failed] : failed);
  console.error(`to repeat the parts that failed, run: ${again}`);
  process.exitCode = 1;
}

const reason = objection();
if (reason !== null) {
  console.error(reason);
  process.exit(2);
}
await main();
