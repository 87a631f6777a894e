/**
 * `npm run bench -- languages`: workers in TypeScript, Python, Go and Java share a lock, an
 * election, a queue and a schedule while leaders are killed with SIGKILL. Afterwards, `judge.ts`
 * checks what the workers recorded. Exits with 1 if it finds a violation.
 */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { connect } from "holdfast-client";
import { positive } from "../arguments.js";
import { leaderAmong, type PlannedNode, planHoldfast, untilReady } from "../load/cluster.js";
import { endedEarly, runToEnd, startProcess, until, workFolder } from "../processes.js";
import { buildJavaWorker } from "./java.js";
import { finished, judge, KINDS, LANGUAGES, missingShares, parseEvents } from "./judge.js";

const inRepository = (path: string): string =>
  fileURLToPath(new URL(`../../../${path}`, import.meta.url));

const { values: flags } = parseArgs({
  options: {
    kills: { type: "string", default: "60" },
    python: { type: "string", default: inRepository("clients/python/.venv/bin/python") },
    maven: { type: "string", default: "mvn" },
    "ignore-lock": { type: "string" },
  },
});

const MAX_VIOLATIONS_SHOWN = 10;
const folder = workFolder();
const file = join(folder, "work.log");
const events = () => parseEvents(readFileSync(file, "utf8"));

/** A worker that ignores the shared lock takes a lock of its own instead. */
const lockOf = (language: string): string => (language === flags["ignore-lock"] ? "own" : "shared");

function abort(error: Error): never {
  console.error(error.message);
  process.exit(1);
}

/** Returns the command of each language's worker. */
async function buildWorkers(): Promise<Record<string, string[]>> {
  const go = join(folder, "worker");
  const source = inRepository("bench/languages/worker.go");
  const [java] = await Promise.all([
    buildJavaWorker(folder, flags.maven, {
      checkout: inRepository("."),
      source: inRepository("bench/languages/JavaWorker.java"),
      javaHome: process.env.JAVA_HOME,
    }),
    runToEnd("go", ["-C", inRepository("clients/go"), "build", "-o", go, source]),
  ]);
  process.env.PYTHONPATH = inRepository("clients/python/src");
  return {
    typescript: [process.execPath, inRepository("dist/bench/languages/worker.js")],
    python: [flags.python, "-B", inRepository("bench/languages/worker.py")],
    go: [go],
    java,
  };
}

function startWorkers(commands: Record<string, string[]>, endpoints: string): void {
  for (const [language, [program = "", ...first]] of Object.entries(commands)) {
    const args = [...first, endpoints, file, lockOf(language)];
    endedEarly(startProcess(program, args, join(folder, `${language}.log`))).catch(abort);
  }
}

/** Waits until every language has done each kind of work from now on. */
async function untilAllWork(): Promise<void> {
  const from = events().length;
  const missing = () => missingShares(events().slice(from));
  await until("all work", async () => missing().length === 0, 90).catch(() => {
    throw new Error(`within 90 s, ${missing().join(", ")}`);
  });
}

async function killLeaders(nodes: readonly PlannedNode[], running: ChildProcess[], kills: number) {
  for (let kill = 0; kill < kills; kill++) {
    // A random pause lets the kills hit different phases of the job's second.
    await pause(500 + 1_000 * Math.random());
    const at = await leaderAmong(nodes);
    const leader = running[at] as ChildProcess;
    await Promise.all([once(leader, "exit"), leader.kill("SIGKILL")]);
    running[at] = (nodes[at] as PlannedNode).start();
    await untilReady(nodes.map(({ url }) => url));
  }
}

/** Takes the locks, so that nothing more is pushed, and waits until the queue is empty. */
async function drain(endpoints: readonly string[]): Promise<void> {
  const hf = connect(endpoints, { ttlMs: 120_000, timeoutMs: 60_000 });
  for (const name of new Set(LANGUAGES.map(lockOf))) await hf.lock(name).acquire();
  await until("the queue to be empty", async () => {
    const { ready, blocked, delayed, claimed } = await hf.queue("items").inspect();
    return ready + blocked + delayed + claimed === 0;
  });
}

async function main(): Promise<number> {
  const kills = positive("kills", flags.kills);
  if (flags["ignore-lock"] !== undefined && !LANGUAGES.map(lockOf).includes("own"))
    throw new Error(`--ignore-lock must be one of ${LANGUAGES.join(", ")}`);
  writeFileSync(file, "");
  const nodes = await planHoldfast(folder);
  const running = nodes.map(node => node.start());
  const endpoints = nodes.map(({ url }) => url);
  const [commands] = await Promise.all([buildWorkers(), untilReady(endpoints)]);
  startWorkers(commands, endpoints.join());
  await untilAllWork();
  await killLeaders(nodes, running, kills);
  await untilAllWork();
  await drain(endpoints);

  const log = events();
  const violations = judge(log);
  const shares = KINDS.map(kind => {
    const counts = LANGUAGES.map(language => [language, finished(log, kind, language).length]);
    return [kind, Object.fromEntries(counts)];
  });
  const times = finished(log, "run").map(({ id }) => id / 1_000);
  const seconds = Math.max(...times) - Math.min(...times) + 1;
  const result = {
    kills,
    seconds,
    ...Object.fromEntries(shares),
    missedRuns: seconds - new Set(times).size,
    violationCount: violations.length,
    violations: violations.slice(0, MAX_VIOLATIONS_SHOWN),
  };
  console.log(JSON.stringify(result));
  return violations.length === 0 ? 0 : 1;
}

// `processes.ts` kills the nodes and workers, and removes the folder, when this process exits.
process.exit(await main().catch(abort));
