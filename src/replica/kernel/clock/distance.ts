/**
 * Estimates how long a write from this node may take if nothing is queued ahead of it. Replication
 * always counts with the longest round trip that the election timeout allows, so a change of
 * distance needs no measurement. One probe adds the way to the leader and the disks, because
 * assuming the worst for them too would triple the queue on a slow link.
 */
import { DEFAULT_ELECTION_TIMING } from "../../../base/election-timing.js";
import type { ReplicatedLog } from "../../../log/port/index.js";
import type { Method } from "../rpc/method.js";
import type { PeerRpc } from "../rpc/peer-rpc.js";
import { RPC } from "../rpc/wire.js";
import type { NodeTime } from "./time.js";

const PROBE_EVERY_MS = 1_000;
/** No sites are farther apart. A longer election timeout allows for stalls, not for distance. */
const MAX_ROUND_TRIP_MS = 300;

/** Members that run 0.11.0 send this request to every voter. */
const SYNC_TIME: Method<"sync", number> = {
  code: RPC.syncTime,
  isUrgent: true,
  writeRequest: () => {},
  readRequest: () => "sync",
  writeReply: (to, syncMs) => to.count(Math.round(syncMs)),
  readReply: from => from.count("sync time"),
};

export interface DistancePorts {
  readonly log: Pick<ReplicatedLog, "status">;
  readonly rpc: Pick<PeerRpc, "call" | "serve">;
  readonly time: Pick<NodeTime, "nowMs">;
  readonly limits: { readonly electionTimeoutMs: number };
}

export class Distance {
  readonly #ports: DistancePorts;
  readonly #allowedMs: number;
  /** A leader that has not answered, such as one that runs 0.10.0, counts as far away. */
  #toLeaderMs = Number.POSITIVE_INFINITY;
  #syncMs = 0;
  #probedMs = Number.NEGATIVE_INFINITY;

  constructor(ports: DistancePorts) {
    this.#ports = ports;
    // The manual asks for ten round trips. A shorter timeout makes no disk or CPU faster.
    const { electionTimeoutMs } = DEFAULT_ELECTION_TIMING;
    const timeoutMs = Math.max(ports.limits.electionTimeoutMs, electionTimeoutMs);
    this.#allowedMs = Math.min(timeoutMs / 10, MAX_ROUND_TRIP_MS);
    ports.rpc.serve(SYNC_TIME, (_, respond) => respond(ports.log.status().syncMs ?? 0));
  }

  commitMs(): number {
    if (this.#ports.time.nowMs() - this.#probedMs >= PROBE_EVERY_MS) this.#probe();
    // A longer measurement is more likely a queue, which more writes in flight would lengthen.
    const toLeaderMs = Math.min(this.#toLeaderMs, this.#allowedMs);
    const syncMs = Math.min(this.#syncMs, 2 * this.#allowedMs);
    // An entry may wait for the sync that is in progress before its own sync begins.
    return toLeaderMs + this.#allowedMs + 2 * syncMs;
  }

  #probe(): void {
    const { log, rpc, time } = this.#ports;
    const sentMs = time.nowMs();
    this.#probedMs = sentMs;
    const { nodeId, leader, followers = [], syncMs: ownMs = 0 } = log.status();
    // A leader's commits also wait for the disk of its most advanced follower.
    const peer = followers.toSorted((a, b) => b.match - a.match)[0]?.id ?? leader;
    if (peer === null) return;
    rpc.call(peer, SYNC_TIME, "sync", syncMs => {
      const roundTripMs = syncMs === null ? Number.POSITIVE_INFINITY : time.nowMs() - sentMs;
      this.#toLeaderMs = leader === nodeId ? 0 : roundTripMs;
      this.#syncMs = Math.max(syncMs ?? 0, ownMs);
    });
  }
}
