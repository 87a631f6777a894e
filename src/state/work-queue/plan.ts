/**
 * Plans pushes, acknowledgements and sequence allocations that must happen atomically. Each step is
 * validated when it is planned and sees the earlier steps. Nothing is modified until `commit`
 * applies the steps in order.
 */

import { assert } from "../../base/assert.js";
import { budgetFull } from "../budget/room.js";
import { type Purpose, stricter } from "../budget/shares.js";
import { charged } from "../budget/size.js";
import { dedupeKeySurcharge, itemSurcharge, SURCHARGE } from "../budget/surcharges.js";
import { type Refusal, refuse } from "../command/result.js";
import { SINCE } from "../formats.js";
import { checkPlainName, checkValue, invalid } from "../kv/check.js";
import { checkShown } from "../lease/lease-commands.js";
import type { ReplicatedState } from "../replicated-state.js";
import type { SequenceResult } from "../sequence/declarations.js";
import { type ClaimedItems, SequencePlan } from "../sequence/plan.js";
import type { IssuedNumbers } from "../sequence/sequences.js";
import { enqueue, remove } from "./changes.js";
import type { ItemAckedResult, PushedResult } from "./declarations.js";
import { withDoubtedTime } from "./doubted-time.js";
import { endClaimLease } from "./due.js";
import { inTenant, itemBytes, NO_NUMBERS, numbersBytes, type QueueItem } from "./item.js";
import { reportBacklog } from "./reports.js";
import { DEFAULT_SETTINGS, MAX_DELAY_MS } from "./settings.js";
import { queuesShare } from "./share.js";
import type { ClaimRef, PushedItem, QueueStep } from "./step-codec.js";
import { TenantPlan } from "./tenants/push-plan.js";
import { SHARED } from "./tenants/tenant.js";
import { tenantBytes, tenantToJoin } from "./tenants/tenant-table.js";
import { transition } from "./transition.js";
import type { WorkQueue } from "./work-queue.js";

// These limits affect the results of commands, so they are part of the log entry format.
const MAX_PUSHED = 1_000;
const MAX_DEDUPE_MS = 604_800_000;
const DEDUPE_MS = 600_000;

type Push = Extract<QueueStep, { readonly op: "push" }>;
type Ack = Extract<QueueStep, { readonly op: "ack" }>;

export class QueuePlan implements ClaimedItems {
  readonly #state: ReplicatedState;
  readonly #doubtedMs: number;
  readonly #steps: (() => void)[] = [];
  /** The tokens of the claims that are acknowledged. */
  readonly #acked = new Set<number>();
  readonly #leases: string[] = [];
  /** The change in the number of items of each affected queue. */
  readonly #sizes = new Map<string, number>();
  /**
   * The sequence numbers that will be bound to each item, indexed by the token of the item's claim.
   */
  readonly #numbers = new Map<number, readonly IssuedNumbers[]>();
  #sequences: SequencePlan | null = null;
  #tenants: TenantPlan | null = null;
  #pushed = 0;
  #changes = 0;
  /** The growth of queues, without surcharges. */
  #growth = 0;
  #surcharge = 0;
  #purpose: Purpose = "cleanup";

  constructor(state: ReplicatedState, doubtedMs: number) {
    this.#state = state;
    this.#doubtedMs = doubtedMs;
  }

  get sequences(): SequencePlan {
    this.#sequences ??= new SequencePlan(this.#state, this);
    return this.#sequences;
  }

  /** The number of items and sequences that change. */
  get changes(): number {
    return this.#changes + (this.#sequences?.changes ?? 0);
  }

  /** The number of bytes by which the state will grow. */
  get growth(): number {
    return charged(this.#state, this.#growth + (this.#sequences?.growth ?? 0), this.#surcharge);
  }

  /** The purpose that has the least room among the steps that add to the state. */
  get purpose(): Purpose {
    return stricter(this.#purpose, this.#sequences?.purpose ?? "cleanup");
  }

  #add(purpose: Purpose, bytes: number, surcharge = 0): void {
    if (bytes === 0) return;
    this.#growth += bytes;
    this.#surcharge += surcharge;
    this.#purpose = stricter(this.#purpose, purpose);
  }

  step(step: QueueStep): PushedResult | ItemAckedResult | SequenceResult | Refusal {
    switch (step.op) {
      case "push":
        return this.#push(step);
      case "ack":
        return this.#ack(step);
      case "draw":
        return this.sequences.draw(step);
    }
  }

  #push({ name, items }: Push): PushedResult | Refusal {
    const state = this.#state;
    const refused = checkPlainName(state, name) ?? checkPushed(state, items);
    if (refused !== null) return refused;
    this.#pushed += items.length;
    if (this.#pushed > MAX_PUSHED) return invalid("items");
    this.#changes += items.length;
    this.#countPushed(name, items);
    const ids: number[] = [];
    const duplicates: number[] = [];
    this.#steps.push(() => {
      const queue = state.workQueues.open(name);
      for (const item of items) {
        const taken = state.workQueues.takenKey(queue, item.dedupeKey ?? "");
        if (taken !== undefined) duplicates.push(ids.length);
        ids.push(taken?.id ?? push(state, queue, withDoubtedTime(state, item, this.#doubtedMs)));
      }
    });
    // The arrays are filled when the plan is committed.
    return { kind: "pushed", ids, duplicates };
  }

  #countPushed(name: string, items: readonly PushedItem[]): void {
    const { workQueues } = this.#state;
    const queue = workQueues.get(name);
    const before = this.#sizes.get(name);
    if (before === undefined) this.#add("data", workQueues.growth(name), SURCHARGE.queue);
    let added = 0;
    for (const item of items) {
      const { dedupeKey = "" } = item;
      if (workQueues.takenKey(queue, dedupeKey) !== undefined) continue;
      const pushed = newItem(this.#state, item);
      this.#add("data", itemBytes(pushed), itemSurcharge(pushed));
      this.#add("data", workQueues.keyGrowth(dedupeKey), dedupeKeySurcharge(dedupeKey));
      if (queue?.tenantConfig)
        this.#countInTenant(queue, tenantToJoin(queue.tenantConfig, item.labels), 1);
      added++;
    }
    this.#sizes.set(name, (before ?? 0) + added);
  }

  #countInTenant(queue: WorkQueue, name: string, by: 1 | -1): void {
    this.#tenants ??= new TenantPlan();
    if (this.#tenants.count(queue, name, by))
      this.#add("data", tenantBytes(name), SURCHARGE.tenant);
  }

  #ack({ name, token }: Ack): ItemAckedResult | Refusal {
    const { workQueues } = this.#state;
    const item = this.#claimed({ queue: name, token });
    if (item === undefined) return refuse("NOT_CLAIMED", { name, token });
    this.#acked.add(token);
    this.#changes++;
    this.#sizes.set(name, (this.#sizes.get(name) ?? 0) - 1);
    const tenant = workQueues.tenants.get(item.tenant ?? 0);
    if (tenant !== undefined) this.#countInTenant(workQueues.ofItem(item), tenant.record.name, -1);
    this.#growth -= itemBytes(item);
    this.#surcharge -= itemSurcharge(item);
    this.#steps.push(() => {
      const claimed = workQueues.claimed(token);
      assert(claimed !== undefined, "a claim stands until it is acknowledged");
      remove(this.#state, workQueues.ofItem(claimed), claimed, "done");
      this.#leases.push(claimed.lease);
    });
    return { kind: "itemAcked" };
  }

  #claimed({ queue, token }: ClaimRef): QueueItem | undefined {
    return this.#acked.has(token) ? undefined : this.#state.workQueues.claimedIn(queue, token);
  }

  numbersOf(claim: ClaimRef): readonly IssuedNumbers[] | undefined {
    const item = this.#claimed(claim);
    return item && (this.#numbers.get(claim.token) ?? item.numbers);
  }

  bind(claim: ClaimRef, drawn: IssuedNumbers): void {
    const { workQueues } = this.#state;
    const { token } = claim;
    const numbers = [...(this.numbersOf(claim) ?? NO_NUMBERS), drawn];
    this.#numbers.set(token, numbers);
    this.#add("setup", numbersBytes(drawn));
    this.#steps.push(() => {
      const item = workQueues.claimed(token);
      assert(item !== undefined, "an item has its numbers before it is acknowledged");
      transition(this.#state, workQueues.ofItem(item), item, { ...item, numbers });
    });
  }

  /** Checks that the plan as a whole does not overfill a queue, a tenant or a share of the state. */
  check(): Refusal | null {
    const state = this.#state;
    const { workQueues } = state;
    let name = "";
    let ownBytes = 0;
    for (const [one, added] of this.#sizes) {
      const queue = workQueues.get(one);
      const limit = (queue?.settings ?? DEFAULT_SETTINGS).maxItems;
      if (added > 0 && (queue?.size ?? 0) + added > limit)
        return refuse("QUEUE_FULL", { name: one, limit });
      // The largest queue decides whether the spare applies. Older formats name the last queue.
      const bytes = state.entryFormat < SINCE.spareForSmall ? 0 : (queue?.bytes ?? 0);
      if (added <= 0 || bytes < ownBytes) continue;
      name = one;
      ownBytes = bytes;
    }
    const ofTenant = this.#tenants?.check() ?? null;
    if (ofTenant !== null) return ofTenant;

    // In all released formats, the sequences that a pushing command creates count here too.
    const bytes = this.#growth + (this.#sequences?.createdBytes ?? 0);
    if (name !== "" && charged(state, bytes, this.#surcharge) > 0) {
      const growth = { bytes, surcharge: this.#surcharge };
      const { used, limit: limitBytes } = queuesShare(state, growth, ownBytes);
      if (used > limitBytes) return budgetFull(state, "queues", { name, limitBytes }, "QUEUE_FULL");
    }
    return this.#sequences?.check() ?? null;
  }

  commit(): void {
    for (const step of this.#steps) step();
    this.#sequences?.commit();
  }

  /**
   * Ends the private leases of acknowledged claims if they are now unused, and deletes unused
   * queues. Call this method after the command's other changes, because those changes may attach a
   * key to such a lease and so keep it in use.
   */
  finish(): void {
    const state = this.#state;
    for (const lease of this.#leases) endClaimLease(state, lease);
    for (const name of this.#sizes.keys()) {
      const queue = state.workQueues.get(name);
      if (queue !== undefined) state.workQueues.closeIfUnused(queue);
    }
  }
}

function checkPushed(state: ReplicatedState, items: readonly PushedItem[]): Refusal | null {
  const { maxOwnerBytes } = state.limits;
  if (items.length === 0) return invalid("items");
  for (const item of items) {
    const { value, group = "", dedupeKey = "", delayMs = 0, dedupeMs = 0, atMs, labels } = item;
    const refused =
      checkValue(state, value) ??
      checkTime(state, atMs, delayMs) ??
      (labels === undefined ? null : checkShown(state, "", labels));
    if (refused !== null) return refused;
    if (group.length > maxOwnerBytes) return invalid("group");
    if (dedupeKey.length > maxOwnerBytes) return invalid("dedupeKey");
    if (delayMs > MAX_DELAY_MS) return invalid("delayMs");
    if (dedupeMs > MAX_DEDUPE_MS) return invalid("dedupeMs");
  }
  return null;
}

function checkTime(
  { wallTimeMs }: ReplicatedState,
  atMs: number | undefined,
  delayMs: number,
): Refusal | null {
  if (atMs === undefined) return null;
  const reject = (problem: string) => refuse("INVALID_PARAMETER", { parameter: "atMs", problem });
  if (delayMs > 0) return reject("give either a time or a delay, not both");
  return atMs - wallTimeMs > MAX_DELAY_MS
    ? reject("the time is more than 366 days ahead of the leader's clock")
    : null;
}

function newItem({ clusterTimeMs, wallTimeMs }: ReplicatedState, item: PushedItem): QueueItem {
  const { value, group = "", dedupeKey = "", delayMs = 0, atMs = 0 } = item;
  return {
    queue: 0,
    id: 0,
    value,
    group,
    dedupeKey,
    labels: item.labels ?? null,
    pushedMs: clusterTimeMs,
    groupPosition: 0,
    rank: 0,
    retryRank: 0,
    attempt: 0,
    token: 0,
    lease: "",
    dueMs: delayMs === 0 ? 0 : clusterTimeMs + delayMs,
    atMs: atMs > wallTimeMs ? atMs : 0,
    dead: false,
    blocks: false,
    sinceMs: clusterTimeMs,
    error: "",
    numbers: NO_NUMBERS,
    crashes: 0,
    isIsolated: false,
    nextIsolated: "",
  };
}

function push(state: ReplicatedState, queue: WorkQueue, pushed: PushedItem): number {
  const { workQueues, clusterTimeMs } = state;
  const name = tenantToJoin(queue.tenantConfig, pushed.labels);
  const tenant = name === SHARED ? 0 : workQueues.tenants.open(queue, name).record.number;
  const id = workQueues.next();
  const item = inTenant({ ...newItem(state, pushed), queue: queue.number, id }, tenant);
  if (item.dueMs > 0 || item.atMs > 0) transition(state, queue, null, item);
  else enqueue(state, queue, null, { ...item, groupPosition: id });
  reportBacklog(state, queue, 1);
  if (name === SHARED && queue.tenantConfig?.isOn === true) {
    const { label } = queue.tenantConfig;
    state.applying.out.pushedUnlabelled?.({ queue: queue.number, label, labels: item.labels });
  }
  const { dedupeKey = "", dedupeMs = DEDUPE_MS } = pushed;
  if (dedupeKey !== "") {
    const untilMs = dedupeMs === 0 ? 0 : clusterTimeMs + dedupeMs;
    workQueues.takeKey({ queue: queue.number, key: dedupeKey, id, untilMs });
  }
  return id;
}
