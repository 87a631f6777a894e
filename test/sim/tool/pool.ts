/**
 * Worker processes that share seeds. A worker that dies or hangs is replaced, and its seed is
 * reported as a violation. It does not depend on what a seed is.
 */
import { type ChildProcess, fork } from "node:child_process";
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import type { Category } from "../truth.js";
import type { Verdict } from "../verdict.js";
import { afterBusy } from "./busy-time.js";
import type { Change } from "./injection.js";
import type { Task } from "./worker.js";

export interface PoolOptions {
  readonly jobs?: number;
  /** What tasks may change in the product. */
  readonly changes?: readonly Change[];
  /** A seed that is busy for longer than this counts as hung. */
  readonly hangMs?: number;
}

const WORKER = fileURLToPath(new URL("./worker.js", import.meta.url));
const HANG_MS = 120_000;
/**
 * There is already a worker on each core, so threads for garbage collection only cost time. A large
 * young generation halves the time spent on garbage collection.
 */
const QUICK = ["--single-threaded-gc", "--min-semi-space-size=64", "--max-semi-space-size=64"];

export class Pool {
  readonly #jobs: number;
  readonly #changes: readonly Change[];
  readonly #hangMs: number;
  #idle: Worker[] = [];

  constructor({ jobs = availableParallelism(), changes = [], hangMs = HANG_MS }: PoolOptions) {
    this.#jobs = jobs;
    this.#changes = changes;
    this.#hangMs = hangMs;
  }

  /** Runs all of `tasks`. Each worker takes the next task when it becomes free. */
  async run(tasks: Iterable<Task>, told: (task: Task, verdict: Verdict) => void): Promise<void> {
    const iterator = tasks[Symbol.iterator]();
    const one = async (): Promise<void> => {
      for (let next = iterator.next(); next.done !== true; next = iterator.next())
        told(next.value, await this.runOne(next.value));
    };
    await Promise.all(Array.from({ length: this.#jobs }, one));
  }

  async runOne(task: Task): Promise<Verdict> {
    const worker = this.#idle.pop() ?? new Worker(this.#changes);
    const verdict = await worker.run(task, this.#hangMs);
    if (worker.isAlive) this.#idle.push(worker);
    return verdict;
  }

  close(): void {
    for (const worker of this.#idle) worker.end();
    this.#idle = [];
  }
}

class Worker {
  readonly #child: ChildProcess;
  readonly #ready: Promise<boolean>;
  #said = "";
  isAlive = true;

  constructor(changes: readonly Change[]) {
    const child = fork(WORKER, [JSON.stringify(changes)], {
      stdio: ["ignore", "ignore", "pipe", "ipc"],
      execArgv: [...process.execArgv, ...QUICK],
    });
    child.stderr?.on("data", (chunk: Buffer) => {
      this.#said = (this.#said + chunk.toString()).slice(-4_000);
    });
    this.#ready = new Promise(resolve => {
      child.once("message", () => resolve(true));
      child.once("exit", () => resolve(false));
    });
    child.once("exit", () => {
      this.isAlive = false;
    });
    this.#child = child;
  }

  /** Throws when the worker cannot start; if it ends later, that is the seed's violation. */
  async run(task: Task, hangMs: number): Promise<Verdict> {
    if (!(await this.#ready)) throw new Error(`a worker did not start: ${this.#said}`);
    return new Promise(resolve => {
      const child = this.#child;
      const finish = (verdict: Verdict): void => {
        stopWatching();
        child.off("message", finish);
        child.off("close", died);
        resolve(verdict);
      };
      const died = (): void => {
        const error = /^\[?\w*Error\b.*$/m.exec(this.#said)?.[0];
        finish(lost(task, "safety", "the process ended", this.#said, error));
      };
      const stopWatching = afterBusy(child.pid ?? 0, hangMs, () => {
        this.end();
        finish(lost(task, "liveness", "stood still in real time", `no end within ${hangMs} ms`));
      });
      child.on("message", finish);
      // Later than "exit": all that it wrote has been read.
      child.once("close", died);
      child.send(task);
    });
  }

  end(): void {
    this.isAlive = false;
    this.#child.kill("SIGKILL");
  }
}

function lost(
  { seed }: Task,
  category: Category,
  kind: string,
  details: string,
  error?: string,
): Verdict {
  const what = error === undefined ? kind : `${kind}: ${error}`;
  return {
    seed,
    digest: "",
    events: 0,
    simulatedMs: 0,
    cpuMs: 0,
    counts: {},
    sometimes: {},
    violation: { category, kind, what, details },
  };
}
