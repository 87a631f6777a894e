/**
 * Keeps a connection's writes to a job in order while an earlier `job.define` waits for the other
 * members. Otherwise that definition would overwrite a later one, or undo a `job.forget`. Writes to
 * other objects do not wait, because a member that is down must not delay the release of a lock.
 * Claims do not wait either, because a cancelled claim must at once find out what it was granted.
 */
import type { OperationName } from "holdfast-protocol";
import type { Failure } from "../../coordinator/index.js";
import type { Handler } from "../../kernel/calls/call.js";
import type { ClientConnection } from "../../kernel/calls/connection.js";
import { inLog, type Operation } from "../../kernel/calls/operation.js";

type JobWrite = Extract<
  OperationName,
  `job.${"define" | "report" | "pause" | "resume" | "run" | "forget" | "request" | "stop"}`
>;

/** The functions that start the held writes, by connection and job. */
const held = new WeakMap<ClientConnection, Map<string, (() => void)[]>>();

export const CANCELLED: Failure = { code: "CANCELLED", message: "the call was cancelled" };

/** Holds the connection's later writes to the job until the returned function is called. */
export function holdLaterWrites(connection: ClientConnection, job: string): () => void {
  // Many callers share such a connection, so its calls have no order.
  if (!connection.takesEvents) return () => {};
  const jobs = held.get(connection) ?? new Map<string, (() => void)[]>();
  const waiting: (() => void)[] = [];
  held.set(connection, jobs.set(job, waiting));
  return () => {
    jobs.delete(job);
    for (const start of waiting) start();
  };
}

/** Like {@link inLog}, but the operation waits while the writes to its job are held. */
export function inLogInOrder<Name extends JobWrite>(run: Handler<Name>): Operation<Name> {
  const start: Handler<Name> = (call, params) => {
    const waiting = held.get(call.connection)?.get((params as { readonly job: string }).job);
    if (waiting === undefined) {
      run(call, params);
      return;
    }
    call.limitLoadWait();
    // Like any write, the call ignores a cancellation. It may repeat a call that has taken effect.
    waiting.push(() => {
      if (call.connection.closed) call.fail(CANCELLED);
      // A held definition that started before this call may hold the remaining writes again.
      else start(call, params);
    });
  };
  return inLog(start);
}
