/** Builds each state, and measures its loads and duties. */
import { DUTIES, type Duty } from "./duties.js";
import { allLoads, type Load } from "./loads.js";
import { type Measurement, measure } from "./measure.js";
import { NOTHING, NodeExited } from "./node.js";
import type { Reading } from "./probe.js";
import { type Explanation, explain } from "./profile.js";
import { STATES, type StateName } from "./states.js";
import { growthAt, slowness, VERDICTS, type Verdict, verdictOf } from "./verdict.js";
import type { World } from "./world.js";

export interface Row {
  readonly name: string;
  readonly transport: string;
  readonly verdict: Verdict;
  /** What the profiler found in a row that exceeds the bound. */
  readonly explanation?: Explanation | null;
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
  /** A measurement that exceeds the bound is made up to this many times, and the lowest counts. */
  readonly attempts: number;
  readonly everyTransport: boolean;
  /** Profiles every measurement. Otherwise only the repeated ones at full scale are profiled. */
  readonly profile: boolean;
}

const TIMED_OUT = ["WAIT_TIMEOUT", "HTTP 409"];

const shown = ({ outcomes }: Measurement): string =>
  [...outcomes].map(([outcome, count]) => `${count} ${outcome}`).join(", ");

interface Judged<R extends Reading = Reading> {
  readonly reading: R;
  /** The longest iteration, extrapolated to the full scale and corrected for a slow machine. */
  readonly ms: number;
  readonly verdict: Verdict;
  readonly explanation: Explanation | null;
}

/** Orders measurements from best to worst. */
const compare = (a: Judged, b: Judged): number =>
  VERDICTS.indexOf(a.verdict) - VERDICTS.indexOf(b.verdict) || a.ms - b.ms;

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
        if (cause instanceof NodeExited || attempt >= Math.min(2, this.#options.attempts))
          return { verdict: "FAILED", one: NOTHING, flood: null, note: cause.message };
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
    const { scale } = this.#world;
    const growth = load.options.isCapped ? 1 : growthAt(scale);
    const one = await this.#lowest(growth, () => this.#single(load));
    const flood = await this.#lowest(1, () => measure(this.#world, load, true));
    const { verdict, explanation } = compare(one, flood) > 0 ? one : flood;
    const note = shown(flood.reading);
    return { verdict, explanation, one: one.reading, flood: flood.reading, note };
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
    const { verdict, explanation, reading } = await this.#lowest(1, () => duty.run(this.#world));
    return { verdict, explanation, one: reading, flood: null, note: "" };
  }

  async #lowest<R extends Reading>(growth: number, take: () => Promise<R>) {
    const { node, scale } = this.#world;
    let lowest: Judged<R> | null = null;
    for (let attempt = 1; ; attempt++) {
      const isProfiled = this.#options.profile || (attempt > 1 && scale === 1);
      const [reading, profile] = isProfiled ? await node.profiled(take) : [await take(), null];
      const explanation = profile === null ? null : explain(profile, reading);
      const isOver = verdictOf(reading.longestMs * growth) === "FAILED";
      const factor = isOver ? growth / slowness() : growth;
      const ms = reading.longestMs * factor;
      const verdict = verdictOf(ms, (explanation?.withoutGcMs ?? reading.longestMs) * factor);
      const judged = { reading, ms, verdict, explanation };
      if (lowest === null || compare(judged, lowest) < 0) lowest = judged;
      if (verdict !== "FAILED" || attempt >= this.#options.attempts) return lowest;
    }
  }
}

type Result = Omit<Row, "name" | "transport" | "costSeconds">;
