/**
 * `npm run bench -- failover`: how long the service is interrupted when the leader is killed with
 * SIGKILL. Three real processes with sync on; 16 workers over 8 connections put without pause. The
 * leader is killed and restarted, repeatedly. The interruption is the longest time between two
 * acknowledgements around a kill.
 */
import type { ChildProcess } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type Client, connect } from "holdfast-client";
import { positive } from "./arguments.js";
import { leaderAmong, type PlannedNode, planHoldfast, untilReady } from "./load/cluster.js";
import { median } from "./load/report.js";
import { stopProcess, until, workFolder } from "./processes.js";
import { commandOf, type Measured, measured, writeResult } from "./result-file.js";

const { values: flags } = parseArgs({
  options: { kills: { type: "string", default: "20" }, output: { type: "string" } },
});

const CLIENTS = 8;
const WORKERS_PER_CLIENT = 2;
/**
 * A client resets its backoff only after a connection has lasted for a second. Without this gap,
 * the benchmark would measure a backoff that doubles with each kill.
 */
const BETWEEN_KILLS_MS = 2_000;
const killCount = positive("kills", flags.kills);

export interface Failover
  extends Measured,
    Readonly<Record<keyof Kill, ReturnType<typeof spread>>> {
  readonly kills: number;
  /** The wait after a killed node has rejoined. */
  readonly betweenKillsMs: number;
}

interface Kill {
  /** The longest time between two acknowledgements of any client. */
  readonly withoutServiceMs: number;
  /** The time until every client had a write acknowledged that began after the kill. */
  readonly everyClientMs: number;
  /** The longest time between two acknowledgements while the killed node was restarting. */
  readonly gapAtReturnMs: number;
}

/** Clients that write without pause and record the times of their acknowledgements. */
class Writers {
  readonly #clients: Client[];
  readonly #working: Promise<void>[] = [];
  #stopping = false;
  /** Over all clients, since the last `reset`. */
  longestGapMs = 0;
  acknowledged = 0;
  readonly errors: unknown[] = [];
  #lastMs = performance.now();
  /** By client: when its last acknowledged write had begun. */
  readonly begunMs: number[] = [];

  constructor(endpoints: readonly string[]) {
    this.#clients = Array.from({ length: CLIENTS }, () => connect(endpoints));
    this.#clients.forEach((client, at) => {
      for (let w = 0; w < WORKERS_PER_CLIENT; w++) this.#working.push(this.#work(client, at, w));
    });
  }

  reset(): void {
    this.longestGapMs = 0;
    this.acknowledged = 0;
  }

  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#working);
    await Promise.all(this.#clients.map(client => client.close()));
  }

  async #work(client: Client, at: number, worker: number): Promise<void> {
    while (!this.#stopping) {
      const begunMs = performance.now();
      try {
        await client.kv.put(`failover/${at}/${worker}`, String(begunMs));
      } catch (error) {
        this.errors.push(error);
        continue;
      }
      const nowMs = performance.now();
      this.longestGapMs = Math.max(this.longestGapMs, nowMs - this.#lastMs);
      this.#lastMs = nowMs;
      this.begunMs[at] = Math.max(begunMs, this.begunMs[at] ?? 0);
      this.acknowledged += 1;
    }
  }
}

async function killOnce(
  nodes: readonly PlannedNode[],
  running: ChildProcess[],
  writers: Writers,
): Promise<Kill> {
  const leader = await leaderAmong(nodes);
  writers.reset();
  await until("steady service", async () => writers.acknowledged > 200);
  writers.reset();
  const killedMs = performance.now();
  running[leader]?.kill("SIGKILL");
  const servedAll = () => writers.begunMs.every(begunMs => begunMs > killedMs);
  while (!servedAll()) await sleep(1);
  const everyClientMs = performance.now() - killedMs;
  const withoutServiceMs = writers.longestGapMs;
  writers.reset();
  running[leader] = nodes[leader]?.start() ?? (running[leader] as ChildProcess);
  await untilReady(nodes.map(({ url }) => url));
  await until("steady service", async () => writers.acknowledged > 200);
  return { withoutServiceMs, everyClientMs, gapAtReturnMs: writers.longestGapMs };
}

const spread = (values: readonly number[]) => {
  const sorted = [...values].sort((a, b) => a - b).map(value => Math.round(value));
  return { median: median(sorted), least: sorted[0] ?? 0, most: sorted.at(-1) ?? 0, all: sorted };
};

async function measure(): Promise<readonly Kill[]> {
  const nodes = await planHoldfast(workFolder());
  const running = nodes.map(node => node.start());
  try {
    await untilReady(nodes.map(({ url }) => url));
    const writers = new Writers(nodes.map(({ url }) => url));
    const kills: Kill[] = [];
    while (kills.length < killCount) {
      await sleep(BETWEEN_KILLS_MS);
      const kill = await killOnce(nodes, running, writers);
      kills.push(kill);
      const { withoutServiceMs, everyClientMs, gapAtReturnMs } = kill;
      const [any, every, back] = [withoutServiceMs, everyClientMs, gapAtReturnMs].map(Math.round);
      console.log(
        `kill ${kills.length}: ${any} ms without service, every client after ${every} ms; ` +
          `${back} ms at most while the node came back`,
      );
    }
    await writers.stop();
    const [error] = writers.errors;
    if (error !== undefined)
      throw new Error(`${writers.errors.length} writes failed`, { cause: error });
    return kills;
  } finally {
    await Promise.all(running.map(stopProcess));
  }
}

const about = measured(commandOf("failover"), killCount);
const kills = await measure();
const result: Failover = {
  ...about,
  kills: kills.length,
  betweenKillsMs: BETWEEN_KILLS_MS,
  withoutServiceMs: spread(kills.map(kill => kill.withoutServiceMs)),
  everyClientMs: spread(kills.map(kill => kill.everyClientMs)),
  gapAtReturnMs: spread(kills.map(kill => kill.gapAtReturnMs)),
};
const output = writeResult("failover.json", result, flags.output);
console.log(`median ${result.withoutServiceMs.median} ms without service; ${output}`);
