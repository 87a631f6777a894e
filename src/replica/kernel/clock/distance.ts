/**
 * Estimates how long a write from this node takes if nothing is queued ahead of it, from the
 * voters' round trips and disks. The probes are urgent messages, so they do not wait behind log
 * entries. They are sent only while the estimate is in use.
 */
import type { NodeId } from "../../../base/ids.js";
import type { ReplicatedLog } from "../../../log/port/index.js";
import type { Method } from "../rpc/method.js";
import type { PeerRpc } from "../rpc/peer-rpc.js";
import { RPC } from "../rpc/wire.js";
import { RecentMinimum } from "./recent-minimum.js";
import type { NodeTime } from "./time.js";
import { WALL_CLOCK } from "./trusted-clock.js";

const PROBE_EVERY_MS = 1_000;
/**
 * The manual asks for an election timeout of ten round trips. A much longer round trip is more
 * likely the queue of a saturated router, which more writes in flight would lengthen further.
 */
const MAX_SHARE_OF_ELECTION = 1 / 5;

const SYNC_TIME: Method<"sync", number> = {
  code: RPC.syncTime,
  isUrgent: true,
  writeRequest: () => {},
  readRequest: () => "sync",
  writeReply: (to, syncMs) => to.count(Math.round(syncMs)),
  readReply: from => from.count("sync time"),
};

export interface DistancePorts {
  readonly log: Pick<ReplicatedLog, "members" | "leadership" | "status">;
  readonly rpc: Pick<PeerRpc, "call" | "serve">;
  readonly time: Pick<NodeTime, "nowMs">;
  readonly self: () => NodeId;
  readonly limits: { readonly electionTimeoutMs: number };
}

interface Voter {
  readonly roundTrip: RecentMinimum;
  /** Null if the voter is down. A release that does not report its disk counts as slow. */
  syncMs: number | null;
}

export class Distance {
  readonly #ports: DistancePorts;
  /** The other voters. */
  #voters = new Map<NodeId, Voter>();
  #ownSyncMs = 0;
  #probedMs = Number.NEGATIVE_INFINITY;

  constructor(ports: DistancePorts) {
    this.#ports = ports;
    ports.rpc.serve(SYNC_TIME, (_, respond) => respond(ports.log.status().syncMs ?? 0));
  }

  commitMs(): number {
    const { log, time, limits } = this.#ports;
    if (time.nowMs() - this.#probedMs >= PROBE_EVERY_MS) this.#probe();
    const capped = (ms = 0): number =>
      Math.min(ms, MAX_SHARE_OF_ELECTION * limits.electionTimeoutMs);
    const { leader } = log.leadership();
    const toLeaderMs = leader === null ? 0 : this.#voters.get(leader)?.roundTrip.value;
    // Every commit needs the farthest voter while the nearer ones are down or catching up.
    let farthestMs = 0;
    const syncsMs = [this.#ownSyncMs];
    for (const { roundTrip, syncMs } of this.#voters.values()) {
      farthestMs = Math.max(farthestMs, roundTrip.value);
      if (syncMs !== null) syncsMs.push(syncMs);
    }
    const majority = Math.floor((this.#voters.size + 1) / 2) + 1;
    const syncMs = syncsMs.sort((a, b) => a - b)[Math.min(majority, syncsMs.length) - 1];
    // An entry may wait for the sync that is in progress before its own sync begins.
    return capped(toLeaderMs) + capped(farthestMs) + 2 * capped(syncMs);
  }

  #probe(): void {
    const { log, rpc, time, self } = this.#ports;
    const sentMs = time.nowMs();
    this.#probedMs = sentMs;
    this.#ownSyncMs = log.status().syncMs ?? 0;
    const others = log.members().filter(({ id, role }) => role === "voter" && id !== self());
    const voterOf = (id: NodeId): Voter =>
      this.#voters.get(id) ?? { roundTrip: new RecentMinimum(), syncMs: null };
    this.#voters = new Map(others.map(({ id }) => [id, voterOf(id)]));
    for (const [id, voter] of this.#voters) {
      // Older releases answer this request too. The time in its reply is not needed.
      rpc.call(id, WALL_CLOCK, "now", reply => {
        if (reply !== null) voter.roundTrip.add(time.nowMs() - sentMs, time.nowMs());
        voter.syncMs = reply === null ? null : (voter.syncMs ?? Number.POSITIVE_INFINITY);
      });
      rpc.call(id, SYNC_TIME, "sync", syncMs => {
        voter.syncMs = syncMs ?? voter.syncMs;
      });
    }
  }
}
