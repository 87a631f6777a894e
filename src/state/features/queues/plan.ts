/**
 * Plans pushes, acknowledgements and sequence allocations that must happen atomically. Each step is
 * validated when it is planned and sees the earlier steps. Nothing is modified until `commit`
 * applies the steps in order.
 */

import { assert } from "../../../base/assert.js";
import { type Purpose, stricter } from "../../core/budget/shares.js";
import { charged } from "../../core/budget/size.js";
import { checkPlainName, invalid } from "../../core/kv/check.js";
import type { ClaimRef, QueueStep } from "../../core/kv/queue-step-codec.js";
import { type Refusal, refuse } from "../../kernel/command/result.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { remove } from "./changes.js";
import type { ItemAckedResult, PushedResult } from "./declarations.js";
import { asMetBy, holderOf, isDuplicate } from "./dedupe-keys.js";
import { endClaimLease } from "./due.js";
import { NO_NUMBERS, numbersBytes, type QueueItem } from "./item.js";
import { checkPushed, push } from "./push.js";
import { PushGrowth } from "./push-growth.js";
import type { SequenceResult } from "./sequences/declarations.js";
import { type ClaimedItems, SequencePlan } from "./sequences/plan.js";
import type { IssuedNumbers } from "./sequences/sequences.js";
import { transition } from "./transition.js";

/** This limit affects the results of commands, so it is part of the log entry format. */
const MAX_PUSHED = 1_000;

type Push = Extract<QueueStep, { readonly op: "push" }>;
type Ack = Extract<QueueStep, { readonly op: "ack" }>;

export class QueuePlan implements ClaimedItems {
  readonly #state: ReplicatedState;
  readonly #doubtedMs: number;
  readonly #steps: (() => void)[] = [];
  readonly #leases: string[] = [];
  /**
   * The sequence numbers that will be bound to each item, indexed by the token of the item's claim.
   */
  readonly #numbers = new Map<number, readonly IssuedNumbers[]>();
  #sequences: SequencePlan | null = null;
  readonly #growth: PushGrowth;
  #pushed = 0;
  #changes = 0;

  constructor(state: ReplicatedState, doubtedMs: number) {
    this.#state = state;
    this.#doubtedMs = doubtedMs;
    this.#growth = new PushGrowth(state);
  }

  get sequences(): SequencePlan {
    this.#sequences ??= new SequencePlan(this.#state, this);
    return this.#sequences;
  }

  /** The number of items and sequences that change. */
  get changes(): number {
    return this.#changes + this.#growth.replaced + (this.#sequences?.changes ?? 0);
  }

  /** The number of bytes by which the state will grow. */
  get growth(): number {
    const { bytes, surcharge } = this.#growth;
    return charged(this.#state, bytes + (this.#sequences?.growth ?? 0), surcharge);
  }

  /** The purpose that has the least room among the steps that add to the state. */
  get purpose(): Purpose {
    return stricter(this.#growth.purpose, this.#sequences?.purpose ?? "cleanup");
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
    const refused = checkPlainName(state, name) ?? checkPushed(state, name, items);
    if (refused !== null) return refused;
    this.#pushed += items.length;
    if (this.#pushed > MAX_PUSHED) return invalid("items");

    this.#changes += items.length;
    const conflict = this.#growth.countPushed(name, items);
    if (conflict !== null) return conflict;

    const ids: number[] = [];
    const duplicates: number[] = [];
    this.#steps.push(() => {
      const queue = state.workQueues.open(name);
      for (const item of items) {
        const holder = asMetBy(item, holderOf(state, queue, item.dedupeKey));
        if (holder !== undefined && isDuplicate(item, holder)) {
          duplicates.push(ids.length);
          ids.push(holder.key.id);
        } else {
          ids.push(push(state, queue, item, holder, this.#doubtedMs));
        }
      }
    });
    // The arrays are filled when the plan is committed.
    return { kind: "pushed", ids, duplicates };
  }

  #ack({ name, token }: Ack): ItemAckedResult | Refusal {
    const { workQueues } = this.#state;
    const item = this.#claimed({ queue: name, token });
    if (item === undefined) return refuse("NOT_CLAIMED", { name, token });

    this.#growth.countAcked(name, item);
    this.#changes++;
    this.#steps.push(() => {
      const claimed = workQueues.claimed(token);
      assert(claimed !== undefined, "a claim stands until it is acknowledged");
      remove(this.#state, workQueues.ofItem(claimed), claimed, "done");
      this.#leases.push(claimed.lease);
    });
    return { kind: "itemAcked" };
  }

  #claimed({ queue, token }: ClaimRef): QueueItem | undefined {
    return this.#growth.acked.has(token)
      ? undefined
      : this.#state.workQueues.claimedIn(queue, token);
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
    this.#growth.add("setup", numbersBytes(drawn));
    this.#steps.push(() => {
      const item = workQueues.claimed(token);
      assert(item !== undefined, "an item has its numbers before it is acknowledged");
      transition(this.#state, workQueues.ofItem(item), item, { ...item, numbers });
    });
  }

  /** Checks that the plan as a whole does not overfill a queue, a tenant or a share of the state. */
  check(): Refusal | null {
    const sequences = this.#sequences;
    return this.#growth.check(sequences?.createdBytes ?? 0) ?? sequences?.check() ?? null;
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
    for (const name of this.#growth.queues.keys()) {
      const queue = state.workQueues.get(name);
      if (queue !== undefined) state.workQueues.closeIfUnused(queue);
    }
  }
}
