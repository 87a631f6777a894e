/** A producer and the workers of one queue. A disaster may lose or repeat items. */
import type { Item } from "../../../clients/typescript/core/index.js";
import { sometimes } from "../coverage.js";
import type { Program } from "./program.js";

const NAME = "work";
const WORK_MS = 400;

export class QueuePrograms {
  /** The era in which each item was last processed. */
  readonly #processed = new Map<string, number>();
  /** The acknowledged items of the current era. */
  #pushed = { era: 0, values: [] as string[] };
  #isProducing = true;
  #pushes = 0;

  readonly producer = async (me: Program): Promise<void> => {
    const { site } = me;
    await me.repeat(async () => {
      const era = site.era.number;
      const value = `order${++this.#pushes}`;
      await me.client.queue<string>(NAME).push(me.sized(value));
      if (this.#pushed.era !== era) this.#pushed = { era, values: [] };
      this.#pushed.values.push(value);
      me.progressed("items pushed");
    });
    this.#isProducing = false;
  };

  /** Finishes only when every item that the last cluster has accepted was processed. */
  readonly worker = async (me: Program): Promise<void> => {
    const stop = new AbortController();
    const working = me.client.queue<string>(NAME).work(item => this.#process(me, item), {
      signal: stop.signal,
      ttlMs: me.ttlMs,
      onError: error => me.tolerate(error, ["NOT_CLAIMED"]),
    });
    me.site.spawn(working);
    while (this.#isProducing || this.#hasOpenItems(me.site.era.number)) await me.sleep(200);
    stop.abort();
    await working;
  };

  /** If the last push began before a disaster, the list contains items that may have been lost. */
  #hasOpenItems(currentEra: number): boolean {
    const { era, values } = this.#pushed;
    return era === currentEra && values.some(value => !this.#processed.has(value));
  }

  async #process(me: Program, item: Item<string>): Promise<void> {
    const { site } = me;
    const { id, token } = item;
    const value = item.value.trimEnd();
    const era = site.era.number;
    if ((this.#processed.get(value) ?? era) < era)
      sometimes("an item was repeated after a restore");
    const holds = (): boolean => item.remainingMs > 0;
    const forget = site.beliefs.add({ who: me, name: `${NAME}/${id}/${value}`, token, holds });
    await me.workFor(WORK_MS, holds, { signal: item.signal });
    forget();
    this.#processed.set(value, era);
    me.progressed("items processed");
  }
}
