/**
 * Checks from a session's messages that its waits and streams do not use up the calls with which a
 * holder renews and releases. The limit on open calls may reject such a prompt call only if that
 * many other prompt calls were unanswered when it arrived.
 */
import { callClassOf, type OperationName } from "holdfast-protocol";
import { sometimes } from "./coverage.js";

interface Message {
  readonly id?: number;
  readonly op?: OperationName;
  readonly error?: { readonly code: string; readonly details?: { readonly limit?: number } };
}

export class PromptCalls {
  /** The unanswered prompt calls, each with the number of those that were ahead of it. */
  readonly #open = new Map<number, { readonly op: OperationName; readonly ahead: number }>();
  readonly #fail: (what: string) => void;

  constructor(fail: (what: string) => void) {
    this.#fail = fail;
  }

  received(messages: unknown): void {
    for (const { id, op } of messages as readonly Message[])
      if (id !== undefined && op !== undefined && callClassOf(op) === "prompt")
        this.#open.set(id, { op, ahead: this.#open.size });
  }

  sent(messages: unknown): void {
    for (const { id = -1, error } of messages as readonly Message[]) {
      const call = this.#open.get(id);
      this.#open.delete(id);
      const limit = error?.code === "TOO_MANY_REQUESTS" ? error.details?.limit : undefined;
      if (limit === undefined) continue;
      sometimes("a connection had too many calls");
      if (call !== undefined && call.ahead < limit)
        this.#fail(`waits and streams used up a connection's calls (${call.op} was rejected)`);
    }
  }
}
