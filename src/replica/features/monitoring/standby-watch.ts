/**
 * Measures how far each standby is behind. The measure is what a takeover would lose: the committed
 * entries that the standby has not stored. Only the leader knows that, from the standby's
 * acknowledgements. Asking the standby would not work, because its replies are late or missing
 * exactly when it lags. An idle cluster commits nothing, so its standby is never behind.
 */
import type { NodeId } from "../../../base/ids.js";
import type { LogStatus, ReplicatedLog } from "../../../log/port/index.js";

const LOOK_EVERY_MS = 250;
const MAX_SAMPLES = 512;

export interface StandbyLag {
  readonly id: NodeId;
  /** How long the standby has been disconnected from this node, or 0 if it is connected. */
  readonly awayMs: number;
  /** The age of the oldest committed entry that the standby lacks, counted within this term. */
  readonly behindMs: number;
  /** The number of those entries, or 0 if the standby has confirmed nothing to this leader. */
  readonly behindEntries: number;
}

/** The commit index at a point in time. */
interface Sample {
  readonly atMs: number;
  readonly index: number;
}

interface Standby {
  seenMs: number;
  /** The samples that the standby has not reached, oldest first. */
  missing: Sample[];
}

const isConnected = ({ peers }: LogStatus, id: NodeId): boolean =>
  peers.some(peer => peer.id === id && peer.connected);

export class StandbyWatch {
  readonly #log: Pick<ReplicatedLog, "status" | "members">;
  #standbys = new Map<NodeId, Standby>();
  #nextLookMs = 0;

  constructor(log: Pick<ReplicatedLog, "status" | "members">) {
    this.#log = log;
  }

  /** Followers track the connections too, so that an election does not reset `awayMs`. */
  tick(nowMs: number): void {
    if (nowMs < this.#nextLookMs) return;
    this.#nextLookMs = nowMs + LOOK_EVERY_MS;
    const members = this.#log.members().filter(({ standby }) => standby);
    if (members.length === 0 && this.#standbys.size === 0) return;
    const status = this.#log.status();
    this.#standbys = new Map(members.map(({ id }) => [id, this.#look(id, status, nowMs)]));
  }

  #look(id: NodeId, status: LogStatus, nowMs: number): Standby {
    const before = this.#standbys.get(id) ?? { seenMs: nowMs, missing: [] };
    const seenMs = isConnected(status, id) ? nowMs : before.seenMs;
    const stored = status.followers?.find(each => each.id === id)?.match;
    if (stored === undefined) return { seenMs, missing: [] };
    const missing = before.missing.filter(({ index }) => index > stored);
    if (status.commitIndex > (missing.at(-1)?.index ?? stored))
      missing.push({ atMs: nowMs, index: status.commitIndex });
    // Thinning keeps the oldest sample, so the lag of a long outage stays exact.
    const isFull = missing.length > MAX_SAMPLES;
    return { seenMs, missing: isFull ? missing.filter((_, at) => at % 2 === 0) : missing };
  }

  /** Returns an empty list unless this node is the leader. */
  lags(nowMs: number): StandbyLag[] {
    const status = this.#log.status();
    const members = this.#log.members();
    const standbys = (status.followers ?? []).filter(({ id }) =>
      members.some(member => member.id === id && member.standby),
    );
    return standbys.map(({ id, match: stored }) => {
      const { seenMs = nowMs, missing = [] } = this.#standbys.get(id) ?? {};
      const oldest = missing.find(({ index }) => index > stored);
      return {
        id,
        awayMs: isConnected(status, id) ? 0 : Math.max(1, Math.round(nowMs - seenMs)),
        behindMs: oldest === undefined ? 0 : Math.round(nowMs - oldest.atMs),
        behindEntries: stored === 0 ? 0 : Math.max(0, status.commitIndex - stored),
      };
    });
  }
}
