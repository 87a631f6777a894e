/** Keeps one worker of the `mixes` suite busy, and records what goes wrong. */
import { EventEmitter, once } from "node:events";
import type { Build } from "../mixes/build.js";
import { Worker } from "../mixes/worker.js";

export const LANGUAGES = ["typescript", "python", "go", "java"] as const;
export type Language = (typeof LANGUAGES)[number];

/** The TTL of all leases, which is also the programs' timeout. */
export const TTL_SECONDS = 45;

/** A lock, an election and an item each take three calls, and a watch takes two. */
const CALLS = { lock: 3, election: 3, queue: 3, watch: 2 } as const;
type Step = keyof typeof CALLS;
/** The loops of a program. A call takes one or two round trips, so each makes 25 to 50 a second. */
const STEPS: readonly Step[] = [
  ...Array<Step>(6).fill("lock"),
  ...Array<Step>(3).fill("queue"),
  "election",
  "watch",
];

/** A loop that repeats one step without a pause, so that it always has a call in flight. */
export interface Loop {
  readonly step: Step;
  /** The loop's own key, which no other loop competes for. */
  readonly key: number;
  finished: number;
}

/** The items of the queue that all programs and `holdfast queue work` share. */
export class Items {
  /** The number of times that each item was handled. */
  readonly handled = new Map<string, number>();
  readonly #events = new EventEmitter().setMaxListeners(0);

  report(id: string): void {
    this.handled.set(id, (this.handled.get(id) ?? 0) + 1);
    this.#events.emit(id);
  }

  async wait(id: string): Promise<void> {
    if (!this.handled.has(id)) await once(this.#events, id);
  }
}

let lastId = 0;

export class BusyProgram {
  readonly language: Language;
  readonly worker: Worker;
  readonly loops: readonly Loop[];
  readonly failures: string[] = [];
  /** Counts the items and the runs that the program's own workers have handled. */
  readonly handled: Record<string, number>;
  /** The number of loops that have not stopped. */
  looping = 0;
  /** The number of steps that have neither succeeded nor failed. */
  pending = 0;
  readonly #items: Items;
  #isStopping = false;

  constructor(language: Language, build: Build, env: Record<string, string>, items: Items) {
    this.language = language;
    this.#items = items;
    // The Java worker has no step for watches, and only the TypeScript worker runs a job.
    const steps = STEPS.filter(step => step !== "watch" || language !== "java");
    const firstKey = LANGUAGES.indexOf(language) * STEPS.length;
    this.loops = steps.map((step, at) => ({ step, key: firstKey + at, finished: 0 }));
    this.handled = language === "typescript" ? { item: 0, run: 0 } : { item: 0 };
    this.worker = new Worker(
      language,
      [...build.commands[language], env.HOLDFAST_ENDPOINTS ?? ""],
      { ...build.env, ...env, MIX_TTL_SECONDS: String(TTL_SECONDS), MIX_PROGRAMS: "queue,job" },
      event => {
        const [kind = "", id] = event.split("/");
        this.handled[kind] = (this.handled[kind] ?? 0) + 1;
        if (id !== undefined) items.report(id);
      },
    );
    // This step holds `outer-KEY` while it waits for `inner`, which a command holds.
    void this.#run(++lastId, "nested", firstKey);
  }

  get calls(): number {
    return this.loops.reduce((sum, { step, finished }) => sum + CALLS[step] * finished, 0);
  }

  startLoops(): void {
    for (const loop of this.loops) void this.#repeat(loop);
  }

  /** Lets each loop finish its step. */
  stopLoops(): void {
    this.#isStopping = true;
  }

  async #repeat(loop: Loop): Promise<void> {
    this.looping += 1;
    while (!this.#isStopping) {
      const id = ++lastId;
      if (!(await this.#run(id, loop.step, loop.key))) break;
      if (loop.step === "queue") await this.#items.wait(String(id));
      loop.finished += 1;
    }
    this.looping -= 1;
  }

  async #run(id: number, step: string, key: number): Promise<boolean> {
    this.pending += 1;
    const error = await this.worker.step(id, step, key, 100);
    this.pending -= 1;
    if (error !== null) this.failures.push(`${this.language}: ${step} ${key} failed: ${error}`);
    return error === null;
  }
}
