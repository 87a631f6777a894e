/**
 * One piece of work of each kind, in progress on a scripted node. A test causes an event, and
 * compares the trace of what the program and the node observe.
 */
import type { OperationName } from "holdfast-protocol";
import { onTestFinished } from "vitest";
import {
  type Client,
  type ConnectOptions,
  type Held,
  LockLostError,
  type Partition,
} from "../../clients/typescript/core/index.js";
import { KINDS, type Kind } from "../endings/table.js";
import { Cluster, type FakeRequest } from "./cluster.js";

export const TTL_MS = 15_000;
export const MARGIN_MS = 3_000;
/** How long a holder can rely on its lease after a keep-alive. */
export const TRUSTED_MS = 0.99 * TTL_MS - MARGIN_MS;
/** The drain time of queue and job workers, and the grace period of a partition. */
export const DRAIN_MS = 20_000;

/** The expected trace of each kind, with the steps separated by commas. */
type Traces<K extends Kind = Kind> = Readonly<Record<K, string>>;
export type FunctionKind = Exclude<Kind, "hold">;

/** An item has only `signal` and `remainingMs`. */
export type Hold = Pick<Held, "signal" | "remainingMs"> & Partial<Partition>;

export interface WorkOptions extends ConnectOptions {
  /** The `maxHoldMs`, `maxRunMs` or `maxRun` that the node states with the grant. */
  readonly limitMs?: number;
  /** The node states that limit relative to a keep-alive's stamp, as it does after a wait. */
  readonly isStamped?: boolean;
  /** The platform cannot measure a suspension, like a browser. */
  readonly hasOnlyWallClock?: boolean;
  readonly drainMs?: number;
  /** The function never looks at its signal. */
  readonly isUnaware?: boolean;
}

/** Tokens have 16 digits after a restore. */
const TOKEN = 1_800_000_000_000_007;
const NAME = "work/0";
const KEY = `${NAME}/${TOKEN}`;
const ACQUIRING = ["lock.acquire", "election.campaign", "slot.claim", "job.claim", "queue.claim"];
const ENDING = [
  ...["lock.release", "election.resign", "queue.ack", "queue.nack", "slot.finish"],
  ...["partition.leave", "lease.revoke"],
];

export class RunningWork {
  readonly cluster = new Cluster();
  readonly client: Client;
  /** Its signal is passed to the call that starts the work. */
  readonly stop = new AbortController();
  /** The argument of the function's first call. */
  hold!: Hold;
  /** Makes the function return, or releases the handle. */
  finish: () => void = () => {};
  /** Makes the function throw. */
  fail: (error?: unknown) => void = () => {};
  readonly #kind: Kind;
  readonly #options: WorkOptions;
  #trace: string[] = [];
  #first: FakeRequest | null = null;
  #withheld: (() => void)[] | null = null;

  /** Starts the work, and returns once its function has been called. */
  static async start(kind: Kind, options: WorkOptions = {}): Promise<RunningWork> {
    const work = await RunningWork.request(kind, options);
    work.grant();
    await work.after(0);
    if (work.hold === undefined) throw new Error(`the ${kind} has not started`);
    return work;
  }

  /** Returns once the request for the work is waiting at the node. */
  static async request(kind: Kind, options: WorkOptions = {}): Promise<RunningWork> {
    const work = new RunningWork(kind, options);
    onTestFinished(() => work.cluster.close());
    await work.after(0);
    return work;
  }

  private constructor(kind: Kind, options: WorkOptions) {
    const { limitMs, isStamped, hasOnlyWallClock, isUnaware, drainMs, ...connectOptions } = options;
    if (hasOnlyWallClock) Reflect.deleteProperty(this.cluster.platform, "sleptMs");
    this.#kind = kind;
    this.#options = options;
    this.#script();
    const warn = (line: string): void => {
      if (line.includes("is stuck")) this.#trace.push("stuck");
    };
    this.client = this.cluster.connect({ logger: { warn }, ...connectOptions });
    this.#begin().then(
      () => kind === "hold" || this.#trace.push("resolved"),
      error => this.#trace.push(`rejected ${nameOf(error)}`),
    );
  }

  /** Lets `ms` pass, and returns what has happened since the last call. */
  async after(ms: number): Promise<string> {
    await this.cluster.advance(ms);
    return this.#trace.splice(0).join(", ");
  }

  /** Answers the first request for work. */
  grant(): void {
    const { limitMs: inMs, isStamped } = this.#options;
    const from = isStamped
      ? { afterRequestMs: 0, stamp: this.cluster.now(), afterStampMs: inMs }
      : { afterRequestMs: inMs };
    const deadline = { reason: "overdue", inMs, ...from };
    const limit = this.#kind === "run" ? { maxRunMs: inMs } : { deadline };
    const grant = { name: NAME, key: KEY, token: TOKEN, lease: this.lease, slot: 0, attempt: 1 };
    const items = [{ id: 1, token: TOKEN, attempt: 1, value: "1", ageMs: 0 }];
    this.#first?.ok({ ...(this.#kind === "item" ? { items } : grant), ...(inMs ? limit : {}) });
  }

  /** Delays the responses to releases and outcomes until the returned function is called. */
  withholdResponses(): () => void {
    const withheld: (() => void)[] = [];
    this.#withheld = withheld;
    return () => {
      this.#withheld = null;
      for (const respond of withheld) respond();
    };
  }

  /** The cluster takes the grant or the item away, and the lease stays valid. */
  takeAway(): void {
    const event = this.#kind === "item" ? "itemLost" : "lost";
    this.cluster.node.connection.send({ event, ...this.id, lease: this.lease, reason: "deleted" });
  }

  /** The node answers all further keep-alives with the status that `status` returns. */
  answerKeepAlives(status: (stamp: number) => object): void {
    this.cluster.scripts["lease.keepalive"] = request => {
      const { leases, stamp } = request.params as { leases: string[]; stamp: number };
      request.ok({ leases: leases.map(lease => ({ lease, ...status(stamp) })), stamp });
    };
  }

  /** The node stops answering keep-alives, and answers everything else. */
  ignoreKeepAlives(): void {
    this.cluster.scripts["lease.keepalive"] = () => {};
  }

  /** The function obeys its signal by throwing the signal's reason. */
  abort(): void {
    this.fail(this.hold.signal.reason);
  }

  /** The field by which the node names the grant or the item. */
  get id(): object {
    return this.#kind === "item" ? { token: TOKEN } : { key: KEY };
  }

  get lease(): unknown {
    return this.#first?.params.lease;
  }

  #begin(): Promise<unknown> {
    const { client } = this;
    const { signal } = this.stop;
    const fn = (hold: Hold): Promise<void> => this.#called(hold);
    const onError = (error: unknown): void => void this.#trace.push(`onError ${nameOf(error)}`);
    const worker = { signal, onError };
    const { ttlMs = TTL_MS, drainMs = DRAIN_MS } = this.#options;
    const starts: Record<Kind, () => Promise<unknown>> = {
      hold: async () => {
        const held = await client.lock(NAME).acquire({ signal });
        void fn(held);
        this.finish = () =>
          void held.release().then(end => this.#trace.push(`heldToTheEnd ${end.heldToTheEnd}`));
      },
      "lock function": () => client.lock(NAME).run(fn, { signal }),
      leader: () => client.election(NAME).runWhileLeading("me", fn, { signal }),
      partition: () =>
        client.partitions("work", { count: 1 }).work(fn, { ...worker, graceMs: drainMs }),
      item: () => client.queue("work").work(fn, { ...worker, ttlMs, drainMs }),
      run: () => client.schedule("work", { every: "1m" }).work(fn, { ...worker, drain: drainMs }),
      tick: () => client.schedule("work").run(0, fn, { signal }),
    };
    return starts[this.#kind]();
  }

  #called(hold: Hold): Promise<void> {
    this.#trace.push("called");
    if (this.hold !== hold && this.#options.isUnaware !== true) {
      const { signal } = hold;
      signal.addEventListener("abort", () => this.#trace.push(`told ${nameOf(signal.reason)}`));
    }
    this.hold ??= hold;
    return new Promise((resolve, reject) => {
      this.finish = () => resolve();
      this.fail = (error = new RangeError("the work has failed")) => reject(error);
    });
  }

  /** All requests for work wait, and the node answers all other requests. */
  #script(): void {
    const { scripts } = this.cluster;
    for (const op of ACQUIRING as OperationName[])
      scripts[op] = request => {
        this.#trace.push(op);
        this.#first ??= request;
      };
    for (const op of ENDING as OperationName[])
      scripts[op] = request => {
        const { outcome = "", key = KEY, token = TOKEN } = request.params;
        const isOwn = key === KEY && token === TOKEN;
        this.#trace.push(isOwn ? `${op} ${outcome}`.trim() : `${op} of another grant`);
        const respond = (): void => request.ok({ released: true });
        if (this.#withheld === null) respond();
        else this.#withheld.push(respond);
      };
    const others = ["job.define", "job.attach", "partition.join", "lock.annotate"] as const;
    scripts["lease.get"] = request => request.ok({});
    for (const op of others) scripts[op] = request => request.ok({});
    scripts["job.report"] = request => request.ok({ stored: true });
    scripts["kv.txn"] = request => request.ok({ succeeded: true });
    scripts["partition.observe"] = request => {
      request.ok({});
      request.event("share", { joined: true, partitions: [0] });
    };
    this.cluster.node.onCancel = request => request.fail("CANCELLED");
  }
}

/** A loss is named by its reason, and any other error by its class. */
const nameOf = (error: unknown): string =>
  error instanceof LockLostError ? error.reason : (error as Error).name;

export const FUNCTIONS = KINDS.filter((kind): kind is FunctionKind => kind !== "hold");

/** The trace of a function that is reported as stuck. Only workers have an error callback. */
export const stuck = (kind: FunctionKind): string =>
  ["partition", "item", "run"].includes(kind) ? "stuck, onError StuckError" : "stuck";

/** The rows of a table, for `test.for`. */
export const rowsOf = <K extends Kind = Kind>(table: Traces<NoInfer<K>>): [K, string][] =>
  Object.entries(table) as [K, string][];
