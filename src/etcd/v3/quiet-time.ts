/**
 * In the quiet time after a restore, the cluster rejects the key with which an etcd client requests
 * a lock. Programs expect `Lock` and `Campaign` to block, so the node retries for them.
 */
import type { TxnBranches, TxnResult } from "holdfast-protocol";
import type { RpcCall } from "../grpc/method.js";
import { ABANDONED, type Backend } from "./backend.js";
import { TooEarly } from "./errors.js";

/** An operator can shorten the quiet time, so a call never sleeps through all of it. */
const LONGEST_PAUSE_MS = 2_000;

/** Runs a transaction that creates a lock request, and waits until the cluster accepts it. */
export async function requestLock(
  backend: Backend,
  call: RpcCall,
  txn: TxnBranches,
): Promise<TxnResult> {
  for (;;) {
    try {
      return await backend.ask(call, "kv.txn", txn);
    } catch (error) {
      if (!(error instanceof TooEarly)) throw error;
      const pauseMs = Math.min(error.quietForMs, LONGEST_PAUSE_MS);
      await new Promise<void>(resolve => backend.context.clock.after(pauseMs, resolve));
      if (call.isOver) throw ABANDONED;
    }
  }
}
