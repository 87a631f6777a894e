/**
 * `npm run bench -- queue-kills`: workers pull items of many groups from a work queue, and 64
 * clients draw numbers from a sequence, while workers and nodes are killed. Afterwards it is
 * compared what came of it: each item acknowledged once, in order within its group, never two of a
 * group at a time; dead items exactly those that are meant to fail; numbers without a gap or a
 * repetition. Ends with 1 if any of it does not hold.
 */
import { type ChildProcess, fork } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { type Client, connect } from "holdfast-client";
import { randomStream } from "#src/base/random.js";
import { type PlannedNode, planHoldfast, untilReady } from "../load/cluster.js";
import { stopProcess } from "../processes.js";
import { differences, overlaps, type WorkerRecord } from "./judge.js";
import { type Job, LEDGER, nowMs, QUEUE, type WorkerLine, type WorkerTask } from "./worker.js";

const { values: flags } = parseArgs({
  options: {
    items: { type: "string", default: "20000" },
    groups: { type: "string", default: "50" },
    workers: { type: "string", default: "20" },
    /** Of an item's worker: so long a dead one keeps its items. */
    "ttl-ms": { type: "string", default: "5000" },
    /** Spread over the run, by how many items are done. */
    "worker-kills": { type: "string", default: "60" },
    "node-kills": { type: "string", default: "12" },
    drawers: { type: "string", default: "64" },
    seed: { type: "string", default: "1" },
  },
});
const groups = Number(flags.groups);
const items = Number(flags.items);
const PROGRAM = fileURLToPath(new URL("./worker.js", import.meta.url));
/** One item in this many always fails. */
const FAILS_EACH = 197;
const PATIENCE_MS = 180_000;
const random = randomStream(Number(flags.seed), "kills");
const directory = mkdtempSync(join(tmpdir(), "holdfast-queues-"));
const pause = (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms));

const groupOf = (n: number): string => `g${n % groups}`;
const fails = (n: number): boolean => n % FAILS_EACH === FAILS_EACH - 1;

class Worker {
  killedMs = Number.POSITIVE_INFINITY;
  readonly #file: string;
  readonly #child: ChildProcess;
  readonly #gone: Promise<unknown>;

  constructor(name: string, endpoints: readonly string[]) {
    this.#file = join(directory, `${name}.jsonl`);
    const ttlMs = Number(flags["ttl-ms"]);
    const task: WorkerTask = { name, endpoints, file: this.#file, concurrency: 5, ttlMs };
    this.#child = fork(PROGRAM, [JSON.stringify(task)], { stdio: "inherit" });
    this.#gone = new Promise(resolve => this.#child.once("exit", resolve));
  }

  async kill(): Promise<void> {
    this.killedMs = nowMs();
    this.#child.kill("SIGKILL");
    await this.#gone;
  }

  async stop(): Promise<void> {
    if (this.#child.connected) this.#child.send("stop");
    await this.#gone;
  }

  get record(): WorkerRecord {
    // One that was killed while it started has written nothing.
    const text = existsSync(this.#file) ? readFileSync(this.#file, "utf8") : "";
    const lines = text.split("\n").filter(Boolean);
    return {
      lines: lines.map(line => JSON.parse(line) as WorkerLine),
      killedMs: this.killedMs,
    };
  }
}

/** Clients that draw numbers without pause, until they are stopped. */
class Drawers {
  readonly numbers: number[] = [];
  readonly #clients: Client[];
  readonly #drawing: Promise<void>[];
  #isOver = false;

  constructor(endpoints: readonly string[]) {
    const options = { timeoutMs: PATIENCE_MS };
    this.#clients = Array.from({ length: Number(flags.drawers) }, () =>
      connect(endpoints, options),
    );
    this.#drawing = this.#clients.map(client => this.#draw(client));
  }

  async #draw(client: Client): Promise<void> {
    const sequence = client.sequence("numbers");
    while (!this.#isOver) {
      this.numbers.push(await sequence.next());
      await pause(20);
    }
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#drawing);
    await Promise.all(this.#clients.map(client => client.close()));
  }
}

async function pushAll(hf: Client): Promise<void> {
  const queue = hf.queue<Job>(QUEUE);
  // Backoffs are short, so that items that fail do not hold up their groups.
  await queue.configure({ retryMs: 10, retryMaxMs: 50, maxAttempts: 10 });
  for (let from = 0; from < items; from += 500) {
    const numbers = Array.from({ length: Math.min(500, items - from) }, (_, i) => from + i);
    await queue.pushAll(numbers.map(n => ({ value: { n, fails: fails(n) }, group: groupOf(n) })));
  }
}

/** Workers and nodes, of which one after another is killed and followed by another. */
class Victims {
  readonly workers: Worker[];
  readonly all: Worker[];
  readonly #nodes: readonly PlannedNode[];
  readonly #running: ChildProcess[];

  constructor(nodes: readonly PlannedNode[], running: ChildProcess[]) {
    this.#nodes = nodes;
    this.#running = running;
    this.workers = Array.from({ length: Number(flags.workers) }, (_, i) => this.#worker(`w${i}`));
    this.all = [...this.workers];
  }

  #worker(name: string): Worker {
    const endpoints = this.#nodes.map(({ url }) => url);
    return new Worker(name, endpoints);
  }

  async killWorker(): Promise<void> {
    const at = random.below(this.workers.length);
    await this.workers[at]?.kill();
    const next = this.#worker(`w${this.all.length}`);
    this.workers[at] = next;
    this.all.push(next);
  }

  /** Resolves when the node is back, so that two are always there. */
  async killNode(): Promise<void> {
    const at = random.below(this.#nodes.length);
    const child = this.#running[at] as ChildProcess;
    const gone = new Promise(resolve => child.once("exit", resolve));
    child.kill("SIGKILL");
    await gone;
    this.#running[at] = (this.#nodes[at] as PlannedNode).start();
    // Beside twenty workers a node may take long to start.
    const endpoints = this.#nodes.map(({ url }) => url);
    await untilReady(endpoints, PATIENCE_MS / 1_000);
  }
}

/** Calls `kill` so many times, evenly by what `done` says; resolves after the last. */
async function spread(kills: number, done: () => number, kill: () => Promise<void>): Promise<void> {
  for (let killed = 0; killed < kills; killed++) {
    while (done() < ((killed + 1) * items) / (kills + 1)) await pause(10);
    await kill();
  }
}

/** Follows how many items are over until all are. */
class Progress {
  done = 0;

  async follow(hf: Client, pushed: () => boolean): Promise<void> {
    const queue = hf.queue(QUEUE);
    for (;;) {
      const isPushed = pushed();
      const { ready, blocked, delayed, claimed } = await queue.inspect();
      const left = ready + blocked + delayed + claimed;
      if (isPushed) this.done = items - left;
      if (isPushed && left === 0) return;
      await pause(50);
    }
  }
}

const ascending = (a: number, b: number): number => a - b;

/** What does not hold. */
async function judge(
  hf: Client,
  workers: readonly Worker[],
  numbers: readonly number[],
): Promise<string[]> {
  const done = new Map<string, number[]>();
  for await (const { key, value } of hf.kv.list({ prefix: LEDGER })) {
    const group = key.slice(LEDGER.length, key.lastIndexOf("/"));
    done.set(group, [...(done.get(group) ?? []), Number(value)]);
  }
  const dead: number[] = [];
  for await (const { text } of hf.queue(QUEUE).items({ state: "dead" }))
    dead.push((JSON.parse(text) as Job).n);
  const all = Array.from({ length: items }, (_, n) => n);
  const complaints = overlaps(workers.map(({ record }) => record));
  for (let g = 0; g < groups; g++) {
    const expected = all.filter(n => n % groups === g && !fails(n));
    complaints.push(...differences(`done of g${g}`, done.get(`g${g}`) ?? [], expected));
  }
  complaints.push(...differences("dead items", dead.sort(ascending), all.filter(fails)));
  const drawn = [...numbers].sort(ascending);
  const expected = drawn.map((_, i) => i + 1);
  complaints.push(...differences("numbers", drawn, expected));
  return complaints;
}

async function run(): Promise<number> {
  const nodes = await planHoldfast(directory);
  const running = nodes.map(node => node.start());
  const endpoints = nodes.map(({ url }) => url);
  let victims: Victims | null = null;
  try {
    await untilReady(endpoints);
    const hf = connect(endpoints, { timeoutMs: PATIENCE_MS });
    const begunMs = performance.now();
    victims = new Victims(nodes, running);
    const drawers = new Drawers(endpoints);
    const progress = new Progress();
    let isPushed = false;
    const pushing = pushAll(hf).then(() => {
      isPushed = true;
    });
    const { killWorker, killNode } = victims;
    const [workerKills, nodeKills] = [Number(flags["worker-kills"]), Number(flags["node-kills"])];
    await Promise.all([
      pushing,
      progress.follow(hf, () => isPushed),
      spread(workerKills, () => progress.done, killWorker.bind(victims)),
      spread(nodeKills, () => progress.done, killNode.bind(victims)),
    ]);
    const seconds = Math.round((performance.now() - begunMs) / 1_000);
    await drawers.stop();
    await Promise.all(victims.workers.map(worker => worker.stop()));
    const complaints = await judge(hf, victims.all, drawers.numbers);
    await hf.close();
    const failed = Array.from({ length: items }, (_, n) => n).filter(fails).length;
    const numbers = drawers.numbers.length;
    const found = { items, groups, failed, numbers, workerKills, nodeKills, seconds };
    console.log(JSON.stringify({ ...found, seed: Number(flags.seed), complaints }));
    return complaints.length === 0 ? 0 : 1;
  } catch (error) {
    for (const { name } of nodes)
      console.error(readFileSync(join(directory, `${name}.log`), "utf8").slice(-2_000));
    throw error;
  } finally {
    await Promise.all((victims?.workers ?? []).map(worker => worker.kill()));
    await Promise.all(running.map(stopProcess));
    rmSync(directory, { recursive: true, force: true });
  }
}

process.exitCode = await run();
