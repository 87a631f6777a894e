/**
 * `npm run bench -- mixed`: how expensive clients affect others. Three real nodes and 99,900 small
 * keys. A few well-behaved clients (steady.ts) hold locks and make small writes. They are measured
 * alone, together with each kind of expensive client (costly.ts), and with all kinds at once. With
 * `--judge` they are not measured alone, and it exits with 1 if one of them lost a lock or had a
 * failed write, or if the leader changed.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { startHoldfast } from "../load/cluster.js";
import { commandOf, type Measured, measured, writeResult } from "../result-file.js";
import type { Tally } from "./costly.js";
import type { Latencies, SteadyReport } from "./steady.js";

const KINDS = [
  "small reads",
  "sorted reads",
  "large pages",
  "reading transactions",
  "writing transactions",
  "small writes",
  "large values",
  "a key for each write",
  "a lock with 4000 waiters",
  "a crash loop",
  "a flood over gRPC",
  "100k watches that end",
  "watches of everything",
  "pipelined requests",
  "unread responses",
  "half-sent requests",
  "watched large deletes",
  "a flood of diagnoses",
  "nested directories",
];
const KEYS = 99_900;

const { values: flags } = parseArgs({
  options: {
    seconds: { type: "string", default: "10" },
    /** Kinds, separated by commas; default: each kind, and then all at once. */
    only: { type: "string" },
    /** Runs those kinds at once, not one after the other. */
    "at-once": { type: "boolean", default: false },
    /** The TTL of the well-behaved clients' leases. */
    "ttl-ms": { type: "string", default: "5000" },
    judge: { type: "boolean", default: false },
    output: { type: "string" },
  },
});

export interface Phase {
  readonly beside: string;
  readonly steady: SteadyReport;
  /** The responses to the expensive clients, by status. */
  readonly answered: Tally;
  /** Elections during the phase. */
  readonly terms: number;
  /** Also shows other load on the machine. */
  readonly loadAverage: number;
}

export interface Mixed extends Measured {
  readonly seconds: number;
  readonly phases: readonly Phase[];
}

const pause = (ms: number) => new Promise(resolve => setTimeout(resolve, ms));
const program = (name: string) => fileURLToPath(new URL(`./${name}.js`, import.meta.url));

interface Started {
  readonly child: ChildProcess;
  /** Its message when it was ready. */
  readonly said: unknown;
}

async function start(name: string, args: readonly string[]): Promise<Started> {
  const child = fork(program(name), args);
  const [said] = await Promise.race([
    once(child, "message"),
    once(child, "exit").then(() => Promise.reject(new Error(`${name} ${args[0]} has ended`))),
  ]);
  return { child, said };
}

async function ask<Answer>(child: ChildProcess): Promise<Answer> {
  const answer = once(child, "message");
  child.send("next");
  return (await answer)[0] as Answer;
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = once(child, "exit");
  child.kill("SIGKILL");
  await ended;
}

async function term(endpoints: readonly string[]): Promise<number> {
  const terms = endpoints.map(async endpoint => {
    const text = await (await fetch(`${endpoint}/metrics`)).text();
    return Number(/^holdfast_term(?:{.*})? (\d+)/m.exec(text)?.[1]);
  });
  return Math.max(...(await Promise.all(terms)));
}

async function fill(endpoint: string): Promise<void> {
  let from = 0;
  const write = async (): Promise<void> => {
    while (from < KEYS) {
      const first = from;
      from += 100;
      const success = Array.from({ length: 100 }, (_, k) => ({
        put: { key: `many/${first + k}`, value: "v" },
      }));
      const body = JSON.stringify({ success });
      const answer = await fetch(`${endpoint}/v1/kv/txn`, { method: "POST", body });
      if (!answer.ok) throw new Error(`filling was answered ${await answer.text()}`);
    }
  };
  await Promise.all(Array.from({ length: 16 }, write));
}

async function measure(
  endpoints: readonly string[],
  steady: ChildProcess,
  beside: string,
  kinds: readonly string[],
): Promise<Phase> {
  const before = await term(endpoints);
  const costly: ChildProcess[] = [];
  try {
    for (const kind of kinds) {
      const { child } = await start("costly", [kind, ...endpoints]);
      costly.push(child);
    }
    await Promise.all(costly.map(child => ask(child)));
    await ask(steady);
    await pause(Number(flags.seconds) * 1_000);
    const report = await ask<SteadyReport>(steady);
    const answered: Record<string, number> = {};
    for (const child of costly)
      for (const [status, count] of Object.entries(await ask<Tally>(child)))
        answered[status] = (answered[status] ?? 0) + count;
    const terms = (await term(endpoints)) - before;
    return { beside, steady: report, answered, terms, loadAverage: loadavg()[0] ?? 0 };
  } finally {
    await Promise.all(costly.map(stop));
  }
}

const show = ({ p50Ms, p99Ms, mostMs }: Latencies): string =>
  [p50Ms, p99Ms, mostMs].map(ms => ms.toFixed(1).padStart(8)).join("");

function describe({ beside, steady, answered, terms }: Phase): string {
  const tally = Object.entries(answered).map(([status, count]) => `${status}: ${count}`);
  const wrong = [
    ...steady.lost.map(lost => `lost ${lost}`),
    ...new Set(steady.errors),
    ...(terms === 0 ? [] : [`${terms} elections`]),
  ];
  return (
    `${beside.padEnd(24)}${show(steady.writes)}   ${show(steady.newConnections)}   ${show(steady.idle)}   ` +
    `${tally.join(", ")}${wrong.map(what => `\n    ${what}`).join("")}`
  );
}

async function main(): Promise<void> {
  const about = measured(commandOf("mixed"), 1);
  const directory = mkdtempSync(join(tmpdir(), "holdfast-mixed-"));
  const cluster = await startHoldfast(directory);
  const helpers: ChildProcess[] = [];
  const kinds = flags.only?.split(",") ?? KINDS;
  const plan: (readonly [string, readonly string[]])[] = [];
  if (!flags.judge) plan.push(["nothing else", []]);
  if (!flags["at-once"]) for (const kind of kinds) plan.push([kind, [kind]]);
  if (flags["at-once"] || kinds.length > 1) plan.push(["all of them at once", kinds]);
  const phases: Phase[] = [];
  try {
    const { endpoints } = cluster;
    await fill(endpoints[0] as string);
    const idle = await start("idle-server", []);
    helpers.push(idle.child);
    const args = [flags["ttl-ms"], String(idle.said), ...endpoints];
    const { child: steady } = await start("steady", args);
    helpers.push(steady);
    console.log("p50, p99 and most in ms: of small writes; of those over new connections; of an");
    console.log(
      "idle server, which shows what the machine is to blame for; then what was answered",
    );
    for (const [beside, asking] of plan) {
      const phase = await measure(endpoints, steady, beside, asking);
      console.log(describe(phase));
      phases.push(phase);
      // Leases and queued requests of the last phase end meanwhile.
      await pause(1_000);
    }
    const result: Mixed = { ...about, seconds: Number(flags.seconds), phases };
    console.log(`\nwritten to ${writeResult("mixed.json", result, flags.output)}`);
  } finally {
    await Promise.all(helpers.map(stop));
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  }
  const isHarmed = phases.some(
    ({ steady: { lost, errors }, terms }) => lost.length > 0 || errors.length > 0 || terms > 0,
  );
  if (flags.judge && isHarmed) process.exitCode = 1;
}

await main();
