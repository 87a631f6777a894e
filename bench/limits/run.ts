/** Builds each state, and measures its loads and duties. */
import { DUTIES, type Duty } from "./duties.js";
import { allLoads, type Load } from "./loads.js";
import { type Measurement, measure } from "./measure.js";
import { combined, NOTHING, NodeExited, type Reading } from "./node.js";
import { STATES, type StateName } from "./states.js";
import { violationOf } from "./verdict.js";
import type { World } from "./world.js";

export interface Row {
  readonly name: string;
  readonly transport: string;
  readonly verdict: "ok" | "FAILED";
  /** The reading of a single request or of a duty, and the reading of a flood. */
  readonly one: Reading;
  readonly flood: Reading | null;
  /** The outcomes of the flood, or the reason for the failure. */
  readonly note: string;
  /** The CPU time that the row took in the benchmark and the node, including its preparation. */
  readonly costSeconds: number;
}

export interface RunOptions {
  /** Selects rows by their name and transport. */
  readonly only: RegExp;
  readonly everyTransport: boolean;
}

const TIMED_OUT = ["WAIT_TIMEOUT", "HTTP 409"];

const shown = ({ outcomes }: Measurement): string =>
  [...outcomes].map(([outcome, count]) => `${count} ${outcome}`).join(", ");

export class Run {
  readonly #world: World;
  readonly #options: RunOptions;
  #built: StateName | null = null;

  constructor(world: World, options: RunOptions) {
    this.#world = world;
    this.#options = options;
  }

  async *rows(): AsyncIterable<Row> {
    const loads = allLoads(this.#options.everyTransport);
    for (const state of Object.keys(STATES) as StateName[]) {
      for (const load of loads.filter(load => load.state === state)) {
        const name = `${state}: ${load.call}, ${load.about}`;
        yield* this.#row(name, load.transport, () => this.#load(load));
      }
      for (const duty of DUTIES.filter(duty => (duty.state ?? state) === state)) {
        const name = `${state}: ${duty.about}`;
        const isLeftOut = this.#world.scale < 1 && duty.whenReduced?.includes(state) === false;
        if (!isLeftOut) yield* this.#row(name, "duty", () => this.#duty(state, duty));
      }
    }
  }

  async *#row(name: string, transport: string, run: () => Promise<Result>): AsyncIterable<Row> {
    if (!this.#options.only.test(`${name} ${transport}`)) return;
    const { node } = this.#world;
    const before = node.totalCpuSeconds();
    const result = await this.#resultOf(run);
    yield { name, transport, ...result, costSeconds: node.totalCpuSeconds() - before };
  }

  /** After an error, the next row gets a new node. A node that has exited is never retried. */
  async #resultOf(run: () => Promise<Result>): Promise<Result> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await run();
      } catch (error) {
        // A closed connection is often the first sign that the node has exited.
        const cause: Error = await this.#world.node.read().then(
          () => error,
          exit => exit,
        );
        this.#built = null;
        // On a loaded machine, a call of the preparation may time out.
        if (cause instanceof NodeExited || attempt > 1)
          return { verdict: "FAILED", one: NOTHING, flood: null, note: cause.message };
        console.warn(`retrying the next row on a new node: ${cause.message}`);
      }
    }
  }

  async #build(state: StateName): Promise<void> {
    if (this.#built === state) return;
    const { node } = this.#world;
    this.#built = null;
    await node.erase();
    const copy = `${state} state`;
    const isSaved = node.load(copy);
    await node.start();
    if (!isSaved) await STATES[state](this.#world);
    await node.watch((_, idlePolls) => idlePolls >= 3);
    // Building a state at full scale takes up to a minute, so a rebuild starts from a copy.
    if (!isSaved && this.#world.scale === 1 && state !== "users") node.save(copy);
    this.#built = state;
  }

  async #load(load: Load): Promise<Result> {
    const one = await this.#single(load);
    const flood = await measure(this.#world, load, true);
    return this.#judged(one, flood, shown(flood));
  }

  /** Measures one request. If an earlier flood has used up what it needs, the state is rebuilt. */
  async #single(load: Load): Promise<Measurement> {
    const { mayFail, waits } = load.options;
    for (let isFresh = this.#built !== load.state; ; isFresh = true) {
      await this.#build(load.state);
      try {
        const one = await measure(this.#world, load, false);
        // On a loaded machine, a wait may time out before the measurement is over.
        const isWaiting = waits && [...one.outcomes.keys()].every(code => TIMED_OUT.includes(code));
        if (mayFail || isWaiting || one.outcomes.has("ok")) return one;
        throw new Error(`the case is invalid, because its request got: ${shown(one) || "nothing"}`);
      } catch (error) {
        if (isFresh || !this.#world.node.isRunning) throw error;
        this.#built = null;
      }
    }
  }

  async #duty(state: StateName, duty: Duty): Promise<Result> {
    if (duty.state === undefined || duty.inState) await this.#build(state);
    else this.#built = null;
    const during = await duty.run(this.#world);
    return this.#judged(combined(during, await this.#world.node.readAfterKeepAlive()), null, "");
  }

  #judged(one: Reading, flood: Reading | null, note: string): Result {
    const violation = violationOf(combined(one, flood ?? NOTHING));
    if (violation === null) return { verdict: "ok", one, flood, note };
    // The holder's lease may have expired, which would fail all later rows.
    this.#built = null;
    return { verdict: "FAILED", one, flood, note: violation };
  }
}

type Result = Omit<Row, "name" | "transport" | "costSeconds">;
