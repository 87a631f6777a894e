/**
 * How long a holder can prove its hold, in the true time of the loop, for the history. A claim is
 * recorded when a client may check its own proof (at the grant, before the release, at its death)
 * and gives the end of that proof if no fault hits the client; it ends early where the client gives
 * up the grant. It never extends beyond the time from which nodes' clocks are unreliable.
 */
import type { Held } from "../../clients/typescript/core/index.js";
import type { Pending } from "../checker/core/index.js";
import type { SimClient } from "./client.js";
import { MAX_DRIFT_PPM } from "./process.js";

/** The fastest rate against true time that a reliable clock may have. */
const FASTEST = 1 + MAX_DRIFT_PPM / 1_000_000;

export interface Claim {
  readonly me: SimClient;
  readonly pending: Pending<"acquire" | "lead">;
  /** The time that is left by the client's own clocks; 0: the client considers the grant lost. */
  readonly remainingMs: () => number;
  /** When the client received the grant. */
  readonly fromMs: number;
  untilMs: number;
  /** Given up by its holder. */
  ended: boolean;
}

export class Claims {
  readonly #claims = new Set<Claim>();
  readonly #byKey = new Map<string, Claim>();

  /** For a grant that was just received. */
  make(me: SimClient, pending: Claim["pending"], key: string, remainingMs: () => number): Claim {
    const fromMs = me.cluster.nowMs;
    const claim = { me, pending, remainingMs, fromMs, untilMs: fromMs, ended: false };
    this.#claims.add(claim);
    this.#byKey.set(key, claim);
    look(claim);
    return claim;
  }

  /** The same for a grant that can be lost: the loss ends the claim. */
  makeOf(me: SimClient, pending: Claim["pending"], held: Held): void {
    const claim = this.make(me, pending, held.key, () => held.remainingMs);
    if (held.signal.aborted) giveUp(claim);
    else held.signal.addEventListener("abort", () => giveUp(claim), { once: true });
  }

  /** Its holder is about to give it up. */
  end(key: string): void {
    const claim = this.#byKey.get(key);
    if (claim === undefined) return;
    look(claim);
    giveUp(claim);
  }

  /** The client dies now; its present proof remains valid. */
  dies(me: SimClient): void {
    for (const claim of this.#claims) if (claim.me === me) look(claim);
  }

  /**
   * Adds the claims to the history; `atMostMs` is the time from which nodes' clocks are unreliable.
   */
  tell(atMostMs: number): void {
    for (const { pending, fromMs, untilMs } of this.#claims) {
      const ms = Math.min(untilMs, atMostMs);
      if (ms > fromMs) pending.heldUntil(ms);
    }
    this.#claims.clear();
  }
}

/** Records nothing while the client is paused, or if its own clock is unreliable. */
function look(claim: Claim): void {
  const { process, cluster } = claim.me;
  if (claim.ended || !process.isRunning || process.clocksLie) return;
  const remainingMs = claim.remainingMs();
  if (remainingMs <= 0) return;
  claim.untilMs = Math.max(claim.untilMs, cluster.nowMs + remainingMs / FASTEST);
}

function giveUp(claim: Claim): void {
  claim.ended = true;
  claim.untilMs = Math.min(claim.untilMs, claim.me.cluster.nowMs);
}
