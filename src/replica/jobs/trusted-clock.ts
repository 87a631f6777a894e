/**
 * The wall clock by which the leader decides that runs are due. A job's last due time never
 * decreases, so a leader whose clock is a year ahead would silence every job for a year. The leader
 * therefore compares its clock with the other members' clocks before it uses it:
 *
 * - If a majority agrees with the leader, the clock is used.
 * - If a majority agrees on a different time, the leader transfers leadership to one of them.
 * - If no majority agrees, for example because a member is down, the earliest of the clocks is
 *   used. A run that is due late can be made up for, but a time that was used too early is lost.
 * - A single node uses its clock, but believes a jump of more than an hour only after ten minutes.
 *   Until then, the time continues from before the jump.
 */
import type { NodeId } from "../../base/ids.js";
import type { ReplicatedLog } from "../../log/port/index.js";
import type { Method } from "../rpc/method.js";
import type { PeerRpc } from "../rpc/peer-rpc.js";
import { RPC } from "../rpc/wire.js";
import type { NodeTime } from "../time.js";

/** Clocks that differ by at most this much agree. */
const TOLERANCE_MS = 5_000;
/** The leader compares again after this time, and at once if its clock changes by `STEP_MS`. */
const COMPARE_EVERY_MS = 30_000;
const STEP_MS = 1_000;
/** The leader waits this long for a member's reply, and this long between attempts to transfer. */
const PATIENCE_MS = 1_000;
const JUMP_MS = 3_600_000;
const BELIEVE_AFTER_MS = 600_000;

const WALL_CLOCK: Method<"now", number> = {
  code: RPC.wallClock,
  isUrgent: true,
  writeRequest: () => {},
  readRequest: () => "now",
  writeReply: (to, wallMs) => to.count(wallMs),
  readReply: from => from.count("wall time"),
};

export interface TrustedClockPorts {
  readonly log: Pick<ReplicatedLog, "members" | "transferLeadership">;
  readonly rpc: PeerRpc;
  readonly time: NodeTime;
  readonly self: () => NodeId;
  readonly warn: (message: string) => void;
  /** Called when a comparison has ended, so that `nowMs` may have a different result. */
  readonly compared: () => void;
}

/** A clock is described by its offset, which is its wall time minus this node's monotonic time. */
interface Comparison {
  readonly startedMs: number;
  readonly offsetMs: number;
  readonly others: Map<NodeId, number>;
  missing: number;
  verdict: "agreed" | "outvoted" | "unanswered" | "undecided" | null;
}

export class TrustedClock {
  readonly #ports: TrustedClockPorts;
  /** The offset of this node's clock, without a jump that is not believed yet. */
  #believedMs: number;
  #jumpedAtMs: number | null = null;
  #comparison: Comparison | null = null;
  /** The last comparison with a result, which holds until the next one has a result. */
  #previous: Comparison | null = null;

  constructor(ports: TrustedClockPorts) {
    this.#ports = ports;
    this.#believedMs = this.#offsetMs();
    ports.rpc.serve(WALL_CLOCK, (_, respond) => respond(ports.time.wallMs()));
  }

  /** Follows this node's clock. Every node does so all the time, because it may become leader. */
  observe(): void {
    const nowMs = this.#ports.time.nowMs();
    const offsetMs = this.#offsetMs();
    if (Math.abs(offsetMs - this.#believedMs) > JUMP_MS) {
      this.#jumpedAtMs ??= nowMs;
      if (nowMs - this.#jumpedAtMs < BELIEVE_AFTER_MS) return;
    }
    this.#believedMs = offsetMs;
    this.#jumpedAtMs = null;
  }

  /** Forgets the comparisons. Called when the leadership changes. */
  reset(): void {
    this.#comparison = null;
    this.#previous = null;
  }

  /** Returns the time, or null if no run may be made due at the moment. Only the leader calls it. */
  nowMs(): number | null {
    this.observe();
    const { time } = this.#ports;
    const wallMs = time.wallMs();
    const nowMs = time.nowMs();
    const isCurrent = (one: Comparison | null): one is Comparison =>
      one !== null && Math.abs(wallMs - nowMs - one.offsetMs) <= STEP_MS;
    let last = this.#comparison;
    if (last?.verdict === null && nowMs - last.startedMs >= PATIENCE_MS) this.#decide(last, true);
    const validMs = last?.verdict === "agreed" ? COMPARE_EVERY_MS : PATIENCE_MS;
    if (!isCurrent(last) || nowMs - last.startedMs >= validMs) last = this.#compare();
    const isOpen = last.verdict === null || last.verdict === "unanswered";
    const known = isOpen ? this.#previous : last;
    if (!isCurrent(known) || known.verdict === "outvoted") return null;
    if (known.verdict === "agreed") return wallMs;
    const others = [...known.others.values()].map(offsetMs => nowMs + offsetMs + TOLERANCE_MS);
    return Math.min(this.believedMs(), ...others);
  }

  /** Returns this node's wall time, without a jump that is not believed yet. */
  believedMs(): number {
    this.observe();
    const { time } = this.#ports;
    return this.#jumpedAtMs === null ? time.wallMs() : time.nowMs() + this.#believedMs;
  }

  #offsetMs(): number {
    const { time } = this.#ports;
    return time.wallMs() - time.nowMs();
  }

  #compare(): Comparison {
    const { log, rpc, self, time } = this.#ports;
    const voters = log.members().filter(({ id, role }) => role === "voter" && id !== self());
    const comparison: Comparison = {
      startedMs: time.nowMs(),
      offsetMs: this.#offsetMs(),
      others: new Map(),
      missing: voters.length,
      verdict: null,
    };
    const { verdict = null } = this.#comparison ?? {};
    if (verdict !== null && verdict !== "unanswered") this.#previous = this.#comparison;
    this.#comparison = comparison;
    this.#decide(comparison, false);
    for (const { id } of voters) {
      rpc.call(id, WALL_CLOCK, "now", wallMs => {
        comparison.missing--;
        // A slow reply would make the member's clock appear to be behind.
        const isPrompt = time.nowMs() - comparison.startedMs <= PATIENCE_MS;
        if (wallMs !== null && isPrompt) comparison.others.set(id, wallMs - time.nowMs());
        if (this.#comparison !== comparison || comparison.verdict !== null) return;
        this.#decide(comparison, false);
        if (comparison.verdict !== null) this.#ports.compared();
      });
    }
    return comparison;
  }

  #decide(comparison: Comparison, isLast: boolean): void {
    const { log, warn } = this.#ports;
    const majority =
      Math.floor(log.members().filter(({ role }) => role === "voter").length / 2) + 1;
    const offsets = [comparison.offsetMs, ...comparison.others.values()];
    const hasMajority = (offsetMs: number): boolean =>
      offsets.filter(other => Math.abs(other - offsetMs) <= TOLERANCE_MS).length >= majority;
    if (hasMajority(comparison.offsetMs) && offsets.length > 1) {
      comparison.verdict = "agreed";
      this.#believedMs = comparison.offsetMs;
      return;
    }
    const successor = [...comparison.others].find(([, offsetMs]) => hasMajority(offsetMs));
    if (successor === undefined) {
      const isAlone = offsets.length === 1 && majority > 1;
      if (isLast || comparison.missing === 0)
        comparison.verdict = isAlone ? "unanswered" : "undecided";
      return;
    }
    comparison.verdict = "outvoted";
    const [id, offsetMs] = successor;
    const seconds = Math.round((comparison.offsetMs - offsetMs) / 1000);
    if (this.#previous?.verdict !== "outvoted")
      warn(
        `this node's clock is ${Math.abs(seconds)} s ${seconds > 0 ? "ahead of" : "behind"} the ` +
          "majority's. It is transferring leadership, so that jobs run on time. Check NTP on this host",
      );
    log.transferLeadership(id, () => {});
  }
}
