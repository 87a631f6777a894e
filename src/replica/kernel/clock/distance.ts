/**
 * Estimates how long a write from this node takes if nothing is queued ahead of it, from the
 * voters' round trips and disks. The probes are urgent messages, so they do not wait behind log
 * entries. They are sent only while the estimate is in use.
 */
import { DEFAULT_ELECTION_TIMING } from "../../../base/election-timing.js";
import type { NodeId } from "../../../base/ids.js";
import type { ReplicatedLog } from "../../../log/port/index.js";
import type { Method } from "../rpc/method.js";
import type { PeerRpc } from "../rpc/peer-rpc.js";
import { RPC } from "../rpc/wire.js";
import type { NodeTime } from "./time.js";

const PROBE_EVERY_MS = 1_000;
/** The shortest round trip rises by 2 ms a second, so that it follows a longer route. */
const RISE = 0.002;
/** No sites are farther apart. A longer election timeout allows for stalls, not for distance. */
const MAX_ROUND_TRIP_MS = 300;

const SYNC_TIME: Method<"sync", number> = {
  code: RPC.syncTime,
  isUrgent: true,
  writeRequest: () => {},
  readRequest: () => "sync",
  writeReply: (to, syncMs) => to.count(Math.round(syncMs)),
  readReply: from => from.count("sync time"),
};

export interface DistancePorts {
  readonly log: Pick<ReplicatedLog, "members" | "status">;
  readonly rpc: Pick<PeerRpc, "call" | "serve">;
  readonly time: Pick<NodeTime, "nowMs">;
  readonly limits: { readonly electionTimeoutMs: number };
}

interface Sample {
  readonly roundTripMs: number;
  /** The shortest recent round trip. Queues lengthen the other samples. */
  readonly shortestMs: number;
  readonly syncMs: number;
}

export class Distance {
  readonly #ports: DistancePorts;
  readonly #allowedMs: number;
  /** The other voters that have answered their last probe. */
  readonly #samples = new Map<NodeId, Sample>();
  #probedMs = Number.NEGATIVE_INFINITY;
  #own = { leader: null as NodeId | null, majority: 1, syncMs: 0 };

  constructor(ports: DistancePorts) {
    this.#ports = ports;
    // The manual asks for ten round trips. A shorter timeout makes no disk or CPU faster.
    const { electionTimeoutMs } = DEFAULT_ELECTION_TIMING;
    const timeoutMs = Math.max(ports.limits.electionTimeoutMs, electionTimeoutMs);
    this.#allowedMs = Math.min(timeoutMs / 10, MAX_ROUND_TRIP_MS);
    ports.rpc.serve(SYNC_TIME, (_, respond) => respond(ports.log.status().syncMs ?? 0));
  }

  /** In the worst case, replication takes at least the allowed round trip. */
  commitMs(isWorstCase: boolean): number {
    if (this.#ports.time.nowMs() - this.#probedMs >= PROBE_EVERY_MS) this.#probe();
    const { leader, majority, syncMs } = this.#own;
    const samples = [...this.#samples.values()];
    // A much longer time is more likely a queue, which more writes in flight would lengthen.
    const capped = (ms: number): number => Math.min(ms, 2 * this.#allowedMs);
    // Every commit needs the farthest voter while the nearer ones are down or catching up.
    const limitMs = capped(Math.max(this.#allowedMs, ...samples.map(one => one.shortestMs)));
    const farthestMs = isWorstCase ? limitMs : Math.max(0, ...samples.map(one => one.roundTripMs));
    const toLeaderMs = leader === null ? 0 : (this.#samples.get(leader)?.roundTripMs ?? limitMs);
    const syncsMs = [syncMs, ...samples.map(one => one.syncMs)].sort((a, b) => a - b);
    // An entry may wait for the sync that is in progress before its own sync begins.
    const diskMs = 2 * capped(syncsMs.slice(0, majority).at(-1) ?? 0);
    return Math.min(toLeaderMs, limitMs) + Math.min(farthestMs, limitMs) + diskMs;
  }

  #probe(): void {
    const { log, rpc, time } = this.#ports;
    const sentMs = time.nowMs();
    const riseMs = RISE * (sentMs - this.#probedMs);
    this.#probedMs = sentMs;
    const { nodeId, leader, syncMs = 0 } = log.status();
    const voters = log.members().flatMap(({ id, role }) => (role === "voter" ? [id] : []));
    const majority = Math.floor(voters.length / 2) + 1;
    this.#own = { leader: leader === nodeId ? null : leader, majority, syncMs };
    for (const id of this.#samples.keys()) if (!voters.includes(id)) this.#samples.delete(id);
    for (const id of voters.filter(voter => voter !== nodeId))
      rpc.call(id, SYNC_TIME, "sync", reply => {
        const roundTripMs = time.nowMs() - sentMs;
        const earlierMs = this.#samples.get(id)?.shortestMs ?? roundTripMs;
        const shortestMs = Math.min(roundTripMs, earlierMs + riseMs);
        if (reply === null) this.#samples.delete(id);
        else this.#samples.set(id, { roundTripMs, shortestMs, syncMs: reply });
      });
  }
}
