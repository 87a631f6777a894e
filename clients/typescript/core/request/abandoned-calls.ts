/**
 * An abandoned lock request or claim continues until it is answered and its grant is released. For
 * that time it holds back one new request, as if its caller were still waiting. A program that
 * retries after each timeout would otherwise add ever more requests, and keep a cluster overloaded.
 */
import type { Platform } from "../platform.js";
import { type Call, LEASE_GRANT } from "./call.js";

const takesHold = (call: Call): boolean => call.undo !== null && call.policy !== LEASE_GRANT;

export class AbandonedCalls {
  /** The new requests, oldest first. They have no id yet. */
  readonly heldBack = new Set<Call>();
  readonly #abandoned = new Set<Call>();
  readonly #platform: Platform;
  readonly #admit: (call: Call) => void;

  constructor(platform: Platform, admit: (call: Call) => void) {
    this.#platform = platform;
    this.#admit = admit;
  }

  /** Called when the caller has given up, but the request continues. */
  add(call: Call): void {
    // Handling a final error can abort the call's own signal, and nothing would forget that call.
    if (takesHold(call) && call.state !== "done") this.#abandoned.add(call);
  }

  /** Admits a new call now or later. */
  enter(call: Call): void {
    if (call.isUndo) this.#abandoned.add(call);
    if (this.#abandoned.size + this.heldBack.size === 0 || !takesHold(call)) {
      this.#admit(call);
      return;
    }
    this.heldBack.add(call);
    this.#admitSurplus();
  }

  forget(call: Call): void {
    if (this.heldBack.size > 0) this.heldBack.delete(call);
    // The release of a late grant must first take the place of its request.
    if (this.#abandoned.size > 0 && this.#abandoned.delete(call))
      this.#platform.schedule(this.#admitSurplus);
  }

  readonly #admitSurplus = (): void => {
    for (const call of this.heldBack) {
      if (this.heldBack.size <= this.#abandoned.size) return;
      this.heldBack.delete(call);
      call.shortenWait(this.#platform.monotonicMs());
      this.#admit(call);
    }
  };
}
