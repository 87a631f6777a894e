/**
 * Estimates how long a write from this node takes in an idle cluster, from the round trips to the
 * other voters and the latency of this node's disk. The probes are urgent messages, so they do not
 * wait behind log entries. They are sent only while the estimate is in use.
 */
import type { NodeId } from "../../../base/ids.js";
import { RecentMinimum } from "../../../base/recent-minimum.js";
import type { ReplicatedLog } from "../../../log/port/index.js";
import type { PeerRpc } from "../rpc/peer-rpc.js";
import type { NodeTime } from "./time.js";
import { WALL_CLOCK } from "./trusted-clock.js";

const PROBE_EVERY_MS = 1_000;
/**
 * The manual asks for an election timeout of ten round trips. A much longer round trip is more
 * likely the queue of a saturated router, which more writes in flight would lengthen further.
 */
const MAX_SHARE_OF_ELECTION = 1 / 5;

export interface DistancePorts {
  readonly log: Pick<ReplicatedLog, "members" | "leadership" | "status">;
  readonly rpc: Pick<PeerRpc, "call">;
  readonly time: Pick<NodeTime, "nowMs">;
  readonly self: () => NodeId;
  readonly limits: { readonly electionTimeoutMs: number };
}

export class Distance {
  readonly #ports: DistancePorts;
  #roundTrips = new Map<NodeId, RecentMinimum>();
  #syncMs = 0;
  #probedMs = Number.NEGATIVE_INFINITY;

  constructor(ports: DistancePorts) {
    this.#ports = ports;
  }

  commitMs(): number {
    const { log, time, limits } = this.#ports;
    if (time.nowMs() - this.#probedMs >= PROBE_EVERY_MS) this.#probe();
    const capped = (ms: number): number =>
      Math.min(ms, MAX_SHARE_OF_ELECTION * limits.electionTimeoutMs);
    const { leader } = log.leadership();
    const toLeaderMs = leader === null ? 0 : (this.#roundTrips.get(leader)?.value ?? 0);
    // Every commit needs the farthest voter while the nearer ones are down or catching up.
    let farthestMs = 0;
    for (const { value } of this.#roundTrips.values()) farthestMs = Math.max(farthestMs, value);
    // An entry may wait for the sync that is in progress before its own sync begins.
    return capped(toLeaderMs) + capped(farthestMs) + 2 * capped(this.#syncMs);
  }

  #probe(): void {
    const { log, rpc, time, self } = this.#ports;
    const sentMs = time.nowMs();
    this.#probedMs = sentMs;
    this.#syncMs = log.status().syncMs ?? 0;
    const voters = log.members().filter(({ id, role }) => role === "voter" && id !== self());
    this.#roundTrips = new Map(
      voters.map(({ id }) => [id, this.#roundTrips.get(id) ?? new RecentMinimum()]),
    );
    // Older releases answer this request too. The time in its reply is not needed.
    for (const [id, roundTrip] of this.#roundTrips)
      rpc.call(id, WALL_CLOCK, "now", reply => {
        if (reply !== null) roundTrip.add(time.nowMs() - sentMs, time.nowMs());
      });
  }
}
