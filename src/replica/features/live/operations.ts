/**
 * `live.next` combines several reads in one long poll, which keeps the web UI up to date. The poll
 * responds when a result differs from the caller's version. The poll also responds after a few
 * seconds without a change, to refresh the remaining times that the web UI shows. With this design,
 * the web UI always has one call in progress, can use any node, and has no state to resume.
 *
 * The first call has no versions and returns all results immediately. A call with versions returns
 * after a third of a second at the earliest. A slow read delays the other results by one second at
 * most. Its own result is then omitted, so the caller's next call asks for it again. Results that
 * would make the response too large are omitted in the same way.
 */

import { isOfNode, type OperationName, type ParamsOf, type ResultOf } from "holdfast-protocol";
import type { Outcome } from "../../coordinator/index.js";
import type { Handler, PendingCall } from "../../kernel/calls/call.js";
import type { ConnectionResource } from "../../kernel/calls/connection-resources.js";
import { needing, type Operations } from "../../kernel/calls/operation.js";
import { anyUser } from "../../kernel/permissions/operation-permissions.js";
import { overloaded } from "../../kernel/results/failure.js";
import { given } from "../../kernel/results/given.js";
import { resultVersion } from "./result-version.js";

type Read = ParamsOf<"live.next">["reads"][number];
type Answer = ResultOf<"live.next">["results"][number];

const MAX_DELAY_MS = 1_000;
/** A response is encoded in one step, so only its first result may exceed this size. */
const MAX_BYTES = 2 * 1024 * 1024;
/** Each result is also hashed in one step, so a longer page is cut short and reports `more`. */
const MAX_PAGE = 1_000;

class Live implements ConnectionResource {
  before: ConnectionResource | null = null;
  after: ConnectionResource | null = null;
  readonly #call: PendingCall<"live.next">;
  readonly #reads: readonly Read[];
  readonly #endMs: number;
  #nextMs: number;
  #appliedIndex = -1;
  /** The changed results of the reads in progress, or null if no read is in progress. */
  #answers: Answer[] | null = null;

  constructor(call: PendingCall<"live.next">, reads: readonly Read[]) {
    this.#call = call;
    this.#reads = reads;
    const { longPolls, time } = call.core;
    const nowMs = time.nowMs();
    this.#endMs = nowMs + longPolls.refreshMs;
    const isFirst = reads.some(({ version }) => version === undefined);
    this.#nextMs = isFirst ? nowMs : nowMs + longPolls.everyMs;
  }

  start(): void {
    const { connection, core } = this.#call;
    if (!core.longPolls.enter(this)) {
      this.#call.fail(overloaded("pages", core.longPolls.max));
      return;
    }
    connection.join(this);
    this.#call.onCancel = () => {
      this.#leave();
      this.#call.fail({ code: "CANCELLED", message: "the call was cancelled" });
    };
    this.tick(core.time.nowMs());
  }

  connectionClosed(): void {
    this.#call.core.longPolls.leave(this);
    this.#call.drop();
  }

  tick(nowMs: number): void {
    if (nowMs < this.#nextMs) return;
    if (this.#answers !== null) {
      const readingMs = nowMs - this.#nextMs + this.#call.core.longPolls.everyMs;
      if (readingMs >= MAX_DELAY_MS && this.#answers.length > 0)
        this.#answered(this.#answers, true);
      return;
    }
    const { machine, longPolls } = this.#call.core;
    this.#nextMs = nowMs + longPolls.everyMs;
    const isOver = nowMs >= this.#endMs;
    if (!isOver && machine.appliedIndex === this.#appliedIndex) return;
    this.#appliedIndex = machine.appliedIndex;
    const answers: Answer[] = [];
    this.#answers = answers;
    let missing = this.#reads.length;
    let totalBytes = 0;
    for (const [at, read] of this.#inOrderOfNeed(nowMs))
      this.#read(read, outcome => {
        if (this.#call.answered) return;
        const { answer, bytes } = answerOf(read, at, outcome);
        if (isOver || answer.version !== read.version) {
          totalBytes += bytes;
          if (totalBytes > MAX_BYTES && answers.length > 0) return this.#answered(answers, true);
          answers.push(answer);
        }
        missing--;
        if (missing === 0) this.#answered(answers, isOver);
      });
  }

  /**
   * The reads without a version come first. The others begin at a varying position, so that a large
   * result that changes all the time does not always displace the same results.
   */
  #inOrderOfNeed(nowMs: number): readonly (readonly [number, Read])[] {
    const all = [...this.#reads.entries()];
    const known = all.filter(([, { version }]) => version !== undefined);
    const first = (Math.imul(nowMs, 0x9e3779b1) >>> 16) % Math.max(1, known.length);
    const unknown = all.filter(([, { version }]) => version === undefined);
    return [...unknown, ...known.slice(first), ...known.slice(0, first)];
  }

  /**
   * Reads this node's own state, so that the web UI can show the last known state when there is no
   * leader.
   */
  #read({ operation, params }: Read, done: (outcome: Outcome) => void): void {
    const { connection, caller } = this.#call;
    const context = { caller, ...given({ namespace: this.#call.context.namespace }) };
    const { limit = 0 } = (params ?? {}) as { readonly limit?: number };
    const paged = limit > MAX_PAGE ? { ...params, limit: MAX_PAGE } : params;
    const own = isOfNode(operation) ? paged : { consistency: "serializable", ...paged };
    connection.call(operation, own as ParamsOf<OperationName>, context, done);
  }

  #answered(answers: readonly Answer[], isOver: boolean): void {
    this.#answers = null;
    if (answers.length === 0 && !isOver) return;
    this.#leave();
    this.#call.succeed({ results: [...answers].sort((a, b) => a.at - b.at) });
  }

  #leave(): void {
    this.#call.onCancel = null;
    this.#call.core.longPolls.leave(this);
    this.#call.connection.leave(this);
  }
}

function answerOf(
  { operation }: Read,
  at: number,
  outcome: Outcome,
): { readonly answer: Answer; readonly bytes: number } {
  if (outcome.ok) {
    const { result } = outcome;
    const { version, bytes } = resultVersion(result);
    return { answer: { at, operation, version, result } as Answer, bytes };
  }
  const { code, message } = outcome.failure;
  return { answer: { at, version: code, error: { code, message } }, bytes: 0 };
}

export const next: Handler<"live.next"> = (call, { reads }) => new Live(call, reads).start();

/** Each of the reads checks its own permission. */
export const LIVE_OPERATIONS: Operations<"live"> = {
  "live.next": needing(anyUser, next),
};
