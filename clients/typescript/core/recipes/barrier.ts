/**
 * A barrier blocks clients while it is closed. The barrier is stored as a key that exists only
 * while the barrier is closed.
 */
import { CALL_OPTIONS, callOptions, checkOptions, SIGNAL_OPTION } from "../arguments.js";
import { HoldfastError } from "../errors.js";
import type { CallOptions, Client, Session } from "../types.js";

export interface Barrier {
  /**
   * Closes the barrier. With `session`, the barrier opens automatically when that session expires
   * or is closed, so a crashed process cannot block the others. Rejects with `CONDITION_FAILED` if
   * another session has closed the barrier. A barrier that is also closed without a session stays
   * closed until `open` is called.
   */
  close(options?: CallOptions & { readonly session?: Session }): Promise<void>;
  open(options?: CallOptions): Promise<void>;
  /** Resolves as soon as the barrier is open. */
  wait(options?: Pick<CallOptions, "signal">): Promise<void>;
}

const CLOSE_OPTIONS = callOptions("session");

function closedByAnother(name: string, lease: string | undefined): HoldfastError {
  return new HoldfastError({
    code: "CONDITION_FAILED",
    message:
      `barrier ${name} is already closed by another session (lease ${lease}); ` +
      "wait until it opens, or use a shared lock if several processes must keep others waiting",
    details: { key: name, lease },
  });
}

export function barrier(hf: Client, name: string): Barrier {
  return {
    async close(options) {
      checkOptions(options, CLOSE_OPTIONS);
      if (options?.session === undefined) {
        await hf.kv.put(name, "closed", options);
        return;
      }
      const { session, ...limits } = options;
      // The lease cannot identify the session, which may have replaced it since an earlier call.
      const value = `closed by session ${session.sessionId}`;
      for (;;) {
        const closed = await hf.kv.get(name, limits);
        // The barrier was closed without a session, so it must not open when this session expires.
        if (closed !== null && closed.lease === undefined) return;
        // A key has one lease. Taking it over could open the barrier while its closer works.
        if (closed !== null && closed.value !== value) throw closedByAnother(name, closed.lease);
        try {
          const ifRevision = closed?.modRevision ?? "absent";
          await hf.kv.put(name, value, { ...options, ifRevision });
          return;
        } catch (error) {
          // Another client opened or closed the barrier in the meantime.
          if (!(error instanceof HoldfastError && error.code === "CONDITION_FAILED")) throw error;
        }
      }
    },
    async open(options) {
      checkOptions(options, CALL_OPTIONS);
      await hf.kv.delete(name, options);
    },
    async wait(options = {}) {
      checkOptions(options, SIGNAL_OPTION);
      for (;;) {
        // Watch from the revision of the read. The key's own revision may have left the history.
        const { count, revision } = await hf.call(
          "kv.range",
          { key: name, countOnly: true },
          { ...options, timeoutMs: Number.POSITIVE_INFINITY },
        );
        if (count === 0) return;
        try {
          const changes = hf.kv.watch({ ...options, key: name, from: revision + 1 });
          for await (const { kind } of changes) if (kind === "delete") return;
        } catch (error) {
          // The changes that the client missed while disconnected are no longer in the history.
          // Read the key again.
          if (!(error instanceof HoldfastError && error.code === "HISTORY_GONE")) throw error;
        }
      }
    },
  };
}
