/**
 * Every operation with the properties that decide how nodes and clients treat it. Every column is
 * required, and no code may infer a property from an operation's name. The table is separate from
 * the schemas (schemas/registry.ts) because clients need it at run time and must not load TypeBox.
 */
import type { Registry } from "./schemas/registry.js";

/**
 * A read changes nothing. A write may change something. A stream responds once when it has started,
 * and then sends events until it is cancelled or finishes.
 */
export type OperationKind = "read" | "write" | "stream";

export interface OperationProperties {
  readonly kind: OperationKind;
  /**
   * The effect of a retry. Reads and streams are always `safe`.
   * - `safe`: executing the request twice is harmless, so it is not ordered with other writes.
   * - `dedup`: the response is stored under the request id or Idempotency-Key and returned again.
   * - `numbered`: like `dedup`, and the node supplies a request id for clients that have none.
   * - `once`: no response is stored, so clients never send the request twice.
   */
  readonly retry: "safe" | "dedup" | "numbered" | "once";
  /** `get` adds an HTTP GET route to the POST route. Writes are always `post`. */
  readonly route: "get" | "post";
  /**
   * Whether the response may be delayed.
   * - `prompt`: it arrives within the node's usual timeouts.
   * - `queued`: the request waits in a queue. A retry with the same identity keeps its position.
   * - `pollable`: like `queued`, and `pollMs` divides the wait into several HTTP requests.
   * - `blocking`: the request may wait as long as a lease lives, but holds no position.
   * - `longPoll`: the request waits a few seconds for a change.
   */
  readonly wait: "prompt" | "queued" | "pollable" | "blocking" | "longPoll";
  /**
   * What a node needs in order to respond.
   * - `quorum`: a leader and a majority, unless the caller asks for a serializable read.
   * - `local`: the node may respond without a leader, so a response does not prove a quorum.
   * - `startup`: like `local`, and a new member responds even before it has received the state.
   */
  readonly needs: "quorum" | "local" | "startup";
  /**
   * When a call is expensive. Clients take turns with expensive calls (`costOf` in src/api).
   * - `cheap`: never.
   * - `search`: always, because it examines all names, or all records of a job, queue or set.
   * - `listing`: with a large or absent `limit`, or with a filter that examines every entry.
   * - `value`, `span`, `history`: with a large `value`, a range of keys, or a past `revision`.
   * - `successor`, `items`: with `toKey`, or without `ids`, because many entries change.
   * - `range`, `push`, `txn`: depending on the size of the range, the items or the transaction.
   * - `set`: always, because the command may visit all partitions of a set or tenants of a queue.
   * - `hash`: it hashes a password. The node limits hashing separately, and clients wait longer.
   */
  readonly cost:
    | ("cheap" | "search" | "listing" | "value" | "span" | "history")
    | ("successor" | "items" | "range" | "push" | "txn" | "set" | "hash");
  /**
   * How access control admits a call. The handler or the command names the required permission.
   * - `open`: the caller need not be authenticated.
   * - `user`: the caller must be authenticated.
   * - `synced`: like `user`, and the node first applies everything that is committed, because
   *   nothing checks the permission again later.
   */
  readonly access: "open" | "user" | "synced";
  /** `audit` writes every call to the audit log. `quiet` writes only the calls that are denied. */
  readonly audit: "audit" | "quiet";
  /**
   * Whether a node that is short of memory prefers the call.
   * - `keepAlive`: the call renews a lease.
   * - `release`: the call gives up, finishes or extends something that the caller holds.
   * - `normal`: the call is rejected if its client holds the most memory.
   */
  readonly priority: "keepAlive" | "release" | "normal";
}

type Column<Name extends keyof OperationProperties> = OperationProperties[Name];
type Columns = [
  Column<"wait">,
  Column<"needs">,
  Column<"cost">,
  Column<"access">,
  Column<"audit">,
  Column<"priority">,
];

const row = <Kind extends OperationKind>(
  kind: Kind,
  retry: Column<"retry">,
  route: Column<"route">,
  [wait, needs, cost, access, audit, priority]: Columns,
) => ({ kind, retry, route, wait, needs, cost, access, audit, priority }) as Row<Kind>;
type Row<Kind> = OperationProperties & { readonly kind: Kind };

const write = (retry: Column<"retry">, ...rest: Columns) => row("write", retry, "post", rest);
const read = (route: Column<"route">, ...rest: Columns) => row("read", "safe", route, rest);
const stream = (route: Column<"route">, ...rest: Columns) => row("stream", "safe", route, rest);

// biome-ignore format: the columns are aligned.
export const OPERATION_TABLE = {
  //                    kind  retry/route wait        needs      cost         access    audit    priority
  "kv.put":             write("numbered", "prompt",   "quorum",  "value",     "user",   "quiet", "normal"),
  "kv.append":          write("numbered", "prompt",   "quorum",  "value",     "user",   "quiet", "normal"),
  "kv.get":              read("post",     "prompt",   "quorum",  "history",   "user",   "quiet", "normal"),
  "kv.range":            read("post",     "prompt",   "quorum",  "range",     "user",   "quiet", "normal"),
  "kv.delete":          write("numbered", "prompt",   "quorum",  "span",      "user",   "quiet", "release"),
  "kv.compact":         write("numbered", "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "kv.txn":             write("numbered", "prompt",   "quorum",  "txn",       "user",   "quiet", "normal"),
  "watch.start":       stream("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "lease.grant":        write("numbered", "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "lease.keepalive":    write("safe",     "prompt",   "quorum",  "cheap",     "user",   "quiet", "keepAlive"),
  "lease.lengthen":     write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "lease.revoke":       write("numbered", "prompt",   "quorum",  "cheap",     "user",   "audit", "release"),
  "lease.get":           read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "lease.list":          read("get",      "prompt",   "quorum",  "listing",   "user",   "quiet", "normal"),
  "lock.acquire":       write("dedup",    "pollable", "quorum",  "cheap",     "user",   "quiet", "normal"),
  "lock.wait":          write("dedup",    "queued",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "lock.release":       write("dedup",    "prompt",   "quorum",  "successor", "user",   "quiet", "release"),
  "lock.check":          read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "lock.inspect":        read("get",      "prompt",   "quorum",  "listing",   "user",   "quiet", "normal"),
  "lock.list":           read("get",      "prompt",   "quorum",  "listing",   "user",   "quiet", "normal"),
  "lock.annotate":      write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "lock.yield":         write("dedup",    "prompt",   "quorum",  "successor", "user",   "quiet", "release"),
  "lock.break":         write("dedup",    "blocking", "quorum",  "cheap",     "user",   "audit", "normal"),
  "lock.configure":     write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "slot.claim":         write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "slot.finish":        write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "release"),
  "slot.list":           read("get",      "prompt",   "quorum",  "listing",   "user",   "quiet", "normal"),
  "slot.jobs":           read("get",      "prompt",   "quorum",  "listing",   "user",   "quiet", "normal"),
  "slot.forget":        write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "job.define":         write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "job.report":         write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "job.claim":          write("dedup",    "queued",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "job.get":             read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "job.list":            read("get",      "prompt",   "quorum",  "listing",   "user",   "quiet", "normal"),
  "job.runs":            read("get",      "prompt",   "quorum",  "listing",   "user",   "quiet", "normal"),
  "job.pause":          write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "job.resume":         write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "job.run":            write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "job.request":        write("dedup",    "prompt",   "quorum",  "search",    "user",   "audit", "normal"),
  "job.preview":         read("get",      "prompt",   "quorum",  "search",    "user",   "quiet", "normal"),
  "job.stop":           write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "job.forget":         write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "job.describe":       write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "job.attach":         write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "release"),
  "job.output":          read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "election.campaign":  write("dedup",    "pollable", "quorum",  "cheap",     "user",   "quiet", "normal"),
  "election.proclaim":  write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "election.resign":    write("dedup",    "prompt",   "quorum",  "successor", "user",   "quiet", "release"),
  "election.leader":     read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "election.observe":  stream("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "partition.join":     write("dedup",    "prompt",   "quorum",  "set",       "user",   "quiet", "normal"),
  "partition.leave":    write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "release"),
  "partition.observe": stream("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "partition.list":      read("get",      "prompt",   "quorum",  "search",    "user",   "quiet", "normal"),
  "partition.inspect":   read("get",      "prompt",   "quorum",  "search",    "user",   "quiet", "normal"),
  "partition.forget":   write("dedup",    "prompt",   "quorum",  "set",       "user",   "audit", "normal"),
  "queue.push":         write("dedup",    "prompt",   "quorum",  "push",      "user",   "quiet", "normal"),
  "queue.claim":        write("dedup",    "queued",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "queue.extend":       write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "release"),
  "queue.ack":          write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "release"),
  "queue.nack":         write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "release"),
  "queue.inspect":       read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "queue.list":          read("get",      "prompt",   "quorum",  "listing",   "user",   "quiet", "normal"),
  "queue.groups":        read("get",      "prompt",   "quorum",  "search",    "user",   "quiet", "normal"),
  "queue.items":         read("get",      "prompt",   "quorum",  "listing",   "user",   "quiet", "normal"),
  "queue.requeue":      write("dedup",    "prompt",   "quorum",  "items",     "user",   "quiet", "normal"),
  "queue.purge":        write("dedup",    "prompt",   "quorum",  "items",     "user",   "audit", "normal"),
  "queue.dropkeys":     write("dedup",    "prompt",   "quorum",  "items",     "user",   "audit", "normal"),
  "queue.configure":    write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "queue.find":          read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "queue.cancel":       write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "queue.tenants":       read("get",      "prompt",   "quorum",  "search",    "user",   "quiet", "normal"),
  "queue.configuretenants": write("dedup", "prompt",  "quorum",  "set",       "user",   "audit", "normal"),
  "queue.limittenant":  write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "sequence.next":      write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "sequence.get":        read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "sequence.list":       read("get",      "prompt",   "quorum",  "listing",   "user",   "quiet", "normal"),
  "sequence.set":       write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "sequence.drop":      write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "sequence.dropkeys":  write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "namespace.inspect":   read("get",      "prompt",   "quorum",  "search",    "user",   "quiet", "normal"),
  "namespace.clear":    write("once",     "prompt",   "quorum",  "search",    "user",   "audit", "normal"),
  "diagnosis.list":      read("get",      "prompt",   "local",   "cheap",     "user",   "quiet", "normal"),
  "diagnosis.explain":   read("get",      "prompt",   "local",   "search",    "user",   "quiet", "normal"),
  "diagnosis.find":      read("get",      "prompt",   "local",   "search",    "user",   "quiet", "normal"),
  "diagnosis.history":   read("get",      "prompt",   "local",   "cheap",     "user",   "quiet", "normal"),
  "diagnosis.expect":   write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "diagnosis.expectations": read("get",      "prompt",   "quorum",  "listing",   "user",   "quiet", "normal"),
  "diagnosis.mute":     write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "diagnosis.mutes":     read("get",      "prompt",   "quorum",  "listing",   "user",   "quiet", "normal"),
  "diagnosis.unmute":   write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "election.list":       read("get",      "prompt",   "local",   "listing",   "user",   "quiet", "normal"),
  "client.list":         read("get",      "prompt",   "local",   "listing",   "user",   "quiet", "normal"),
  "live.next":           read("get",      "longPoll", "local",   "cheap",     "user",   "quiet", "normal"),
  "activity.lock":       read("get",      "prompt",   "local",   "cheap",     "user",   "quiet", "normal"),
  "activity.queue":      read("get",      "prompt",   "local",   "cheap",     "user",   "quiet", "normal"),
  "cluster.status":      read("get",      "prompt",   "startup", "cheap",     "synced", "quiet", "normal"),
  "cluster.members":     read("get",      "prompt",   "local",   "cheap",     "synced", "quiet", "normal"),
  "cluster.add":        write("once",     "prompt",   "local",   "cheap",     "synced", "audit", "normal"),
  "cluster.promote":    write("once",     "prompt",   "local",   "cheap",     "synced", "audit", "normal"),
  "cluster.remove":     write("once",     "prompt",   "local",   "cheap",     "synced", "audit", "normal"),
  "cluster.update":     write("once",     "prompt",   "local",   "cheap",     "synced", "audit", "normal"),
  "cluster.transfer":   write("once",     "prompt",   "local",   "cheap",     "synced", "audit", "normal"),
  "cluster.releases":    read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "cluster.finalize":   write("once",     "prompt",   "quorum",  "cheap",     "synced", "audit", "normal"),
  "recovery.get":        read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "recovery.update":    write("dedup",    "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "auth.status":         read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "auth.whoami":         read("get",      "prompt",   "quorum",  "cheap",     "open",   "quiet", "normal"),
  "auth.login":         write("once",     "prompt",   "quorum",  "hash",      "open",   "audit", "normal"),
  "auth.logout":        write("once",     "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "auth.configure":     write("once",     "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "user.add":           write("once",     "prompt",   "quorum",  "hash",      "user",   "audit", "normal"),
  "user.remove":        write("once",     "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "user.password":      write("once",     "prompt",   "quorum",  "hash",      "user",   "audit", "normal"),
  "user.grant":         write("once",     "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "user.revoke":        write("once",     "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "user.get":            read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "user.list":           read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "role.add":           write("once",     "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "role.remove":        write("once",     "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "role.grant":         write("once",     "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "role.revoke":        write("once",     "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "role.get":            read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "role.list":           read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
  "token.create":       write("once",     "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "token.revoke":       write("once",     "prompt",   "quorum",  "cheap",     "user",   "audit", "normal"),
  "token.list":          read("get",      "prompt",   "quorum",  "cheap",     "user",   "quiet", "normal"),
} as const satisfies Record<keyof Registry, OperationProperties>;
