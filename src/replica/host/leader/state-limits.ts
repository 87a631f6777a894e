/**
 * Replicated limits that the leader sets through the log.
 *
 * The state must fit in the heap of every member, so that writes fail with `STATE_FULL` before a
 * process runs out of memory. The leader asks each member how much state the member can hold, and
 * uses the minimum. The leader raises the limit only when all members have replied, because an
 * absent member must be able to load the state when it returns.
 *
 * The leader's configuration determines how much history is kept.
 */
import type { NodeId, Term } from "../../../base/ids.js";
import { type CommandOf, STATE_LIMITS } from "../../../state/index.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { OF_CLUSTER } from "../../kernel/permissions/caller.js";
import type { Method } from "../../kernel/rpc/method.js";
import { RPC } from "../../kernel/rpc/wire.js";
import { fittingState, type LiveHeap, NEVER_MEASURED } from "./fitting-state.js";

/** The history size is limited to the state size limit divided by this number. */
const HISTORY_SHARE = 16;
/** Replaces `HISTORY_SHARE` if an operator has configured a larger history. */
const WANTED_HISTORY_SHARE = 4;
/** The time between two rounds of requests. */
const ASK_EVERY_MS = 1_000;
/**
 * The heap usage of one lease timer on the leader (`features/leases/lease-clock.ts`). Followers
 * count the timers too, because a follower needs room for all timers if it becomes the leader.
 */
const TIMER_BYTES = 210;
/** The limit is not changed by less than this fraction, unless the state is full. */
const NOTABLE = 1 / 32;

/** The reply of a member that has not loaded the state yet. */
const NOT_KNOWN = 0;

const FITTING: Method<"fitting", number> = {
  code: RPC.fittingState,
  isUrgent: false,
  writeRequest: () => {},
  readRequest: () => "fitting",
  writeReply: (to, bytes) => to.count(bytes),
  readReply: from => from.count("fitting state"),
};

type Wanted = Omit<CommandOf<"system.configure">, "kind">;

const usualHistory = (maxStateBytes: number): number =>
  Math.min(STATE_LIMITS.historyBytes, Math.floor(maxStateBytes / HISTORY_SHARE));

export class StateLimits {
  readonly #core: ReplicaCore;
  readonly #liveHeap: () => LiveHeap;
  /** The garbage collection count at the time when `#fitting` was computed. */
  #collections = -1;
  /** The heap usage and the entry format from which `#fitting` was computed. */
  #measured = NEVER_MEASURED;
  #format = 0;
  #fitting = 0;
  #leads = false;
  #isLoading = false;
  /** The largest state that each other member can hold, according to its last reply. */
  readonly #replies = new Map<NodeId, number>();
  #askAtMs = 0;
  #isProposed = false;

  constructor(core: ReplicaCore, liveHeap: () => LiveHeap) {
    this.#core = core;
    this.#liveHeap = liveHeap;
    core.rpc.serve(FITTING, (_, respond) => {
      const isKnown = !this.#isLoading && core.machine.appliedIndex > 0;
      respond(isKnown ? this.#fittingHere() : NOT_KNOWN);
    });
  }

  /**
   * Called while a snapshot is being loaded. The heap then also holds the partly loaded state, so
   * heap measurements do not reflect the size of the current state.
   */
  loading(): void {
    this.#isLoading = true;
  }

  /** Called when the snapshot's state is in use. Earlier heap measurements no longer apply. */
  loaded(): void {
    this.#isLoading = false;
    this.#collections = this.#liveHeap().collections;
    this.#measured = NEVER_MEASURED;
    this.#computeFitting();
  }

  /**
   * Proposes the limits. Call this when the node begins to serve. If the proposal fails, the next
   * leader tries again.
   */
  begin(term: Term): void {
    this.#replies.clear();
    this.#askAtMs = 0;
    this.#isProposed = false;
    const { historyRevisions } = this.#core.limits;
    const revisions = historyRevisions === null ? {} : { historyRevisions };
    this.#configure(term, { ...this.#limitsFor(this.#wantedBytes()), ...revisions });
  }

  /** `term` is the term in which this node is the serving leader, or null if it is not. */
  tick(term: Term | null, nowMs: number): void {
    this.#leads = term !== null;
    const { heapBytes } = this.#core.limits;
    if (this.#isLoading || heapBytes === Number.POSITIVE_INFINITY) return;
    // Measure immediately, so that the heap size and the state size are from the same moment.
    this.#fittingHere();
    if (term === null || nowMs < this.#askAtMs) return;
    this.#askAtMs = nowMs + ASK_EVERY_MS;
    this.#ask(term);
    const wanted = this.#wantedBytes();
    if (wanted !== null) this.#configure(term, this.#limitsFor(wanted));
  }

  #fittingHere(): number {
    const { copies, machine } = this.#core;
    const live = this.#liveHeap();
    const isNew = live.collections !== this.#collections;
    if (isNew) {
      this.#collections = live.collections;
      const timerBytes = this.#leads ? 0 : machine.counters().leases * TIMER_BYTES;
      this.#measured = { ...live, bytes: copies.withoutCopies(live.bytes) + timerBytes };
    }
    // A newer format may count more bytes for the same heap.
    if (isNew || machine.entryFormat !== this.#format) this.#computeFitting();
    return this.#fitting;
  }

  #computeFitting(): void {
    const { copies, machine, limits } = this.#core;
    const counters = machine.counters();
    // Data that is deleted while a copy is held stays in the heap. If it were not counted, each
    // deletion would lower the limit, which would make the run history drop even more.
    const stateBytes = Math.max(counters.stateBytes, copies.retainedBytes);
    this.#format = machine.entryFormat;
    this.#fitting = fittingState(limits.heapBytes, this.#measured, { ...counters, stateBytes });
  }

  #others(): readonly NodeId[] {
    const { log } = this.#core;
    const self = log.status().nodeId;
    return log
      .members()
      .map(({ id }) => id)
      .filter(id => id !== self);
  }

  #ask(term: Term): void {
    const { log, rpc } = this.#core;
    for (const id of this.#others()) {
      rpc.call(id, FITTING, "fitting", bytes => {
        if (bytes === null || bytes === NOT_KNOWN || log.leadership().term !== term) return;
        this.#replies.set(id, bytes);
      });
    }
  }

  /** Returns null if the limit should not change. */
  #wantedBytes(): number | null {
    const { machine, limits } = this.#core;
    if (limits.heapBytes === Number.POSITIVE_INFINITY) return null;
    const present = machine.limits.maxStateBytes;
    const others = this.#others().map(id => this.#replies.get(id) ?? present);
    const wanted = Math.min(this.#fittingHere(), ...others);
    const isNotable = Math.abs(wanted - present) > NOTABLE * present;
    const isFull = wanted < present && wanted <= machine.counters().stateBytes;
    return isNotable || isFull ? wanted : null;
  }

  /** `wanted` is the new limit on the state, or null to keep the current limit. */
  #limitsFor(wanted: number | null): Wanted {
    const { historyBytes } = this.#core.limits;
    const maxStateBytes = wanted ?? this.#core.machine.limits.maxStateBytes;
    const state = wanted === null ? {} : { maxStateBytes, historyBytes: usualHistory(wanted) };
    if (historyBytes === null) return state;
    const most = Math.floor(maxStateBytes / WANTED_HISTORY_SHARE);
    return { ...state, historyBytes: Math.min(historyBytes, most) };
  }

  #configure(term: Term, wanted: Wanted): void {
    const { limits, areLimitsPostponed } = this.#core.machine;
    const names = Object.keys(wanted) as (keyof typeof wanted)[];
    if (this.#isProposed || areLimitsPostponed) return;
    if (names.every(name => wanted[name] === limits[name])) return;
    this.#isProposed = true;
    const ended = () => {
      this.#isProposed = false;
    };
    const proposer = { caller: OF_CLUSTER, applied: ended, failed: ended };
    const command = { kind: "system.configure", ...wanted } as const;
    if (this.#core.propose(command, null, proposer, true, term) !== null) ended();
  }
}
