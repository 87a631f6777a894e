/** What states and cases use to prepare a node: calls in bulk, the scale, and the largest inputs. */
import { LIMITS, type OperationName, type ParamsOf, type ResultOf } from "holdfast-protocol";
import { stateWithin } from "#src/replica/index.js";
import { HEAP_MIB, type ProbedNode } from "./node.js";
import { overWebSocket } from "./transports.js";

export const HOUR_MS = 3_600_000;
/** Below the number of leases, and of requests in flight, that a connection may have. */
const PER_CONNECTION = 5_000;
/** A write times out after five seconds, so batches shrink if the machine is loaded. */
const BATCH_MS = 700;
/** A state is filled to this share of its limit, so that the cases can still write. */
const FILLED = 0.8;

/** Lease ids from here on have equal length, so their order is that of their numbers. */
export const FIRST_LEASE = 2 ** 40;
export const leaseId = (n: number): string => (FIRST_LEASE + n).toString(16);
/** Returns a name of exactly this length. Such names differ only at the end, so they compare slowly. */
export const padded = (n: number | string, bytes: number): string => `${n}`.padStart(bytes, "n");
/** Maps consecutive numbers to distinct numbers in no order, so that sorting has work to do. */
export const scattered = (n: number): number => (n * 7_368_787) % 10_000_019;
export const times = <T>(length: number, one: (n: number) => T): T[] =>
  Array.from({ length }, (_, n) => one(n));

export const TEXT = padded("", LIMITS.textBytes);
export const REMARK = padded("", LIMITS.remarkBytes);
export const LABELS = Object.fromEntries(
  times(LIMITS.labels, n => [padded(n, LIMITS.labelNameBytes), TEXT]),
);

export class World {
  readonly node: ProbedNode;
  readonly scale: number;
  /** The largest value. It is not ASCII, so the node must convert it in both directions. */
  readonly value: string;
  /** The fencing tokens, claim tokens or revisions that the last preparation recorded. */
  numbers: readonly number[] = [];
  /** The key of a grant that the last preparation recorded. */
  key = "";
  /** The token of the user with the most permissions, if the state has users. */
  userToken = "";
  #lastUnique = 0;

  constructor(node: ProbedNode, scale: number) {
    this.node = node;
    this.scale = scale;
    this.value = "é".repeat(this.scaled(LIMITS.valueBytes / 2));
  }

  scaled(limit: number): number {
    return Math.ceil(limit * this.scale);
  }

  /** Returns a number that no state uses for a lease or a name, and that is new at each call. */
  unique(): number {
    this.#lastUnique += 1;
    return 100_000_000 + this.#lastUnique;
  }

  number(n: number): number {
    return this.numbers[n % this.numbers.length] as number;
  }

  async call<Name extends OperationName>(op: Name, params: ParamsOf<Name>, token?: string) {
    const [result] = await this.each(op, 1, () => params, { token });
    return result as ResultOf<Name>;
  }

  /**
   * Makes `count` calls, and throws if one fails. With `waits`, the calls are lock requests that
   * stay in their queues, and no results are returned.
   */
  async each<Name extends OperationName>(
    op: Name,
    count: number,
    params: (n: number) => ParamsOf<Name>,
    { token = this.node.token, waits = false, connections, batch = PER_CONNECTION }: Options = {},
  ): Promise<ResultOf<Name>[]> {
    const results: ResultOf<Name>[] = [];
    let size = Math.ceil(batch / 8);
    for (let from = 0; from < count; ) {
      const calls = Math.min(size, count - from);
      const beganMs = performance.now();
      // The writes of a connection are applied in order, so a last write confirms those that wait.
      const last = { op: "kv.delete", params: { key: "absent" } };
      const make = (n: number) => (n === calls ? last : { op, params: params(from + n) });
      const amount = { copies: calls + Number(waits), bytes: Number.POSITIVE_INFINITY };
      let missing = calls;
      let settle = (_error?: Error): void => {};
      const settled = new Promise<Error | undefined>(resolve => {
        settle = resolve;
      });
      const sending = await overWebSocket(
        "json",
        { url: this.node.url, token },
        amount,
        make,
        ({ id = 0, ok, error }) => {
          if (error !== undefined) settle(new Error(`${op}: ${error.code}: ${error.message}`));
          else if (!waits) results[from + id - 1] = ok as ResultOf<Name>;
          if (waits ? id > calls : --missing === 0) settle();
        },
        () => settle(new Error(`${op}: the node closed the connection`)),
      );
      const error = await settled;
      if (connections === undefined) sending.close();
      else connections.push(sending);
      if (error !== undefined) throw error;
      from += calls;
      const tookMs = performance.now() - beganMs;
      size = Math.ceil(Math.min(batch, 2 * size, (size * BATCH_MS) / tookMs));
    }
    return results;
  }

  /** Writes `count` keys in transactions. */
  async putAll(count: number, put: (n: number) => Put): Promise<void> {
    const per = LIMITS.txnOperations;
    const txn = (at: number) => ({
      success: times(Math.min(per, count - at * per), n => ({ put: put(at * per + n) })),
    });
    await this.each("kv.txn", Math.ceil(count / per), txn, { batch: 50 });
  }

  /**
   * Calls `add` for consecutive steps until the scaled state is nearly full, or `limit` objects
   * exist. Returns the number of objects.
   */
  async fill(limit: number, step: number, add: (from: number, count: number) => Promise<unknown>) {
    const [most, count] = [this.scaled(limit), this.scaled(step)];
    let from = 0;
    while (from < most && (await this.#hasRoom())) {
      await add(from, Math.min(count, most - from));
      from = Math.min(most, from + count);
    }
    return from;
  }

  /** The node lowers its limit if the objects of a state need more heap than usual. */
  async #hasRoom(): Promise<boolean> {
    const limit = await this.node.metric("holdfast_state_max_state_bytes");
    const room = Math.min(stateWithin(HEAP_MIB * 1024 * 1024), limit) * FILLED * this.scale;
    return (await this.node.metric("holdfast_state_state_bytes")) < room;
  }
}

interface Options {
  /** Receives the connections, which then stay open so that the node must answer their waits. */
  readonly connections?: { close(): void }[];
  readonly token?: string | undefined;
  readonly waits?: boolean;
  readonly batch?: number;
}

interface Put {
  readonly key: string;
  readonly value: string;
  readonly lease?: string;
}
