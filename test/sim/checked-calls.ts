/**
 * The product's write queue, with a check that a call that waits for other clients is in no window.
 * Queued calls expire and workloads tolerate timeouts, so the liveness phase can miss such a stall.
 *
 * The check sees only what enters and leaves the queue. It holds under all faults, because it
 * measures no time: while a write is queued, the node must be running an expensive call that
 * finishes without the help of any client.
 */
import { callClassOf, type OperationName, type ParamsOf } from "holdfast-protocol";
import type { Params } from "../../src/api/calls/validation.js";
import { FairCalls } from "../../src/api/overload/calls.js";
import { costOf } from "../../src/api/overload/cost.js";
import type {
  Call,
  CallContext,
  Connection,
  Outcome,
} from "../../src/replica/coordinator/index.js";
import type { Source } from "../../src/transport/fairness/source.js";
import { sometimes } from "./coverage.js";

export class CheckedCalls extends FairCalls {
  /** The calls that may rightly be in a window. */
  readonly #running = new Set<{ readonly source: Source }>();

  /** Whether a write is queued although the windows should be empty. Valid between two events. */
  get isStalled(): boolean {
    if (this.oldestWaitMs.write === 0) return false;
    sometimes("a write waited for its window");
    return this.#running.size === 0;
  }

  override call<Name extends OperationName>(
    source: Source,
    connection: Connection,
    name: Name,
    params: ParamsOf<Name>,
    context: CallContext,
    done: (outcome: Outcome<Name>) => void,
  ): Call {
    const mayEnter = callClassOf(name) === "prompt" && costOf(name, params as Params) !== null;
    const target = mayEnter ? this.#observed(source, connection) : connection;
    return super.call(source, target, name, params, context, done);
  }

  override connectionClosed(source: Source): void {
    for (const running of this.#running)
      if (running.source === source) this.#running.delete(running);
    super.connectionClosed(source);
  }

  #observed(source: Source, connection: Connection): Connection {
    const call: Connection["call"] = (name, params, context, done) => {
      const running = { source };
      this.#running.add(running);
      return connection.call(name, params, context, outcome => {
        this.#running.delete(running);
        done(outcome);
      });
    };
    // `FairCalls` uses no other member.
    return { call } as Connection;
  }
}
