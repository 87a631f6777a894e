/**
 * Decides when the leader of a restored cluster may append its first entry. Revisions jump to the
 * wall-clock time in that entry's header (`src/state/system/jump.ts`), and a jump to a wrong time
 * cannot be undone. The leader therefore waits until the members have compared their clocks.
 * Proposals and linearizable reads wait on every node until the entry is applied.
 */
import { isPlausibleTime, jumpTarget } from "../state/index.js";
import type { TrustedClock } from "./clock/trusted-clock.js";
import type { NodeTime } from "./time.js";

/**
 * How long the leader waits for a majority of the clocks to agree. A member may only be slow to
 * reply, but clocks that differ by a few seconds must not prevent a recovery.
 */
const AGREEMENT_MS = 10_000;

const IMPLAUSIBLE =
  "the restored cluster cannot start, because its fencing tokens are derived from the clock, and " +
  "the year is not between 2020 and 2250. Set the clock on every member, and restart the members";
const RISK =
  "so new fencing tokens may be lower than those of an earlier restore. Check NTP on every " +
  "member, and compare the new revision with the tokens that your resources have stored";

export class FirstEntry {
  readonly #wall: TrustedClock;
  readonly #time: NodeTime;
  readonly #warn: (message: string) => void;
  readonly #warned = new Set<string>();
  #disagreesSinceMs: number | null = null;

  constructor(wall: TrustedClock, time: NodeTime, warn: (message: string) => void) {
    this.#wall = wall;
    this.#time = time;
    this.#warn = warn;
  }

  mayAppend(revision: number): boolean {
    const wallMs = this.#wall.confirmedMs();
    if (wallMs === null) return false;
    const { hasMajority } = this.#wall.view();
    if (!hasMajority) {
      const nowMs = this.#time.nowMs();
      this.#disagreesSinceMs ??= nowMs;
      if (nowMs - this.#disagreesSinceMs < AGREEMENT_MS) return false;
    }
    if (!isPlausibleTime(wallMs)) {
      this.#warnOnce(IMPLAUSIBLE);
      return false;
    }
    if (!hasMajority) this.#warnOnce(`the clocks of the restored members disagree, ${RISK}`);
    if (revision >= jumpTarget(wallMs))
      this.#warnOnce(`the restored revision ${revision} is ahead of the clock, ${RISK}`);
    return true;
  }

  #warnOnce(message: string): void {
    if (!this.#warned.has(message)) this.#warn(message);
    this.#warned.add(message);
  }
}
