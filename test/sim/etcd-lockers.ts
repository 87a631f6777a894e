/** The requests with which etcd's clients acquire and release a lock. */
import type { EtcdCall, EtcdReply } from "./etcd-endpoint.js";

export interface Locker {
  readonly enter: EtcdCall;
  /** Returns the call that releases the lock, or null if the reply is not a grant. */
  leave(reply: EtcdReply): EtcdCall | null;
}

export const LOCKERS = ["Lock", "Campaign", "Mutex", "Election"] as const;

/** `text` is a candidate's value, which locks do not have. */
export function lockerOf(
  kind: (typeof LOCKERS)[number],
  name: string,
  hex: string,
  text = "",
): Locker {
  const lease = BigInt(`0x${hex}`).toString();
  const hasValue = text !== "" && (kind === "Campaign" || kind === "Election");
  const entry = { lease, ...(hasValue && { value: btoa(text) }) };
  if (kind === "Mutex" || kind === "Election") return recipe(kind, name, hex, entry);
  return {
    enter: { method: kind, request: { name: btoa(name), ...entry } },
    leave: ({ key, leader, error }) => {
      if (error !== undefined) return null;
      return kind === "Lock"
        ? { method: "Unlock", request: { key } }
        : { method: "Resign", request: { leader } };
    },
  };
}

/** Go's package concurrency, except that a waiter repeats the transaction instead of watching. */
function recipe(kind: "Mutex" | "Election", name: string, hex: string, entry: object): Locker {
  const key = btoa(`${name}/${hex}`);
  const createdAt = (create_revision: string) => [{ key, target: "CREATE", create_revision }];
  const below = { key: btoa(`${name}/`), range_end: btoa(`${name}0`) };
  const holder = {
    request_range: { ...below, limit: 1, sort_target: "CREATE", sort_order: "ASCEND" },
  };
  const success = [{ request_put: { key, ...entry } }, holder];
  const failure = [{ request_range: { key } }, holder];
  return {
    enter: { method: "Txn", request: { compare: createdAt("0"), success, failure } },
    leave: ({ responses }) => {
      const oldest = responses?.[1]?.response_range?.kvs?.[0];
      if (oldest?.key !== key) return null;
      if (kind === "Mutex") return { method: "DeleteRange", request: { key } };
      const compare = createdAt(oldest.create_revision);
      return { method: "Txn", request: { compare, success: [{ request_delete_range: { key } }] } };
    },
  };
}
