/** Clients that compete for one lock, push an item while they hold it, and work on the items. */
import { setTimeout as delay } from "node:timers/promises";
import { type Client, connect, type Held, type Item } from "holdfast-client";
import { until } from "../processes.js";
import { overlaps } from "../queues/judge.js";
import type { WorkerLine } from "../queues/worker.js";
import { CALL_TIMEOUT_MS, type Trial } from "./trial.js";

const CLIENTS = 3;
const GROUPS = 4;
const MAX_BACKLOG = 16;
const HOLD_MS = 10;
const QUEUE = "items";
/** The acknowledgement of an item appends the item's number below this prefix, atomically. */
const LEDGER = "ledger/";

interface Payload {
  readonly n: number;
  readonly text: string;
}

export class Contenders {
  readonly #trial: Trial;
  readonly #clients: readonly Client[];
  readonly #producing: Promise<unknown>;
  readonly #working: Promise<unknown>;
  readonly #stopWork = new AbortController();
  /** The holds of the lock, and of the items of each group. Tokens are unique within each list. */
  readonly #lockHolds: WorkerLine[] = [];
  readonly #itemHolds: WorkerLine[] = [];
  readonly #pushed = new Set<number>();
  readonly #finished = new Set<number>();
  readonly #violations: string[] = [];
  #items = 0;
  #isStopping = false;

  constructor(trial: Trial) {
    this.#trial = trial;
    const options = { timeoutMs: CALL_TIMEOUT_MS, ttlMs: CALL_TIMEOUT_MS };
    this.#clients = Array.from({ length: CLIENTS }, () => connect(trial.endpoints, options));
    this.#producing = Promise.all(this.#clients.map(client => this.#produce(client)));
    const work = (client: Client): Promise<void> =>
      client.queue<Payload>(QUEUE).work(item => this.#finish(item), {
        ttlMs: CALL_TIMEOUT_MS,
        signal: this.#stopWork.signal,
        onError: trial.countFailure,
      });
    this.#working = Promise.all(this.#clients.map(work)).catch(error => {
      trial.failures.push(`a worker stopped with ${error}`);
    });
  }

  get finished(): number {
    return this.#finished.size;
  }

  /** Lets the workers empty the queue, and returns the violations. */
  async stopAndJudge(): Promise<string[]> {
    const client = this.#clients[0] as Client;
    this.#isStopping = true;
    await this.#producing;
    await until("the queue to be empty", async () => {
      const { ready, blocked, delayed, claimed } = await client.queue(QUEUE).inspect();
      return ready + blocked + delayed + claimed === 0;
    });
    this.#stopWork.abort();
    await this.#working;

    const recorded = new Set<number>();
    for await (const { value } of client.kv.list({ prefix: LEDGER })) {
      if (recorded.has(Number(value))) this.#violations.push(`item ${value} was finished twice`);
      recorded.add(Number(value));
    }
    for (const n of new Set([...this.#pushed, ...this.#finished]))
      if (!recorded.has(n)) this.#violations.push(`item ${n} was lost`);
    const holds = [this.#lockHolds, this.#itemHolds];
    return [...this.#violations, ...overlaps(holds.map(lines => ({ lines, killedMs: Infinity })))];
  }

  async #produce(client: Client): Promise<void> {
    const push = async (): Promise<void> => {
      const n = ++this.#items;
      const payload = { n, text: this.#trial.values.text(n, n) };
      await client.queue<Payload>(QUEUE).push(payload, { group: `group ${n % GROUPS}` });
      this.#pushed.add(n);
    };
    while (!this.#isStopping) {
      if (this.#pushed.size - this.finished < MAX_BACKLOG)
        await client
          .lock("contended")
          .run(held => record(this.#lockHolds, "the lock", held, push))
          .catch(this.#trial.countFailure);
      await delay(HOLD_MS);
    }
  }

  async #finish(item: Item<Payload>): Promise<void> {
    const { n, text } = item.value;
    if (this.#finished.has(n)) this.#violations.push(`item ${n} returned after it was finished`);
    if (text !== this.#trial.values.text(n, n)) this.#violations.push(`item ${n} was altered`);
    await record(this.#itemHolds, item.group ?? "", item, () => delay(HOLD_MS));
    await item.ack({ also: [{ append: { prefix: LEDGER, value: `${n}` } }] });
    this.#finished.add(n);
  }
}

/** Records a hold, which lasts until `work` has finished or the client has reported the loss. */
async function record(
  lines: WorkerLine[],
  name: string,
  { token, signal }: Pick<Held, "token" | "signal">,
  work: () => Promise<void>,
): Promise<void> {
  signal.throwIfAborted();
  const end = (): void => void lines.push(["end", token, name, performance.now()]);
  lines.push(["begin", token, name, performance.now()]);
  signal.addEventListener("abort", end);
  try {
    await work();
  } finally {
    signal.removeEventListener("abort", end);
    if (!signal.aborted) end();
  }
}
