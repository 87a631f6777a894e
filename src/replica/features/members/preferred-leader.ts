/**
 * Moves leadership to a member that runs with `--preferred-leader`. Such a member keeps offering to
 * lead, and a leader that is not preferred itself decides. The leader also remembers earlier
 * attempts, because a preferred member that keeps crashing would forget them.
 */
import { allowingForElection } from "../../../base/election-timing.js";
import type { NodeId } from "../../../base/ids.js";
import type { LogMember } from "../../../log/port/index.js";
import type { ReplicaOptions } from "../../host/options.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { KEEP_LEADERSHIP, OFFER_TO_LEAD, type Offer } from "./leader-offers.js";

/** A healthy member reports a committed entry as applied within this many intervals of offers. */
const MAX_LAG_OFFERS = 2.5;
const MAX_BACKOFF_MS = 3_600_000;
/** How long a leader that an operator has chosen declines all offers. */
const CHOSEN_FOR_MS = 3_600_000;

/** An uninterrupted period in which a preferred member has kept up with this leader. */
interface Probation {
  readonly term: number;
  readonly boot: number;
  readonly sinceMs: number;
  /** The member must report `dueIndex` as applied by `dueMs`. */
  dueIndex: number;
  dueMs: number;
}

/** The time after a transfer to a member in which this node attempts no further transfer to it. */
interface Backoff {
  readonly lengthMs: number;
  readonly untilMs: number;
}

export class PreferredLeader {
  readonly #core: ReplicaCore;
  readonly #isPreferred: boolean;
  readonly #note: (message: string) => void;
  readonly #probations = new Map<NodeId, Probation>();
  readonly #backoffs = new Map<NodeId, Backoff>();
  #chosen = { term: 0, untilMs: 0 };
  #nextOfferMs = 0;
  #isStopping = false;

  constructor(core: ReplicaCore, options: Pick<ReplicaOptions, "isPreferredLeader" | "onInfo">) {
    this.#core = core;
    this.#isPreferred = options.isPreferredLeader ?? false;
    this.#note = options.onInfo ?? (() => {});
    core.rpc.serve(OFFER_TO_LEAD, (offer, respond) => {
      respond(true);
      if (!this.#isPreferred) this.#consider(offer);
    });
    core.rpc.serve(KEEP_LEADERSHIP, (term, respond) => {
      respond(true);
      this.#chosen = { term, untilMs: core.time.nowMs() + CHOSEN_FOR_MS };
    });
  }

  /** Called when a shutdown begins, while the node is still serving. */
  stop(): void {
    this.#isStopping = true;
  }

  tick(nowMs: number): void {
    if (!this.#isPreferred || nowMs < this.#nextOfferMs || !this.#isRunning) return;
    const { boot, limits, log, rpc } = this.#core;
    this.#nextOfferMs = nowMs + limits.leaderOfferMs;
    const { nodeId: member, leader, appliedIndex } = log.status();
    if (leader === null || leader === member) return;
    const offer = { member, boot, appliedIndex, connectedVoters: this.#connectedVoters() };
    rpc.call(leader, OFFER_TO_LEAD, offer, () => {});
  }

  get #isRunning(): boolean {
    return !this.#isStopping && this.#core.life.phase === "running";
  }

  #voter(member: number): LogMember | undefined {
    return this.#core.log.members().find(({ id, role }) => id === member && role === "voter");
  }

  #connectedVoters(): number {
    const { peers } = this.#core.log.status();
    return peers.filter(({ id, connected }) => connected && this.#voter(id) !== undefined).length;
  }

  #consider(offer: Offer): void {
    const { limits, log, time, wall } = this.#core;
    const { serving, term } = log.leadership();
    const member = this.#voter(offer.member);
    if (!this.#isRunning || !serving || member === undefined) return;
    // A leader with a wrong clock would transfer its leadership back
    // (`features/jobs/scheduler.ts`).
    if (offer.connectedVoters < this.#connectedVoters() || wall.view().wrong.has(member.id)) {
      this.#probations.delete(member.id);
      return;
    }
    const nowMs = time.nowMs();
    if (this.#healthyForMs(member.id, offer, nowMs) < limits.preferredAfterMs) return;
    if (term === this.#chosen.term && nowMs < this.#chosen.untilMs) return;
    if (nowMs >= (this.#backoffs.get(member.id)?.untilMs ?? 0)) this.#transfer(member, nowMs);
  }

  /** Records an offer. Returns the length of the member's probation, or 0 while the member lags. */
  #healthyForMs(id: NodeId, { boot, appliedIndex }: Offer, nowMs: number): number {
    const { limits, log } = this.#core;
    const { term, commitIndex } = log.status();
    const lagMs = allowingForElection(
      MAX_LAG_OFFERS * limits.leaderOfferMs,
      limits.electionTimeoutMs,
    );
    const dueMs = nowMs + lagMs;
    const probation = this.#probations.get(id);
    if (probation?.term !== term || probation.boot !== boot || nowMs > probation.dueMs) {
      this.#probations.set(id, { term, boot, sinceMs: nowMs, dueIndex: commitIndex, dueMs });
      return 0;
    }
    if (appliedIndex < probation.dueIndex) return 0;
    probation.dueIndex = commitIndex;
    probation.dueMs = dueMs;
    return nowMs - probation.sinceMs;
  }

  /** A failed attempt counts too, because it blocks writes for an election timeout. */
  #transfer({ id, name }: LogMember, nowMs: number): void {
    const { limits, log } = this.#core;
    for (const [member, { untilMs }] of this.#backoffs)
      if (nowMs > untilMs + MAX_BACKOFF_MS) this.#backoffs.delete(member);
    const lastMs = this.#backoffs.get(id)?.lengthMs ?? limits.preferredAfterMs;
    const lengthMs = Math.min(2 * lastMs, MAX_BACKOFF_MS);
    this.#backoffs.set(id, { lengthMs, untilMs: nowMs + lengthMs });
    // The offer of another preferred member must not redirect this transfer.
    this.#probations.clear();
    this.#note(`transferring leadership to the preferred leader ${name}`);
    log.transferLeadership(id, () => {});
  }
}
