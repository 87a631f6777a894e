/**
 * A small key-value store for scripted nodes. A client may choose its own requests for a
 * conditional write, so the scenarios of registries check the stored keys instead of the requests.
 */
import type { Fields } from "./healthy-answer.js";
import type { Pending } from "./scripted-node.js";

interface StoredKey extends Fields {
  readonly key: string;
  readonly value: string;
  readonly lease: string | undefined;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
}

type Response = { readonly ok: Fields } | { readonly error: Fields };

/** The lease with this id comes from a backup. */
const RESTORED_LEASE = "bac";

const textOf = (value: unknown): string =>
  value instanceof Uint8Array ? Buffer.from(value).toString() : String(value);

const failure = (code: string, details: Fields = {}): Response => ({
  error: { code, message: code, retryable: false, outcome: "not-applied", details },
});

export class ScriptedKeys {
  readonly #keys = new Map<string, StoredKey>();
  readonly #endedLeases = new Set<unknown>();
  readonly #watches: Pending[] = [];
  #history: Fields[] = [];
  #compacted = 0;
  #revision = 100;
  /** The error code with which writes are rejected, if any. */
  #rejection: unknown;

  /** Answers a request about keys. Returns false if the request needs an ordinary response. */
  serve(request: Pending): boolean {
    const { id, op, params, connection } = request;
    if (op === "lease.revoke") this.#endLease(params.lease);
    const response = this.#respond(request);
    if (response === undefined) return false;
    connection.send({ id, ...response });
    if (op === "watch.start" && "ok" in response) {
      this.#watches.push(request);
      for (const change of this.#history) notify(request, change);
    }
    return true;
  }

  /** Plays a `store` step. */
  store({ store, value, lease, unseen, revision, rejects }: Fields): void {
    this.#rejection = rejects;
    if (unseen === true) this.#watches.length = 0;
    if (revision !== undefined) this.#revision = Number(revision) - 1;
    if (value === null) this.#delete(String(store));
    else if (value !== undefined) {
      const kept = lease === "kept" ? this.#keys.get(String(store))?.lease : lease;
      this.#put({ key: store, value, lease: kept });
    }
    if (unseen === true) [this.#history, this.#compacted] = [[], this.#revision];
  }

  /** Returns the fields that a `stored` step can expect. */
  describe(key: unknown): Fields {
    const found = this.#keys.get(String(key));
    if (found === undefined) return { json: null };
    const isWatched = this.#watches.some(
      ({ params, connection }) => connection.isOpen && textOf(params.key) === key,
    );
    return { ...found, json: JSON.parse(found.value), isWatched };
  }

  /** Ends the lease of a key, and returns that lease. */
  expire(key: string): string {
    const lease = this.#keys.get(key)?.lease;
    if (lease === undefined) throw new Error(`${key} has no lease`);
    this.#endLease(lease);
    return lease;
  }

  #respond({ op, params }: Pending): Response | undefined {
    const found = this.#keys.get(textOf(params.key));
    const revision = this.#revision;
    if ((op === "kv.put" || op === "kv.txn") && this.#rejection !== undefined)
      return failure(String(this.#rejection));
    switch (op) {
      case "kv.get":
        return found === undefined ? failure("NO_SUCH_KEY") : { ok: { ...found, revision } };
      case "kv.put": {
        const expected = params.prevExist === false ? 0 : params.prevRevision;
        const isMet = expected === undefined || expected === (found?.modRevision ?? 0);
        return isMet ? this.#put(params) : failure("CONDITION_FAILED", { current: found });
      }
      case "kv.txn":
        return this.#txn(params);
      case "lease.get":
        return { ok: { lease: params.lease, isRestored: params.lease === RESTORED_LEASE } };
      case "watch.start":
        return Number(params.from) <= this.#compacted
          ? failure("HISTORY_GONE")
          : { ok: { revision } };
      default:
        return undefined;
    }
  }

  /** Supports equality comparisons, and branches of `put` and `range` steps for single keys. */
  #txn({ compare = [], success = [], failure: otherwise = [] }: Fields): Response {
    const succeeded = (compare as Fields[]).every(({ key, target, to, lease }) => {
      const found = this.#keys.get(textOf(key));
      if (target === "lease") return (found?.lease ?? "0") === lease;
      return (found?.[String(target)] ?? 0) === to;
    });
    const results: Fields[] = [];
    for (const { put, range } of (succeeded ? success : otherwise) as Record<string, Fields>[]) {
      if (put === undefined) {
        const found = this.#keys.get(textOf(range?.key));
        results.push({ range: { records: found === undefined ? [] : [found] } });
        continue;
      }
      const response = this.#put(put);
      if ("error" in response) return response;
      results.push({ put: response.ok });
    }
    return { ok: { succeeded, results, revision: this.#revision } };
  }

  #put(params: Fields): Response {
    const [key, lease] = [textOf(params.key), params.lease as string | undefined];
    if (this.#endedLeases.has(lease)) return failure("LEASE_ENDED", { lease, reason: "expired" });
    if (params.keepValue === true && !this.#keys.has(key)) return failure("NO_SUCH_KEY");
    const modRevision = ++this.#revision;
    const before = this.#keys.get(key);
    const { createRevision = modRevision, version = 0 } = before ?? {};
    const value = textOf(params.keepValue === true ? before?.value : params.value);
    const stored = { key, value, lease, createRevision, modRevision, version: version + 1 };
    this.#keys.set(key, stored);
    this.#record({ kind: "put", ...stored });
    return { ok: { key, revision: modRevision, created: version === 0 } };
  }

  #delete(key: string): void {
    this.#keys.delete(key);
    this.#record({ kind: "delete", key, modRevision: ++this.#revision });
  }

  #endLease(lease: unknown): void {
    this.#endedLeases.add(lease);
    for (const stored of this.#keys.values()) if (stored.lease === lease) this.#delete(stored.key);
  }

  #record(change: Fields): void {
    this.#history.push(change);
    for (const watch of this.#watches) notify(watch, change);
  }
}

function notify({ id, params, connection }: Pending, change: Fields): void {
  const revision = Number(change.modRevision);
  if (textOf(params.key) === change.key && revision >= Number(params.from))
    connection.send({ event: "watch", id, revision, changes: [change] });
}
