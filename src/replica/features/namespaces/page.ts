/**
 * Runs one page of `namespace.clear`: makes the calls that the stages yield, one at a time and with
 * the caller's permissions, until the page is full.
 *
 * Most errors promise that the call had no effect. A page that meets an error after it has changed
 * something therefore succeeds, and the next page reports the error if it persists.
 */

import type { OperationName, ParamsOf } from "holdfast-protocol";
import { noCounts, type ReadonlyState } from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import { linearizable, type PendingCall, withState } from "../../kernel/calls/call.js";
import type { ConnectionResource } from "../../kernel/calls/connection-resources.js";
import { cancelled, loading } from "../../kernel/results/failure.js";
import { given } from "../../kernel/results/given.js";
import { formatCursor, type Position } from "./cursor.js";
import type { Calls, InnerCall, Pass } from "./stages.js";

const MAX_STEPS = 100;
/** With a slow disk, a page must still end long before its client gives up. */
const MAX_MS = 500;

export class Page implements Pass, ConnectionResource {
  before: ConnectionResource | null = null;
  after: ConnectionResource | null = null;
  readonly prefix: string;
  readonly force: boolean;
  readonly position: Position;
  readonly deleted = noCounts();
  /** Set while the work only counts, which it cannot continue in another page. */
  isSurveying = false;
  readonly #call: PendingCall<"namespace.clear">;
  readonly #endMs: number;
  #steps = 0;
  #hasChanged = false;
  #isCancelled = false;

  constructor(call: PendingCall<"namespace.clear">, prefix: string, position: Position) {
    this.#call = call;
    this.prefix = prefix;
    this.force = call.params.force === true;
    this.position = position;
    this.#endMs = call.core.time.nowMs() + MAX_MS;
  }

  get state(): ReadonlyState {
    return this.#call.core.machine.state;
  }

  run(work: Calls<Failure | null>): void {
    this.#call.connection.join(this);
    this.#call.onCancel = () => {
      this.#isCancelled = true;
    };
    linearizable(this.#reader, () => this.#step(work, undefined), true);
  }

  /** The result of a call in progress will not be delivered. */
  connectionClosed(): void {
    this.#call.fail(cancelled());
  }

  #step(work: Calls<Failure | null>, result: unknown): void {
    if (this.#call.answered) return;
    const next = work.next(result);
    if (next.done === true) {
      if (next.value === null) this.#succeed({});
      else this.#stop(next.value);
    } else if (this.#isAbandoned) this.#stop(cancelled());
    else if (this.isSurveying) this.#resume(work, undefined);
    else if (this.#isFull) this.#succeed({ cursor: formatCursor(this.position) });
    else {
      this.#steps++;
      if (next.value === null) this.#resume(work, undefined);
      else this.#make(work, next.value);
    }
  }

  get #isAbandoned(): boolean {
    return this.#isCancelled || this.#call.connection.hasLeft;
  }

  /** The queue of expensive reads fails a step whose HTTP client has disconnected. */
  get #reader() {
    const { core, expensive } = this.#call;
    return { core, expensive, fail: (failure: Failure): void => this.#stop(failure) };
  }

  get #isFull(): boolean {
    const isLate = this.#call.core.time.nowMs() >= this.#endMs;
    return this.#steps >= MAX_STEPS || (this.#steps > 0 && isLate);
  }

  #make(work: Calls<Failure | null>, { operation, params, tolerated }: InnerCall): void {
    const { core, connection, caller, expensive } = this.#call;
    // The next step waits for its turn again, so many pages cannot crowd out other clients.
    if (expensive !== null) core.reads.expensive.release(expensive);
    // A transaction deletes lock requests, which may since have been tied to something outside.
    const { namespace } = this.#call.context;
    const context = {
      caller,
      ...given({ namespace: operation === "kv.txn" ? namespace : undefined }),
    };
    connection.call(operation, params as ParamsOf<OperationName>, context, outcome => {
      this.#hasChanged ||= outcome.ok;
      if (outcome.ok) this.#resume(work, outcome.result);
      else if (outcome.failure.code === tolerated) this.#resume(work, null);
      else this.#stop(outcome.failure);
    });
  }

  /** Each step is a long read, so other work takes priority, and no entry is half applied. */
  #resume(work: Calls<Failure | null>, result: unknown): void {
    const step = (): void => this.#step(work, result);
    if (this.#call.core.gate.isReloading) this.#stop(loading());
    else withState(this.#reader, { consistency: "serializable" }, step, true);
  }

  #stop(failure: Failure): void {
    if (this.#hasChanged) this.#succeed({ cursor: formatCursor(this.position) });
    else if (this.#leave()) this.#call.fail(failure);
  }

  #succeed(rest: { readonly cursor?: string }): void {
    if (this.#leave()) this.#call.succeed({ deleted: this.deleted, ...rest });
  }

  /** Returns false if the connection has closed, which has ended the call. */
  #leave(): boolean {
    if (this.#call.answered) return false;
    this.#call.onCancel = null;
    this.#call.connection.leave(this);
    return true;
  }
}
