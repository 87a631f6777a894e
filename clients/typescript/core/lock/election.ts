/** Implements elections. An election is an exclusive lock whose holder publishes a value. */

import { checkFunction, checkText } from "../arguments.js";
import type { ClientContext } from "../context.js";
import { declareNormal } from "../expect.js";
import { beginning, Stream } from "../kv/streams.js";
import { bytesOf, textOf, type Value } from "../protocol/text.js";
import type { Fields } from "../request/call.js";
import type { SessionImpl } from "../session/session.js";
import type { CallOptions } from "../types.js";
import { AcquireFlow } from "./acquire.js";
import { HeldLeadership, isLossOf } from "./held.js";
import { runHolding } from "./lock.js";
import type {
  Election,
  Leader,
  Leadership,
  LockExpectation,
  ObserveOptions,
  WaitOptions,
} from "./lock-types.js";

export class ElectionImpl implements Election {
  readonly name: string;
  readonly #context: ClientContext;
  readonly #session: SessionImpl;
  readonly #flow: AcquireFlow<HeldLeadership>;

  constructor(context: ClientContext, session: SessionImpl, name: string) {
    checkText("name", name);
    this.name = name;
    this.#context = context;
    this.#session = session;
    this.#flow = new AcquireFlow(context, session, "election.campaign", HeldLeadership);
  }

  campaign(value: Value, options?: WaitOptions): Promise<Leadership> {
    return this.#flow.acquire({ name: this.name, value }, options);
  }

  async runWhileLeading(
    value: Value,
    fn: (leadership: Leadership) => Promise<void>,
    options?: CallOptions,
  ): Promise<void> {
    checkFunction(fn);
    const isNew = !this.#session.isClosed;
    let waitOptions = options;
    for (;;) {
      let leadership: HeldLeadership;
      try {
        leadership = await this.#flow.acquire({ name: this.name, value }, waitOptions);
      } catch (error) {
        // Closing the session is the normal way to stop campaigning.
        if (isNew && this.#session.isClosed && options?.signal?.aborted !== true) return;
        throw error;
      }
      // After the first term, keep campaigning through any outage, until the call is aborted or the
      // session is closed.
      waitOptions = { ...options, timeoutMs: Number.POSITIVE_INFINITY };
      try {
        return await runHolding(leadership, fn);
      } catch (error) {
        // Campaign again only if the error was caused by the loss of leadership.
        if (!isLossOf(error, leadership)) throw error;
      }
      if (options?.signal?.aborted === true) throw options.signal.reason;
    }
  }

  leader(options?: CallOptions): Promise<Leader | null> {
    return this.#context.request("election.leader", { name: this.name }, options, ok =>
      leaderOf(ok.leader),
    );
  }

  expect(normal: LockExpectation, options?: CallOptions): Promise<void> {
    return declareNormal(this.#context, "lock", [this.name], normal, options);
  }

  observe(options?: ObserveOptions): AsyncIterable<Leader | null> {
    const { name } = this;
    const { platform, requests } = this.#context;
    const plan = {
      op: "election.observe" as const,
      params: { name },
      ...beginning(options?.from),
      resumesFromStart: false,
      items: (event: Fields) => [leaderOf(event.leader)],
      isSame: isSameLeader,
    };
    return new Stream<Leader | null>(platform, requests, plan, options?.signal);
  }
}

/** Returns whether the two leaders have the same term and the same value. */
function isSameLeader(one: Leader | null, other: Leader | null): boolean {
  if (one === null || other === null) return one === other;
  return one.key === other.key && one.value === other.value;
}

function leaderOf(wire: unknown): Leader | null {
  if (typeof wire !== "object" || wire === null) return null;
  const leader = wire as Omit<Leader, "bytes"> & { readonly value: unknown };
  return {
    ...leader,
    name: textOf(leader.name),
    key: textOf(leader.key),
    value: textOf(leader.value),
    bytes: bytesOf(leader.value),
  };
}
