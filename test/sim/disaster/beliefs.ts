/**
 * Checks exclusion and the order of tokens by what the programs themselves believe. No log can
 * decide these, because two holders may have their grants from different clusters.
 */

import type { ClientProcess } from "../client-process.js";
import { sometimes } from "../coverage.js";
import type { Site } from "./site.js";

export interface Belief {
  readonly who: ClientProcess;
  /** A lock, a queue item or a set of partitions. */
  readonly name: string;
  /** etcd's Lock service returns no token. */
  readonly token: number | null;
  readonly part?: { readonly index: number; readonly count: number };
  holds(): boolean;
}

/** With different counts, any two partitions can share a key. */
const overlap = ({ name, part }: Belief, other: Belief): boolean =>
  name === other.name && (part?.count !== other.part?.count || part?.index === other.part?.index);

const believes = (belief: Belief): boolean => belief.who.process.isRunning && belief.holds();

export class Beliefs {
  readonly #site: Site;
  /** The number of the era in which each belief began. */
  readonly #open = new Map<Belief, number>();
  readonly #tokens = new Map<string, number>();
  /** Until this time, holders of a lost cluster may outlast a quiet time that was too short. */
  excusedUntilMs = 0;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Checks `belief` until the returned function is called. */
  add(belief: Belief): () => void {
    const { who, name, token, part } = belief;
    const site = this.#site;
    const lock = part === undefined ? name : `${name}/${part.index}`;
    if (token !== null && belief.holds()) {
      site.note(`${who.name} holds ${lock} with token ${token}`);
      const last = this.#tokens.get(lock) ?? 0;
      if (token <= last) site.fail(`${who.name} holds ${lock} with token ${token} after ${last}`);
      this.#tokens.set(lock, token);
    }
    this.#open.set(belief, site.era.number);
    this.#checkOne(belief);
    return () => void this.#open.delete(belief);
  }

  /** A belief can also return later, after a pause or a successful keep-alive. */
  check(): void {
    for (const belief of this.#open.keys()) this.#checkOne(belief);
  }

  #checkOne(belief: Belief): void {
    const site = this.#site;
    const era = this.#open.get(belief);
    if (!believes(belief)) return;
    for (const [other, otherEra] of this.#open) {
      if (other === belief || !overlap(belief, other) || !believes(other)) continue;
      if (era === otherEra || site.nowMs >= this.excusedUntilMs)
        site.fail(`${belief.name} has two holders (${other.who.name} and ${belief.who.name})`);
      sometimes("a short quiet time allowed two holders");
    }
  }
}
