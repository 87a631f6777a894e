/**
 * Keeps a member of a new cluster from reporting that it is ready before the first leader has
 * chosen the log format (`kernel/proposals/entry-format.ts`). Until then, the member would reject
 * the newest features and advise an upgrade. Requests wait for that choice too, because it
 * decides the cluster ID (`host/leader/naming.ts`).
 *
 * The choice needs a reply from every member and may never be made, so the wait is limited.
 */
import type { Leadership, ReplicatedLog } from "../../../log/port/index.js";
import { BASE_ENTRY_FORMAT } from "../../../state/index.js";
import type { NodeTime } from "../../kernel/clock/time.js";
import { type EntryFormat, FORMAT_AGREEMENT_MS } from "../../kernel/proposals/entry-format.js";

interface Core {
  readonly formats: Pick<EntryFormat, "applied" | "isLogEmpty">;
  readonly log: Pick<ReplicatedLog, "status">;
  readonly time: NodeTime;
}

export class FirstFormat {
  readonly #core: Core;
  /** Never becomes true again, so that a ready node stays ready when an absent member returns. */
  #isWaiting = false;
  #untilMs: number | null = null;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Called when the node has applied its own log. Only an initial member without one waits. */
  started(): void {
    const { formats, log } = this.#core;
    this.#isWaiting = formats.isLogEmpty && log.status().isNewMember !== true;
  }

  /** The wait starts with the first leader, because the members may start hours apart. */
  leadershipChanged({ leader }: Leadership): void {
    if (leader !== null) this.#untilMs ??= this.#core.time.nowMs() + FORMAT_AGREEMENT_MS;
  }

  /** Returns true while the choice is expected. Call this only while a leader is known. */
  isAwaited(): boolean {
    const { formats, log, time } = this.#core;
    this.#isWaiting &&=
      formats.applied <= BASE_ENTRY_FORMAT &&
      (this.#untilMs === null || time.nowMs() < this.#untilMs) &&
      log.status().peers.every(({ connected }) => connected);
    return this.#isWaiting;
  }
}
