/**
 * Tells clients that the membership has changed, so that they learn new addresses without frequent
 * polling. A connection asks with `cluster.status` and is notified once. The notice contains no
 * addresses, because the connection's user may have been deleted in the meantime.
 */
import type { PushedEvent } from "holdfast-protocol";
import type { LogMember, ReplicatedLog } from "../../../log/port/index.js";

interface Listener {
  push(event: PushedEvent): void;
}

export class MemberNotices {
  readonly #log: Pick<ReplicatedLog, "members">;
  readonly #listeners = new Set<Listener>();
  /** The members that all listeners have seen. The log replaces the array with each change. */
  #seen: readonly LogMember[] = [];

  constructor(log: Pick<ReplicatedLog, "members">) {
    this.#log = log;
  }

  /** Call this method when `listener` is sent the current members. */
  add(listener: Listener): void {
    this.tick();
    this.#listeners.add(listener);
  }

  remove(listener: Listener): void {
    this.#listeners.delete(listener);
  }

  tick(): void {
    const members = this.#log.members();
    if (members === this.#seen) return;
    this.#seen = members;
    for (const listener of this.#listeners) listener.push({ event: "membersChanged" });
    this.#listeners.clear();
  }
}
