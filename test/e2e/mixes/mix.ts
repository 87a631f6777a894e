/** Runs the rounds of a plan, and fails if its tasks stop making progress. */
import { EventEmitter, once } from "node:events";
import { randomStream, type SeededRandom } from "../../../src/base/random.js";
import { pauseMs } from "../harness/until.js";
import type { Build } from "./build.js";
import { Capacity } from "./capacity.js";
import { Deployment, request } from "./deployment.js";
import { type Disturbance, KEYS, type Plan, PROGRAMS, pick, type Task } from "./plan.js";
import { describeDeployment, section } from "./report.js";

/**
 * A mix has stalled after this many probes in a row without a finished step. That takes at least
 * 30 s. Each probe waits for a node, so a busy machine gets more time.
 */
const STALLED_PROBES = 150;
const PROBE_PAUSE_MS = 200;
const RETRY_PAUSE_MS = 100;
const CAPACITY_PAUSE_MS = 500;
/** The messages of a node's timeouts. The clients' own timeouts are longer than a mix. */
const TIMED_OUT = /too many expensive|call timed out|in time|more pending reads/;

class Mix {
  readonly #plan: Plan;
  readonly #deployment: Deployment;
  readonly #capacity: Capacity;
  readonly #startedMs = performance.now();
  /** Emits the number of steps that have finished. */
  readonly #progress = new EventEmitter();
  /** What each unfinished task is waiting for. */
  readonly #waiting = new Map<Task, string>();
  readonly #timeline: string[] = [];
  readonly #errors: string[] = [];
  #ids = 0;
  #finished = 0;
  #idleProbes = 0;
  #mostIdleProbes = 0;
  #isOver = false;

  constructor(plan: Plan, deployment: Deployment) {
    this.#plan = plan;
    this.#deployment = deployment;
    this.#capacity = new Capacity(plan, deployment.cluster.nodes);
  }

  async run(): Promise<string> {
    try {
      await Promise.race([this.#runRounds(), this.#watch(), this.#watchQueues()]);
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${await this.#report()}`);
    } finally {
      this.#isOver = true;
    }
    const idle = `at most ${this.#mostIdleProbes} of ${STALLED_PROBES} probes without progress`;
    const summary = `${this.#finished} steps in ${this.#now()}, ${this.#errors.length} errors`;
    return `${summary}, ${idle}${process.env.MIX_REPORT ? `\n${await this.#report()}` : ""}`;
  }

  async #report(): Promise<string> {
    return [
      section("Unfinished tasks", [...this.#waiting.values()]),
      section("Timeline", this.#timeline),
      section("Failed steps", this.#errors),
      await describeDeployment(this.#deployment),
    ].join("\n");
  }

  async #runRounds(): Promise<void> {
    const { seed, clients, tasks, rounds } = this.#plan;
    const steps = tasks.reduce((sum, task) => sum + task.steps, 0);
    for (const [round, disturbances] of rounds.entries()) {
      await Promise.all(clients.map((_, client) => this.#deployment.workerOf(client).ready));
      this.#note(`round ${round + 1}`);
      await Promise.all([
        ...disturbances.map(one => this.#disturb(one, Math.ceil((steps * one.atPercent) / 100))),
        ...tasks.map((task, at) => this.#runTask(task, randomStream(seed, `${round}/${at}`))),
      ]);
    }
  }

  async #disturb(disturbance: Disturbance, afterSteps: number): Promise<void> {
    await once(this.#progress, String(this.#finished + afterSteps));
    const { kind, client } = disturbance;
    const { owner } = this.#deployment.workerOf(client);
    const name = kind === "restart" || kind === "crash" ? `${kind} of ${owner}` : kind;
    this.#note(`${name} begins`);
    await this.#deployment.disturb(disturbance);
    this.#note(`${name} is complete`);
  }

  async #runTask(task: Task, random: SeededRandom): Promise<void> {
    for (let step = 0; step < task.steps; step++) {
      const key = random.below(KEYS);
      const bytes = pick(random, [task.maxBytes, 1 + random.below(task.maxBytes)]);
      while (!(await this.#attempt(task, key, bytes))) {
        if (this.#isOver) return;
        await pauseMs(RETRY_PAUSE_MS);
      }
      this.#idleProbes = 0;
      this.#progress.emit(String(++this.#finished));
    }
    this.#waiting.delete(task);
  }

  /** Returns whether the step succeeded. */
  async #attempt(task: Task, key: number, bytes: number): Promise<boolean> {
    const id = ++this.#ids;
    const worker = this.#deployment.workerOf(task.client);
    const name = `${worker.owner}: ${task.program}, key ${key}, ${bytes} B`;
    const event = PROGRAMS[task.program]?.awaits?.(id, key);
    const reported = event === undefined ? null : once(this.#deployment.events, event);
    this.#waiting.set(task, `${name}, running since ${this.#now()}`);
    const beganMs = performance.now();
    const error = await worker.step(id, task.program, key, bytes);
    if (error === null) {
      this.#waiting.set(task, `${name}, waiting for the event ${event} since ${this.#now()}`);
      await reported;
    } else if (worker.state === "running") {
      this.#errors.push(`${this.#now()}: ${name}: ${error}`);
      if (TIMED_OUT.test(error) && this.#capacity.wasSpareSince(beganMs))
        throw new Error(`a call timed out although the cluster had capacity to spare: ${error}`);
    }
    return error === null;
  }

  async #watch(): Promise<void> {
    const deployment = this.#deployment;
    const random = randomStream(this.#plan.seed, "probes");
    for (; !this.#isOver; await pauseMs(PROBE_PAUSE_MS)) {
      const { failed } = deployment;
      if (failed.length > 0) throw new Error(`${failed.join(", ")} exited unexpectedly`);
      this.#mostIdleProbes = Math.max(this.#mostIdleProbes, this.#idleProbes);
      if (++this.#idleProbes > STALLED_PROBES)
        throw new Error(`stalled at ${this.#now()}, after ${this.#finished} steps`);
      const node = pick(random, deployment.cluster.nodes);
      try {
        await (await request(node, "/readyz")).text();
        for (const owner of new Set(await deployment.expireLeases(node)))
          this.#note(`revoked the leases of ${owner}`);
      } catch {
        // The node may have been killed. A cluster that stays unavailable stalls the tasks.
      }
    }
  }

  async #watchQueues(): Promise<void> {
    for (; !this.#isOver; await pauseMs(CAPACITY_PAUSE_MS)) await this.#capacity.check();
  }

  #now(): string {
    return `${((performance.now() - this.#startedMs) / 1000).toFixed(1)} s`;
  }

  #note(text: string): void {
    this.#timeline.push(`${this.#now()}: ${text}`);
  }
}

/** Returns a summary of the run. If the mix stalls, throws an error that contains the report. */
export async function runMix(plan: Plan, build: Build): Promise<string> {
  const deployment = await Deployment.plan(plan, build);
  try {
    await deployment.start();
    return await new Mix(plan, deployment).run();
  } finally {
    await deployment.close();
  }
}
