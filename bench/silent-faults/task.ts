/**
 * The protocol of the drivers. A driver prints `ready`, and then reads one task per line as JSON.
 * Each task gets a client of its own, and prints its events as `ID EVENT`.
 */

export interface Task {
  readonly id: number;
  /**
   * `write` and `lock` repeat a put or a lock cycle, and `watch` reports each change of a key.
   * `hold` and `wait` acquire a lock and keep it. Only the Go driver supports `block`, which holds
   * a lock until the line `{"kind":"unblock"}` arrives.
   */
  readonly kind: "write" | "lock" | "watch" | "hold" | "wait" | "block";
  /** The name of the key or lock. */
  readonly name: string;
  readonly endpoints: readonly string[];
  /** The name of the node on which the client must begin, or "" for any node. */
  readonly node: string;
  readonly ttlMs: number;
  /** The pause after each attempt. */
  readonly pauseMs: number;
  /** The time limit of a call in Go. The other clients use their default. */
  readonly timeoutMs: number;
}

export type TaskEvent = "connected" | "ok" | "lost";
