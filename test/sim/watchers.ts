/**
 * A workload: watches from a past revision or from now. Every change must arrive once and in order,
 * and a watch must report the writes that its client makes after starting it.
 */
import { type Change, HoldfastError } from "../../clients/typescript/core/index.js";
import type { SimClient } from "./client.js";
import { sometimes } from "./coverage.js";
import type { KeyChange } from "./key-history.js";
import { WatchStart } from "./watch-start.js";
import { ABORTED, endWhen, pick, tolerate, type Work, type Workload } from "./work.js";

export const watches: Workload = (me, work) =>
  watchPrefix(me, work, pick(me, ["reg/", "log/", "guarded/", "lock/"]));

export async function watchPrefix(me: SimClient, work: Work, prefix: string): Promise<void> {
  for (;;) {
    const isFromNow = me.random.below(3) === 0;
    const from = Math.max(2, me.cluster.truth.revision - me.random.below(30));
    const watch = new Watch(me, prefix, isFromNow ? null : from);
    const controller = new AbortController();
    const isDone = (): boolean => watch.isCaughtUp;
    const giveUp = endWhen(me, work, isDone, () => controller.abort(ABORTED));
    try {
      const options = { prefix, signal: controller.signal };
      for await (const change of me.client.kv.watch(isFromNow ? options : { ...options, from })) {
        watch.came(change);
        work.count("watched");
        if (me.random.below(80) === 0) break;
        if (me.random.below(20) === 0) await me.sleep(me.random.below(300));
      }
    } catch (error) {
      if (error instanceof HoldfastError && error.code === "HISTORY_GONE") watch.mustBeGone();
      tolerate(error, work, null, me, ["HISTORY_GONE"]);
      if (error === ABORTED) return;
    } finally {
      giveUp();
      watch.end();
    }
    if (work.isOver()) return;
    await me.sleep(me.random.below(100));
  }
}

/** One watch, and all events that it must deliver. */
class Watch {
  readonly #me: SimClient;
  readonly #prefix: string;
  /** Of a watch from now. */
  readonly #watchStart: WatchStart | null;
  readonly #from: number;
  /** Mostly the history reaches further back than this. */
  #next: number;
  readonly #expected: KeyChange[] = [];
  /** How many of all changes were examined. */
  #known = 0;
  #at = 0;
  #first = 0;
  #connections: number;

  /** `from` null: from now; the watch must begin right after this. */
  constructor(me: SimClient, prefix: string, from: number | null) {
    this.#me = me;
    this.#prefix = prefix;
    this.#watchStart = from === null ? new WatchStart(me, prefix) : null;
    this.#from = from ?? me.cluster.truth.revision;
    this.#next = this.#from;
    this.#connections = me.connections;
  }

  /** It has begun, and has delivered all events so far. */
  get isCaughtUp(): boolean {
    this.#refill();
    if (this.#watchStart?.revision === null) return false;
    return this.#at >= this.#expected.length;
  }

  came(change: Change): void {
    const { cluster, connections, name } = this.#me;
    this.#refill();
    const committed = this.#expected[this.#at];
    if (committed === undefined || !same(committed, change))
      cluster.truth.fail(
        `${name}'s watch of ${this.#prefix} ${this.#describe()}: ` +
          `${describe(change)} came, expected ${committed === undefined ? "nothing" : describe(committed)}`,
      );
    if (this.#at > 0 && connections > this.#connections) sometimes("a watch resumed elsewhere");
    this.#connections = connections;
    this.#next = change.revision + 1;
    this.#at += 1;
    this.end();
  }

  mustBeGone(): void {
    const { historyRevisions } = this.#me.cluster.settings.stateLimits;
    const { truth } = this.#me.cluster;
    if (this.#next >= Math.max(truth.compacted, truth.revision - historyRevisions + 2))
      truth.fail(
        `${this.#me.name}'s watch of ${this.#prefix}: ` +
          `${this.#next} is said to be gone at ${truth.revision}`,
      );
  }

  end(): void {
    this.#watchStart?.end();
  }

  #refill(): void {
    if (this.#watchStart?.revision === null) return;
    const first = this.#watchStart === null ? this.#from : this.#watchStart.revision + 1;
    if (first !== this.#first) {
      // The client discarded the responses before.
      this.#first = first;
      this.#expected.length = 0;
      this.#known = 0;
    }
    const { changes } = this.#me.cluster.truth.keys;
    for (; this.#known < changes.length; this.#known += 1) {
      const committed = changes[this.#known] as KeyChange;
      if (committed.revision >= first && committed.key.startsWith(this.#prefix))
        this.#expected.push(committed);
    }
  }

  #describe(): string {
    return this.#watchStart === null
      ? `from ${this.#from}`
      : `from now (${this.#watchStart.revision})`;
  }
}

const same = (committed: KeyChange, change: Change): boolean =>
  committed.revision === change.revision &&
  committed.key === change.key &&
  committed.kind === change.kind &&
  (committed.kind === "delete" || committed.value === change.value);

const describe = (one: KeyChange | Change): string => `${one.kind} ${one.key}@${one.revision}`;
