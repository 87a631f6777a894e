/**
 * Deletes the key of a lock request. All grants of one lease use the same key, and a release can be
 * held up, in the network or on a node that is cut off, until its client has timed out and acquired
 * the lock again. Every acquisition writes the key, so these functions delete only a version of the
 * key that this node saw while the client was still waiting.
 */
import type { RpcCall } from "../grpc/method.js";
import { ABANDONED, type Backend } from "./backend.js";
import { recordIn } from "./queue.js";

export interface Deletion {
  readonly revision: number;
  readonly deleted: number;
}

/** Whether the key has the form `<name>/<lease>` of etcd's lock requests. */
export const isNamedAfter = (key: string, lease: string | undefined): boolean =>
  lease !== undefined && lease !== "" && key.endsWith(`/${lease}`);

/** Deletes the key, if it was created at `created` or if no revision is given. */
export async function leave(
  backend: Backend,
  call: RpcCall,
  key: string,
  created?: number,
): Promise<Deletion> {
  let [seen] = (await backend.ask(call, "kv.range", { key, consistency: "serializable" })).records;
  for (;;) {
    // Any other key may be written so often that no version would last long enough.
    const isRequest = isNamedAfter(key, seen?.lease);
    const target = isRequest ? "modRevision" : "createRevision";
    if (isRequest) await call.receiveCancellation?.();
    if (call.isOver) throw ABANDONED;
    const { revision, succeeded, results } = await backend.ask(call, "kv.txn", {
      compare: [
        { key, target, op: "=", to: seen?.[target] ?? 0 },
        { key, target: "createRevision", op: "=", to: created ?? seen?.createRevision ?? 0 },
      ],
      success: [{ delete: { key } }],
      failure: [{ range: { key, keysOnly: true } }],
    });
    if (succeeded) return { revision, deleted: seen === undefined ? 0 : 1 };
    seen = recordIn(results);
    if (seen === undefined || (created !== undefined && seen.createRevision !== created))
      return { revision, deleted: 0 };
  }
}

/** Like `leave`, but needs no `read` permission, and is not a transaction. */
export async function leaveUnread(backend: Backend, call: RpcCall, key: string): Promise<Deletion> {
  for (;;) {
    const seen = backend.context.coordinator.versionToDelete(key, call.caller);
    if (isNamedAfter(key, seen?.lease)) await call.receiveCancellation?.();
    else if (seen !== undefined) return backend.ask(call, "kv.delete", { key });
    if (call.isOver) throw ABANDONED;
    // If the condition fails, this node has applied the entry and sees the newer version.
    const deletion = await backend.deleteUnchanged(call, key, seen?.modRevision ?? 0);
    if (deletion !== null) return deletion;
  }
}
