/**
 * The leader's duty to give a new or restored cluster its ID. Proposals and linearizable reads wait
 * on every node until the ID is applied, so that no result comes from a cluster without an ID.
 */
import type { Term } from "../../../base/ids.js";
import type { Random } from "../../../base/ports.js";
import { encodeCommand } from "../../../state/index.js";
import type { ReplicaCore } from "../../kernel/core.js";
import type { EntryBatcher } from "../../kernel/proposals/entry-batcher.js";

/** The ID is never zero, which would mean that there is none. */
function generateId(random: Random): string {
  const half = (): string => (1 + random.below(2 ** 32 - 1)).toString(16).padStart(8, "0");
  return half() + half();
}

export class Naming {
  readonly #core: () => ReplicaCore;
  readonly #batcher: EntryBatcher;
  /** The term in which this node has appended an ID that is not applied yet. */
  #appendedIn: Term | null = null;

  constructor(core: () => ReplicaCore, batcher: EntryBatcher) {
    this.#core = core;
    this.#batcher = batcher;
  }

  /** Appends the next entry that the cluster needs for its ID, as the serving leader of `term`. */
  proceed(term: Term): void {
    const { machine, firstFormat, formats, random, scratch } = this.#core();
    if (!machine.awaitsClusterId) this.#appendedIn = null;
    if (!machine.awaitsClusterId || machine.awaitsJump || this.#appendedIn === term) return;
    if (machine.isEmpty) {
      // An absent member may run a release that knows only the derived ID. An entry in an older
      // format keeps that ID, and lets the cluster serve.
      if (!formats.isChoosing || !firstFormat.isAwaited()) this.#batcher.appendTime(term);
      return;
    }
    const command = { kind: "system.identify", clusterId: generateId(random) } as const;
    const encoded = encodeCommand(scratch, command, { boot: 0, number: 0 }, null);
    this.#batcher.add(term, encoded, {
      appended: (_count, refusal) => {
        if (refusal === null) this.#appendedIn = term;
      },
    });
    this.#batcher.flush();
  }
}
