/** The calls of a program without a client library, each over its own connection. */
import type { ErrorCode } from "holdfast-protocol";
import type { PlainCall } from "../client-endpoints.js";
import type { EtcdCall, EtcdReply } from "../etcd-endpoint.js";
import { oneOf } from "./choice.js";
import type { Program } from "./program.js";
import { MACHINES } from "./site.js";

export const ANSWER_MS = 400;
const RETRY_MS = 30;
/** Allows for the drift between the clocks of the client and the leader. */
const TRUSTED = 0.99;

const EXPECTED: readonly ErrorCode[] = [
  "WAIT_TIMEOUT",
  "ALREADY_IN_LINE",
  "NO_SUCH_GRANT",
  "CANCELLED",
];

export interface Reply {
  /** Null if the call succeeded. */
  readonly code: ErrorCode | null;
  /** The result, or the details of the error. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** The time on the program's clock until which the reply's `remainingMs` lasts. */
  readonly validUntilMs: number;
}

/** Stays at one node, and moves to another node after any failure. */
export class SingleCalls {
  readonly #me: Program;
  #node: string;

  constructor(me: Program) {
    this.#me = me;
    this.#node = oneOf(me.random, MACHINES);
  }

  /** Returns null if there was no response. */
  async call(call: PlainCall, withinMs = ANSWER_MS): Promise<Reply | null> {
    const me = this.#me;
    const sentMs = me.process.monotonicMs();
    const outcome = await me.plainCall(this.#node, call, withinMs);
    if (outcome?.ok === true) {
      const fields = outcome.result as Reply["fields"];
      return { code: null, fields, validUntilMs: sentMs + Number(fields.remainingMs) * TRUSTED };
    }
    if (outcome !== null) me.tolerateCode(outcome.failure.code, outcome.failure.message, EXPECTED);
    await this.#move();
    if (outcome === null) return null;
    return { code: outcome.failure.code, fields: outcome.failure.details ?? {}, validUntilMs: 0 };
  }

  /** Returns null if the call has failed. */
  async etcd(call: EtcdCall, withinMs = ANSWER_MS): Promise<EtcdReply | null> {
    const reply = await this.#me.etcdCall(this.#node, call, withinMs);
    if (reply !== null && reply.error === undefined) return reply;
    await this.#move();
    return null;
  }

  /** Retries until the lock is released or gone, or until `isNeeded` returns false. */
  async release(key: string, isNeeded: () => boolean): Promise<void> {
    while (isNeeded()) {
      const reply = await this.call({ op: "lock.release", params: { key } });
      if (reply !== null && [null, "NOT_HELD", "NO_SUCH_GRANT"].includes(reply.code)) return;
    }
  }

  #move(): Promise<void> {
    this.#node = oneOf(this.#me.random, MACHINES);
    return this.#me.sleep(RETRY_MS);
  }
}
